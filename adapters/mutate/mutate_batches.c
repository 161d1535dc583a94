/*
 * The batches of a large mutation, and its commit (mutate_bulk.h).
 *
 * The fault that is reported is the one of a single model: a record's own fault, which ends the text, comes before any
 * on the net effect, and the least record first. One exception: invalid values cannot be staged, so they come before
 * the violations that the joins would find.
 */
#include "adapters/common/deletes.h"
#include "adapters/mutate/mutate_bulk.h"
#include "adapters/mutate/mutate_pieces.h"
#include "platform/check.h"
#include "store/fragment/unpacked.h"
#include "store/read/semi_join.h"
#include <stdlib.h>

typedef struct phase {
    mut_bulk *bulk;
    uint32_t *batches; /* indexes: those of nodes, or of edges */
    uint32_t end;      /* the first record that a fault has made irrelevant */
} phase;

typedef struct outcome {
    uint64_t inserted, updated, skipped;
    bool applied; /* else the fault is a record's own, not one on the net effect */
    bool staged;  /* the items of put_effect follow */
} outcome;

static const mut_batch *batch_of(const phase *now, uint32_t task)
{
    return (const mut_batch *)(const void *)now->bulk->batches.data + now->batches[task];
}

/* ---- one batch ---- */

static sluice_status put_places(co_task *task, const mut_type *type, sluice_error *err)
{
    st_row_set *sets[MUT_RETURNED] = {0};
    pf_buffer returns = {0}, deletions = {0}; /* st_run_entry with the place and the record */
    sluice_status status = SLUICE_OK;
    for (unsigned k = 0; k < MUT_RETURNED; k++)
        PF_GOTO(status, done, st_row_set_new(&sets[k], err));
    for (uint32_t i = 0; i < type->object_count; i++) {
        const mut_object *object = type->objects[i];
        const bool in[MUT_RETURNED] = {
            [MUT_UPDATED] = object->changed, [MUT_DELETED] = !object->exists, [MUT_DETACHED] = object->reads_edges};
        for (unsigned k = 0; k < MUT_RETURNED && object->existed; k++)
            if (in[k])
                PF_GOTO(status, done, st_row_set_add(sets[k], object->place, err));
        const st_run_entry entry = {object->place, object->record};
        if (object->exists && object->replaced)
            PF_GOTO(status, done, pf_buffer_append(&returns, &entry, sizeof entry, err));
        if (object->existed && !object->exists && !type->def->edge)
            PF_GOTO(status, done, pf_buffer_append(&deletions, &entry, sizeof entry, err));
    }
    for (unsigned k = 0; k < MUT_RETURNED; k++)
        PF_GOTO(status, done, co_put_rows(&task->result, sets[k], err));
    PF_GOTO(status, done, co_put(&task->result, returns.data, returns.length, err));
    status = co_put(&task->result, deletions.data, deletions.length, err);
done:
    for (unsigned k = 0; k < MUT_RETURNED; k++)
        st_row_set_free(sets[k]);
    pf_buffer_free(&returns);
    pf_buffer_free(&deletions);
    return status;
}

static sluice_status put_effect(mut_job *job, mut_type *type, co_task *task, sluice_error *err)
{
    st_edit edit = {0};
    sluice_status status = mut_stage_batch(job, type, &edit, err);
    if (status == SLUICE_OK)
        status = co_put_adds(&task->result, &edit, err);
    st_edit_free(&edit);
    PF_TRY(status);
    PF_TRY(put_places(task, type, err));
    PF_TRY(mut_add_sets(job, err));
    return mut_put_sets(task, err);
}

/* In the order of their places, which reads each column from front to back. */
static sluice_status read_joined_rows(mut_job *job, const mut_batch *batch, sluice_error *err)
{
    const uint64_t unpacked_max = st_unpacked_reader_limit();
    const mut_line *lines = job->text->lines;
    mut_type *type = &job->types[batch->type];
    st_table_reader *reader = NULL;
    st_row_set *places = NULL;
    sluice_status status = SLUICE_OK;
    PF_TRY(mut_reader(job, type, &reader, err));
    PF_TRY(st_row_set_new(&places, err));
    for (uint32_t record = batch->first; record > 0; record = lines[record].next)
        if (lines[record].place < MUT_NOT_JOINED)
            PF_GOTO(status, done, st_row_set_add(places, lines[record].place, err));
    st_row_iterator rows = {.set = places};
    for (uint64_t place, previous = 0; st_row_next(&rows, &place); previous = place >> 32) {
        mut_object *object = NULL;
        if (place >> 32 != previous && st_table_reader_unpacked(reader, (uint32_t)previous) > unpacked_max)
            st_reader_drop_unpacked(reader);
        PF_GOTO(status, done, mut_of_row(job, type, (uint32_t)(place >> 32), (uint32_t)place, &object, err));
    }
done:
    st_row_set_free(places);
    return status;
}

