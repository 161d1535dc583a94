#include "worker/ingest/natural.h"

#include "platform/reason.h"
#include "platform/wide_float.h"
#include "store/arrow/list.h"
#include "store/format/tokens.h"
#include "store/value/scalar.h"
#include "worker/ingest/hints.h"
#include "worker/ingest/rows_build.h"
#include "worker/ingest/widen.h"
#include <math.h>
#include <stdio.h>
#include <string.h>

#define BIT(n)       (1u << (n))
#define INTEGERS     (BIT(ST_INT64) | BIT(ST_UINT64))
#define TIMES        (BIT(ST_DATE) | BIT(ST_TIMESTAMP))
#define EXACT_MAX    (UINT64_C(1) << 53) /* float64 holds every integer up to it, */
#define EXACT_DIGITS 15u                 /* every decimal of so many digits, */
#define FLOAT_DIGITS 17u                 /* and some of so many */
#define SAFE_POWER   280                 /* of ten: such a decimal neither overflows nor is subnormal */

static bool is_digit(char c)
{
    return c >= '0' && c <= '9';
}

/* ---- numbers ---- */

typedef struct number { /* [-]whole[.fraction][exponent], where the first two are counts of digits */
    size_t sign, whole, fraction, mantissa /* its length */, significant;
    uint64_t digits; /* the first FLOAT_DIGITS significant ones */
    int64_t power;   /* of ten, by which `digits` is multiplied */
    bool point;
} number;

static bool split_number(const char *text, size_t length, number *n)
{
    size_t at = length > 0 && text[0] == '-', seen = 0;
    int64_t exponent = 0;

    *n = (number){.sign = at};
    for (; at < length && (is_digit(text[at]) || (text[at] == '.' && !n->point)); at++) {
        if (text[at] == '.') {
            n->point = true;
            continue;
        }
        ++*(n->point ? &n->fraction : &n->whole);
        seen += seen || text[at] != '0';
        n->significant = text[at] != '0' ? seen : n->significant;
        if (seen <= FLOAT_DIGITS)
            n->digits = n->digits * 10 + (uint64_t)(text[at] - '0');
        n->power += (seen > FLOAT_DIGITS) - n->point;
    }
    n->mantissa = at;
    if (n->whole + n->fraction == 0 || at == length)
        return n->whole + n->fraction > 0;
    if ((text[at++] | 32) != 'e' || at == length)
        return false;
    bool minus = text[at] == '-';
    for (at += at + 1 < length && (minus || text[at] == '+'); at < length && is_digit(text[at]); at++)
        exponent = exponent > INT32_MAX ? exponent : exponent * 10 + (text[at] - '0');
    n->power += minus ? -exponent : exponent;
    return at == length;
}

/* Does the nearest float64 differ from the number by more than half of its last significant digit? */
static bool is_rounded(const number *n)
{
    uint64_t digits = n->digits;
    pf_wide_float scale = 1, square = 10;

    if (digits == 0 || (n->significant <= EXACT_DIGITS && n->power >= -SAFE_POWER))
        return false;
    if (n->significant > FLOAT_DIGITS || n->power < -2 * SAFE_POWER)
        return true;
    for (int64_t left = n->power < 0 ? -n->power : n->power; left; left /= 2) {
        scale *= left % 2 ? square : 1;
        square *= square;
    }
    pf_wide_float exact = n->power < 0 ? (pf_wide_float)digits / scale : (pf_wide_float)digits * scale;
    while (digits % 10 == 0)
        digits /= 10;
    pf_wide_float error = ((pf_wide_float)(double)exact - exact) / exact * (pf_wide_float)digits;
    return error > 0.55L || error < -0.55L; /* the margin covers the rounding of these steps */
}

/* numpy writes 19 digits, as in 1.000000000000000056e-01. They are those of a float64, so nothing is lost. */
static bool is_printed_float(const char *text, size_t length, const number *n)
{
    char printed[48];
    double value;

    if (n->whole != 1 || n->mantissa == length || length >= sizeof printed ||
        st_parse_f64(text, length, &value) != ST_PARSE_OK)
        return false;
    (void)snprintf(printed, sizeof printed, "%.*e", (int)n->fraction, value);
    return memcmp(printed, text, n->sign + 1) == 0 &&
           memcmp(printed + n->sign + 2, text + n->sign + 2, n->fraction) == 0;
}

