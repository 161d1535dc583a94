/*
 * What all tasks of a binding have in common: their files, their results, and how a row is refused (binder.h).
 *
 * A result is a bind_summary, the fault if there is one, the warnings, the counts of remaining rows, and then the phase's own items.
 */
#include "ops/input/bind/binder.h"
#include <stdarg.h>
#include <stdio.h>

#define INDEX_PHASE_ID 120

static const char *const list_names[BIND_LISTS] = {"stored", "groups", "loaded", "fixes", "claims"};

/* ---- a task ---- */

bool bind_blames_input(sluice_status status)
{
    return status == SLUICE_USAGE || status == SLUICE_NOT_FOUND ||
           sluice_status_exit(status) == sluice_status_exit(SLUICE_INPUT_SYNTAX);
}

static uint32_t count_writers(const bind_state *binder, bind_list_kind kind)
{
    const uint32_t counts[BIND_LISTS] = {[BIND_STORED_NODES] = (uint32_t)binder->slices.count,
                                         [BIND_STORED_EDGES] = (uint32_t)binder->slices.count + binder->seek_tasks,
                                         [BIND_LOADED_NODES] = binder->node_tasks,
                                         [BIND_CORRECTIONS] = binder->partitions[BIND_CLAIMS],
                                         [BIND_CLAIMS] = (uint32_t)binder->tasks.count - 1};
    return counts[kind];
}

bind_exchange bind_lists_of(const bind_state *binder, bind_list_kind kind)
{
    bind_exchange lists = {&binder->load->runner.spool,
                           binder->number,
                           list_names[kind],
                           count_writers(binder, kind),
                           .partitions = binder->partitions[kind],
                           .span = 1};

    lists.has_repeats = kind == BIND_STORED_EDGES && binder->seek_tasks > 1;
    return lists;
}

const char *bind_log_kind(const co_task_phase *phase, char ret_kind[WK_SPOOL_NAME / 2])
{
    (void)snprintf(ret_kind, WK_SPOOL_NAME / 2, "%s-sought", phase->name);
    return ret_kind;
}

static sluice_status begin_task(bind_state *binder, const co_task_phase *phase, bind_task *task, sluice_error *err)
{
    const wk_spool *spool = &binder->load->runner.spool;
    char kind[WK_SPOOL_NAME / 2];

    bind_file_begin(&task->sought, spool, binder->number, bind_log_kind(phase, kind), task->number);
    bind_file_begin(&task->output, spool, binder->number, phase->name, task->number);
    bind_file_begin(&task->keys, spool, binder->number, "keys", task->number);
    for (bind_list_kind list = 0; list < BIND_LISTS; list++) {
        bind_file_begin(&task->lists[list].file, spool, binder->number, list_names[list], task->number);
        task->lists[list].partitions = binder->partitions[list];
    }
    for (bind_input *input = binder->inputs; input < binder->inputs + binder->input_count; input++) {
        input->warned = false;
        for (size_t i = 0; i < input->fields.count; i++) {
            bind_field *field = &input->fields.items[i];
            field->warned = false;
        }
    }
    return binder->limits_shares ? PF_NEW(task->remaining, binder->input_count, err) : SLUICE_OK;
}

static sluice_status end_files(bind_task *task, sluice_status status, sluice_error *err)
{
    task->summary.has_log = bind_file_length(&task->sought) > 0;
    status = bind_file_end(&task->sought, status, err);
    status = bind_file_end(&task->output, status, err);
    status = bind_file_end(&task->keys, status, err);
    for (bind_list_kind list = 0; list < BIND_LISTS; list++) {
        task->summary.listed[list] = task->lists[list].count;
        status = bind_list_end(&task->lists[list], status, err);
    }
    return status;
}

static sluice_status put_result(const bind_state *binder, const bind_task *task, const sluice_error *fault,
                                pf_buffer *result, sluice_error *err)
{
    PF_TRY(co_put(result, &task->summary, sizeof task->summary, err));
    PF_TRY(co_put(result, fault, fault ? sizeof *fault : 0, err));
    PF_TRY(co_put(result, task->notes.data, task->notes.length, err));
    PF_TRY(co_put(result, task->remaining, task->remaining ? binder->input_count * sizeof *task->remaining : 0, err));
    return fault ? SLUICE_OK : pf_buffer_append(result, task->result.data, task->result.length, err);
}

