/*
 * Every request is a POST. The fields travel as a JSON body, or in the query when the body is the operation's data.
 * A pipe is copied to a temporary file first, so a slow producer does not run into the host's idle limit.
 */
#include "ops/remote/remote.h"
#include "ops/operation.h"
#include "ops/remote/origin.h"
#include "ops/remote/response.h"
#include "ops/remote/upload.h"
#include "platform/check.h"
#include "platform/percent.h"
#include "platform/process/interruption.h"
#include "platform/process/watch.h"
#include "platform/reason.h"
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define GRAPHS "/v1/graphs/"

typedef struct remote_call {
    op_call *call;
    pf_http_post post;
    op_response response;
    pf_buffer url, body, authorization;
    op_upload upload;
    pf_http_part pushed;
    pf_watch *watch;
    bool refused; /* we could not take what the host sent */
} remote_call;

bool op_is_url(const char *graph)
{
    return graph && (strncasecmp(graph, "http://", 7) == 0 || strncasecmp(graph, "https://", 8) == 0);
}

static bool has_field(const op_call *call, const char *name)
{
    return op_field_index(call->op, name) >= 0;
}

/* ---- the URL ---- */

/* HOST/NAME is short for HOST/v1/graphs/NAME. */
static sluice_status put_route(const op_call *call, pf_buffer *url, sluice_error *err)
{
    char name[OP_NAME_BYTES];
    const char *given = call->path, *host = strstr(given, "://") + 3, *end = given + strlen(given);
    while (end > host && end[-1] == '/')
        end--;
    const char *slash = memrchr(host, '/', (size_t)(end - host));
    if (!slash || strpbrk(given, "?#")) {
        pf_fail(err, SLUICE_USAGE, "the URL does not name a graph");
        pf_hint(err, "for example: https://HOST:PORT" GRAPHS "NAME");
        return SLUICE_USAGE;
    }
    return pf_buffer_append_format(url, err, "%.*s%s%.*s/%s", (int)(slash - given), given,
                                   strstr(host, GRAPHS) ? "/" : GRAPHS, (int)(end - slash - 1), slash + 1,
                                   op_name(call->op, name));
}

static sluice_status put_parameter(pf_buffer *url, const char *name, const st_node *value, sluice_error *err)
{
    PF_TRY(pf_buffer_append_format(url, err, "%c%s=", memchr(url->data, '?', url->length) ? '&' : '?', name));
    return pf_percent_append(url, value->kind == ST_NODE_BOOL ? "true" : value->text, "", err);
}

static sluice_status put_query(void *context, const st_node *request, sluice_error *err)
{
    for (const st_node *member = request->first; member; member = member->next) {
        if (member->kind != ST_NODE_ARRAY)
            PF_TRY(put_parameter(context, member->name, member, err));
        for (const st_node *item = member->first; item; item = item->next)
            PF_TRY(put_parameter(context, member->name, item, err));
    }
    return SLUICE_OK;
}

static sluice_status encode_fields(const op_call *call, pf_buffer *text, sluice_error *err)
{
    static const char *const in_body[] = {"inputs", "plan", "file"};
    op_call fields = {.op = call->op};
    st_json json;
    memcpy(fields.values, call->values, sizeof fields.values);
    for (size_t i = 0; i < sizeof in_body / sizeof *in_body; i++)
        if (has_field(call, in_body[i]))
            op_set(&fields, in_body[i])->given = false;
    if (op_takes_content(call->op))
        op_set(&fields, "text")->given = false;
    st_json_begin(&json, text);
    op_request_encode(&fields, &json);
    return st_json_end(&json, false, err);
}

/* ---- the body ---- */

static sluice_status spool(pf_input **input, sluice_error *err)
{
    pf_scratch *scratch = NULL;
    pf_input *copy = NULL;
    sluice_status status = pf_scratch_open(&scratch, err);
    if (status == SLUICE_OK)
        status = op_upload_copy(*input, scratch, err);
    if (status == SLUICE_OK)
        status = pf_scratch_input(scratch, pf_input_name(*input), &copy, err);
    pf_scratch_close(scratch);
    pf_input_close(*input);
    *input = copy;
    return status;
}

