/*
 * The records of a wide upsert or sync, compared with the base of one plan (load_wide.h). Rows are completed by the code that
 * completes staged ones (worker/load/upsert.h).
 *
 *   | the row is            | its record                                                                        |
 *   | new or changed        | sets all values                                                                   |
 *   | unchanged             | sets none, so that an upsert reads the row; a sync reads whole tables and omits it |
 *   | covered, and no input | a sync deletes it                                                                 |
 *
 * Types are taken in the schema's order, so the nodes that vanish are known before any edge.
 */
#include "adapters/load/load_limit.h"
#include "adapters/load/load_wide.h"
#include "adapters/load/sync/load_sync.h"
#include "store/arrow/bits.h"
#include "store/read/row_cursor.h"
#include "store/schema/extra.h"
#include "worker/load/plain.h"
#include "worker/load/upsert.h"

typedef struct comparison { /* of one type */
    load_job *job;
    load_wide_diff *diff;
    const st_type_def *type;
    wk_upsert upsert;
    wk_keep keep;
    wk_upsert_output given, completed; /* one row each */
    st_row_set *seen;                  /* by a sync; else NULL */
    const st_row_set *covered;         /* NULL: all */
    uint64_t *written;
} comparison;

/* The caller stages the rows after this status, which reports the cause. */
static sluice_status leave_to_staging(sluice_error *err)
{
    return pf_fail(err, SLUICE_RESOURCE_LIMIT, "the rows must be staged");
}

static sluice_status check_memory(const comparison *c, sluice_error *err)
{
    return c->diff->arena.bytes <= c->job->wide->memory ? SLUICE_OK : leave_to_staging(err);
}

/* Makes the record the upsert's batch. */
static sluice_status select_record(comparison *c, const mut_typed *record, sluice_error *err)
{
    wk_upsert *upsert = &c->upsert;
    st_column_builder **properties = c->given.builders + upsert->endpoints;

    wk_upsert_drop_row(&c->given);
    wk_upsert_drop_row(&c->completed);
    memset(upsert->absent.data, 0, upsert->stride);
    for (uint32_t i = 0; i < upsert->endpoints; i++)
        PF_TRY(st_append_datum(c->given.builders[i], *record->ends[i], err));
    PF_TRY(st_append_datum(properties[c->type->key[0]], *record->key, err));
    for (uint32_t i = 0; i + 1 < c->type->property_count; i++) {
        PF_TRY(st_append_datum(properties[record->set[i].property], record->set[i].value, err));
        if (i >= record->set_count)
            st_bit_set(upsert->absent.data, upsert->endpoints + record->set[i].property);
    }
    for (uint32_t i = 0; i < upsert->count; i++)
        st_builder_view(c->given.builders[i], &upsert->batch[i]);
    upsert->batch_high = 1;
    return SLUICE_OK;
}

static sluice_status take_completed(comparison *c, mut_typed *record, sluice_error *err)
{
    for (uint32_t i = 0; i < c->completed.count; i++)
        st_builder_view(c->completed.builders[i], &c->completed.views[i]);
    record->set_count = 0;
    PF_TRY(load_wide_copy_row(&c->diff->arena, c->type, c->completed.views, 0, NULL, record, err));
    return check_memory(c, err);
}

static sluice_status update_row(comparison *c, mut_typed record, uint64_t place, sluice_error *err)
{
    load_wide_diff *diff = c->diff;
    wk_upsert_change change;

    PF_TRY(wk_upsert_complete(&c->upsert, 0, place, &c->completed, &change, err));
    if (c->covered && !st_row_set_contains(c->covered, place))
        return leave_to_staging(err);
    if (c->seen)
        PF_TRY(st_row_set_add(c->seen, place, err));
    *c->written += change.any;
    record.set_count = 0;
    if (change.any) {
        PF_TRY(take_completed(c, &record, err));
    } else if (c->seen && !(diff->detaches && c->type->edge)) {
        return SLUICE_OK;
    }
    record.op = c->seen ? MUT_UPDATE : MUT_UPSERT; /* an update fails if its edge was detached */
    return PF_ARRAY_PUSH(&diff->records, err, record);
}

