#include "worker/ingest/spelling.h"

#include "platform/check.h"
#include "platform/date_format.h"
#include "store/format/utf8.h"
#include "store/value/scalar.h"
#include "worker/ingest/fault.h"
#include "worker/ingest/padding.h"
#include <stdio.h>
#include <string.h>

#define DIGITS "0123456789"

static bool has_fraction(st_type type)
{
    return type == ST_FLOAT32 || type == ST_FLOAT64 || st_type_kind(type) == ST_DECIMAL;
}

bool wk_spelling_applies(const wk_spelling *spelling, st_type type)
{
    if (type == ST_DATE || type == ST_TIMESTAMP)
        return spelling->date_format || spelling->epoch;
    return (spelling->decimal_comma || spelling->thousands) && has_fraction(type);
}

/* It names a whole day, with the conversions of pf_date_read. */
bool wk_date_format_is_valid(const char *format)
{
    for (const char *at = format; (at = strchr(at, '%')); at += 2)
        if (!at[1] || !strchr("YymbBdHIMSpz", at[1]))
            return false;
    return strstr(format, "%d") && strcasestr(format, "%y") && (strstr(format, "%m") || strcasestr(format, "%b")) &&
           !strstr(format, "%I") == !strstr(format, "%p") && st_utf8_is_valid(format, strlen(format));
}

static size_t put(char *out, const char *text)
{
    return (size_t)(stpcpy(out, text) - out);
}

/* %Y also reads the 26 of 31/01/26. A year below 1000 must have its leading zeros. Overwrites the first of them. */
static bool has_four_digits(const char *format, char *text, int year)
{
    char digits[12];
    pf_date later;

    (void)snprintf(digits, sizeof digits, "%04d", year);
    char *zero = strstr(text, digits);
    if (zero)
        *zero = '1';
    return zero && pf_date_read(format, text, &later) && later.year == year + 1000;
}

static size_t by_format(const char *format, st_type type, char *text)
{
    pf_date date;
    bool zoned = strstr(format, "%z");

    if (!pf_date_read(format, text, &date) || (date.year < 1000 && !has_four_digits(format, text, date.year)) ||
        (type == ST_DATE && (date.hour || date.minute || date.second || zoned)))
        return 0;
    (void)snprintf(text, WK_SPELLED_MAX, "%04d-%02d-%02dT%02d:%02d:%02d%+05d", date.year, date.month, date.day,
                   date.hour, date.minute, date.second, date.zone);
    size_t length = type == ST_DATE ? strlen("2000-01-01") : strlen(text) - (zoned ? 0 : strlen("+0000"));
    text[length] = '\0';
    return length;
}

static size_t by_epoch(unsigned unit, st_type type, char *text, size_t length)
{
    const int64_t day = INT64_C(86400000000);
    __int128 us;

    if (st_parse_decimal(text, length, 18, 9 - 3 * (int)unit, &us) != ST_PARSE_OK)
        return 0;
    if (type == ST_TIMESTAMP)
        return st_format_timestamp((int64_t)us, text);
    return us % day ? 0 : st_format_date((int32_t)(us / day), text);
}

/* "08:15:30 UTC" and "08:15:30 +0100". */
static size_t join_zone(char *text, size_t length)
{
    char *space = strrchr(text, ' ');

    if (space && (strcmp(space, " UTC") == 0 || strcmp(space, " GMT") == 0))
        return (size_t)(space - text) + put(space, "Z");
    if (!space || (space[1] != '+' && space[1] != '-'))
        return 0;
    memmove(space, space + 1, strlen(space));
    return length - 1;
}

/* The digits of an integer such as 3e+05. Its last ones may have been rounded away: printf's %g keeps six, a spreadsheet
 * shortens integers of twelve digits or more, and a float64 has only fifteen for certain. */
static size_t by_exponent(const wk_spelling *spelling, char *text, size_t length, bool *ret_rounded)
{
    char *comma = spelling->decimal_comma ? strchr(text, ',') : NULL;
    size_t written = 0;
    __int128 value;
    bool spreadsheet = strstr(text, "E+");

    *ret_rounded = false;
    if (comma)
        *comma = '.';
    if (st_parse_decimal(text, length, 20, 0, &value) != ST_PARSE_OK)
        return 0;
    for (const char *at = text; (*at | 32) != 'e'; at++)
        written += *at >= (written ? '0' : '1');
    length = st_format_decimal(value, 0, text);
    size_t digits = length - (value < 0);
    *ret_rounded = written < digits ? written >= 6 || (spreadsheet && digits >= 12) : digits > 15;
    return length;
}