static unsigned integer_types(const char *text, size_t length)
{
    size_t sign = text[0] == '-';
    uint64_t value;

    if (st_parse_u64(text + sign, length - sign, &value) != ST_PARSE_OK)
        return 0;
    if (sign && value == 0)
        return BIT(ST_FLOAT64);
    return (sign ? 0 : BIT(ST_UINT64)) | (value <= (uint64_t)INT64_MAX + sign ? BIT(ST_INT64) : 0) |
           (value <= EXACT_MAX ? BIT(ST_FLOAT64) : 0);
}

/* `declared`: the file marks it as a number, so its spelling means nothing. */
static wk_nature of_number(const char *text, size_t length, const number *n, bool declared)
{
    wk_nature nature = {.typed = true};
    char spelled[WK_SPELLED_MAX];
    double value;

    if (n->whole > 1 && text[n->sign] == '0') /* 007 is a code */
        return nature;
    if (!n->point && n->mantissa == length) {
        nature.natural = integer_types(text, length);
        return nature;
    }
    bool bare_exponent = !declared && !n->point && is_digit(text[n->mantissa + 1]);
    if ((bare_exponent && text[n->mantissa] == 'E') || /* and so is 12E3 */
        (n->power > SAFE_POWER && st_parse_f64(text, length, &value) != ST_PARSE_OK))
        return nature;
    nature.natural = BIT(ST_FLOAT64);
    bool padded = !declared && n->mantissa == length && n->fraction > 1 && text[length - 1] == '0';
    nature.changes = (padded ? BIT(WK_CHANGE_ZEROS) : 0) | (bare_exponent ? BIT(WK_CHANGE_EXPONENT) : 0) |
                     (is_rounded(n) && !is_printed_float(text, length, n) ? BIT(WK_CHANGE_DIGITS) : 0);
    /* R writes the integer 100000 as 1e+05, since that is shorter. */
    size_t size = n->mantissa < length && text[n->mantissa] == 'e' && text[n->mantissa + 1] == '+'
                      ? wk_respell(&(wk_spelling){0}, ST_INT64, text, length, spelled)
                      : 0;
    if (size > length && integer_types(spelled, size) & BIT(ST_FLOAT64))
        nature.natural |= integer_types(spelled, size);
    return nature;
}

/* ---- any value ---- */

/* Of a timestamp in any spelling that ends with its offset. */
static bool has_offset(const char *text, size_t length)
{
    bool zero = true;

    for (size_t at = length; at > 11 && at + 6 > length; at--) {
        if (text[at - 1] == '+' || text[at - 1] == '-')
            return !zero;
        zero &= text[at - 1] == '0' || text[at - 1] == ':';
    }
    return false;
}

/* In the text form of a type; string is left out. */
static wk_nature of_text(const char *text, size_t length, bool declared)
{
    number n;
    union {
        bool boolean;
        int32_t days;
        int64_t us;
        double f64;
    } value;

    if (split_number(text, length, &n))
        return of_number(text, length, &n, declared);
    unsigned types = st_parse_f64(text, length, &value.f64) == ST_PARSE_OK        ? BIT(ST_FLOAT64)
                     : st_parse_bool(text, length, &value.boolean) == ST_PARSE_OK ? BIT(ST_BOOL)
                     : st_parse_date(text, length, &value.days) == ST_PARSE_OK    ? TIMES
                     : st_parse_timestamp(text, length, &value.us) == ST_PARSE_OK ? BIT(ST_TIMESTAMP)
                                                                                  : 0;
    bool shifted = types == BIT(ST_TIMESTAMP) && has_offset(text, length);
    return (wk_nature){.natural = types, .changes = shifted ? BIT(WK_CHANGE_OFFSET) : 0, .typed = types != 0};
}

/* Of the other spellings, only those that leave no doubt about the type: not t and f, and 41.0 stays a float.
 * `spelling` NULL: an item of a list, which has none. */
