/*
 * A client of a supervisor (see host/request/call.h). One request at a time.
 */
#include "host/request/call.h"
#include "host/base/host.h"
#include "host/request/files.h"
#include "host/request/statement.h"
#include "ops/cypher/statement.h"
#include "ops/operation.h"
#include "ops/remote/follow.h"
#include "ops/remote/protocol.h"
#include "platform/check.h"
#include "platform/net/lent_directory.h"
#include "platform/reason.h"
#include "store/value/scalar.h"
#include <stdlib.h>
#include <string.h>

#define ANSWER_MAX  (UINT32_C(64) << 20) /* bytes of one line of the supervisor */
#define STEP        65536u
#define FIRST_STEP  8192u /* of a reply: most are short, and the allocator has blocks of this size at hand */
#define LOOK_MS     1000  /* between looks at whether the reader of a quiet feed has left */
#define TAG_SOCKET  1u
#define TAG_CONFIRM 2u
#define TAG_LENDER  3u

struct co_call {
    int fd;
    pf_buffer in;
    size_t taken; /* of `in`: lines that were looked at */
};

sluice_status co_call_open(const char *socket, bool hinted, co_call **ret_call, sluice_error *err)
{
    int fd = -1;
    pf_peer peer = {0};
    PF_TRY(pf_socket_connect(socket, &fd, &peer, err));
    if (hinted && peer.user != pf_user() && peer.user != 0) {
        pf_descriptor_close(&fd);
        return pf_fail(err, SLUICE_NOT_FOUND, "another user listens at the socket");
    }
    co_call *call = calloc(1, sizeof *call);
    if (!call) {
        pf_descriptor_close(&fd);
        return pf_fail_memory(err);
    }
    call->fd = fd;
    *ret_call = call;
    return SLUICE_OK;
}

void co_call_close(co_call *call)
{
    if (!call)
        return;
    pf_descriptor_close(&call->fd);
    pf_buffer_free(&call->in);
    free(call);
}

sluice_status co_call_bound(co_call *call, unsigned milliseconds, sluice_error *err)
{
    return pf_socket_bound(call->fd, milliseconds, err);
}

/* ---- requests ---- */

static void begin(st_json *json, pf_buffer *buffer, const char *method)
{
    st_json_begin(json, buffer);
    st_json_object(json);
    st_json_name(json, "jsonrpc");
    st_json_text(json, "2.0");
    st_json_name(json, "id");
    st_json_number(json, 1);
    st_json_name(json, "method");
    st_json_text(json, method);
    st_json_name(json, "params");
}

static void put_names(st_json *json, const char *name, const char *const *texts, uint32_t count)
{
    st_json_name(json, name);
    st_json_array(json);
    for (uint32_t i = 0; i < count; i++)
        st_json_text(json, texts[i]);
    st_json_array_end(json);
}

static void put_flag(st_json *json, const char *name, bool value)
{
    if (!value)
        return;
    st_json_name(json, name);
    st_json_bool(json, true);
}

static void put_graph(st_json *json, const co_call_job *job)
{
    if (job->inode != 0) {
        op_put_number(json, "device", job->device);
        op_put_number(json, "inode", job->inode);
    } else {
        st_json_name(json, "graph");
        st_json_text(json, job->call->path);
    }
}

static sluice_status encode(const co_call_job *job, pf_buffer *buffer, sluice_error *err)
{
    st_json json;
    begin(&json, buffer, "submit");
    st_json_object(&json);
    put_graph(&json, job);
    char name[OP_NAME_BYTES];
    op_put_text(&json, "operation", op_name(job->call->op, name));
    st_json_name(&json, "request");
    op_request_encode(job->call, &json);
    if (host_is_statement(job->call->op))
        op_put_text(&json, "effect", host_effect_of(job->call->op));
    if (job->input_count > 0)
        put_names(&json, "inputs", job->inputs, job->input_count);
    if (job->part_count > 0)
        host_bundle_put(&json, job->parts, job->part_count);
    put_flag(&json, "once", job->once);
    put_flag(&json, "confirm", job->once);
    put_flag(&json, "detail", job->call->detail);
    put_flag(&json, "progress", job->call->progress);
    put_flag(&json, "stream", job->streams);
    put_flag(&json, "binary", true);
    st_json_object_end(&json);
    st_json_object_end(&json);
    return st_json_end(&json, true, err);
}