sluice_status bind_task_run(load_job *job, co_task *task, uint32_t number, bind_work_fn *work, sluice_error *err)
{
    bind_state *binder;
    sluice_error cause = {0};

    PF_TRY(bind_state_get(job, &binder, err));
    bind_task own = {number, .serial = ++binder->task_count};
    binder->task = &own;
    binder->note_sink = &own.notes;
    sluice_status status = begin_task(binder, task->phase, &own, &cause);
    if (status == SLUICE_OK)
        status = work(binder, &cause);
    if (status == SLUICE_OK && binder->job->arena.failed)
        status = pf_fail_memory(&cause);
    status = end_files(&own, status, &cause);
    if (status != SLUICE_OK || own.sought.has_lost)
        bind_forget_searches(binder);
    if (status == SLUICE_OK || bind_blames_input(status))
        status = put_result(binder, &own, status == SLUICE_OK ? NULL : &cause, &task->result, err);
    else if (err)
        *err = cause;
    binder->task = NULL;
    binder->note_sink = &binder->notes;
    pf_buffer_free(&own.notes);
    pf_buffer_free(&own.result);
    free(own.remaining);
    pf_number_map_free(&own.deleted);
    pf_number_map_free(&own.hashed);
    free(own.by_values.items);
    bind_texts_free(&own.connections);
    return status;
}

sluice_status bind_result_take(co_result *result, bind_summary *ret_summary, co_result *ret_notes,
                               co_result *ret_remaining, sluice_error *err)
{
    const co_result summary = co_take(result), fault = co_take(result), notes = co_take(result);
    const co_result remaining = co_take(result);
    sluice_error cause;

    if (ret_summary)
        memcpy(ret_summary, summary.data, sizeof *ret_summary);
    if (ret_notes)
        *ret_notes = notes;
    if (ret_remaining)
        *ret_remaining = remaining;
    if (fault.length == 0)
        return SLUICE_OK;
    memcpy(&cause, fault.data, sizeof cause);
    if (err)
        *err = cause;
    return cause.code;
}

/* ---- its rows ---- */

const bind_piece *bind_piece_of(const bind_state *binder, uint64_t row)
{
    size_t low = 0, high = binder->pieces.count;

    while (high - low > 1) {
        const size_t middle = low + (high - low) / 2;
        *(binder->pieces.items[middle].first_row <= row ? &low : &high) = middle;
    }
    PF_ASSERT(row - binder->pieces.items[low].first_row < binder->pieces.items[low].rows);
    return &binder->pieces.items[low];
}

sluice_status bind_log_sought(bind_state *binder, uint64_t hash, sluice_error *err)
{
    pf_buffer *pending = &binder->task->sought.pending;

    if (pending->capacity - pending->length < sizeof hash)
        return bind_file_put(&binder->task->sought, &hash, sizeof hash, err);
    memcpy(pending->data + pending->length, &hash, sizeof hash);
    pending->length += sizeof hash;
    return SLUICE_OK;
}

void bind_note_id(bind_id_range *range, int64_t id)
{
    *range = (bind_id_range){true, range->any && range->least < id ? range->least : id,
                             range->any && range->greatest > id ? range->greatest : id};
}

/* ---- indexes ---- */

static const char *index_note(const bind_state *binder, bind_list_kind kind, char name[WK_SPOOL_NAME])
{
    bind_file_name(binder->number, "summary", kind, name);
    return name;
}

/* `ret_total` is zeroed if there is no index. */
static sluice_status read_index_note(const bind_state *binder, bind_list_kind kind, bind_exchange *ret_lists,
                                     bind_summary *ret_total, sluice_error *err)
{
    char name[WK_SPOOL_NAME];

    *ret_lists = bind_lists_of(binder, kind);
    *ret_total = (bind_summary){0};
    PF_TRY(co_note_get(ret_lists->spool, index_note(binder, kind, name), 0, ret_total, sizeof *ret_total, &(bool){0},
                       err));
    bind_exchange_fit(ret_lists, ret_total->listed[kind]);
    return SLUICE_OK;
}

