/*
 * Scans as Arrow C streams (snapshot.h): columns and rows chosen, batch by batch.
 *
 * A batch goes on as the scan gives it, and arrays that point into the fragment hold it. Only a batch that exceeds the
 * limit is copied. A result without rows is one empty batch: there are readers that make nothing of none.
 */
#include "store/arrow/c_stream.h"
#include "store/fragment/fragment.h"
#include "store/read/filter.h"
#include "store/read/split.h"
#include "store/schema/nearest.h"
#include <stdlib.h>
#include <string.h>

static char row_id_name[] = "_row_id"; /* never written */

typedef struct scan_stream {
    st_scan *scan;
    bool row_id;
    st_column_spec *layout; /* of the type */
    uint32_t layout_count;
    uint32_t *scanned; /* columns of the layout that are given out */
    uint32_t given;
    st_filter *filter;
    uint64_t left;
    bool begun;                   /* a batch was given */
    st_column_builder **builders; /* of what is given out, at the limit or without rows */
    st_column *columns;           /* the same, of one batch */
    bool *kept;
} scan_stream;

static void close_stream(void *context)
{
    scan_stream *scan = context;
    st_scan_close(scan->scan);
    for (uint32_t i = 0; scan->builders && i < scan->given + scan->row_id; i++)
        st_column_builder_free(scan->builders[i]);
    free(scan->builders);
    free(scan->columns);
    free(scan->kept);
    free(scan->scanned);
    st_filter_free(scan->filter);
    st_type_columns_free(scan->layout, scan->layout_count);
    free(scan);
}

/* ---- what is asked for ---- */

static sluice_status add_column(scan_stream *scan, const st_type_def *type, const char *name, bool first,
                                sluice_error *err)
{
    if (name && strcmp(name, "_row_id") == 0) {
        scan->row_id = true;
        return first ? SLUICE_OK : pf_fail(err, SLUICE_USAGE, "_row_id can be requested only as the first column");
    }
    st_nearest nearest;
    st_nearest_begin(&nearest, name ? name : "");
    for (uint32_t i = 0; name && i < scan->layout_count; i++) {
        st_nearest_offer(&nearest, scan->layout[i].name);
        if (strcmp(scan->layout[i].name, name) != 0)
            continue;
        if (scan->given == scan->layout_count)
            return pf_fail(err, SLUICE_USAGE, "a column is requested twice");
        scan->scanned[scan->given++] = i;
        return SLUICE_OK;
    }
    pf_fail_private(err, SLUICE_USAGE, "an unknown column is requested", "%s has no column \"%s\"", type->name,
                    name ? name : "");
    if (nearest.best)
        pf_hint(err, "did you mean %s?", nearest.best);
    return SLUICE_USAGE;
}

static sluice_status choose(scan_stream *scan, const st_type_def *type, const st_stream_options *options,
                            sluice_error *err)
{
    if (options->columns) {
        for (size_t i = 0; i < options->column_count; i++)
            PF_TRY(add_column(scan, type, options->columns[i], i == 0, err));
        return SLUICE_OK;
    }
    scan->row_id = !type->edge && type->key_count == 0;
    for (; scan->given < scan->layout_count; scan->given++)
        scan->scanned[scan->given] = scan->given;
    return SLUICE_OK;
}

/* ---- batches ---- */

static sluice_status make_builders(scan_stream *scan, const st_column_spec *specs, sluice_error *err)
{
    uint32_t count = scan->given + scan->row_id;
    scan->builders = calloc((size_t)count + 1, sizeof(st_column_builder *));
    if (!scan->builders)
        return pf_fail_memory(err);
    for (uint32_t i = 0; i < count; i++)
        PF_TRY(st_column_builder_new(&specs[i], &scan->builders[i], err));
    return SLUICE_OK;
}

static sluice_status truncate_batch(scan_stream *scan, uint64_t rows, sluice_error *err)
{
    for (uint32_t i = 0; i < scan->given + scan->row_id; i++) {
        PF_TRY(st_append_slice(scan->builders[i], &scan->columns[i], 0, rows, err));
        st_builder_view(scan->builders[i], &scan->columns[i]);
        scan->kept[i] = false;
    }
    return SLUICE_OK;
}

static void hold_fragment(void *fragment)
{
    st_fragment_hold(fragment);
}

static void let_fragment_go(void *fragment)
{
    st_fragment_close(fragment);
}

