#include "worker/ingest/natural.h"

#include "platform/reason.h"
#include "platform/wide_float.h"
#include "store/arrow/list.h"
#include "store/format/tokens.h"
#include "store/value/scalar.h"
#include "worker/ingest/hints.h"
#include "worker/ingest/padding.h"
#include "worker/ingest/rows_build.h"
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
    PF_USE_WIDE_FLOATS;
    uint64_t digits = n->digits;
    long double scale = 1, square = 10;

    if (digits == 0 || (n->significant <= EXACT_DIGITS && n->power >= -SAFE_POWER))
        return false;
    if (n->significant > FLOAT_DIGITS || n->power < -2 * SAFE_POWER)
        return true;
    for (int64_t left = n->power < 0 ? -n->power : n->power; left; left /= 2) {
        scale *= left % 2 ? square : 1;
        square *= square;
    }
    long double exact = n->power < 0 ? (long double)digits / scale : (long double)digits * scale;
    while (digits % 10 == 0)
        digits /= 10;
    long double error = ((long double)(double)exact - exact) / exact * (long double)digits;
    return error > 0.55L || error < -0.55L; /* the margin covers the rounding of these steps */
}

/* numpy writes 19 digits, as in 1.000000000000000056e-01. They are those of a float64, so nothing is lost. */
static bool is_printed_float(const char *text, size_t length, const number *n)
{
    char printed[96];
    double value;

    if (n->whole == 0 || length >= sizeof printed || st_parse_f64(text, length, &value) != ST_PARSE_OK)
        return false;
    const int size = n->mantissa == length ? snprintf(printed, sizeof printed, "%.*f", (int)n->fraction, value)
                                           : snprintf(printed, sizeof printed, "%.*e", (int)n->fraction, value);
    const size_t point = n->sign + n->whole; /* the locale may print another mark */
    return n->point && (size_t)size >= n->mantissa && memcmp(printed, text, point) == 0 &&
           memcmp(printed + point + 1, text + point + 1, n->fraction) == 0;
}

static bool is_fraction(const number *n)
{
    int64_t power = n->power;

    for (uint64_t digits = n->digits; digits > 0 && digits % 10 == 0; digits /= 10)
        power++;
    return n->digits > 0 && power < 0;
}

/* A fraction of up to 17 digits is an ordinary float, as programs print them. */
static bool loses_digits(const char *text, size_t length, const number *n)
{
    const bool is_ordinary = n->significant <= FLOAT_DIGITS && n->power >= -SAFE_POWER && is_fraction(n);
    return !is_ordinary && is_rounded(n) && !is_printed_float(text, length, n);
}

static uint32_t decimals_bit(size_t decimals)
{
    return UINT32_C(1) << (decimals < 31 ? decimals : 31);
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

/* `declared`: the file marks it as a number, so its zeros mean nothing. Its decimals count, since a text may have others. */
static wk_nature of_number(const char *text, size_t length, const number *n, bool declared)
{
    wk_nature nature = {.typed = true};
    char spelled[WK_SPELLED_MAX];
    double value;

    if (n->whole > 1 && text[n->sign] == '0') /* 007 is a code */
        return nature;
    if ((!declared || n->point) && n->digits > 0 && n->mantissa == length)
        nature.decimals = decimals_bit(n->fraction);
    if (!n->point && n->mantissa == length) {
        nature.natural = integer_types(text, length);
        return nature;
    }
    bool bare_exponent = !declared && !n->point && is_digit(text[n->mantissa + 1]);
    if ((bare_exponent && text[n->mantissa] == 'E') || /* and so is 12E3 */
        (n->power > SAFE_POWER && st_parse_f64(text, length, &value) != ST_PARSE_OK))
        return nature;
    nature.natural = BIT(ST_FLOAT64);
    nature.is_fraction = is_fraction(n);
    bool padded = !declared && nature.decimals && n->fraction > 1 && text[length - 1] == '0';
    nature.changes = (padded ? BIT(WK_CHANGE_ZEROS) : 0) | (bare_exponent ? BIT(WK_CHANGE_EXPONENT) : 0) |
                     (loses_digits(text, length, n) ? BIT(WK_CHANGE_DIGITS) : 0);
    if (!nature.is_fraction && n->mantissa < length && wk_is_rounded_integer(&(wk_spelling){0}, text, length))
        nature.changes |= BIT(WK_CHANGE_SHORTENED);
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
    const bool is_padded = wk_is_padded(text, length);
    char spelled[WK_SPELLED_MAX];

    if (is_padded && kind <= WK_CELL_QUOTED) {
        const wk_name bare = wk_strip_padding((wk_name){text, length});
        return of_scalar(spelling, kind, bare.text, bare.length);
    }
    size_t count = !spelling || length < 2 || is_padded || kind > WK_CELL_STRING ? 0 : kind == WK_CELL_STRING ? 2 : 4;
    wk_nature nature = of_text(text, length, kind == WK_CELL_NUMBER);
    const bool has_other_mark =
        count && spelling->decimal_comma && nature.natural & BIT(ST_FLOAT64) && memchr(text, '.', length);
    if (has_other_mark)
        nature = (wk_nature){0};
    for (size_t i = 0; i < count && !nature.typed; i++) {
        size_t size = wk_respell(spelling, types[i], text, length, spelled);
        wk_nature other = size ? of_text(spelled, size, false) : nature;
        if (other.natural & BIT(types[i]))
            nature = other;
    }
    if (spelling && spelling->unit[0]) /* amounts are no versions */
        nature.changes &= ~BIT(WK_CHANGE_ZEROS);
    nature.typed |= has_other_mark;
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
    const uint32_t decimals = (text || plain.fraction) && plain.digits ? decimals_bit(plain.fraction) : 0;
    const bool padded = text && decimals && plain.fraction > 1 && cell->text[cell->length - 1] == '0';
    *ret_nature = (wk_nature){types, types, padded ? BIT(WK_CHANGE_ZEROS) : 0, .typed = true, .decimals = decimals};
    for (size_t i = 1; i <= plain.fraction && !ret_nature->is_fraction; i++)
        ret_nature->is_fraction = cell->text[cell->length - i] != '0';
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
        all.is_fraction |= one.is_fraction;
    }
    return all;
}

