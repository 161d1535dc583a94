/*
 * Scans as Arrow C streams (store/read/scan_stream.c does the work); a stream holds its snapshot.
 */
#include "lib/handle.h"

sluice_status sluice_scan(sluice_snapshot *snapshot, const char *type, const sluice_scan_options *options,
                          struct ArrowArrayStream *ret_stream, sluice_error *err)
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
                                .limit = options->limit};
    PF_TRY(st_scan_stream(snapshot->snapshot, def, &chosen, ret_stream, err));
    return lib_stream_wrap(snapshot, ret_stream, err);
}
