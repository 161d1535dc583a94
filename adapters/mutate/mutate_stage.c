/*
 * The edits of a mutation, one per table: rows that go (deleted, or written anew), new rows without ids unless their
 * records give them, changed rows under their ids.
 *
 * Small edits are attached to the record, rows and all, so that the commit is one flush and stages nothing. When one of
 * them is too large for that, all are staged like those of a load, and the write arms.
 *
 * That takes a dozen syncs for each table. So a *wide* commit, which edits many tables of a large schema, attaches edits of
 * any size, within a bound on all the rows that its tables then have in the log.
 */
#include "adapters/common/record_limits.h"
#include "adapters/mutate/mutate_bulk.h"
#include "coord/pool/job.h"
#include "platform/check.h"
#include "platform/failpoint.h"
#include "platform/join.h"
#include "platform/volume/allowance.h"
#include "platform/volume/disk_usage.h"
#include "store/fragment/fragment_format.h"
#include "store/fragment/row_block.h"
#include "store/read/table_compression.h"
#include "store/schema/large.h"
#include "store/state/workspace.h"
#include "worker/sink/sink.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define WIDE_TABLES 16u                  /* at least; their edits may average ST_ATTACHED_EDIT_MAX bytes */
#define WIDE_BYTES  (UINT64_C(32) << 20) /* with their change sets, they fit a handle's cache of records */

typedef struct table_edit {
    mut_job *job;
    mut_type *type;
    mut_object **inserted, **changed; /* by record; by row id */
    uint32_t inserted_count, changed_count;
    bool inserts_ids;
    bool is_small;  /* enough for any record; a row record takes larger edits too */
    uint64_t *gone; /* row ids */
    uint32_t gone_count;
    st_edit edit;
} table_edit;

static void free_table_edit(table_edit *table)
{
    free(table->inserted); /* and `changed`, which follows it */
    free(table->gone);
    st_edit_free(&table->edit);
}

/* ---- which rows ---- */

static int by_record(const void *a, const void *b)
{
    const mut_object *left = *(mut_object *const *)a, *right = *(mut_object *const *)b;
    return (left->record > right->record) - (left->record < right->record);
}

static int by_row_id(const void *a, const void *b)
{
    const mut_object *left = *(mut_object *const *)a, *right = *(mut_object *const *)b;
    return (left->row_id > right->row_id) - (left->row_id < right->row_id);
}

/* Objects are met in order, as a rule. */
static void sort_objects(mut_object **objects, uint32_t count, int (*compare)(const void *, const void *))
{
    uint32_t sorted = 1;
    while (sorted < count && compare(&objects[sorted - 1], &objects[sorted]) < 0)
        sorted++;
    if (sorted < count)
        qsort(objects, count, sizeof(mut_object *), compare);
}

static sluice_status gather(table_edit *table, sluice_error *err)
{
    mut_type *type = table->type;
    uint32_t existing = 0;
    for (uint32_t i = 0; i < type->object_count; i++)
        existing += type->objects[i]->existed;
    PF_TRY(PF_RESIZE(table->inserted, (size_t)type->object_count + 1, err));
    table->changed = table->inserted + (type->object_count - existing);
    if (existing > 0)
        PF_TRY(PF_RESIZE(table->gone, existing, err));
    for (uint32_t i = 0; i < type->object_count; i++) {
        mut_object *object = type->objects[i];
        if (object->exists && !object->existed)
            table->inserted[table->inserted_count++] = object;
        if (object->changed)
            table->changed[table->changed_count++] = object;
        if (object->changed || (object->existed && !object->exists))
            table->gone[table->gone_count++] = object->row_id;
    }
    PF_ASSERT(table->inserted_count <= type->object_count - existing && table->gone_count <= existing);
    sort_objects(table->inserted, table->inserted_count, by_record);
    table->inserts_ids = table->inserted_count > 0 && table->inserted[0]->row_id != 0;
    for (uint32_t i = 1; i < table->inserted_count; i++)
        PF_ASSERT(table->inserts_ids ? table->inserted[i]->row_id > table->inserted[i - 1]->row_id
                                     : table->inserted[i]->row_id == 0);
    sort_objects(table->changed, table->changed_count, by_row_id);
    table->edit.table = type->def->table;
    return SLUICE_OK;
}

/* ---- columns ---- */

typedef struct row_columns {
    st_column_spec *specs; /* the type's, and perhaps ours; borrowed */
    st_column_builder **builders;
    st_column *views;
    uint32_t count;
} row_columns;

/* All of it is the type's. */
static sluice_status columns_make(const mut_type *type, bool ids, row_columns *ret, sluice_error *err)
{
    *ret = (row_columns){type->blocks.specs, type->rows, type->row_views, type->count + (ids ? 2 : 0)};
    for (uint32_t i = 0; i < ret->count; i++)
        if (!ret->builders[i])
            PF_TRY(st_column_builder_new(&ret->specs[i], &ret->builders[i], err));
    return SLUICE_OK;
}