static wk_nature of_scalar(const wk_spelling *spelling, wk_cell_kind kind, const char *text, size_t length)
{
    static const st_type types[] = {ST_DATE, ST_TIMESTAMP, ST_BOOL, ST_FLOAT64};
    size_t count = !spelling || length < 2 || kind > WK_CELL_STRING ? 0 : kind == WK_CELL_STRING ? 2 : 4;
    wk_nature nature = of_text(text, length, kind == WK_CELL_NUMBER);
    char spelled[WK_SPELLED_MAX];

    if (count && spelling->decimal_comma && nature.natural & BIT(ST_FLOAT64) && memchr(text, '.', length))
        nature = (wk_nature){.typed = true};
    for (size_t i = 0; i < count && !nature.typed; i++) {
        size_t size = wk_respell(spelling, types[i], text, length, spelled);
        wk_nature other = size ? of_text(spelled, size, false) : nature;
        if (other.natural & BIT(types[i]))
            nature = other;
    }
    nature.natural |= kind <= WK_CELL_STRING ? BIT(ST_STRING) : 0;
    nature.possible = nature.natural;
    if (kind == WK_CELL_STRING) {
        nature.natural &= TIMES | BIT(ST_STRING);
        /* JSON has no other way to write NaN and Infinity. */
        if (nature.possible != nature.natural && !(nature.possible & BIT(ST_FLOAT64) && text[length - 1] > '9'))
            nature.changes |= BIT(WK_CHANGE_QUOTES);
    }
    return nature;
}

static bool starts_like_a_word(const wk_cell *cell)
{
    return cell->length > strlen("infinity") && (cell->text[0] | 32) >= 'a' && (cell->text[0] | 32) <= 'z';
}

static bool is_shaped_like_uuid(const wk_cell *cell)
{
    return cell->length == 36 && cell->text[8] == '-' && cell->text[13] == '-' && cell->text[18] == '-' &&
           cell->text[23] == '-';
}

/* What of_scalar finds for the most common cells, but sooner. False for any other. */
static bool of_common(const wk_spelling *spelling, const wk_cell *cell, wk_nature *ret_nature)
{
    const unsigned text = cell->kind == WK_CELL_NUMBER ? 0 : BIT(ST_STRING);
    wk_plain_number plain;

    if (cell->kind > WK_CELL_NUMBER || cell->length == 0 || spelling->decimal_comma || spelling->date_format)
        return false;
    if (starts_like_a_word(cell) || is_shaped_like_uuid(cell)) {
        *ret_nature = (wk_nature){text, .possible = text};
        return true;
    }
    if (cell->kind == WK_CELL_STRING || !wk_read_plain_number(cell->text, cell->length, &plain))
        return false;
    const unsigned integers = plain.fraction ? 0 : plain.digits < 0 ? BIT(ST_INT64) : INTEGERS;
    const unsigned types = text | integers | BIT(ST_FLOAT64);
    const bool padded = text && plain.fraction > 1 && cell->text[cell->length - 1] == '0';
    *ret_nature = (wk_nature){types, types, padded ? BIT(WK_CHANGE_ZEROS) : 0, .typed = true};
    return true;
}

wk_nature wk_nature_of(const wk_spelling *spelling, const wk_cell *cell)
{
    wk_nature all = {.natural = ~0u, .possible = ~0u};
    st_tokens tokens;
    st_token item;

    if (of_common(spelling, cell, &all))
        return all;
    if (cell->kind != WK_CELL_LIST)
        return of_scalar(spelling, cell->kind, cell->text, cell->length);
    st_tokens_begin_data(&tokens, cell->text, cell->length);
    (void)st_tokens_next(&tokens, &item); /* the bracket */
    while (!all.nested && st_tokens_next(&tokens, &item) && tokens.depth > 0) {
        all.nested = tokens.depth > 1;
        if (all.nested || item.kind == ST_TOKEN_NULL)
            continue;
        wk_nature one = item.kind == ST_TOKEN_STRING
                            ? of_scalar(NULL, WK_CELL_STRING, item.text, item.length)
                            : of_scalar(NULL, WK_CELL_NUMBER, item.text, (size_t)(tokens.at - item.text));
        all.natural &= one.natural;
        all.possible &= one.possible;
        all.changes |= one.changes;
    }
    return all;
}

