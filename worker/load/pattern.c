/* See pattern.h. */
#include "worker/load/pattern.h"

#include "platform/digest.h"
#include "store/arrow/bits.h"
#include "store/schema/equality.h"
#include "store/schema/labels.h"

static sluice_status add_name(wk_pattern *pattern, const char *name, sluice_error *err)
{
    return pf_buffer_append(&pattern->names, name, strlen(name) + 1, err);
}

sluice_status wk_pattern_take(wk_pattern *pattern, const st_properties *row, const uint8_t *absent, sluice_error *err)
{
    const st_type_def *type = row->type;

    pattern->names.length = 0;
    for (uint32_t i = 0, column = type->edge ? 2 : 0; i < type->property_count; i++, column++) {
        if (!st_bit(absent, column) && (int)column != st_properties_holder(row).column && !st_type_key_has(type, i))
            PF_TRY(add_name(pattern, type->properties[i].name, err));
    }
    for (const st_node *member = row->extra.first; member; member = member->next)
        PF_TRY(add_name(pattern, member->name, err));
    return SLUICE_OK;
}

static sluice_status put_cell(pf_buffer *bytes, const st_column *column, uint64_t row, sluice_error *err)
{
    if (column->type != ST_STRUCT)
        return st_canonical_datum(column->type, st_column_datum(column, row), bytes, err);
    for (uint32_t i = 0; i < column->child_count; i++) /* an endpoint with a composite key */
        PF_TRY(st_canonical_datum(column->children[i].type, st_column_datum(&column->children[i], row), bytes, err));
    return SLUICE_OK;
}

static sluice_status put_property(pf_buffer *bytes, const st_properties *row, const char *name, sluice_error *err)
{
    const st_named property = st_properties_find(row, name);

    if (st_named_in_column(row, &property))
        return put_cell(bytes, &row->columns[property.column], row->row, err);
    if (st_named_member(&property))
        return st_canonical_node(property.member, true, bytes, err);
    return st_canonical_null(bytes, err);
}

sluice_status wk_pattern_hash(wk_pattern *pattern, const st_properties *row, uint64_t *ret_hash, sluice_error *err)
{
    pf_buffer *bytes = &pattern->bytes;

    bytes->length = 0;
    for (uint32_t end = 0; row->type->edge && end < 2; end++)
        PF_TRY(put_cell(bytes, &row->columns[end], row->row, err));
    for (size_t at = 0; at < pattern->names.length;) {
        const char *name = (const char *)pattern->names.data + at;
        PF_TRY(put_property(bytes, row, name, err));
        at += strlen(name) + 1;
    }
    *ret_hash = pf_xxh64_of(bytes->data, bytes->length);
    return SLUICE_OK;
}

void wk_pattern_free(wk_pattern *pattern)
{
    pf_buffer_free(&pattern->names);
    pf_buffer_free(&pattern->bytes);
}
