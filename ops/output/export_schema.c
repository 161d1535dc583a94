/* See export_schema.h. */
#include "ops/output/export_schema.h"

#include "ops/input/import/record.h"
#include "store/schema/checker.h"
#include "store/schema/constant.h"

static sluice_status omit_invalid_default(op_call *call, const st_type_def *type, st_property *property,
                                          sluice_error *err)
{
    st_checker checker = {0};

    if (!property->default_value.present || property->default_value.is_null)
        return SLUICE_OK;
    const sluice_status status = st_checker_make(property, &checker, err);
    if (status == SLUICE_OK && st_checker_test(&checker, &property->default_value, NULL) != ST_CHECK_PASSED) {
        op_note(call, "warning: the default of %s.%s fails its checks, so the export's schema has none", type->name,
                property->name);
        st_constant_free(&property->default_value);
    }
    st_checker_free(&checker);
    return status;
}

sluice_status op_export_schema_text(op_call *call, pf_buffer *text, sluice_error *err)
{
    st_schema *schema = NULL;
    sluice_status status;

    PF_TRY(st_schema_copy(st_snapshot_view(call->snapshot)->schema, &schema, err));
    for (uint32_t t = 0; t < schema->type_count; t++)
        for (uint32_t i = 0; i < schema->types[t].property_count; i++)
            PF_GOTO(status, done, omit_invalid_default(call, &schema->types[t], &schema->types[t].properties[i], err));
    PF_GOTO(status, done, st_schema_format(schema, text, err));
    status = imp_record_export(st_snapshot_view(call->snapshot), text, err);
done:
    st_schema_free(schema);
    return status;
}
