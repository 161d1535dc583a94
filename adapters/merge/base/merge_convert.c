/* The values of a side whose files have an older type (merge_convert.h). */
#include "adapters/merge/base/merge_convert.h"

bool mrg_reads_as(const mrg_job *job, uint64_t table, const st_property *merged, st_type stored)
{
    if (stored != ST_FLOAT32 || merged->type != ST_FLOAT64)
        return st_type_reads_as(stored, merged->type);
    for (uint32_t side = 0; job && mrg_stored_side(job, side); side++) {
        const st_type_def *own = st_schema_find_table(st_snapshot_view(mrg_stored_side(job, side))->schema, table);
        const int at = own ? st_type_find_property_id(own, merged->id) : -1;
        if (at >= 0 && own->properties[at].type == ST_FLOAT32)
            return false;
    }
    return true;
}

sluice_status mrg_convert_cell(st_converter *converter, const st_column *column, uint64_t row, st_type type,
                               st_type *ret_type, st_datum *ret_value, sluice_error *err)
{
    st_datum converted;
    *ret_type = column->type;
    *ret_value = st_column_datum(column, row);
    if (st_type_keeps_values(column->type, type))
        return SLUICE_OK;
    PF_TRY(st_datum_convert(converter, column->type, *ret_value, type, &converted, err));
    if (converted.bytes) {
        *ret_type = type;
        *ret_value = converted;
    }
    return SLUICE_OK;
}

sluice_status mrg_append_converted(st_converter *converter, st_column_builder *builder, const st_column *column,
                                   uint64_t row, sluice_error *err)
{
    st_type type;
    st_datum value;
    if (st_column_is_null(column, row))
        return st_append_null(builder, err);
    PF_TRY(mrg_convert_cell(converter, column, row, builder->type, &type, &value, err));
    if (type == builder->type)
        return st_append_datum(builder, value, err);
    pf_fail(err, SLUICE_CONSTRAINT_TYPE, "a value of the source does not convert exactly from %s to %s",
            st_type_name(column->type), st_type_name(builder->type));
    pf_hint(err, "`schema apply` of the target's schema to the source names its row; correct that, and merge again");
    return SLUICE_CONSTRAINT_TYPE;
}

sluice_status mrg_same_converted(const st_row_key *cell, const st_row_key *other, bool *ret_same, sluice_error *err)
{
    const st_column *one = cell->columns[0], *two = other->columns[0];
    st_converter converter = {0};
    st_datum value = {0};
    if (st_type_reads_as(two->type, one->type) || st_column_is_null(one, cell->row) ||
        st_column_is_null(two, other->row)) {
        *ret_same = st_value_same(one, cell->row, two, other->row);
        return SLUICE_OK;
    }
    const st_datum own = st_column_datum(one, cell->row);
    const sluice_status status =
        st_datum_convert(&converter, two->type, st_column_datum(two, other->row), one->type, &value, err);
    *ret_same = status == SLUICE_OK && value.bytes && value.length == own.length &&
                (own.length == 0 || memcmp(value.bytes, own.bytes, own.length) == 0);
    st_converter_free(&converter);
    return status;
}

/* ---- rows ---- */

static sluice_status put_cell(const mrg_table *table, mrg_converted_row *row, uint32_t column, st_datum value,
                              sluice_error *err)
{
    if (!row->builders) {
        PF_TRY(PF_NEW(row->builders, table->count, err));
        row->count = table->count;
        PF_TRY(PF_NEW(row->at.columns, table->count, err));
    }
    if (!row->builders[column])
        PF_TRY(st_column_builder_new(&table->specs[column], &row->builders[column], err));
    st_builder_truncate(row->builders[column], 0);
    PF_TRY(st_append_datum(row->builders[column], value, err));
    st_builder_view(row->builders[column], &row->at.columns[column]);
    return SLUICE_OK;
}

sluice_status mrg_convert_row(const mrg_job *job, st_converter *converter, const mrg_table *table,
                              const st_row_cursor *stored, mrg_converted_row *row, const st_row_cursor **values,
                              sluice_error *err)
{
    for (uint32_t i = 0; i < table->count; i++) {
        const st_column *column = &stored->columns[i];
        st_type type;
        st_datum value;
        values[i] = stored;
        if (column->type == table->specs[i].type || st_column_is_null(column, stored->row) ||
            mrg_reads_column(job, table, i, column->type))
            continue;
        PF_TRY(mrg_convert_cell(converter, column, stored->row, table->specs[i].type, &type, &value, err));
        if (type == column->type)
            continue;
        PF_TRY(put_cell(table, row, i, value, err));
        values[i] = &row->at;
    }
    return SLUICE_OK;
}

void mrg_converted_row_free(mrg_converted_row *row)
{
    for (uint32_t i = 0; i < row->count; i++)
        st_column_builder_free(row->builders[i]);
    free(row->builders);
    free(row->at.columns);
}
