/* See convert.h. */
#include "store/schema/convert.h"
#include "platform/reason.h"
#include "store/arrow/list.h"
#include "store/value/scalar.h"
#include <math.h>

#define DAY_US INT64_C(86400000000)

void st_converter_free(st_converter *converter)
{
    pf_buffer_free(&converter->room.buffer);
    pf_buffer_free(&converter->text);
    pf_buffer_free(&converter->back);
    pf_buffer_free(&converter->items);
}

/* ---- numbers ---- */

static bool is_float(st_type type)
{
    return type == ST_FLOAT32 || type == ST_FLOAT64;
}

static bool is_integer(st_type type)
{
    return type == ST_INT32 || type == ST_INT64 || type == ST_UINT64;
}

static bool is_digit(char c)
{
    return c >= '0' && c <= '9';
}

static double float_of(st_type type, st_datum value)
{
    float narrow;
    double wide;
    if (type == ST_FLOAT64) {
        memcpy(&wide, value.bytes, sizeof wide);
        return wide;
    }
    memcpy(&narrow, value.bytes, sizeof narrow);
    return (double)narrow;
}

/* The shortest text of a large float is not its value, so an integer is compared with all of its digits. */
static sluice_status put_text(st_type type, st_datum value, st_type other, pf_buffer *text, sluice_error *err)
{
    const double number = is_float(type) && is_integer(other) ? float_of(type, value) : 0;
    text->length = 0;
    return fabs(number) >= 0x1p24 && fabs(number) < 0x1p65 && (double)(__int128)number == number
               ? pf_buffer_append_format(text, err, "%.0f", number)
               : st_datum_text(type, value, text, err);
}

/* Keeps only the significant digits of each number in a text. */
static void keep_digits(pf_buffer *text)
{
    size_t kept = 0, start = 0;
    bool exponent = false;
    for (size_t i = 0; i <= text->length; i++) {
        const char c = i < text->length ? (char)text->data[i] : ',';
        exponent = c == 'e' || c == 'E' || (exponent && (is_digit(c) || c == '+' || c == '-'));
        if (exponent || c == '.' || (c == '0' && kept == start))
            continue;
        if (is_digit(c)) {
            text->data[kept++] = (uint8_t)c;
            continue;
        }
        while (kept > start && text->data[kept - 1] == '0')
            kept--;
        start = kept;
    }
    text->length = kept;
}

/* A float is read to the nearest value, which is the written one if it has the same digits. */
static sluice_status check_digits(st_converter *c, st_type from, st_type to, st_datum *value, sluice_error *err)
{
    PF_TRY(put_text(to, *value, from, &c->back, err));
    keep_digits(&c->text);
    keep_digits(&c->back);
    if (c->text.length != c->back.length || (c->text.length && memcmp(c->text.data, c->back.data, c->text.length) != 0))
        *value = (st_datum){0};
    return SLUICE_OK;
}

/* ---- values ---- */

static st_datum keep(st_converter *c, const void *bytes, size_t length)
{
    memcpy(c->room.fixed, bytes, length);
    return (st_datum){c->room.fixed, length};
}

static st_datum convert_float(st_converter *c, st_type from, st_datum value, st_type to, bool rounds)
{
    double wide = float_of(from, value);
    if (to == ST_FLOAT64) {
        wide = from == ST_FLOAT32 ? st_widen_float((float)wide) : wide;
        return keep(c, &wide, sizeof wide);
    }
    if (isfinite(wide) && fabs(wide) > 0x1.fffffep127)
        return (st_datum){0};
    const float narrow = (float)wide;
    const bool fits = rounds || (double)narrow == wide || isnan(wide) || st_widen_float(narrow) == wide;
    return fits ? keep(c, &narrow, sizeof narrow) : (st_datum){0};
}

static st_datum convert_timestamp(st_converter *c, st_datum value)
{
    int64_t us;
    memcpy(&us, value.bytes, sizeof us);
    const int32_t days = (int32_t)(us / DAY_US);
    return us % DAY_US == 0 ? keep(c, &days, sizeof days) : (st_datum){0};
}

