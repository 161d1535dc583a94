/*
 * A request's call to the supervisor. A read writes its output to a socket pair of ours, which is cheaper than a pipe; everything else comes through the
 * control socket. The job's reply follows its last output, and only that reply makes a response complete.
 */
#include "host/api/api.h"
#include "host/request/bookmark.h"
#include "ops/summary.h"
#include "ops/table.h"
#include "platform/check.h"
#include "platform/net/local_socket.h"
#include <stdio.h>
#include <string.h>
#include <strings.h>

#define FIRST_STEP 16384u
#define READ_STEP  (UINT32_C(512) << 10)
#define HEAD_BYTES 7u /* of a frame: the digits of READ_STEP and a newline */

/* Every request to the supervisor begins here, so none lacks the token. */
static void begin_params(const api_request *request, st_json *json, pf_buffer *params)
{
    st_json_begin(json, params);
    st_json_object(json);
    op_put_text(json, "graph", request->graph);
    op_put_text(json, "token", request->token);
}

static sluice_status end_params(st_json *json, sluice_error *err)
{
    st_json_object_end(json);
    PF_TRY(st_json_end(json, false, err));
    return pf_buffer_append(json->buffer, "", 1, err);
}

/* The supervisor then cancels a read, and lets a write finish. */
static void drop_link(api_request *request)
{
    co_call_close(*request->link);
    *request->link = NULL;
}

sluice_status api_authorize(api_request *request, host_role *ret_role)
{
    pf_buffer params = {0};
    st_json json;
    st_tree *tree = NULL;
    const st_node *result = NULL;
    begin_params(request, &json, &params);
    sluice_status status = end_params(&json, &request->error);
    if (status == SLUICE_OK)
        status = api_explain_unsent(
            co_call_ask(*request->link, "authorize", (const char *)params.data, &tree, &result, &request->error),
            &request->error);
    request->graph_number = status == SLUICE_OK ? (uint32_t)op_member_number(result, "number") : 0;
    if (status == SLUICE_OK)
        *ret_role = (host_role)op_member_number(result, "role");
    else
        drop_link(request);
    st_tree_free(tree);
    pf_buffer_free(&params);
    return status;
}

/* ---- submitting ---- */

static bool is_read(const api_request *request)
{
    return request->call.op->run && !(request->call.op->traits & OP_WRITES);
}

static enum MHD_Result take_bookmarks(void *list, enum MHD_ValueKind kind, const char *name, size_t name_length,
                                      const char *text, size_t length)
{
    (void)kind, (void)name_length;
    if (text && strcasecmp(name, API_BOOKMARK) == 0)
        host_bookmarks_parse(list, text, length);
    return MHD_YES;
}

static void put_job(const api_request *request, st_json *json)
{
    const op_call *call = &request->call;
    char name[OP_NAME_BYTES];
    host_bookmark_list bookmarks = {0};
    (void)mhd.get_connection_values_n(request->http, MHD_HEADER_KIND, take_bookmarks, &bookmarks);
    host_bookmarks_put(json, &bookmarks);
    op_put_text(json, "operation", op_name(call->op, name));
    st_json_name(json, "request");
    op_request_encode(call, json);
    if (request->bundle) { /* every operation with an output file has inputs */
        op_put_json(json, "inputs",
                    request->file ? "[\"" HOST_BUNDLE "\",\"" HOST_OUTPUT "\"]" : "[\"" HOST_BUNDLE "\"]");
        host_bundle_put(json, request->parts, request->part_count);
    }
    host_statement_put_inputs(json, &request->statement);
    if (host_is_statement(call->op))
        op_put_text(json, "effect", host_effect_of(call->op));
    op_put_bool(json, "output", is_read(request));
    op_put_bool(json, "stream", is_read(request) || !(call->op->traits & OP_SHORT));
    op_put_bool(json, "detail", call->detail);
    op_put_bool(json, "progress", call->progress);
}

