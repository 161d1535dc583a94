/*
 * Values from and to the types of columns (convert.h).
 */
#include "platform/reason.h"
#include "query/value/convert.h"
#include "query/value/stored_instants.h"
#include "query/value/temporal.h"
#include "store/arrow/list.h"
#include "store/value/scalar.h"
#include <math.h>

#define FLOAT32_OVERFLOW 0x1.ffffffp127 /* the least number whose nearest float32 is infinite */

typedef union number {
    int32_t i32;
    int64_t i64;
    float f32;
    double f64;
    __int128 i128;
} number;

static bool to_decimal(st_type type, qy_value value, __int128 *ret_digits)
{
    char text[ST_SCALAR_TEXT_MAX];
    size_t length = value.kind == QY_INTEGER ? st_format_i64(value.integer, text) : st_format_f64(value.real, text);
    return st_parse_decimal(text, length, st_decimal_precision(type), st_decimal_scale(type), ret_digits) ==
           ST_PARSE_OK;
}

static sluice_status inexact(qy_context *cx, const char *text, size_t length, bool shown, qy_value *ret)
{
    if (shown)
        return qy_string_copy(cx, text, length, ret);
    (void)qy_fail(cx->err, QY_ARITHMETIC_ERROR, "NumberOutOfRange",
                  "the stored number %.*s fits neither Integer nor Float", (int)length, text);
    pf_hint(cx->err, "Read this property with SQL.");
    pf_set_reason(cx->err, PF_REASON_WIDE_NUMBER);
    return SLUICE_CONSTRAINT_TYPE;
}

static sluice_status from_decimal(qy_context *cx, st_type type, __int128 digits, bool shown, qy_value *ret)
{
    char text[ST_SCALAR_TEXT_MAX];
    size_t length = st_format_decimal(digits, st_decimal_scale(type), text);
    *ret = qy_integer((int64_t)digits);
    if (st_decimal_scale(type) == 0 && ret->integer == digits)
        return SLUICE_OK;
    __int128 again = 0;
    *ret = qy_float(0);
    if (st_parse_f64(text, length, &ret->real) == ST_PARSE_OK && to_decimal(type, *ret, &again) && again == digits)
        return SLUICE_OK;
    __int128 whole = digits;
    for (uint32_t i = 0; i < st_decimal_scale(type); i++)
        whole /= 10;
    *ret = qy_integer((int64_t)whole);
    if (to_decimal(type, *ret, &again) && again == digits)
        return SLUICE_OK;
    return inexact(cx, text, length, shown, ret);
}

static sluice_status from_datum(qy_context *cx, st_type type, st_datum datum, bool shown, qy_value *ret);

static sluice_status from_vector(qy_context *cx, st_datum packed, qy_value *ret)
{
    const size_t count = packed.length / sizeof(float);
    qy_value *items;
    PF_TRY(st_items_end((st_datum){packed.bytes, packed.length % sizeof(float)}, cx->err));
    PF_TRY(PF_ARENA_NEW(cx->arena, items, count, cx->err));
    for (size_t i = 0; i < count; i++) {
        float item;
        memcpy(&item, (const char *)packed.bytes + i * sizeof item, sizeof item);
        items[i] = qy_float(st_widen_float(item));
    }
    return qy_list(cx, items, count, ret);
}

static sluice_status from_items(qy_context *cx, st_type type, st_datum packed, bool shown, qy_value *ret)
{
    st_datum rest = packed, item;
    size_t count = 0;
    while (st_items_next(type, &rest, &item))
        count++;
    PF_TRY(st_items_end(rest, cx->err));
    qy_value *items;
    PF_TRY(PF_ARENA_NEW(cx->arena, items, count, cx->err));
    for (size_t i = 0; st_items_next(type, &packed, &item); i++)
        PF_TRY(from_datum(cx, st_type_item(type), item, shown, &items[i]));
    return qy_list(cx, items, count, ret);
}