bool wk_is_rounded_integer(const wk_spelling *spelling, const char *text, size_t length)
{
    char digits[WK_SPELLED_MAX];
    bool rounded;

    if (length == 0 || length >= sizeof digits || (!memchr(text, 'e', length) && !memchr(text, 'E', length)))
        return false;
    memcpy(digits, text, length);
    digits[length] = '\0';
    length = by_exponent(spelling, digits, length, &rounded);
    return rounded && (st_parse_i64(digits, length, &(int64_t){0}) == ST_PARSE_OK ||
                       st_parse_u64(digits, length, &(uint64_t){0}) == ST_PARSE_OK);
}

/* The bytes of the thousands separator that begins the text; 0. */
static size_t measure_separator(const char *text, char other_mark)
{
    static const char *const wide[] = {"\xC2\xA0", "\xE2\x80\xAF", "\xE2\x80\x99"}; /* no-break spaces, an apostrophe */

    if (*text == other_mark || *text == ' ' || *text == '\'')
        return 1;
    for (size_t i = 0; i < sizeof wide / sizeof *wide; i++)
        if (strncmp(text, wide[i], strlen(wide[i])) == 0)
            return strlen(wide[i]);
    return 0;
}

/* Drops the separators between the thousands of a number, and makes a point of its decimal mark. Returns 0 if the other mark
 * stands anywhere else. */
static size_t by_marks(char *text, bool decimal_comma)
{
    const char mark = decimal_comma ? ',' : '.', other = decimal_comma ? '.' : ',';
    char *first = text + (*text == '-'), separator[4] = "";
    const size_t lead = strspn(first, DIGITS), width = measure_separator(first + lead, other);
    char *from = first + lead, *to = from;

    memcpy(separator, from, width);
    while (width > 0 && lead > 0 && lead <= 3 && *first != '0' && strncmp(from, separator, width) == 0 &&
           strspn(from + width, DIGITS) == 3) {
        memmove(to, from + width, 3);
        to += 3;
        from += width + 3;
    }
    if (strchr(from, other) || (from != to && strpbrk(from, "eE")))
        return 0;
    for (; *from; from++)
        *to++ = (char)(*from == mark ? '.' : *from);
    *to = '\0';
    return (size_t)(to - text);
}

/* 41.0 and 3e+05. Unless the decimal mark is known, not 1.000, which may be a thousand. */
static size_t by_integer(const wk_spelling *spelling, char *text, size_t length)
{
    const bool has_marks = spelling->decimal_comma || spelling->thousands;
    bool rounded;

    if (strpbrk(text, "eE")) {
        length = by_exponent(spelling, text, length, &rounded);
        return rounded ? 0 : length;
    }
    const size_t plain = has_marks ? by_marks(text, spelling->decimal_comma) : length;
    const char *point = plain ? strchr(text, '.') : NULL;
    if (!point)
        return plain < length ? plain : 0;
    const bool is_whole = point[1] && !point[1 + strspn(point + 1, "0")];
    return is_whole && (has_marks || strlen(point) != 4) ? (size_t)(point - text) : 0;
}

/* In place. */
static size_t translate(const wk_spelling *spelling, st_type type, char *text, size_t length)
{
    const size_t sign = text[0] == '-';

    if (type == ST_DATE || type == ST_TIMESTAMP) {
        if (spelling->epoch)
            return by_epoch(spelling->epoch, type, text, length);
        return spelling->date_format ? by_format(spelling->date_format, type, text) : join_zone(text, length);
    }
    if (type == ST_BOOL &&
        (length == 1 ? strchr("tT1fF0", *text) != NULL : strcmp(text, "True") == 0 || strcmp(text, "False") == 0))
        return put(text, strchr("tT1", *text) ? "true" : "false");
    if (type >= ST_INT32 && type <= ST_UINT64)
        return by_integer(spelling, text, length);
    if (!has_fraction(type))
        return 0;
    if (st_ascii_is(text + sign, length - sign, "inf") || st_ascii_is(text, length, "nan"))
        return sign + put(text + sign, (text[sign] | 32) == 'i' ? "Infinity" : "NaN");
    return wk_spelling_applies(spelling, type) ? by_marks(text, spelling->decimal_comma) : 0;
}