static sluice_status write_index(void *context, co_task *task, sluice_error *err)
{
    const bind_list_kind kind = (bind_list_kind)(task->phase->id - INDEX_PHASE_ID);
    bind_exchange lists;
    bind_summary total;

    PF_TRY(read_index_note(((load_job *)context)->binding, kind, &lists, &total, err));
    return total.listed[kind] > 0 ? bind_index_write(&lists, task->index, err) : bind_fail_missing_file(err);
}

#define INDEX_PHASE(kind, name)                                                                                        \
    [kind] = {name, write_index, .id = INDEX_PHASE_ID + (kind), .input = &bind_binding_input,                          \
              .after = load_after_result}
const co_task_phase bind_index_phases[BIND_CLAIMS] = {
    INDEX_PHASE(BIND_STORED_NODES, "index-stored"), INDEX_PHASE(BIND_STORED_EDGES, "index-groups"),
    INDEX_PHASE(BIND_LOADED_NODES, "index-loaded"), INDEX_PHASE(BIND_CORRECTIONS, "index-fixes")};

/* Other processes learn from a note how many entries an index has, and which ids its nodes have. No task opens the index
 * before this returns. */
sluice_status bind_index_build(bind_state *binder, bind_list_kind kind, const bind_summary *total, sluice_error *err)
{
    const co_runner *runner = &binder->load->runner;
    const bool has_ids = total->ids.any && (kind == BIND_STORED_NODES || kind == BIND_LOADED_NODES);
    bind_exchange lists = bind_lists_of(binder, kind);
    char name[WK_SPOOL_NAME];

    if (total->listed[kind] > 0 || has_ids)
        PF_TRY(co_note_put(&runner->spool, index_note(binder, kind, name), 0, total, sizeof *total, NULL, err));
    if (total->listed[kind] == 0)
        return SLUICE_OK;
    bind_exchange_fit(&lists, total->listed[kind]);
    PF_TRY(co_phase_run(runner, &bind_index_phases[kind], bind_table_count(&lists), err));
    return bind_lists_remove(&lists, err);
}

sluice_status bind_index_get(bind_state *binder, bind_list_kind kind, sluice_error *err)
{
    bind_exchange lists;
    bind_summary total;

    if (binder->has_index[kind])
        return SLUICE_OK;
    PF_TRY(read_index_note(binder, kind, &lists, &total, err));
    if (total.ids.any) {
        bind_note_id(&binder->ids, total.ids.least);
        bind_note_id(&binder->ids, total.ids.greatest);
    }
    bind_index_close(&binder->indexes[kind]); /* of a try that failed */
    if (total.listed[kind] > 0)
        PF_TRY(bind_index_open(&lists, &binder->indexes[kind], err));
    binder->has_index[kind] = true;
    return SLUICE_OK;
}

/* ---- refusing a row ---- */

sluice_status bind_refuse(bind_state *binder, sluice_status code, const char *hint, sluice_error *err, const char *fmt,
                          ...)
{
    const imp_table *table = binder->input->table;
    wk_fault *fault = &binder->fault;
    va_list args;

    *fault = (wk_fault){true, .code = code};
    va_start(args, fmt);
    (void)vsnprintf(fault->text, sizeof fault->text, fmt, args);
    va_end(args);
    (void)snprintf(fault->hint, sizeof fault->hint, "%s", hint ? hint : "");
    return imp_fail(table, table->line, code, hint, err, "%s", fault->text);
}

sluice_status bind_refuse_missing(bind_state *binder, sluice_error *err)
{
    return BIND_REFUSE(binder, SLUICE_NOT_FOUND, "--on-error skip skips such rows",
                       "there is no such %s of %s to delete", binder->input->edge ? "edge" : "node",
                       binder->input->name);
}

sluice_status bind_refuse_taken(bind_state *binder, sluice_error *err)
{
    return BIND_REFUSE(binder, SLUICE_KEY_CONFLICT, "correct the key, or name that row's label",
                       "the key is that of a row outside %s", binder->input->name);
}