static sluice_status open_inputs(remote_call *remote, sluice_error *err)
{
    op_upload *upload = &remote->upload;
    pf_http_part *parts;
    PF_TRY(op_upload_open(remote->call, upload, err));
    PF_TRY(op_upload_open_output(upload, &remote->response.file, err));
    IMP_NEW(&upload->job, parts, upload->count + 1);
    remote->post.parts = parts;
    for (uint32_t i = 0; i < upload->count + (upload->plan.input != NULL); i++) {
        op_upload_file *file = i < upload->count ? &upload->files[i] : &upload->plan;
        if (!pf_input_is_regular(file->input))
            PF_TRY(spool(&file->input, err));
        parts[remote->post.part_count++] = (pf_http_part){.name = file->type[0] ? file->type : OP_PART_UNTYPED,
                                                          .file = pf_input_name(file->input),
                                                          .input = file->input};
    }
    return SLUICE_OK;
}

/* The rows of a push are no file that a load could read, so nothing is listed or inspected. */
static sluice_status open_pushed_rows(remote_call *remote, sluice_error *err)
{
    const op_input *rows = remote->call->inputs;
    PF_ASSERT(remote->call->input_count == 1);
    remote->pushed = (pf_http_part){.name = rows->type, .file = rows->path};
    remote->post.parts = &remote->pushed;
    remote->post.part_count = 1;
    return pf_scratch_input(rows->arrow, rows->path, &remote->pushed.input, err);
}

static sluice_status put_request(remote_call *remote, sluice_error *err)
{
    op_call *call = remote->call;
    PF_TRY(put_route(call, &remote->url, err));
    PF_TRY(encode_fields(call, &remote->body, err));
    remote->post.body = remote->body.data;
    remote->post.length = remote->body.length;
    if (has_field(call, "inputs") || op_takes_content(call->op)) {
        PF_TRY(op_with_document(remote->body.data, remote->body.length, put_query, &remote->url, err));
        remote->body.length = 0;
    }
    if (call->op == &op_accept_push_def) {
        PF_TRY(open_pushed_rows(remote, err));
    } else if (has_field(call, "inputs")) {
        PF_TRY(open_inputs(remote, err));
    } else if (op_takes_content(call->op)) {
        const bool has_rules_instead = has_field(call, "merge-rule") && op_number(call, "merge-rule") > 0;
        if (!has_rules_instead || op_text(call, "file"))
            PF_TRY(op_read_content(call, op_text(call, "file"), OP_CONTENT_MAX, &remote->body, err));
        remote->post.body = op_given(call, "text") ? op_text(call, "text") : "";
        remote->post.length = op_number(call, "text");
    }
    return pf_buffer_append(&remote->url, "", 1, err);
}

/* ---- the call ---- */

sluice_status op_put_authorization(pf_buffer *header, sluice_error *err)
{
    const char *token = getenv("SLUICE_TOKEN");
    PF_TRY(pf_http_require(err));
    if (!token || !*token) {
        pf_fail(err, SLUICE_PERMISSION, "a graph at a URL needs a token");
        pf_hint(err, "set SLUICE_TOKEN to one that the host's operator has issued");
        return SLUICE_PERMISSION;
    }
    for (const char *at = token; *at; at++)
        if (!isgraph((unsigned char)*at))
            return pf_fail(err, SLUICE_USAGE, "SLUICE_TOKEN contains a space, a control character or a non-ASCII one");
    return pf_buffer_append_format(header, err, "Authorization: Bearer %s%c", token, '\0');
}

static sluice_status receive(void *context, const void *bytes, size_t length, sluice_error *err)
{
    remote_call *remote = context;
    sluice_status status = op_response_add(&remote->response, bytes, length, err);
    remote->refused = status != SLUICE_OK;
    if (remote->response.follower)
        remote->response.follower->heard_ns = pf_monotonic_ns();
    return status;
}

static bool is_cancelled(void *context)
{
    remote_call *remote = context;
    pf_event event = {0};
    op_follower *follower = remote->response.follower;
    if (follower && (op_follow_is_over(follower) || (remote->post.status != 0 && op_follow_is_silent(follower))))
        return true;
    return op_on_cancelled(remote->call) || (remote->call->owns_process && pf_is_interrupted()) ||
           (remote->watch && pf_watch_next(remote->watch, PF_AT_ONCE, &event, NULL) == SLUICE_OK &&
            event.kind == PF_EVENT_INTERRUPT);
}

