/* See ops/remote/origin.h. */
#include "ops/remote/origin.h"
#include "ops/hosting.h"
#include "ops/operation.h"
#include "ops/remote/remote.h"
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

/* ---- at the replica ---- */

static bool is_cancelled(void *context)
{
    const op_origin *origin = context;
    if (!origin->outlet)
        return op_on_cancelled(origin->call) || (origin->call->owns_process && pf_is_interrupted());
    (void)op_outlet_wait(origin->outlet, PF_AT_ONCE, NULL); /* the wait after this round reports a failure */
    return op_outlet_ends(origin->outlet);
}

static sluice_status ask(op_origin *origin, op_call *request, pf_output *out, sluice_error *err)
{
    request->path = origin->remote.source;
    request->out = out;
    request->cancelled = is_cancelled;
    request->context = origin;
    if (!origin->bucket && pf_is_s3_url(request->path))
        PF_TRY(op_graph_open(request->path, PF_READ, &origin->bucket, err));
    request->graph = origin->bucket;
    const sluice_status status = op_run(request, err);
    if (status != SLUICE_OK)
        op_origin_close(origin);
    if (status != SLUICE_OK && pf_error_is(err, PF_REASON_NO_BRANCH)) /* its hint would name the clone */
        pf_hint(err, "the origin, %.400s, lacks that branch", origin->remote.source);
    return status;
}

static sluice_status ask_for_commits(void *origin, const st_send_request *request, pf_output *out, sluice_error *err)
{
    op_call call = {.op = &op_send_commits_def};
    op_set_text(&call, "branch", request->branch);
    op_set_number(&call, "depth", request->depth);
    op_set_number(&call, "count", request->only_counts);
    if (!pf_id_is_nil(&request->since)) {
        op_set(&call, "since")->id = request->since;
        op_set_number(&call, "since-time", request->since_us > 0 ? (uint64_t)request->since_us : 0);
    }
    if (!pf_id_is_nil(&request->graph))
        op_set(&call, "since-graph")->id = request->graph;
    return ask(origin, &call, out, err);
}

static sluice_status ask_for_files(void *origin, const char *const *paths, size_t count, pf_output *out,
                                   sluice_error *err)
{
    op_call call = {.op = &op_send_files_def};
    sluice_status status = SLUICE_OK;
    for (size_t i = 0; i < count && status == SLUICE_OK; i++)
        status = op_append(op_set(&call, "names"), paths[i], err);
    if (status == SLUICE_OK)
        status = ask(origin, &call, out, err);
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
    pf_fail(err, SLUICE_USAGE, "the origin's URL has a user or a password, which the replica would store");
    pf_hint(err, "remove that part, and set SLUICE_TOKEN");
    return SLUICE_USAGE;
}
