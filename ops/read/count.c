/*
 * count: the number of rows of one type or label, or of each type.
 */
#include "ops/operation.h"
#include "store/labels/source.h"

static const op_field fields[] = {OP_TYPE_FIELD(0), OP_SNAPSHOT_FIELDS, {0}};

static sluice_status count_source(op_call *call, sluice_error *err)
{
    st_source *source = NULL;
    uint64_t rows = 0;
    sluice_status status;
    PF_TRY(st_source_open_given(call->snapshot, op_text(call, "type"), ST_WANT_ANY, &source, err));
    PF_GOTO(status, done, st_source_count(source, &rows, err));
    op_put_number(op_begin(call), op_text(call, "type"), rows);
    status = op_end(call, err);
done:
    st_source_close(source);
    return status;
}

static sluice_status run_count(op_call *call, sluice_error *err)
{
    PF_TRY(op_pin(call, err));
    if (op_given(call, "type"))
        return count_source(call, err);
    const st_schema *schema = st_snapshot_view(call->snapshot)->schema;
    st_json *json = op_begin(call);
    for (uint32_t i = 0; i < schema->type_count; i++) {
        uint64_t rows;
        PF_TRY(st_snapshot_count(call->snapshot, &schema->types[i], &rows, err));
        op_put_number(json, schema->types[i].name, rows);
    }
    return op_end(call, err);
}

const op_def op_count_def = {.name = "count", .traits = OP_SHORT, .fields = fields, .run = run_count};
