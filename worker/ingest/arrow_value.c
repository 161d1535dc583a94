#include "worker/ingest/arrow_value.h"

#include "platform/check.h"
#include "platform/ids.h"
#include "store/arrow/list.h"
#include "store/format/json.h"
#include "store/format/utf8.h"
#include "store/schema/convert.h"
#include "store/value/scalar.h"
#include "worker/ingest/hints.h"
#include "worker/ingest/natural.h"
#include <math.h>
#include <string.h>

#define DAY_US       INT64_C(86400000000)
#define DIGITS_MAX   40 /* of 128 bits */
#define DECIMAL_ROOM (2 * DIGITS_MAX + 8)

wk_native wk_arrow_native(const st_arrow_array *array, st_type type)
{
    const st_arrow_class class = st_arrow_field_class(array->field);
    const uint64_t width = st_arrow_field_width(array->field);
    const bool fits = class == ST_CLASS_SIGNED ? (type == ST_INT64 || type == ST_INT32) && (width == 4 || width == 8)
                                               : class == ST_CLASS_FLOATING && type == ST_FLOAT64 && width == 8;

    if (!fits || !array->values || array->validity || array->parent || array->field->has_dictionary)
        return (wk_native){0};
    return (wk_native){array->values + array->offset * width, width == 4};
}

/* ---- text ---- */

/* The shortest text of a decimal: no zeros behind its point, and no point before nothing. */
static size_t decimal_text(const st_arrow_value *value, char ret_text[DECIMAL_ROOM])
{
    __int128 digits = value->digits;
    int32_t scale = value->scale;

    for (; scale > 0 && digits % 10 == 0; scale--)
        digits /= 10;
    size_t length = st_format_decimal(digits, scale > 0 ? (unsigned)scale : 0, ret_text);
    for (; scale < 0 && value->digits != 0; scale++)
        ret_text[length++] = '0';
    return length;
}

static sluice_status put_json(const st_arrow_value *value, pf_buffer *buffer, sluice_error *err);

static sluice_status put_string(const void *text, size_t length, pf_buffer *buffer, sluice_error *err)
{
    st_json json;

    if (!st_utf8_is_valid(text, length))
        return pf_fail(err, SLUICE_CONSTRAINT_TYPE, "a text inside the value is not valid UTF-8");
    st_json_begin(&json, buffer);
    st_json_bytes_text(&json, text, length);
    return st_json_end(&json, false, err);
}

static sluice_status put_as_string(const st_arrow_value *value, pf_buffer *buffer, sluice_error *err)
{
    pf_buffer text = {0};

    if (value->class == ST_CLASS_TEXT)
        return put_string(value->length ? (const char *)value->bytes : "", value->length, buffer, err);
    sluice_status status = wk_arrow_text(value, &text, err);
    if (status == SLUICE_OK)
        status = put_string(text.length ? (const char *)text.data : "", text.length, buffer, err);
    pf_buffer_free(&text);
    return status;
}

/* It is parsed by itself: `1,"a":2` would be valid inside an object. */
static sluice_status put_embedded(const st_arrow_value *value, pf_buffer *buffer, sluice_error *err)
{
    st_datum_room room = {0};
    st_datum datum;
    sluice_status status =
        st_datum_parse(ST_JSON, (st_text_style){0}, (const char *)value->bytes, value->length, &room, &datum, err);

    if (status == SLUICE_OK)
        status = datum.bytes ? pf_buffer_append(buffer, datum.bytes, datum.length, err)
                             : pf_buffer_append_text(buffer, "null", err);
    pf_buffer_free(&room.buffer);
    return status;
}

/* Item i of a list, entry i of a map or member i of a struct. */
static sluice_status put_element(const st_arrow_value *value, uint64_t i, pf_buffer *buffer, sluice_error *err)
{
    const st_arrow_array *array = value->items;
    uint64_t row = value->u64 + i;
    st_arrow_value part = {0};

    if (value->class == ST_CLASS_STRUCT) {
        array += i;
        row = value->u64;
        PF_TRY(put_string(array->field->name, strlen(array->field->name), buffer, err));
    } else if (value->class == ST_CLASS_MAP) {
        PF_TRY(st_arrow_get(&array->members[0], row, &part, err));
        if (part.class == ST_CLASS_NOTHING)
            return pf_fail(err, SLUICE_CONSTRAINT_TYPE, "a map has a null key");
        PF_TRY(put_as_string(&part, buffer, err));
        array = &array->members[1];
    }
    if (value->class != ST_CLASS_LIST)
        PF_TRY(pf_buffer_append(buffer, ":", 1, err));
    PF_TRY(st_arrow_get(array, row, &part, err));
    return put_json(&part, buffer, err);
}

