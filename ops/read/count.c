/*
 * count: the number of rows of one type, or of each.
 */
#include "ops/operation.h"
#include "ops/read/label_warning.h"

static const op_field fields[] = {OP_TYPE_FIELD(0), OP_SNAPSHOT_FIELDS, {0}};

static sluice_status run_count(op_call *call, sluice_error *err)
{
    const st_type_def *only;
    PF_TRY(op_pin_type(call, &only, err));
    const st_schema *schema = st_snapshot_view(call->snapshot)->schema;
    if (only) /* a list of all types shows by itself that it is not one of labels */
        PF_TRY(op_warn_of_labels(call, only, err));
    st_json *json = op_begin(call);
    for (uint32_t i = 0; i < schema->type_count; i++) {
        uint64_t rows;
        if (only && only != &schema->types[i])
            continue;
        PF_TRY(st_snapshot_count(call->snapshot, &schema->types[i], &rows, err));
        op_put_number(json, schema->types[i].name, rows);
    }
    return op_end(call, err);
}

const op_def op_count_def = {.name = "count", .traits = OP_SHORT, .fields = fields, .run = run_count};