bool wk_is_spelled_type(st_type type)
{
    return st_type_is_number(type) || type == ST_BOOL || type == ST_DATE || type == ST_TIMESTAMP;
}

static wk_name drop_padding(st_type type, const char *text, size_t length)
{
    if (!wk_is_spelled_type(type) || !wk_is_padded(text, length))
        return (wk_name){text, length};
    return wk_strip_padding((wk_name){text, length});
}

/* Copies the text, with the full-width digits, signs and marks of East Asian input methods as their ASCII forms. */
static size_t copy_narrow(wk_name text, char *out)
{
    const unsigned char *at = (const unsigned char *)text.text, *end = at + text.length;
    size_t length = 0;

    while (at < end) {
        const bool is_wide = end - at >= 3 && at[0] == 0xEF && at[1] == 0xBC && at[2] >= 0x8B && at[2] <= 0x9A;
        out[length++] = (char)(is_wide ? at[2] - 0x8B + '+' : at[0]);
        at += is_wide ? 3 : 1;
    }
    out[length] = '\0';
    return length;
}

static bool ends_with_unit(wk_name text, const char *unit)
{
    return text.length > strlen(unit) && memcmp(text.text + text.length - strlen(unit), unit, strlen(unit)) == 0;
}

bool wk_has_unit(const char *unit, const char *text, size_t length)
{
    const wk_name bare = wk_strip_padding((wk_name){text, length});
    const size_t size = strlen(unit), sign = bare.length > 0 && bare.text[0] == '-';

    if (ends_with_unit(bare, unit))
        return true;
    return unit[0] != '%' && bare.length > sign + size && memcmp(bare.text + sign, unit, size) == 0; /* %20 is a code */
}

bool wk_is_zero(const char *text, size_t length)
{
    for (size_t i = 0; i < length; i++)
        if (text[i] >= '1' && text[i] <= '9')
            return false;
    return true;
}

/* Copies the text without its unit. Returns 0 if it lacks that, since 0.12 may be another way to write 12%. */
static size_t copy_value(const wk_spelling *spelling, st_type type, wk_name text, char *out)
{
    const size_t length = copy_narrow(text, out), sign = out[0] == '-';

    if (!spelling->unit[0])
        return length;
    if (!st_type_is_number(type)) /* $1 is no bool */
        return 0;
    if (!wk_has_unit(spelling->unit, out, length))
        return wk_is_zero(out, length) ? length : 0;
    const size_t size = strlen(spelling->unit);
    const char *start = out + sign + (ends_with_unit((wk_name){out, length}, spelling->unit) ? 0 : size);
    const wk_name number = wk_strip_padding((wk_name){start, length - sign - size});
    memmove(out + sign, number.text, number.length);
    out[sign + number.length] = '\0';
    return sign + number.length;
}

size_t wk_respell(const wk_spelling *spelling, st_type type, const char *text, size_t length, char out[WK_SPELLED_MAX])
{
    const wk_name bare = drop_padding(type, text, length);

    if (bare.length == 0 || bare.length >= WK_SPELLED_MAX || memchr(bare.text, 0, bare.length))
        return 0;
    const size_t narrow = copy_value(spelling, type, bare, out);
    if (narrow == 0)
        return 0;
    const size_t size = translate(spelling, type, out, narrow);
    if (size > 0 || narrow == length || !wk_is_spelled_type(type) ||
        (has_fraction(type) && wk_spelling_applies(spelling, type)))
        return size;
    return copy_value(spelling, type, bare, out);
}

