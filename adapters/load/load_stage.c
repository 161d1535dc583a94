/*
 * One task of staging, which turns a chunk into fragments and runs.
 *
 * Inputs that name their rows (load_names.c) are staged in a phase of their own, since the edges need the names.
 */
#include "adapters/load/load_mode.h"
#include "worker/maintain/neighbourhood.h"

#define STOP_NOTE  "stop"
#define BLOCK_NOTE "block"
#define DRY_BLOCK  (UINT64_C(1) << 62) /* ids that no graph has */

/* ---- names and ids ---- */

/* The item is what was staged, but with the fragment of the names. */
static sluice_status collect_names(void *context, uint32_t task, co_result *result, sluice_error *err)
{
    load_job *job = context;
    wk_staged *item = &job->names.catalogue.items[task], names;

    item->argument = job->tasks[task].input;
    item->chunk = job->tasks[task].chunk;
    if (result->length == 0)
        return SLUICE_OK;
    PF_TRY(co_take_staged(result, item, err));
    PF_TRY(co_take_staged(result, &names, err));
    PF_ALWAYS(names.add.fragment.rows == item->add.fragment.rows);
    free(item->add.runs);
    item->add = names.add;
    return SLUICE_OK;
}

static sluice_status read_names(load_job *job, sluice_error *err)
{
    load_names *names = &job->names;
    uint64_t block = 0, rows = 0;
    bool found = true;

    if (names->wanted)
        PF_TRY(co_note_get(&job->runner.spool, BLOCK_NOTE, job->payload.number, &block, sizeof block, &found, err));
    if (!found)
        return pf_fail(err, SLUICE_INTERNAL, "the load's block of row ids is missing");
    PF_TRY(PF_NEW(names->catalogue.items, job->chunk_count, err));
    names->catalogue.count = job->chunk_count;
    PF_TRY(co_phase_collect(&job->runner, &load_named_phase, job->chunk_count, err));
    for (uint32_t i = 0; i < names->catalogue.count; i++) {
        st_edit_add *add = &names->catalogue.items[i].add;
        if (add->fragment.rows == 0)
            continue;
        add->first_row = block + rows;
        add->first_row_given = names->wanted;
        rows += add->fragment.rows;
    }
    if (names->wanted && rows > ST_ROW_BLOCK)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "the load has more rows than a block has row ids");
    return SLUICE_OK;
}

sluice_status load_named_get(load_job *job, sluice_error *err)
{
    if (job->names.catalogue.items || job->names.set_count == 0)
        return SLUICE_OK;
    sluice_status status = read_names(job, err);
    if (status != SLUICE_OK)
        load_catalogue_free(&job->names.catalogue);
    return status;
}

/* A block that a dead leader took and did not note is a gap. */
static sluice_status take_block(load_job *job, sluice_error *err)
{
    uint64_t block = DRY_BLOCK;
    bool found = false;

    PF_TRY(co_note_get(&job->runner.spool, BLOCK_NOTE, job->payload.number, &block, sizeof block, &found, err));
    if (found)
        return SLUICE_OK;
    if (!job->spec->options->dry_run)
        PF_TRY(st_control_take_row_block(job->runner.graph, pf_deadline_in_ms(CO_WAIT_MS), &block, err));
    return co_note_put(&job->runner.spool, BLOCK_NOTE, job->payload.number, &block, sizeof block, NULL, err);
}

sluice_status load_named_run(load_job *job, sluice_error *err)
{
    PF_TRY(co_phase_run(&job->runner, &load_named_phase, job->chunk_count, err));
    if (!job->names.wanted)
        return SLUICE_OK;
    PF_TRY(take_block(job, err));
    PF_TRY(load_named_get(job, err));
    for (uint32_t i = 0; i < job->names.set_count; i++)
        PF_TRY(wk_names_merge(&job->names.sets[i].names, err));
    return SLUICE_OK;
}

/* ---- one task ---- */

/* A node type that an input up to `last` has edges of: its rows are needed to judge them. */
static bool is_end_of_earlier(const load_job *job, const st_type_def *type, uint32_t last)
{
    for (uint32_t i = 0; i <= last && i < job->spec->input_count; i++) {
        const st_type_def *edge = job->files[i].columns.type;
        if (edge->edge &&
            (&job->payload.schema->types[edge->from] == type || &job->payload.schema->types[edge->to] == type))
            return true;
    }
    return false;
}

/* A strict load that has met a fault is lost; chunks behind that fault need not be read, except nodes that edges before
 * it may name. The mark is the first fault met, not the least; so what lies before the least is always read. So are
 * updates of a type with unique values: a later row may release the value that an earlier one claims. */
static sluice_status is_behind_stop(load_job *job, uint32_t input, uint32_t chunk, bool *ret_behind, sluice_error *err)
{
    uint32_t stop[2] = {0};

    *ret_behind = false;
    if (job->spec->mode->before && job->files[input].columns.type->unique_count > 0)
        return SLUICE_OK;
    if (!job->spec->options->skip_bad_rows)
        PF_TRY(co_note_get(&job->runner.spool, STOP_NOTE, job->payload.number, stop, sizeof stop, ret_behind, err));
    *ret_behind = *ret_behind && (input > stop[0] || (input == stop[0] && chunk > stop[1])) &&
                  !is_end_of_earlier(job, job->files[input].columns.type, stop[0]);
    return SLUICE_OK;
}

