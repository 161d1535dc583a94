/*
 * Reads the intact rows of one fragment, for salvage (salvage.h).
 *
 * A scan reads up to the first batch that fails, and another one starts after that batch. So damage in a fragment costs only the
 * batches that it touches.
 *
 * A damaged key directory is first rebuilt from the nodes (salvage_keys.h). If that is impossible, one damaged batch of it fails
 * nearly every batch of a coded fragment, but concerns few of their rows. Such a batch is therefore read again: its coded
 * endpoints row by row, and its other columns by a scan. Only the edges with a lost key are dropped.
 */
#include "platform/array.h"
#include "store/fragment/cells.h"
#include "store/read/reader.h"
#include "store/read/scan_slice.h"
#include "store/verify/salvage_files.h"
#include "store/verify/salvage_keys.h"
#include <stdio.h>

typedef struct fragment_rescue {
    st_salvage *salvage;
    const st_type_def *type;
    uint32_t number; /* in the table's list */
    const st_row_set *dead;
    st_salvage_batch_fn *each;
    void *context;
    st_fragment *file;
    bool *lost_keys[2];    /* for each batch of an endpoint's directory; NULL: it was not read */
    uint32_t batch;        /* where the next scan starts */
    uint64_t position;     /* of that batch */
    uint64_t rescued;      /* rows */
    sluice_error damage;   /* the first that was found */
    sluice_status refusal; /* of `each`, which is never damage */
} fragment_rescue;

/* Notes damage, and returns any other failure. */
static sluice_status note_failure(fragment_rescue *rescue, sluice_status status, const sluice_error *found,
                                  sluice_error *err)
{
    if (status == SLUICE_OK)
        return SLUICE_OK;
    if (st_salvage_is_damage(status) && rescue->refusal == SLUICE_OK) {
        if (rescue->damage.code == SLUICE_OK)
            rescue->damage = *found;
        return SLUICE_OK;
    }
    if (err)
        *err = *found;
    return status;
}

static sluice_status deliver(fragment_rescue *rescue, const st_column_spec *specs, const st_batch *rows,
                             sluice_error *err)
{
    rescue->rescued += rows->rows;
    rescue->refusal = rescue->each(rescue->context, specs, rows->column_count, rows, err);
    return rescue->refusal;
}

/* From the current batch on. `columns` as for st_scan_open. */
static sluice_status open_scan(const fragment_rescue *rescue, const uint32_t *columns, uint32_t count,
                               st_scan **ret_scan, sluice_error *err)
{
    const uint64_t start = (uint64_t)rescue->number << 32;

    PF_TRY(
        st_scan_open_fragment(rescue->salvage->snapshot, rescue->type, columns, count, rescue->number, ret_scan, err));
    st_scan_only_slice(*ret_scan, (st_slice){.first = start + rescue->position, .end = start + (UINT64_C(1) << 32)});
    return SLUICE_OK;
}

/* ---- a batch with lost keys ---- */

typedef struct batch_rescue {
    st_column_spec *specs; /* the type's layout */
    uint32_t count;
    st_column_builder **builders;
    st_column *views;
    bool is_coded[2];
    uint64_t *ranks[2];
    uint8_t *keep; /* for each live row: 1 if its keys are intact */
    uint64_t kept;
} batch_rescue;

/* Tries each batch of an endpoint's directory once. If the directory cannot be opened, all of its keys are lost. */
static sluice_status find_lost_keys(fragment_rescue *rescue, uint32_t end, sluice_error *err)
{
    pf_volume *volume = st_graph_volume(rescue->salvage->graph);
    const st_directory_ref *ref = &st_fragment_codings(rescue->file)->ends[end].directory;
    const uint64_t batches = (ref->keys + ST_DIRECTORY_BATCH - 1) / ST_DIRECTORY_BATCH;
    st_key_directory *directory = NULL;
    sluice_error found = {0};

    PF_TRY(PF_NEW(rescue->lost_keys[end], batches, err));
    sluice_status status = st_directory_open(volume, rescue->type->table, ref, ST_FETCH_WHOLE, &directory, &found);
    status = note_failure(rescue, status, &found, err);
    for (uint64_t i = 0; i < batches && status == SLUICE_OK; i++) {
        const uint64_t rank = i * ST_DIRECTORY_BATCH;
        if (directory)
            status = st_directory_load(directory, volume, rank, rank + 1, &found);
        rescue->lost_keys[end][i] = !directory || status != SLUICE_OK;
        status = note_failure(rescue, status, &found, err);
    }
    st_directory_close(directory);
    return status;
}

