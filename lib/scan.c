/*
 * Scans as Arrow C streams (store/read/scan_stream.c does the work); a stream holds its snapshot.
 */
#include "lib/handle.h"
#include "platform/event.h"
#include "store/read/extra_scan.h"

/* A stream has no warnings, so this one goes to the log. */
static sluice_status warn_of_extra(sluice_snapshot *snapshot, const st_type_def *type, sluice_error *err)
{
    const char *name = NULL;
    pf_note event;
    if (pf_note_wanted(SLUICE_LEVEL_WARN))
        PF_TRY(st_extra_search(snapshot->snapshot, type, NULL, &name, err));
    if (name) {
        pf_note_begin(&event, SLUICE_LEVEL_WARN, "values-in-extra", "a scan reads values that are in _extra as null");
        pf_note_id(&event, "graph", st_graph_id(snapshot->graph->graph));
        pf_note_send(&event);
    }
    return SLUICE_OK;
}

sluice_status sluice_scan(sluice_snapshot *snapshot, const char *type, const sluice_scan_options *options,
                          struct ArrowArrayStream *ret_stream, sluice_error *err)
{
    return sluice_scan_with(snapshot, type, options, NULL, ret_stream, err);
}

sluice_status sluice_scan_with(sluice_snapshot *snapshot, const char *type, const sluice_scan_options *options,
                               const char *parameters, struct ArrowArrayStream *ret_stream, sluice_error *err)
{
    static const sluice_scan_options defaults;
    const st_type_def *def = NULL;
    PF_TRY(lib_need(ret_stream, "ret_stream", err));
    *ret_stream = (struct ArrowArrayStream){0};
    LIB_ENTER_SNAPSHOT(snapshot, err);
    PF_TRY(lib_need(type, "the type", err));
    PF_TRY(st_snapshot_type(snapshot->snapshot, type, &def, err));
    options = options ? options : &defaults;
    st_stream_options chosen = {.columns = options->columns,
                                .column_count = options->column_count,
                                .where = options->where,
                                .limit = options->limit,
                                .parameters = parameters};
    PF_TRY(warn_of_extra(snapshot, def, err));
    PF_TRY(st_scan_stream(snapshot->snapshot, def, &chosen, ret_stream, err));
    return lib_stream_wrap(snapshot, ret_stream, err);
}
