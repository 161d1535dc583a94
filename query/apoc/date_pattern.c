/* See date_pattern.h. A pattern is read as a sequence of tokens: runs of one letter, literal bytes and brackets. */
#include "query/apoc/date_pattern.h"
#include "query/apoc/apoc.h"
#include "store/format/utf8.h"
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>

#define WIDTH_MAX  19
#define DIGITS_MAX 9 /* of a field, so that no sum of fields overflows */
#define FIELD_TEXT (QY_ZONE_NAME_MAX + 3)

static const char *const months[] = {"January", "February",  "March",   "April",    "May",      "June", "July",
                                     "August",  "September", "October", "November", "December", NULL};
static const char *const weekdays[] = {"Monday", "Tuesday",  "Wednesday", "Thursday",
                                       "Friday", "Saturday", "Sunday",    NULL};
static const char *const halves[] = {"AM", "PM", NULL};

/* Java lacks two of these letters. f is a point and the digits of a fraction, or nothing for zero. r is the name of the
 * zone in brackets, or nothing for a mere offset. */
static const struct {
    const char *name, *pattern;
} named[] = {{"date", "yyyy-MM-dd"},
             {"year", "yyyy"},
             {"year_month", "yyyy-MM"},
             {"year_month_day", "yyyy-MM-dd"},
             {"basic_date", "yyyyMMdd"},
             {"basic_date_time", "yyyyMMdd'T'HHmmss.SSSZ"},
             {"date_time", "yyyy-MM-dd'T'HH:mm:ss.SSSZ"},
             {"date_hour_minute", "yyyy-MM-dd'T'HH:mm"},
             {"date_hour_minute_second", "yyyy-MM-dd'T'HH:mm:ss"},
             {"hour_minute", "HH:mm"},
             {"hour_minute_second", "HH:mm:ss"},
             {"basic_iso_date", "yyyyMMdd[XX]"},
             {"iso_date", "yyyy-MM-dd[XXXXX]"},
             {"iso_local_date", "yyyy-MM-dd"},
             {"iso_time", "HH:mm[:ssf][XXXXX]"},
             {"iso_local_time", "HH:mm[:ssf]"},
             {"iso_local_date_time", "yyyy-MM-dd'T'HH:mm[:ssf]"},
             {"iso_offset_date_time", "yyyy-MM-dd'T'HH:mm[:ssf]XXXXX"},
             {"iso_zoned_date_time", "yyyy-MM-dd'T'HH:mm[:ssf]XXXXXr"},
             {"iso_date_time", "yyyy-MM-dd'T'HH:mm[:ssf][XXXXXr]"},
             {"iso_offset_date", "yyyy-MM-ddXXXXX"},
             {"iso_offset_time", "HH:mm[:ssf]XXXXX"}};

/* ---- fields ---- */

static void set_field(qy_date_fields *fields, int letter, int64_t value)
{
    fields->has[letter] = true;
    fields->of[letter] = value;
}

static void set_date(qy_date_fields *fields, int64_t day)
{
    const int64_t saturday = day + 6 - qy_weekday(day) % 7; /* a week belongs to the year in which it ends */
    const st_date date = st_date_of(day);
    set_field(fields, 'y', date.year);
    set_field(fields, 'Q', (date.month + 2) / 3);
    set_field(fields, 'M', date.month);
    set_field(fields, 'd', date.day);
    set_field(fields, 'D', day - st_day_of(date.year, 1, 1) + 1);
    set_field(fields, 'E', qy_weekday(day));
    set_field(fields, 'Y', st_date_of(saturday).year);
    set_field(fields, 'w', (saturday - st_day_of(fields->of['Y'], 1, 1)) / 7 + 1);
}

static void set_time(qy_date_fields *fields, int64_t time)
{
    const int64_t hour = time / QY_HOUR;
    set_field(fields, 'H', hour);
    set_field(fields, 'k', hour ? hour : 24);
    set_field(fields, 'K', hour % 12);
    set_field(fields, 'h', hour % 12 ? hour % 12 : 12);
    set_field(fields, 'a', hour / 12 + 1);
    set_field(fields, 'm', time / QY_MINUTE % 60);
    set_field(fields, 's', time / QY_SECOND % 60);
    set_field(fields, 'n', time % QY_SECOND);
}

