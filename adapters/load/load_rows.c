/*
 * Staging: the phase that turns all chunks into fragments and runs (load_stage.c), and the catalogue of what it staged.
 *
 * Inputs that name their rows are staged in an earlier phase, and so are nodes whose keys go into a directory (load_keys.h).
 * The row tasks of these inputs only copy the results.
 */
#include "adapters/load/load_keys.h"
#include "adapters/load/load_mode.h"
#include "platform/sabotage.h"
#include <inttypes.h>
#include <stdio.h>

static sluice_status stage_with_coders(load_job *job, co_task *task, sluice_error *err)
{
    const load_file *file = &job->files[job->tasks[task->index].input];
    const st_key_coder *coders[2] = {0};

    if (file->columns.type->edge && !file->fault.present)
        PF_TRY(load_keys_coders(job, file->columns.type, coders, err));
    return load_stage_task(job, task, coders, err);
}

static sluice_status stage_rows(void *context, co_task *task, sluice_error *err)
{
    load_job *job = context;
    const uint32_t input = job->tasks[task->index].input;
    pf_buffer buffer = {0};
    co_result earlier;
    bool has_keys = false;

    PF_TRY(load_keys_need_input(job, input, &has_keys, err));
    if (!has_keys && !job->files[input].columns.names_rows)
        return stage_with_coders(job, task, err);
    const co_task_phase *phase = has_keys ? &load_nodes_phase : &load_named_phase;
    sluice_status status = co_result_read(&job->runner, phase, task->index, &buffer, &earlier, err);
    if (status == SLUICE_OK) {
        const co_result staged = co_take(&earlier);
        status = co_put(&task->result, staged.data, staged.length, err);
    }
    pf_buffer_free(&buffer);
    return status;
}

const co_task_phase load_rows_phase = {
    "rows", stage_rows, .id = 2, .input = &load_payload_input, .lasting = true, .after = load_after_result};

/* ---- the catalogue ---- */

sluice_status load_catalogue_get(load_job *job, sluice_error *err)
{
    if (!job->catalogue.items) { /* all row tasks are finished */
        wk_read_ahead_drop();
        load_keys_unmap(job);
    }
    PF_TRY(load_named_get(job, err));
    PF_TRY(load_catalogue_read(job, &load_rows_phase, job->chunk_count, job->chunk_count, &job->catalogue, err));
    for (uint32_t i = 0; job->names.wanted && i < job->catalogue.count; i++) {
        const st_edit_add *named = &job->names.catalogue.items[i].add;
        if (!named->first_row_given)
            continue;
        job->catalogue.items[i].add.first_row = named->first_row;
        job->catalogue.items[i].add.first_row_given = true;
    }
    return SLUICE_OK;
}

sluice_status load_rows_run(load_job *job, sluice_error *err)
{
    if (job->names.set_count > 0)
        PF_TRY(load_named_run(job, err));
    PF_TRY(co_phase_run(&job->runner, &load_rows_phase, job->chunk_count, err));
    PF_TRY(load_inputs_check(job, err));
    PF_TRY(load_catalogue_get(job, err));
    return load_sync_folders(job, &job->catalogue, err);
}

sluice_status load_sync_folders(const load_job *job, const wk_catalogue *catalogue, sluice_error *err)
{
    static const char *const folders[] = {"fragments", "keys"};
    const st_schema *schema = job->payload.schema;

    for (uint32_t t = 0; t < schema->type_count; t++) {
        bool any = false;
        for (uint32_t i = 0; i < catalogue->count && !any; i++)
            any = catalogue->items[i].table == schema->types[t].table && catalogue->items[i].add.fragment.rows > 0 &&
                  !wk_is_scratch(&catalogue->items[i].add.fragment);
        for (size_t f = 0; any && f < sizeof folders / sizeof *folders; f++) {
            char path[64];
            (void)snprintf(path, sizeof path, "tables/%" PRIu64 "/%s", schema->types[t].table, folders[f]);
            if (!PF_SABOTAGE(fragment_name_not_synced))
                PF_TRY(pf_sync_dir(job->runner.spool.volume, path, err));
        }
    }
    return SLUICE_OK;
}

void load_rows_least(const load_job *job, wk_fault *ret_fault)
{
    *ret_fault = (wk_fault){0};
    for (uint32_t i = 0; i < job->catalogue.count; i++)
        wk_fault_least(ret_fault, &job->catalogue.items[i].least);
}