unsigned wk_changes_of(st_type type)
{
    if (st_type_has_items(type))
        type = st_type_item(type);
    if (type == ST_FLOAT64)
        return BIT(WK_CHANGE_ZEROS) | BIT(WK_CHANGE_DIGITS) | BIT(WK_CHANGE_EXPONENT) | BIT(WK_CHANGE_QUOTES) |
               BIT(WK_CHANGE_SHORTENED);
    if (type == ST_INT64 || type == ST_UINT64 || type == ST_BOOL)
        return BIT(WK_CHANGE_QUOTES);
    return type == ST_TIMESTAMP ? BIT(WK_CHANGE_OFFSET) : 0;
}

/* ---- the rows after a sample ---- */

/* A shortcut for most values that the loader has accepted as `type`: they are natural, and not changed. */
static bool is_ordinary(st_type type, wk_checks checks, const char *text, size_t length)
{
    const uint32_t allowed = (uint32_t)(checks >> WK_DECIMALS_SHIFT);
    size_t sign = text[0] == '-', point = 0;

    if (type == ST_DATE || type == ST_TIMESTAMP)
        return is_digit(text[0]) && (type == ST_DATE || checks & BIT(WK_CHANGE_OFFSET) || !has_offset(text, length));
    if (type == ST_BOOL)
        return length > 1 && ((text[0] | 32) == 't' || (text[0] | 32) == 'f');
    for (size_t at = sign; at < length; at++)
        if (!is_digit(text[at])) {
            if (text[at] != '.' || type != ST_FLOAT64 || at == 0)
                return false;
            point = at;
        }
    if (length == sign || (text[sign] == '0' && length > 1 && (length == sign + 1 || text[sign + 1] != '.')))
        return false;
    if (type != ST_FLOAT64)
        return true;
    return length <= EXACT_DIGITS && (!allowed || allowed & decimals_bit(point ? length - point - 1 : 0)) &&
           (!point || text[length - 1] != '0' || checks & BIT(WK_CHANGE_ZEROS));
}

static bool is_like_sample(const wk_rows *rows, const wk_target *target, wk_checks checks, const wk_field *field,
                           const char *text)
{
    const st_type type = rows->specs[target->column].type;
    const wk_dialect *dialect = rows->input->dialect;
    const uint32_t allowed = (uint32_t)(checks >> WK_DECIMALS_SHIFT);
    bool csv = rows->input->format->has_header, quoted = field->flags & WK_FIELD_QUOTED;
    bool list = st_type_has_items(type);

    if (!list && (csv || !quoted || type == ST_TIMESTAMP || type == ST_DATE) &&
        is_ordinary(type, checks, text, field->length))
        return true;
    if (field->flags & WK_FIELD_NULL || (csv && !quoted && wk_is_null_token(dialect->null_token, text, field->length)))
        return true;
    const uint32_t word = csv ? wk_find_null_word(text, field->length, quoted) : 0;
    if (word)
        return word & (WK_WORD_BLANK | WK_WORDS_SURE | rows->input->remap.null_words);
    wk_cell_kind kind = csv                            ? WK_CELL_BARE
                        : quoted                       ? WK_CELL_STRING
                        : field->flags & WK_FIELD_LIST ? WK_CELL_LIST
                                                       : WK_CELL_NUMBER;
    const wk_nature nature =
        wk_nature_of(target->spelled ? &target->spelling : &dialect->spelling, &(wk_cell){kind, text, field->length});
    return list == (kind == WK_CELL_LIST) && !(nature.changes & wk_changes_of(type) & ~checks) &&
           (!allowed || !(nature.decimals & ~allowed)) &&
           (list ? nature.natural & BIT(st_type_item(type)) : nature.possible & BIT(type));
}

