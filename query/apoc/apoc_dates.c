/*
 * apoc.date and apoc.temporal. A timestamp counts a unit since 1970, and the default zone is UTC.
 */
#include "query/apoc/apoc.h"
#include "query/apoc/date_pattern.h"
#include "store/format/utf8.h"

#define DEFAULT_PATTERN     "yyyy-MM-dd HH:mm:ss"
#define MILLISECOND         (QY_SECOND / 1000)
#define FIRST_GREGORIAN_DAY (-141427) /* 1582-10-15 */

/* The length of the unit that an argument names, in nanoseconds. */
static sluice_status read_unit(const qy_call *call, size_t index, int64_t *ret)
{
    static const struct {
        const char *names[4];
        int64_t length;
    } units[] = {{{"ms", "milli", "millis", "milliseconds"}, MILLISECOND},
                 {{"s", "second", "seconds"}, QY_SECOND},
                 {{"m", "minute", "minutes"}, QY_MINUTE},
                 {{"h", "hour", "hours"}, QY_HOUR},
                 {{"d", "day", "days"}, QY_DAY}};
    const qy_value name = qy_apoc_text_or(call, index, "ms");
    for (size_t i = 0; i < sizeof units / sizeof *units; i++)
        for (size_t k = 0; k < 4 && units[i].names[k]; k++)
            if (st_ascii_is(name.text, name.length, units[i].names[k])) {
                *ret = units[i].length;
                return SLUICE_OK;
            }
    *ret = 1;
    return APOC_FAIL(call->cx, "the unit must be ms, s, m, h or d, not %.*s", (int)name.length, name.text);
}

/* Rounds towards zero, as Java's TimeUnit does. */
static sluice_status count_units(qy_context *cx, qy_nanos nanos, int64_t unit, qy_value *ret)
{
    const qy_nanos count = nanos / unit;
    *ret = qy_integer((int64_t)count);
    return count == ret->integer ? SLUICE_OK : APOC_FAIL(cx, "the timestamp does not fit a 64-bit integer");
}

static sluice_status check_calendar(qy_context *cx, const qy_moment *moment)
{
    if (moment->day < FIRST_GREGORIAN_DAY)
        return APOC_FAIL(cx, "APOC uses the Julian calendar before 1582-10-15, which is not supported; use datetime()");
    return qy_instant(cx, *moment, &(qy_value){0});
}

static sluice_status convert_unit(const qy_call *call, qy_value *ret)
{
    int64_t from, to;
    PF_TRY(read_unit(call, 1, &from));
    PF_TRY(read_unit(call, 2, &to));
    return count_units(call->cx, (qy_nanos)call->arguments[0].integer * from, to, ret);
}

static sluice_status format_timestamp(const qy_call *call, qy_value *ret)
{
    qy_context *cx = call->cx;
    qy_moment moment = {.kind = QY_DATETIME};
    qy_date_fields fields;
    qy_value milliseconds;
    int64_t unit;
    if (call->arguments[0].kind == QY_NULL)
        return SLUICE_OK;
    PF_TRY(read_unit(call, 1, &unit));
    PF_TRY(count_units(cx, (qy_nanos)call->arguments[0].integer * unit, MILLISECOND, &milliseconds));
    PF_TRY(qy_zone_parse(cx, qy_apoc_text_or(call, 3, "UTC"), &moment));
    PF_TRY(qy_moment_move(cx, &moment, (qy_nanos)milliseconds.integer * MILLISECOND));
    PF_TRY(check_calendar(cx, &moment));
    qy_date_fields_of(moment, &fields);
    return qy_date_format(cx, QY_SIMPLE_DATE_FORMAT, qy_apoc_text_or(call, 2, DEFAULT_PATTERN), &fields, ret);
}

/* Of a local time that occurs twice, Java's Calendar takes the later instant. */
static sluice_status resolve_zone(qy_context *cx, qy_value zone, qy_moment *moment)
{
    PF_TRY(qy_zone_parse(cx, zone, moment));
    qy_moment next_day = *moment;
    PF_TRY(qy_moment_move(cx, &next_day, ((qy_nanos)moment->day + 1) * QY_DAY + moment->time));
    moment->offset = next_day.offset;
    return qy_moment_resolve(cx, moment);
}

