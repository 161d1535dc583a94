/*
 * Checks that a line or a frame is a JSON-RPC 2.0 request, and calls its method.
 */
#include "host/socket/rpc.h"
#include "host/socket/socket.h"
#include "ops/unchecked.h"
#include "store/format/tokens.h"
#include <string.h>

#define ID_BYTES_MAX 256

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

static void call_unless_in_doubt(rpc_request *request, const char *method)
{
    if (host_rpc_check_order(request))
        host_rpc_call(request, method);
    else
        host_rpc_answer_parameters(
            request, "an earlier request left descriptors that it did not name, so this one could get the wrong "
                     "files: connect again, and send each request with just the descriptors that it names");
}

/* Reads the id from the beginning of a line that cannot be parsed whole. `ret_id` stays empty if it is not there. */
static void find_id(const char *line, size_t length, pf_buffer *ret_id)
{
    st_tokens tokens;
    st_token name, value;
    st_tokens_begin(&tokens, line, length);
    bool valid = st_tokens_next(&tokens, &name) && name.kind == ST_TOKEN_OBJECT;
    while (valid && st_tokens_next(&tokens, &name) && name.kind == ST_TOKEN_NAME) {
        valid = st_tokens_next(&tokens, &value) && st_tokens_skip(&tokens, &value);
        if (!valid || !st_token_is(&name, "id"))
            continue;
        const size_t quotes = value.kind == ST_TOKEN_STRING;
        const bool is_complete = tokens.at < line + length;
        if (is_complete && (quotes || value.kind == ST_TOKEN_NUMBER) && value.length <= ID_BYTES_MAX)
            (void)pf_buffer_append(ret_id, value.text - quotes, value.length + 2 * quotes, NULL); /* else it is null */
        return;
    }
}

void host_rpc_refuse(host_server *host, host_client *client, const char *line, size_t length)
{
    sluice_error error = {0};
    pf_buffer id = {0};
    st_json json;
    pf_fail(&error, SLUICE_RESOURCE_LIMIT, "a request has at most %u bytes, %u JSON values and %u descriptors",
            HOST_LINE_MAX, HOST_NODES_MAX, PF_SOCKET_DESCRIPTORS_MAX);
    pf_hint(&error, "split the request, or send its data as an input");
    op_mark_unchecked(&error); /* it may repeat a request that has committed */
    find_id(line, length, &id);
    host_rpc_begin(&json, client, &id);
    host_rpc_put_error(&json, &error, true, false);
    host_rpc_end(host, client, &json);
    pf_buffer_free(&id);
}

void host_rpc(host_server *host, host_client *client, const char *line, size_t length)
{
    rpc_request request = {.host = host, .client = client, .line = line, .length = length};
    host_message message;
    const char *problem = NULL;
    const uint32_t held = client->descriptor_count;
    if (host_message_parse(line, length, &message, &problem, NULL) != SLUICE_OK) {
        if (problem && host_is_frame(line, length)) /* its length may be wrong, and then the rest is no request */
            client->broken = true;
        else if (problem)
            host_rpc_answer_protocol(host, client, NULL, CODE_SYNTAX, problem);
        else
            host_rpc_refuse(host, client, line, length);
        if (length > 0) /* it names an unknown number; an empty line only carries them */
            host_client_close_descriptors(client, held);
        return;
    }
    const st_node *root = message.root;
    bool object = root->kind == ST_NODE_OBJECT;
    const st_node *version = object ? st_node_member(root, "jsonrpc") : NULL;
    const st_node *method = object ? st_node_member(root, "method") : NULL;
    const st_node *params = object ? st_node_member(root, "params") : NULL;
    const st_node *id = object ? st_node_member(root, "id") : NULL;
    bool valid_id = !id || id->kind == ST_NODE_NULL ||
                    ((id->kind == ST_NODE_STRING || id->kind == ST_NODE_NUMBER) && id->length <= ID_BYTES_MAX);
    if (params && params->kind == ST_NODE_ARRAY && params->count == 0) /* how many clients spell "no parameters" */
        params = NULL;
    bool valid = version && version->kind == ST_NODE_STRING && strcmp(version->text, "2.0") == 0 && method &&
                 method->kind == ST_NODE_STRING && (!params || params->kind == ST_NODE_OBJECT);
    request.params = params && params->kind == ST_NODE_OBJECT ? params : NULL;
    const bool names_descriptors = object && request.params == params;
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
    } else if (!host_rpc_park(&request, method->text)) {
        call_unless_in_doubt(&request, method->text);
    }
    if (!names_descriptors)
        host_client_close_descriptors(client, held);
    else if (!client->parked_on)
        host_rpc_end_descriptors(&request, held);
    pf_buffer_free(&request.id);
    host_message_free(&message);
    host_client_touch(host, client);
}