void qy_date_fields_of(qy_moment moment, qy_date_fields *ret)
{
    *ret = (qy_date_fields){.zone = moment.zone};
    if (QY_IS(moment.kind) & QY_WITH_DATE)
        set_date(ret, moment.day);
    if (QY_IS(moment.kind) & QY_WITH_TIME)
        set_time(ret, moment.time);
    if (QY_IS(moment.kind) & QY_WITH_ZONE)
        set_field(ret, 'X', moment.offset);
}

static int64_t field_or(const qy_date_fields *fields, int letter, int64_t otherwise)
{
    return fields->has[letter] ? fields->of[letter] : otherwise;
}

qy_moment qy_date_fields_moment(const qy_date_fields *fields)
{
    const int64_t *of = fields->of, month = 12 * field_or(fields, 'y', 1970) + field_or(fields, 'M', 1) - 1;
    const int64_t first = st_day_of((int64_t)qy_floor_divide(month, 12), qy_floor_modulo(month, 12) + 1, 1);
    const int64_t day = first + field_or(fields, 'd', fields->has['M'] ? 1 : field_or(fields, 'D', 1)) - 1;
    const int64_t hour = fields->has['H']   ? of['H']
                         : fields->has['k'] ? (of['k'] == 24 ? 0 : of['k'])
                                            : of['K'] + (of['h'] == 12 ? 0 : of['h']) + 12 * (of['a'] == 2);
    const qy_nanos seconds = (((qy_nanos)day * 24 + hour) * 60 + of['m']) * 60 + of['s'];
    return qy_moment_at(QY_DATETIME, seconds * QY_SECOND + of['n']);
}

/* ---- tokens ---- */

typedef struct scanner {
    qy_context *cx;
    qy_date_dialect dialect;
    const char *at, *end;
    bool quoted, optional;
    /* The current token: */
    enum { END, LITERAL, OPEN, CLOSE, LETTER } kind;
    const char *byte; /* its first */
    int width;
} scanner;

static scanner begin_scan(qy_context *cx, qy_date_dialect dialect, qy_value pattern)
{
    for (size_t i = 0; dialect == QY_DATE_TIME_FORMATTER && i < sizeof named / sizeof *named; i++)
        if (st_ascii_is(pattern.text, pattern.length, named[i].name))
            pattern = qy_cstring(named[i].pattern);
    return (scanner){.cx = cx, .dialect = dialect, .at = pattern.text, .end = pattern.text + pattern.length};
}

static bool is_letter(char byte)
{
    return (byte | 32) >= 'a' && (byte | 32) <= 'z';
}

static sluice_status refuse_token(const scanner *s)
{
    return APOC_FAIL(s->cx, "%.*s is not supported in this pattern; put literal text between single quotes",
                     s->width < WIDTH_MAX ? s->width : WIDTH_MAX, s->byte);
}

static sluice_status next_token(scanner *s)
{
    static const char *const letters[] = {"yYMLdDEuwaHkKhmsSzZX", "yuYQMLdDEwaHkKhmsSnfrzZXx"};
    if (s->at < s->end && *s->at == '\'' && !(s->at + 1 < s->end && s->at[1] == '\'')) {
        s->quoted = !s->quoted;
        s->at++;
    }
    s->kind = END;
    if (s->at == s->end)
        return s->quoted ? APOC_FAIL(s->cx, "a quote in the pattern is not closed") : SLUICE_OK;
    s->byte = s->at;
    s->at += *s->at == '\'' ? 2 : 1; /* a quote here is the first of two */
    s->width = 1;
    s->kind = LITERAL;
    if (!s->quoted && s->dialect == QY_DATE_TIME_FORMATTER && (*s->byte == '[' || *s->byte == ']')) {
        s->kind = *s->byte == '[' ? OPEN : CLOSE;
        s->optional = !s->optional;
        return s->optional == (s->kind == OPEN) ? SLUICE_OK : refuse_token(s);
    }
    if (s->quoted || !is_letter(*s->byte))
        return SLUICE_OK;
    for (s->kind = LETTER; s->at < s->end && *s->at == *s->byte; s->at++)
        s->width++;
    const bool is_narrow = s->dialect == QY_DATE_TIME_FORMATTER && s->width > 4 && strchr("MLE", *s->byte);
    const bool is_iso_offset = s->dialect == QY_DATE_TIME_FORMATTER && strchr("Xx", *s->byte);
    const int most = is_iso_offset             ? 5
                     : strchr("zZX", *s->byte) ? 3
                     : *s->byte == 'Q'         ? 2
                     : *s->byte == 'S'         ? DIGITS_MAX
                                               : WIDTH_MAX;
    return strchr(letters[s->dialect], *s->byte) && s->width <= most && !is_narrow ? SLUICE_OK : refuse_token(s);
}