bool co_call_fits(const co_call_job *job)
{
    pf_buffer line = {0};
    bool fits = encode(job, &line, NULL) == SLUICE_OK && line.length < HOST_LINE_MAX;
    pf_buffer_free(&line);
    return fits;
}

static sluice_status send_line(co_call *call, const pf_buffer *line, const int *descriptors, uint32_t count,
                               sluice_error *err)
{
    size_t done = 0;
    if (line->length >= HOST_LINE_MAX)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "a request has at most %u bytes as JSON", HOST_LINE_MAX);
    return pf_socket_send(call->fd, line->data, line->length, descriptors, count, &done, err);
}

/* ---- answers ---- */

sluice_status co_call_receive(co_call *call, sluice_error *err)
{
    size_t got = 0;
    uint32_t count = 0;
    bool again = false, lost = false;
    if (call->taken > 0) {
        memmove(call->in.data, call->in.data + call->taken, call->in.length - call->taken);
        call->in.length -= call->taken;
        call->taken = 0;
    }
    if (call->in.length > ANSWER_MAX)
        return pf_fail(err, SLUICE_IO, "the supervisor's reply is not terminated");
    const size_t step = call->in.length == 0 ? FIRST_STEP : STEP;
    PF_TRY(pf_buffer_reserve(&call->in, step, err));
    PF_TRY(
        pf_socket_receive(call->fd, call->in.data + call->in.length, step, NULL, 0, &count, &lost, &got, &again, err));
    if (got == 0)
        return pf_fail(err, SLUICE_IO, "the supervisor closed the connection");
    call->in.length += got;
    return SLUICE_OK;
}

/* Returns the end of the next message, or NULL if it is incomplete. */
static const uint8_t *find_message(const co_call *call, const uint8_t **ret_start)
{
    if (call->taken == call->in.length)
        return NULL;
    *ret_start = call->in.data + call->taken;
    return host_find_message_end(*ret_start, call->in.length - call->taken);
}

/* A gateway has many idle links. */
static void free_drained_input(co_call *call)
{
    if (call->taken < call->in.length)
        return;
    pf_buffer_free(&call->in);
    call->taken = 0;
}

bool co_call_next_frame(co_call *call, host_framed_reply *ret_reply)
{
    const uint8_t *from = NULL, *end = find_message(call, &from);
    if (!end || !host_frame_read_reply(from, (size_t)(end - from), ret_reply))
        return false;
    call->taken += (size_t)(end - from) + 1;
    if (ret_reply->kind == HOST_REPLY_END) /* which has no bytes to lend */
        free_drained_input(call);
    return true;
}

sluice_status co_call_next(co_call *call, st_tree **ret_tree, sluice_error *err)
{
    const char *problem = NULL;
    uint64_t number = 0;
    const uint8_t *from = NULL, *end = find_message(call, &from);
    *ret_tree = NULL;
    if (!end)
        return SLUICE_OK;
    call->taken += (size_t)(end - from) + 1;
    const sluice_status status =
        st_tree_parse((const char *)from, (size_t)(end - from), UINT32_MAX, ret_tree, &problem, &number, err);
    free_drained_input(call);
    return status == SLUICE_OK ? SLUICE_OK : pf_fail(err, SLUICE_IO, "the supervisor's reply is not JSON");
}

sluice_status co_call_error(const st_node *error, sluice_error *err)
{
    const st_node *data = op_member(error, "data");
    const char *message = op_member_text(error, "message");
    if (data && data->kind == ST_NODE_OBJECT)
        return op_read_error(data, err);
    /* Requests are well-formed JSON, so JSON-RPC's parse error means that the user's values exceed a limit, as on nesting. */
    const char *code = op_member_text(error, "code");
    if (code && strcmp(code, "-32700") == 0)
        return pf_fail(err, SLUICE_USAGE, "the supervisor cannot read the request: %s", message ? message : "");
    pf_fail(err, SLUICE_INTERNAL, "the supervisor refused the request: %s", message ? message : "");
    pf_hint(err, "if it runs an older version than this command, restart it");
    return SLUICE_INTERNAL;
}

/* ---- one answer ---- */

int co_call_descriptor(const co_call *call)
{
    return call->fd;
}

sluice_status co_call_send(co_call *call, const char *method, const char *params, const int *descriptors,
                           uint32_t count, sluice_error *err)
{
    st_json json;
    pf_buffer line = {0};
    begin(&json, &line, method);
    st_json_raw(&json, params, strlen(params));
    st_json_object_end(&json);
    sluice_status status = st_json_end(&json, true, err);
    if (status == SLUICE_OK)
        status = send_line(call, &line, descriptors, count, err);
    pf_buffer_free(&line);
    return status;
}