static sluice_status compare_record(comparison *c, mut_typed record, sluice_error *err)
{
    const wk_upsert *upsert = &c->upsert;
    const st_column *key[] = {upsert->batch, upsert->batch + 1, NULL};
    uint32_t fragment = 0;
    uint64_t position = 0;
    bool found = false;

    PF_TRY(select_record(c, &record, err));
    key[upsert->endpoints] = &upsert->batch[upsert->endpoints + c->type->key[0]];
    PF_TRY(st_table_find_key(upsert->reader, key, upsert->endpoints + 1, 0, &found, &fragment, &position, err));
    if (found)
        return update_row(c, record, ST_PLACE(fragment, position), err);
    if (wk_upsert_missing(upsert, 0) != WK_UPSERT_NONE)
        return leave_to_staging(err);
    ++*c->written;
    record.set_count = c->type->property_count - 1;
    if (st_properties_may_spill(&upsert->staged_row, upsert->batch, 0)) { /* it may have null members */
        PF_TRY(wk_upsert_insert(&c->upsert, 0, &c->completed, err));
        PF_TRY(take_completed(c, &record, err));
    }
    return PF_ARRAY_PUSH(&c->diff->records, err, record);
}

static sluice_status delete_row(comparison *c, uint64_t place, sluice_error *err)
{
    load_wide_diff *diff = c->diff;
    st_row_cursor cursor = {.reader = c->upsert.reader};
    mut_typed record = {MUT_DELETE, (uint32_t)(c->type - c->upsert.slice.schema->types),
                        .detach = c->job->spec->options->detach && !c->type->edge};

    sluice_status status = st_row_cursor_load(&cursor, place, err);
    if (status == SLUICE_OK)
        status = load_wide_copy_row(&diff->arena, c->type, cursor.columns, cursor.row, NULL, &record, err);
    free(cursor.columns);
    PF_TRY(status);
    PF_TRY(wk_plain_relieve(c->upsert.slice.spool, c->type, cursor.reader, (uint32_t)(place >> 32), false, err));
    PF_TRY(check_memory(c, err));
    diff->detaches |= record.detach;
    return PF_ARRAY_PUSH(&diff->deletes, err, record);
}

static sluice_status delete_unseen(comparison *c, const load_wide_type *table, sluice_error *err)
{
    const co_load_options *options = c->job->spec->options;
    const uint64_t seen = st_row_set_count(c->seen);
    const st_table_list *list = st_table_reader_list(c->upsert.reader);
    uint64_t vanished = 0;

    for (uint32_t i = 0; i < list->count; i++)
        for (uint64_t row = 0; row < list->fragments[i].fragment.rows; row++) {
            const uint64_t place = ST_PLACE(i, row);
            if ((c->covered && !st_row_set_contains(c->covered, place)) || st_row_set_contains(c->seen, place) ||
                (list->dead[i] && st_row_set_contains(list->dead[i], row)))
                continue;
            vanished++;
            PF_TRY(delete_row(c, place, err));
        }
    if (vanished > 0 && !options->max_deleted.text && table->has_empty_file)
        return leave_to_staging(err);
    const load_loss loss = {c->type->name, vanished + seen, vanished, table->end - table->first - seen,
                            .has_key = load_limit_has_key(c->type)};
    return load_limit_check_share(options, loss, err);
}

static sluice_status begin_sync(comparison *c, sluice_error *err)
{
    PF_TRY(load_sync_open_keep(c->job, &c->diff->listed, &c->diff->notes, c->type, &c->diff->arena, &c->keep, err));
    c->keep.knows_supplied = false; /* so a value that a sparse record lacks is noted */
    c->upsert.keep = &c->keep;
    c->covered = load_scoped_rows(&c->job->scoped, c->type->table);
    return st_row_set_new(&c->seen, err);
}

