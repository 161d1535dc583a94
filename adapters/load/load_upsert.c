/*
 * Loads that add rows or update them by key (--mode upsert), and the strict mode of them.
 *
 * Under each plan every chunk is completed from the base (worker/load/complete.h), into rows that are added and rows that
 * are updated. Rows with one key are first folded into the last (load_fold.c). The probes then check the completed rows. Updated rows of
 * the base give up their unique tuples, so that rows may swap them. Where many rows of a stored fragment change, only the
 * changed columns are written (load_borrow.h).
 *
 * Every key is read, found or not. So any concurrent write to one of them restarts the plan, which decides again about
 * that key (load_redo.h).
 */
#include "adapters/load/load_redo.h"
#include "store/read/row_cursor.h"
#include "worker/load/match.h"

sluice_status load_upsert_refuse_keyless(const st_type_def *type, sluice_error *err)
{
    (void)pf_fail_private(err, SLUICE_USAGE, "upsert requires a type with a key",
                          "type %s has no key: --mode upsert cannot identify existing rows", type->name);
    pf_hint(err, "--mode sync makes the type equal to the input, --mode insert adds the rows, --mode overwrite "
                 "replaces them all");
    return SLUICE_USAGE;
}

/* ---- completing a chunk, slice by slice ---- */

/* The keys that this task merges. Past the last task their type is NULL, and *ret_tasks is the number of tasks. */
static sluice_status directory_of(const load_job *job, uint32_t task, wk_match *ret_keys, uint32_t *ret_tasks,
                                  sluice_error *err)
{
    const st_schema *schema = job->payload.schema;

    *ret_keys = (wk_match){.spool = &job->runner.spool, .plan = job->plan.number, .base = job->plan.base};
    *ret_tasks = 0;
    for (uint32_t i = 0; i < schema->type_count; i++) {
        bool wants = false;
        ret_keys->type = &schema->types[i];
        if (wk_type_has_key(ret_keys->type))
            PF_TRY(wk_match_wants_directory(ret_keys, &job->catalogue, load_slice_rows(), &wants, err));
        if (wants && (*ret_tasks)++ == task)
            return SLUICE_OK;
    }
    ret_keys->type = NULL;
    return SLUICE_OK;
}

static sluice_status make_directory(void *context, co_task *task, sluice_error *err)
{
    wk_match keys;
    uint32_t tasks;

    PF_TRY(directory_of(context, task->index, &keys, &tasks, err));
    PF_ALWAYS(keys.type);
    return wk_match_make_directory(&keys, err);
}

const co_task_phase load_directory_phase = {"directory", make_directory, .id = 47, .input = &load_plan_input,
                                            .after = load_after_result};

sluice_status load_complete_prepare(load_job *job, sluice_error *err)
{
    wk_match keys;
    uint32_t tasks;

    PF_TRY(directory_of(job, UINT32_MAX, &keys, &tasks, err));
    return co_phase_run(&job->runner, &load_directory_phase, tasks, err);
}

/* `matched`: by the phase of load_borrow.h. */
static sluice_status complete_slice(load_job *job, co_task *task, uint32_t slice, wk_complete request, bool matched,
                                    sluice_error *err)
{
    wk_completed completed = {0};
    char stem[LOAD_STEM_ROOM];
    sluice_status status;

    load_slice_stem(job, task->index, slice, stem);
    request.stem = stem;
    request.number += (uint64_t)slice * 2 * WK_SINK_NAMES;
    if (!request.all_new && request.high > 0) {
        request.low = slice * load_slice_rows();
        request.high = request.high - request.low > load_slice_rows() ? request.low + load_slice_rows() : request.high;
        PF_TRY(PF_RESIZE(request.places, request.high - request.low, err));
        PF_GOTO(status, done,
                matched ? load_borrow_places(job, task->index, &request, err)
                        : load_slice_match(job, task->index, &request, err));
    }
    if (!request.all_new || slice == 0) /* the first slice stands for the whole chunk */
        PF_GOTO(status, done, wk_complete_slice(&request, &completed, err));
    PF_GOTO(status, done, co_put_staged(&task->result, &completed.added, err));
    status = co_put_staged(&task->result, &completed.updated, err);
done:
    free(request.places);
    wk_completed_free(&completed);
    return status;
}