sluice_status co_call_send_frame(co_call *call, const pf_buffer *frame, const pf_scratch *bundle, sluice_error *err)
{
    if (!bundle)
        return send_line(call, frame, NULL, 0, err);
    return send_line(call, frame, &(int){pf_scratch_descriptor(bundle)}, 1, err);
}

sluice_status co_call_notify(co_call *call, const char *method, const char *params, sluice_error *err)
{
    pf_buffer line = {0};
    sluice_status status =
        pf_buffer_append_format(&line, err, "{\"jsonrpc\":\"2.0\",\"method\":\"%s\",\"params\":%s}\n", method, params);
    if (status == SLUICE_OK)
        status = send_line(call, &line, NULL, 0, err);
    pf_buffer_free(&line);
    return status;
}

static sluice_status await_line(co_call *call, st_tree **ret_tree, sluice_error *err)
{
    for (;;) {
        PF_TRY(co_call_next(call, ret_tree, err));
        if (*ret_tree)
            return SLUICE_OK;
        PF_TRY(co_call_receive(call, err));
    }
}

sluice_status co_call_ask(co_call *call, const char *method, const char *params, st_tree **ret_tree,
                          const st_node **ret_result, sluice_error *err)
{
    sluice_status status = SLUICE_OK;
    *ret_tree = NULL;
    PF_TRY(co_call_send(call, method, params ? params : "{}", NULL, 0, err));
    PF_TRY(await_line(call, ret_tree, err));
    const st_node *root = st_tree_root(*ret_tree);
    const st_node *error = root->kind == ST_NODE_OBJECT ? st_node_member(root, "error") : NULL;
    *ret_result = root->kind == ST_NODE_OBJECT ? st_node_member(root, "result") : NULL;
    if (error)
        status = co_call_error(error, err);
    else if (!*ret_result)
        status = pf_fail(err, SLUICE_IO, "the supervisor's reply is invalid");
    if (status != SLUICE_OK) {
        st_tree_free(*ret_tree);
        *ret_tree = NULL;
    }
    return status;
}

/* ---- a job ---- */

static sluice_status list_jobs(co_call *call, const co_call_job *job, st_tree **ret_tree, const st_node **ret_result,
                               sluice_error *err)
{
    pf_buffer params = {0};
    st_json json;
    sluice_status status;
    st_json_begin(&json, &params);
    st_json_object(&json);
    put_graph(&json, job);
    st_json_object_end(&json);
    PF_GOTO(status, done, st_json_end(&json, false, err));
    PF_GOTO(status, done, pf_buffer_append(&params, "", 1, err));
    status = co_call_ask(call, "list", (const char *)params.data, ret_tree, ret_result, err);
done:
    pf_buffer_free(&params);
    return status;
}

sluice_status co_call_find_graph(co_call *call, const co_call_job *job, sluice_error *err)
{
    st_tree *tree = NULL;
    const st_node *result = NULL;
    const sluice_status status = list_jobs(call, job, &tree, &result, err);
    st_tree_free(tree);
    return status;
}

bool co_call_names_directory(co_call *call, const co_call_job *job)
{
    st_tree *tree = NULL;
    const st_node *result = NULL;
    const bool is_hosted = list_jobs(call, job, &tree, &result, &(sluice_error){0}) == SLUICE_OK;
    const char *name = is_hosted ? op_member_text(result, "graph") : NULL;
    const bool is_same = name && strcmp(name, job->call->path) == 0;
    st_tree_free(tree);
    return is_same;
}

typedef struct call_listener {
    op_call *call;
    op_follower *follower; /* or NULL */
    pf_buffer lines[2];    /* the unfinished line of each stream */
    sluice_error failure;  /* from the job's error event */
    int confirm[2];        /* our end and the job's of the socket of pf_inputs_confirm_with */
    int lender;            /* our end of the socket of OP_DIRECTORY_INPUT, or -1 */
    sluice_error unopened; /* why the last file that the job asked for could not be opened */
    bool done, hosted;
    bool refused; /* the error is the host's, and so is its `committed` */
} call_listener;