sluice_status api_submit(api_request *request)
{
    int descriptors[3], ends[2] = {-1, -1};
    uint32_t count = 0;
    pf_buffer params = {0};
    st_json json;
    sluice_status status;
    if (op_output_path(&request->call))
        PF_TRY(host_output_open(&request->file, &request->error));
    begin_params(request, &json, &params);
    if (request->call.op->run)
        put_job(request, &json);
    else if (request->call.op == &op_cancel_def)
        op_put_id(&json, "job", &op_arg(&request->call, "job")->id);
    else if (request->route.management)
        PF_GOTO(status, done, api_put_management(request, &json));
    PF_GOTO(status, done, end_params(&json, &request->error));
    if (request->bundle || request->statement.file)
        descriptors[count++] = pf_scratch_descriptor(request->bundle ? request->bundle : request->statement.file);
    if (request->file)
        descriptors[count++] = pf_scratch_descriptor(request->file);
    if (is_read(request)) {
        PF_GOTO(status, done, pf_socket_pair(ends, &request->error));
        request->stream = ends[0];
        descriptors[count++] = ends[1];
    }
    status = co_call_send(*request->link, request->route.method, (const char *)params.data, descriptors, count,
                          &request->error);
    status = api_explain_unsent(status, &request->error);
    request->running = status == SLUICE_OK;
    if (!request->running)
        drop_link(request);
done:
    pf_descriptor_close(&ends[1]);
    pf_buffer_free(&params);
    return status;
}

/* ---- the result ---- */

static sluice_status put_output(api_request *request, const void *bytes, size_t length, sluice_error *err)
{
    if (request->document.wanted)
        return api_document_add(request, bytes, length, err);
    if (request->framed && length > 0)
        PF_TRY(pf_buffer_append_format(&request->pending, err, "%zu\n", length));
    return pf_buffer_append(&request->pending, bytes, length, err);
}

size_t api_read_output(api_request *request, char *bytes, size_t room)
{
    size_t head = request->framed ? HEAD_BYTES : 0, got = 0;
    bool again = false;
    if (request->stream < 0 || room <= head)
        return 0;
    room = room - head < READ_STEP ? room - head : READ_STEP;
    PF_ALWAYS(pf_pipe_read(request->stream, bytes + head, room, &got, &again, NULL) == SLUICE_OK); /* our own pair */
    if (got == 0 && !again)
        pf_descriptor_close(&request->stream);
    if (got > 0 && head > 0) {
        char line[32];
        (void)snprintf(line, sizeof line, "%0*zu\n", (int)head - 1, got);
        memcpy(bytes, line, head);
    }
    return got > 0 ? head + got : 0;
}

static sluice_status read_stream(api_request *request, bool *ret_empty, sluice_error *err)
{
    pf_buffer *pending = &request->pending;
    if (request->document.wanted) {
        char piece[4 * FIRST_STEP];
        size_t length = api_read_output(request, piece, sizeof piece);
        *ret_empty = length == 0;
        return api_document_add(request, piece, length, err);
    }
    PF_TRY(pf_buffer_reserve(pending, FIRST_STEP, err));
    size_t got = api_read_output(request, (char *)pending->data + pending->length, pending->capacity - pending->length);
    pending->length += got;
    *ret_empty = got == 0;
    return SLUICE_OK;
}

static sluice_status take_failure(void *context, const st_node *event, sluice_error *err)
{
    api_request *request = context;
    (void)err;
    (void)op_read_error(event, &request->error);
    request->explained = op_member_bool(event, "explained");
    return SLUICE_OK;
}

static bool starts_with(const pf_buffer *line, const char *prefix)
{
    return line->length > strlen(prefix) && memcmp(line->data, prefix, strlen(prefix)) == 0;
}

/* Standard error has events, and at times a library's own complaints, which are not the client's business. */
static sluice_status take_event(api_request *request, sluice_error *err)
{
    const pf_buffer *line = &request->line;
    if (starts_with(line, OP_EVENT_ERROR))
        return op_with_document(line->data, line->length, take_failure, request, err);
    bool is_summary = starts_with(line, OP_EVENT_SUMMARY);
    bool is_note = starts_with(line, "{\"event\":\"note\"");
    if (request->document.reports && starts_with(line, "{\"event\":\"reject\""))
        return op_with_document(line->data, line->length, api_document_reject, request, err);
    if (request->document.wanted ? is_summary || is_note : request->document.reports && is_note)
        return op_with_document(line->data, line->length, api_document_event, request, err);
    bool passes = request->framed && !is_summary && starts_with(line, "{\"event\":");
    return passes ? pf_buffer_append(&request->pending, line->data, line->length, err) : SLUICE_OK;
}

