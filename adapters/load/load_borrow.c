/*
 * See load_borrow.h. The leader's decisions are notes under the plan's number. Without them, nothing is borrowed.
 */
#include "adapters/load/load_upsert.h"
#include "platform/volume/mappings.h"
#include "store/read/reader.h"
#include "worker/load/borrow.h"
#include "worker/load/matches.h"
#include "worker/load/row_array.h"
#include <stdio.h>

#define TASK_ROWS 32768u /* of the sources of a task, at least */
#define STEM_ROOM 40u

#define TYPES_NOTE   "borrowing" /* a flag for each type: is it matched? */
#define COUNT_NOTE   "source-count"
#define SOURCES_NOTE "sources" /* ascending by type and fragment */

typedef struct slice_matches {
    uint32_t item;
    wk_matches file;
} slice_matches;

typedef struct load_borrowing { /* what one process knows under the plan */
    bool is_matched;
    load_source *sources;
    uint32_t count;
    /* The input of the type that was updated last, kept for the next task: */
    wk_staged_rows staged;
    PF_ARRAY(slice_matches) slices;
    /* Per source, once the borrow phase has ended: the positions that change and must be copied. NULL: none */
    st_row_set **copied;
    uint32_t first_item; /* of the thin fragments among the added rows */
    PF_ARRAY(uint32_t) source_of_item;
} load_borrowing;

static load_borrowing **borrowing_of(const load_job *job)
{
    return &((load_upsert_state *)job->plan.state)->borrowing;
}

static const char *name_file(const load_job *job, const char *kind, uint32_t number, char name[STEM_ROOM])
{
    (void)snprintf(name, STEM_ROOM, "plan-%u-%s-%u", job->plan.number, kind, number);
    return name;
}

static sluice_status list_of(const load_job *job, const st_type_def *type, const st_table_list **ret_list,
                             sluice_error *err)
{
    st_table_reader *reader = NULL;

    PF_TRY(st_table_reader_get(job->plan.base, type->table, &reader, err));
    *ret_list = &reader->list;
    return SLUICE_OK;
}

/* `low`: the first position of the slice. */
static wk_matches matches_of(const load_job *job, const st_table_list *list, uint32_t item, uint64_t low)
{
    wk_matches file = {.spool = &job->runner.spool, .fragments = list->count};

    (void)snprintf(file.name, sizeof file.name, "plan-%u-matches-%u-%u" WK_SCRATCH, job->plan.number, item,
                   (unsigned)low);
    return file;
}

/* ---- state ---- */

static void release_input(load_borrowing *state)
{
    wk_staged_rows_release(&state->staged);
    for (size_t i = 0; i < state->slices.count; i++)
        pf_unmap(&state->slices.items[i].file.map);
}

static void close_input(load_borrowing *state)
{
    release_input(state);
    wk_staged_rows_free(&state->staged);
    PF_ARRAY_FREE(&state->slices);
    state->staged.type = NULL;
}

void load_borrow_drop(load_job *job)
{
    load_borrowing *state = *borrowing_of(job);

    if (!state)
        return;
    close_input(state);
    load_row_sets_free(state->copied, state->count);
    free(state->sources);
    free(state->source_of_item.items);
    free(state);
    *borrowing_of(job) = NULL;
}

static sluice_status read_sources(const load_job *job, load_borrowing *state, sluice_error *err)
{
    const wk_spool *spool = &job->runner.spool;
    bool found = false;

    PF_TRY(
        co_note_get(spool, COUNT_NOTE, job->plan.number, &state->count, sizeof state->count, &state->is_matched, err));
    if (state->count == 0)
        return SLUICE_OK;
    PF_TRY(PF_NEW(state->sources, state->count, err));
    PF_TRY(co_note_get(spool, SOURCES_NOTE, job->plan.number, state->sources, state->count * sizeof *state->sources,
                       &found, err));
    return found ? SLUICE_OK : pf_fail(err, SLUICE_INTERNAL, "the load's list of sources is missing");
}

