/*
 * Scans and counts of a source (source.h), part by part. Where the stored columns are the source's, the batches are those
 * of the part's scan.
 */
#include "store/labels/source_impl.h"
#include "store/labels/split.h"

struct st_source_scan {
    st_source *source;
    st_reading reading;
    uint32_t next, end; /* of the parts */
    st_scan *scan;      /* of the current part, or NULL */
    st_projection projection;
    PF_ARRAY(uint32_t) scanned; /* columns of its layout */
    const st_column **stored;
    bool *borrowed;
    st_batch batch;
};

/* ---- fragments ---- */

sluice_status st_source_fragments(st_source *source, uint32_t *ret_count, sluice_error *err)
{
    uint32_t *starts = source->state->starts;
    if (!starts)
        PF_TRY(PF_ARENA_NEW(&source->arena, starts, source->part_count + 1, err));
    for (uint32_t i = 0; i < source->part_count && !source->state->starts; i++) {
        st_table_reader *reader = NULL;
        PF_TRY(st_table_reader_get(source->snapshot, source->parts[i].type->table, &reader, err));
        starts[i + 1] = starts[i] + st_table_reader_fragments(reader);
    }
    source->state->starts = starts;
    *ret_count = starts[source->part_count];
    return SLUICE_OK;
}

static uint32_t part_with(const st_source *source, uint32_t fragment)
{
    PF_ASSERT(fragment < source->state->starts[source->part_count]);
    return (uint32_t)pf_items_lower_bound(source->state->starts + 1, source->part_count, sizeof fragment,
                                          &(uint32_t){fragment + 1}, pf_compare_u32);
}

sluice_status st_source_fragment(st_source *source, uint32_t number, const st_table_list **ret_list,
                                 uint32_t *ret_index, sluice_error *err)
{
    const uint32_t part = part_with(source, number);
    st_table_reader *reader = NULL;
    PF_TRY(st_table_reader_get(source->snapshot, source->parts[part].type->table, &reader, err));
    *ret_list = st_table_reader_list(reader);
    *ret_index = number - source->state->starts[part];
    return SLUICE_OK;
}

/* ---- scans ---- */

static sluice_status choose_stored(st_source_scan *scan, const st_type_def *type, sluice_error *err)
{
    const st_projection *projection = &scan->projection;
    st_projection_free(&scan->projection);
    PF_TRY(st_projection_begin(scan->source, type, scan->reading.columns, scan->reading.count, &scan->projection, err));
    scan->scanned.count = 0;
    PF_TRY(PF_ARRAY_RESERVE(&scan->scanned, projection->count + 1, err));
    for (uint32_t i = 0; i < projection->count; i++)
        if (projection->columns[i].at >= 0)
            scan->scanned.items[scan->scanned.count++] = (uint32_t)projection->columns[i].at;
    if (projection->extra >= 0)
        scan->scanned.items[scan->scanned.count++] = (uint32_t)projection->extra;
    if (projection->stored)
        return SLUICE_OK;
    PF_TRY(PF_RESIZE(scan->batch.columns, projection->count, err));
    PF_TRY(PF_RESIZE(scan->borrowed, projection->count, err));
    return PF_RESIZE(scan->stored, st_layout_width(type) + 1, err);
}

static sluice_status open_stored(st_source_scan *scan, uint32_t part, const st_filter *filter, sluice_error *err)
{
    const st_reading *how = &scan->reading;
    st_snapshot *snapshot = scan->source->snapshot;
    const st_type_def *type = scan->source->parts[part].type;
    const uint32_t *columns = scan->scanned.items, count = (uint32_t)scan->scanned.count;
    uint32_t first = 0, end = 0;
    if (how->ranged) {
        const uint32_t *start = &scan->source->state->starts[part];
        first = how->first > start[0] ? how->first - start[0] : 0;
        end = (how->end < start[1] ? how->end : start[1]) - start[0];
    }
    if (how->mode == ST_READ_DETACHED)
        return st_scan_open_detached(snapshot, type, columns, count, first, how->row_ids, filter, &scan->scan, err);
    PF_TRY(how->mode == ST_READ_KEPT ? st_scan_open_kept(snapshot, type, columns, count, true, &scan->scan, err)
           : first < end             ? st_scan_open_fragment(snapshot, type, columns, count, first, &scan->scan, err)
                                     : st_scan_open(snapshot, type, columns, count, &scan->scan, err));
    if (!how->row_ids)
        st_scan_skip_row_ids(scan->scan);
    if (how->ranged)
        st_scan_only_range(scan->scan, first, end);
    if (how->slice)
        st_scan_only_slice(scan->scan, *how->slice);
    return st_scan_narrow(scan->scan, filter, err);
}

