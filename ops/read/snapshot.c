/*
 * snapshot: what the library's snapshot handles offer, for a client that cannot hold one.
 */
#include "ops/operation.h"
#include "store/labels/source.h"
#include "store/read/place.h"

static const op_field fields[] = {
    OP_SNAPSHOT_FIELDS,
    {"types-of", 0, OP_TEXT, "LABEL", "also report what this name means, and the types that may hold its rows", 0},
    {0},
};

static sluice_status put_types(st_snapshot *snapshot, const char *name, st_json *json, sluice_error *err)
{
    st_source *source = NULL;
    sluice_status status = SLUICE_OK;

    PF_TRY(st_source_open_given(snapshot, name, ST_WANT_ANY, &source, err));
    op_put_text(json, "name", source->name);
    op_put_array(json, "types");
    for (uint32_t i = 0; i < source->part_count; i++) {
        uint64_t rows = 0;
        PF_GOTO(status, done, st_snapshot_count(snapshot, source->parts[i].type, &rows, err));
        if (rows > 0)
            st_json_text(json, source->parts[i].type->name);
    }
    st_json_array_end(json);
done:
    st_source_close(source);
    return status;
}

/* A client asks again by the commit's id, which only the branch in a place such as draft~1 may have. */
static sluice_status put_origin(op_call *call, st_json *json, sluice_error *err)
{
    st_origin origin;
    if (!op_given(call, "at") || !st_place_is_relative(op_text(call, "at"), origin.text))
        return SLUICE_OK;
    PF_TRY(st_place_find_origin(call->graph, op_text(call, "at"), &origin, err));
    if (origin.kind == ST_ORIGIN_BRANCH)
        op_put_text(json, "branch", origin.text);
    return SLUICE_OK;
}

static sluice_status run_snapshot(op_call *call, sluice_error *err)
{
    PF_TRY(op_pin(call, err));
    const st_view *view = st_snapshot_view(call->snapshot);
    st_json *json = op_begin(call);
    op_put_id(json, "commit", &view->head);
    op_put_number(json, "generation", view->generation);
    op_put_number(json, "index", view->index);
    op_put_time(call, view->head_time_us);
    PF_TRY(put_origin(call, json, err));
    if (op_given(call, "types-of"))
        PF_TRY(put_types(call->snapshot, op_text(call, "types-of"), json, err));
    return op_end(call, err);
}

const op_def op_snapshot_def = {.name = "snapshot", .traits = OP_SHORT, .fields = fields, .run = run_snapshot};