static void columns_free(row_columns *columns)
{
    for (uint32_t i = 0; i < columns->count; i++) {
        if (!columns->builders[i] || mut_builder_is_small(columns->builders[i]))
            continue;
        st_column_builder_free(columns->builders[i]);
        columns->builders[i] = NULL;
    }
}

/* Rows [first, end) of the objects. */
static sluice_status columns_fill(const table_edit *table, mut_object *const *objects, uint32_t first, uint32_t end,
                                  const pf_id *commit, row_columns *columns, sluice_error *err)
{
    const mut_type *type = table->type;
    for (uint32_t c = 0; c < columns->count; c++) {
        st_column pool = {0};
        st_builder_truncate(columns->builders[c], 0);
        if (c < type->count)
            st_builder_view(type->pool[c], &pool);
        for (uint32_t i = first; i < end; i++) {
            if (c < type->count)
                PF_TRY(st_append_from(columns->builders[c], &pool, objects[i]->values[c], err));
            else if (c == type->count)
                PF_TRY(st_append_u64(columns->builders[c], objects[i]->row_id, err));
            else
                PF_TRY(st_append_bytes(columns->builders[c], commit->bytes, sizeof(commit->bytes), err));
        }
        st_builder_view(columns->builders[c], &columns->views[c]);
    }
    return SLUICE_OK;
}

/* ---- attached ---- */

static sluice_status attach_rows(table_edit *table, uint32_t count, const row_columns *from, st_edit_add *add,
                                 sluice_error *err)
{
    mut_job *job = table->job;
    const st_view *base = st_snapshot_view(job->write->base);
    char id[PF_ID_TEXT];
    pf_id_text(&job->write->delta.commit.id, id);
    (void)PF_JOIN(add->fragment.name, sizeof(add->fragment.name), id, "-", PF_DECIMAL(job->staged++), ".arrow");
    add->fragment.rows = count;
    add->fragment.explicit_ids = from->count > table->type->count;
    if (add->fragment.explicit_ids) {
        const uint64_t *ids = from->views[table->type->count].values;
        add->low = ids[0];
        add->high = ids[count - 1];
    }
    if (job->write->row_records)
        return st_block_encode(&table->type->blocks, from->views, &add->fragment, err);
    return st_workspace_encode(job->graph, &base->schema_identity, table->type->def->table, from->specs, from->views,
                               from->count, &add->fragment, err);
}

static sluice_status attach(table_edit *table, mut_object *const *objects, uint32_t count, bool ids, sluice_error *err)
{
    row_columns columns = {0};
    sluice_status status;
    if (count == 0)
        return SLUICE_OK;
    PF_GOTO(status, done, columns_make(table->type, ids, &columns, err));
    PF_GOTO(status, done, columns_fill(table, objects, 0, count, &table->job->write->delta.commit.id, &columns, err));
    PF_GOTO(status, done, attach_rows(table, count, &columns, &table->edit.adds[table->edit.add_count], err));
    table->edit.add_count++;
done:
    columns_free(&columns);
    return status;
}

uint64_t mut_wide_bytes_max(uint32_t tables)
{
    const uint64_t bytes = (uint64_t)tables * ST_ATTACHED_EDIT_MAX;
    return tables < WIDE_TABLES ? 0 : bytes < WIDE_BYTES ? bytes : WIDE_BYTES;
}

uint64_t mut_wide_bytes(const mut_job *job, uint32_t tables)
{
    if (tables < WIDE_TABLES || !job->write->row_records || job->write->arms || !ad_may_attach(0, 0))
        return 0;
    return st_schema_is_large(job->schema) ? mut_wide_bytes_max(tables) : 0;
}

typedef struct record_size {
    bool is_small, is_wide; /* the edits so far fit the record, by either rule */
    uint64_t cost;          /* record_limits.h */
    uint64_t bytes, earlier_bytes, wide_bytes;
} record_size;