static sluice_status next_batch(void *context, st_c_batch *ret_batch, sluice_error *err)
{
    scan_stream *scan = context;
    const st_batch *batch = NULL;
    *ret_batch = (st_c_batch){0};
    if (scan->left > 0)
        PF_TRY(st_scan_next(scan->scan, &batch, err));
    if (batch) {
        const uint64_t rows = batch->rows < scan->left ? batch->rows : scan->left;
        if (scan->row_id)
            scan->columns[0] = (st_column){.type = ST_ROW_ID, .length = batch->rows, .values = batch->row_ids};
        for (uint32_t i = 0; i < scan->given; i++) {
            scan->columns[i + scan->row_id] = batch->columns[i];
            scan->kept[i + scan->row_id] = batch->borrowed[i];
        }
        if (rows < batch->rows)
            PF_TRY(truncate_batch(scan, rows, err));
        *ret_batch = (st_c_batch){.rows = rows,
                                  .columns = scan->columns,
                                  .kept = scan->kept,
                                  .keeper = batch->source,
                                  .hold = hold_fragment,
                                  .let_go = let_fragment_go};
        scan->left -= rows;
        scan->begun = true;
        return SLUICE_OK;
    }
    if (scan->begun)
        return SLUICE_OK;
    for (uint32_t i = 0; i < scan->given + scan->row_id; i++)
        st_builder_view(scan->builders[i], &scan->columns[i]);
    *ret_batch = (st_c_batch){.columns = scan->columns};
    scan->begun = true;
    return SLUICE_OK;
}

static sluice_status open_stream(scan_stream *scan, st_snapshot *snapshot, const st_type_def *type,
                                 const st_stream_options *options, sluice_error *err)
{
    PF_TRY(st_type_columns(st_snapshot_view(snapshot)->schema, type, &scan->layout, &scan->layout_count, err));
    size_t room = (size_t)scan->layout_count + 2;
    scan->scanned = calloc(room, sizeof *scan->scanned);
    scan->columns = calloc(room, sizeof *scan->columns);
    scan->kept = calloc(room, sizeof *scan->kept);
    if (!scan->scanned || !scan->columns || !scan->kept)
        return pf_fail_memory(err);
    PF_TRY(choose(scan, type, options, err));
    if (options->where)
        PF_TRY(st_filter_parse_with(options->where, options->parameters, scan->layout, scan->layout_count,
                                    &scan->filter, err));
    PF_TRY(st_scan_open_kept(snapshot, type, scan->scanned, scan->given, scan->row_id, &scan->scan, err));
    return st_scan_narrow(scan->scan, scan->filter, err);
}

sluice_status st_scan_stream(st_snapshot *snapshot, const st_type_def *type, const st_stream_options *options,
                             struct ArrowArrayStream *ret_stream, sluice_error *err)
{
    return st_scan_stream_split(snapshot, type, NULL, options, ret_stream, err);
}

sluice_status st_scan_stream_split(st_snapshot *snapshot, const st_type_def *type, const st_split *split,
                                   const st_stream_options *options, struct ArrowArrayStream *ret_stream,
                                   sluice_error *err)
{
    static const st_stream_options defaults;
    scan_stream *scan = calloc(1, sizeof *scan);
    st_c_batches batches = {.context = scan, .next = next_batch, .close = close_stream};
    st_column_spec *specs = NULL;
    sluice_status status;

    ret_stream->release = NULL;
    options = options ? options : &defaults;
    if (!scan)
        return pf_fail_memory(err);
    *scan = (scan_stream){.left = options->limit ? options->limit : UINT64_MAX};
    PF_GOTO(status, failed, open_stream(scan, snapshot, type, options, err));
    if (split)
        st_scan_only_split(scan->scan, split);
    specs = calloc((size_t)scan->layout_count + 2, sizeof *specs);
    if (!specs) {
        status = pf_fail_memory(err);
        goto failed;
    }
    specs[0] = (st_column_spec){.name = row_id_name, .type = ST_ROW_ID};
    for (uint32_t i = 0; i < scan->given; i++)
        specs[i + scan->row_id] = scan->layout[scan->scanned[i]];
    PF_GOTO(status, failed, make_builders(scan, specs, err));
    /* closes the batches if it fails */
    status = st_c_stream_make(specs, scan->given + scan->row_id, &batches, ret_stream, err);
    free(specs);
    return status;
failed:
    free(specs);
    close_stream(scan);
    return status;
}
