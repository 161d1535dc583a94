/*
 * Reading and freeing what a process of the load derives from its payload and its plan (adapters/load/load_job.h).
 */
#include "adapters/load/load_keys_impl.h"
#include "adapters/load/load_mode.h"
#include <stdio.h>

sluice_status load_after_result(sluice_error *err)
{
    return PF_FAILPOINT(LOAD_AFTER_TASK_RESULT, err);
}

void load_side_file(const load_job *job, const char *kind, uint32_t task, char ret_name[WK_SPOOL_NAME])
{
    (void)snprintf(ret_name, WK_SPOOL_NAME, "%s-%u-%u", kind, job->payload.number, task);
}

bool load_can_cover_early(const load_job *job)
{
    const load_spec *spec = job->spec;
    return spec->mode->as_staged && !spec->options->skip_bad_rows && !spec->options->dry_run && !spec->parts;
}

/* ---- row sets ---- */

sluice_status load_row_sets_add(st_row_set **sets, uint32_t item, const uint64_t *rows, uint64_t count,
                                sluice_error *err)
{
    if (count == 0)
        return SLUICE_OK;
    if (!sets[item])
        PF_TRY(st_row_set_new(&sets[item], err));
    return count == 1 ? st_row_set_add(sets[item], *rows, err) : st_row_set_add_many(sets[item], rows, count, err);
}

uint64_t load_row_sets_count(st_row_set *const *sets, uint32_t item)
{
    return sets && sets[item] ? st_row_set_count(sets[item]) : 0;
}

bool load_row_sets_has(st_row_set *const *sets, uint32_t item, uint64_t row)
{
    return sets && sets[item] && st_row_set_contains(sets[item], row);
}

void load_row_sets_free(st_row_set **sets, uint32_t items)
{
    for (uint32_t i = 0; sets && i < items; i++)
        st_row_set_free(sets[i]);
    free(sets);
}

/* ---- catalogues ---- */

void load_catalogue_free(wk_catalogue *catalogue)
{
    for (uint32_t i = 0; i < catalogue->count; i++)
        wk_staged_free(&catalogue->items[i]);
    for (uint32_t i = 0; i < catalogue->hidden_count; i++)
        st_row_set_free(catalogue->hidden[i].rows);
    free(catalogue->items);
    free(catalogue->hidden);
    *catalogue = (wk_catalogue){0};
}

sluice_status load_catalogue_read(load_job *job, const co_task_phase *phase, uint32_t tasks, size_t items,
                                  wk_catalogue *catalogue, sluice_error *err)
{
    pf_buffer buffer = {0};
    sluice_status status = SLUICE_OK;

    if (catalogue->items)
        return SLUICE_OK;
    PF_TRY(PF_NEW(catalogue->items, items, err));
    for (uint32_t task = 0; task < tasks && status == SLUICE_OK; task++) {
        co_result result;
        status = co_result_read(&job->runner, phase, task, &buffer, &result, err);
        while (status == SLUICE_OK && result.length > 0) {
            PF_ALWAYS(catalogue->count < items);
            status = co_take_staged(&result, &catalogue->items[catalogue->count++], err);
        }
    }
    pf_buffer_free(&buffer);
    PF_ASSERT(status != SLUICE_OK || catalogue->count == items);
    if (status != SLUICE_OK)
        load_catalogue_free(catalogue);
    return status;
}

/* ---- plan and payload ---- */

void load_dead_drop(load_job *job)
{
    load_row_sets_free(job->catalogue.dead, job->catalogue.count);
    load_row_sets_free(job->plan.superseded, job->catalogue.count);
    job->catalogue.dead = job->plan.superseded = NULL;
    job->plan.dead_below = 0;
}

void load_plan_drop(load_job *job)
{
    load_plan *plan = &job->plan;

    if (plan->state && job->spec->mode->drop)
        job->spec->mode->drop(job);
    load_dead_drop(job);
    if (plan->base != plan->stored)
        st_snapshot_close(plan->base);
    if (plan->own_base)
        st_snapshot_close(plan->stored);
    pf_arena_free(&plan->arena);
    free(plan->state);
    free(plan->probes);
    free(plan->refusals);
    *plan = (load_plan){0};
}

void load_keys_free(load_job *job)
{
    load_keys *keys = job->keys;

    if (!keys)
        return;
    ad_directories_unmap(&keys->all);
    free(keys->all.sets);
    free(keys->all.items);
    load_catalogue_free(&keys->nodes);
    st_snapshot_close(keys->pinned);
    pf_buffer_free(&keys->note);
    free(keys->types);
    free(keys);
    job->keys = NULL;
}

void load_payload_drop(load_job *job)
{
    load_plan_drop(job);
    (void)pf_close(job->lines.file, NULL); /* only read */
    job->lines.file = NULL;
    load_catalogue_free(&job->catalogue);
    load_catalogue_free(&job->names.catalogue);
    load_keys_free(job);
    free(job->names.sets);
    free(job->tasks);
    job->tasks = NULL;
    job->names = (load_names){0};
    for (uint32_t i = 0; job->files && i < job->spec->input_count; i++) {
        wk_mapping_free(&job->files[i].columns.mapping);
        job->files[i].columns = (wk_columns){0};
        for (unsigned w = 0; w < 3; w++)
            free(job->files[i].spaces[w]);
        memset(job->files[i].spaces, 0, sizeof job->files[i].spaces);
    }
    schema_rewrite_forget(&job->rewrite);
    pf_arena_free(&job->payload.arena);
    st_schema_free(job->payload.schema);
    job->payload = (load_payload){0};
}