static sluice_status attach_all(table_edit *table, record_size *size, sluice_error *err)
{
    table->is_small = ad_may_attach(table->inserted_count + table->changed_count, table->gone_count);
    size->is_small &= table->is_small;
    if (!size->is_small && !size->is_wide)
        return SLUICE_OK;
    PF_TRY(PF_NEW(table->edit.adds, table->inserted_count > 0 && table->changed_count > 0 ? 2 : 1, err));
    PF_TRY(attach(table, table->inserted, table->inserted_count, table->inserts_ids, err));
    PF_TRY(attach(table, table->changed, table->changed_count, true, err));
    uint64_t own = 0;
    for (uint32_t i = 0; i < table->edit.add_count; i++)
        own += table->edit.adds[i].fragment.bytes;
    table->is_small &= ad_fits_record(own, 0);
    size->cost += ad_record_cost(table->job->schema, own);
    size->is_small &= ad_fits_record(own, size->cost);
    const st_table_entry *entry =
        size->is_wide ? st_view_table(st_snapshot_view(table->job->write->base), table->edit.table) : NULL;
    for (uint32_t i = 0; entry && i < entry->edit_count; i++)
        size->earlier_bytes += entry->edits[i].bytes;
    size->bytes += own + table->gone_count * sizeof *table->gone;
    size->is_wide &= size->bytes <= size->wide_bytes && size->earlier_bytes + size->bytes <= WIDE_BYTES;
    return SLUICE_OK;
}

/* ---- staged ---- */

static sluice_status sync_folder(const mut_job *job, uint64_t table, const char *folder, sluice_error *err)
{
    char path[64];
    (void)snprintf(path, sizeof(path), "tables/%" PRIu64 "/%s", table, folder);
    return pf_sync_dir(st_graph_volume(job->graph), path, err);
}

static sluice_status write_rows(table_edit *table, mut_object *const *objects, uint32_t count, row_columns *columns,
                                wk_sink *sink, sluice_error *err)
{
    static const pf_id of_the_list; /* a later plan of a statement may commit the rows, under another commit id */
    const pf_id *commit = mut_is_typed(table->job->text) ? &of_the_list : &table->job->write->delta.commit.id;
    for (uint32_t first = 0; first < count;) {
        uint32_t end = count - first < WK_SINK_ROWS ? count : first + WK_SINK_ROWS;
        PF_TRY(columns_fill(table, objects, first, end, commit, columns, err));
        PF_TRY(wk_sink_write(sink, columns->views, end - first, err));
        first = end;
    }
    return wk_sink_finish(sink, &table->edit.adds[table->edit.add_count++], err); /* what it holds is freed with it */
}

static sluice_status stage(table_edit *table, mut_object *const *objects, uint32_t count, bool ids, sluice_error *err)
{
    mut_job *job = table->job;
    row_columns columns = {0};
    wk_sink *sink = NULL;
    char id[PF_ID_TEXT];
    sluice_status status;
    if (count == 0)
        return SLUICE_OK;
    PF_GOTO(status, done, columns_make(table->type, ids, &columns, err));
    pf_id_text(&job->write->attempt->id, id);
    wk_sink_setup setup = {.volume = st_graph_volume(job->graph),
                           .schema = job->schema,
                           .type = table->type->def,
                           .specs = columns.specs,
                           .count = columns.count,
                           .number = ((uint64_t)job->write->plan_number << 24) + WK_SINK_NAMES * job->staged++};
    (void)snprintf(setup.prefix, sizeof setup.prefix, "%s-", id);
    PF_GOTO(status, done, st_table_compression(job->write->base, setup.type->table, &setup.compression, err));
    PF_GOTO(status, done, wk_sink_open(&setup, &sink, err));
    status = write_rows(table, objects, count, &columns, sink, err);
done:
    wk_sink_close(sink);
    columns_free(&columns);
    return status;
}

static sluice_status stage_rows(table_edit *table, sluice_error *err)
{
    st_edit_free(&table->edit);
    table->edit = (st_edit){.table = table->type->def->table, .adds = calloc(2, sizeof(st_edit_add))};
    if (!table->edit.adds)
        return pf_fail_memory(err);
    PF_TRY(stage(table, table->inserted, table->inserted_count, table->inserts_ids, err));
    return stage(table, table->changed, table->changed_count, true, err);
}

sluice_status mut_put_staged(mut_job *job, st_edit *edit, const st_row_set *gone, sluice_error *err)
{
    job->write->arms = true;
    if (edit->add_count > 0) {
        PF_TRY(sync_folder(job, edit->table, "fragments", err));
        PF_TRY(sync_folder(job, edit->table, "keys", err));
    }
    return ad_commit_edit(job->write, edit, gone, err);
}

static sluice_status stage_all(table_edit *table, sluice_error *err)
{
    st_row_set *gone = NULL;
    sluice_status status;
    PF_ASSERT(table->job->write->attempt);
    PF_TRY(stage_rows(table, err));
    PF_TRY(st_row_set_new(&gone, err));
    PF_GOTO(status, done, st_row_set_add_many(gone, table->gone, table->gone_count, err));
    status = mut_put_staged(table->job, &table->edit, gone, err);
done:
    st_row_set_free(gone);
    return status;
}

/* ---- a batch ---- */

void mut_order_name(const st_edit_add *add, const st_unique *unique, char ret_name[WK_SPOOL_NAME])
{
    (void)snprintf(ret_name, WK_SPOOL_NAME, "order-%u-%.32s" PF_TRANSIENT, unique ? unique->id + 1 : 0,
                   add->fragment.name + PF_ID_TEXT);
}

