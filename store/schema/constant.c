/*
 * Constants (constant.h): owned values, over the table of type operations. Numbers are held at full width, so widening
 * a property changes only the `type` of its constants.
 */
#include "store/schema/constant.h"
#include "store/arrow/list.h"
#include "store/format/utf8.h"
#include <math.h>
#include <stdlib.h>

st_value st_constant_view(st_type type, st_datum datum)
{
    st_value value = {.present = true, .is_null = !datum.bytes, .type = type};
    union {
        uint8_t byte;
        int32_t i32;
        int64_t i64;
        float f32;
        double f64;
    } number = {.i64 = 0};

    if (value.is_null || st_type_has_offsets(type) || datum.length > sizeof number) {
        value.bytes = (uint8_t *)(uintptr_t)datum.bytes;
        value.length = datum.length;
        return value;
    }
    memcpy(&number, datum.bytes, datum.length);
    if (type == ST_BOOL)
        value.boolean = number.byte != 0;
    else if (type == ST_FLOAT32 || type == ST_FLOAT64)
        value.f64 = type == ST_FLOAT32 ? (double)number.f32 : number.f64;
    else if (type == ST_UINT64)
        value.u64 = (uint64_t)number.i64;
    else
        value.i64 = datum.length == sizeof number.i32 ? number.i32 : number.i64;
    return value;
}

st_datum st_value_datum(const st_value *value, float *narrow)
{
    size_t width = st_type_width(value->type);

    if (!value->present || value->is_null)
        return (st_datum){0};
    if (value->type == ST_BOOL)
        return (st_datum){&value->boolean, 1};
    if (width == 0 || width > sizeof value->i64)
        return (st_datum){value->length ? (const char *)value->bytes : "", value->length};
    if (value->type == ST_FLOAT32) {
        *narrow = (float)value->f64;
        return (st_datum){narrow, width};
    }
    if (value->type == ST_FLOAT64)
        return (st_datum){&value->f64, width};
    return (st_datum){value->type == ST_UINT64 ? (const void *)&value->u64 : &value->i64, width}; /* little-endian */
}
#define DATUM(value) st_value_datum((value), &(float){0})

static sluice_status copy_datum(st_type type, st_datum datum, st_value *ret_value, sluice_error *err)
{
    st_value value = st_constant_view(type, datum);
    if (value.bytes) {
        value.bytes = malloc(datum.length + 1);
        if (!value.bytes)
            return pf_fail_memory(err);
        memcpy(value.bytes, datum.bytes, datum.length);
    }
    *ret_value = value;
    return SLUICE_OK;
}

sluice_status st_constant_read(st_type type, const char *text, size_t length, st_value *ret_value, sluice_error *err)
{
    st_datum_room room = {0};
    st_datum datum;
    sluice_status status = st_datum_parse(type, (st_text_style){0}, text, length, &room, &datum, err);
    if (status == SLUICE_OK)
        status = copy_datum(type, datum, ret_value, err);
    pf_buffer_free(&room.buffer);
    return status;
}

sluice_status st_constant_from_node(st_type type, const st_node *node, st_value *ret_value, sluice_error *err)
{
    st_datum_room room = {0};
    st_datum datum;
    sluice_status status = st_datum_from_node(type, node, &room, &datum, err);
    if (status == SLUICE_OK)
        status = copy_datum(type, datum, ret_value, err);
    pf_buffer_free(&room.buffer);
    return status;
}

sluice_status st_constant_write(const st_value *value, pf_buffer *buffer, sluice_error *err)
{
    PF_ASSERT(value->present && !value->is_null);
    return st_datum_text(value->type, DATUM(value), buffer, err);
}

sluice_status st_constant_json(const st_value *value, pf_buffer *buffer, sluice_error *err)
{
    return st_datum_json(value->type, DATUM(value), buffer, err);
}

uint64_t st_constant_length(const st_value *value)
{
    uint64_t count = 0;
    if (!st_type_has_items(value->type))
        return value->type == ST_STRING ? st_utf8_code_points(value->bytes, value->length) : value->length;
    for (st_datum rest = {value->bytes, value->length}, item; st_items_next(value->type, &rest, &item);)
        count++;
    return count;
}

int st_constant_compare(const st_value *a, const st_value *b)
{
    PF_ASSERT(a->type == b->type && !a->is_null && !b->is_null);
    /* Nested values have no bounds, and their bytes are ordered even where they hold NaN. */
    int order = st_datum_compare(st_type_is_nested(a->type) ? ST_BYTES : a->type, DATUM(a), DATUM(b));
    if (order == ST_UNORDERED)
        return (isnan(a->f64) != 0) - (isnan(b->f64) != 0);
    return order;
}

sluice_status st_value_append(const st_value *value, st_column_builder *builder, sluice_error *err)
{
    return st_append_datum(builder, DATUM(value), err);
}

void st_constant_free(st_value *value)
{
    free(value->bytes);
    *value = (st_value){0};
}
