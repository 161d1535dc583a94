/*
 * Temporal values in ISO 8601 (temporal.h). Reading takes calendar, week, quarter and ordinal dates, with or without
 * separators.
 */
#include "query/value/temporal.h"
#include <stdio.h>
#include <stdlib.h>

#define OFFSET_MAX (18 * 3600)

/* ---- writing ---- */

#define PRINT(...) (length += (size_t)snprintf(text + length, QY_SCALAR_TEXT - length, __VA_ARGS__))

static size_t put_offset(int32_t offset, char *text, size_t length)
{
    int size = abs(offset);
    if (offset == 0)
        return PRINT("Z");
    PRINT("%c%02d:%02d", offset < 0 ? '-' : '+', size / 3600, size / 60 % 60);
    return size % 60 ? PRINT(":%02d", size % 60) : length;
}

size_t qy_offset_format(int32_t offset, char text[QY_SCALAR_TEXT])
{
    return put_offset(offset, text, 0);
}

static size_t put_fraction(long long nanos, int group, char *text, size_t length)
{
    int digits = 9, scale = group == 3 ? 1000 : 10;
    for (; digits > 0 && nanos % scale == 0; digits -= group)
        nanos /= scale;
    return digits ? PRINT(".%0*lld", digits, nanos) : length;
}

static size_t format_duration(qy_duration d, char *text)
{
    const qy_nanos amounts[] = {d.months / 12, d.months % 12, d.days, d.nanos / QY_HOUR, d.nanos / QY_MINUTE % 60};
    long long rest = (long long)(d.nanos % QY_MINUTE);
    bool zero = d.months == 0 && d.days == 0 && d.nanos == 0;
    size_t length = 0;
    PRINT("P");
    for (size_t i = 0; i < 5; i++) {
        if (i == 3 && (d.nanos != 0 || zero))
            PRINT("T");
        if (amounts[i] != 0)
            PRINT("%lld%c", (long long)amounts[i], "YMDHM"[i]);
    }
    if (rest == 0 && !zero)
        return length;
    PRINT("%s%lld", rest < 0 ? "-" : "", llabs(rest) / QY_SECOND);
    length = put_fraction(llabs(rest) % QY_SECOND, 1, text, length);
    return PRINT("S");
}

size_t qy_temporal_format(qy_value value, bool with_seconds, char text[QY_SCALAR_TEXT])
{
    if (value.kind == QY_DURATION)
        return format_duration(qy_duration_of(value), text);
    qy_moment moment = qy_moment_of(value);
    size_t length = 0;
    if (qy_has_kind(value, QY_WITH_DATE)) {
        st_date date = st_date_of(moment.day);
        const char *sign = date.year < 0 ? "-" : date.year > 9999 ? "+" : "";
        PRINT("%s%04lld-%02d-%02d%s", sign, llabs(date.year), (int)date.month, (int)date.day,
              value.kind == QY_DATE ? "" : "T");
    }
    if (qy_has_kind(value, QY_WITH_TIME))
        PRINT("%02d:%02d", (int)(moment.time / QY_HOUR), (int)(moment.time / QY_MINUTE % 60));
    if (moment.time % QY_MINUTE != 0 || (with_seconds && value.kind != QY_DATE))
        PRINT(":%02d", (int)(moment.time / QY_SECOND % 60));
    length = put_fraction(moment.time % QY_SECOND, with_seconds ? 1 : 3, text, length);
    if (qy_has_kind(value, QY_WITH_ZONE))
        length = put_offset(moment.offset, text, length);
    return moment.zone ? PRINT("[%s]", moment.zone) : length;
}

/* ---- reading ---- */

typedef struct cursor {
    const char *at, *end;
    bool bad; /* sticks */
} cursor;

static bool take(cursor *c, const char *any_of)
{
    bool found = c->at < c->end && *c->at && strchr(any_of, *c->at);
    c->at += found;
    return found;
}

static int digits_ahead(const cursor *c)
{
    int count = 0;
    while (count < 20 && count < c->end - c->at && c->at[count] >= '0' && c->at[count] <= '9')
        count++;
    return count;
}

static int64_t number(cursor *c, int digits)
{
    int64_t value = 0;
    c->bad |= digits == 0 || digits > 18 || digits_ahead(c) < digits;
    for (int i = 0; i < digits && !c->bad; i++)
        value = value * 10 + (*c->at++ - '0');
    return value;
}

/* Two digits; one is enough where separators delimit it. */
static int64_t short_number(cursor *c)
{
    return number(c, digits_ahead(c) == 1 ? 1 : 2);
}

static int read_sign(cursor *c)
{
    return take(c, "-") ? -1 : take(c, "+") ? 1 : 0;
}