static sluice_status parse_timestamp(const qy_call *call, qy_value *ret)
{
    const qy_value text = call->arguments[0];
    qy_date_fields fields;
    size_t blanks = 0;
    int64_t unit;
    while (blanks < text.length && text.text[blanks] == ' ')
        blanks++;
    if (blanks == text.length)
        return SLUICE_OK;
    PF_TRY(read_unit(call, 1, &unit));
    PF_TRY(qy_date_parse(call->cx, QY_SIMPLE_DATE_FORMAT, qy_apoc_text_or(call, 2, DEFAULT_PATTERN), text, &fields));
    qy_moment moment = qy_date_fields_moment(&fields);
    PF_TRY(check_calendar(call->cx, &moment));
    moment.offset = (int32_t)fields.of['X'];
    PF_TRY(fields.has['X'] ? SLUICE_OK : resolve_zone(call->cx, qy_apoc_text_or(call, 3, "UTC"), &moment));
    return count_units(call->cx, qy_moment_nanos(moment), unit, ret);
}

static sluice_status convert_format(const qy_call *call, qy_value *ret)
{
    qy_date_fields fields;
    if (call->arguments[0].length == 0)
        return SLUICE_OK;
    PF_TRY(qy_date_parse(call->cx, QY_DATE_TIME_FORMATTER, call->arguments[1], call->arguments[0], &fields));
    return qy_date_format(call->cx, QY_DATE_TIME_FORMATTER, qy_apoc_text_or(call, 2, "date"), &fields, ret);
}

static sluice_status list_fields(const qy_call *call, qy_value *ret)
{
    static const char letters[] = "yMEdHms";
    static const char *const names[] = {"years", "months", "weekdays", "days", "hours", "minutes", "seconds"};
    qy_context *cx = call->cx;
    PF_ARRAY(qy_entry) entries = {0};
    qy_date_fields fields;
    if (call->arguments[0].kind == QY_NULL)
        return qy_map(cx, entries.items, 0, ret);
    PF_TRY(qy_date_parse(cx, QY_DATE_TIME_FORMATTER, qy_apoc_text_or(call, 1, DEFAULT_PATTERN), call->arguments[0],
                         &fields));
    if (fields.has['X'])
        return APOC_FAIL(cx, "%s() reads no zone; use datetime() and its components", call->function->name);
    for (size_t i = 0; letters[i]; i++)
        if (fields.has[(int)letters[i]])
            PF_TRY(QY_PUSH(cx, &entries, (qy_entry){qy_cstring(names[i]), qy_integer(fields.of[(int)letters[i]])}));
    PF_TRY(QY_PUSH(cx, &entries, (qy_entry){qy_cstring("zoneid"), qy_cstring("UTC")}));
    return qy_map(cx, entries.items, entries.count, ret);
}

/* clang-format off */
/* $x has a duration and a pattern. A run of a letter is a component, padded with zeros. The letter I is a point and the
 * fraction of a second, or nothing. Other letters are refused, so that an unknown format's name is not read as a pattern. */
static const char write_duration[] =
    "WITH $x[0] AS span, {y: 'years', Y: 'years', u: 'years', q: 'quartersOfYear', Q: 'quartersOfYear', "
    "M: 'monthsOfYear', L: 'monthsOfYear', w: 'weeks', W: 'weeks', d: 'days', D: 'days', h: 'hours', H: 'hours', "
    "k: 'hours', K: 'hours', m: 'minutesOfHour', s: 'secondsOfMinute', A: 'milliseconds', N: 'nanoseconds'} AS names "
    "WITH *, apoc.text.format('%09d', [span.nanosecondsOfSecond]) AS fraction, CASE toLower($x[1]) "
    "WHEN 'date', 'iso_date', 'iso_local_date' THEN 'yyyy-MM-dd' WHEN 'iso_time', 'iso_local_time' THEN 'HH:mm:ssI' "
    "WHEN 'iso_date_time', 'iso_local_date_time' THEN \"yyyy-MM-dd'T'HH:mm:ssI\" WHEN 'hour' THEN 'HH' "
    "WHEN 'hour_minute' THEN 'HH:mm' WHEN 'hour_minute_second' THEN 'HH:mm:ss' ELSE $x[1] END AS pattern "
    "UNWIND apoc.text.regexGroups(pattern, \"'([^']*)'?|([A-Za-z])\\\\2*|[^A-Za-z']+\") AS m "
    "WITH m, CASE WHEN m[2] IS NULL THEN coalesce(m[1], m[0]) "
    "WHEN m[2] = 'I' THEN rtrim('.' + fraction, '.0') WHEN m[2] IN ['S', 'n'] THEN left(fraction, size(m[0])) "
    "WHEN names[m[2]] IS NOT NULL THEN apoc.text.format('%0' + size(m[0]) + 'd', [span[names[m[2]]]]) END AS part "
    REFUSE("part IS NULL", "a duration has no field %s; put literal text in single quotes", "m[2]")
    "RETURN apoc.text.join(collect(part), '')";