static sluice_status write_orders(const table_edit *table, const st_edit_add *add, sluice_error *err)
{
    const st_type_def *def = table->type->def;
    const wk_spool spool = co_attempt_spool(table->job->graph, table->job->write->attempt);
    mut_object *const *objects =
        add == table->edit.adds && table->inserted_count > 0 ? table->inserted : table->changed;
    sluice_status status = SLUICE_OK;
    uint32_t *records = malloc(add->fragment.rows * sizeof *records);
    if (!records)
        return pf_fail_memory(err);
    const bool probes_inserts = def->edge || table->job->text->spool;
    for (uint32_t i = 0; i < def->unique_count + probes_inserts && status == SLUICE_OK; i++) {
        const st_unique *unique = i < def->unique_count ? &def->uniques[i] : NULL;
        char name[WK_SPOOL_NAME];
        for (uint64_t row = 0; row < add->fragment.rows; row++)
            records[row] = unique ? mut_tuple_record(objects[row], unique) : objects[row]->record;
        mut_order_name(add, unique, name);
        status = wk_order_put(&spool, name, records, add->fragment.rows, err);
    }
    free(records);
    return status;
}

sluice_status mut_stage_batch(mut_job *job, mut_type *type, st_edit *edit, sluice_error *err)
{
    table_edit table = {.job = job, .type = type};
    sluice_status status = gather(&table, err);
    if (status == SLUICE_OK)
        status = stage_rows(&table, err);
    for (uint32_t i = 0; i < table.edit.add_count && status == SLUICE_OK; i++)
        status = write_orders(&table, &table.edit.adds[i], err);
    *edit = table.edit;
    table.edit = (st_edit){0};
    free_table_edit(&table);
    return status;
}

/* ---- all tables ---- */

static sluice_status put_attached(table_edit *table, sluice_error *err)
{
    pf_items_sort(table->gone, table->gone_count, sizeof *table->gone, pf_compare_u64);
    if (table->gone_count > 0) {
        table->edit.delete_rows = table->gone;
        table->edit.delete_count = table->gone_count;
        table->gone = NULL;
    }
    return ad_commit_edit(table->job->write, &table->edit, NULL, err);
}

static sluice_status add_edits(mut_job *job, table_edit *tables, uint32_t count, sluice_error *err)
{
    bool fits = !job->write->arms; /* an intent holds no row record */
    const uint64_t wide_bytes = mut_wide_bytes(job, count);
    record_size size = {fits, wide_bytes > 0, .wide_bytes = wide_bytes};
    PF_ASSERT(!fits || !job->write->base->recast || job->write->row_records);
    for (uint32_t i = 0; i < count; i++)
        PF_TRY(gather(&tables[i], err));
    for (uint32_t i = 0; i < count && fits; i++) {
        PF_TRY(attach_all(&tables[i], &size, err));
        fits = size.is_small || size.is_wide;
    }
    if (fits && wide_bytes > 0 && !ad_fits_record(0, size.bytes)) /* a quota never refuses the append itself */
        PF_TRY(pf_allowance_check(PF_CHARGE_LIMITED, size.bytes, err));
    /* A load that creates its branch arms, and a row record has no count of skipped rows. Other records take row blocks too. */
    job->write->delta.in_rows =
        fits && job->write->row_records && !job->write->request->creates && job->write->delta.commit.rejected == 0;
    if (!fits)
        PF_TRY(co_write_need_attempt(job->write, err));
    for (uint32_t i = 0; i < count; i++)
        PF_TRY(fits && (job->write->delta.in_rows || tables[i].is_small) ? put_attached(&tables[i], err)
                                                                         : stage_all(&tables[i], err));
    return SLUICE_OK;
}

static bool has_effect(const mut_type *type)
{
    for (uint32_t i = 0; i < type->object_count; i++)
        if (type->objects[i]->exists != type->objects[i]->existed || type->objects[i]->changed)
            return true;
    return false;
}

sluice_status mut_add_edits(mut_job *job, sluice_error *err)
{
    uint32_t count = 0, used = 0;
    for (mut_type *type = NULL; mut_next_used(job, &type);)
        used++;
    table_edit *tables = NULL;
    PF_TRY(PF_ARENA_NEW(&job->write->arena, tables, used, err));
    job->staged = 0;
    for (mut_type *type = NULL; mut_next_used(job, &type);)
        if (has_effect(type)) {
            PF_ASSERT(count < used);
            tables[count++] = (table_edit){.job = job, .type = type};
        }
    sluice_status status = add_edits(job, tables, count, err);
    for (uint32_t i = 0; i < count; i++)
        free_table_edit(&tables[i]);
    return status;
}