static sluice_status put_nested(const st_arrow_value *value, pf_buffer *buffer, sluice_error *err)
{
    const char *brackets = value->class == ST_CLASS_LIST ? "[]" : "{}";

    PF_TRY(st_items_check_count(ST_LIST, value->length, err));
    PF_TRY(pf_buffer_append(buffer, brackets, 1, err));
    for (uint64_t i = 0; i < value->length; i++) {
        if (i > 0)
            PF_TRY(pf_buffer_append(buffer, ",", 1, err));
        PF_TRY(put_element(value, i, buffer, err));
        if (buffer->length > WK_VALUE_MAX)
            return pf_fail(err, SLUICE_CONSTRAINT_TYPE, "a nested value is longer than the limit of %llu bytes",
                           (unsigned long long)WK_VALUE_MAX);
    }
    return pf_buffer_append(buffer, brackets + 1, 1, err);
}

static sluice_status put_json(const st_arrow_value *value, pf_buffer *buffer, sluice_error *err)
{
    st_arrow_class class = value->class;

    if (class == ST_CLASS_NOTHING)
        return pf_buffer_append_text(buffer, "null", err);
    if (class == ST_CLASS_TEXT && value->extension == ST_EXTENSION_JSON)
        return put_embedded(value, buffer, err);
    if (class == ST_CLASS_TEXT || class == ST_CLASS_BYTES || class == ST_CLASS_DAY || class == ST_CLASS_MOMENT ||
        (class == ST_CLASS_FLOATING && !isfinite(value->f64)))
        return put_as_string(value, buffer, err);
    return wk_arrow_text(value, buffer, err);
}

static bool is_uuid(const st_arrow_value *value)
{
    return value->extension == ST_EXTENSION_UUID && value->length == sizeof(pf_id);
}

sluice_status wk_arrow_text(const st_arrow_value *value, pf_buffer *buffer, sluice_error *err)
{
    char text[ST_SCALAR_TEXT_MAX > DECIMAL_ROOM ? ST_SCALAR_TEXT_MAX : DECIMAL_ROOM];
    size_t length = 0;

    switch (value->class) {
    case ST_CLASS_NOTHING:
        break;
    case ST_CLASS_SIGNED:
        if (value->extension == ST_EXTENSION_BOOL8)
            return pf_buffer_append_text(buffer, value->i64 ? "true" : "false", err);
        length = st_format_i64(value->i64, text);
        break;
    case ST_CLASS_UNSIGNED:
        length = st_format_u64(value->u64, text);
        break;
    case ST_CLASS_FLOATING:
        length = value->single ? st_format_f32((float)value->f64, text) : st_format_f64(value->f64, text);
        break;
    case ST_CLASS_EXACT:
        length = decimal_text(value, text);
        break;
    case ST_CLASS_TRUTH:
        return pf_buffer_append_text(buffer, value->truth ? "true" : "false", err);
    case ST_CLASS_TEXT:
        return pf_buffer_append(buffer, value->bytes, (size_t)value->length, err);
    case ST_CLASS_BYTES:
        return st_datum_text(is_uuid(value) ? ST_COMMIT_ID : ST_BYTES, (st_datum){value->bytes, value->length}, buffer,
                             err);
    case ST_CLASS_LIST:
    case ST_CLASS_MAP:
    case ST_CLASS_STRUCT:
        return put_nested(value, buffer, err);
    case ST_CLASS_DAY:
        if (value->i64 < INT32_MIN || value->i64 > INT32_MAX)
            return pf_buffer_append_format(buffer, err, "day %lld", (long long)value->i64);
        length = st_format_date((int32_t)value->i64, text);
        break;
    case ST_CLASS_MOMENT:
        length = st_format_timestamp(value->i64, text);
        break;
    }
    return pf_buffer_append(buffer, text, length, err);
}

/* ---- values ---- */

static sluice_status refuse(const st_arrow_value *value, const char *cause, st_type type, sluice_error *err)
{
    pf_buffer text = {0};
    char shown[WK_SHOWN_ROOM];
    sluice_status status = wk_arrow_text(value, &text, err);

    if (status == SLUICE_OK)
        status = pf_fail_private(err, SLUICE_CONSTRAINT_TYPE, "a value is not of its column's type", "%s %s %s",
                                 wk_shown(text.data, text.length, shown), cause, st_type_name(type));
    pf_buffer_free(&text);
    return status;
}

