/*
 * The updates of a spool (mutate_pieces.h), which are written as those of an upsert are.
 *
 * A task has either all updates of one stored fragment, whose columns it tries to borrow (worker/load/borrow.h), or a slice of
 * updates whose rows it copies (worker/load/complete.h). It checks the given values, and stages them as a scratch fragment in
 * which all other values are absent. The places are known, so no key is looked up. Unique tuples are left to mutate_joins.c.
 *
 * Crash rule: that of coord/pool/fork.h. The side files of a task are the same in each try.
 */
#include "adapters/mutate/mutate_bulk.h"
#include "adapters/mutate/mutate_pieces.h"
#include "platform/check.h"
#include "platform/volume/disk_usage.h"
#include "store/arrow/bits.h"
#include "worker/ingest/rows.h"
#include "worker/load/borrow.h"
#include "worker/load/complete.h"
#include "worker/load/plain.h"
#include "worker/load/row_array.h"
#include <stdio.h>

#define SLICE_PIECES 8u /* full ones, whose rows are copied into one fragment */
#define BATCH_BYTES  (UINT64_C(2) << 20)
#define CELL_BYTES   8u /* about what a null takes in a batch */
#define STEM_ROOM    40u

typedef struct piece_range {
    size_t first, end;
    uint64_t rows;
    bool borrows; /* it has all updates of one fragment, and they are enough to try */
} piece_range;

typedef struct update_phase {
    mut_bulk *bulk;
    const mut_spool *spool;
    PF_ARRAY(piece_range) tasks;
} update_phase;

typedef struct update_task {
    const mut_spool *spool;
    co_task *task;
    mut_job job;
    mut_type *type;  /* its pools hold one batch of given values */
    char prefix[48]; /* of the names of fragments */
    wk_gone gone;
    wk_changed_cells cells;
    st_edit edit;        /* one thin fragment, or the copies */
    st_row_set *changed; /* positions in the thin fragment */
    bool is_thin;
} update_task;

typedef struct given_rows { /* the staged values of a range */
    update_task *owner;
    piece_range range;
    uint64_t number; /* of the names of its files */
    char stem[STEM_ROOM], absent_name[WK_SPOOL_NAME];
    wk_staged staged;
    /* If the range borrows, these two are by position in the source; otherwise by staged row. */
    uint64_t *matches; /* the staged row; the place */
    uint32_t *records; /* NULL if no probe can ask */
    /* While they are staged: */
    wk_sink *sink;
    wk_spool_file absent_file;
    pf_buffer absent;
    st_column *views;
    uint64_t rows, batch_rows, batch_bytes;
} given_rows;

static void name_task(const co_write *write, uint32_t task, char ret_stem[STEM_ROOM])
{
    (void)snprintf(ret_stem, STEM_ROOM, "updates-%u-%u" PF_TRANSIENT, write->plan_number, task);
}

static bool fits_slice(const mut_spool *spool, const piece_range *slice)
{
    return slice->rows + spool->pieces.items[slice->end].rows <= (uint64_t)SLICE_PIECES * spool->piece_rows;
}

static void extend_range(const mut_spool *spool, piece_range *range)
{
    range->rows += spool->pieces.items[range->end++].rows;
}

/* ---- staging the given values ---- */

static sluice_status pad_column(st_column_builder *column, uint64_t rows, sluice_error *err)
{
    return st_builder_length(column) < rows ? st_append_nulls(column, rows - st_builder_length(column), err)
                                            : SLUICE_OK;
}

static sluice_status write_batch(given_rows *given, sluice_error *err)
{
    const mut_type *type = given->owner->type;
    for (uint32_t i = 0; i < type->count; i++) {
        PF_TRY(pad_column(type->pool[i], given->batch_rows, err));
        st_builder_view(type->pool[i], &given->views[i]);
    }
    PF_TRY(wk_sink_write(given->sink, given->views, given->batch_rows, err));
    PF_TRY(wk_spool_append(&given->absent_file, given->absent.data, given->absent.length, err));
    for (uint32_t i = 0; i < type->count; i++)
        st_builder_truncate(type->pool[i], 0);
    given->batch_rows = given->batch_bytes = given->absent.length = 0;
    return st_watch_step(given->owner->job.watch, 0, err);
}