/* The letter under which qy_date_fields has the token's value. */
static int field_of(const scanner *s)
{
    switch (*s->byte) {
    case 'u':
        return s->dialect == QY_SIMPLE_DATE_FORMAT ? 'E' : 'y';
    case 'L':
        return 'M';
    case 'S':
    case 'f':
        return 'n';
    default:
        return strchr("rzZx", *s->byte) ? 'X' : *s->byte;
    }
}

/* NULL if the token is no word. */
static const char *const *words_of(const scanner *s)
{
    return *s->byte == 'E' ? weekdays : *s->byte == 'a' ? halves : field_of(s) == 'M' && s->width > 2 ? months : NULL;
}

static int64_t fraction_unit(int digits)
{
    int64_t unit = QY_SECOND;
    while (digits-- > 0)
        unit /= 10;
    return unit;
}

/* ---- writing ---- */

/* Negative if the zone has a name that we cannot abbreviate. */
static int format_zone(const scanner *s, const qy_date_fields *fields, char text[FIELD_TEXT])
{
    const int minutes = (int)(llabs(fields->of['X']) / 60);
    const char sign = fields->of['X'] < 0 ? '-' : '+';
    const bool is_simple = s->dialect == QY_SIMPLE_DATE_FORMAT;
    if (*s->byte == 'r')
        return fields->zone ? snprintf(text, FIELD_TEXT, "[%s]", fields->zone) : 0;
    if (*s->byte == 'z' && fields->zone)
        return strcmp(fields->zone, "UTC") == 0 || strcmp(fields->zone, "GMT") == 0
                   ? snprintf(text, FIELD_TEXT, "%s", fields->zone)
                   : -1;
    if (*s->byte == 'z' && is_simple)
        return minutes ? -1 : snprintf(text, FIELD_TEXT, "UTC");
    if (minutes == 0 && strchr("zX", *s->byte))
        return snprintf(text, FIELD_TEXT, "Z");
    if (strchr("Xx", *s->byte) && s->width == 1 && (is_simple || minutes % 60 == 0))
        return snprintf(text, FIELD_TEXT, "%c%02d", sign, minutes / 60);
    const char *colon = *s->byte == 'z' || (*s->byte != 'Z' && s->width % 2 && s->width > 1) ? ":" : "";
    const int length = snprintf(text, FIELD_TEXT, "%c%02d%s%02d", sign, minutes / 60, colon, minutes % 60);
    const int seconds = s->width > 3 ? (int)(llabs(fields->of['X']) % 60) : 0;
    return length + (seconds ? snprintf(text + length, FIELD_TEXT - (size_t)length, "%s%02d", colon, seconds) : 0);
}

static int format_field(const scanner *s, const qy_date_fields *fields, char text[FIELD_TEXT])
{
    const int field = field_of(s);
    long long value = fields->of[field];
    if (field == 'X')
        return format_zone(s, fields, text);
    if (words_of(s))
        return snprintf(text, FIELD_TEXT, "%.*s", s->width > 3 ? FIELD_TEXT - 1 : 3, words_of(s)[value - 1]);
    if (*s->byte == 'f') {
        int length = snprintf(text, FIELD_TEXT, ".%09lld", value);
        while (text[length - 1] == '0')
            length--;
        return value ? length : 0;
    }
    if (*s->byte == 'S')
        value /= fraction_unit(s->dialect == QY_SIMPLE_DATE_FORMAT ? 3 : s->width);
    if ((field | 32) == 'y' && (value < 1 || value > 9999))
        return -1;
    return snprintf(text, FIELD_TEXT, "%0*lld", s->width, (field | 32) == 'y' && s->width == 2 ? value % 100 : value);
}