static sluice_status compare_type(comparison *c, co_write *write, const load_wide_type *table, sluice_error *err)
{
    const wk_match base = {&c->job->runner.spool, .schema = st_snapshot_view(write->base)->schema, .type = c->type,
                           .base = write->base};
    wk_upsert *upsert = &c->upsert;

    PF_TRY(load_check_cancelled(c->job->runner.executor, 0, err));
    PF_TRY(wk_upsert_open(upsert, &base, err));
    PF_TRY(wk_upsert_open_rows(upsert, err));
    PF_TRY(pf_buffer_reserve(&upsert->absent, upsert->stride, err));
    PF_TRY(wk_upsert_output_open(&c->given, upsert, NULL, NULL, err));
    PF_TRY(wk_upsert_output_open(&c->completed, upsert, NULL, NULL, err));
    if (c->job->spec->options->mode == CO_LOAD_SYNC)
        PF_TRY(begin_sync(c, err));
    for (size_t i = table->first; i < table->end; i++)
        PF_TRY(compare_record(c, c->job->wide->records.items[i], err));
    if (!c->seen)
        return SLUICE_OK;
    if (!c->keep.overwrites && upsert->emptied.entries.length > 0)
        return leave_to_staging(err); /* which knows what the other records give */
    PF_TRY(load_emptied_add(&c->diff->emptied, c->type, &upsert->emptied, err));
    return delete_unseen(c, table, err);
}

static sluice_status take_type(load_job *job, co_write *write, size_t number, load_wide_diff *diff, sluice_error *err)
{
    const co_load_options *options = job->spec->options;
    const load_wide *wide = job->wide;
    const load_wide_type *table = &wide->types.items[number];
    comparison c = {job, diff, st_schema_find_table(st_snapshot_view(write->base)->schema, table->table),
                    .written = &diff->rows[table->input]};

    if (options->mode != CO_LOAD_SYNC &&
        (options->mode != CO_LOAD_UPSERT || !(options->dry_run || st_type_spills(c.type)))) {
        *c.written = table->end - table->first;
        for (size_t i = table->first; i < table->end; i++)
            PF_TRY(PF_ARRAY_PUSH(&diff->records, err, wide->records.items[i]));
        return SLUICE_OK;
    }
    const sluice_status status = compare_type(&c, write, table, err);
    wk_upsert_output_close(&c.given);
    wk_upsert_output_close(&c.completed);
    wk_upsert_close(&c.upsert);
    st_row_set_free(c.seen);
    return status;
}

/* Staging judges a name in --keep that the stored rows do not have. */
static sluice_status open_keep(load_job *job, co_write *write, load_wide_diff *diff, sluice_error *err)
{
    const co_load_options *options = job->spec->options;
    const st_schema *schema = st_snapshot_view(write->base)->schema;
    const load_wide *wide = job->wide;
    const char *unknown = NULL;
    load_synced *types;

    diff->emptied = (load_emptied_lines){options, .schema = schema};
    PF_TRY(wk_keep_list_open(schema, options->keep, options->keep_count, &diff->listed, err));
    PF_TRY(st_notes_read(st_snapshot_view(write->base), NULL, &diff->notes, err));
    PF_TRY(PF_ARENA_NEW(&diff->arena, types, wide->types.count, err));
    for (size_t i = 0; i < wide->types.count; i++)
        types[i].type = st_schema_find_table(schema, wide->types.items[i].table);
    PF_TRY(load_sync_find_unknown(&diff->listed, options, write->base, types, wide->types.count, &unknown, err));
    return unknown ? leave_to_staging(err) : SLUICE_OK;
}

sluice_status load_wide_compare(load_job *job, co_write *write, load_wide_diff *diff, sluice_error *err)
{
    if (job->spec->options->mode == CO_LOAD_SYNC)
        PF_TRY(open_keep(job, write, diff, err));
    PF_TRY(PF_ARENA_NEW(&diff->arena, diff->rows, job->spec->input_count, err));
    for (size_t i = 0; i < job->wide->types.count; i++)
        PF_TRY(take_type(job, write, i, diff, err));
    const size_t deletes = diff->deletes.count;
    diff->records.capacity = diff->records.count + deletes + 1;
    PF_TRY(PF_RESIZE(diff->records.items, diff->records.capacity, err));
    memmove(diff->records.items + deletes, diff->records.items, diff->records.count * sizeof(mut_typed));
    for (size_t i = 0; i < deletes; i++) /* edges before their nodes */
        diff->records.items[i] = diff->deletes.items[deletes - 1 - i];
    diff->records.count += deletes;
    return SLUICE_OK;
}

void load_wide_diff_free(load_wide_diff *diff)
{
    free(diff->records.items);
    free(diff->deletes.items);
    wk_keep_list_close(&diff->listed);
    st_notes_free(&diff->notes);
    load_emptied_free(&diff->emptied);
    pf_arena_free(&diff->arena);
}