static sluice_status stage_record(void *context, const mut_spooled *record, sluice_error *err)
{
    given_rows *given = context;
    mut_job *job = &given->owner->job;
    const mut_type *type = given->owner->type;
    const size_t stride = wk_rows_absent_stride(type->count);
    PF_TRY(pf_buffer_reserve(&given->absent, stride, err));
    uint8_t *absent = memset(given->absent.data + given->absent.length, 0xff, stride);
    given->absent.length += stride;
    for (const mut_cell *cell = record->typed.set; cell < record->typed.set + record->typed.set_count; cell++) {
        const uint32_t column = type->ends + cell->property;
        PF_ASSERT(st_bit(absent, column) && !st_type_key_has(type->def, cell->property));
        absent[column / 8] ^= (uint8_t)(1u << column % 8);
        PF_TRY(pad_column(type->pool[column], given->batch_rows, err));
        PF_TRY(st_append_datum(type->pool[column], cell->value, err));
        if (!cell->value.bytes || type->checks[column].any)
            PF_TRY(mut_check_value(job, type, column, given->batch_rows, record->number, err));
        given->batch_bytes += cell->value.length;
    }
    const uint64_t at = given->range.borrows ? (uint32_t)record->place : given->rows;
    PF_ASSERT(given->matches[at] == WK_MATCH_NONE); /* no row is given twice */
    given->matches[at] = given->range.borrows ? given->rows : record->place;
    if (given->records)
        given->records[at] = record->number;
    given->rows++;
    given->batch_bytes += (uint64_t)type->count * CELL_BYTES;
    return ++given->batch_rows == WK_SINK_ROWS || given->batch_bytes >= BATCH_BYTES ? write_batch(given, err)
                                                                                    : SLUICE_OK;
}

static sluice_status stage_given(given_rows *given, sluice_error *err)
{
    const update_task *own = given->owner;
    const wk_spool *folder = &own->task->spool;
    st_column_spec *specs = NULL;
    sluice_status status;
    PF_TRY(PF_NEW(specs, own->type->count, err));
    for (uint32_t i = 0; i < own->type->count; i++) {
        specs[i] = own->type->specs[i];
        specs[i].nullable = true;
    }
    const wk_sink_setup setup = {.volume = folder->volume,
                                 .schema = own->job.schema,
                                 .type = own->type->def,
                                 .specs = specs,
                                 .count = own->type->count,
                                 .number = given->number,
                                 .prefix = "",
                                 .mark = PF_TRANSIENT WK_SCRATCH, /* it replaces the usual suffix */
                                 .spool = folder,
                                 .scratch = true};
    PF_GOTO(status, done, PF_NEW(given->views, own->type->count, err));
    PF_GOTO(status, done, wk_sink_open(&setup, &given->sink, err));
    PF_GOTO(status, done, wk_spool_begin(folder, given->absent_name, &given->absent_file, err));
    for (size_t i = given->range.first; i < given->range.end; i++)
        PF_GOTO(status, done,
                mut_piece_read(own->spool, folder, &own->spool->pieces.items[i], stage_record, given, err));
    PF_GOTO(status, done, write_batch(given, err));
    PF_GOTO(status, done, wk_spool_end(&given->absent_file, NULL, err));
    status = wk_sink_finish(given->sink, &given->staged.add, err);
done:
    if (given->absent_file.file)
        wk_spool_abandon(&given->absent_file);
    wk_sink_close(given->sink);
    pf_buffer_free(&given->absent);
    free(given->views);
    free(specs);
    return status;
}