static sluice_status next_part(st_source_scan *scan, sluice_error *err)
{
    const st_part *part = &scan->source->parts[scan->next];
    const st_filter *filter = NULL;
    st_scan_close(scan->scan);
    scan->scan = NULL;
    PF_TRY(st_source_filter(scan->source, scan->reading.where, part, &filter, err));
    PF_TRY(choose_stored(scan, part->type, err));
    PF_TRY(open_stored(scan, scan->next++, filter, err));
    st_scan_watch(scan->scan, scan->reading.watch);
    return SLUICE_OK;
}

void st_source_scan_close(st_source_scan *scan)
{
    if (!scan)
        return;
    st_scan_close(scan->scan);
    st_projection_free(&scan->projection);
    free(scan->scanned.items);
    free(scan->stored);
    free(scan->borrowed);
    free(scan->batch.columns);
    free(scan);
}

sluice_status st_source_scan_open(st_source *source, const st_reading *reading, st_source_scan **ret_scan,
                                  sluice_error *err)
{
    st_source_scan *scan = NULL;
    PF_ASSERT(reading->mode != ST_READ_DETACHED || (reading->ranged && reading->end == reading->first + 1));
    if (reading->ranged)
        PF_TRY(st_source_fragments(source, &(uint32_t){0}, err));
    PF_TRY(PF_NEW(scan, 1, err));
    *scan = (st_source_scan){source, *reading, .end = reading->ranged ? 0 : source->part_count};
    if (reading->ranged && reading->first < reading->end) {
        scan->next = part_with(source, reading->first);
        scan->end = part_with(source, reading->end - 1) + 1;
    }
    const sluice_status status = scan->next < scan->end ? next_part(scan, err) : SLUICE_OK;
    if (status == SLUICE_OK)
        *ret_scan = scan;
    else
        st_source_scan_close(scan);
    return status;
}

static sluice_status project_batch(st_source_scan *scan, const st_batch **batch, sluice_error *err)
{
    const st_batch *from = *batch;
    st_column *columns = scan->batch.columns;
    if (!from || scan->projection.stored)
        return SLUICE_OK;
    for (size_t i = 0; i < scan->scanned.count; i++)
        scan->stored[scan->scanned.items[i]] = &from->columns[i];
    PF_TRY(st_project(&scan->projection, scan->stored, 0, from->rows, NULL, columns, err));
    for (uint32_t i = 0; i < scan->projection.count; i++) {
        const st_projected *own = &scan->projection.columns[i];
        scan->borrowed[i] = own->at >= 0 && !own->target && from->borrowed[scan->stored[own->at] - from->columns];
    }
    scan->batch = *from;
    scan->batch.columns = columns;
    scan->batch.column_count = scan->projection.count;
    scan->batch.borrowed = scan->borrowed;
    *batch = &scan->batch;
    return SLUICE_OK;
}

sluice_status st_source_scan_next(st_source_scan *scan, const st_batch **ret_batch, sluice_error *err)
{
    for (*ret_batch = NULL;;) {
        if (scan->scan)
            PF_TRY(st_scan_next(scan->scan, ret_batch, err));
        if (*ret_batch || scan->next == scan->end)
            return project_batch(scan, ret_batch, err);
        PF_TRY(next_part(scan, err));
    }
}

sluice_status st_source_scan_retry(st_source_scan *scan, const st_batch **ret_batch, sluice_error *err)
{
    PF_TRY(st_scan_retry_detached(scan->scan, ret_batch, err));
    return project_batch(scan, ret_batch, err);
}

sluice_status st_part_scan(st_source *source, const st_part *part, const uint32_t *columns, uint32_t count,
                           st_scan **ret_scan, sluice_error *err)
{
    const st_filter *filter = NULL;
    PF_TRY(st_source_filter(source, NULL, part, &filter, err));
    PF_TRY(st_scan_open_kept(source->snapshot, part->type, columns, count, false, ret_scan, err));
    return st_scan_narrow(*ret_scan, filter, err);
}

/* ---- counts ---- */

sluice_status st_source_count_part(st_source *source, const st_part *part, uint64_t *ret_rows, sluice_error *err)
{
    st_scan *scan = NULL;
    const st_batch *batch = NULL;
    PF_TRY(st_snapshot_count(source->snapshot, part->type, ret_rows, err));
    if (part->whole || *ret_rows == 0)
        return SLUICE_OK;
    *ret_rows = 0;
    sluice_status status = st_part_scan(source, part, &(uint32_t){0}, 0, &scan, err);
    while (status == SLUICE_OK && (status = st_scan_next(scan, &batch, err)) == SLUICE_OK && batch)
        *ret_rows += batch->rows;
    st_scan_close(scan);
    return status;
}

sluice_status st_source_count(st_source *source, uint64_t *ret_rows, sluice_error *err)
{
    *ret_rows = 0;
    for (uint32_t i = 0; i < source->part_count; i++) {
        uint64_t rows = 0;
        PF_TRY(st_source_count_part(source, &source->parts[i], &rows, err));
        *ret_rows += rows;
    }
    return SLUICE_OK;
}
