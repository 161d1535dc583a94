/*
 * Scans as Arrow C streams (snapshot.h): columns and rows chosen, batch by batch.
 *
 * A batch goes on as the scan gives it, and arrays that point into the fragment hold it. Only a batch that exceeds the
 * limit is copied. A result without rows is one empty batch: there are readers that make nothing of none.
 */
#include "store/arrow/c_stream.h"
#include "store/fragment/fragment.h"
#include "store/fragment/unpacked.h"
#include "store/labels/split.h"
#include "store/read/filter.h"
#include <stdlib.h>
#include <string.h>

static char row_id_name[] = "_row_id"; /* never written */

typedef struct scan_stream {
    st_source *source;
    st_source_scan *scan;
    bool row_id;
    uint32_t *scanned; /* columns of the source that are given out */
    uint32_t given;
    uint64_t left;
    bool begun;                   /* a batch was given */
    st_column_builder **builders; /* of what is given out, at the limit or without rows */
    st_column *columns;           /* the same, of one batch */
    bool *kept;
} scan_stream;

static void close_stream(void *context)
{
    scan_stream *scan = context;
    st_source_scan_close(scan->scan);
    for (uint32_t i = 0; scan->builders && i < scan->given + scan->row_id; i++)
        st_column_builder_free(scan->builders[i]);
    free(scan->builders);
    free(scan->columns);
    free(scan->kept);
    free(scan->scanned);
    st_source_close(scan->source);
    free(scan);
}

/* ---- what is asked for ---- */

static sluice_status add_column(scan_stream *scan, const char *name, bool first, sluice_error *err)
{
    if (name && strcmp(name, "_row_id") == 0) {
        scan->row_id = true;
        return first ? SLUICE_OK : pf_fail(err, SLUICE_USAGE, "_row_id can be requested only as the first column");
    }
    PF_TRY(st_source_column(scan->source, name ? name : "", name ? strlen(name) : 0, &scan->scanned[scan->given], err));
    return scan->given++ < scan->source->count ? SLUICE_OK : pf_fail(err, SLUICE_USAGE, "a column is requested twice");
}

static sluice_status choose(scan_stream *scan, const st_stream_options *options, sluice_error *err)
{
    if (options->columns) {
        for (size_t i = 0; i < options->column_count; i++)
            PF_TRY(add_column(scan, options->columns[i], i == 0, err));
        return SLUICE_OK;
    }
    scan->row_id = scan->source->row_ids;
    for (; scan->given < scan->source->shown_count; scan->given++)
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

static void hold_lease(void *lease)
{
    st_lease_hold(lease);
}

static void release_lease(void *lease)
{
    st_lease_release(lease);
}

static sluice_status next_batch(void *context, st_c_batch *ret_batch, sluice_error *err)
{
    scan_stream *scan = context;
    const st_batch *batch = NULL;
    *ret_batch = (st_c_batch){0};
    if (scan->left > 0)
        PF_TRY(st_source_scan_next(scan->scan, &batch, err));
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
        st_lease *lease = NULL;
        if (batch->source)
            PF_TRY(st_fragment_lease(batch->source, &lease, err));
        *ret_batch = (st_c_batch){.rows = rows,
                                  .columns = scan->columns,
                                  .kept = scan->kept,
                                  .keeper = lease,
                                  .hold = hold_lease,
                                  .let_go = release_lease};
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

static sluice_status open_stream(scan_stream *scan, const st_split *split, const st_stream_options *options,
                                 sluice_error *err)
{
    PF_TRY(st_source_describe_as(scan->source, ST_FORM_ARROW, err));
    size_t room = (size_t)scan->source->count + 2;
    scan->scanned = calloc(room, sizeof *scan->scanned);
    scan->columns = calloc(room, sizeof *scan->columns);
    scan->kept = calloc(room, sizeof *scan->kept);
    if (!scan->scanned || !scan->columns || !scan->kept)
        return pf_fail_memory(err);
    PF_TRY(choose(scan, options, err));
    st_reading reading = {scan->scanned,
                          scan->given,
                          scan->row_id,
                          .mode = ST_READ_KEPT,
                          .ranged = split != NULL,
                          .first = split ? split->first : 0,
                          .end = split ? split->end : 0};
    PF_TRY(st_source_where(scan->source, options->where, options->parameters, &reading.where, err));
    return st_source_scan_open(scan->source, &reading, &scan->scan, err);
}

sluice_status st_scan_stream(st_snapshot *snapshot, const st_type_def *type, const st_stream_options *options,
                             struct ArrowArrayStream *ret_stream, sluice_error *err)
{
    st_source *source = NULL;
    ret_stream->release = NULL;
    PF_TRY(st_source_open(snapshot, type->name, ST_WANT_ANY, &source, err));
    return st_source_stream(source, NULL, options, ret_stream, err);
}

sluice_status st_source_stream(st_source *source, const st_split *split, const st_stream_options *options,
                               struct ArrowArrayStream *ret_stream, sluice_error *err)
{
    static const st_stream_options defaults;
    scan_stream *scan = calloc(1, sizeof *scan);
    st_c_batches batches = {.context = scan, .next = next_batch, .close = close_stream};
    st_column_spec *specs = NULL;
    sluice_status status;

    ret_stream->release = NULL;
    options = options ? options : &defaults;
    if (!scan) {
        st_source_close(source);
        return pf_fail_memory(err);
    }
    *scan = (scan_stream){.source = source, .left = options->limit ? options->limit : UINT64_MAX};
    PF_GOTO(status, failed, open_stream(scan, split, options, err));
    specs = calloc((size_t)scan->source->count + 2, sizeof *specs);
    if (!specs) {
        status = pf_fail_memory(err);
        goto failed;
    }
    specs[0] = (st_column_spec){.name = row_id_name, .type = ST_ROW_ID};
    for (uint32_t i = 0; i < scan->given; i++)
        specs[i + scan->row_id] = source->specs[scan->scanned[i]];
    PF_GOTO(status, failed, make_builders(scan, specs, err));
    /* closes the batches if it fails */
    status = st_c_stream_make(specs, scan->given + scan->row_id, &batches, ret_stream, err);
    free(specs);
    return status;
failed:
    free(specs);
    (void)st_source_hint_at_label(source, status, err);
    close_stream(scan);
    return status;
}
