/*
 * describe: statistics of each column (store/read/profile.h), one document per type.
 *
 * It reads the rows two or three times, and needs under 1 MiB for each column. That bound is why some of its figures
 * are approximate.
 */
#include "ops/read/describe_labels.h"
#include "ops/read/shown.h"
#include "platform/array.h"
#include "platform/utf8_boundary.h"
#include "store/read/profile.h"
#include "store/schema/placement.h"
#include <stdlib.h>

#define SHOWN_BYTES 32u /* of a value that is shown to a person */

static const op_field fields[] = {
    OP_TYPE_FIELD(0),
    {"by", 0, OP_CHOICE, "type|label",
     "without TYPE, list the types, or the labels and relationship types (default: label for a table of an open graph)",
     0},
    OP_SNAPSHOT_FIELDS,
    {0},
};

typedef struct description {
    op_call *call;
    st_source *source;
    uint32_t *columns, count;
    st_profile *profiles; /* one per column */
    uint64_t rows;
} description;

static void free_type(description *what)
{
    for (uint32_t i = 0; what->profiles && i < what->count; i++)
        st_profile_free(&what->profiles[i]);
    free(what->profiles);
    free(what->columns);
    st_source_close(what->source);
}

static sluice_status pass_over(description *what, sluice_error *err)
{
    st_source_scan *scan = NULL;
    const st_batch *batch;
    sluice_status status;
    what->rows = 0;
    PF_GOTO(status, done,
            st_source_scan_open(what->source,
                                &(st_reading){what->columns, .count = what->count, .watch = op_watch_rows(what->call)},
                                &scan, err));
    for (;;) {
        PF_GOTO(status, done, st_source_scan_next(scan, &batch, err));
        if (!batch)
            break;
        PF_GOTO(status, done, op_check_cancelled(what->call, err));
        what->rows += batch->rows;
        for (uint32_t i = 0; i < what->count; i++)
            PF_GOTO(status, done, st_profile_add(&what->profiles[i], &batch->columns[i], batch->rows, err));
    }
done:
    st_source_scan_close(scan);
    return status;
}

static sluice_status gather(description *what, sluice_error *err)
{
    bool again = false;
    PF_TRY(st_source_describe(what->source, err));
    what->count = what->source->shown_count;
    PF_TRY(PF_NEW(what->columns, what->count, err));
    for (uint32_t i = 0; i < what->count; i++)
        what->columns[i] = i;
    what->profiles = calloc((size_t)what->count + 1, sizeof *what->profiles);
    if (!what->profiles)
        return pf_fail_memory(err);
    for (uint32_t i = 0; i < what->count; i++)
        PF_TRY(st_profile_begin(&what->profiles[i], &what->source->specs[i], err));
    PF_TRY(pass_over(what, err));
    for (uint32_t i = 0; i < what->count; i++)
        again |= st_profile_recounts(&what->profiles[i]);
    if (again)
        PF_TRY(pass_over(what, err));
    for (uint32_t i = 0; i < what->count; i++)
        st_profile_choose(&what->profiles[i]);
    return pass_over(what, err);
}

static sluice_status append_shown(pf_buffer *line, const st_column *column, uint64_t row, sluice_error *err)
{
    size_t start = line->length;
    PF_TRY(column->type == ST_STRUCT ? st_value_json(column, row, line, err) : st_value_text(column, row, line, err));
    if (line->length - start <= SHOWN_BYTES)
        return SLUICE_OK;
    line->length = start + pf_utf8_character_start(line->data + start, SHOWN_BYTES);
    return pf_buffer_append_text(line, "...", err);
}

static sluice_status put_value(op_call *call, const st_column *column, uint64_t row, sluice_error *err)
{
    pf_buffer value = {0};
    sluice_status status =
        call->detail ? append_shown(&value, column, row, err) : st_value_json(column, row, &value, err);
    if (status == SLUICE_OK && call->detail)
        st_json_lossy_text(&call->json, value.data ? (const char *)value.data : "", value.length);
    else if (status == SLUICE_OK)
        st_json_raw(&call->json, (const char *)value.data, value.length);
    pf_buffer_free(&value);
    return status;
}

static sluice_status put_extreme(op_call *call, const char *name, const st_column_builder *builder,
                                 const st_column *view, sluice_error *err)
{
    st_json_name(&call->json, name);
    if (st_builder_length(builder) > 0)
        return put_value(call, view, 0, err);
    st_json_null(&call->json);
    return SLUICE_OK;
}