static bool has_lost_key(const fragment_rescue *rescue, const batch_rescue *batch, uint64_t row)
{
    for (uint32_t end = 0; end < 2; end++)
        if (batch->is_coded[end] && rescue->lost_keys[end][batch->ranks[end][row] / ST_DIRECTORY_BATCH])
            return true;
    return false;
}

/* Decides which rows are kept, and appends their coded endpoints. */
static sluice_status read_coded_endpoints(const fragment_rescue *rescue, batch_rescue *batch, sluice_error *err)
{
    const uint64_t rows = st_fragment_batch_rows(rescue->file, rescue->batch);

    PF_TRY(PF_NEW(batch->keep, rows, err));
    for (uint64_t row = 0, live = 0; row < rows; row++) {
        if (st_row_set_contains(rescue->dead, rescue->position + row))
            continue;
        const bool is_kept = !has_lost_key(rescue, batch, row);
        batch->keep[live++] = is_kept;
        batch->kept += is_kept;
        for (uint32_t end = 0; end < 2 && is_kept; end++) {
            st_cell_room room;
            st_column keys;
            if (!batch->is_coded[end])
                continue;
            room.used = 0;
            PF_TRY(st_fragment_cell_in(rescue->file, rescue->batch, end, row, &room, &keys, err));
            PF_TRY(st_append_from(batch->builders[end], &keys, row, err));
        }
    }
    return SLUICE_OK;
}

/* Appends the kept rows of all other columns. A coded fragment is not thin, so the scan gives its batch in one piece. */
static sluice_status read_other_columns(const fragment_rescue *rescue, batch_rescue *batch, sluice_error *err)
{
    uint32_t *columns = NULL, count = 0;
    st_scan *scan = NULL;
    const st_batch *rows = NULL;
    sluice_status status;

    PF_TRY(PF_NEW(columns, batch->count, err));
    for (uint32_t i = 0; i < batch->count; i++)
        if (i >= 2 || !batch->is_coded[i])
            columns[count++] = i;
    PF_GOTO(status, done, open_scan(rescue, columns, count, &scan, err));
    PF_GOTO(status, done, st_scan_next(scan, &rows, err));
    PF_ALWAYS(rows && rows->rows >= batch->kept);
    for (uint32_t i = 0; i < count; i++)
        PF_GOTO(status, done,
                st_append_masked(batch->builders[columns[i]], &rows->columns[i], batch->keep, batch->kept, err));
done:
    st_scan_close(scan);
    free(columns);
    return status;
}

static sluice_status read_intact_edges(fragment_rescue *rescue, batch_rescue *batch, sluice_error *err)
{
    for (uint32_t end = 0; end < 2; end++) {
        PF_TRY(PF_NEW(batch->ranks[end], st_fragment_batch_rows(rescue->file, rescue->batch), err));
        PF_TRY(st_fragment_ranks(rescue->file, rescue->batch, end, batch->ranks[end], &batch->is_coded[end], err));
        if (batch->is_coded[end] && !rescue->lost_keys[end])
            PF_TRY(find_lost_keys(rescue, end, err));
    }
    if (!batch->is_coded[0] && !batch->is_coded[1])
        return SLUICE_OK;
    const st_schema *schema = st_snapshot_view(rescue->salvage->snapshot)->schema;
    PF_TRY(st_type_columns(schema, rescue->type, &batch->specs, &batch->count, err));
    PF_TRY(PF_NEW(batch->builders, batch->count, err));
    PF_TRY(PF_NEW(batch->views, batch->count, err));
    for (uint32_t i = 0; i < batch->count; i++)
        PF_TRY(st_column_builder_new(&batch->specs[i], &batch->builders[i], err));
    PF_TRY(read_coded_endpoints(rescue, batch, err));
    if (batch->kept == 0)
        return SLUICE_OK;
    PF_TRY(read_other_columns(rescue, batch, err));
    for (uint32_t i = 0; i < batch->count; i++)
        st_builder_view(batch->builders[i], &batch->views[i]);
    const st_batch rows = {.rows = batch->kept, .columns = batch->views, .column_count = batch->count};
    return deliver(rescue, batch->specs, &rows, err);
}