static sluice_status from_datum(qy_context *cx, st_type type, st_datum datum, bool shown, qy_value *ret)
{
    number n = {.i128 = 0};
    char text[ST_SCALAR_TEXT_MAX];
    *ret = qy_null();
    if (!datum.bytes)
        return SLUICE_OK;
    if (st_type_width(type) == 8) /* a constant size makes the common case one load */
        memcpy(&n, datum.bytes, 8);
    else
        memcpy(&n, datum.bytes, st_type_width(type));
    switch (st_type_kind(type)) {
    case ST_BOOL:
        *ret = qy_boolean(*(const uint8_t *)datum.bytes != 0);
        break;
    case ST_INT32:
        *ret = qy_integer(n.i32);
        break;
    case ST_UINT64:
    case ST_ROW_ID:
    case ST_INT64:
        if (n.i64 < 0 && type != ST_INT64)
            return inexact(cx, text, st_format_u64((uint64_t)n.i64, text), shown, ret);
        *ret = qy_integer(n.i64);
        break;
    case ST_FLOAT32:
    case ST_FLOAT64:
        *ret = qy_float(type == ST_FLOAT64 ? n.f64 : st_widen_float(n.f32));
        break;
    case ST_DATE:
        *ret = qy_stored_date(n.i32);
        break;
    case ST_TIMESTAMP:
        *ret = qy_stored_timestamp(n.i64);
        break;
    case ST_DECIMAL:
        return from_decimal(cx, type, n.i128, shown, ret);
    case ST_JSON:
        return qy_from_json(cx, datum.bytes, datum.length, shown ? QY_JSON_SHOWN : QY_JSON_PLAIN, ret);
    case ST_LIST:
        return from_items(cx, type, datum, shown, ret);
    case ST_VECTOR:
        return from_vector(cx, datum, ret);
    default:
        *ret = qy_string(datum.bytes, datum.length);
        ret->kind = type == ST_STRING ? QY_STRING : QY_BYTES;
    }
    return SLUICE_OK;
}

sluice_status qy_from_datum(qy_context *cx, st_type type, st_datum datum, qy_value *ret)
{
    return from_datum(cx, type, datum, false, ret);
}

sluice_status qy_show_datum(qy_context *cx, st_type type, st_datum datum, qy_value *ret)
{
    return from_datum(cx, type, datum, true, ret);
}

static qy_fit fit_number(st_type type, qy_value value, number *n)
{
    bool integer = value.kind == QY_INTEGER;
    if (st_type_kind(type) == ST_DECIMAL)
        return !to_decimal(type, value, &n->i128)         ? QY_FIT_NONE
               : integer == (st_decimal_scale(type) == 0) ? QY_FIT_EXACT
                                                          : QY_FIT_EQUAL;
    if (type == ST_FLOAT32 || type == ST_FLOAT64) {
        /* Every NaN gets the bits that its text is read as, since a sync compares bits. */
        double real = n->f64 = isnan(qy_real(value)) ? (double)NAN : qy_real(value);
        if (type == ST_FLOAT32 && isfinite(real) && fabs(real) >= FLOAT32_OVERFLOW)
            return QY_FIT_NONE;
        if (type == ST_FLOAT32)
            real = st_widen_float(n->f32 = (float)real);
        if (qy_order(value, qy_float(real)) != 0)
            return integer ? QY_FIT_NONE : QY_FIT_ROUNDED;
        return integer ? QY_FIT_EQUAL : QY_FIT_EXACT;
    }
    int64_t whole = value.integer;
    if (!integer && (!qy_truncate(value.real, &whole) || (double)whole != value.real))
        return QY_FIT_NONE;
    if (type == ST_INT32 ? whole < INT32_MIN || whole > INT32_MAX : type != ST_INT64 && whole < 0)
        return QY_FIT_NONE;
    if (type == ST_INT32)
        n->i32 = (int32_t)whole;
    else
        n->i64 = whole;
    return integer ? QY_FIT_EXACT : QY_FIT_EQUAL;
}

static qy_fit fit_instant(qy_value value, number *n)
{
    qy_nanos nanos = qy_temporal_nanos(value), unit = value.kind == QY_DATE ? QY_DAY : 1000;
    qy_nanos count = qy_floor_divide(nanos, unit);
    if (value.kind == QY_DATE)
        return (n->i32 = (int32_t)count) == count ? QY_FIT_EXACT : QY_FIT_NONE;
    qy_moment moment = qy_moment_of(value);
    if ((n->i64 = (int64_t)count) != count || count * unit != nanos)
        return QY_FIT_NONE;
    const bool is_utc = value.kind == QY_DATETIME && !moment.offset && !qy_has_region(&moment);
    return is_utc ? QY_FIT_EXACT : QY_FIT_EQUAL;
}

static qy_fit fit_scalar(st_type type, qy_value value, uint8_t fixed[16], st_datum *ret_datum)
{
    number n = {.i128 = 0};
    qy_fit fit = QY_FIT_NONE;
    *ret_datum = (st_datum){fixed, st_type_width(type)};
    if (value.kind == QY_NULL)
        fit = QY_FIT_EXACT, *ret_datum = (st_datum){0};
    else if (type == ST_BOOL && value.kind == QY_BOOLEAN)
        fit = QY_FIT_EXACT, *ret_datum = (st_datum){value.boolean ? "\1" : "", 1};
    else if ((type == ST_STRING && value.kind == QY_STRING) || (type == ST_BYTES && value.kind == QY_BYTES))
        fit = QY_FIT_EXACT, *ret_datum = (st_datum){value.text, value.length};
    else if ((type == ST_DATE && value.kind == QY_DATE) || (type == ST_TIMESTAMP && qy_has_kind(value, QY_DATETIMES)))
        fit = fit_instant(value, &n);
    else if (qy_has_kind(value, QY_NUMBERS) &&
             (st_type_is_number(type) || type == ST_ROW_ID || st_type_kind(type) == ST_DECIMAL))
        fit = fit_number(type, value, &n);
    memcpy(fixed, &n, sizeof n);
    return fit;
}

