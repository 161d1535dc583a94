#include "worker/ingest/spelling.h"

#include "platform/date_format.h"
#include "store/format/utf8.h"
#include "store/value/scalar.h"
#include "worker/ingest/fault.h"
#include "worker/ingest/remedies.h"
#include <stdio.h>
#include <string.h>

#define DIGITS "0123456789"

static bool has_fraction(st_type type)
{
    return type == ST_FLOAT32 || type == ST_FLOAT64 || st_type_kind(type) == ST_DECIMAL;
}

bool wk_spelling_applies(const wk_spelling *spelling, st_type type)
{
    return type == ST_DATE || type == ST_TIMESTAMP ? spelling->date_format || spelling->epoch
                                                   : spelling->decimal_comma && has_fraction(type);
}

bool wk_is_null_word(const char *text, size_t length, bool quoted)
{
    if (quoted)
        return length == 0;
    return length == 4 ? memcmp(text, "NULL", 4) == 0
                       : length == 2 && (memcmp(text, "\\N", 2) == 0 || memcmp(text, "NA", 2) == 0);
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

/* Where the integer part of a number ends, if `mark` separates its thousands; NULL. */
static const char *skip_groups(const char *text, char mark)
{
    size_t lead = strspn(text, DIGITS);
    const char *at = text + lead;

    while (mark && *at == mark && strspn(at + 1, DIGITS) == 3)
        at += 4;
    return lead > 0 && lead <= 3 && *text != '0' && at > text + lead ? at : NULL;
}

/* 1,5 and 1.234,5. Without a comma, 1.234 may have been written with a decimal point. */
static size_t by_comma(char *text, size_t sign)
{
    const char *end = skip_groups(text + sign, '.');
    size_t length = 0;

    if (strchr(text, '.') && !(end && *end == ',' && !strpbrk(end, ".eE")))
        return 0;
    for (const char *at = text; *at; at++)
        if (*at != '.')
            text[length++] = (char)(*at == ',' ? '.' : *at);
    return length;
}

size_t wk_respell(const wk_spelling *spelling, st_type type, const char *text, size_t length, char out[WK_SPELLED_MAX])
{
    if (length == 0 || length >= WK_SPELLED_MAX || memchr(text, 0, length))
        return 0;
    memcpy(out, text, length);
    out[length] = '\0';
    char *point = strchr(out, spelling->decimal_comma ? ',' : '.');
    size_t sign = out[0] == '-';

    if (type == ST_DATE || type == ST_TIMESTAMP)
        return spelling->epoch         ? by_epoch(spelling->epoch, type, out, length)
               : spelling->date_format ? by_format(spelling->date_format, type, out)
                                       : join_zone(out, length);
    if (type == ST_BOOL &&
        (length == 1 ? strchr("tT1fF0", *out) != NULL : strcmp(out, "True") == 0 || strcmp(out, "False") == 0))
        return put(out, strchr("tT1", *out) ? "true" : "false");
    if (type >= ST_INT32 && type <= ST_UINT64 && strpbrk(out, "eE")) {
        bool rounded;
        length = by_exponent(spelling, out, length, &rounded);
        return rounded ? 0 : length;
    }
    if (type >= ST_INT32 && type <= ST_UINT64) /* not 1.000, which may be a thousand */
        return point && point[1] && strlen(point) != 4 && !point[1 + strspn(point + 1, "0")] ? (size_t)(point - out)
                                                                                             : 0;
    if (!has_fraction(type))
        return 0;
    if (st_ascii_is(out + sign, length - sign, "inf") || st_ascii_is(out, length, "nan"))
        return sign + put(out + sign, (out[sign] | 32) == 'i' ? "Infinity" : "NaN");
    return spelling->decimal_comma ? by_comma(out, sign) : 0;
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
    const size_t size = declared || untyped || integer || type == ST_TIMESTAMP
                            ? wk_respell(spelling, type, text.bytes, text.length, spelled)
                            : 0;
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

/* ---- remedies ---- */

#define ADD_FORMAT(format) "if it is a date, add --date-format '" format "'"
#define FORMAT(format)                                                                                                 \
    {                                                                                                                  \
        format, ADD_FORMAT(format), NULL                                                                               \
    }
#define EITHER(day_first, month_first)                                                                                 \
    {day_first, ADD_FORMAT(day_first),                                                                                 \
     "the order of day and month is ambiguous: add --date-format '" day_first "' or --date-format '" month_first "'"}, \
        FORMAT(month_first)
#define ORDERS(mark, rest) EITHER("%d" mark "%m" mark rest, "%m" mark "%d" mark rest)
#define TIMES(mark, year)  ORDERS(mark, year), ORDERS(mark, year " %H:%M"), ORDERS(mark, year " %H:%M:%S")

/* Bit i of a set of remedies is formats[i]. */
static const struct date_remedy {
    const char *format, *hint;
    const char *ambiguous; /* the hint if the next format fits too */
} formats[] = {FORMAT("%Y/%m/%d"),
               FORMAT("%Y.%m.%d"),
               FORMAT("%Y/%m/%d %H:%M"),
               FORMAT("%Y/%m/%d %H:%M:%S"),
               FORMAT("%d %b %Y"),
               FORMAT("%d-%b-%Y"),
               FORMAT("%d-%b-%y"),
               FORMAT("%b %d, %Y"),
               FORMAT("%b %d %Y"),
               TIMES("/", "%Y"),
               TIMES("/", "%y"),
               TIMES(".", "%Y"),
               TIMES(".", "%y"),
               TIMES("-", "%Y"),
               TIMES("-", "%y"),
               ORDERS("/", "%Y %I:%M %p"),
               ORDERS("/", "%Y %I:%M:%S %p")};

#define FORMAT_COUNT  (sizeof formats / sizeof *formats)
#define DECIMAL_COMMA (UINT64_C(1) << 62)
#define NO_THOUSANDS  (UINT64_C(1) << 63)
_Static_assert(FORMAT_COUNT <= 62, "each remedy needs a bit");

/* Versions and codes such as 2.9.10 and 1-2-3 would pass for dates with a short year. */
static bool is_written_like_date(const char *format, const char *text)
{
    const size_t length = strcspn(text, " ");

    if (!strstr(format, "%y") || strstr(format, "%b"))
        return true;
    return format[2] == '/' ? length > 3 && text[length - 3] == '/' : length == strlen("31.01.26");
}

/* 1,5 and numbers with thousands separators. 1,234 may be either. */
static uint64_t number_remedies(const char *start)
{
    const char *first = start + strspn(start, DIGITS);

    if (first == start || !*first)
        return 0;
    const char *groups = strchr(".,' ", *first) ? skip_groups(start, *first) : NULL, *mark = groups ? groups : first;
    const bool fraction = (*mark == ',' || *mark == '.') && mark[1] && !mark[1 + strspn(mark + 1, DIGITS)];
    if (!groups)
        return fraction && *mark == ',' ? DECIMAL_COMMA : 0;
    if (*first == '.' && fraction && *mark == ',')
        return DECIMAL_COMMA;
    if (*first == ',' && groups == first + 4 && !*groups)
        return DECIMAL_COMMA | NO_THOUSANDS;
    return (!*groups ? *first != '.' || groups > first + 4 : fraction && *mark != *first) ? NO_THOUSANDS : 0;
}

uint64_t wk_find_remedies(const char *text, size_t length, uint64_t candidates)
{
    char copy[32], read[WK_SPELLED_MAX];

    if (length == 0 || length >= sizeof copy)
        return 0;
    (void)snprintf(copy, sizeof copy, "%.*s", (int)length, text);
    for (char *at; (at = strstr(copy, "\xC2\xA0")) || (at = strstr(copy, "\xE2\x80\xAF"));) { /* no-break spaces */
        const char *after = at + (*at == '\xC2' ? 2 : 3);
        *at = ' ';
        memmove(at + 1, after, strlen(after) + 1);
    }
    uint64_t found = number_remedies(copy + (*copy == '-'));
    for (size_t i = 0; i < FORMAT_COUNT && strpbrk(copy, DIGITS); i++)
        if (candidates >> i & 1 && is_written_like_date(formats[i].format, copy) &&
            by_format(formats[i].format, ST_TIMESTAMP, memcpy(read, copy, strlen(copy) + 1)))
            found |= UINT64_C(1) << i;
    return found & candidates;
}

const char *wk_remedy_hint(uint64_t remedies, bool csv)
{
    for (size_t i = 0; i < FORMAT_COUNT; i++)
        if (remedies >> i & 1)
            return formats[i].ambiguous && remedies >> (i + 1) & 1 ? formats[i].ambiguous : formats[i].hint;
    if (remedies & DECIMAL_COMMA)
        return csv ? "if the comma is a decimal mark, add --decimal-comma"
                   : "a plan (import --plan-out) can declare a decimal comma";
    return remedies & NO_THOUSANDS ? "if it is a number, remove its thousands separators" : NULL;
}

const char *wk_spelling_hint(const char *text, size_t length, bool csv)
{
    return wk_remedy_hint(wk_find_remedies(text, length, UINT64_MAX), csv);
}
