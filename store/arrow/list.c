/*
 * Packed lists and vectors (list.h). Packed bytes come from files, so every length is checked.
 */
#include "store/arrow/list.h"
#include "store/format/varint.h"

#define BATCH_BYTES (UINT64_C(8) << 20)

sluice_status st_items_check_count(st_type type, uint64_t count, sluice_error *err)
{
    if (count > ST_LIST_ITEMS_MAX)
        return pf_fail(err, SLUICE_CONSTRAINT_TYPE, "a list has more items than the limit of %u", ST_LIST_ITEMS_MAX);
    if (st_vector_length(type) && count != st_vector_length(type))
        return pf_fail(err, SLUICE_CONSTRAINT_TYPE, "a list of length %llu is not a %s", (unsigned long long)count,
                       st_type_name(type));
    return SLUICE_OK;
}

sluice_status st_items_put(st_type type, st_datum item, pf_buffer *packed, sluice_error *err)
{
    if (st_type_kind(type) == ST_LIST) {
        PF_TRY(pf_buffer_reserve(packed, ST_VARINT_BYTES, err));
        st_varint_append(packed, item.bytes ? item.length + 1 : 0);
    } else if (!item.bytes) {
        return pf_fail(err, SLUICE_CONSTRAINT_TYPE, "a vector cannot hold null");
    }
    return item.bytes ? pf_buffer_append(packed, item.bytes, item.length, err) : SLUICE_OK;
}

bool st_items_next(st_type type, st_datum *rest, st_datum *ret_item)
{
    const uint8_t *bytes = rest->bytes;
    size_t width = st_type_item(type) == ST_BOOL ? 1 : st_type_width(st_type_item(type)), used = 0;
    uint64_t prefix = width + 1;

    if (st_type_kind(type) == ST_LIST) {
        const uint8_t *at = bytes;
        if (rest->length == 0 || !st_varint_get(&at, bytes + rest->length, ST_VARINT32_BYTES, &prefix))
            return false;
        used = (size_t)(at - bytes);
    }
    size_t length = prefix ? prefix - 1 : 0;
    if (length > rest->length - used || (prefix && width && length != width))
        return false;
    *ret_item = (st_datum){prefix ? bytes + used : NULL, length};
    *rest = (st_datum){bytes + used + length, rest->length - used - length};
    return true;
}

static sluice_status malformed(sluice_error *err)
{
    return pf_fail(err, SLUICE_CORRUPT, "a stored list or vector is malformed");
}

sluice_status st_items_end(st_datum rest, sluice_error *err)
{
    return rest.length ? malformed(err) : SLUICE_OK;
}

st_column_spec st_items_spec(st_type type)
{
    static char name[] = "item";
    return (st_column_spec){.name = name, .type = st_type_item(type), .nullable = true};
}

static sluice_status unpack_row(const st_column *column, uint64_t row, st_column_builder *items, sluice_error *err)
{
    static const float zeros[ST_VECTOR_LENGTH_MAX];
    uint32_t length = st_vector_length(column->type);

    if (st_column_is_null(column, row))
        return length ? st_append_values(items, zeros, length, err) : SLUICE_OK;
    st_datum rest = st_column_datum(column, row), item;
    if (length)
        return rest.length == length * sizeof(float) ? st_append_values(items, rest.bytes, length, err)
                                                     : malformed(err);
    while (st_items_next(column->type, &rest, &item))
        PF_TRY(st_append_datum(items, item, err));
    return st_items_end(rest, err);
}

sluice_status st_items_unpack(const st_column *column, st_column_builder **ret_offsets, st_column_builder **ret_items,
                              sluice_error *err)
{
    st_column_spec item = st_items_spec(column->type);

    *ret_items = NULL;
    PF_TRY(st_column_builder_new(&(st_column_spec){.type = ST_INT32}, ret_offsets, err));
    PF_TRY(st_column_builder_new(&item, ret_items, err));
    PF_TRY(st_builder_reserve(*ret_items, column->length * st_vector_length(column->type), 0, err));
    PF_TRY(st_append_i32(*ret_offsets, 0, err));
    for (uint64_t row = 0; row < column->length; row++) {
        PF_TRY(unpack_row(column, row, *ret_items, err));
        PF_TRY(st_append_i32(*ret_offsets, (int32_t)st_builder_length(*ret_items), err));
    }
    return SLUICE_OK;
}

uint64_t st_items_batch_rows(const st_column_spec *specs, uint32_t count)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < count; i++)
        bytes += st_vector_length(specs[i].type) * sizeof(float);
    return ((bytes ? BATCH_BYTES / bytes : ST_COLUMN_ROWS_MAX) | 7) + 1;
}