static sluice_status take_text(api_request *request, uint64_t stream, const st_node *text, sluice_error *err)
{
    if (!text || text->kind != ST_NODE_STRING)
        return SLUICE_OK;
    if (stream == 1)
        return pf_buffer_append(&request->held, text->text, text->length, err);
    for (const char *at = text->text, *end = at + text->length; at < end;) {
        const char *newline = memchr(at, '\n', (size_t)(end - at)), *next = newline ? newline + 1 : end;
        PF_TRY(pf_buffer_append(&request->line, at, (size_t)(next - at), err));
        if (newline) {
            PF_TRY(take_event(request, err));
            request->line.length = 0;
        }
        at = next;
    }
    return SLUICE_OK;
}

/* A runner died, and the next one says everything again. */
static void forget_attempt(api_request *request)
{
    request->held.length = request->line.length = 0;
    request->document.members.length = request->document.warnings.length = 0;
    if (request->document.reports)
        request->document.lines = 0;
}

static sluice_status take_notification(api_request *request, const st_node *params, sluice_error *err)
{
    uint64_t attempt = op_member_number(params, "attempt");
    if (attempt != request->attempt) {
        request->attempt = attempt;
        forget_attempt(request);
        pf_error_clear(&request->error);
    }
    return take_text(request, op_member_number(params, "stream"), op_member(params, "text"), err);
}

/* `get` finds its type and its branch before it warns of a key. */
static bool has_only_missing_keys(const api_request *request)
{
    return request->call.op == &op_get_def && request->error.code == SLUICE_NOT_FOUND &&
           request->document.warnings.length > 0;
}

static sluice_status take_result(api_request *request, const st_node *result, sluice_error *err)
{
    if (request->route.management) {
        PF_TRY(api_take_management(request, result, err));
    } else if (!request->call.op->run) {
        PF_TRY(st_node_write(result, ST_JSON_DEPTH, &request->held, err));
        PF_TRY(pf_buffer_append(&request->held, "\n", 1, err));
    } else {
        const char *bookmark = op_member_text(result, "bookmark");
        (void)snprintf(request->bookmark, sizeof request->bookmark, "%s", bookmark ? bookmark : "");
        if (op_member_number(result, "attempts") != request->attempt)
            forget_attempt(request);
        PF_TRY(take_text(request, 1, op_member(result, "stdout"), err));
        PF_TRY(take_text(request, 2, op_member(result, "stderr"), err));
    }
    for (bool empty = request->stream < 0; !empty;)
        PF_TRY(read_stream(request, &empty, err));
    PF_TRY(request->document.reports ? api_document_report(request, err) : SLUICE_OK);
    PF_TRY(put_output(request, request->held.data, request->held.length, err));
    if (op_member_number(result, "exit") == 0 || has_only_missing_keys(request))
        pf_error_clear(&request->error);
    else if (request->error.code == SLUICE_OK)
        return pf_fail(err, SLUICE_INTERNAL, "the job failed, and its error was lost");
    request->running = request->sends_file = request->file && request->error.code == SLUICE_OK;
    return request->document.wanted && request->error.code == SLUICE_OK ? api_document_end(request, err) : SLUICE_OK;
}

static sluice_status send_file(api_request *request, sluice_error *err)
{
    char piece[FIRST_STEP];
    size_t got = 0;
    bool unwritten = false;
    PF_TRY(host_output_read(request->file, request->file_sent, piece, sizeof piece, &got, &unwritten, err));
    request->running = got > 0 && !unwritten;
    if (unwritten)
        return SLUICE_OK;
    if (request->file_sent == 0)
        PF_TRY(pf_buffer_append(&request->pending, OP_EVENT_FILE "\n", sizeof OP_EVENT_FILE, err));
    request->file_sent += got;
    return put_output(request, piece, got, err);
}