/* The error is not the host's. */
static void explain_loss(const remote_call *remote, sluice_error *err)
{
    const op_call *call = remote->call;
    if (call->receipt.committed) {
        op_upload_explain(call, err);
    } else if (!remote->post.sent) {
        if (err->code == SLUICE_IO && !err->hint[0])
            pf_hint(err,
                    "check the URL and that the host is running; SSL_CERT_FILE names a private certificate authority");
    } else if (!(call->op->traits & OP_WRITES)) {
        if (!err->hint[0]) {
            pf_hint(err, OP_HINT_RERUN);
            pf_set_reason(err, pf_error_is(err, PF_REASON_HOST_REQUEST) ? PF_REASON_RESPONSE_LOST
                                                                        : PF_REASON_OUTPUT_INCOMPLETE);
        }
    } else if (err->code != SLUICE_INPUT_CHANGED) { /* which breaks the upload off */
        err->committed = err->acknowledged = SLUICE_UNKNOWN;
        pf_hint(err, "the host finishes a write that it has received; %s",
                has_field(call, "op-id") ? "retry with this --op-id to learn the outcome" : "it is safe to repeat");
        if (has_field(call, "op-id"))
            pf_id_text(&op_arg(call, "op-id")->id, err->operation_id);
    }
}

static sluice_status send_post(void *post, sluice_error *err)
{
    return pf_http_run(post, err);
}

static sluice_status exchange(remote_call *remote, sluice_error *err)
{
    op_call *call = remote->call;
    char accept[96];
    PF_TRY(op_put_authorization(&remote->authorization, err));
    if (has_field(call, "op-id") && !op_given(call, "op-id")) {
        op_set(call, "op-id")->id = pf_id_new_operation();
        call->has_generated_id = true;
    }
    PF_TRY(put_request(remote, err));
    if (call->owns_process && call->op->traits & OP_WRITES) /* an interrupted write must report its operation id */
        PF_TRY(pf_watch_open(&remote->watch, err));
    (void)snprintf(accept, sizeof accept, "Accept: " OP_EVENTS_TYPE "%s%s", call->detail ? "; detail=true" : "",
                   call->progress ? "; progress=true" : "");
    const char *type =
        op_takes_content(call->op) ? "Content-Type: application/octet-stream" : "Content-Type: application/json";
    const char *const headers[] = {(const char *)remote->authorization.data, accept,
                                   remote->post.part_count > 0 ? NULL : type, NULL};
    remote->post.url = (const char *)remote->url.data;
    remote->post.headers = headers;
    sluice_status status = op_upload_send(call, send_post, &remote->post, err);
    remote->post.headers = NULL;
    if (status == SLUICE_OK || remote->response.ended)
        status = op_response_end(&remote->response, err);
    if (status != SLUICE_OK && !remote->response.ended && err)
        explain_loss(remote, err);
    return status;
}

static sluice_status request(op_call *call, op_follower *follower, sluice_error *err)
{
    remote_call remote = {.call = call};
    remote.post = (pf_http_post){.context = &remote, .receive = receive, .cancelled = is_cancelled};
    remote.response = (op_response){.call = call, .post = &remote.post, .follower = follower};
    sluice_status status = exchange(&remote, err);
    if (follower)
        follower->lost = !remote.response.ended && !remote.refused;
    pf_watch_close(remote.watch);
    op_upload_close(&remote.upload);
    pf_input_close(remote.pushed.input);
    op_response_free(&remote.response);
    pf_buffer_free(&remote.url);
    pf_buffer_free(&remote.body);
    pf_buffer_free(&remote.authorization);
    return status;
}

sluice_status op_run_remote(op_call *call, sluice_error *err)
{
    if (call->op->traits & OP_LOCAL) {
        pf_fail(err, SLUICE_USAGE, "%s needs the graph's directory, not a URL", call->op->name);
        pf_hint(err, "run it on the host's machine, or on a copy from the command's backup; an operator creates graphs "
                     "with PUT");
        return SLUICE_USAGE;
    }
    return op_can_resume(call) ? op_follow(call, request, NULL, err) : request(call, NULL, err);
}
