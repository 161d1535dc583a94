/* See widen.h. */
#include "worker/ingest/widen.h"

static unsigned integer_digits(st_type decimal)
{
    return st_decimal_precision(decimal) - st_decimal_scale(decimal);
}

bool wk_type_may_become(st_type from, st_type to)
{
    if (st_type_kind(from) == ST_DECIMAL && st_type_kind(to) == ST_DECIMAL)
        return from != to && st_decimal_scale(from) <= st_decimal_scale(to) &&
               integer_digits(from) <= integer_digits(to);
    return st_type_widens(from, to) || (from >= ST_INT32 && from <= ST_UINT64 && to == ST_FLOAT64) ||
           (from == ST_DATE && to == ST_TIMESTAMP);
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