/* clang-format on */

static sluice_status format_duration(const qy_call *call, qy_value *ret)
{
    const qy_value inputs[] = {call->arguments[0], qy_apoc_text_or(call, 1, "date")};
    qy_value x;
    PF_TRY(qy_list(call->cx, inputs, 2, &x));
    return qy_apoc_evaluate(call->cx, write_duration, x, ret);
}

static sluice_status format_temporal(const qy_call *call, qy_value *ret)
{
    qy_date_fields fields;
    if (call->arguments[0].kind == QY_DURATION)
        return format_duration(call, ret);
    qy_date_fields_of(qy_moment_of(call->arguments[0]), &fields);
    return qy_date_format(call->cx, QY_DATE_TIME_FORMATTER, qy_apoc_text_or(call, 1, "date"), &fields, ret);
}

/* clang-format off */
const qy_apoc_function qy_apoc_dates[] = {
    {{"apoc.date.format", 1, 4, {T(INTEGER), T(STRING), T(STRING)}, T(STRING), format_timestamp, QY_TAKES_NULL, 0,
      {"time", "unit", "format", "timezone"}, "Formats a timestamp by a pattern of Java's `SimpleDateFormat`.",
      "apoc.date.format(86400, 's', 'd MMM yyyy HH:mm', '+01:00')"}, NULL},
    {{"apoc.date.parse", 1, 4, {T(STRING), T(STRING), T(STRING)}, T(INTEGER), parse_timestamp, QY_TAKES_NULL, 0,
      {"time", "unit", "format", "timezone"}, "Reads a timestamp by such a pattern.",
      "apoc.date.parse('02/01/1970', 's', 'dd/MM/yyyy')"}, NULL},
    {{"apoc.date.toISO8601", 1, 2, {T(INTEGER), T(STRING)}, T(STRING), qy_body, 0, 0, {"time", "unit"},
      "Formats a timestamp in ISO 8601.", "apoc.date.toISO8601(1, 'd')"},
      "RETURN apoc.date.format($time, $unit, \"yyyy-MM-dd'T'HH:mm:ss.SSS'Z'\")"},
    {{"apoc.date.fromISO8601", 1, 1, {T(STRING)}, T(INTEGER), qy_body, 0, 0, {"time"},
      "Reads ISO 8601 as milliseconds.", "apoc.date.fromISO8601('1970-01-01T00:00:01Z')"},
      "RETURN datetime($time).epochMillis"},
    {{"apoc.date.convert", 3, 3, {T(INTEGER), T(STRING), T(STRING)}, T(INTEGER), convert_unit, 0, 0,
      {"time", "unit", "toUnit"}, "Converts between the units `ms`, `s`, `m`, `h` and `d`.",
      "apoc.date.convert(90, 'm', 'h')"}, NULL},
    {{"apoc.date.add", 4, 4, {T(INTEGER), T(STRING), T(INTEGER) | T(STRING)}, T(INTEGER), qy_body, 0, 0,
      {"time", "unit", "addValue", "addUnit"}, "Adds to a timestamp.", "apoc.date.add(0, 's', 2, 'm')"},
      "RETURN $time + apoc.date.convert($addValue, $addUnit, $unit)"},
    {{"apoc.date.convertFormat", 2, 3, {T(STRING), T(STRING), T(STRING)}, T(STRING), convert_format, 0, 0,
      {"temporal", "currentFormat", "convertTo"}, "Converts between two patterns of Java's `DateTimeFormatter`.",
      "apoc.date.convertFormat('31.01.2020', 'dd.MM.yyyy', 'date')"}, NULL},
    {{"apoc.date.field", 1, 3, {T(INTEGER), T(STRING), T(STRING)}, T(INTEGER), qy_body, 0, 0,
      {"time", "unit", "timezone"}, "Returns a component of a timestamp in milliseconds.",
       "apoc.date.field(0, 'year')"},
      "WITH datetime({epochMillis: $time, timezone: coalesce($timezone, 'UTC')}) AS t, "
      "toLower(coalesce($unit, 'd')) AS unit "
      "WITH unit, CASE unit WHEN 'ms', 'milli', 'millis', 'milliseconds' THEN t.millisecond "
      "WHEN 's', 'second', 'seconds' THEN t.second WHEN 'm', 'minute', 'minutes' THEN t.minute "
      "WHEN 'h', 'hour', 'hours' THEN t.hour WHEN 'd', 'day', 'days' THEN t.day "
      "WHEN 'w', 'weekday', 'weekdays' THEN t.dayOfWeek WHEN 'month', 'months' THEN t.month "
      "WHEN 'year', 'years' THEN t.year END AS value "
      REFUSE("value IS NULL", "a timestamp has no field %s", "unit") "RETURN value"},
    {{"apoc.date.fields", 1, 2, {T(STRING), T(STRING)}, T(MAP), list_fields, QY_TAKES_NULL, 0, {"date", "pattern"},
      "Reads the components of a date or time.", "apoc.date.fields('2020-01', 'yyyy-MM')"}, NULL},
    {{"apoc.date.toYears", 1, 2, {QY_NUMBERS | T(STRING), T(STRING)}, T(FLOAT), qy_body, 0, 0, {"value", "format"},
      "Converts milliseconds, or a date, to years of 365 days.", "apoc.date.toYears('1971', 'yyyy')"},
      "RETURN CASE WHEN $value IS :: STRING THEN 1970 + apoc.date.parse($value, 'ms', $format) / 31536e6 "
      "ELSE toInteger($value) / 31536e6 END"},
    {{"apoc.date.currentTimestamp", 0, 0, {0}, T(INTEGER), qy_body, 0, 0, {0}, "Calls `timestamp`.",
      "apoc.date.currentTimestamp() > 0"}, "RETURN timestamp()"},
    {{"apoc.date.systemTimezone", 0, 0, {0}, T(STRING), qy_body, 0, 0, {0}, "Names the default zone.",
      "apoc.date.systemTimezone()"}, "RETURN 'UTC'"},
    {{"apoc.temporal.format", 1, 2, {QY_TEMPORALS, T(STRING)}, T(STRING), format_temporal, 0, 0, {"temporal", "format"},
      "Formats a date or time by a pattern of Java's `DateTimeFormatter`.",
      "apoc.temporal.format(date('2020-01-31'), 'EEEE, d MMMM yyyy')"}, NULL},
    {{"apoc.temporal.formatDuration", 2, 2, {T(DURATION), T(STRING)}, T(STRING), format_duration, 0, 0,
      {"duration", "format"}, "Formats the components of a duration.",
      "apoc.temporal.formatDuration(duration({minutes: 90}), 'HH:mm')"}, NULL},
    {{"apoc.temporal.toZonedTemporal", 1, 3, {T(STRING), T(STRING), T(STRING)}, T(DATETIME), qy_body, 0, 0,
      {"time", "format", "timezone"}, "Reads a datetime as `apoc.date.parse` does.",
      "apoc.temporal.toZonedTemporal('2020-01-31 12:00:00')"},
      "WITH apoc.date.parse($time, 'ms', $format, $timezone) AS time WHERE time IS NOT NULL "
      "RETURN datetime({epochMillis: time, timezone: coalesce($timezone, 'UTC')})"},
    {.body = NULL},
};
/* clang-format on */