/* What load-local names a chunk has to do with. */
static sluice_status use_names(load_job *job, const load_file *file, wk_stage *request, sluice_error *err)
{
    const wk_columns *columns = &file->columns;
    const st_schema *schema = job->payload.schema;

    if (columns->names_rows)
        request->name_type = &load_names_of(job, columns->type)->type;
    for (unsigned end = 0; end < 2; end++)
        if (columns->named[end]) {
            PF_TRY(load_named_get(job, err));
            request->ends[end] =
                &load_names_of(job, &schema->types[end == 0 ? columns->type->from : columns->type->to])->names;
        }
    return SLUICE_OK;
}

uint64_t load_file_number(const load_job *job, uint32_t task)
{
    return job->spec->first_number + ((uint64_t)job->payload.number << 40) + (uint64_t)task * WK_SINK_NAMES;
}

/* Will adjacency serve as the endpoint runs of all of the type's fragments? */
static bool omits_end_runs(const load_job *job, const st_type_def *type)
{
    uint64_t records = 0;

    if (!type->edge || !load_can_cover_early(job))
        return false;
    for (uint32_t i = 0; i < job->spec->input_count; i++)
        if (job->files[i].columns.type->table == type->table)
            records += load_input_records(job, i);
    return wk_neighbourhood_is_runs(records);
}

static sluice_status stage(load_job *job, uint32_t task, const st_key_coder *const *coders, wk_stage_input *inputs,
                           wk_staged *staged, wk_staged *names, sluice_error *err)
{
    const uint32_t input = staged->argument, chunk = staged->chunk;
    const load_file *file = &job->files[input];
    char absent[WK_SPOOL_NAME], lines[WK_SPOOL_NAME];
    bool behind = false;

    if (file->fault.present) {
        staged->damaged = true;
        staged->damage = staged->least = file->fault;
        return SLUICE_OK;
    }
    PF_TRY(is_behind_stop(job, input, chunk, &behind, err));
    if (behind)
        return SLUICE_OK;
    for (uint32_t i = 0; i < job->tasks[task].inputs; i++)
        inputs[i] = (wk_stage_input){load_chunk_view(job, input + i, chunk), &file[i].shape,
                                     job->spec->inputs[input + i].has_header};
    load_side_file(job, "absent", task, absent);
    load_side_file(job, "lines", task, lines);
    wk_stage request = {.spool = &job->runner.spool,
                        .number = load_file_number(job, task),
                        .inputs = inputs,
                        .input_count = job->tasks[task].inputs,
                        .argument = input,
                        .chunk = chunk,
                        .compression = file->compression,
                        .scratch = job->spec->inputs[input].scratch,
                        .lines = job->spec->options->skip_bad_rows ? lines : NULL,
                        .absent = file->columns.lists_absent ? absent : NULL,
                        .ret_names = names,
                        .advance = job->runner.executor->advance,
                        .advance_context = job->runner.executor->context};
    request.no_ends = omits_end_runs(job, file->columns.type);
    PF_TRY(use_names(job, file, &request, err));
    for (unsigned end = 0; coders && end < 2; end++)
        request.coders[end] = coders[end];
    return wk_stage_chunk(&request, staged, err);
}

sluice_status load_stage_task(load_job *job, co_task *task, const st_key_coder *const *coders, sluice_error *err)
{
    const uint32_t input = job->tasks[task->index].input, chunk = job->tasks[task->index].chunk;
    const wk_columns *columns = &job->files[input].columns;
    wk_staged staged = {.table = columns->type->table, .argument = input, .chunk = chunk}, names = staged;
    const uint32_t stop[2] = {input, chunk};
    wk_stage_input *inputs = NULL;
    sluice_status status;

    PF_TRY(PF_NEW(inputs, job->tasks[task->index].inputs, err));
    PF_GOTO(status, done, stage(job, task->index, coders, inputs, &staged, &names, err));
    if (staged.least.present && !job->spec->options->skip_bad_rows)
        PF_GOTO(status, done,
                co_note_put(&job->runner.spool, STOP_NOTE, job->payload.number, stop, sizeof stop, NULL, err));
    PF_GOTO(status, done, co_put_staged(&task->result, &staged, err));
    if (columns->names_rows)
        status = co_put_staged(&task->result, &names, err);
done:
    free(inputs);
    wk_staged_free(&staged);
    wk_staged_free(&names);
    return status;
}

static sluice_status stage_named(void *context, co_task *task, sluice_error *err)
{
    load_job *job = context;

    return job->files[job->tasks[task->index].input].columns.names_rows ? load_stage_task(job, task, NULL, err)
                                                                        : SLUICE_OK;
}

const co_task_phase load_named_phase = {"named",
                                        stage_named,
                                        collect_names,
                                        .id = 96,
                                        .input = &load_payload_input,
                                        .lasting = true,
                                        .after = load_after_result};