/* Only after the leader has chosen the sources. */
static sluice_status sources_get(load_job *job, load_borrowing **ret_state, sluice_error *err)
{
    if ((*ret_state = *borrowing_of(job)))
        return SLUICE_OK;
    PF_TRY(PF_NEW(*ret_state, 1, err));
    *borrowing_of(job) = *ret_state;
    const sluice_status status = read_sources(job, *ret_state, err);
    if (status != SLUICE_OK)
        load_borrow_drop(job);
    return status;
}

/* ---- matching ---- */

static sluice_status match_slices(load_job *job, co_task *task, const st_type_def *type, sluice_error *err)
{
    const wk_staged *chunk = &job->catalogue.items[task->index];
    const uint64_t rows = chunk->add.fragment.rows, slice = rows < load_slice_rows() ? rows : load_slice_rows();
    const st_table_list *list = NULL;
    load_chunk_names names;
    wk_complete request;
    uint32_t *sizes = NULL;
    sluice_status status;

    PF_TRY(list_of(job, type, &list, err));
    PF_TRY(load_chunk_request(job, task->index, &names, &request, err));
    PF_GOTO(status, done, PF_NEW(sizes, (size_t)list->count + 1, err));
    PF_GOTO(status, done, PF_NEW(request.places, slice, err));
    for (; request.low < rows; request.low = request.high) {
        const wk_matches file = matches_of(job, list, task->index, request.low);
        request.high = rows - request.low > slice ? request.low + slice : rows;
        PF_GOTO(status, done, load_slice_match(job, task->index, &request, err));
        PF_GOTO(status, done, wk_matches_write(&file, request.places, request.low, request.high, sizes, err));
    }
    status = co_put(&task->result, sizes, ((size_t)list->count + 1) * sizeof *sizes, err);
done:
    free(request.places);
    free(sizes);
    return status;
}

/* The result has the sizes of the chunk's groups. It is empty if the type does not borrow. */
static sluice_status match_chunk(void *context, co_task *task, sluice_error *err)
{
    load_job *job = context;
    const st_type_def *type = job->files[job->catalogue.items[task->index].argument].columns.type;
    const st_schema *schema = job->payload.schema;
    uint8_t *flags = NULL;
    bool found = false;

    PF_TRY(PF_NEW(flags, schema->type_count, err));
    sluice_status status =
        co_note_get(&job->runner.spool, TYPES_NOTE, job->plan.number, flags, schema->type_count, &found, err);
    if (status == SLUICE_OK && !found)
        status = pf_fail(err, SLUICE_INTERNAL, "the load's list of borrowing types is missing");
    if (status == SLUICE_OK && flags[type - schema->types])
        status = match_slices(job, task, type, err);
    free(flags);
    return status;
}

const co_task_phase load_match_phase = {"match", match_chunk, .id = 45, .input = &load_plan_input,
                                        .after = load_after_result};

/* ---- borrowing ---- */

static sluice_status open_input(load_job *job, load_borrowing *state, const st_table_list *list, sluice_error *err)
{
    PF_TRY(load_folded_get(job, err));
    PF_TRY(load_list_staged(job, &state->staged, err));
    for (uint32_t item = 0; item < job->catalogue.count; item++) {
        const wk_staged *chunk = &job->catalogue.items[item];
        const uint64_t rows = chunk->table == state->staged.type->table ? chunk->add.fragment.rows : 0;
        for (uint64_t low = 0; low < rows; low += load_slice_rows())
            PF_TRY(PF_ARRAY_PUSH(&state->slices, err, (slice_matches){item, matches_of(job, list, item, low)}));
    }
    return SLUICE_OK;
}