static sluice_status put_column(op_call *call, const st_profile *profile, sluice_error *err)
{
    st_json *json = &call->json;
    st_json_object(json);
    op_put_text(json, "column", profile->spec->name);
    op_put_text(json, "type", st_type_name(profile->spec->type));
    op_put_number(json, "values", profile->values);
    op_put_number(json, "nulls", profile->nulls);
    op_put_number(json, "distinct", profile->distinct);
    op_put_bool(json, "distinct_exact", profile->distinct_exact);
    PF_TRY(put_extreme(call, "minimum", profile->least, &profile->least_view, err));
    PF_TRY(put_extreme(call, "maximum", profile->greatest, &profile->greatest_view, err));
    op_put_array(json, "frequent");
    for (uint32_t i = 0; i < profile->frequent_count; i++) {
        st_json_object(json);
        st_json_name(json, "value");
        PF_TRY(put_value(call, &profile->frequent_view, profile->frequent_rows[i], err));
        op_put_number(json, "count", profile->frequent[i].count);
        st_json_object_end(json);
    }
    st_json_array_end(json);
    st_json_object_end(json);
    return SLUICE_OK;
}

/* `is_given`: the name is the user's, and not one that the schema lists. */
static sluice_status describe_source(op_call *call, const char *name, bool is_given, sluice_error *err)
{
    description what = {.call = call};
    sluice_status status;
    if (is_given)
        PF_TRY(st_source_open_given(call->snapshot, name, ST_WANT_ANY, &what.source, err));
    else
        PF_TRY(st_source_open(call->snapshot, name, ST_WANT_ANY, &what.source, err));
    PF_GOTO(status, done, gather(&what, err));
    op_warn_of_omitted(call, what.source);
    st_json *json = op_begin(call);
    op_put_text(json, "type", name);
    op_put_number(json, "rows", what.rows);
    op_put_array(json, "columns");
    for (uint32_t i = 0; i < what.count; i++)
        PF_GOTO(status, done, put_column(call, &what.profiles[i], err));
    st_json_array_end(json);
    status = op_end(call, err);
done:
    free_type(&what);
    return status;
}

/* A type's size and properties, without reading a row. */
static sluice_status outline_type(op_call *call, const st_type_def *type, sluice_error *err)
{
    const st_table_entry *entry = st_view_table(st_snapshot_view(call->snapshot), type->table);
    st_json *json = op_begin(call);
    op_put_text(json, "type", type->name);
    op_put_bool(json, "edge", type->edge);
    op_put_number(json, "rows", entry ? entry->rows : 0);
    op_put_object(json, "properties");
    for (uint32_t i = 0; i < type->property_count; i++) {
        op_put_object(json, type->properties[i].name);
        op_put_text(json, "type", st_type_name(type->properties[i].type));
        op_put_bool(json, "nullable", type->properties[i].nullable);
        st_json_object_end(json);
    }
    st_json_object_end(json);
    return op_end(call, err);
}

/* A shared type appears as the types that it stands in for. */
static sluice_status describe_type(op_call *call, const st_type_def *type, sluice_error *err)
{
    pf_buffer names = {0};
    sluice_status status = st_type_aliases(call->snapshot, type, &names, err);
    if (status == SLUICE_OK && names.length == 0)
        status = describe_source(call, type->name, false, err);
    for (size_t at = 0; at < names.length && status == SLUICE_OK; at += strlen((const char *)names.data + at) + 1)
        status = describe_source(call, (const char *)names.data + at, false, err);
    pf_buffer_free(&names);
    return status;
}

static sluice_status run_describe(op_call *call, sluice_error *err)
{
    const char *type = op_text(call, "type");
    PF_TRY(op_pin(call, err));
    if (type && op_given(call, "by"))
        return pf_fail(err, SLUICE_USAGE, "--by lists the whole graph: omit it or the type");
    if (type)
        return describe_source(call, type, true, err);
    const st_schema *schema = st_snapshot_view(call->snapshot)->schema;
    if (call->detail && st_schema_is_multiplied(schema))
        op_note(call, ST_MULTIPLIED_WARNING);
    if (op_given(call, "by") ? op_number(call, "by") == 1 : call->detail && schema->open)
        return op_describe_labels(call, err);
    for (uint32_t i = 0; i < schema->type_count; i++)
        PF_TRY((call->detail ? outline_type : describe_type)(call, &schema->types[i], err));
    return SLUICE_OK;
}

const op_def op_describe_def = {.name = "describe", .fields = fields, .run = run_describe};
