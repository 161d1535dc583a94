/*
 * The step of an upsert that folds rows with one key into the last (worker/load/fold.h). It precedes all others.
 *
 * The leader turns the lists of superseded rows into one list by last row, and a task for each chunk folds its rows. The results
 * depend only on the staged rows, so this happens once for a payload. Every process then puts the new chunks into its catalogue.
 *
 * Invariant: the note is written after all tasks have ended, and no later step begins before that. So a process that finds no note
 * knows that nothing is folded.
 */
#include "adapters/load/load_carried.h"
#include "adapters/load/load_upsert.h"
#include "worker/load/fold.h"
#include <inttypes.h>
#include <stdio.h>

#define NOTE "folded" /* the wk_row_code of the first row whose key was guessed and has two values, or WK_FOLD_NO_ROW */

static bool has_guessed_key(const load_job *job, uint32_t input)
{
    return !load_commits_parts(job) && job->spec->options->inputs[input].has_guessed_key;
}

/* The rows of one input with a header all give the same properties. A condition is about its own row alone. */
static bool may_fold(const load_job *job, uint64_t table)
{
    uint32_t inputs = 0;

    if (job->spec->options->if_same_count > 0)
        return false;
    for (uint32_t i = 0; i < job->spec->input_count; i++)
        if (job->files[i].columns.type->table == table &&
            (++inputs > 1 || load_is_sparse(job, i) || has_guessed_key(job, i)))
            return true;
    return false;
}

/* ---- the tasks ---- */

static void name_list(const load_job *job, char ret_name[WK_SPOOL_NAME])
{
    load_side_file(job, "repeats", 0, ret_name);
}

static sluice_status fold_item(load_job *job, co_task *task, wk_staged_rows *rows, sluice_error *err)
{
    const wk_staged *chunk = &job->catalogue.items[task->index];
    char list[WK_SPOOL_NAME], absent[WK_SPOOL_NAME], attempt[PF_ID_TEXT], prefix[48];
    wk_staged folded = {.table = chunk->table};
    uint64_t conflict = WK_FOLD_NO_ROW;
    sluice_status status;

    PF_TRY(load_list_staged(job, rows, err));
    name_list(job, list);
    load_side_file(job, "folded-absent", task->index, absent);
    pf_id_text(&job->runner.spool.attempt, attempt);
    (void)snprintf(prefix, sizeof prefix, "%s-f%u-", attempt, job->payload.number);
    const wk_fold request = {
        .chunk = {.spool = &job->runner.spool, .schema = job->payload.schema, .type = rows->type, .staged = chunk},
        .item = task->index,
        .rows = rows,
        .list = list,
        .absent = absent,
        .prefix = prefix,
        .number = (uint64_t)task->index * WK_SINK_NAMES,
        .compression = job->files[chunk->argument].compression,
        .slice = load_slice_rows()};
    PF_GOTO(status, done, wk_fold_chunk(&request, &folded.add, &conflict, err));
    PF_GOTO(status, done, co_put(&task->result, &conflict, sizeof conflict, err));
    status = co_put_staged(&task->result, &folded, err);
done:
    wk_staged_free(&folded);
    return status;
}

static sluice_status run_fold(void *context, co_task *task, sluice_error *err)
{
    load_job *job = context;
    const st_type_def *type = job->files[job->catalogue.items[task->index].argument].columns.type;
    wk_staged_rows rows = {&job->runner.spool, type, .reads_all = true};

    if (!may_fold(job, type->table))
        return SLUICE_OK;
    const sluice_status status = fold_item(job, task, &rows, err);
    wk_staged_rows_free(&rows);
    return status;
}

static sluice_status collect_folded(void *context, uint32_t item, co_result *result, sluice_error *err)
{
    load_job *job = context;
    wk_staged *chunk = &job->catalogue.items[item], folded;

    if (result->length == 0)
        return SLUICE_OK;
    (void)co_take(result);
    PF_TRY(co_take_staged(result, &folded, err));
    if (folded.add.fragment.rows > 0) {
        const st_edit_add staged = chunk->add;
        PF_ALWAYS(folded.add.fragment.rows == staged.fragment.rows);
        chunk->add = folded.add;
        folded.add = staged;
        job->payload.folded[item] = true;
    }
    wk_staged_free(&folded);
    return SLUICE_OK;
}

const co_task_phase load_fold_phase = {"fold",
                                       run_fold,
                                       collect_folded,
                                       .id = 44,
                                       .input = &load_plan_input,
                                       .scope = load_scope_of_payload,
                                       .after = load_after_result};

sluice_status load_folded_get(load_job *job, sluice_error *err)
{
    uint64_t conflict = 0;
    bool is_folded = false;

    if (job->payload.has_read_folded)
        return SLUICE_OK;
    PF_TRY(co_note_get(&job->runner.spool, NOTE, job->payload.number, &conflict, sizeof conflict, &is_folded, err));
    if (is_folded) {
        PF_TRY(PF_ARENA_NEW(&job->payload.arena, job->payload.folded, job->catalogue.count, err));
        PF_TRY(co_phase_collect(&job->runner, &load_fold_phase, job->catalogue.count, err));
    }
    job->payload.has_read_folded = true;
    return SLUICE_OK;
}

