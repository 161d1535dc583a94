/*
 * Scans as Arrow C streams (store/labels/scan_stream.c does the work); a stream holds its snapshot.
 */
#include "lib/snapshot.h"
#include "platform/event.h"
#include "store/labels/split.h"

/* A stream has no warnings, so this one goes to the log. */
static sluice_status warn_of_omitted(sluice_snapshot *snapshot, st_source *source, sluice_error *err)
{
    pf_note event;
    if (pf_note_wanted(SLUICE_LEVEL_WARN))
        PF_TRY(st_source_describe_as(source, ST_FORM_ARROW, err));
    if (source->omitted) {
        pf_note_begin(&event, SLUICE_LEVEL_WARN, "values-in-extra", "a scan has no column for some values in _extra");
        pf_note_id(&event, "graph", st_graph_id(snapshot->graph->graph));
        pf_note_send(&event);
    }
    return SLUICE_OK;
}

/* `split` may be NULL. */
static sluice_status open_stream(sluice_snapshot *snapshot, const char *type, const st_split *split,
                                 const st_stream_options *options, struct ArrowArrayStream *ret_stream,
                                 sluice_error *err)
{
    st_source *source = NULL;
    if (split)
        PF_TRY(st_split_source_open(snapshot->snapshot, type, &source, err));
    else
        PF_TRY(st_source_open_given(snapshot->snapshot, type, ST_WANT_ANY, &source, err));
    /* sluice_splits warns once for all splits. */
    const sluice_status status = split ? st_split_check(split, source, err) : warn_of_omitted(snapshot, source, err);
    if (status != SLUICE_OK) {
        st_source_close(source);
        return status;
    }
    PF_TRY(st_source_stream(source, split, options, ret_stream, err));
    return lib_stream_wrap(snapshot, ret_stream, err);
}

static sluice_status open_split(sluice_snapshot *given, const char *type, const char *text,
                                const st_stream_options *options, struct ArrowArrayStream *ret_stream,
                                sluice_error *err)
{
    st_split split;
    st_snapshot *inner = NULL;
    sluice_snapshot *own = NULL;
    PF_TRY(st_split_read(st_graph_id(given->graph->graph), text, &split, err));
    if (st_split_is_at(&split, given->snapshot))
        return open_stream(given, type, &split, options, ret_stream, err);
    PF_TRY(st_graph_begin_call(given->graph->graph, given->graph->guard.depth > 1, err));
    PF_TRY(st_split_open(given->graph->graph, &split, &inner, err));
    PF_TRY(lib_snapshot_wrap(given->graph, inner, &own, err));
    sluice_status status = open_stream(own, type, &split, options, ret_stream, err);
    lib_snapshot_release(own); /* the stream holds it */
    return status;
}

sluice_status sluice_scan(sluice_snapshot *snapshot, const char *type, const sluice_scan_options *options,
                          struct ArrowArrayStream *ret_stream, sluice_error *err)
{
    return sluice_scan_split(snapshot, type, NULL, options, NULL, ret_stream, err);
}

sluice_status sluice_scan_with(sluice_snapshot *snapshot, const char *type, const sluice_scan_options *options,
                               const char *parameters, struct ArrowArrayStream *ret_stream, sluice_error *err)
{
    return sluice_scan_split(snapshot, type, NULL, options, parameters, ret_stream, err);
}

sluice_status sluice_scan_split(sluice_snapshot *snapshot, const char *type, const char *split,
                                const sluice_scan_options *options, const char *parameters,
                                struct ArrowArrayStream *ret_stream, sluice_error *err)
{
    static const sluice_scan_options defaults;
    PF_TRY(lib_need(ret_stream, "ret_stream", err));
    *ret_stream = (struct ArrowArrayStream){0};
    LIB_ENTER_SNAPSHOT(snapshot, err);
    PF_TRY(lib_need(type, "the type", err));
    options = options ? options : &defaults;
    const st_stream_options chosen = {.columns = options->columns,
                                      .column_count = options->column_count,
                                      .where = options->where,
                                      .limit = options->limit,
                                      .parameters = parameters};
    return split ? open_split(snapshot, type, split, &chosen, ret_stream, err)
                 : open_stream(snapshot, type, NULL, &chosen, ret_stream, err);
}

sluice_status sluice_splits(sluice_snapshot *snapshot, const char *type, uint32_t count, char **ret_lines,
                            size_t *ret_length, sluice_error *err)
{
    st_source *source = NULL;
    pf_buffer lines = {0};
    PF_TRY(lib_need(ret_lines, "ret_lines", err));
    *ret_lines = NULL;
    if (ret_length)
        *ret_length = 0;
    LIB_ENTER_SNAPSHOT(snapshot, err);
    PF_TRY(lib_need(type, "the type", err));
    PF_TRY(st_split_source_open(snapshot->snapshot, type, &source, err));
    sluice_status status = warn_of_omitted(snapshot, source, err);
    if (status == SLUICE_OK)
        status = st_splits_write(source, count, &lines, err);
    st_source_close(source);
    if (status == SLUICE_OK)
        return lib_give(&lines, ret_lines, ret_length, err);
    pf_buffer_free(&lines);
    return status;
}