static sluice_status take_message(api_request *request, const st_node *message, sluice_error *err)
{
    if (op_member(message, "params"))
        return take_notification(request, op_member(message, "params"), err);
    request->running = false;
    if (op_member(message, "result"))
        return take_result(request, op_member(message, "result"), err);
    (void)co_call_error(op_member(message, "error"), &request->error);
    request->explained = false;
    return SLUICE_OK;
}

/* Retryable only where a retry cannot double a write. */
static sluice_status fail_lost(api_request *request, sluice_error *err)
{
    const op_call *call = &request->call;
    bool has_id = op_field_index(call->op, "op-id") >= 0, keyed = has_id && op_given(call, "op-id");
    sluice_status status =
        pf_fail(err, has_id && !keyed ? SLUICE_IO : SLUICE_WRITER_BUSY, "the host stopped during the request");
    request->status = MHD_HTTP_SERVICE_UNAVAILABLE;
    if (keyed)
        pf_id_text(&op_arg(call, "op-id")->id, err->operation_id);
    pf_hint(err, keyed    ? "retry with the same operation id to learn the outcome"
                 : has_id ? "the log shows whether it was committed; with an Idempotency-Key a retry would be safe"
                          : "try again");
    return status;
}

static sluice_status relay(api_request *request, int timeout_ms, sluice_error *err)
{
    const int descriptors[] = {co_call_descriptor(*request->link), request->stream};
    bool ready[2], empty = false;
    if (!pf_await_input(descriptors, request->socket, timeout_ms, ready))
        return pf_fail(err, SLUICE_CANCELLED, "the client closed the connection");
    if (ready[1])
        PF_TRY(read_stream(request, &empty, err));
    if (ready[0] && co_call_receive(*request->link, NULL) != SLUICE_OK)
        return fail_lost(request, err);
    while (ready[0] && request->running && !request->sends_file) {
        st_tree *tree = NULL;
        PF_TRY(co_call_next(*request->link, &tree, err));
        if (!tree)
            break;
        sluice_status status = take_message(request, st_tree_root(tree), err);
        st_tree_free(tree);
        PF_TRY(status);
    }
    return SLUICE_OK;
}

void api_relay(api_request *request, int timeout_ms)
{
    sluice_error error;
    if ((request->sends_file ? send_file(request, &error) : relay(request, timeout_ms, &error)) == SLUICE_OK)
        return;
    drop_link(request);
    request->running = request->explained = false;
    request->error = error;
    request->error.committed = request->error.acknowledged = is_read(request) ? SLUICE_FALSE : SLUICE_UNKNOWN;
}

void api_put_end(api_request *request)
{
    st_json json;
    pf_buffer line = {0};
    st_json_begin(&json, &line);
    st_json_object(&json);
    op_put_text(&json, "event", request->error.code == SLUICE_OK ? "end" : "error");
    /* The headers may have been sent before the commit. Only on request, as the command compares this line exactly. */
    if (request->bookmark[0] && strstr(api_header(request, "Accept"), "bookmark=true"))
        op_put_text(&json, "bookmark", request->bookmark);
    if (request->error.code != SLUICE_OK) {
        api_put_error(request, &json);
        op_put_bool(&json, "explained", request->explained);
    }
    st_json_object_end(&json);
    if (st_json_end(&json, true, NULL) == SLUICE_OK) /* without it the client sees a truncated response */
        (void)pf_buffer_append(&request->pending, line.data, line.length, NULL);
    pf_buffer_free(&line);
}

void api_relay_free(api_request *request)
{
    if (request->running)
        drop_link(request);
    pf_descriptor_close(&request->stream);
    pf_scratch_close(request->file);
    pf_buffer_free(&request->held);
    pf_buffer_free(&request->line);
    pf_buffer_free(&request->document.members);
    pf_buffer_free(&request->document.warnings);
    pf_buffer_free(&request->pending);
}