/* In billionths; 0 if there is none. */
static int64_t read_fraction(cursor *c)
{
    if (!take(c, ".,"))
        return 0;
    int digits = digits_ahead(c);
    c->bad |= digits > 9;
    int64_t value = number(c, digits);
    for (; digits < 9; digits++)
        value *= 10;
    return value;
}

static bool has_part(cursor *c, const char *separator)
{
    return take(c, separator) || digits_ahead(c) > 0;
}

static void read_date(cursor *c, qy_fields *fields)
{
    int sign = read_sign(c);
    int64_t year = number(c, sign ? digits_ahead(c) : 4);
    qy_field_set(fields, QY_F_YEAR, sign < 0 ? -year : year);
    bool dash = take(c, "-");
    if (take(c, "W")) {
        qy_field_set(fields, QY_F_WEEK, short_number(c));
        qy_field_set(fields, QY_F_DAY_OF_WEEK, has_part(c, "-") ? number(c, 1) : 1);
    } else if (take(c, "Q")) {
        qy_field_set(fields, QY_F_QUARTER, number(c, 1));
        qy_field_set(fields, QY_F_DAY_OF_QUARTER, has_part(c, "-") ? short_number(c) : 1);
    } else if (digits_ahead(c) == 3) {
        qy_field_set(fields, QY_F_ORDINAL_DAY, number(c, 3));
    } else if (dash || digits_ahead(c) > 0) {
        qy_field_set(fields, QY_F_MONTH, dash ? short_number(c) : number(c, 2));
        if (has_part(c, "-"))
            qy_field_set(fields, QY_F_DAY, short_number(c));
    }
}

static void read_time(cursor *c, qy_fields *fields)
{
    qy_field_set(fields, QY_F_HOUR, short_number(c));
    if (has_part(c, ":"))
        qy_field_set(fields, QY_F_MINUTE, short_number(c));
    if (has_part(c, ":")) {
        qy_field_set(fields, QY_F_SECOND, short_number(c));
        qy_field_set(fields, QY_F_NANOSECOND, read_fraction(c));
    }
}

static bool read_offset(cursor *c, int32_t *ret_offset)
{
    *ret_offset = 0;
    int sign = read_sign(c);
    if (sign == 0)
        return take(c, "Zz");
    int64_t hours = number(c, 2), minutes = has_part(c, ":") ? number(c, 2) : 0;
    int64_t seconds = has_part(c, ":") ? number(c, 2) : 0, total = hours * 3600 + minutes * 60 + seconds;
    c->bad |= minutes > 59 || seconds > 59 || total > OFFSET_MAX;
    *ret_offset = (int32_t)(sign * total);
    return true;
}

/* Java's names of offsets: GMT+2, UTC+01:00, UT-0330. GMT+0 and GMT-0 are zones of the database. */
static bool read_offset_name(cursor *c, int32_t *ret_offset)
{
    cursor rest = *c;
    if (take(&rest, "G") ? !take(&rest, "M") || !take(&rest, "T") : !take(&rest, "U") || !take(&rest, "T"))
        return false;
    (void)take(&rest, *c->at == 'U' ? "C" : "");
    cursor hour = rest;
    const int sign = read_sign(&hour);
    if (sign == 0 || !take(&hour, "0123456789"))
        return false;
    const bool one_digit = hour.at == hour.end || *hour.at == ']';
    if (one_digit && *c->at == 'G' && hour.at[-1] == '0')
        return false;
    *c = one_digit ? hour : rest;
    *ret_offset = sign * (hour.at[-1] - '0') * 3600;
    return one_digit || read_offset(c, ret_offset);
}