sluice_status qy_date_format(qy_context *cx, qy_date_dialect dialect, qy_value pattern, const qy_date_fields *fields,
                             qy_value *ret)
{
    scanner s = begin_scan(cx, dialect, pattern);
    qy_values parts = {0};
    size_t before_section = 0;
    bool omits_section = false;
    PF_TRY(qy_spend(cx->graph, pattern.length, cx->err));
    do {
        char text[FIELD_TEXT];
        qy_value part;
        PF_TRY(next_token(&s));
        if (s.kind == LITERAL) {
            PF_TRY(QY_PUSH(cx, &parts, qy_string(s.byte, 1)));
        } else if (s.kind != LETTER) {
            parts.count = before_section = omits_section ? before_section : parts.count;
            omits_section = false;
        } else if (!fields->has[field_of(&s)]) {
            if (!s.optional)
                return APOC_FAIL(cx, "the value has no field for %.*s", s.width, s.byte);
            omits_section = true;
        } else {
            const int length = format_field(&s, fields, text);
            if (length < 0)
                return APOC_FAIL(cx, field_of(&s) == 'X' ? "z can name only UTC; use Z for the offset"
                                                         : "a pattern can show only the years 1 to 9999");
            PF_TRY(qy_string_copy(cx, text, (size_t)length, &part));
            PF_TRY(QY_PUSH(cx, &parts, part));
        }
    } while (s.kind != END);
    return qy_apoc_join(cx, &parts, ret);
}

/* ---- reading. Each function returns whether the text fits. ---- */

typedef struct input {
    const char *at, *end;
} input;

static bool accept_word(input *in, const char *word, size_t length)
{
    if ((size_t)(in->end - in->at) < length)
        return false;
    for (size_t i = 0; i < length; i++)
        if (tolower((unsigned char)in->at[i]) != tolower((unsigned char)word[i]))
            return false;
    in->at += length;
    return true;
}

/* Returns the number of digits. */
static int read_digits(input *in, int most, int64_t *ret)
{
    int count = 0;
    for (*ret = 0; count < most && in->at < in->end && isdigit((unsigned char)*in->at); count++)
        *ret = *ret * 10 + (*in->at++ - '0');
    return count;
}

/* Z, UTC, GMT, +01, +0100, +01:00 or GMT+1. */
static bool read_offset(input *in, int64_t *ret)
{
    int64_t hours = 0, minutes = 0;
    const bool is_named = accept_word(in, "UTC", 3) || accept_word(in, "GMT", 3) || accept_word(in, "Z", 1);
    const int sign = accept_word(in, "-", 1) ? -1 : accept_word(in, "+", 1);
    if (sign && read_digits(in, 2, &hours) == 0)
        return false;
    if (sign && (accept_word(in, ":", 1) || (in->at < in->end && isdigit((unsigned char)*in->at))) &&
        read_digits(in, 2, &minutes) != 2)
        return false;
    *ret = sign * (hours * 60 + minutes) * 60;
    return (sign || is_named) && hours <= 18 && minutes < 60;
}

static bool read_name(input *in, const char *const *words, int64_t *ret)
{
    for (*ret = 1; *words; words++, ++*ret)
        if (accept_word(in, *words, strlen(*words)) || (strlen(*words) > 3 && accept_word(in, *words, 3)))
            return true;
    return false;
}

/* Two digits are a year from 2000 on, or in the lenient dialect one from 80 years ago on. */
static int64_t expand_year(const scanner *s, int64_t digits)
{
    const int64_t this_year = st_date_of(s->cx->now_us / (QY_DAY / 1000)).year;
    const int64_t first = s->dialect == QY_SIMPLE_DATE_FORMAT ? this_year - 80 : 2000;
    return first + qy_floor_modulo(digits - first, 100);
}

/* A number has just the token's width if another follows at once. */
static bool read_number(const scanner *s, input *in, int64_t *ret)
{
    const bool is_simple = s->dialect == QY_SIMPLE_DATE_FORMAT;
    const bool abuts = s->at < s->end && *s->at && strchr("yuMLdDHkKhmsS", *s->at);
    const bool is_fixed = abuts || (!is_simple && (s->width == 2 || *s->byte == 'S'));
    const int digits = read_digits(in, is_fixed && s->width < DIGITS_MAX ? s->width : DIGITS_MAX, ret);
    if (*s->byte == 'S')
        *ret *= fraction_unit(is_simple ? 3 : digits);
    if (field_of(s) == 'y' && digits == 2 && (is_simple ? s->width <= 2 : s->width == 2))
        *ret = expand_year(s, *ret);
    return digits >= (is_simple ? 1 : s->width) &&
           (digits < DIGITS_MAX || in->at == in->end || !isdigit((unsigned char)*in->at));
}