/* At once, so that a statement needs little more space than its spool and its commit. */
static sluice_status remove_side_file(const update_task *own, const char *name, sluice_error *err)
{
    char path[WK_SPOOL_PATH];
    PF_ALWAYS(name[0] != '\0' && !strchr(name, '/'));
    wk_spool_path(&own->task->spool, name, path);
    return pf_remove(own->task->spool.volume, path, err);
}

/* ---- writing the rows ---- */

/* Moves the fragment into the task's edit. `records`: for each of its rows, or NULL. */
static sluice_status keep_fragment(update_task *own, st_edit_add *add, const uint32_t *records, sluice_error *err)
{
    const st_type_def *type = own->type->def;
    for (uint32_t i = 0; records && i < type->unique_count; i++) {
        char name[WK_SPOOL_NAME];
        mut_order_name(add, &type->uniques[i], name);
        if (!type->uniques[i].lookup)
            PF_TRY(wk_order_put(&own->task->spool, name, records, add->fragment.rows, err));
    }
    PF_TRY(PF_APPEND(own->edit.adds, own->edit.add_count, err, *add));
    *add = (st_edit_add){0};
    return SLUICE_OK;
}

static sluice_status borrow_columns(update_task *own, const given_rows *given, sluice_error *err)
{
    wk_staged_rows staged = {.spool = &own->task->spool, .type = own->type->def};
    const wk_borrow request = {.schema = own->job.schema,
                               .base = own->task->base,
                               .source = own->spool->pieces.items[given->range.first].fragment,
                               .staged = &staged,
                               .updates = given->matches,
                               .prefix = own->prefix,
                               .number = given->number,
                               .compression = ST_COMPRESSION_UNSET,
                               .cells = &own->cells};
    wk_staged thin = {0};
    sluice_status status;
    PF_GOTO(status, done, wk_staged_rows_add(&staged, &given->staged, given->absent_name, err));
    PF_GOTO(status, done, wk_borrow_update(&request, own->changed, &own->gone, &thin, err));
    own->is_thin = thin.add.fragment.rows > 0;
    if (own->is_thin)
        status = keep_fragment(own, &thin.add, given->records, err);
done:
    wk_staged_free(&thin);
    wk_staged_rows_free(&staged);
    return status;
}

static sluice_status keep_copies(update_task *own, const given_rows *given, wk_staged *copies, sluice_error *err)
{
    const uint64_t rows = given->records ? copies->add.fragment.rows : 0;
    pf_buffer order = {0};
    sluice_status status;
    if (rows > 0)
        PF_GOTO(status, done,
                wk_spool_get_range(&own->task->spool, copies->order, 0, rows * sizeof(uint32_t), &order, err));
    uint32_t *records = (void *)order.data;
    for (uint64_t i = 0; i < rows; i++)
        records[i] = given->records[records[i]];
    PF_GOTO(status, done, remove_side_file(own, copies->order, err));
    PF_GOTO(status, done, keep_fragment(own, &copies->add, records, err));
    status = wk_gone_add(&own->task->spool, given->stem, &own->gone, err);
done:
    pf_buffer_free(&order);
    return status;
}

static sluice_status copy_rows(update_task *own, const given_rows *given, sluice_error *err)
{
    const wk_complete request = {.spool = &own->task->spool,
                                 .schema = own->job.schema,
                                 .type = own->type->def,
                                 .base = own->task->base,
                                 .staged = &given->staged,
                                 .absent = given->absent_name,
                                 .places = given->matches,
                                 .stem = given->stem,
                                 .prefix = own->prefix,
                                 .number = given->number,
                                 .high = given->rows,
                                 .has_few_rows = given->rows <= WK_PLAIN_FEW_ROWS,
                                 .compression = ST_COMPRESSION_UNSET,
                                 .cells = &own->cells};
    wk_completed completed;
    PF_TRY(wk_complete_slice(&request, &completed, err));
    PF_ASSERT(completed.added.add.fragment.rows == 0);
    const sluice_status status =
        completed.updated.add.fragment.rows > 0 ? keep_copies(own, given, &completed.updated, err) : SLUICE_OK;
    wk_completed_free(&completed);
    return status;
}