static sluice_status is_plain_json(qy_context *cx, qy_value value, bool *ret)
{
    const bool nested = value.kind == QY_LIST || value.kind == QY_MAP;
    *ret = nested                    ? value.depth <= ST_JSON_VALUE_DEPTH
           : value.kind == QY_STRING ? !memchr(value.text, 0, value.length)
           : value.kind == QY_FLOAT  ? isfinite(value.real)
                                     : qy_has_kind(value, QY_IS(QY_NULL) | QY_IS(QY_BOOLEAN) | QY_IS(QY_INTEGER));
    for (size_t i = 0; nested && *ret && i < qy_part_count(value); i++)
        PF_TRY(is_plain_json(cx, value.items[i], ret));
    return qy_visit(cx->graph, value, cx->err);
}

static bool may_hold_items(st_type type, qy_value value)
{
    return value.kind == QY_LIST &&
           (st_vector_length(type) ? value.length == st_vector_length(type) : value.length <= ST_LIST_ITEMS_MAX);
}

sluice_status qy_to_datum(qy_context *cx, st_type type, qy_value value, st_datum_room *room, st_datum *ret_datum,
                          qy_fit *ret_fit)
{
    if (!st_type_is_nested(type) || value.kind == QY_NULL) {
        *ret_fit = fit_scalar(type, value, room->fixed, ret_datum);
        return SLUICE_OK;
    }
    bool fits = type != ST_JSON && may_hold_items(type, value);
    if (type == ST_JSON)
        PF_TRY(is_plain_json(cx, value, &fits));
    qy_fit fit = fits ? QY_FIT_EXACT : QY_FIT_NONE;
    room->buffer.length = 0;
    if (type == ST_JSON && fit != QY_FIT_NONE)
        PF_TRY(qy_to_json(cx, value, QY_JSON_PLAIN, &room->buffer));
    for (size_t i = 0; type != ST_JSON && fit != QY_FIT_NONE && i < value.length; i++) {
        st_datum item;
        PF_TRY(qy_visit(cx->graph, value.items[i], cx->err));
        qy_fit item_fit = fit_scalar(st_type_item(type), value.items[i], room->fixed, &item);
        fit = st_vector_length(type) && !item.bytes ? QY_FIT_NONE : item_fit < fit ? item_fit : fit;
        if (fit != QY_FIT_NONE)
            PF_TRY(st_items_put(type, item, &room->buffer, cx->err));
    }
    *ret_datum = (st_datum){room->buffer.length ? (const void *)room->buffer.data : "", room->buffer.length};
    *ret_fit = fit;
    return SLUICE_OK;
}

bool qy_column_type(qy_value value, st_type *ret_type)
{
    static const st_type types[] = {ST_BOOL, ST_INT64, ST_FLOAT64, ST_STRING, ST_BYTES, ST_DATE, ST_TIMESTAMP};
    bool list = value.kind == QY_LIST;
    const qy_value *items = list ? value.items : &value;
    size_t count = list ? value.length : 1;
    for (size_t t = 0; t < sizeof types / sizeof *types && count <= ST_LIST_ITEMS_MAX; t++) {
        uint8_t fixed[16];
        st_datum datum;
        size_t fitting = 0, nulls = 0;
        for (; fitting < count && fit_scalar(types[t], items[fitting], fixed, &datum) == QY_FIT_EXACT; fitting++)
            nulls += !datum.bytes;
        if (fitting == count && nulls < count) {
            *ret_type = list ? ST_LIST_OF(types[t]) : types[t];
            return true;
        }
    }
    return false;
}

sluice_status qy_check_property(qy_context *cx, qy_value value)
{
    bool list = value.kind == QY_LIST;
    for (size_t i = 0; i < (list ? value.length : 1); i++) {
        qy_value item = list ? value.items[i] : value;
        if (qy_has_kind(item, QY_CONTAINERS | QY_ENTITIES))
            return qy_fail(cx->err, QY_TYPE_ERROR, "InvalidPropertyType",
                           "a property holds a simple value or a list of simple values, not a %s%s",
                           list ? "list with a " : "", qy_kind_name(item.kind));
    }
    return SLUICE_OK;
}
