/*
 * JSON-RPC 2.0 over the control socket, one document a line (docs/clients/control-socket.md).
 */
#include "host/socket/rpc.h"
#include "host/catalog/catalog.h"
#include "host/monitor/audit.h"
#include "store/schema/scalar.h"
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
void host_rpc_end(host_server *host, host_client *client, st_json *json)
{
    st_json_object_end(json);
    if (st_json_end(json, true, NULL) != SLUICE_OK || client->out.length - client->sent > HOST_UNSENT_MAX)
        client->broken = true;
    client->told = host->changes;
    host_client_touch(host, client);
}

/* `text` and `hint` are for the terminal of the client, whose own request they speak of. */
void host_rpc_put_error(st_json *json, const sluice_error *error)
{
    st_json_name(json, "error");
    st_json_object(json);
    st_json_name(json, "code");
    st_json_number(json, CODE_FAILED);
    st_json_name(json, "message");
    st_json_lossy_text(json, error->message, strlen(error->message));
    st_json_name(json, "data");
    st_json_object(json);
    op_put_error(json, error);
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
    host_rpc_begin(&json, request->client, &request->id);
    host_rpc_put_error(&json, error);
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

static sluice_status read_id(const st_node *id, pf_buffer *ret_id, sluice_error *err)
{
    st_json json;
    if (!id)
        return SLUICE_OK;
    st_json_begin(&json, ret_id);
    if (id->kind == ST_NODE_STRING)
        st_json_bytes_text(&json, id->text, id->length);
    else if (id->kind == ST_NODE_NUMBER)
        st_json_raw(&json, id->text, id->length);
    else
        st_json_null(&json);
    return st_json_end(&json, false, err);
}

void host_rpc(host_server *host, host_client *client, const char *line, size_t length)
{
    rpc_request request = {.host = host, .client = client, .line = line, .length = length};
    st_tree *tree = NULL;
    const char *problem = NULL;
    uint64_t number = 0;
    if (st_tree_parse(line, length, HOST_NODES_MAX, &tree, &problem, &number, NULL) != SLUICE_OK) {
        host_rpc_answer_protocol(host, client, NULL, CODE_SYNTAX, problem ? problem : "the request is too large");
        return;
    }
    const st_node *root = st_tree_root(tree);
    bool object = root->kind == ST_NODE_OBJECT;
    const st_node *version = object ? st_node_member(root, "jsonrpc") : NULL;
    const st_node *method = object ? st_node_member(root, "method") : NULL;
    const st_node *params = object ? st_node_member(root, "params") : NULL;
    const st_node *id = object ? st_node_member(root, "id") : NULL;
    bool valid_id = !id || id->kind == ST_NODE_NULL ||
                    ((id->kind == ST_NODE_STRING || id->kind == ST_NODE_NUMBER) && id->length <= 256);
    if (params && params->kind == ST_NODE_ARRAY && params->count == 0) /* how many clients spell "no parameters" */
        params = NULL;
    bool valid = version && version->kind == ST_NODE_STRING && strcmp(version->text, "2.0") == 0 && method &&
                 method->kind == ST_NODE_STRING && (!params || params->kind == ST_NODE_OBJECT);
    if (root->kind == ST_NODE_ARRAY) {
        host_rpc_answer_protocol(host, client, NULL, CODE_REQUEST,
                                 "batches are not supported: send one request per line");
    } else if (!valid_id) {
        host_rpc_answer_protocol(host, client, NULL, CODE_REQUEST,
                                 "an id is a string or a number of at most 256 bytes");
    } else if (read_id(id, &request.id, NULL) != SLUICE_OK) {
        client->broken = true;
    } else if (!valid) {
        host_rpc_answer_protocol(host, client, &request.id, CODE_REQUEST,
                                 "a request must be a JSON-RPC 2.0 object with named parameters");
    } else {
        request.params = params;
        host_rpc_call(&request, method->text);
    }
    pf_buffer_free(&request.id);
    st_tree_free(tree);
    host_client_touch(host, client);
}
