/*
 * The adjacency of a load's own edges (--index), published by the load's commit.
 *
 * Once the probes hold, the fragments that a plan adds are put into covers, type by type in the order of the input, and
 * a task writes one direction of one cover. Every process finds the same covers: workers have equal shares of the
 * memory. Adjacency depends on nothing but its fragments and has the rows that were left out, too; so a later plan
 * takes the files of an earlier one, but for an upsert, whose fragments are the plan's.
 *
 * Crash rule: files and folder are synced before an edit names them, and are litter of the attempt until then.
 */
#include "adapters/load/load_job.h"
#include "platform/check.h"
#include "platform/failpoint.h"
#include "worker/maintain/neighbourhood.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NAMES_PER_TASK 256u

typedef struct cover { /* the fragments of one type among the plan's items [first, end) */
    uint32_t type, first, end;
    uint64_t table;
} cover;

static uint64_t edges_of(const load_job *job, const cover *at, uint32_t item)
{
    const wk_staged *staged = &load_plan_rows(job)->items[item];
    return staged->table == at->table ? staged->add.fragment.rows : 0;
}

/* The cover behind this one, or the first behind a zeroed one. */
static bool next_cover(const load_job *job, cover *at)
{
    const st_schema *schema = job->payload.schema;
    uint64_t most = wk_neighbourhood_edges(WK_COVER_EDGES), edges = 0;

    for (; at->type < schema->type_count; at->type++, at->end = 0) {
        if (!schema->types[at->type].edge)
            continue;
        at->table = schema->types[at->type].table;
        for (at->first = at->end; at->end < load_plan_rows(job)->count; at->end++) {
            uint64_t more = edges_of(job, at, at->end);
            if (edges > 0 && edges + more > most)
                break;
            edges += more;
        }
        if (edges > 0)
            return true;
    }
    return false;
}

static void result_name(const load_job *job, const cover *at, st_adjacency_direction direction,
                        char ret_name[WK_SPOOL_NAME])
{
    (void)snprintf(ret_name, WK_SPOOL_NAME, "index-%u-%u-%u-%u-%d",
                   load_completes(job) ? job->plan.number : job->payload.number, at->type, at->first, at->end,
                   (int)direction);
}

static sluice_status write_cover(const load_job *job, const cover *at, uint32_t task, st_adjacency_direction direction,
                                 st_run_info *ret_info, sluice_error *err)
{
    char attempt[PF_ID_TEXT];
    const st_edit_add **fragments = calloc(at->end - at->first, sizeof *fragments);
    wk_neighbourhood work = {.volume = job->spool.volume,
                             .graph_format = st_graph_format(job->graph),
                             .spool = &job->spool,
                             .table = at->table,
                             .fragments = fragments,
                             .direction = direction,
                             .number = ((uint64_t)job->plan.number << 40) + (uint64_t)task * NAMES_PER_TASK,
                             .tries = NAMES_PER_TASK};

    if (fragments == NULL)
        return pf_fail_memory(err);
    for (uint32_t item = at->first; item < at->end; item++)
        if (edges_of(job, at, item) > 0)
            fragments[work.count++] = &load_plan_rows(job)->items[item].add;
    pf_id_text(&job->spool.attempt, attempt);
    (void)snprintf(work.prefix, sizeof work.prefix, "%s-", attempt);
    sluice_status status = wk_neighbourhood_write(&work, ret_info, err);
    free(fragments);
    return status;
}

sluice_status load_index_task(load_job *job, uint32_t task, sluice_error *err)
{
    st_adjacency_direction direction = task % 2 ? ST_ADJACENCY_IN : ST_ADJACENCY_OUT;
    char name[WK_SPOOL_NAME];
    st_run_info info = {0};
    cover at = {0};
    bool ready = false, done = false;

    PF_TRY(load_plan_get(job, err));
    PF_TRY(load_plan_rows_get(job, &ready, err));
    for (uint32_t i = 0; ready && i <= task / 2; i++)
        ready = next_cover(job, &at);
    if (!ready) /* a task of a plan that died, met by the next one */
        return SLUICE_OK;
    result_name(job, &at, direction, name);
    PF_TRY(wk_spool_has(&job->spool, name, &done, err));
    if (done)
        return SLUICE_OK;
    PF_TRY(write_cover(job, &at, task, direction, &info, err));
    PF_TRY(PF_FAILPOINT(LOAD_AFTER_ADJACENCY, err));
    PF_TRY(wk_spool_put(&job->spool, name, &info, sizeof info, NULL, err));
    return PF_FAILPOINT(LOAD_AFTER_TASK_RESULT, err);
}

static sluice_status get_result(const load_job *job, const cover *at, st_adjacency_direction direction,
                                st_run_info *ret_info, sluice_error *err)
{
    char name[WK_SPOOL_NAME];
    pf_buffer bytes = {0};

    result_name(job, at, direction, name);
    sluice_status status = wk_spool_get_range(&job->spool, name, 0, sizeof *ret_info, &bytes, err);
    if (status == SLUICE_OK)
        memcpy(ret_info, bytes.data, sizeof *ret_info);
    pf_buffer_free(&bytes);
    return status;
}

static sluice_status name_in_fragments(load_job *job, const cover *at, sluice_error *err)
{
    st_index_ref index = {.present = true};

    PF_TRY(get_result(job, at, ST_ADJACENCY_OUT, &index.out, err));
    PF_TRY(get_result(job, at, ST_ADJACENCY_IN, &index.in, err));
    for (uint32_t item = at->first; item < at->end; item++) {
        if (edges_of(job, at, item) == 0)
            continue;
        st_edit_add *add = &load_plan_rows(job)->items[item].add;
        add->index = index;
        PF_TRY(wk_neighbourhood_replace_runs(job->spool.volume, at->table, add, err));
        index.ordinal++;
    }
    return SLUICE_OK;
}

sluice_status load_index_run(load_job *job, sluice_error *err)
{
    uint32_t tasks = 0;

    for (cover at = {0}; next_cover(job, &at);)
        tasks += 2;
    if (tasks == 0)
        return SLUICE_OK;
    job->attempt.litter = true; /* replaced runs, a task that was tried twice, a cover whose rows are all left out */
    PF_TRY(job->executor->run(job->executor->context, LOAD_INDEX | WK_PHASE_ANEW, tasks, err));
    for (cover at = {0}; next_cover(job, &at);) {
        char folder[64];
        (void)snprintf(folder, sizeof folder, "tables/%" PRIu64 "/indexes", at.table);
        if (at.first == 0)
            PF_TRY(pf_sync_dir(job->spool.volume, folder, err));
        PF_TRY(name_in_fragments(job, &at, err));
    }
    return SLUICE_OK;
}