static sluice_status input_get(load_job *job, const st_type_def *type, const st_table_list *list, const wk_keep *keep,
                               sluice_error *err)
{
    load_borrowing *state = *borrowing_of(job);

    if (pf_mappings_over_budget())
        release_input(state);
    if (state->staged.type == type)
        return SLUICE_OK;
    close_input(state);
    state->staged = (wk_staged_rows){&job->runner.spool, type, .clears_absent = keep != NULL};
    const sluice_status status = open_input(job, state, list, err);
    if (status != SLUICE_OK)
        close_input(state); /* never a part of it */
    return status;
}

static sluice_status gather_updates(load_borrowing *state, uint32_t fragment, uint64_t *updates, uint64_t rows,
                                    sluice_error *err)
{
    memset(updates, 0xff, rows * sizeof *updates);
    for (size_t s = 0; s < state->slices.count; s++) {
        slice_matches *slice = &state->slices.items[s];
        const uint64_t staged_rows = state->staged.chunks.items[slice->item].staged->add.fragment.rows;
        const wk_matched *group = NULL;
        uint32_t count = 0;
        PF_TRY(wk_matches_read(&slice->file, fragment, &group, &count, err));
        for (uint32_t i = 0; i < count; i++) {
            if (group[i].stored >= rows || group[i].staged >= staged_rows)
                return pf_fail(err, SLUICE_CORRUPT, "a list of matches names no row");
            PF_ASSERT(updates[group[i].stored] == WK_MATCH_NONE);
            updates[group[i].stored] = wk_row_code(slice->item, group[i].staged);
        }
    }
    return SLUICE_OK;
}

/* Appends the thin fragment, which may have no rows, and the changed positions. */
static sluice_status update_source(load_job *job, uint32_t number, wk_gone *gone, pf_buffer *result, sluice_error *err)
{
    load_borrowing *state = *borrowing_of(job);
    char attempt[PF_ID_TEXT], prefix[48], order[STEM_ROOM];
    wk_borrow request = {.schema = job->payload.schema,
                         .base = job->plan.base,
                         .source = state->sources[number].fragment,
                         .staged = &state->staged,
                         .prefix = prefix,
                         .number = (uint64_t)number * WK_SINK_NAMES,
                         .compression = job->spec->options->compression};
    const st_table_list *list = NULL;
    st_row_set *changed = NULL;
    pf_extent updates = {0};
    wk_staged thin = {0};
    sluice_status status;

    pf_id_text(&job->runner.spool.attempt, attempt);
    (void)snprintf(prefix, sizeof prefix, "%s-t%u-", attempt, job->plan.number);
    if (job->spec->mode->keep)
        PF_TRY(job->spec->mode->keep(job, gone->type, &request.keep, err));
    PF_TRY(list_of(job, gone->type, &list, err));
    PF_TRY(input_get(job, gone->type, list, request.keep, err));
    const uint64_t rows = list->fragments[request.source].fragment.rows;
    PF_TRY(wk_row_array_new(rows, sizeof *request.updates, &updates, err));
    request.updates = updates.data;
    PF_GOTO(status, done, gather_updates(state, request.source, updates.data, rows, err));
    PF_GOTO(status, done, st_row_set_new(&changed, err));
    PF_GOTO(status, done, wk_borrow_update(&request, changed, gone, &thin, err));
    if (wk_is_thin(&thin) && gone->type->unique_count > 0) /* no other probe can refuse an updated node */
        PF_GOTO(status, done, wk_borrow_put_order(&request, name_file(job, "origins", number, order), &thin, err));
    PF_GOTO(status, done, co_put_staged(result, &thin, err));
    status = co_put_rows(result, changed, err);
done:
    wk_staged_free(&thin);
    st_row_set_free(changed);
    wk_row_array_free(&updates);
    return status;
}