static sluice_status take_failure(void *context, const st_node *event, sluice_error *err)
{
    call_listener *to = context;
    (void)err;
    (void)op_read_error(event, &to->failure);
    to->call->explained = op_member_bool(event, "explained");
    return SLUICE_OK;
}

static sluice_status deliver(call_listener *to, unsigned stream, pf_buffer *line, sluice_error *err)
{
    static const char failure[] = "{\"event\":\"error\"";
    op_call *call = to->call;
    const char *text = (const char *)line->data;
    size_t length = line->length - 1;
    line->data[length] = '\0';
    line->length = 0;
    if (stream == 1)
        return op_with_document(text, length, call->each, call->each_context, err);
    if (strncmp(text, failure, sizeof failure - 1) == 0)
        return op_with_document(text, length, take_failure, to, err);
    return op_take_event(call, text, err);
}

static sluice_status put(call_listener *to, unsigned stream, const st_node *text, sluice_error *err)
{
    if (!text || text->kind != ST_NODE_STRING || text->length == 0)
        return SLUICE_OK;
    if (stream == 1 && to->follower)
        return op_follow_add(to->call, to->follower, text->text, text->length, err);
    if (stream == 1 && (!to->call->each || op_result_is_text(to->call)))
        return pf_output_write(to->call->out, text->text, text->length, err);
    for (const char *at = text->text, *end = at + text->length; at < end;) {
        const char *newline = memchr(at, '\n', (size_t)(end - at)), *next = newline ? newline + 1 : end;
        PF_TRY(pf_buffer_append(&to->lines[stream - 1], at, (size_t)(next - at), err));
        if (newline)
            PF_TRY(deliver(to, stream, &to->lines[stream - 1], err));
        at = next;
    }
    return SLUICE_OK;
}

static sluice_status put_base64(call_listener *to, const st_node *encoded, sluice_error *err)
{
    if (!encoded || encoded->kind != ST_NODE_STRING)
        return SLUICE_OK;
    uint8_t *bytes = malloc(encoded->length / 4 * 3 + 1);
    if (!bytes)
        return pf_fail_memory(err);
    st_node decoded = {.kind = ST_NODE_STRING, .text = (const char *)bytes};
    sluice_status status = st_parse_base64(encoded->text, encoded->length, bytes, &decoded.length) == ST_PARSE_OK
                               ? put(to, 1, &decoded, err)
                               : pf_fail(err, SLUICE_IO, "the supervisor's reply is invalid");
    free(bytes);
    return status;
}

static sluice_status take_line(call_listener *to, const st_node *root, sluice_error *err)
{
    const st_node *params = st_node_member(root, "params");
    const st_node *error = st_node_member(root, "error");
    const st_node *result = st_node_member(root, "result");
    const st_node *exit = result ? st_node_member(result, "exit") : NULL;
    if (params) {
        const st_node *stream = st_node_member(params, "stream");
        PF_TRY(put_base64(to, st_node_member(params, "base64"), err));
        return put(to, stream && strcmp(stream->text, "2") == 0 ? 2 : 1, st_node_member(params, "text"), err);
    }
    to->done = true;
    if (error) {
        sluice_status status = co_call_error(error, err);
        to->refused = true;
        to->hosted = status != SLUICE_NOT_FOUND;
        return status;
    }
    if (!exit || exit->kind != ST_NODE_NUMBER)
        return pf_fail(err, SLUICE_IO, "the supervisor's reply is invalid");
    PF_TRY(put(to, 2, st_node_member(result, "stderr"), err));
    PF_TRY(put(to, 1, st_node_member(result, "stdout"), err));
    PF_TRY(put_base64(to, st_node_member(result, "base64"), err));
    if (st_node_member(result, "truncated"))
        op_note(to->call, "the host kept only part of this job's output");
    if (strcmp(exit->text, "0") == 0)
        return SLUICE_OK;
    if (to->failure.code == SLUICE_OK)
        return pf_fail(err, SLUICE_IO, "the job failed with exit status %s, and its error was lost", exit->text);
    to->refused = true;
    if (err)
        *err = to->failure;
    return to->failure.code;
}

static sluice_status take_lines(co_call *call, call_listener *to, sluice_error *err)
{
    while (!to->done) {
        st_tree *tree = NULL;
        PF_TRY(co_call_next(call, &tree, err));
        if (!tree)
            return SLUICE_OK;
        const st_node *root = st_tree_root(tree);
        sluice_status status = root->kind == ST_NODE_OBJECT
                                   ? take_line(to, root, err)
                                   : pf_fail(err, SLUICE_IO, "the supervisor's reply is invalid");
        st_tree_free(tree);
        PF_TRY(status);
    }
    return SLUICE_OK;
}