static bool read_token(const scanner *s, input *in, qy_date_fields *fields)
{
    if (s->kind == LITERAL)
        return in->at < in->end && *in->at++ == *s->byte;
    const int field = field_of(s);
    int64_t *value = &fields->of[field];
    fields->has[field] = true;
    while (s->dialect == QY_SIMPLE_DATE_FORMAT && accept_word(in, " ", 1))
        continue;
    if (*s->byte != 'f')
        return field == 'X'  ? read_offset(in, value)
               : words_of(s) ? read_name(in, words_of(s), value)
                             : read_number(s, in, value);
    if (!accept_word(in, ".", 1))
        return true;
    const int digits = read_digits(in, DIGITS_MAX, value);
    *value *= fraction_unit(digits);
    return digits > 0;
}

/* The letter r, which fits any text. An unknown zone is an error. */
static sluice_status read_region(qy_context *cx, input *in, qy_date_fields *fields)
{
    const char *close = in->at < in->end && *in->at == '[' ? memchr(in->at, ']', (size_t)(in->end - in->at)) : NULL;
    qy_moment moment = qy_date_fields_moment(fields);
    if (!close)
        return SLUICE_OK;
    PF_TRY(qy_zone_parse(cx, qy_string(in->at + 1, (size_t)(close - in->at) - 1), &moment));
    in->at = close + 1;
    fields->zone = moment.zone;
    return qy_moment_resolve(cx, &moment);
}

/* Adds the fields that follow from the given ones. False if a given one is out of range, or contradicts the others. */
static bool complete_fields(qy_date_fields *fields)
{
    const qy_moment moment = qy_date_fields_moment(fields);
    const bool *has = fields->has;
    const bool has_date = has['y'] && ((has['M'] && has['d']) || has['D']);
    const bool has_time = has['H'] || has['k'] || (has['a'] && (has['h'] || has['K']));
    qy_date_fields all;
    qy_date_fields_of(moment, &all);
    for (const char *letter = has_date ? "yQMdDEHkKhams" : "MdHkKhms"; *letter; letter++)
        if (has[(int)*letter] && fields->of[(int)*letter] != all.of[(int)*letter])
            return false;
    if (has_date)
        set_date(fields, moment.day);
    if (has_time)
        set_time(fields, moment.time);
    return true;
}

sluice_status qy_date_parse(qy_context *cx, qy_date_dialect dialect, qy_value pattern, qy_value text,
                            qy_date_fields *ret)
{
    scanner s = begin_scan(cx, dialect, pattern);
    input in = {text.text, text.text + text.length}, section_start = in;
    qy_date_fields before_section = {0};
    bool fits = true;
    *ret = before_section;
    PF_TRY(qy_spend(cx->graph, pattern.length + qy_cost(text), cx->err));
    do {
        const bool was_optional = s.optional;
        PF_TRY(next_token(&s));
        if (s.kind == LETTER && strchr("Yw", *s.byte))
            return APOC_FAIL(cx, "%c counts by weeks, and cannot be read; the year is yyyy", *s.byte);
        if (s.kind == LETTER && *s.byte == 'r') {
            PF_TRY(fits ? read_region(cx, &in, ret) : SLUICE_OK);
        } else if (s.kind == LETTER || s.kind == LITERAL) {
            fits = fits && read_token(&s, &in, ret);
        } else if (s.kind == OPEN) {
            section_start = in;
            before_section = *ret;
        } else if (was_optional && !fits) {
            in = section_start;
            *ret = before_section;
            fits = true;
        }
    } while (s.kind != END && (fits || s.optional));
    if (fits && (dialect == QY_SIMPLE_DATE_FORMAT || (in.at == in.end && complete_fields(ret))))
        return SLUICE_OK;
    return APOC_FAIL(cx, "\"%.*s\" is not a date or time in the format %.*s", (int)text.length, text.text,
                     (int)pattern.length, pattern.text);
}