/* A declared spelling goes first. Beside it, a number has no other form, and a date still has its standard one. */
sluice_status wk_parse_spelled(const wk_spelling *spelling, bool untyped, st_type type, st_text_style style,
                               st_datum text, st_datum_room *room, st_datum *ret_value, sluice_error *err)
{
    const bool declared = wk_spelling_applies(spelling, type), integer = type >= ST_INT32 && type <= ST_UINT64;
    char spelled[WK_SPELLED_MAX], shown[WK_SHOWN_ROOM];
    sluice_status status = SLUICE_OK;

    if (!declared && (status = st_datum_parse(type, style, text.bytes, text.length, room, ret_value, err)) == SLUICE_OK)
        return SLUICE_OK;
    const bool has_other_forms = (integer || type == ST_TIMESTAMP) && !wk_is_padded(text.bytes, text.length);
    const size_t size =
        declared || untyped || has_other_forms ? wk_respell(spelling, type, text.bytes, text.length, spelled) : 0;
    if (size && st_datum_parse(type, style, spelled, size, room, ret_value, NULL) == SLUICE_OK)
        return SLUICE_OK;
    if (!declared)
        return status;
    if (!size && !st_type_is_number(type) &&
        st_datum_parse(type, style, text.bytes, text.length, room, ret_value, NULL) == SLUICE_OK)
        return SLUICE_OK;
    return pf_fail_private(err, SLUICE_CONSTRAINT_TYPE, "a value is not of its column's type",
                           "%s is not a %s in the declared format", wk_shown(text.bytes, text.length, shown),
                           st_type_name(type));
}

/* ---- the usual formats of dates ---- */

#define ADD_FORMAT(format) "if it is a date, add --date-format '" format "'"
#define FORMAT(format)     {format, ADD_FORMAT(format), NULL}
#define EITHER(day_first, month_first)                                                                                 \
    {day_first, ADD_FORMAT(day_first),                                                                                 \
     "the order of day and month is ambiguous: add --date-format '" day_first "' or --date-format '" month_first "'"}, \
        FORMAT(month_first)
#define ORDERS(mark, rest) EITHER("%d" mark "%m" mark rest, "%m" mark "%d" mark rest)
#define TIMES(mark, year)  ORDERS(mark, year), ORDERS(mark, year " %H:%M"), ORDERS(mark, year " %H:%M:%S")

/* Bit i of a set is formats[i]. */
static const struct date_format {
    const char *format, *hint;
    const char *ambiguous;         /* the hint if the next format fits too */
} formats[] = {FORMAT("%Y-%m-%d"), /* without leading zeros */
               FORMAT("%Y/%m/%d"),         FORMAT("%Y.%m.%d"),
               FORMAT("%Y/%m/%d %H:%M"),   FORMAT("%Y/%m/%d %H:%M:%S"),
               FORMAT("%d %b %Y"),         FORMAT("%d-%b-%Y"),
               FORMAT("%d-%b-%y"),         FORMAT("%b %d, %Y"),
               FORMAT("%b %d %Y"),         FORMAT("%b %d, %Y %I:%M %p"),
               FORMAT("%d %b %Y %H:%M"),   FORMAT("%d %b %Y %H:%M:%S"),
               TIMES("/", "%Y"),           TIMES("/", "%y"),
               TIMES(".", "%Y"),           TIMES(".", "%y"),
               TIMES("-", "%Y"),           TIMES("-", "%y"),
               ORDERS("/", "%Y %I:%M %p"), ORDERS("/", "%Y %I:%M:%S %p")};

#define FORMAT_COUNT (sizeof formats / sizeof *formats)
static_assert(FORMAT_COUNT <= 64, "each format needs a bit");

/* Versions and codes such as 2.9.10, 1-2-3 and 2024.1.5 would pass for dates. */
static bool is_written_like_date(const char *format, const char *text)
{
    const size_t length = strcspn(text, " ");

    if (strcmp(format, "%Y.%m.%d") == 0)
        return length == strlen("2026.01.31");
    if (!strstr(format, "%y") || strstr(format, "%b"))
        return true;
    return format[2] == '/' ? length > 3 && text[length - 3] == '/' : length == strlen("31.01.26");
}

