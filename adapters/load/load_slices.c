/*
 * The staged chunks of an upsert or a sync, as matching and completion see them (load_upsert.h): which rows count, and the
 * request for each slice.
 */
#include "adapters/load/load_upsert.h"
#include "worker/load/condition.h"
#include "worker/load/plain.h"
#include <stdio.h>

/* ---- in a strict upsert, rows that a later one with their key supersedes are dead ---- */

static sluice_status keys_get(load_job *job, sluice_error *err)
{
    load_upsert_state *state = job->plan.state;
    uint32_t count = 0;

    if (state->keys)
        return SLUICE_OK;
    PF_TRY(wk_probes_make(job->payload.schema, &job->catalogue, &state->keys, &count, err));
    for (wk_probe *probe = state->keys; count-- > 0; probe++)
        if (load_is_key_probe(probe)) {
            probe->alone = probe->last_counts = true;
            state->key_tasks += wk_probe_ranges(probe);
            state->keys[state->key_count++] = *probe;
        }
    return SLUICE_OK;
}

static sluice_status list_superseded(void *context, co_task *task, sluice_error *err)
{
    load_job *job = context;
    const load_upsert_state *state = job->plan.state;
    wk_probe_run run = {.volume = job->runner.spool.volume,
                        .spool = &job->runner.spool,
                        .base = job->plan.base,
                        .catalogue = &job->catalogue};
    uint32_t range = task->index;

    PF_TRY(keys_get(job, err));
    PF_ALWAYS(range < state->key_tasks && !job->catalogue.dead);
    while (range >= wk_probe_ranges(&state->keys[run.number]))
        range -= wk_probe_ranges(&state->keys[run.number++]);
    run.probe = &state->keys[run.number];
    run.range = wk_probe_range(wk_probe_ranges(run.probe), range);
    return load_list_write(job, run, task->name, err);
}

/* The lists depend only on the staged rows, so all plans share them. */
uint32_t load_scope_of_payload(const void *job)
{
    return ((const load_job *)job)->payload.number;
}

const co_task_phase load_last_phase = {
    "last",          list_superseded,           .id = 50, .input = &load_plan_input, .scope = load_scope_of_payload,
    .streams = true, .after = load_after_result};

sluice_status load_superseded_get(load_job *job, sluice_error *err)
{
    const load_upsert_state *state = job->plan.state;

    if (job->catalogue.dead)
        return SLUICE_OK;
    PF_TRY(keys_get(job, err));
    PF_TRY(PF_NEW(job->catalogue.dead, job->catalogue.count, err));
    sluice_status status = load_lists_add(job, &load_last_phase, state->key_tasks, job->catalogue.dead, NULL, err);
    if (status != SLUICE_OK)
        load_dead_drop(job); /* never a part of them */
    return status;
}

sluice_status load_superseded_run(load_job *job, sluice_error *err)
{
    PF_TRY(keys_get(job, err));
    return co_phase_run(&job->runner, &load_last_phase, ((const load_upsert_state *)job->plan.state)->key_tasks, err);
}

/* ---- slices ---- */

/* Builds with failpoints know SLUICE_TEST_SLICE: rows of a slice. */
uint64_t load_slice_rows(void)
{
#if SLUICE_FAILPOINTS
    const char *value = getenv("SLUICE_TEST_SLICE");
    unsigned long rows = value ? strtoul(value, NULL, 10) : 0;
    if (rows > 0 && rows < WK_COMPLETE_SLICE)
        return rows;
#endif
    return WK_COMPLETE_SLICE;
}

uint32_t load_slice_count(const wk_staged *staged)
{
    uint64_t rows = staged->add.fragment.rows;
    return rows == 0 ? 1 : (uint32_t)((rows - 1) / load_slice_rows() + 1);
}

void load_slice_stem(const load_job *job, uint32_t item, uint32_t slice, char ret_stem[LOAD_STEM_ROOM])
{
    (void)snprintf(ret_stem, LOAD_STEM_ROOM, "plan-%u-%u-%u", job->plan.number, item, slice);
}

const char *load_absent_file(const load_job *job, uint32_t item, char name[WK_SPOOL_NAME])
{
    load_side_file(job, job->payload.folded && job->payload.folded[item] ? "folded-absent" : "absent", item, name);
    return job->spec->mode->partial || job->files[job->catalogue.items[item].argument].columns.lists_absent ? name
                                                                                                            : NULL;
}

sluice_status load_list_staged(const load_job *job, wk_staged_rows *rows, sluice_error *err)
{
    char absent[WK_SPOOL_NAME];

    for (uint32_t item = 0; item < job->catalogue.count; item++)
        PF_TRY(wk_staged_rows_add(rows, &job->catalogue.items[item], load_absent_file(job, item, absent), err));
    return SLUICE_OK;
}

bool load_has_few_rows(const load_job *job, const st_type_def *type)
{
    uint64_t rows = 0;

    for (uint32_t i = 0; i < job->catalogue.count && rows <= WK_PLAIN_FEW_ROWS; i++)
        if (job->catalogue.items[i].table == type->table)
            rows += job->catalogue.items[i].add.fragment.rows;
    return rows <= WK_PLAIN_FEW_ROWS;
}

wk_complete load_complete_request(const load_job *job, const st_type_def *type, const wk_staged *chunk, uint32_t number,
                                  load_chunk_names *names)
{
    char attempt[PF_ID_TEXT];

    pf_id_text(&job->runner.spool.attempt, attempt);
    (void)snprintf(names->prefix, sizeof names->prefix, "%s-p%u-", attempt, job->plan.number);
    load_slice_stem(job, number, 0, names->stem);
    return (wk_complete){.spool = &job->runner.spool,
                         .schema = job->payload.schema,
                         .type = type,
                         .base = job->plan.base,
                         .plan = job->plan.number,
                         .staged = chunk,
                         .stem = names->stem,
                         .prefix = names->prefix,
                         .number = (uint64_t)number * LOAD_NAMES_PER_TASK,
                         .has_few_rows = load_has_few_rows(job, type),
                         .compression = job->spec->options->compression,
                         .if_same = job->spec->options->if_same,
                         .if_same_count = job->spec->options->if_same_count};
}

sluice_status load_slice_match(load_job *job, uint32_t item, wk_complete *slice, sluice_error *err)
{
    PF_TRY(job->spec->mode->match ? job->spec->mode->match(job, slice, item, err) : wk_complete_match(slice, err));
    return wk_condition_apply(slice, err);
}