static sluice_status update_range(update_task *own, piece_range range, sluice_error *err)
{
    const uint64_t ordinal = 2 * (uint64_t)range.first + range.borrows;
    const uint32_t source = own->spool->pieces.items[range.first].fragment;
    const uint64_t room = range.borrows ? own->type->reader->list.fragments[source].fragment.rows : range.rows;
    given_rows given = {own, range, .number = ordinal * 2 * WK_SINK_NAMES,
                        .staged = {.table = own->type->def->table, .records = range.rows}};
    pf_extent matches = {0}, records = {0};
    sluice_status status;
    (void)snprintf(given.stem, sizeof given.stem, "given-%u-%u" PF_TRANSIENT, own->job.write->plan_number,
                   (unsigned)ordinal);
    (void)snprintf(given.absent_name, sizeof given.absent_name, "%s-absent", given.stem);
    PF_TRY(wk_row_array_new(room, sizeof *given.matches, &matches, err));
    given.matches = memset(matches.data, 0xff, matches.bytes);
    if (st_type_declares_unique(own->type->def))
        PF_GOTO(status, done, wk_row_array_new(room, sizeof *given.records, &records, err));
    given.records = records.data;
    PF_GOTO(status, done, stage_given(&given, err));
    if (!mut_failed(&own->job))
        PF_GOTO(status, done, (range.borrows ? borrow_columns : copy_rows)(own, &given, err));
    PF_GOTO(status, done, remove_side_file(own, given.absent_name, err));
    status = remove_side_file(own, given.staged.add.fragment.name, err);
done:
    wk_staged_free(&given.staged);
    wk_row_array_free(&matches);
    wk_row_array_free(&records);
    return status;
}

static sluice_status update_rows(update_task *own, piece_range all, sluice_error *err)
{
    if (all.borrows) {
        PF_TRY(update_range(own, all, err));
        if (own->is_thin || st_row_set_count(own->changed) == 0)
            return SLUICE_OK;
    }
    for (piece_range slice = {.end = all.first}; slice.end < all.end;) {
        slice = (piece_range){.first = slice.end, .end = slice.end};
        while (slice.end < all.end && fits_slice(own->spool, &slice))
            extend_range(own->spool, &slice);
        PF_TRY(update_range(own, slice, err));
    }
    return SLUICE_OK;
}

static sluice_status put_cells(co_task *task, const wk_changed_cells *cells, sluice_error *err)
{
    for (uint32_t i = 0; i < cells->count; i++) {
        const bool is_changed = cells->properties[i].places != NULL;
        PF_TRY(co_put(&task->result, &is_changed, sizeof is_changed, err));
        if (is_changed)
            PF_TRY(co_put_rows(&task->result, cells->properties[i].places, err));
    }
    return SLUICE_OK;
}

static sluice_status run_opened_task(update_task *own, piece_range range, sluice_error *err)
{
    co_task *task = own->task;
    char attempt[PF_ID_TEXT], stem[STEM_ROOM];
    pf_id_text(&task->spool.attempt, attempt);
    (void)snprintf(own->prefix, sizeof own->prefix, "%s-u%x-", attempt, task->write->plan_number);
    own->type = &own->job.types[own->spool->pieces.items[range.first].type];
    own->edit.table = own->type->def->table;
    PF_TRY(mut_reader(&own->job, own->type, &(st_table_reader *){0}, err));
    PF_TRY(wk_gone_new(own->type->def, &own->gone, err));
    PF_TRY(wk_changed_cells_new(own->type->def, mut_listed_max(), &own->cells, err));
    PF_TRY(st_row_set_new(&own->changed, err));
    PF_TRY(update_rows(own, range, err));
    st_reader_drop_unpacked(own->type->reader);
    name_task(task->write, task->index, stem);
    PF_TRY(wk_gone_put(&task->spool, stem, &own->gone, err));
    PF_TRY(co_put(&task->result, &own->job.fault, sizeof own->job.fault, err));
    PF_TRY(put_cells(task, &own->cells, err));
    PF_TRY(co_put(&task->result, &own->is_thin, sizeof own->is_thin, err));
    PF_TRY(co_put_adds(&task->result, &own->edit, err));
    return own->is_thin ? co_put_rows(&task->result, own->changed, err) : SLUICE_OK;
}