static sluice_status complete_chunk(void *context, co_task *task, sluice_error *err)
{
    load_job *job = context;
    const wk_staged *staged = &job->catalogue.items[task->index];
    const uint32_t slices = load_slice_count(staged);
    load_chunk_names names;
    wk_complete request;
    uint64_t stored = 1;
    bool known = true, matched = false, all_new = false;

    PF_TRY(load_chunk_request(job, task->index, &names, &request, err));
    PF_TRY(load_borrow_has_matched(job, task->index, &matched, &all_new, err));
    if (job->spec->mode->match && !staged->add.first_row_given)
        PF_TRY(st_snapshot_count(request.base, request.type, &stored, err));
    else if (!wk_type_has_key(request.type)) /* moved edges, or nodes that a sync replaces */
        known = request.dead != NULL;
    else if (matched)
        known = !all_new || slices == 1 || request.dead;
    else if (slices > 1 && request.dead == NULL && request.if_same_count == 0)
        PF_TRY(wk_complete_any_known(&request, &known, err));
    request.all_new = !known || (stored == 0 && !wk_is_scratch(&staged->add.fragment));
    for (uint32_t slice = 0; slice < slices; slice++)
        PF_TRY(complete_slice(job, task, slice, request, matched, err));
    return SLUICE_OK;
}

const co_task_phase load_complete_phase = {"complete", complete_chunk, .id = 49, .input = &load_plan_input,
                                           .after = load_after_result};

/* ---- the completed rows ---- */

static sluice_status sum_gone(load_job *job, wk_gone *sum, sluice_error *err)
{
    for (uint32_t item = 0; item < job->catalogue.count; item++) {
        const wk_staged *staged = &job->catalogue.items[item];
        for (uint32_t slice = 0; staged->table == sum->type->table && slice < load_slice_count(staged); slice++) {
            char stem[LOAD_STEM_ROOM];
            load_slice_stem(job, item, slice, stem);
            PF_TRY(wk_gone_add(&job->runner.spool, stem, sum, err));
        }
    }
    return load_borrow_sum_gone(job, sum, err);
}

sluice_status load_gone_get(load_job *job, const st_type_def *type, wk_gone **ret_gone, sluice_error *err)
{
    load_upsert_state *state = job->plan.state;

    if (!state->gone)
        PF_TRY(PF_NEW(state->gone, job->payload.schema->type_count, err));
    wk_gone *gone = *ret_gone = &state->gone[type - job->payload.schema->types];
    if (gone->type)
        return SLUICE_OK;
    sluice_status status = wk_gone_new(type, gone, err);
    if (status == SLUICE_OK)
        status = sum_gone(job, gone, err);
    if (status != SLUICE_OK)
        wk_gone_free(gone); /* never a part of it */
    return status;
}

/* The probes of unique tuples pass over the updated rows of the base. */
static sluice_status add_hidden(load_job *job, wk_catalogue *rows, sluice_error *err)
{
    const st_schema *schema = job->payload.schema;

    PF_TRY(PF_NEW(rows->hidden, schema->type_count, err));
    for (const st_type_def *type = schema->types; type < schema->types + schema->type_count; type++) {
        if (type->unique_count == 0)
            continue;
        struct wk_hidden *hidden = &rows->hidden[rows->hidden_count++];
        hidden->table = type->table;
        PF_TRY(st_row_set_new(&hidden->rows, err));
        wk_gone *gone = NULL;
        PF_TRY(load_gone_get(job, type, &gone, err));
        PF_TRY(st_row_set_add_set(hidden->rows, gone->places, err));
    }
    return SLUICE_OK;
}

sluice_status load_upsert_added(load_job *job, sluice_error *err)
{
    wk_catalogue *rows = &((load_upsert_state *)job->plan.state)->rows;
    size_t items = 0;

    if (rows->items)
        return SLUICE_OK;
    for (uint32_t i = 0; i < job->catalogue.count; i++)
        items += 2 * (size_t)load_slice_count(&job->catalogue.items[i]);
    PF_TRY(load_catalogue_read(job, &load_complete_phase, job->catalogue.count, items, rows, err));
    rows->spool = &job->runner.spool;
    job->plan.added = rows;
    sluice_status status = load_borrow_add_items(job, rows, err);
    if (status == SLUICE_OK)
        status = add_hidden(job, rows, err);
    if (status != SLUICE_OK) {
        load_row_sets_free(rows->dead, rows->count);
        load_catalogue_free(rows);
    }
    return status;
}

sluice_status load_complete_run(load_job *job, sluice_error *err)
{
    job->runner.attempt.litter = true; /* the completed rows replace the staged ones */
    PF_TRY(load_borrow_run(job, err));
    PF_TRY(co_phase_run(&job->runner, &load_complete_phase, job->catalogue.count, err));
    PF_TRY(load_upsert_added(job, err));
    return load_sync_folders(job, job->plan.added, err);
}

