/* See widen.h. */
#include "worker/ingest/widen.h"
#include "store/value/scalar.h"

static unsigned integer_digits(st_type decimal)
{
    return st_decimal_precision(decimal) - st_decimal_scale(decimal);
}

bool wk_type_may_become(st_type from, st_type to)
{
    if (st_type_kind(from) == ST_DECIMAL && st_type_kind(to) == ST_DECIMAL)
        return from != to && st_decimal_scale(from) <= st_decimal_scale(to) &&
               integer_digits(from) <= integer_digits(to);
    return st_type_widens(from, to) ||
           (((from >= ST_INT32 && from <= ST_UINT64) || from == ST_FLOAT32) && to == ST_FLOAT64) ||
           (from == ST_DATE && to == ST_TIMESTAMP);
}

/* One decimal may have more digits before the point, and the other more after it. */
static st_type join_decimals(st_type a, st_type b)
{
    const unsigned before = integer_digits(integer_digits(a) > integer_digits(b) ? a : b);
    const unsigned scale = st_decimal_scale(st_decimal_scale(a) > st_decimal_scale(b) ? a : b);
    return before + scale <= ST_DECIMAL_DIGITS_MAX ? ST_DECIMAL_OF(before + scale, scale) : a;
}

void wk_loosen(st_type_def *type, uint32_t index, st_type wanted, bool nullable)
{
    st_property *property = &type->properties[index];
    const bool is_key = st_type_key_has(type, index);

    property->nullable |= nullable && !is_key;
    if (st_type_kind(property->type) == ST_DECIMAL && st_type_kind(wanted) == ST_DECIMAL)
        wanted = join_decimals(property->type, wanted);
    if (wk_type_may_become(property->type, wanted) && (!is_key || wanted == ST_INT64))
        property->type = wanted;
}

typedef struct value {
    const wk_spelling *spelling;
    const char *text;
    size_t length;
    st_converter *scratch;
} value;

/* Any fraction is rounded to some float64, as in a load. Other floats must keep every digit. */
static bool fits(const value *v, st_type type)
{
    char spelled[WK_SPELLED_MAX];
    const size_t length = wk_respell(v->spelling, type, v->text, v->length, spelled);
    const st_datum text = length ? (st_datum){spelled, length} : (st_datum){v->text, v->length};
    st_datum parsed = {0};

    if (length == 0 && st_type_is_number(type) && wk_spelling_applies(v->spelling, type))
        return false; /* as in wk_parse_spelled, a number has no other form than the declared one */
    if (type == ST_FLOAT32 || (type == ST_FLOAT64 && !memchr(text.bytes, '.', text.length)))
        return st_datum_convert(v->scratch, ST_STRING, text, type, &parsed, NULL) == SLUICE_OK && parsed.bytes;
    return st_datum_parse(type, (st_text_style){0}, text.bytes, text.length, &v->scratch->room, &parsed, NULL) ==
           SLUICE_OK;
}

static st_type widen_decimal(const value *v, st_type type)
{
    const unsigned before = integer_digits(type);
    for (unsigned scale = st_decimal_scale(type); before + scale <= ST_DECIMAL_DIGITS_MAX; scale++) {
        if (!fits(v, ST_DECIMAL_OF(ST_DECIMAL_DIGITS_MAX, scale)))
            continue;
        unsigned precision = before + scale;
        while (!fits(v, ST_DECIMAL_OF(precision, scale)))
            precision++;
        return ST_DECIMAL_OF(precision, scale);
    }
    return type;
}

st_type wk_widened_type(const wk_spelling *spelling, st_type type, const char *text, size_t length,
                        st_converter *scratch)
{
    static const st_type wider[] = {ST_INT64, ST_FLOAT64, ST_TIMESTAMP};
    const value v = {spelling, length ? text : "", length, scratch};

    if (st_type_kind(type) == ST_DECIMAL)
        return fits(&v, type) ? type : widen_decimal(&v, type);
    for (size_t i = 0; i < sizeof wider / sizeof *wider; i++) {
        if (!wk_type_may_become(type, wider[i]))
            continue;
        if (fits(&v, type))
            break;
        if (fits(&v, wider[i]))
            return wider[i];
    }
    return type;
}

bool wk_may_be_rounded(const wk_spelling *spelling, st_type type, const char *text, size_t length)
{
    return type >= ST_INT32 && type <= ST_UINT64 && wk_is_rounded_integer(spelling, text, length);
}