static sluice_status update_sources(void *context, co_task *task, sluice_error *err)
{
    load_job *job = context;
    load_borrowing *state = NULL;
    char stem[STEM_ROOM];
    uint32_t number = task->index; /* each earlier task has a source */
    wk_gone gone;
    sluice_status status;

    PF_TRY(sources_get(job, &state, err));
    while (number < state->count && state->sources[number].task < task->index)
        number++;
    PF_ALWAYS(number < state->count);
    PF_GOTO(status, done, wk_gone_new(&job->payload.schema->types[state->sources[number].type], &gone, err));
    for (; number < state->count && state->sources[number].task == task->index; number++)
        PF_GOTO(status, done, update_source(job, number, &gone, &task->result, err));
    status = wk_gone_put(&job->runner.spool, name_file(job, "thin", task->index, stem), &gone, err);
done:
    wk_gone_free(&gone);
    return status;
}

const co_task_phase load_borrow_phase = {"borrow", update_sources, .id = 46, .input = &load_plan_input,
                                         .after = load_after_result};

/* ---- the leader ---- */

typedef PF_ARRAY(load_source) source_list;

static sluice_status choose_types(const load_job *job, uint8_t *flags, bool *ret_any, sluice_error *err)
{
    const st_schema *schema = job->payload.schema;

    for (uint32_t t = 0; t < schema->type_count; t++) {
        uint64_t rows = 0;
        bool may = false;
        for (uint32_t i = 0; i < job->catalogue.count; i++)
            if (job->catalogue.items[i].table == schema->types[t].table)
                rows += job->catalogue.items[i].add.fragment.rows;
        if (wk_type_has_key(&schema->types[t])) /* a sync updates no other rows */
            PF_TRY(wk_may_borrow(job->plan.base, &schema->types[t], rows, &may, err));
        flags[t] = may;
        *ret_any |= may;
    }
    return SLUICE_OK;
}

/* Appends the type's sources, in tasks from *tasks on. */
static sluice_status choose_sources(const load_job *job, uint32_t t, source_list *sources, uint32_t *tasks,
                                    sluice_error *err)
{
    const st_type_def *type = &job->payload.schema->types[t];
    const st_table_list *list = NULL;
    uint32_t *sums = NULL;
    sluice_status status = SLUICE_OK;

    PF_TRY(list_of(job, type, &list, err));
    const size_t groups = (size_t)list->count + 1;
    PF_TRY(PF_NEW(sums, 2 * groups, err));
    for (uint32_t item = 0, *sizes = sums + groups; item < job->catalogue.count; item++) {
        if (job->catalogue.items[item].table != type->table)
            continue;
        PF_GOTO(status, done,
                co_result_copy(&job->runner, &load_match_phase, item, sizes, groups * sizeof *sizes, err));
        for (uint32_t i = 0; i < list->count; i++)
            sums[i] += sizes[i];
    }
    uint64_t task_rows = 0;
    for (uint32_t i = 0; i < list->count; i++) {
        if (!wk_may_borrow_from(&list->fragments[i], sums[i]))
            continue;
        *tasks += task_rows == 0;
        PF_GOTO(status, done, PF_ARRAY_PUSH(sources, err, (load_source){t, i, .task = *tasks - 1}));
        task_rows += list->fragments[i].fragment.rows;
        if (task_rows >= co_task_work(TASK_ROWS))
            task_rows = 0;
    }
done:
    free(sums);
    return status;
}