/* Is the text one that the file uses for null in other columns? */
static bool is_doubtful_word(const wk_rows *rows, const wk_target *target, const wk_field *field, const char *text)
{
    const uint32_t word = wk_find_null_word(text, field->length, field->flags & WK_FIELD_QUOTED);

    if (!(word & rows->input->remap.null_words) || (word & WK_WORDS_SURE && !wk_rows_is_key(rows, target->column)))
        return false;
    return !wk_is_null_token(rows->input->dialect->null_token, text, field->length);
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

static bool has_rounded_item(st_type item, const char *text, size_t length)
{
    if (item != ST_FLOAT64 && item != ST_FLOAT32)
        return false;
    for (size_t at = 0, size; at < length; at += size + 1) {
        size = item_length(text + at, text + length);
        if (!memchr(text + at, '.', size) && wk_float_rounds_integer(item, text + at, size))
            return true;
    }
    return false;
}

/* For a list or vector of floats, any item counts. */
bool wk_float_rounds_integer(st_type type, const char *text, size_t length)
{
    if (st_type_has_items(type))
        return has_rounded_item(st_type_item(type), text, length);
    if (type != ST_FLOAT64 && type != ST_FLOAT32)
        return false;
    return length > (type == ST_FLOAT64 ? EXACT_DIGITS : 7) && is_rounded_integer(type, text, length, false);
}

void wk_refuse_rounded(const wk_target *target, st_type type, const char *text, size_t length, wk_fault *fault)
{
    char shown[WK_SHOWN_ROOM], message[WK_SHOWN_ROOM + 96];

    (void)snprintf(message, sizeof message, "%s does not convert exactly to %s", wk_shown(text, length, shown),
                   st_type_name(type));
    wk_rows_refuse(fault, SLUICE_CONSTRAINT_TYPE, target->name, message);
    wk_hint(fault, "make the property a decimal or a string, with `schema apply` or in a plan");
    fault->reason = PF_REASON_UNFIT_PROPERTY;
}

/* Of field i, which was just stored as a float of this type, or as a list or vector of them. */
static void check_integers(const wk_rows *rows, wk_record *record, uint32_t i, st_type type, bool exact,
                           wk_fault *fault)
{
    const wk_target *target = &record->mapping->targets[i];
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
    wk_refuse_rounded(target, type, text, length, fault);
}

/* A shortcut for most numbers: the field is plain, has no sign or quotes, and passes every check of its column. */
static bool is_usual_number(const wk_record *record, const wk_field *field, st_type type, wk_checks checks)
{
    const char *text = (const char *)record->text + field->start;
    const uint32_t allowed = (uint32_t)(checks >> WK_DECIMALS_SHIFT);
    size_t decimals;

    if ((type != ST_INT64 && type != ST_FLOAT64) || field->flags & WK_FIELD_QUOTED ||
        !wk_is_unsigned_plain(text, field->length, &decimals))
        return false;
    if (type == ST_INT64)
        return decimals == 0;
    return (!allowed || allowed & decimals_bit(decimals)) &&
           (checks & BIT(WK_CHANGE_ZEROS) || decimals == 0 || text[field->length - 1] != '0');
}

void wk_natural_check(const wk_rows *rows, wk_record *record, wk_fault *fault)
{
    const wk_checks *inferred = rows->input->remap.inferred;

    if (rows->input->remap.sampled && record->mapping->loose)
        wk_fault_set(fault, SLUICE_INPUT_SYNTAX, "a column is unlike those of the sample");
    for (uint32_t i = 0; i < record->kept && !fault->present; i++) {
        const wk_target *target = &record->mapping->targets[i];
        if (target->kind != WK_TARGET_COLUMN || !inferred[target->column])
            continue;
        const wk_checks checks = inferred[target->column];
        const st_type type = rows->specs[target->column].type;
        if (checks == WK_NO_CODES && record->fields && !st_type_has_items(type))
            continue; /* its guard has judged it */
        if (record->fields && is_usual_number(record, &record->fields[i], type, checks))
            continue;
        const st_type item = st_type_has_items(type) ? st_type_item(type) : type;
        const bool may_round = checks & WK_NO_ROUNDING || (checks & WK_NO_CODES && (item != type || !record->fields));
        if ((item == ST_FLOAT64 || item == ST_FLOAT32) && may_round && target->column >= rows->ends)
            check_integers(rows, record, i, item, checks & WK_NO_ROUNDING, fault);
        if (!record->fields || record->fields[i].length == 0)
            continue;
        const wk_field *field = &record->fields[i];
        const char *text = (const char *)record->text + field->start;
        if (fault->present)
            return;
        if ((checks & WK_INFERRED && !is_like_sample(rows, target, checks, field, text)) ||
            (checks & WK_NO_WORDS && is_doubtful_word(rows, target, field, text)))
            wk_rows_refuse(fault, SLUICE_CONSTRAINT_TYPE, target->name, "a value is unlike those of the sample");
    }
}
