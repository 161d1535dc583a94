/*
 * The driver's commit of a load in parts (load_parts.h). It recognizes a repetition, and else commits the staged rows or loads the
 * stored inputs.
 */
#include "adapters/load/parts/load_parts_impl.h"
#include "coord/files/lease.h"
#include "platform/reason.h"
#include <string.h>

/* The commit reads the staged files before it redeems the lease. If gc has evicted that, their absence is no damage.
 * Checking first would refuse the repetition of a commit that succeeded, whose lease is gone too. */
static sluice_status blame_eviction(st_graph *graph, const pf_id *attempt, sluice_status status, sluice_error *err)
{
    sluice_error evicted = {0};

    if ((status != SLUICE_CORRUPT && status != SLUICE_NOT_FOUND) || !st_graph_in_bucket(graph) ||
        st_bucket_refresh(st_graph_volume(graph), NULL) != SLUICE_OK ||
        co_lease_check(graph, attempt, &evicted) != SLUICE_FENCED)
        return status;
    if (err) { /* the operation's id, phase and outcome stay */
        err->code = SLUICE_FENCED;
        memcpy(err->message, evicted.message, sizeof err->message);
        memcpy(err->text, evicted.text, sizeof err->text);
        memcpy(err->hint, evicted.hint, sizeof err->hint);
        err->details[0] = '\0';
        pf_set_reason(err, pf_reason_of(&evicted));
    }
    return SLUICE_FENCED;
}

static bool has_unbound_part(const load_parts *parts)
{
    for (uint64_t part = 0; part < parts->count; part++)
        if (load_part_is_unbound(parts->results[part]))
            return true;
    return false;
}

/* Has the operation id a receipt? The request takes its digest if that is of the same rows, and *ret_same tells. */
static sluice_status find_receipt(st_graph *graph, load_commit *commit, bool *ret_found, bool *ret_same,
                                  sluice_error *err)
{
    pf_sha256 first;

    PF_TRY(load_find_request(graph, &commit->options, ret_found, &first, err));
    *ret_same = *ret_found && load_request_adopt(&commit->parts.request, &first);
    return SLUICE_OK;
}

/* Another load may commit under the operation id after the lookup, also through the recovery that this one runs. The write
 * compares digests only as bytes, so it reports a conflict if that load had the rows in another order. */
static sluice_status settle_conflict(st_graph *graph, load_commit *commit, co_load_result *ret_result,
                                     sluice_error *err)
{
    bool found = false, same = false;

    PF_TRY(st_bucket_refresh(st_graph_volume(graph), err));
    PF_TRY(find_receipt(graph, commit, &found, &same, err));
    if (!same)
        return SLUICE_IDEMPOTENCY_CONFLICT;
    pf_error_clear(err);
    co_load_result_free(ret_result);
    return load_repeat(graph, &commit->options, ret_result, err);
}

static sluice_status commit_once(st_graph *graph, load_commit *commit, const co_parts_loader *loader,
                                 co_load_result *ret_result, sluice_error *err)
{
    const bool is_unbound = has_unbound_part(&commit->parts);
    bool found = false, same = false;

    PF_TRY(load_parts_blame_result(load_request_make(&commit->spec, &commit->parts.request, err), err));
    commit->options.request = &commit->parts.request.digest;
    if (is_unbound || commit->parts.operation_given)
        PF_TRY(find_receipt(graph, commit, &found, &same, err));
    if (found && is_unbound)
        return load_repeat(graph, &commit->options, ret_result, err);
    const sluice_status status = is_unbound ? load_unbound_commit(graph, commit, loader, ret_result, err)
                                            : load_run(graph, &commit->spec, ret_result, err);
    return status == SLUICE_IDEMPOTENCY_CONFLICT && !found ? settle_conflict(graph, commit, ret_result, err) : status;
}

sluice_status co_parts_commit(st_graph *graph, const char *ticket, uint64_t part_count, const char *const *results,
                              uint64_t count, const co_load_options *options, const co_scheduler *scheduler,
                              const co_parts_loader *loader, pf_buffer *names, co_load_result *ret_result,
                              sluice_error *err)
{
    load_commit commit = {.options = *options};
    co_cluster cluster = {.kind = CO_CLUSTER_LOAD, .name_plan = load_commit_name_plan};
    pf_buffer description = {0};
    sluice_status status;

    PF_GOTO(status, done, load_commit_open(graph, ticket, part_count, results, count, names, &commit, err));
    if (strcmp(options->branch, commit.parts.branch) != 0)
        PF_GOTO(status, done, pf_fail(err, SLUICE_USAGE, "the load began on another branch"));
    if (scheduler && !has_unbound_part(&commit.parts)) {
        PF_GOTO(status, done, load_commit_describe(options, ticket, results, count, &description, err));
        commit.parts.description = (co_result){description.data, description.length};
        cluster.scheduler = *scheduler;
        co_cluster_attach(&cluster, &commit.spec.job);
    }
    PF_GOTO(status, done, PF_FAILPOINT(PARTS_BEFORE_COMMIT, err));
    PF_GOTO(status, done,
            blame_eviction(graph, &commit.parts.attempt, commit_once(graph, &commit, loader, ret_result, err), err));
    (void)PF_FAILPOINT(PARTS_AFTER_COMMIT, NULL); /* the load is committed in any case */
    load_stored_remove(graph, &commit.parts);
done:
    co_cluster_close(&cluster);
    load_parts_report_outcome(graph, &commit.parts, status, err);
    load_commit_close(&commit);
    pf_buffer_free(&description);
    return status;
}