/* ---- the commit ---- */

sluice_status load_upsert_declare(load_job *job, const st_type_def *type, co_write *write, sluice_error *err)
{
    const st_row_set *moved = NULL;
    wk_gone *gone = NULL;

    PF_TRY(load_gone_get(job, type, &gone, err));
    PF_TRY(load_moved_get(job, type, &moved, err));
    return load_declare_upsert(job, gone, moved, write, err);
}

void load_upsert_drop(load_job *job)
{
    load_upsert_state *state = job->plan.state;

    for (uint32_t i = 0; state->gone && i < job->payload.schema->type_count; i++)
        wk_gone_free(&state->gone[i]);
    free(state->gone);
    if (state->moved)
        load_row_sets_free(state->moved, job->payload.schema->type_count);
    load_row_sets_free(state->rows.dead, state->rows.count);
    load_catalogue_free(&state->rows);
    load_borrow_drop(job);
    free(state->keys);
    pf_buffer_free(&state->last.files);
}

/* ---- after a conflict ---- */

static sluice_status open_redo(load_redo *redo, load_redo_type *of, sluice_error *err)
{
    (void)of;
    return load_passed_get(redo->job, err);
}

/* Picks the staged row of each of these keys. A key of the old base that the new one has is left to the new one's row. */
static sluice_status pick_rows(load_redo *redo, load_redo_type *of, wk_finder *staged, bool is_old, sluice_error *err)
{
    st_row_iterator rows = {.set = is_old ? of->before : of->after};
    wk_value *key = &redo->value;

    for (uint64_t place; st_row_next(&rows, &place);) {
        PF_TRY(wk_finder_read(is_old ? &of->old : &of->base, &of->key, place, key, err));
        PF_TRY(wk_finder_find(staged, &of->key, key, err));
        if (staged->found.count == 0)
            continue;
        PF_ASSERT(staged->found.count == 1);
        if (is_old)
            PF_TRY(wk_finder_find(&of->base, &of->key, key, err));
        if (is_old && of->base.found.count > 0)
            continue;
        PF_TRY(load_redo_kill_key(redo, of, key, err));
        PF_TRY(PF_ARRAY_PUSH(&of->picks, err, (load_pick){staged->found.items[0], is_old ? WK_MATCH_NONE : place}));
    }
    return SLUICE_OK;
}

static sluice_status decide(load_redo *redo, load_redo_type *of, sluice_error *err)
{
    const load_job *job = redo->job;
    wk_finder staged;
    sluice_status status;

    PF_GOTO(status, done, wk_finder_of_load(&job->runner.spool, &job->catalogue, of->type, &staged, err));
    PF_GOTO(status, done, pick_rows(redo, of, &staged, true, err));
    status = pick_rows(redo, of, &staged, false, err);
done:
    wk_finder_close(&staged);
    return status;
}

const load_redo_mode load_upsert_redo = {.open = open_redo, .decide = decide};

/* ---- the strict mode ---- */

static sluice_status complete_last_rows(load_job *job, sluice_error *err)
{
    PF_TRY(load_moved_check(job, err));
    PF_TRY(load_fold_run(job, err));
    PF_TRY(load_complete_prepare(job, err));
    PF_TRY(load_superseded_run(job, err));
    return load_complete_run(job, err);
}

/* One row is left of each key, and completing it has looked the key up. So keys need no probe. */
static sluice_status make_probes(load_job *job, sluice_error *err)
{
    uint32_t kept = 0;

    PF_TRY(load_upsert_added(job, err));
    PF_TRY(load_probes_of(job, job->plan.added, err));
    for (uint32_t i = 0; i < job->plan.probe_count; i++)
        if (!load_is_key_probe(&job->plan.probes[i]))
            job->plan.probes[kept++] = job->plan.probes[i];
    job->plan.probe_count = kept;
    return load_moved_hide(job, err);
}

const load_mode load_upsert = {.refuse_keyless = load_upsert_refuse_keyless,
                               .partial = true,
                               .lists_absent = true,
                               .phases = (const co_task_phase *const[]){&load_directory_phase, &load_last_phase,
                                                                        &load_fold_phase, LOAD_COMPLETE_PHASES, NULL},
                               .state_size = sizeof(load_upsert_state),
                               .drop = load_upsert_drop,
                               .before = complete_last_rows,
                               .probes = make_probes,
                               .after = load_moved_declare,
                               .added = load_upsert_added,
                               .declare = load_upsert_declare,
                               .redo = &load_upsert_redo};
