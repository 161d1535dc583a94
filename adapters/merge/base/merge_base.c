/*
 * The merge base. Branches that merged each other have several newest common ancestors, and none of them alone is the
 * base: a side that equals one may have changed a value back. The base is then virtual: the three-way merge of those
 * ancestors over their own base, recursively. This file plans that expression; merge_decide.c evaluates it per row and
 * merge_schema.c for the schema.
 *
 * Older ancestors may have expired, and at most MRG_ANCESTORS_MAX are opened. Their operand is then MRG_UNKNOWN, which
 * equals nothing: it can add conflicts, but never picks a side.
 */
#include "adapters/merge/base/merge_job.h"
#include "platform/check.h"
#include <stdlib.h>
#include <string.h>

sluice_status mrg_log_exists(st_graph *graph, uint64_t incarnation, bool *ret_exists, sluice_error *err)
{
    char directory[64];
    st_branch_folder(incarnation, directory);
    return pf_is_there(st_graph_volume(graph), directory, ret_exists, err);
}

static sluice_status open_ancestors(mrg_job *job, const st_reach *commits, uint32_t count, sluice_error *err)
{
    for (uint32_t i = 0; i < count; i++) {
        PF_TRY(st_snapshot_open_commit(job->graph, &commits[i], &job->bases[job->ancestor_count].snapshot, err));
        job->ancestor_count++;
    }
    return SLUICE_OK;
}

static sluice_status open_if_retained(mrg_job *job, const st_reach *commits, uint32_t count, bool *ret_open,
                                      sluice_error *err)
{
    sluice_error cause = {0};
    *ret_open = false;
    if (count > MRG_ANCESTORS_MAX - job->ancestor_count)
        return SLUICE_OK;
    sluice_status status = open_ancestors(job, commits, count, &cause);
    *ret_open = status == SLUICE_OK;
    if (status == SLUICE_OK || status == SLUICE_NOT_FOUND)
        return SLUICE_OK;
    for (uint32_t i = 0; i < count; i++) {
        bool exists = false;
        PF_TRY(mrg_log_exists(job->graph, commits[i].incarnation, &exists, err));
        if (!exists)
            return SLUICE_OK;
    }
    if (err)
        *err = cause;
    return status;
}

/* Plans the merge of the `count` ancestors opened last. Each level opens more of a bounded number.
 * NOLINTNEXTLINE(misc-no-recursion) */
static sluice_status plan_virtual(mrg_job *job, const st_reach *commits, uint32_t count, mrg_operand *ret_merged,
                                  sluice_error *err)
{
    const uint32_t first = job->ancestor_count - count;
    *ret_merged = first;
    for (uint32_t i = 1; i < count; i++) {
        mrg_virtual merge = {.base = MRG_UNKNOWN, .left = *ret_merged, .right = first + i};
        st_reach *older = NULL;
        uint32_t older_count = 0;
        bool open = false;
        PF_TRY(st_commit_bases(job->graph, commits, i, &commits[i], &older, &older_count, err));
        sluice_status status = open_if_retained(job, older, older_count, &open, err);
        if (status == SLUICE_OK && open)
            status = plan_virtual(job, older, older_count, &merge.base, err);
        free(older);
        PF_TRY(status);
        job->virtuals[merge.right] = merge;
        *ret_merged = MRG_VIRTUAL + merge.right;
    }
    return SLUICE_OK;
}

sluice_status mrg_open_base(mrg_job *job, const st_history *target, sluice_error *err)
{
    st_reach *commits = NULL;
    uint32_t count = 0;
    memset(job->virtuals, 0, sizeof job->virtuals); /* of an earlier plan */
    PF_TRY(st_history_bases(job->graph, target, &job->source_history, &commits, &count, err));
    sluice_status status = count > MRG_BASES_MAX ? pf_fail(err, SLUICE_RESOURCE_LIMIT,
                                                           "the branches have more than %u merge bases", MRG_BASES_MAX)
                                                 : open_ancestors(job, commits, count, err);
    job->base_count = job->ancestor_count;
    if (status == SLUICE_OK)
        status = plan_virtual(job, commits, count, &job->base, err);
    free(commits);
    return status;
}