static sluice_status apply_lines(const phase *now, mut_job *job, const co_task *task, sluice_error *err)
{
    const mut_batch *batch = batch_of(now, task->index);
    uint32_t record = batch->first, done = 0;
    PF_TRY(read_joined_rows(job, batch, err));
    for (; record > 0 && record < now->end && !mut_failed(job); record = job->text->lines[record].next) {
        PF_TRY(mut_apply(job, record, err));
        if (++done % ST_WATCH_ROWS == 0)
            PF_TRY(st_watch_step(task->watch, ST_WATCH_ROWS / 2, err));
    }
    return st_watch_step(task->watch, (done % ST_WATCH_ROWS + 1) / 2, err);
}

static sluice_status apply_spooled(void *context, const mut_spooled *record, sluice_error *err)
{
    mut_job *job = context;
    if (mut_failed(job))
        return SLUICE_OK;
    job->spooled = &record->typed;
    PF_TRY(mut_apply(job, record->number, err));
    return record->number % ST_WATCH_ROWS == 0 ? st_watch_step(job->watch, ST_WATCH_ROWS, err) : SLUICE_OK;
}

static sluice_status apply_pieces(const mut_batch *batch, mut_job *job, const co_task *task, sluice_error *err)
{
    const mut_spool *spool = job->text->spool;
    const mut_piece *piece = &spool->pieces.items[batch->first];
    job->spool_deletes = spool->types[batch->type].deleted;
    for (uint32_t done = 0; done < batch->records; done += piece++->rows)
        PF_TRY(mut_piece_read(spool, &task->spool, piece, apply_spooled, job, err));
    return SLUICE_OK;
}

/* Notes the fault if a stored row has the key of this new one. */
static sluice_status check_key_is_free(mut_job *job, const mut_object *object, sluice_error *err)
{
    const mut_type *type = object->type;
    st_column storage[ST_RUN_COLUMNS_MAX];
    const st_column *members[ST_RUN_COLUMNS_MAX];
    char key[MUT_KEY_ROOM];
    bool is_taken = false;
    mut_key_views(type, storage, members);
    PF_TRY(st_table_find_key(type->reader, members, type->key_members, object->key, &is_taken, &(uint32_t){0},
                             &(uint64_t){0}, err));
    if (is_taken) {
        mut_key_text(object, key);
        mut_fault_key(job, object->record, type, key);
    }
    return SLUICE_OK;
}

/* A spool's batch with a fault may also have a key that is taken, which comes first. So it still stages its valid rows
 * for the probe of the keys, and looks the others up. */
static sluice_status keep_valid_inserts(mut_job *job, mut_type *type, outcome *result, sluice_error *err)
{
    const wk_fault found = job->fault;
    wk_fault own = {0};
    if (!result->applied)
        own = found;
    for (uint32_t i = 0; i < type->object_count; i++) {
        mut_object *object = type->objects[i];
        object->changed = false;
        if (object->existed || !object->exists)
            continue;
        const bool is_complete = result->applied || object->record < found.record;
        job->fault = (wk_fault){0};
        for (uint32_t column = type->ends; is_complete && column < type->count; column++)
            PF_TRY(mut_check_value(job, type, column, object->values[column], object->record, err));
        object->exists = is_complete && !mut_failed(job);
        job->fault = (wk_fault){0};
        if (!object->exists)
            PF_TRY(check_key_is_free(job, object, err));
        wk_fault_least(&own, &job->fault);
    }
    job->fault = own.present ? own : found;
    *result = (outcome){.applied = !own.present, .staged = true};
    return SLUICE_OK;
}

static sluice_status apply_batch(const phase *now, mut_job *job, co_task *task, sluice_error *err)
{
    const mut_batch *batch = batch_of(now, task->index);
    mut_type *type = &job->types[batch->type];
    PF_TRY(job->text->spool ? apply_pieces(batch, job, task, err) : apply_lines(now, job, task, err));
    outcome result = {.applied = !mut_failed(job)};
    if (result.applied && now->end == UINT32_MAX) {
        for (uint32_t i = 0; type->def->edge && i < type->object_count; i++)
            mut_catch_up(job, type->objects[i], UINT32_MAX);
        PF_TRY(mut_check(job, err));
        result = (outcome){job->inserted, job->updated, job->skipped, true, !mut_failed(job)};
    }
    if (job->text->spool && mut_failed(job) && type->key_count > 0)
        PF_TRY(keep_valid_inserts(job, type, &result, err));
    PF_TRY(co_put(&task->result, &result, sizeof result, err));
    PF_TRY(co_put(&task->result, &job->fault, sizeof job->fault, err));
    PF_TRY(co_put(&task->result, job->detached.data, job->detached.length, err));
    job->staged = 2 * (uint64_t)now->batches[task->index];
    return result.staged ? put_effect(job, type, task, err) : SLUICE_OK;
}