uint64_t wk_find_date_formats(const char *text, size_t length, uint64_t candidates, bool *differ)
{
    const wk_name bare = drop_padding(ST_DATE, text, length);
    char copy[40], read[WK_SPELLED_MAX];
    uint64_t found = 0;
    int64_t first = 0, us;

    if (bare.length == 0 || bare.length >= sizeof copy || memchr(bare.text, 0, bare.length))
        return 0;
    memcpy(copy, bare.text, bare.length);
    copy[bare.length] = '\0';
    for (size_t i = 0; i < FORMAT_COUNT && candidates >> i; i++) {
        if (!(candidates >> i & 1) || !is_written_like_date(formats[i].format, copy))
            continue;
        const size_t size = by_format(formats[i].format, ST_TIMESTAMP, memcpy(read, copy, bare.length + 1));
        if (size == 0 || st_parse_timestamp(read, size, &us) != ST_PARSE_OK)
            continue;
        *differ |= found && us != first;
        first = us;
        found |= UINT64_C(1) << i;
    }
    return found;
}

const char *wk_first_date_format(uint64_t set)
{
    PF_ASSERT(set != 0 && (size_t)__builtin_ctzll(set) < FORMAT_COUNT);
    return formats[__builtin_ctzll(set)].format;
}

const char *wk_date_formats_hint(uint64_t set)
{
    for (size_t i = 0; i < FORMAT_COUNT; i++)
        if (set >> i & 1)
            return formats[i].ambiguous && set >> (i + 1) & 1 ? formats[i].ambiguous : formats[i].hint;
    return NULL;
}

const char *wk_decimal_comma_hint(bool csv)
{
    return csv ? "if the comma is a decimal mark, add --decimal-comma"
               : "a plan (import --plan-out) can declare a decimal comma";
}

/* Is the text a number in this spelling, but not in the standard one? */
static bool needs_spelling(wk_spelling spelling, const char *text, size_t length)
{
    char plain[WK_SPELLED_MAX];
    const size_t size = wk_respell(&spelling, ST_FLOAT64, text, length, plain);

    return size > 0 && st_parse_f64(plain, size, &(double){0}) == ST_PARSE_OK &&
           st_parse_f64(text, length, &(double){0}) != ST_PARSE_OK && !wk_is_padded(text, length);
}

const char *wk_spelling_hint(const char *text, size_t length, bool csv)
{
    if (needs_spelling((wk_spelling){.decimal_comma = true}, text, length))
        return wk_decimal_comma_hint(csv);
    if (needs_spelling((wk_spelling){.thousands = true}, text, length))
        return "if it is a number, remove its thousands separators";
    return wk_date_formats_hint(wk_find_date_formats(text, length, UINT64_MAX, &(bool){false}));
}

/* ---- words for null ---- */

#define NULL_WORD_MAX 7u /* bytes */

/* Bit i of a set is null_words[i]. */
static const char null_words[][NULL_WORD_MAX + 1] = {
    "",     "NULL", "\\N", "NA", "N/A", "n/a",    "#N/A",    "<NA>",    "NaT",   "null",  "Null",  "nil",
    "None", "-",    "--",  "?",  ".",   "#NULL!", "#DIV/0!", "#VALUE!", "#NUM!", "#REF!", "#NAME?"};

uint32_t wk_find_null_word(const char *text, size_t length, bool quoted)
{
    wk_name bare = {text, length};

    if (wk_is_padded(text, length))
        bare = wk_strip_padding(bare);
    if (bare.length == 0)
        return length > 0 || quoted ? WK_WORD_BLANK : 0;
    if (quoted || bare.length > NULL_WORD_MAX || (bare.text[0] >= '0' && bare.text[0] <= '9'))
        return 0;
    for (uint32_t i = 1; i < sizeof null_words / sizeof *null_words; i++)
        if (null_words[i][0] == bare.text[0] && strlen(null_words[i]) == bare.length &&
            memcmp(null_words[i], bare.text, bare.length) == 0)
            return 1u << i;
    return 0;
}

const char *wk_first_null_word(uint32_t words)
{
    PF_ASSERT(words != 0);
    return null_words[__builtin_ctz(words)];
}

bool wk_is_null_token(const char *tokens, const char *text, size_t length)
{
    for (const char *at = tokens; at; at = at[0] ? at + 1 : NULL) {
        const size_t size = strcspn(at, "\n");
        if (size == length && memcmp(at, text, length) == 0)
            return true;
        at += size;
    }
    return false;
}