static sluice_status convert_one(st_converter *c, st_type from, st_datum value, st_type to, bool rounds,
                                 st_datum *ret_value, sluice_error *err)
{
    char digits[ST_SCALAR_TEXT_MAX];
    __int128 integer;
    PF_ERROR(cause);
    *ret_value = (st_datum){0};
    if ((is_float(from) && is_float(to)) || (from == ST_TIMESTAMP && to == ST_DATE)) {
        *ret_value = is_float(to) ? convert_float(c, from, value, to, rounds) : convert_timestamp(c, value);
        return SLUICE_OK;
    }
    c->text.length = 0;
    PF_TRY(to == ST_JSON && from != ST_STRING ? st_datum_json(from, value, &c->text, err)
                                              : put_text(from, value, to, &c->text, err));
    const char *text = c->text.length ? (const char *)c->text.data : "";
    size_t length = c->text.length;
    const size_t sign = length > 0 && text[0] == '-';
    if (from == ST_STRING && st_type_is_number(to) && length > sign + 1 && text[sign] == '0' &&
        is_digit(text[sign + 1]))
        return SLUICE_OK;
    if (is_integer(to) && st_parse_decimal(text, length, ST_DECIMAL_DIGITS_MAX, 0, &integer) == ST_PARSE_OK) {
        length = st_format_decimal(integer, 0, digits);
        text = digits;
    }
    sluice_status status = st_datum_parse(to, (st_text_style){0}, text, length, &c->room, ret_value, &cause);
    if (status != SLUICE_OK) {
        *ret_value = (st_datum){0};
        return pf_error_is(&cause, PF_REASON_NO_MEMORY) ? pf_fail_memory(err) : SLUICE_OK;
    }
    const bool floats = is_float(st_type_has_items(to) ? st_type_item(to) : to);
    return floats && !rounds && ret_value->bytes ? check_digits(c, from, to, ret_value, err) : SLUICE_OK;
}

static sluice_status convert_items(st_converter *c, st_type from, st_datum rest, st_type to, st_datum *ret_value,
                                   sluice_error *err)
{
    uint64_t count = 0;
    *ret_value = (st_datum){0};
    c->items.length = 0;
    for (st_datum item; st_items_next(from, &rest, &item); count++) {
        const bool is_null = !item.bytes;
        if (!is_null)
            PF_TRY(convert_one(c, st_type_item(from), item, st_type_item(to), st_vector_length(to) > 0, &item, err));
        if (!item.bytes && (!is_null || st_vector_length(to)))
            return SLUICE_OK;
        PF_TRY(st_items_put(to, item, &c->items, err));
    }
    if (st_items_check_count(to, count, NULL) == SLUICE_OK)
        *ret_value = (st_datum){c->items.length ? (const char *)c->items.data : "", c->items.length};
    return st_items_end(rest, err);
}

sluice_status st_datum_convert(st_converter *converter, st_type from, st_datum value, st_type to, st_datum *ret_value,
                               sluice_error *err)
{
    PF_ASSERT(value.bytes);
    return st_type_has_items(from) && st_type_has_items(to)
               ? convert_items(converter, from, value, to, ret_value, err)
               : convert_one(converter, from, value, to, st_vector_length(to) > 0, ret_value, err);
}

/* ---- tables ---- */

static bool same_members(const st_type_def *one, const st_type_def *two)
{
    bool same = one->table == two->table && one->identity == two->identity && one->key_count == two->key_count;
    for (uint32_t i = 0; same && i < one->key_count; i++) {
        const st_property *left = &one->properties[one->key[i]], *right = &two->properties[two->key[i]];
        same = left->id == right->id && left->type == right->type;
    }
    return same;
}

bool st_type_same_key(const st_schema *a, const st_type_def *one, const st_schema *b, const st_type_def *two)
{
    return same_members(one, two) && (!one->edge || (same_members(&a->types[one->from], &b->types[two->from]) &&
                                                     same_members(&a->types[one->to], &b->types[two->to])));
}

bool st_type_keeps_files(const st_schema *a, const st_type_def *stored, const st_schema *b, const st_type_def *wanted)
{
    bool keeps = st_type_same_key(a, stored, b, wanted);
    for (uint32_t i = 0; keeps && i < wanted->property_count; i++) {
        const st_property *property = &wanted->properties[i];
        const bool in_place = i < stored->property_count && stored->properties[i].id == property->id;
        const int at = in_place ? (int)i : st_type_find_property_id(stored, property->id);
        keeps = at < 0 || st_type_keeps_values(stored->properties[at].type, property->type);
    }
    return keeps;
}