static sluice_status run_batch(void *context, co_task *task, sluice_error *err)
{
    const phase *now = context;
    mut_job job;
    sluice_status status = mut_begin_task(now->bulk, task, &job, err);
    if (status == SLUICE_OK)
        status = apply_batch(now, &job, task, err);
    mut_model_free(&job);
    return status;
}

/* ---- collecting ---- */

static sluice_status refuse_returned(mut_job *job, const mut_type *type, uint64_t place, uint32_t record,
                                     sluice_error *err)
{
    st_join_value value;
    char key[MUT_KEY_ROOM];
    PF_TRY(st_join_read(&(st_join_side){.reader = type->reader, .use = ST_RUN_KEY}, place, &value, err));
    mut_format_key(value.key.columns, value.count, value.key.row, key);
    mut_fault_key(job, record, type, key);
    return SLUICE_OK;
}

/* Two batches of a spool may insert the key of the same deleted row. Neither adds a row, so no probe would find that. */
static sluice_status take_returned(mut_job *job, const mut_type *type, mut_table *table, co_result *result,
                                   sluice_error *err)
{
    const co_result returns = co_take(result);
    const st_run_entry *entries = (const void *)returns.data;
    for (size_t i = 0; i < returns.length / sizeof *entries; i++) {
        if (st_row_set_contains(table->places[MUT_RETURNED], entries[i].hash))
            return refuse_returned(job, type, entries[i].hash, (uint32_t)entries[i].position, err);
        PF_TRY(st_row_set_add(table->places[MUT_RETURNED], entries[i].hash, err));
    }
    return SLUICE_OK;
}

static sluice_status take_effect(mut_bulk *bulk, uint32_t type, bool updates, co_result *result, sluice_error *err)
{
    mut_job *job = bulk->job;
    mut_table *table = &bulk->tables[type];
    PF_TRY(co_take_adds(result, &table->edit, err));
    if (updates) /* a batch stages its changed rows last */
        PF_TRY(st_row_set_add(table->updating, table->edit.add_count - 1, err));
    for (unsigned k = 0; k < MUT_RETURNED; k++)
        PF_TRY(co_take_rows(result, table->places[k], err));
    PF_TRY(take_returned(job, &job->types[type], table, result, err));
    const co_result deletions = co_take(result);
    PF_TRY(pf_buffer_append(&table->deletions, deletions.data, deletions.length, err));
    return mut_take_sets(job, result, err);
}

static sluice_status collect_batch(void *context, uint32_t index, co_result *result, sluice_error *err)
{
    phase *now = context;
    mut_job *job = now->bulk->job;
    const uint32_t type = batch_of(now, index)->type;
    const outcome *done = (const void *)co_take(result).data;
    mut_take_fault(result, done->applied ? &now->bulk->invalid : &job->fault);
    const co_result detached = co_take(result);
    PF_TRY(pf_buffer_append(&now->bulk->detachments[type].keys, detached.data, detached.length, err));
    job->inserted += done->inserted;
    job->updated += done->updated;
    job->skipped += done->skipped;
    return done->staged ? take_effect(now->bulk, type, done->updated > 0, result, err) : SLUICE_OK;
}

static sluice_status run_phase(phase *now, bool edges, sluice_error *err)
{
    mut_job *job = now->bulk->job;
    const mut_batch *batches = (const void *)now->bulk->batches.data;
    static const co_task_phase applying = {"batch", run_batch, collect_batch, .worker_work = MUT_WORKER_RECORDS};
    co_tasks tasks = {.phase = &applying, .context = now};
    now->end = mut_failed(job) ? (uint32_t)job->fault.record : UINT32_MAX;
    for (uint32_t i = 0; i < now->bulk->batches.length / sizeof *batches; i++) {
        if (job->types[batches[i].type].def->edge != edges || batches[i].records == 0)
            continue;
        now->batches[tasks.count++] = i;
        tasks.work += batches[i].records;
    }
    return co_write_tasks(job->write, now->bulk->pool, job->watch, &tasks, err);
}

static sluice_status index_detachments(mut_detachments *all, sluice_error *err)
{
    mut_detachment note;
    for (size_t at = 0; at < all->keys.length; at += sizeof note + note.length) {
        memcpy(&note, all->keys.data + at, sizeof note);
        const st_run_entry entry = {note.hash, (uint64_t)note.record << 32 | at};
        PF_TRY(pf_buffer_append(&all->entries, &entry, sizeof entry, err));
    }
    return st_run_sort((void *)all->entries.data, all->entries.length / sizeof(st_run_entry), err);
}