/* Delivers the edges of the current batch whose keys are intact, if it has coded endpoints. */
static sluice_status rescue_edges(fragment_rescue *rescue, sluice_error *err)
{
    batch_rescue batch = {0};
    const sluice_status status = read_intact_edges(rescue, &batch, err);

    for (uint32_t i = 0; batch.builders && i < batch.count; i++)
        st_column_builder_free(batch.builders[i]);
    free(batch.builders);
    free(batch.views);
    free(batch.ranks[0]);
    free(batch.ranks[1]);
    free(batch.keep);
    st_type_columns_free(batch.specs, batch.count);
    return status;
}

/* ---- the fragment ---- */

/* Delivers the rows from the current batch on, until the end or a failure. */
static sluice_status scan_rows(fragment_rescue *rescue, sluice_error *err)
{
    st_scan *scan = NULL;
    const st_batch *rows = NULL;
    sluice_status status;

    PF_TRY(open_scan(rescue, NULL, 0, &scan, err));
    while ((status = st_scan_next(scan, &rows, err)) == SLUICE_OK && rows)
        PF_GOTO(status, done, deliver(rescue, st_scan_specs(scan, &(uint32_t){0}), rows, err));
done:
    st_scan_close(scan);
    return status;
}

static bool has_batch(const fragment_rescue *rescue)
{
    return rescue->batch < st_fragment_batches(rescue->file);
}

static void leave_batch(fragment_rescue *rescue)
{
    rescue->position += st_fragment_batch_rows(rescue->file, rescue->batch++);
}

/* Leaves the batches whose live rows are all among the next `delivered` ones. */
static void leave_delivered_batches(fragment_rescue *rescue, uint64_t delivered)
{
    for (; has_batch(rescue); leave_batch(rescue)) {
        const uint64_t rows = st_fragment_batch_rows(rescue->file, rescue->batch);
        const uint64_t live = rows - st_row_set_count_range(rescue->dead, rescue->position, rows);
        if (live > delivered)
            return;
        delivered -= live;
    }
}

static sluice_status rescue_batches(fragment_rescue *rescue, const st_fragment_info *info, sluice_error *err)
{
    pf_volume *volume = st_graph_volume(rescue->salvage->graph);
    sluice_error found = {0};

    PF_TRY(
        note_failure(rescue, st_fragment_open(volume, rescue->type->table, info, &rescue->file, &found), &found, err));
    if (rescue->file && rescue->type->edge)
        PF_TRY(st_salvage_directories(rescue->salvage, rescue->type, st_fragment_codings(rescue->file), err));
    while (rescue->file && has_batch(rescue)) {
        const uint64_t before = rescue->rescued;
        PF_TRY(note_failure(rescue, scan_rows(rescue, &found), &found, err));
        leave_delivered_batches(rescue, rescue->rescued - before);
        if (!has_batch(rescue))
            break;
        if (rescue->type->edge)
            PF_TRY(note_failure(rescue, rescue_edges(rescue, &found), &found, err));
        leave_batch(rescue);
    }
    return SLUICE_OK;
}

sluice_status st_salvage_fragment(st_salvage *salvage, const st_type_def *type, uint32_t fragment,
                                  st_salvage_batch_fn *batch, void *context, sluice_error *err)
{
    fragment_rescue rescue = {salvage, type, fragment, .each = batch, .context = context};
    st_table_reader *reader = NULL;
    char object[200];

    PF_TRY(st_table_reader_get(salvage->snapshot, type->table, &reader, err));
    const st_fragment_info *info = &reader->list.fragments[fragment].fragment;
    const uint64_t live = info->rows - reader->list.dead_count[fragment];
    if (live == 0)
        return SLUICE_OK;
    rescue.dead = reader->list.dead[fragment];
    const sluice_status status = rescue_batches(&rescue, info, err);
    st_fragment_close(rescue.file);
    free(rescue.lost_keys[0]);
    free(rescue.lost_keys[1]);
    if (status != SLUICE_OK || rescue.rescued >= live)
        return status;
    (void)snprintf(object, sizeof object, "tables/%llu/fragments/%s", (unsigned long long)type->table, info->name);
    return st_salvage_lose(salvage, object, err, "%llu of its %llu rows (%s)",
                           (unsigned long long)(live - rescue.rescued), (unsigned long long)live,
                           rescue.damage.message);
}