#define OUT_OF_RANGE "is out of range for"

/* Each of these writes a value of fixed width to `to`, which has 16 aligned bytes. Narrow integers are its first ones. */
static sluice_status from_integer(st_type type, const st_arrow_value *value, __int128 number, void *to,
                                  sluice_error *err)
{
    if (type == ST_FLOAT32) {
        *(float *)to = (float)number;
        return SLUICE_OK;
    }
    if (type == ST_FLOAT64) {
        *(double *)to = (double)number;
        return SLUICE_OK;
    }
    if (type == ST_BOOL)
        number = number != 0;
    *(__int128 *)to = number;
    bool fits = type == ST_UINT64 || type == ST_ROW_ID ? number == (uint64_t)number
                : st_type_width(type) == 4             ? number == (int32_t)number
                                                       : number == (int64_t)number;
    return fits ? SLUICE_OK : refuse(value, OUT_OF_RANGE, type, err);
}

static sluice_status from_float(st_type type, const st_arrow_value *value, void *to, sluice_error *err)
{
    double real = value->f64;

    if (type == ST_FLOAT64) {
        *(double *)to = value->single ? st_widen_float((float)real) : real;
        return SLUICE_OK;
    }
    if (type == ST_FLOAT32) {
        *(float *)to = (float)real;
        return isinf(*(float *)to) && !isinf(real) ? refuse(value, OUT_OF_RANGE, type, err) : SLUICE_OK;
    }
    /* Data frames turn integers with nulls into floats. From these bounds on, that has already lost digits. */
    if (real != trunc(real) || fabs(real) >= (value->single ? 0x1p24 : 0x1p53))
        return refuse(value, "is not an exact", type, err);
    return from_integer(type, value, (int64_t)real, to, err);
}

static sluice_status from_time(st_type type, const st_arrow_value *value, void *to, sluice_error *err)
{
    /* DuckDB and PostgreSQL write their infinities as these. */
    int64_t infinity = value->class == ST_CLASS_DAY ? INT32_MAX : INT64_MAX;

    if (value->i64 == infinity || value->i64 == -infinity)
        return pf_fail_private(err, SLUICE_CONSTRAINT_TYPE, "a value is not of its column's type",
                               "%sinfinity is out of range for %s", value->i64 < 0 ? "-" : "", st_type_name(type));
    if (value->class == ST_CLASS_DAY)
        return from_integer(type, value, (__int128)value->i64 * (type == ST_DATE ? 1 : DAY_US), to, err);
    if (type == ST_DATE && value->i64 % DAY_US != 0)
        return refuse(value, "is not a", type, err);
    return from_integer(type, value, type == ST_DATE ? value->i64 / DAY_US : value->i64, to, err);
}

/* To or from a decimal. A float is taken only if it prints as the same number again. */
static sluice_status through_text(st_type type, const st_arrow_value *value, st_datum_room *room, st_datum *ret_datum,
                                  sluice_error *err)
{
    pf_buffer *text = &room->buffer;
    __int128 again = 0;

    PF_TRY(wk_arrow_text(value, text, err));
    PF_TRY(st_datum_parse(type, (st_text_style){0}, (const char *)text->data, text->length, room, ret_datum, err));
    if (type != ST_FLOAT32 && type != ST_FLOAT64)
        return SLUICE_OK;
    text->length = 0;
    PF_TRY(st_datum_text(type, *ret_datum, text, err));
    if (st_parse_decimal((const char *)text->data, text->length, ST_DECIMAL_DIGITS_MAX, value->scale, &again) ==
            ST_PARSE_OK &&
        again == value->digits)
        return SLUICE_OK;
    return refuse(value, "would be rounded as", type, err);
}

