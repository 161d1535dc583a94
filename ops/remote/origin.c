/* See ops/remote/origin.h. */
#include "ops/remote/origin.h"
#include "adapters/merge/exchange.h"
#include "ops/hosting.h"
#include "ops/operation.h"
#include "ops/remote/remote.h"
#include "ops/write/merge_run.h"
#include "platform/files/real_path.h"
#include "platform/process/interruption.h"
#include "platform/reason.h"
#include "platform/s3/s3.h"
#include "store/format/utf8.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---- at the origin ---- */

static const op_field commits_fields[] = {
    OP_READ_BRANCH_FIELD,
    {"since", 0, OP_ID, "COMMIT", "the replica's head", 0},
    {"since-time", 0, OP_NUMBER, "N", "its time, in microseconds since 1970", 0},
    {"since-graph", 0, OP_ID, "ID", "the graph from which the replica has it", 0},
    {"push", 0, OP_ID, "ID", "the operation id by which a writable clone recognizes its pushes", 0},
    {"depth", 0, OP_NUMBER, "N", "without --since, only the last N commits", 0},
    {"count", 0, OP_FLAG, NULL, "only count the commits", 0},
    {0},
};

static sluice_status run_send_commits(op_call *call, sluice_error *err)
{
    const st_send_request request = {.branch = op_branch(call),
                                     .since = op_arg(call, "since")->id,
                                     .since_us = (int64_t)op_number(call, "since-time"),
                                     .graph = op_arg(call, "since-graph")->id,
                                     .push = op_arg(call, "push")->id,
                                     .depth = op_number(call, "depth"),
                                     .only_counts = op_given(call, "count"),
                                     .sends_files = !call->hosting || call->hosting->reads_all};
    PF_TRY(op_open(call, PF_READ, err));
    return st_send_commits(call->graph, &request, call->out, err);
}

const op_def op_send_commits_def = {.name = "commits", .fields = commits_fields, .run = run_send_commits};

static const op_field files_fields[] = {
    {"names", 0, OP_LIST, "NAME", "table files that a response to commits has named", 0},
    {0},
};

static sluice_status run_send_files(op_call *call, sluice_error *err)
{
    PF_TRY(op_open(call, PF_READ, err));
    return st_send_files(call->graph, op_arg(call, "names")->items, (size_t)op_number(call, "names"), call->out, err);
}

const op_def op_send_files_def = {.name = "files", .fields = files_fields, .run = run_send_files};

/* ---- at the clone ---- */

static bool is_cancelled(void *context)
{
    const op_origin *origin = context;
    if (!origin->outlet)
        return op_on_cancelled(origin->call) || (origin->call->owns_process && pf_is_interrupted());
    (void)op_outlet_wait(origin->outlet, PF_AT_ONCE, NULL); /* the wait after this round reports a failure */
    return op_outlet_ends(origin->outlet);
}

/* A hint's placeholder GRAPH would be shown as the clone. */
static void redirect_hint(const char *source, sluice_error *err)
{
    static const char placeholder[] = " GRAPH";
    char hint[sizeof err->hint], word[PF_WORD_BYTES];
    if (pf_error_is(err, PF_REASON_NO_BRANCH))
        pf_hint(err, "the origin, %.400s, lacks that branch", source);
    if (pf_error_is(err, PF_REASON_NO_GRAPH)) {
        pf_hint(err, "if the origin has moved, give its new place to the option set-url of `remote`");
        return;
    }
    for (const char *at = err->hint; (at = strstr(at, placeholder)) != NULL;) {
        const int before = (int)(at - err->hint);
        const char *name = pf_word(word, source);
        if (snprintf(hint, sizeof hint, "%.*s %s%s", before, err->hint, name, at + strlen(placeholder)) >=
            (int)sizeof hint) {
            pf_hint(err, "the cause is at the origin, %.400s", source);
            return;
        }
        memcpy(err->hint, hint, sizeof hint);
        at = err->hint + before + 1 + strlen(name);
    }
}

sluice_status op_origin_ask(op_origin *origin, op_call *request, sluice_error *err)
{
    request->path = origin->remote.source;
    request->cancelled = is_cancelled;
    request->context = origin;
    if (request->op->traits & OP_WRITES) /* that handle only reads */
        op_origin_close(origin);
    else if (!origin->bucket && pf_is_s3_url(request->path))
        PF_TRY(op_graph_open(request->path, PF_READ, &origin->bucket, err));
    request->graph = origin->bucket;
    const sluice_status status = op_run(request, err);
    if (status != SLUICE_OK)
        op_origin_close(origin);
    if (status != SLUICE_OK && err)
        redirect_hint(origin->remote.source, err);
    return status;
}

static sluice_status ask_for_commits(void *origin, const st_send_request *request, pf_output *out, sluice_error *err)
{
    op_call call = {.op = &op_send_commits_def, .out = out};
    op_set_text(&call, "branch", request->branch);
    op_set_number(&call, "depth", request->depth);
    op_set_number(&call, "count", request->only_counts);
    if (!pf_id_is_nil(&request->since)) {
        op_set(&call, "since")->id = request->since;
        op_set_number(&call, "since-time", request->since_us > 0 ? (uint64_t)request->since_us : 0);
    }
    if (!pf_id_is_nil(&request->graph))
        op_set(&call, "since-graph")->id = request->graph;
    if (!pf_id_is_nil(&request->push))
        op_set(&call, "push")->id = request->push;
    return op_origin_ask(origin, &call, err);
}