static sluice_status run_task(void *context, co_task *task, sluice_error *err)
{
    const update_phase *phase = context;
    update_task own = {.spool = phase->spool, .task = task};
    sluice_status status = mut_begin_task(phase->bulk, task, &own.job, err);
    if (status == SLUICE_OK)
        status = run_opened_task(&own, phase->tasks.items[task->index], err);
    st_row_set_free(own.changed);
    st_edit_free(&own.edit);
    wk_gone_free(&own.gone);
    wk_changed_cells_free(&own.cells);
    mut_model_free(&own.job);
    return status;
}

/* ---- the leader ---- */

static sluice_status take_thin(mut_table *table, uint32_t source, co_result *result, sluice_error *err)
{
    st_row_set *changed = NULL;
    sluice_status status;
    PF_TRY(PF_ARRAY_PUSH(&table->sources, err, (mut_thin_source){.fragment = source}));
    st_row_set **unchanged = &table->sources.items[table->sources.count - 1].unchanged;
    PF_TRY(co_take_adds(result, &table->thin, err));
    PF_ALWAYS(table->thin.add_count == table->sources.count);
    PF_TRY(st_row_set_new(unchanged, err));
    PF_TRY(st_row_set_add_range(*unchanged, 0, table->thin.adds[table->thin.add_count - 1].fragment.rows, err));
    PF_TRY(st_row_set_new(&changed, err));
    PF_GOTO(status, done, co_take_rows(result, changed, err));
    status = st_row_set_remove_set(*unchanged, changed, err);
done:
    st_row_set_free(changed);
    return status;
}

static sluice_status take_cells(co_result *result, wk_changed_cells *sum, sluice_error *err)
{
    for (uint32_t i = 0; i < sum->count; i++) {
        bool is_changed = false;
        co_take_copy(result, &is_changed, sizeof is_changed);
        if (!is_changed)
            continue;
        if (!sum->properties[i].places)
            PF_TRY(st_row_set_new(&sum->properties[i].places, err));
        PF_TRY(co_take_rows(result, sum->properties[i].places, err));
    }
    return SLUICE_OK;
}

static sluice_status collect_task(void *context, uint32_t index, co_result *result, sluice_error *err)
{
    const update_phase *phase = context;
    mut_job *job = phase->bulk->job;
    const mut_piece *piece = &phase->spool->pieces.items[phase->tasks.items[index].first];
    const wk_spool folder = co_attempt_spool(job->graph, job->write->attempt);
    mut_table *table = &phase->bulk->tables[piece->type];
    const uint32_t first_add = table->edit.add_count;
    char stem[STEM_ROOM];
    bool is_thin = false;
    if (!table->gone.type) {
        PF_TRY(wk_gone_new(job->types[piece->type].def, &table->gone, err));
        PF_TRY(wk_changed_cells_new(table->gone.type, mut_listed_max(), &table->cells, err));
    }
    name_task(job->write, index, stem);
    PF_TRY(wk_gone_add(&folder, stem, &table->gone, err));
    mut_take_fault(result, &phase->bulk->invalid);
    PF_TRY(take_cells(result, &table->cells, err));
    co_take_copy(result, &is_thin, sizeof is_thin);
    if (is_thin)
        return take_thin(table, piece->fragment, result, err);
    PF_TRY(co_take_adds(result, &table->edit, err));
    return st_row_set_add_range(table->updating, first_add, table->edit.add_count - first_add, err);
}

