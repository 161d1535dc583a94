/*
 * Parameters and replies of JSON-RPC 2.0 over the control socket, one document a line (docs/clients/control-socket.md).
 */
#include "host/socket/rpc.h"
#include "host/base/audit.h"
#include "host/request/operation.h"
#include "ops/advice.h"
#include "ops/unchecked.h"
#include <stdlib.h>
#include <string.h>

void host_rpc_begin(st_json *json, host_client *client, const pf_buffer *id)
{
    st_json_begin(json, &client->out);
    st_json_object(json);
    st_json_name(json, "jsonrpc");
    st_json_text(json, "2.0");
    st_json_name(json, "id");
    if (id && id->length > 0)
        st_json_raw(json, (const char *)id->data, id->length);
    else
        st_json_null(json);
}

/* A client that cannot be answered is of no use to anybody. */
static void end_message(host_server *host, host_client *client, sluice_status appended)
{
    if (appended != SLUICE_OK || client->out.length - client->sent > HOST_UNSENT_MAX)
        client->broken = true;
    client->told = host->changes;
    host_client_touch(host, client);
}

void host_rpc_end(host_server *host, host_client *client, st_json *json)
{
    st_json_object_end(json);
    end_message(host, client, st_json_end(json, true, NULL));
}

void host_rpc_put_frame(host_server *host, host_client *client, const host_framed_reply *reply)
{
    end_message(host, client, host_frame_put_reply(reply, &client->out, NULL));
}

/* `text` and `hint` are for the terminal of the client, whose own request they speak of. */
void host_rpc_put_error(st_json *json, const sluice_error *error, bool idempotent, bool of_attempt)
{
    st_json_name(json, "error");
    st_json_object(json);
    st_json_name(json, "code");
    st_json_number(json, CODE_FAILED);
    st_json_name(json, "message");
    st_json_lossy_text(json, error->message, strlen(error->message));
    st_json_name(json, "data");
    st_json_object(json);
    if (of_attempt)
        op_put_advised_error(json, error, idempotent);
    else
        op_put_callers_error(json, error, idempotent);
    st_json_object_end(json);
    st_json_object_end(json);
}

void host_rpc_answer_error(const rpc_request *request, const sluice_error *error)
{
    st_json json;
    if (error->code == SLUICE_PERMISSION && !op_member(request->params, "token")) { /* else the gateway logs it */
        const char *name = op_member_text(request->params, "graph");
        const host_graph *graph = name ? host_graph_named(request->host, name) : NULL;
        host_audit_refusal(host_client_caller(request->client), "socket", graph ? graph->number : 0, 0, error->code);
    }
    if (request->id.length == 0)
        return;
    sluice_error refusal = *error; /* no job has run */
    if (host_has_callers_id(request->params))
        op_mark_unchecked(&refusal);
    host_rpc_begin(&json, request->client, &request->id);
    host_rpc_put_error(&json, &refusal, true, host_wants_attempt_outcome(request->params));
    host_rpc_end(request->host, request->client, &json);
}

void host_rpc_answer_protocol(host_server *host, host_client *client, const pf_buffer *id, int code,
                              const char *message)
{
    st_json json;
    host_rpc_begin(&json, client, id);
    st_json_name(&json, "error");
    st_json_object(&json);
    st_json_name(&json, "code");
    st_json_number(&json, code);
    st_json_name(&json, "message");
    st_json_text(&json, message);
    st_json_object_end(&json);
    host_rpc_end(host, client, &json);
}

void host_rpc_answer_parameters(const rpc_request *request, const char *message)
{
    if (request->id.length > 0)
        host_rpc_answer_protocol(request->host, request->client, &request->id, CODE_PARAMETERS, message);
}

const st_node *host_rpc_member(const rpc_request *request, const char *name, st_node_kind kind)
{
    const st_node *node = request->params ? st_node_member(request->params, name) : NULL;
    return node && node->kind == kind ? node : NULL;
}

bool host_rpc_is_true(const rpc_request *request, const char *name, bool otherwise)
{
    const st_node *node = host_rpc_member(request, name, ST_NODE_BOOL);
    return node ? node->boolean : otherwise;
}

uint64_t host_rpc_number_of(const rpc_request *request, const char *name)
{
    const st_node *node = host_rpc_member(request, name, ST_NODE_NUMBER);
    char *rest = NULL;
    unsigned long long value = node && node->text[0] != '-' ? strtoull(node->text, &rest, 10) : 0;
    return rest && *rest == '\0' && node->length < 20 ? value : 0;
}