/* ---- the leader ---- */

typedef struct repeats {
    const load_job *job;
    bool *folds; /* per item */
    wk_events list;
    bool is_begun;
} repeats;

static sluice_status add_repeat(void *context, const wk_event *event, sluice_error *err)
{
    repeats *all = context;
    const wk_event swapped = {.item = event->other_item,
                              .position = event->other_position,
                              .has_other = true,
                              .other_item = event->item,
                              .other_position = event->position};
    char name[WK_SPOOL_NAME];

    if (!all->folds[event->item])
        return SLUICE_OK;
    if (!all->is_begun) {
        name_list(all->job, name);
        PF_TRY(wk_events_begin(&all->job->runner.spool, name, &all->list, err));
        all->is_begun = true;
    }
    return wk_events_add(&all->list, &swapped, err);
}

static sluice_status list_repeats(load_job *job, bool *ret_any, sluice_error *err)
{
    repeats all = {.job = job};
    bool may_any = false;

    *ret_any = false;
    PF_TRY(PF_ARENA_NEW(&job->plan.arena, all.folds, (size_t)job->catalogue.count + 1, err));
    for (uint32_t i = 0; i < job->catalogue.count; i++) {
        all.folds[i] = may_fold(job, job->catalogue.items[i].table);
        may_any |= all.folds[i];
    }
    if (!may_any)
        return SLUICE_OK;
    PF_TRY(load_superseded_run(job, err));
    const uint32_t lists = ((const load_upsert_state *)job->plan.state)->key_tasks;
    const sluice_status status = load_lists_each(job, &load_last_phase, lists, add_repeat, &all, err);
    if (!all.is_begun)
        return status;
    if (status != SLUICE_OK) {
        wk_events_abandon(&all.list);
        return status;
    }
    *ret_any = true;
    return wk_events_end(&all.list, err);
}

static sluice_status find_conflict(load_job *job, uint64_t *ret_row, sluice_error *err)
{
    pf_buffer buffer = {0};
    sluice_status status = SLUICE_OK;

    for (uint32_t item = 0; item < job->catalogue.count && *ret_row == WK_FOLD_NO_ROW; item++) {
        uint64_t position = WK_FOLD_NO_ROW;
        co_result result;
        if (!has_guessed_key(job, job->catalogue.items[item].argument))
            continue;
        PF_GOTO(status, done, co_result_read(&job->runner, &load_fold_phase, item, &buffer, &result, err));
        if (result.length > 0)
            co_take_copy(&result, &position, sizeof position);
        if (position != WK_FOLD_NO_ROW)
            *ret_row = wk_row_code(item, position);
    }
done:
    pf_buffer_free(&buffer);
    return status;
}

static sluice_status describe_conflict(load_job *job, uint64_t row, sluice_error *err)
{
    const wk_staged *item = &job->catalogue.items[row >> 32];
    wk_fault place = {.present = true, .argument = item->argument, .record = wk_staged_record(item, (uint32_t)row)};

    PF_TRY(load_fault_locate(job, item, &place, err));
    const co_load_input *input = &job->spec->options->inputs[place.argument];
    const char *path = load_locate(job->spec, place.argument, &place.line);
    const bool has_edges = job->files[place.argument].columns.type->edge;
    job->doubt.kind = CO_LOAD_UNITED_NODES;
    if (has_edges)
        job->doubt.kind = input->route ? CO_LOAD_UNITED_BY_LABEL : CO_LOAD_UNITED;
    (void)snprintf(job->doubt.text, sizeof job->doubt.text,
                   "%.150s:%" PRIu64 ": an earlier row of %.60s has the same %s and other values", path, place.line,
                   input->given_name ? input->given_name : input->type, has_edges ? "endpoints" : "key");
    return SLUICE_OK;
}

sluice_status load_fold_run(load_job *job, sluice_error *err)
{
    uint64_t conflict = WK_FOLD_NO_ROW;
    bool is_folded = false;

    job->doubt.kind = CO_LOAD_NO_DOUBT;
    PF_TRY(co_note_get(&job->runner.spool, NOTE, job->payload.number, &conflict, sizeof conflict, &is_folded, err));
    if (!is_folded && !job->payload.has_read_folded)
        PF_TRY(list_repeats(job, &is_folded, err));
    if (is_folded && !job->payload.has_read_folded) {
        PF_TRY(co_phase_run(&job->runner, &load_fold_phase, job->catalogue.count, err));
        PF_TRY(find_conflict(job, &conflict, err));
        PF_TRY(co_note_put(&job->runner.spool, NOTE, job->payload.number, &conflict, sizeof conflict, NULL, err));
    }
    PF_TRY(load_folded_get(job, err));
    return conflict == WK_FOLD_NO_ROW ? SLUICE_OK : describe_conflict(job, conflict, err);
}