static sluice_status interrupt(co_call *call, unsigned times, sluice_error *err)
{
    if (times == 1)
        return co_call_notify(call, "cancel", "{}", err);
    (void)pf_fail(err, SLUICE_CANCELLED, "detached by a second signal; the supervisor continues the job");
    if (err)
        err->committed = err->acknowledged = SLUICE_UNKNOWN;
    pf_hint(err, "`sluice jobs` shows its outcome");
    return SLUICE_CANCELLED;
}

/* The signal that ended a pipe's writer may be pending here too, so an end is confirmed only when no event is left. */
static sluice_status await_end(co_call *call, pf_watch *watch, call_listener *to, sluice_error *err)
{
    unsigned interrupts = 0;
    char ends[PF_SOCKET_DESCRIPTORS_MAX];
    size_t unconfirmed = 0, count = 0;
    bool again = false;
    while (!to->done) {
        pf_event event = {0};
        pf_deadline deadline = to->follower ? pf_deadline_in_ms(LOOK_MS) : PF_FOREVER;
        PF_TRY(pf_watch_next(watch, unconfirmed > 0 ? PF_AT_ONCE : deadline, &event, err));
        if (to->follower) {
            to->follower->outlet.interrupted |= event.kind == PF_EVENT_INTERRUPT;
            if (op_follow_is_over(to->follower)) /* the host cancels a read whose client has left */
                return pf_fail(err, SLUICE_CANCELLED, "interrupted");
        }
        if (event.kind == PF_EVENT_INTERRUPT) {
            if (to->confirm[0] >= 0)
                pf_socket_finish(to->confirm[0]);
            PF_TRY(interrupt(call, ++interrupts, err));
        } else if (event.kind == PF_EVENT_NONE && unconfirmed > 0) {
            if (interrupts == 0)
                PF_TRY(pf_socket_send(to->confirm[0], ends, 1, NULL, 0, &count, err));
            unconfirmed--;
        } else if (event.kind == PF_EVENT_DESCRIPTOR && event.tag == TAG_CONFIRM) {
            PF_TRY(pf_pipe_read(to->confirm[0], ends, sizeof ends, &count, &again, err));
            unconfirmed += count;
        } else if (event.kind == PF_EVENT_DESCRIPTOR && event.tag == TAG_LENDER) {
            PF_TRY(pf_lent_directory_answer(to->lender, op_text(to->call, "import-dir"), &to->unopened, err));
        } else if (event.kind == PF_EVENT_DESCRIPTOR) {
            PF_TRY(co_call_receive(call, err));
            PF_TRY(take_lines(call, to, err));
        }
    }
    return SLUICE_OK;
}

/* The host has not reported the outcome. A write runs whatever fails on this side. */
static void explain_loss(const op_call *call, sluice_error *err)
{
    bool writes = call->op->traits & OP_WRITES;
    err->committed = err->acknowledged = writes ? SLUICE_UNKNOWN : SLUICE_FALSE;
    if (err->hint[0] && (writes || err->code != SLUICE_CANCELLED))
        return;
    if (!writes) {
        pf_hint(err, OP_HINT_RERUN);
        pf_set_reason(err, PF_REASON_OUTPUT_INCOMPLETE);
    } else if (op_field_index(call->op, "op-id") < 0)
        pf_hint(err, "it is safe to run the command again");
    else
        pf_hint(err, "retry with the same --op-id to learn the outcome; without one, see `sluice log GRAPH`");
}

/* The job knows only that it got no file. */
static sluice_status explain_unopened(const sluice_error *cause, sluice_error *err)
{
    if (err) {
        err->code = cause->code;
        memcpy(err->message, cause->message, sizeof err->message);
        memcpy(err->text, cause->text, sizeof err->text);
        memcpy(err->hint, cause->hint, sizeof err->hint);
    }
    return cause->code;
}