static sluice_status from_list(st_type type, const st_text_style *style, const st_arrow_value *list, pf_buffer *packed,
                               sluice_error *err)
{
    const st_arrow_array *items = list->items;
    st_datum_room room = {0};
    sluice_status status = SLUICE_OK;

    PF_TRY(st_items_check_count(type, list->length, err));
    if (st_vector_length(type) && items->field->kind == ST_ARROW_FLOATING_POINT &&
        items->field->unit == ST_ARROW_SINGLE && !items->validity && !items->dictionary)
        return pf_buffer_append(packed, items->values + (items->offset + list->u64) * sizeof(float),
                                list->length * sizeof(float), err);
    for (uint64_t i = 0; i < list->length; i++) {
        st_arrow_value item;
        st_datum datum;
        PF_GOTO(status, done, st_arrow_get(items, list->u64 + i, &item, err));
        PF_GOTO(status, done, wk_arrow_datum(st_type_item(type), style, &item, &room, &datum, err));
        PF_GOTO(status, done, st_items_put(type, datum, packed, err));
        if (packed->length > WK_VALUE_MAX) {
            status = pf_fail(err, SLUICE_CONSTRAINT_TYPE, "a list is longer than the limit of %llu bytes",
                             (unsigned long long)WK_VALUE_MAX);
            break;
        }
    }
done:
    pf_buffer_free(&room.buffer);
    return status;
}

static sluice_status from_bytes(st_type type, const st_text_style *style, const st_arrow_value *value,
                                st_datum_room *room, st_datum *ret_datum, sluice_error *err)
{
    *ret_datum = (st_datum){value->length ? (const char *)value->bytes : "", value->length};
    if (value->class == ST_CLASS_TEXT && value->extension == ST_EXTENSION_UUID && type == ST_BYTES) { /* Parquet's */
        char text[37] = "";
        memcpy(text, ret_datum->bytes, value->length == 36 ? 36 : 0);
        *ret_datum = (st_datum){room->fixed, sizeof(pf_id)};
        return pf_id_parse(text, (void *)room->fixed) ? SLUICE_OK
                                                      : refuse(value, "is not a UUID to store as", type, err);
    }
    if (value->class == ST_CLASS_TEXT && style)
        return memchr(ret_datum->bytes, 0, value->length)
                   ? pf_fail(err, SLUICE_CONSTRAINT_TYPE, "there is a NUL byte in the text")
                   : st_datum_parse(type, *style, ret_datum->bytes, value->length, room, ret_datum, err);
    if (value->class == ST_CLASS_TEXT || type == ST_BYTES)
        return SLUICE_OK;
    if (value->length != sizeof(pf_id))
        return refuse(value, "is not a UUID to store as", type, err);
    PF_TRY(st_datum_text(ST_COMMIT_ID, *ret_datum, &room->buffer, err));
    *ret_datum = (st_datum){room->buffer.data, room->buffer.length};
    return SLUICE_OK;
}

/* The parser of JSON text has the last word: it enforces the limits of a json property. */
static sluice_status to_json(const st_arrow_value *value, st_datum_room *room, st_datum *ret_datum, sluice_error *err)
{
    pf_buffer text = {0};
    sluice_status status = put_json(value, &text, err);

    if (status == SLUICE_OK)
        status =
            st_datum_parse(ST_JSON, (st_text_style){0}, (const char *)text.data, text.length, room, ret_datum, err);
    pf_buffer_free(&text);
    return status;
}

sluice_status wk_arrow_datum(st_type type, const st_text_style *style, const st_arrow_value *value, st_datum_room *room,
                             st_datum *ret_datum, sluice_error *err)
{
    room->buffer.length = 0;
    *ret_datum = (st_datum){room->fixed, type == ST_BOOL ? 1 : st_type_width(type)};
    if (type == ST_JSON && value->class != ST_CLASS_NOTHING && value->class != ST_CLASS_TEXT)
        return to_json(value, room, ret_datum, err);
    switch (value->class) {
    case ST_CLASS_NOTHING:
        *ret_datum = (st_datum){0};
        return SLUICE_OK;
    case ST_CLASS_TRUTH:
        room->fixed[0] = value->truth;
        return SLUICE_OK;
    case ST_CLASS_TEXT:
    case ST_CLASS_BYTES:
        return from_bytes(type, style, value, room, ret_datum, err);
    case ST_CLASS_DAY:
    case ST_CLASS_MOMENT:
        return from_time(type, value, room->fixed, err);
    case ST_CLASS_LIST:
        PF_TRY(from_list(type, style, value, &room->buffer, err));
        *ret_datum = (st_datum){room->buffer.data ? (const char *)room->buffer.data : "", room->buffer.length};
        return SLUICE_OK;
    case ST_CLASS_SIGNED:
    case ST_CLASS_UNSIGNED:
    case ST_CLASS_FLOATING:
    case ST_CLASS_EXACT:
    case ST_CLASS_MAP:
    case ST_CLASS_STRUCT:
        break;
    }
    PF_ASSERT(value->class < ST_CLASS_LIST); /* the table converts maps and structs only to json */
    if (value->class == ST_CLASS_EXACT || st_type_kind(type) == ST_DECIMAL)
        return through_text(type, value, room, ret_datum, err);
    if (value->class == ST_CLASS_FLOATING)
        return from_float(type, value, room->fixed, err);
    return from_integer(type, value, value->class == ST_CLASS_UNSIGNED ? (__int128)value->u64 : value->i64, room->fixed,
                        err);
}