static sluice_status run_batches(mut_bulk *bulk, sluice_error *err)
{
    phase now = {.bulk = bulk, .batches = malloc((bulk->batches.length / sizeof(mut_batch) + 1) * sizeof *now.batches)};
    sluice_status status = now.batches ? run_phase(&now, false, err) : pf_fail_memory(err);
    for (uint32_t i = 0; i < bulk->job->type_count && status == SLUICE_OK; i++)
        status = index_detachments(&bulk->detachments[i], err);
    if (status == SLUICE_OK)
        status = run_phase(&now, true, err);
    free(now.batches);
    return status;
}

/* ---- the commit ---- */

static sluice_status put_edit(mut_job *job, mut_type *type, mut_table *table, sluice_error *err)
{
    st_row_set *gone = table->deleted_ids;
    st_table_reader *reader = NULL;
    if (table->edit.add_count + table->thin.add_count == 0 && st_row_set_count(gone) == 0)
        return SLUICE_OK;
    table->edit.table = type->def->table;
    PF_TRY(mut_reader(job, type, &reader, err));
    if (table->gone.ids)
        PF_TRY(st_row_set_add_set(gone, table->gone.ids, err));
    PF_TRY(ad_row_ids(reader, table->gone.ids ? table->replaced : table->places[MUT_UPDATED], gone, err));
    if (table->thin.add_count > 0)
        PF_TRY(mut_add_thin(job, table, gone, err));
    return mut_put_staged(job, &table->edit, gone, err);
}

static sluice_status plan(mut_bulk *bulk, sluice_error *err)
{
    mut_job *job = bulk->job;
    for (mut_table *table = bulk->tables; table < bulk->tables + job->type_count; table++) {
        PF_TRY(st_row_set_new(&table->deleted_ids, err));
        PF_TRY(st_row_set_new(&table->updating, err));
        for (unsigned k = 0; k < MUT_SETS; k++)
            PF_TRY(st_row_set_new(&table->places[k], err));
    }
    const bool is_spooled = job->text->spool != NULL;
    PF_TRY(is_spooled ? mut_deal_pieces(bulk, err) : mut_deal(bulk, err));
    PF_TRY(run_batches(bulk, err));
    if (is_spooled)
        PF_TRY(mut_probe_keys(bulk, err));
    if (is_spooled && !mut_failed(job))
        PF_TRY(mut_write_updates(bulk, err));
    if (!mut_failed(job))
        job->fault = bulk->invalid;
    if (mut_failed(job))
        return SLUICE_OK;
    PF_TRY(mut_finish_sets(bulk, err));
    PF_TRY(is_spooled ? mut_declare_places(bulk, err) : mut_cascade(bulk, err));
    PF_TRY(mut_probe(bulk, err));
    const bool needs_edits = mut_needs_edits(job);
    for (uint32_t i = 0; i < job->type_count && !mut_failed(job); i++) {
        job->deleted += st_row_set_count(bulk->tables[i].deleted_ids);
        if (needs_edits)
            PF_TRY(put_edit(job, &job->types[i], &bulk->tables[i], err));
    }
    return SLUICE_OK;
}

static void free_table(mut_table *table)
{
    st_edit_free(&table->edit);
    for (unsigned k = 0; k < MUT_SETS; k++)
        st_row_set_free(table->places[k]);
    st_row_set_free(table->deleted_ids);
    st_row_set_free(table->updating);
    pf_buffer_free(&table->deletions);
    wk_gone_free(&table->gone);
    wk_changed_cells_free(&table->cells);
    st_edit_free(&table->thin);
    for (size_t i = 0; i < table->sources.count; i++)
        st_row_set_free(table->sources.items[i].unchanged);
    PF_ARRAY_FREE(&table->sources);
    st_row_set_free(table->replaced);
}

sluice_status mut_plan_in_batches(mut_job *job, const co_caller *pool, sluice_error *err)
{
    mut_bulk bulk = {.job = job,
                     .pool = pool,
                     .tables = calloc((size_t)job->type_count + 1, sizeof *bulk.tables),
                     .detachments = calloc((size_t)job->type_count + 1, sizeof *bulk.detachments)};
    const bool allocated = bulk.tables && bulk.detachments;
    sluice_status status = allocated ? plan(&bulk, err) : pf_fail_memory(err);
    st_kept *model = st_graph_kept(job->graph, ST_KEPT_MODEL); /* the tasks', whose schema may change after the plan */
    if (model->data)
        model->release(model->data);
    *model = (st_kept){0};
    for (uint32_t i = 0; allocated && i < job->type_count; i++) {
        free_table(&bulk.tables[i]);
        pf_buffer_free(&bulk.detachments[i].keys);
        pf_buffer_free(&bulk.detachments[i].entries);
    }
    pf_buffer_free(&bulk.batches);
    free(bulk.tables);
    free(bulk.detachments);
    return status;
}
