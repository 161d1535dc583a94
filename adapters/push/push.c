/*
 * The steps of a push at its origin (push.h).
 */
#include "adapters/push/push_job.h"
#include "adapters/registry.h"
#include "coord/branch/branch.h"
#include "coord/stages/commit_outcome.h"
#include "platform/array.h"
#include "platform/check.h"
#include "platform/failpoint.h"
#include <stdlib.h>
#include <string.h>

typedef struct own_branches {
    const push_job *job;
    PF_ARRAY(pf_id) found; /* their operation ids */
} own_branches;

static sluice_status note_branch(void *context, const char *name, uint64_t incarnation, sluice_error *err)
{
    own_branches *own = context;
    uint64_t target = 0;
    pf_id operation;
    (void)incarnation;
    if (!name || !st_push_branch_parse(name, &target, &operation) || target != own->job->target ||
        !st_is_same_pusher(&own->job->operation, &operation))
        return SLUICE_OK;
    return PF_ARRAY_PUSH(&own->found, err, operation);
}

/* Deletes the branches of this clone's pushes. Those to other targets stay, since the sender may have no right to them. */
static sluice_status delete_branches(st_graph *graph, const push_job *job, sluice_error *err)
{
    own_branches own = {.job = job};
    char name[ST_PUSH_BRANCH_BYTES];
    sluice_status status = st_ref_list(graph, note_branch, &own, err);
    for (size_t i = 0; i < own.found.count && status == SLUICE_OK; i++) {
        const co_branch_request request = {.name = st_push_branch_name(job->target, &own.found.items[i], name),
                                           .operation = pf_id_new_operation()};
        status = co_branch_delete(graph, &request, &(co_branch_receipt){0}, err);
    }
    PF_ARRAY_FREE(&own.found);
    return status;
}

/* Whatever keeps the frames from being read is a fault of the sender. */
static sluice_status read_commit(push_job *job, sluice_error *err)
{
    st_frames rest = job->push->frames;
    const sluice_status status = receive_take_commit(NULL, &rest, &job->received, err);
    if (status == SLUICE_RESOURCE_LIMIT)
        return status;
    if (status == SLUICE_OK && rest.length == 0 && !pf_id_is_nil(&job->received.sent.commit.parents[0]))
        return SLUICE_OK;
    pf_error_clear(err);
    return push_fail_malformed("it is not one complete commit", err);
}

/* Also tells `options` of its commit. */
static sluice_status create_branch(st_graph *graph, push_job *job, co_merge_options *options, wk_executor *executor,
                                   sluice_error *err)
{
    char base[PF_ID_TEXT];
    co_attempt attempt = {0};
    co_receipt receipt = {0};
    PF_TRY(read_commit(job, err));
    pf_id_text(&job->received.sent.commit.parents[0], base);
    const co_request request = {.branch = options->source,
                                .creates = true,
                                .from = options->into,
                                .from_at = base,
                                .operation = pf_id_new_operation(),
                                .request = pf_sha256_of(options->source, strlen(options->source)),
                                .message = options->message};
    PF_TRY(receive_take_incarnation(graph, &job->received, err));
    PF_TRY(co_attempt_make(graph, &attempt, err));
    const sluice_status status = co_write_run(graph, &request, &attempt, executor, &ad_push, job, &receipt, err);
    options->pushed = receipt.commit;
    options->pushes_sync = strcmp(job->received.sent.commit.kind, "sync") == 0;
    (void)co_attempt_finish(graph, &attempt, NULL); /* what it cannot remove is gc's */
    if (status == SLUICE_NOT_FOUND)
        pf_hint(err, "the origin no longer has the commit that the clone has fetched; pull, and push again");
    return status == SLUICE_OK ? PF_FAILPOINT(PUSH_AFTER_BRANCH, err) : status;
}

/* Would every other attempt of this push be refused too? */
static bool is_refusal(sluice_status status)
{
    const bool is_of_input = sluice_status_action(status) == SLUICE_ACTION_FIX;
    return is_of_input || status == SLUICE_MERGE_CONFLICT || status == SLUICE_NOT_FOUND || status == SLUICE_PERMISSION;
}

/* Invariant 3. The error is about the push, whatever has become of its branch. */
static void give_up(st_graph *graph, const push_job *job, sluice_status status, sluice_error *err)
{
    sluice_error cause = {0};
    err->committed = err->acknowledged = SLUICE_FALSE;
    err->commit_id[0] = '\0';
    pf_id_text(&job->operation, err->operation_id);
    if (is_refusal(status))
        pf_details(err, "{\"" CO_PUSH_REFUSED "\":true,\"" CO_PUSH_NEEDS_TABLES "\":%s}",
                   job->needs_tables ? "true" : "false");
    if (delete_branches(graph, job, &cause) != SLUICE_OK && !err->hint[0])
        pf_hint(err, "the push's branch stays until the next push: %s", cause.message);
}

sluice_status co_accept_push(st_graph *graph, const co_push *push, const co_merge_options *given, wk_executor *executor,
                             co_merge_result *ret_result, sluice_error *err)
{
    co_merge_options options = *given;
    push_job job = {.push = push, .operation = given->operation, .watch = given->watch};
    char source[ST_PUSH_BRANCH_BYTES];
    co_commit_outcome earlier;
    PF_ASSERT(err && given->into && !pf_id_is_nil(&given->operation) && !given->dry_run);
    *ret_result = (co_merge_result){0};
    PF_TRY(co_find_commit_outcome(graph, options.into, &options.operation, &earlier, err));
    if (earlier.committed) { /* invariant 2 */
        ret_result->receipt = (co_receipt){.committed = true,
                                           .acknowledged = true,
                                           .repeated = true,
                                           .commit = earlier.commit,
                                           .operation = options.operation,
                                           .incarnation = earlier.incarnation};
        return SLUICE_OK;
    }
    PF_TRY(st_ref_read(graph, options.into, &job.target, err)); /* a branch, and no other place */
    options.source = st_push_branch_name(job.target, &job.operation, source);
    options.delete_source = true;
    sluice_status status = delete_branches(graph, &job, err);
    if (status == SLUICE_OK)
        status = create_branch(graph, &job, &options, executor, err);
    free(job.received.sent.commit.message);
    const bool has_branch = status == SLUICE_OK;
    if (has_branch)
        status = co_merge(graph, &options, executor, ret_result, err);
    if (status != SLUICE_OK && (!has_branch || err->committed == SLUICE_FALSE))
        give_up(graph, &job, status, err);
    if (status == SLUICE_OK && (status = PF_FAILPOINT(PUSH_AFTER_MERGE, err)) != SLUICE_OK)
        co_write_stands(&ret_result->receipt, err);
    return status;
}