unsigned wk_changes_of(st_type type)
{
    if (st_type_has_items(type))
        type = st_type_item(type);
    if (type == ST_FLOAT64)
        return BIT(WK_CHANGE_ZEROS) | BIT(WK_CHANGE_DIGITS) | BIT(WK_CHANGE_EXPONENT) | BIT(WK_CHANGE_QUOTES);
    if (type == ST_INT64 || type == ST_UINT64 || type == ST_BOOL)
        return BIT(WK_CHANGE_QUOTES);
    return type == ST_TIMESTAMP ? BIT(WK_CHANGE_OFFSET) : 0;
}

/* ---- the rows after a sample ---- */

/* A shortcut for most values that the loader has accepted as `type`: they are natural, and not changed. */
static bool is_ordinary(st_type type, unsigned reported, const char *text, size_t length)
{
    size_t sign = text[0] == '-';
    bool point = false;

    if (type == ST_TIMESTAMP)
        return reported & BIT(WK_CHANGE_OFFSET) || !has_offset(text, length);
    if (type == ST_BOOL)
        return length > 1;
    for (size_t at = sign; at < length; at++)
        if (!is_digit(text[at])) {
            if (text[at] != '.' || type != ST_FLOAT64)
                return false;
            point = true;
        }
    if (length == sign || (text[sign] == '0' && length > 1 && (length == sign + 1 || text[sign + 1] != '.')))
        return false;
    return type != ST_FLOAT64 ||
           (length <= EXACT_DIGITS && (!point || text[length - 1] != '0' || reported & BIT(WK_CHANGE_ZEROS)));
}

static bool is_like_sample(const wk_rows *rows, st_type type, unsigned reported, const wk_field *field,
                           const char *text)
{
    const wk_dialect *dialect = rows->input->dialect;
    bool csv = rows->input->format->has_header, quoted = field->flags & WK_FIELD_QUOTED;
    bool list = st_type_has_items(type);

    if (!list && (csv || !quoted || type == ST_TIMESTAMP) && is_ordinary(type, reported, text, field->length))
        return true;
    if (field->flags & WK_FIELD_NULL ||
        (csv && (wk_is_null_word(text, field->length, quoted) ||
                 (field->length == rows->null_length && memcmp(text, dialect->null_token, field->length) == 0))))
        return true;
    wk_cell_kind kind = csv                            ? WK_CELL_BARE
                        : quoted                       ? WK_CELL_STRING
                        : field->flags & WK_FIELD_LIST ? WK_CELL_LIST
                                                       : WK_CELL_NUMBER;
    wk_nature nature = wk_nature_of(&dialect->spelling, &(wk_cell){kind, text, field->length});
    return list == (kind == WK_CELL_LIST) && !(nature.changes & wk_changes_of(type) & ~reported) &&
           (list ? nature.natural & BIT(st_type_item(type)) : nature.possible & BIT(type));
}

static void check_code(const wk_target *target, st_type type, const char *text, size_t length, wk_fault *fault)
{
    const size_t sign = text[0] == '-' || text[0] == '+';
    char shown[WK_SHOWN_ROOM], message[WK_SHOWN_ROOM + 96];

    if (length < sign + 2 || text[sign] != '0' || !is_digit(text[sign + 1]) || fault->present ||
        !((type >= ST_INT32 && type <= ST_UINT64) || type == ST_FLOAT32 || type == ST_FLOAT64 ||
          st_type_kind(type) == ST_DECIMAL))
        return;
    (void)snprintf(message, sizeof message, "%s would lose its leading zeros as %s", wk_shown(text, length, shown),
                   st_type_name(type));
    wk_rows_refuse(fault, SLUICE_CONSTRAINT_TYPE, target->name, message);
    wk_hint(fault, "make the property a string with `schema apply`, or remove the zeros");
    fault->reason = PF_REASON_UNFIT_PROPERTY;
}

/* Is this float beyond the range in which its type holds every integer? */
static bool is_large(st_type type, st_datum value)
{
    union {
        double f64;
        float f32;
    } copy = {0};

    if (value.bytes)
        memcpy(&copy, value.bytes, type == ST_FLOAT64 ? sizeof copy.f64 : sizeof copy.f32);
    return type == ST_FLOAT64 ? fabs(copy.f64) >= 0x1p53 : fabsf(copy.f32) >= 0x1p24f;
}