/* wk_arrow_datum for a list of strings that may hold U+0000. */
static sluice_status from_list_with_nul(st_type type, const st_arrow_value *value, st_datum_room *room,
                                        st_datum *ret_datum, sluice_error *err)
{
    PF_TRY(wk_arrow_datum(type, NULL, value, room, ret_datum, err));
    for (st_datum rest = *ret_datum, item; rest.bytes && st_items_next(type, &rest, &item);)
        if (item.bytes && !st_utf8_is_valid(item.bytes, item.length))
            return pf_fail(err, SLUICE_CONSTRAINT_TYPE, "an item of the list is not UTF-8");
    return SLUICE_OK;
}

/* Sets the fault if the value is an integer, or a list with one, that the floats of this type would round. */
static sluice_status check_rounding(const wk_target *target, st_type type, const st_arrow_value *value, wk_fault *fault,
                                    sluice_error *err)
{
    const uint64_t all_exact = UINT64_C(1) << (type == ST_FLOAT64 ? 53 : 24);
    char text[ST_SCALAR_TEXT_MAX];
    size_t length = 0;

    if (value->class == ST_CLASS_LIST && st_arrow_field_class(value->items->field) != ST_CLASS_FLOATING)
        for (uint64_t i = 0; i < value->length && !fault->present; i++) {
            st_arrow_value item;
            PF_TRY(st_arrow_get(value->items, value->u64 + i, &item, err));
            PF_TRY(check_rounding(target, type, &item, fault, err));
        }
    if (value->class == ST_CLASS_UNSIGNED && value->u64 > all_exact)
        length = st_format_u64(value->u64, text);
    if (value->class == ST_CLASS_SIGNED && (value->i64 > (int64_t)all_exact || value->i64 < -(int64_t)all_exact))
        length = st_format_i64(value->i64, text);
    if (length > 0 && wk_float_rounds_integer(type, text, length))
        wk_refuse_rounded(target, type, text, length, fault);
    return SLUICE_OK;
}

sluice_status wk_arrow_put(wk_rows *rows, const wk_target *target, const st_arrow_value *value, uint64_t *bytes,
                           wk_fault *fault, sluice_error *err)
{
    sluice_error cause;
    st_datum datum;

    *bytes += WK_ARROW_VALUE_BYTES;
    if (value->class == ST_CLASS_TEXT && value->extension != ST_EXTENSION_UUID) {
        *bytes += value->length;
        return wk_rows_text(rows, target, value->length ? (const char *)value->bytes : "", (size_t)value->length, fault,
                            err);
    }
    wk_slot slot = wk_rows_slot(rows, target);
    const st_type type = slot.spec->type;
    const sluice_status status = type == ST_LIST_OF(ST_STRING) && rows->input->dialect->allow_nul
                                     ? from_list_with_nul(type, value, &rows->room, &datum, &cause)
                                     : wk_arrow_datum(type, &target->style, value, &rows->room, &datum, &cause);
    if (status != SLUICE_OK) {
        PF_TRY(wk_rows_reject(target, &cause, fault, err));
        if (value->class == ST_CLASS_EXACT)
            wk_hint(fault,
                    "give the property a type that holds the value, such as decimal(38,%d), or cast the column first",
                    value->scale > 0 ? value->scale : 0);
        return SLUICE_OK;
    }
    const st_type item = st_type_has_items(type) ? st_type_item(type) : type;
    if (value->class != ST_CLASS_FLOATING && (item == ST_FLOAT32 || item == ST_FLOAT64)) {
        PF_TRY(check_rounding(target, item, value, fault, err));
        if (fault->present)
            return SLUICE_OK;
    }
    if (type == ST_STRING || type == ST_BYTES || type == ST_JSON)
        *bytes += datum.length;
    return wk_rows_datum(rows, target, &slot, datum, fault, err);
}