sluice_status load_borrow_run(load_job *job, sluice_error *err)
{
    const uint32_t types = job->payload.schema->type_count;
    const wk_spool *spool = &job->runner.spool;
    source_list sources = {0};
    uint8_t *flags = NULL;
    uint32_t tasks = 0;
    bool any = false;
    sluice_status status;

    PF_ASSERT(!*borrowing_of(job));
    PF_TRY(PF_NEW(flags, types, err));
    PF_GOTO(status, done, choose_types(job, flags, &any, err));
    if (!any)
        goto done;
    PF_GOTO(status, done, co_note_put(spool, TYPES_NOTE, job->plan.number, flags, types, NULL, err));
    PF_GOTO(status, done, co_phase_run(&job->runner, &load_match_phase, job->catalogue.count, err));
    for (uint32_t t = 0; t < types; t++)
        if (flags[t])
            PF_GOTO(status, done, choose_sources(job, t, &sources, &tasks, err));
    const uint32_t count = (uint32_t)sources.count;
    if (count > 0)
        PF_GOTO(status, done,
                co_note_put(spool, SOURCES_NOTE, job->plan.number, sources.items, count * sizeof *sources.items, NULL,
                            err));
    PF_GOTO(status, done, co_note_put(spool, COUNT_NOTE, job->plan.number, &count, sizeof count, NULL, err));
    status = co_phase_run(&job->runner, &load_borrow_phase, tasks, err);
done:
    free(sources.items);
    free(flags);
    return status;
}

/* ---- the results ---- */

static bool begins_task(const load_borrowing *state, uint32_t source)
{
    return source == 0 || state->sources[source - 1].task != state->sources[source].task;
}

/* Moves a thin fragment to the end of the rows, which have room. */
static sluice_status add_item(load_borrowing *state, uint32_t source, wk_staged *thin, const st_row_set *changed,
                              wk_catalogue *rows, sluice_error *err)
{
    const uint32_t item = rows->count++;

    rows->items[item] = *thin;
    *thin = (wk_staged){0};
    PF_TRY(PF_ARRAY_PUSH(&state->source_of_item, err, source));
    if (st_row_set_count(changed) == rows->items[item].add.fragment.rows)
        return SLUICE_OK;
    PF_TRY(st_row_set_new(&rows->dead[item], err));
    PF_TRY(st_row_set_add_range(rows->dead[item], 0, rows->items[item].add.fragment.rows, err));
    return st_row_set_remove_set(rows->dead[item], changed, err);
}

/* Fills `copied`, and appends the thin fragments to `rows` unless that is NULL. */
static sluice_status read_results(load_job *job, load_borrowing *state, wk_catalogue *rows, sluice_error *err)
{
    pf_buffer buffer = {0};
    co_result result = {0};
    wk_staged thin = {0};
    sluice_status status = SLUICE_OK;

    close_input(state);
    load_row_sets_free(state->copied, state->count);
    state->copied = NULL;
    PF_TRY(PF_NEW(state->copied, state->count, err));
    for (uint32_t i = 0; i < state->count; i++) {
        if (begins_task(state, i))
            PF_GOTO(status, done,
                    co_result_read(&job->runner, &load_borrow_phase, state->sources[i].task, &buffer, &result, err));
        wk_staged_free(&thin);
        PF_GOTO(status, done, co_take_staged(&result, &thin, err));
        PF_GOTO(status, done, st_row_set_new(&state->copied[i], err));
        PF_GOTO(status, done, co_take_rows(&result, state->copied[i], err));
        if (!wk_is_thin(&thin))
            continue;
        if (rows)
            PF_GOTO(status, done, add_item(state, i, &thin, state->copied[i], rows, err));
        st_row_set_free(state->copied[i]);
        state->copied[i] = NULL;
    }
done:
    wk_staged_free(&thin);
    pf_buffer_free(&buffer);
    if (status != SLUICE_OK)
        load_borrow_drop(job); /* never a part of them */
    return status;
}

sluice_status load_borrow_has_matched(load_job *job, uint32_t item, bool *ret_matched, bool *ret_all_new,
                                      sluice_error *err)
{
    load_borrowing *state = NULL;
    pf_buffer buffer = {0};
    co_result result = {0};
    uint32_t new_rows = 0;

    PF_TRY(sources_get(job, &state, err));
    const sluice_status status =
        state->is_matched ? co_result_read(&job->runner, &load_match_phase, item, &buffer, &result, err) : SLUICE_OK;
    *ret_matched = status == SLUICE_OK && result.length > 0;
    if (*ret_matched) {
        const co_result sizes = co_take(&result);
        memcpy(&new_rows, sizes.data + sizes.length - sizeof new_rows, sizeof new_rows);
        *ret_all_new = new_rows == job->catalogue.items[item].add.fragment.rows;
    }
    pf_buffer_free(&buffer);
    return status;
}