static bool has_large(st_type type, st_datum value)
{
    if (!st_type_has_items(type))
        return is_large(type, value);
    for (st_datum item; value.bytes && st_items_next(type, &value, &item);)
        if (is_large(st_type_item(type), item))
            return true;
    return false;
}

/* Unless `exact`, an integer may also be the shortest text of a float. */
static bool is_rounded_integer(st_type type, const char *text, size_t length, bool exact)
{
    const size_t sign = length > 0 && (text[0] == '+' || text[0] == '-');
    char digits[320];
    double wide, printed;
    float narrow = 0;
    number n;

    text += sign;
    length -= sign;
    if (!split_number(text, length, &n) || n.whole != length || st_parse_f64(text, length, &wide) != ST_PARSE_OK ||
        (type == ST_FLOAT32 && st_parse_f32(text, length, &narrow) != ST_PARSE_OK))
        return false;
    if ((size_t)snprintf(digits, sizeof digits, "%.0f", type == ST_FLOAT32 ? (double)narrow : wide) == length &&
        memcmp(digits, text, length) == 0)
        return false;
    return exact || is_rounded(&n) ||
           (type == ST_FLOAT32 && st_parse_f64(digits, st_format_f32(narrow, digits), &printed) == ST_PARSE_OK &&
            islessgreater(printed, wide));
}

/* In every spelling of a list, the items are separated by bytes that no number has. */
static size_t item_length(const char *text, const char *end)
{
    const char *at = text;
    while (at < end && (is_digit(*at) || memchr("+-.eE", *at, 5)))
        at++;
    return (size_t)(at - text);
}

/* Of field i, which was just stored as a float of this type, or as a list or vector of them. */
static void check_integers(const wk_rows *rows, wk_record *record, uint32_t i, st_type type, bool exact,
                           wk_fault *fault)
{
    const wk_target *target = &record->mapping->targets[i];
    char shown[WK_SHOWN_ROOM], message[WK_SHOWN_ROOM + 96];
    size_t length = 0;
    st_column column;

    st_builder_view(rows->builders[target->column], &column);
    if (!has_large(column.type, st_column_datum(&column, rows->length)))
        return;
    const char *text = rows->input->format->text(rows->input, record, i, &length), *end = text + length;
    for (;; text += length + 1) {
        length = column.type == type ? length : item_length(text, end);
        if (is_rounded_integer(type, text, length, exact))
            break;
        if (text + length == end)
            return;
    }
    (void)snprintf(message, sizeof message, "%s does not convert exactly to %s", wk_shown(text, length, shown),
                   st_type_name(type));
    wk_rows_refuse(fault, SLUICE_CONSTRAINT_TYPE, target->name, message);
    wk_hint(fault, "make the property a decimal or a string, with `schema apply` or in a plan");
    fault->reason = PF_REASON_UNFIT_PROPERTY;
}

void wk_natural_check(const wk_rows *rows, wk_record *record, wk_fault *fault)
{
    const uint8_t *inferred = rows->input->remap.inferred;

    if (rows->input->remap.sampled && record->mapping->loose)
        wk_fault_set(fault, SLUICE_INPUT_SYNTAX, "a column is unlike those of the sample");
    for (uint32_t i = 0; i < record->kept && !fault->present; i++) {
        const wk_target *target = &record->mapping->targets[i];
        if (target->kind != WK_TARGET_COLUMN || !inferred[target->column])
            continue;
        const unsigned checks = inferred[target->column];
        const st_type type = rows->specs[target->column].type;
        const st_type item = st_type_has_items(type) ? st_type_item(type) : type;
        if ((item == ST_FLOAT64 || item == ST_FLOAT32) && checks & (WK_NO_CODES | WK_EXACT) &&
            target->column >= rows->ends)
            check_integers(rows, record, i, item, checks & WK_EXACT, fault);
        if (!record->fields || record->fields[i].length == 0)
            continue;
        const wk_field *field = &record->fields[i];
        const char *text = (const char *)record->text + field->start;
        if ((checks & (WK_INFERRED | WK_NO_CODES)) == WK_NO_CODES)
            check_code(target, type, text, field->length, fault);
        else if (checks & WK_INFERRED && !is_like_sample(rows, type, checks, field, text))
            wk_rows_refuse(fault, SLUICE_CONSTRAINT_TYPE, target->name, "a value is unlike those of the sample");
    }
}