static sluice_status read_zone_name(qy_context *cx, cursor *c, qy_moment *moment)
{
    const char *start = c->at;
    if (read_offset_name(c, &moment->offset))
        return SLUICE_OK;
    while (take(c, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789/_+- "))
        ;
    c->bad |= c->at == start || c->at - start > QY_ZONE_NAME_MAX;
    char *name = pf_arena_copy(cx->arena, start, (size_t)(c->at - start));
    if (!name)
        return pf_fail_memory(cx->err);
    for (moment->zone = name; (name = strchr(name, ' '));)
        *name = '_';
    return SLUICE_OK;
}

static sluice_status check_end(qy_context *cx, const cursor *c, qy_value text, const char *what, const char *example)
{
    if (!c->bad && c->at == c->end)
        return SLUICE_OK;
    return qy_fail(cx->err, QY_ARGUMENT_ERROR, "InvalidArgumentValue", "'%.*s' is not a %s; write it like '%s'",
                   text.length < 100 ? (int)text.length : 100, text.text, what, example);
}

sluice_status qy_zone_parse(qy_context *cx, qy_value text, qy_moment *moment)
{
    cursor c = {text.text, text.text + text.length, false};
    moment->zone = NULL;
    moment->zoneless = false;
    if (!read_offset(&c, &moment->offset) || (c.at < c.end && text.text[0] == 'Z')) {
        c.at = text.text;
        PF_TRY(read_zone_name(cx, &c, moment));
    }
    return check_end(cx, &c, text, "time zone", "Europe/Rome' or '+02:00");
}

/* P2012-02-02T14:37:21.545 */
static qy_duration read_duration_as_datetime(cursor *c)
{
    qy_fields fields = {0};
    const int64_t *v = fields.values;
    read_date(c, &fields);
    if (take(c, "T"))
        read_time(c, &fields);
    c->bad |= !(fields.given >> QY_F_DAY & 1);
    return (qy_duration){((qy_nanos)v[QY_F_YEAR] * 12 + v[QY_F_MONTH]) * QY_MONTH, (qy_nanos)v[QY_F_DAY] * QY_DAY,
                         v[QY_F_HOUR] * QY_HOUR + v[QY_F_MINUTE] * QY_MINUTE + v[QY_F_SECOND] * QY_SECOND +
                             v[QY_F_NANOSECOND]};
}

/* The totals for qy_duration_spread. */
static qy_duration read_duration(cursor *c)
{
    static const struct {
        const char *letters;
        int64_t nanos;
    } units[] = {{"Yy", 12 * QY_MONTH}, {"Mm", QY_MONTH},  {"Ww", 7 * QY_DAY}, {"Dd", QY_DAY},
                 {"Hh", QY_HOUR},       {"Mm", QY_MINUTE}, {"Ss", QY_SECOND}};
    int outer = read_sign(c) < 0 ? -1 : 1;
    c->bad |= !take(c, "Pp") || c->at == c->end;
    qy_duration d = {0};
    size_t unit = 0, limit = 4;
    if (c->at < c->end && c->end[-1] >= '0' && c->end[-1] <= '9')
        d = read_duration_as_datetime(c), limit = 0;
    while (c->at < c->end && !c->bad) {
        if (limit == 4 && take(c, "Tt"))
            unit = 4, limit = 7;
        int sign = read_sign(c) < 0 ? -1 : 1;
        int64_t whole = number(c, digits_ahead(c)), fraction = read_fraction(c);
        while (unit < limit && !take(c, units[unit].letters))
            unit++;
        if ((c->bad |= unit == limit))
            break;
        *(unit < 2   ? &d.months
          : unit < 4 ? &d.days
                     : &d.nanos) += sign * ((qy_nanos)whole * QY_SECOND + fraction) * (units[unit].nanos / QY_SECOND);
        unit++;
    }
    return (qy_duration){outer * d.months, outer * d.days, outer * d.nanos};
}

sluice_status qy_temporal_parse(qy_context *cx, qy_kind kind, qy_value text, bool stored, qy_value *ret)
{
    static const char *const examples[QY_KINDS] = {[QY_DATETIME] = "2020-01-31T14:30:00+01:00",
                                                   [QY_LOCAL_DATETIME] = "2020-01-31T14:30:00",
                                                   [QY_DATE] = "2020-01-31",
                                                   [QY_TIME] = "14:30:00+01:00",
                                                   [QY_LOCAL_TIME] = "14:30:00",
                                                   [QY_DURATION] = "P1Y2M3DT4H5M6S"};
    cursor c = {text.text, text.text + text.length, false};
    if (kind == QY_DURATION) {
        qy_duration totals = read_duration(&c);
        PF_TRY(check_end(cx, &c, text, qy_kind_name(kind), examples[kind]));
        return qy_duration_spread(cx, totals, ret);
    }
    qy_moment moment = {.kind = kind};
    qy_fields fields = {0};
    if (QY_IS(kind) & QY_WITH_DATE)
        read_date(&c, &fields);
    if (QY_IS(kind) & QY_WITH_TIME && (take(&c, "T ") || !(QY_IS(kind) & QY_WITH_DATE)))
        read_time(&c, &fields);
    bool has_offset = QY_IS(kind) & QY_WITH_ZONE && read_offset(&c, &moment.offset);
    const int32_t offset = moment.offset;
    if (kind == QY_DATETIME && take(&c, "[")) {
        PF_TRY(read_zone_name(cx, &c, &moment));
        c.bad |= !take(&c, "]");
    }
    PF_TRY(check_end(cx, &c, text, qy_kind_name(kind), examples[kind]));
    PF_TRY(qy_fields_apply(cx, &fields, &moment));
    if (!has_offset && moment.zone)
        moment.offset = QY_NO_OFFSET;
    if (!stored || !has_offset)
        PF_TRY(qy_moment_resolve(cx, &moment));
    if (has_offset && moment.offset != offset)
        return qy_fail(cx->err, QY_ARGUMENT_ERROR, "InvalidArgumentValue",
                       "the offset in '%.*s' is not that of the time zone; omit one of them", (int)text.length,
                       text.text);
    return qy_instant(cx, moment, ret);
}