/* `only`: stored positions; NULL: all. */
static sluice_status place_group(wk_matches *file, uint32_t fragment, const st_row_set *only, const wk_complete *slice,
                                 sluice_error *err)
{
    const wk_matched *group = NULL;
    uint32_t count = 0;

    PF_TRY(wk_matches_read(file, fragment, &group, &count, err));
    for (uint32_t i = 0; i < count; i++) {
        if (group[i].staged < slice->low || group[i].staged >= slice->high)
            return pf_fail(err, SLUICE_CORRUPT, "a list of matches names no row");
        if (!only || st_row_set_contains(only, group[i].stored))
            slice->places[group[i].staged - slice->low] =
                fragment == file->fragments ? WK_MATCH_NONE : wk_row_code(fragment, group[i].stored);
    }
    return SLUICE_OK;
}

sluice_status load_borrow_places(load_job *job, uint32_t item, const wk_complete *slice, sluice_error *err)
{
    const uint32_t type = (uint32_t)(slice->type - job->payload.schema->types);
    load_borrowing *state = NULL;
    const st_table_list *list = NULL;
    uint32_t next = 0;
    sluice_status status = SLUICE_OK;

    PF_TRY(sources_get(job, &state, err));
    if (!state->copied)
        PF_TRY(read_results(job, state, NULL, err));
    PF_TRY(list_of(job, slice->type, &list, err));
    wk_matches file = matches_of(job, list, item, slice->low);
    for (uint64_t i = 0; i < slice->high - slice->low; i++)
        slice->places[i] = WK_COMPLETE_PASSED;
    while (next < state->count && state->sources[next].type < type)
        next++;
    for (uint32_t group = 0; group <= list->count && status == SLUICE_OK; group++) {
        const bool is_source =
            next < state->count && state->sources[next].type == type && state->sources[next].fragment == group;
        const st_row_set *copied = is_source ? state->copied[next++] : NULL;
        if (!is_source || st_row_set_count(copied) > 0)
            status = place_group(&file, group, copied, slice, err);
    }
    pf_unmap(&file.map);
    return status;
}

sluice_status load_borrow_add_items(load_job *job, wk_catalogue *rows, sluice_error *err)
{
    load_borrowing *state = NULL;

    PF_TRY(sources_get(job, &state, err));
    if (state->count == 0)
        return SLUICE_OK;
    PF_ASSERT(!rows->dead);
    PF_TRY(PF_RESIZE(rows->items, (size_t)rows->count + state->count, err));
    PF_TRY(PF_NEW(rows->dead, (size_t)rows->count + state->count, err));
    rows->chunks = &job->catalogue;
    state->first_item = rows->count;
    state->source_of_item.count = 0;
    return read_results(job, state, rows, err);
}

sluice_status load_borrow_sum_gone(load_job *job, wk_gone *sum, sluice_error *err)
{
    load_borrowing *state = NULL;
    char stem[STEM_ROOM];

    PF_TRY(sources_get(job, &state, err));
    for (uint32_t i = 0; i < state->count; i++)
        if (begins_task(state, i) && &job->payload.schema->types[state->sources[i].type] == sum->type)
            PF_TRY(wk_gone_add(&job->runner.spool, name_file(job, "thin", state->sources[i].task, stem), sum, err));
    return SLUICE_OK;
}

load_source *load_borrow_source(const load_job *job, uint32_t item)
{
    const load_borrowing *state = *borrowing_of(job);

    PF_ALWAYS(state && item - state->first_item < state->source_of_item.count);
    return &state->sources[state->source_of_item.items[item - state->first_item]];
}