static bool fits_last_slice(const update_phase *phase, size_t piece)
{
    const mut_piece *pieces = phase->spool->pieces.items;
    if (phase->tasks.count == 0)
        return false;
    const piece_range *last = &phase->tasks.items[phase->tasks.count - 1];
    return !last->borrows && pieces[last->first].type == pieces[piece].type && fits_slice(phase->spool, last);
}

/* The pieces of one fragment join the last slice of their type, as far as they fit. */
static sluice_status add_to_slices(update_phase *phase, piece_range range, sluice_error *err)
{
    for (size_t at = range.first; at < range.end; at++) {
        if (!fits_last_slice(phase, at))
            PF_TRY(PF_ARRAY_PUSH(&phase->tasks, err, (piece_range){.first = at, .end = at}));
        extend_range(phase->spool, &phase->tasks.items[phase->tasks.count - 1]);
    }
    return SLUICE_OK;
}

static sluice_status check_has_live_rows(const st_row_set *ids, st_table_reader *reader, uint32_t fragment,
                                         bool *ret_has_all, sluice_error *err)
{
    *ret_has_all = true;
    for (uint64_t at = 0, id = 0; *ret_has_all && at < reader->list.fragments[fragment].fragment.rows; at++) {
        PF_TRY(st_reader_row_id(reader, fragment, at, &id, err));
        *ret_has_all = st_row_set_contains(ids, id) || st_table_reader_row_is_dead(reader, fragment, at);
    }
    return SLUICE_OK;
}

static sluice_status divide_updates(update_phase *phase, uint64_t *ret_rows, sluice_error *err)
{
    const mut_spool *spool = phase->spool;
    const mut_piece *pieces = spool->pieces.items;
    mut_job *job = phase->bulk->job;
    bool may_borrow = false;
    for (piece_range range = {0}; range.end < spool->pieces.count;) {
        const mut_piece *first = &pieces[range.end];
        mut_type *type = &job->types[first->type];
        st_table_reader *reader = NULL;
        range = (piece_range){.first = range.end, .end = range.end};
        while (range.end < spool->pieces.count && pieces[range.end].type == first->type &&
               pieces[range.end].fragment == first->fragment)
            extend_range(spool, &range);
        if (first->fragment == MUT_INSERTS)
            continue;
        *ret_rows += range.rows;
        PF_TRY(mut_reader(job, type, &reader, err));
        PF_ALWAYS(first->fragment < reader->list.count);
        if (first == pieces || first[-1].type != first->type)
            PF_TRY(wk_may_borrow(job->write->base, type->def, st_row_set_count(spool->types[first->type].updated),
                                 &may_borrow, err));
        range.borrows = may_borrow && wk_may_borrow_from(&reader->list.fragments[first->fragment], range.rows);
        if (range.borrows && spool->carriable)
            PF_TRY(check_has_live_rows(spool->carriable[first->type], reader, first->fragment, &range.borrows, err));
        PF_TRY(range.borrows ? PF_ARRAY_PUSH(&phase->tasks, err, range) : add_to_slices(phase, range, err));
    }
    return SLUICE_OK;
}

sluice_status mut_write_updates(mut_bulk *bulk, sluice_error *err)
{
    static const co_task_phase updating = {"update", run_task, collect_task, .worker_work = MUT_WORKER_RECORDS};
    update_phase phase = {.bulk = bulk, .spool = bulk->job->text->spool};
    co_tasks tasks = {.phase = &updating, .context = &phase};
    sluice_status status = divide_updates(&phase, &tasks.work, err);
    tasks.count = (uint32_t)phase.tasks.count;
    if (status == SLUICE_OK)
        status = co_write_tasks(bulk->job->write, bulk->pool, bulk->job->watch, &tasks, err);
    PF_ARRAY_FREE(&phase.tasks);
    return status;
}
