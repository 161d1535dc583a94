/*
 * Loads that add rows or update them by key (--mode upsert), and the strict mode of them.
 *
 * Under each plan every chunk is completed from the base (worker/load/complete.h), into rows that are added and rows that
 * are updated. Of rows with one key only the last is completed. The probes then check the completed rows. Updated rows of
 * the base give up their unique tuples, so that rows may swap them.
 *
 * Every key is read, found or not. So any concurrent write to one of them restarts the plan, which decides again about
 * that key (load_redo.h).
 */
#include "adapters/load/load_redo.h"
#include "store/read/row_cursor.h"
#include "worker/load/match.h"
#include <stdio.h>

#define STEM_ROOM      40u
#define NAMES_PER_TASK (UINT64_C(1) << 20) /* of fragments: more slices than a chunk has rows for */

sluice_status load_upsert_refuse_keyless(const st_type_def *type, sluice_error *err)
{
    (void)pf_fail_private(err, SLUICE_USAGE, "upsert requires a type with a key",
                          "type %s has no key: --mode upsert cannot identify existing rows", type->name);
    pf_hint(err, "--mode sync makes the type equal to the input, --mode insert adds the rows, --mode overwrite "
                 "replaces them all");
    return SLUICE_USAGE;
}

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
static uint32_t scope_of_payload(const void *context)
{
    return ((const load_job *)context)->payload.number;
}

static const co_task_phase last_phase = {
    "last",          list_superseded,           .id = 50, .input = &load_plan_input, .scope = scope_of_payload,
    .streams = true, .after = load_after_result};

static sluice_status superseded_get(load_job *job, sluice_error *err)
{
    const load_upsert_state *state = job->plan.state;

    if (job->catalogue.dead)
        return SLUICE_OK;
    PF_TRY(keys_get(job, err));
    PF_TRY(PF_NEW(job->catalogue.dead, job->catalogue.count, err));
    sluice_status status = load_lists_add(job, &last_phase, state->key_tasks, job->catalogue.dead, NULL, err);
    if (status != SLUICE_OK)
        load_dead_drop(job); /* never a part of them */
    return status;
}

/* ---- completing a chunk, slice by slice ---- */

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

static uint32_t slices_of(const wk_staged *staged)
{
    uint64_t rows = staged->add.fragment.rows;
    return rows == 0 ? 1 : (uint32_t)((rows - 1) / load_slice_rows() + 1);
}

static void stem_of(const load_job *job, uint32_t item, uint32_t slice, char ret_stem[STEM_ROOM])
{
    (void)snprintf(ret_stem, STEM_ROOM, "plan-%u-%u-%u", job->plan.number, item, slice);
}