static sluice_status run_job(co_call *call, const co_call_job *job, int lender, op_follower *follower, bool *ret_hosted,
                             sluice_error *err)
{
    call_listener to = {.call = job->call, .follower = follower, .confirm = {-1, -1}, .lender = lender, .hosted = true};
    int descriptors[PF_SOCKET_DESCRIPTORS_MAX];
    uint32_t count = job->input_count + job->once;
    pf_buffer line = {0};
    pf_watch *watch = NULL;
    sluice_status status;
    *ret_hosted = true;
    if (count > PF_SOCKET_DESCRIPTORS_MAX)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "a hosted job has at most %u inputs",
                       PF_SOCKET_DESCRIPTORS_MAX - (count - job->input_count));
    if (job->input_count > 0)
        memcpy(descriptors, job->descriptors, job->input_count * sizeof(int));
    PF_GOTO(status, done, encode(job, &line, err));
    PF_GOTO(status, done, pf_watch_open(&watch, err));
    PF_GOTO(status, done, pf_watch_descriptor(watch, call->fd, TAG_SOCKET, true, false, err));
    if (lender >= 0)
        PF_GOTO(status, done, pf_watch_descriptor(watch, lender, TAG_LENDER, true, false, err));
    if (job->once) {
        PF_GOTO(status, done, pf_socket_pair(to.confirm, err));
        PF_GOTO(status, done, pf_watch_descriptor(watch, to.confirm[0], TAG_CONFIRM, true, false, err));
        descriptors[count - 1] = to.confirm[1];
    }
    PF_GOTO(status, done, send_line(call, &line, descriptors, count, err));
    status = await_end(call, watch, &to, err);
    if (status != SLUICE_OK && !to.refused && err)
        explain_loss(job->call, err);
    if (status == SLUICE_USAGE && to.unopened.code != SLUICE_OK)
        status = explain_unopened(&to.unopened, err);
    *ret_hosted = to.hosted;
    pf_buffer_free(&to.lines[0]);
    pf_buffer_free(&to.lines[1]);
done:
    pf_watch_close(watch);
    pf_descriptor_close(&to.confirm[0]);
    pf_descriptor_close(&to.confirm[1]);
    pf_buffer_free(&line);
    return status;
}

typedef struct feed_connection {
    co_call *call;
    co_call_job job;
    bool hosted;
} feed_connection;

static sluice_status request_feed(op_call *call, op_follower *follower, sluice_error *err)
{
    feed_connection *connection = follower->connection;
    connection->job.call = call;
    return run_job(connection->call, &connection->job, -1, follower, &connection->hosted, err);
}

static bool lends_directory(const op_call *call)
{
    return host_is_statement(call->op) && op_given(call, "import-dir");
}

/* Adds the inputs of a statement: its import directory, and the fields that do not fit into a request. Restores the fields,
 * because the caller may yet run the statement itself. */
static sluice_status run_statement(co_call *call, co_call_job job, bool *ret_hosted, sluice_error *err)
{
    const char *names[2];
    int descriptors[2], lent[2] = {-1, -1};
    sluice_status status = SLUICE_OK;
    host_statement_inputs inputs = {0};
    op_value values[OP_FIELDS_MAX];
    memcpy(values, job.call->values, sizeof values);
    *ret_hosted = true;
    job.inputs = names;
    job.descriptors = descriptors;
    job.input_count = 0;
    if (lends_directory(job.call)) {
        PF_TRY(pf_socket_pair(lent, err));
        names[job.input_count] = OP_DIRECTORY_INPUT;
        descriptors[job.input_count++] = lent[1];
    }
    if (!co_call_fits(&job))
        status = host_statement_move_fields(&inputs, job.call, err);
    if (inputs.file) {
        names[job.input_count] = HOST_BUNDLE;
        descriptors[job.input_count++] = pf_scratch_descriptor(inputs.file);
    }
    job.parts = inputs.parts;
    job.part_count = inputs.count;
    if (status == SLUICE_OK)
        status = run_job(call, &job, lent[0], NULL, ret_hosted, err);
    pf_descriptor_close(&lent[0]);
    pf_descriptor_close(&lent[1]);
    memcpy(job.call->values, values, sizeof values);
    host_statement_inputs_free(&inputs);
    return status;
}

sluice_status co_call_run(co_call *call, const co_call_job *job, bool *ret_hosted, sluice_error *err)
{
    if (host_has_query(job->call->op) && (lends_directory(job->call) || !co_call_fits(job)))
        return run_statement(call, *job, ret_hosted, err);
    if (!op_can_resume(job->call))
        return run_job(call, job, -1, NULL, ret_hosted, err);
    feed_connection connection = {call, *job, true};
    sluice_status status = op_follow(job->call, request_feed, &connection, err);
    *ret_hosted = connection.hosted;
    return status;
}