static sluice_status ask_for_files(void *origin, const char *const *paths, size_t count, pf_output *out,
                                   sluice_error *err)
{
    op_call call = {.op = &op_send_files_def, .out = out};
    sluice_status status = SLUICE_OK;
    for (size_t i = 0; i < count && status == SLUICE_OK; i++)
        status = op_append(op_set(&call, "names"), paths[i], err);
    if (status == SLUICE_OK)
        status = op_origin_ask(origin, &call, err);
    op_request_free(&call);
    return status;
}

static sluice_status show_progress(void *context, const co_pull_report *so_far, sluice_error *err)
{
    op_origin *origin = context;
    if (is_cancelled(origin))
        return pf_fail(err, SLUICE_CANCELLED, "the transfer was cancelled");
    if (origin->outlet)
        return SLUICE_OK;
    return op_progress(origin->call, &(op_work){"commits", so_far->commits, so_far->expected, so_far->bytes}, err);
}

co_origin op_origin_transport(op_origin *origin)
{
    return (co_origin){origin, ask_for_commits, ask_for_files, show_progress};
}

sluice_status op_origin_lock(op_origin *origin, pf_file **ret_lock, sluice_error *err)
{
    st_graph *graph = origin->call->graph;
    st_remote remote;
    PF_TRY(st_remote_read(graph, &remote, err)); /* other graphs may have no such lock */
    PF_TRY(st_remote_lock(graph, pf_deadline_in_ms(CO_WAIT_MS), ret_lock, err));
    PF_TRY(st_remote_read(graph, &remote, err));
    if (strcmp(remote.source, origin->remote.source) != 0)
        op_origin_close(origin);
    origin->remote = remote;
    return SLUICE_OK;
}

sluice_status op_origin_fetch(op_origin *origin, co_pull_report *ret_report, sluice_error *err)
{
    const co_origin transport = op_origin_transport(origin);
    return co_pull(origin->call->graph, &origin->remote, &transport, ret_report, err);
}

static sluice_status merge_tracking(op_call *call, const co_merge_options *shared, wk_executor *executor,
                                    co_merge_result *ret_result, void *context, sluice_error *err)
{
    const op_pull_merge *merge = context;
    co_merge_options options = *shared;
    options.source = ST_TRACKING_BRANCH;
    options.into = op_branch(call);
    options.message = merge->message;
    memcpy(options.equal_heads, merge->equal_heads, sizeof options.equal_heads);
    return co_merge(call->graph, &options, executor, ret_result, err);
}

sluice_status op_origin_merge(op_call *call, op_pull_merge merge, co_merge_result *result, sluice_error *err)
{
    return op_run_merge(call, merge_tracking, &merge, result, err);
}

sluice_status op_origin_compare(st_graph *graph, const char *branch, uint64_t *ret_ahead, uint64_t *ret_behind,
                                sluice_error *err)
{
    st_snapshot *own = NULL, *tracked = NULL;
    co_lead lead;
    sluice_status status;
    PF_GOTO(status, done, st_snapshot_open(graph, branch, NULL, &own, err));
    PF_GOTO(status, done, st_snapshot_open(graph, ST_TRACKING_BRANCH, NULL, &tracked, err));
    PF_GOTO(status, done, co_measure_lead(own, tracked, &lead, err));
    *ret_ahead = lead.commits;
    PF_GOTO(status, done, co_measure_lead(tracked, own, &lead, err));
    *ret_behind = lead.commits;
done:
    st_snapshot_close(own);
    st_snapshot_close(tracked);
    return status;
}

void op_origin_close(op_origin *origin)
{
    st_graph_close(origin->bucket);
    origin->bucket = NULL;
}

static sluice_status copy_source(st_remote *remote, const char *source, sluice_error *err)
{
    const size_t length = strlen(source);
    if (length == 0 || length >= sizeof remote->source || !st_utf8_is_valid(source, length))
        return pf_fail(err, SLUICE_USAGE, "the origin must be UTF-8 of 1 to %zu bytes", sizeof remote->source - 1);
    memcpy(remote->source, source, length + 1);
    return SLUICE_OK;
}

sluice_status op_origin_set_source(st_remote *remote, const char *source, sluice_error *err)
{
    char *absolute = NULL;
    if (!op_is_url(source) && !pf_is_s3_url(source)) {
        sluice_status status = pf_real_path(source, &absolute, err);
        if (status == SLUICE_OK)
            status = copy_source(remote, absolute, err);
        free(absolute);
        if (status == SLUICE_NOT_FOUND)
            pf_fail_private(err, status, "there is no graph at the source", "there is no graph at %s", source);
        return status;
    }
    const char *host = strstr(source, "://") + strlen("://");
    if (!memchr(host, '@', strcspn(host, "/")))
        return copy_source(remote, source, err);
    pf_fail(err, SLUICE_USAGE, "the origin's URL has a user or a password, which the clone would store");
    pf_hint(err, "remove that part, and set SLUICE_TOKEN");
    return SLUICE_USAGE;
}