static sluice_status complete_slice(load_job *job, co_task *task, uint32_t slice, wk_complete request,
                                    sluice_error *err)
{
    wk_completed completed = {0};
    char stem[STEM_ROOM];
    sluice_status status;

    stem_of(job, task->index, slice, stem);
    request.stem = stem;
    request.number += (uint64_t)slice * 2 * WK_SINK_NAMES;
    if (!request.all_new) {
        request.low = slice * load_slice_rows();
        request.high = request.high - request.low > load_slice_rows() ? request.low + load_slice_rows() : request.high;
    }
    if (!request.all_new && job->spec->mode->match) {
        PF_TRY(PF_RESIZE(request.places, request.high - request.low + 1, err));
        PF_GOTO(status, done, job->spec->mode->match(job, &request, task->index, err));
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

const char *load_absent_file(const load_job *job, uint32_t item, char name[WK_SPOOL_NAME])
{
    load_side_file(job, "absent", item, name);
    return job->spec->mode->partial || job->files[job->catalogue.items[item].argument].columns.lists_absent ? name
                                                                                                            : NULL;
}

wk_complete load_complete_request(const load_job *job, const st_type_def *type, const wk_staged *chunk, uint32_t number,
                                  load_chunk_names *names)
{
    char attempt[PF_ID_TEXT];

    pf_id_text(&job->runner.spool.attempt, attempt);
    (void)snprintf(names->prefix, sizeof names->prefix, "%s-p%u-", attempt, job->plan.number);
    stem_of(job, number, 0, names->stem);
    return (wk_complete){.spool = &job->runner.spool,
                         .schema = job->payload.schema,
                         .type = type,
                         .base = job->plan.base,
                         .plan = job->plan.number,
                         .staged = chunk,
                         .stem = names->stem,
                         .prefix = names->prefix,
                         .number = (uint64_t)number * NAMES_PER_TASK,
                         .compression = job->spec->options->compression};
}

/* The staged rows that are not completed become dead. */
static sluice_status passed_get(load_job *job, sluice_error *err)
{
    return job->spec->options->skip_bad_rows ? load_dead_get(job, WK_RULE_STRANDED, err) : superseded_get(job, err);
}

static sluice_status complete_chunk(void *context, co_task *task, sluice_error *err)
{
    load_job *job = context;
    char absent[WK_SPOOL_NAME];
    load_chunk_names names;
    const wk_staged *staged = &job->catalogue.items[task->index];
    const uint32_t slices = slices_of(staged);
    const load_mode *mode = job->spec->mode;
    wk_complete request =
        load_complete_request(job, job->files[staged->argument].columns.type, staged, task->index, &names);
    uint64_t stored = 1;
    bool known = true;

    if (!mode->match)
        PF_TRY(passed_get(job, err));
    request.dead = job->catalogue.dead ? job->catalogue.dead[task->index] : NULL;
    request.absent = load_absent_file(job, task->index, absent);
    request.high = staged->add.fragment.rows;
    PF_ALWAYS((uint64_t)slices * 2 * WK_SINK_NAMES <= NAMES_PER_TASK);
    if (mode->match)
        PF_TRY(st_snapshot_count(request.base, request.type, &stored, err));
    else if (slices > 1 && request.dead == NULL)
        PF_TRY(wk_complete_any_known(&request, &known, err));
    request.all_new = !known || (stored == 0 && !wk_is_scratch(&staged->add.fragment));
    for (uint32_t slice = 0; slice < slices; slice++)
        PF_TRY(complete_slice(job, task, slice, request, err));
    return SLUICE_OK;
}

const co_task_phase load_complete_phase = {"complete", complete_chunk, .id = 49, .input = &load_plan_input,
                                           .after = load_after_result};

/* ---- the completed rows ---- */

static sluice_status sum_gone(const load_job *job, wk_gone *sum, sluice_error *err)
{
    for (uint32_t item = 0; item < job->catalogue.count; item++) {
        const wk_staged *staged = &job->catalogue.items[item];
        for (uint32_t slice = 0; staged->table == sum->type->table && slice < slices_of(staged); slice++) {
            char stem[STEM_ROOM];
            stem_of(job, item, slice, stem);
            PF_TRY(wk_gone_add(&job->runner.spool, stem, sum, err));
        }
    }
    return SLUICE_OK;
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
        items += 2 * (size_t)slices_of(&job->catalogue.items[i]);
    PF_TRY(load_catalogue_read(job, &load_complete_phase, job->catalogue.count, items, rows, err));
    rows->spool = &job->runner.spool;
    job->plan.added = rows;
    sluice_status status = add_hidden(job, rows, err);
    if (status != SLUICE_OK)
        load_catalogue_free(rows);
    return status;
}

sluice_status load_complete_run(load_job *job, sluice_error *err)
{
    job->runner.attempt.litter = true; /* the completed rows replace the staged ones */
    PF_TRY(co_phase_run(&job->runner, &load_complete_phase, job->catalogue.count, err));
    PF_TRY(load_upsert_added(job, err));
    return load_sync_folders(job, job->plan.added, err);
}

/* ---- the commit ---- */

sluice_status load_upsert_declare(load_job *job, const st_type_def *type, co_write *write, sluice_error *err)
{
    wk_gone *gone = NULL;

    PF_TRY(load_gone_get(job, type, &gone, err));
    return load_declare_upsert(job, gone, NULL, write, err);
}

void load_upsert_drop(load_job *job)
{
    load_upsert_state *state = job->plan.state;

    for (uint32_t i = 0; state->gone && i < job->payload.schema->type_count; i++)
        wk_gone_free(&state->gone[i]);
    free(state->gone);
    load_row_sets_free(state->rows.dead, state->rows.count);
    load_catalogue_free(&state->rows);
    free(state->keys);
    pf_buffer_free(&state->last.files);
}

/* ---- after a conflict ---- */

static sluice_status open_redo(load_redo *redo, load_redo_type *of, sluice_error *err)
{
    (void)of;
    return passed_get(redo->job, err);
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
    const load_upsert_state *state = job->plan.state;

    PF_TRY(load_complete_prepare(job, err));
    PF_TRY(keys_get(job, err));
    PF_TRY(co_phase_run(&job->runner, &last_phase, state->key_tasks, err));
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
    return SLUICE_OK;
}

const load_mode load_upsert = {
    .refuse_keyless = load_upsert_refuse_keyless,
    .partial = true,
    .lists_absent = true,
    .phases = (const co_task_phase *const[]){&load_directory_phase, &last_phase, &load_complete_phase, NULL},
    .state_size = sizeof(load_upsert_state),
    .drop = load_upsert_drop,
    .before = complete_last_rows,
    .probes = make_probes,
    .added = load_upsert_added,
    .declare = load_upsert_declare,
    .redo = &load_upsert_redo};
