/*
 * The named components of temporal values: reading them, and replacing them (temporal.h).
 */
#include "query/value/temporal.h"
#include "store/format/utf8.h"

#define BIT(name)   (1u << QY_F_##name)
#define CALENDAR    (BIT(MONTH) | BIT(DAY))
#define WEEKS       (BIT(WEEK) | BIT(DAY_OF_WEEK))
#define QUARTERS    (BIT(QUARTER) | BIT(DAY_OF_QUARTER))
#define FRACTIONS   (BIT(MILLISECOND) | BIT(MICROSECOND) | BIT(NANOSECOND))
#define DATE_FIELDS (BIT(HOUR) - 1)

static const struct field_row {
    const char *name;
    int64_t least, most;
    int64_t unit; /* of a time field */
} field_table[QY_FIELDS] = {
    {"year", -QY_YEAR_MAX, QY_YEAR_MAX, 0},
    {"month", 1, 12, 0},
    {"day", 1, 31, 0},
    {"week", 1, 53, 0},
    {"dayOfWeek", 1, 7, 0},
    {"quarter", 1, 4, 0},
    {"dayOfQuarter", 1, 92, 0},
    {"ordinalDay", 1, 366, 0},
    {"hour", 0, 23, QY_HOUR},
    {"minute", 0, 59, QY_MINUTE},
    {"second", 0, 59, QY_SECOND},
    {"millisecond", 0, 999, 1000000},
    {"microsecond", 0, 999999, 1000},
    {"nanosecond", 0, 999999999, 1},
    {"epochSeconds", INT64_MIN, INT64_MAX, QY_SECOND},
    {"epochMillis", INT64_MIN, INT64_MAX, 1000000},
};

static bool is(qy_value name, const char *word)
{
    return st_ascii_is(name.text, name.length, word);
}

qy_field qy_field_find(qy_kind kind, qy_value name)
{
    qy_field field = is(name, "weekDay") ? QY_F_DAY_OF_WEEK : is(name, "quarterDay") ? QY_F_DAY_OF_QUARTER : QY_FIELDS;
    for (qy_field f = QY_F_YEAR; f < QY_FIELDS && field == QY_FIELDS; f++)
        if (is(name, field_table[f].name))
            field = f;
    qy_kinds kinds = field < QY_F_HOUR ? QY_WITH_DATE : field < QY_F_EPOCH_SECONDS ? QY_WITH_TIME : QY_IS(QY_DATETIME);
    return QY_IS(kind) & kinds ? field : QY_FIELDS;
}

static qy_nanos field_of(qy_moment moment, qy_field field)
{
    const struct field_row *row = field_table + field;
    if (field >= QY_F_EPOCH_SECONDS)
        return qy_floor_divide(qy_moment_nanos(moment), row->unit);
    if (field >= QY_F_HOUR)
        return moment.time / row->unit % (row->most + 1);
    st_date date = st_date_of(moment.day);
    int64_t quarter = (date.month + 2) / 3;
    const int64_t values[] = {date.year,
                              date.month,
                              date.day,
                              (moment.day - qy_first_monday(qy_week_year(moment.day))) / 7 + 1,
                              qy_weekday(moment.day),
                              quarter,
                              moment.day - st_day_of(date.year, 3 * quarter - 2, 0),
                              moment.day - st_day_of(date.year, 1, 0)};
    return values[field];
}

static int64_t given_or(const qy_fields *fields, qy_field field, qy_moment moment)
{
    return fields->given >> field & 1 ? fields->values[field] : (int64_t)field_of(moment, field);
}

static sluice_status invalid(qy_context *cx, const qy_fields *fields, qy_field field)
{
    return qy_fail(cx->err, QY_ARGUMENT_ERROR, "NumberOutOfRange", "%s %lld is out of range", field_table[field].name,
                   (long long)fields->values[field]);
}

static sluice_status apply_date(qy_context *cx, const qy_fields *fields, qy_moment *moment)
{
    uint32_t given = fields->given;
    if (!!(given & CALENDAR) + !!(given & WEEKS) + !!(given & QUARTERS) + !!(given & BIT(ORDINAL_DAY)) > 1)
        return qy_fail(cx->err, QY_ARGUMENT_ERROR, "InvalidArgumentValue",
                       "give a date by only one of month, week, quarter and ordinalDay");
    st_date date = st_date_of(moment->day);
    int64_t year = given_or(fields, QY_F_YEAR, *moment), month = given_or(fields, QY_F_MONTH, *moment);
    if (given & WEEKS) {
        moment->day = qy_first_monday(given & BIT(YEAR) ? year : qy_week_year(moment->day)) +
                      7 * (given_or(fields, QY_F_WEEK, *moment) - 1) + given_or(fields, QY_F_DAY_OF_WEEK, *moment) - 1;
        return SLUICE_OK;
    }
    if (given & BIT(QUARTER))
        month = 3 * fields->values[QY_F_QUARTER] - 2 + (month - 1) % 3;
    moment->day = qy_add_months(moment->day, (year - date.year) * 12 + month - date.month);
    /* Each of these counts days in a period of some months. */
    qy_field field = given & BIT(ORDINAL_DAY) ? QY_F_ORDINAL_DAY : given & QUARTERS ? QY_F_DAY_OF_QUARTER : QY_F_DAY;
    int64_t period = field == QY_F_ORDINAL_DAY ? 12 : field == QY_F_DAY ? 1 : 3, first = month - (month - 1) % period;
    if (given >> field & 1)
        moment->day = st_day_of(year, first, fields->values[field]);
    return moment->day < st_day_of(year, first + period, 1) ? SLUICE_OK : invalid(cx, fields, field);
}

sluice_status qy_fields_apply(qy_context *cx, const qy_fields *fields, qy_moment *moment)
{
    int64_t time = fields->given & FRACTIONS ? 0 : moment->time % QY_SECOND, room = QY_SECOND;
    for (qy_field field = QY_F_YEAR; field <= QY_F_NANOSECOND; field++) {
        bool given = fields->given >> field & 1;
        int64_t value = fields->values[field], unit = field_table[field].unit;
        if (given && (value < field_table[field].least || value > field_table[field].most))
            return invalid(cx, fields, field);
        if (field >= QY_F_HOUR && field <= QY_F_SECOND)
            time += given_or(fields, field, *moment) * unit;
        if (field > QY_F_SECOND && given) { /* after millisecond, microsecond is below 1000 */
            if (value * unit >= room)
                return invalid(cx, fields, field);
            time += value * unit, room = unit;
        }
    }
    moment->time = time;
    return fields->given & DATE_FIELDS ? apply_date(cx, fields, moment) : SLUICE_OK;
}

static bool duration_component(qy_duration duration, qy_value name, qy_nanos *ret)
{
    enum { MONTHS, DAYS, SECONDS, NANOS, FRACTION };
    static const struct {
        const char *name;
        int part;
        int64_t unit, modulus;
    } table[] = {
        {"years", MONTHS, 12, 0},
        {"quarters", MONTHS, 3, 0},
        {"months", MONTHS, 1, 0},
        {"quartersOfYear", MONTHS, 3, 4},
        {"monthsOfQuarter", MONTHS, 1, 3},
        {"monthsOfYear", MONTHS, 1, 12},
        {"weeks", DAYS, 7, 0},
        {"days", DAYS, 1, 0},
        {"daysOfWeek", DAYS, 1, 7},
        {"hours", SECONDS, 3600, 0},
        {"minutes", SECONDS, 60, 0},
        {"seconds", SECONDS, 1, 0},
        {"minutesOfHour", SECONDS, 60, 60},
        {"secondsOfMinute", SECONDS, 1, 60},
        {"milliseconds", NANOS, 1000000, 0},
        {"microseconds", NANOS, 1000, 0},
        {"nanoseconds", NANOS, 1, 0},
        {"millisecondsOfSecond", FRACTION, 1000000, 0},
        {"microsecondsOfSecond", FRACTION, 1000, 0},
        {"nanosecondsOfSecond", FRACTION, 1, 0},
    };
    const qy_nanos parts[] = {duration.months, duration.days, qy_floor_divide(duration.nanos, QY_SECOND),
                              duration.nanos, qy_floor_modulo(duration.nanos, QY_SECOND)};
    for (size_t i = 0; i < sizeof table / sizeof *table; i++) {
        if (!is(name, table[i].name))
            continue;
        qy_nanos part = parts[table[i].part];
        *ret = table[i].part == NANOS ? qy_floor_divide(part, table[i].unit) : part / table[i].unit;
        if (table[i].modulus)
            *ret %= table[i].modulus;
        return true;
    }
    return false;
}

static bool instant_component(qy_moment moment, qy_value name, qy_nanos *ret)
{
    qy_field field = qy_field_find(moment.kind, name);
    if (field != QY_FIELDS)
        *ret = field_of(moment, field);
    else if (QY_IS(moment.kind) & QY_WITH_DATE && is(name, "weekYear"))
        *ret = qy_week_year(moment.day);
    else if (QY_IS(moment.kind) & QY_WITH_ZONE && (is(name, "offsetSeconds") || is(name, "offsetMinutes")))
        *ret = moment.offset / (is(name, "offsetMinutes") ? 60 : 1);
    else
        return false;
    return true;
}

sluice_status qy_temporal_component(qy_context *cx, qy_value value, qy_value name, qy_value *ret)
{
    if (qy_has_kind(value, QY_WITH_ZONE) && (is(name, "timezone") || is(name, "offset"))) {
        char text[QY_SCALAR_TEXT];
        qy_moment moment = qy_moment_of(value);
        if (moment.zone && is(name, "timezone"))
            return qy_string_copy(cx, moment.zone, strlen(moment.zone), ret);
        return qy_string_copy(cx, text, qy_offset_format(moment.offset, text), ret);
    }
    qy_nanos number = 0;
    if (value.kind == QY_DURATION ? !duration_component(qy_duration_of(value), name, &number)
                                  : !instant_component(qy_moment_of(value), name, &number))
        return qy_fail(cx->err, QY_ARGUMENT_ERROR, "InvalidArgumentValue", "a %s has no component %.*s",
                       qy_kind_name(value.kind), (int)name.length, name.text);
    *ret = qy_integer((int64_t)number);
    if (ret->integer != number)
        return qy_fail(cx->err, QY_ARITHMETIC_ERROR, "IntegerOverflow", "%.*s does not fit a 64-bit integer",
                       (int)name.length, name.text);
    return SLUICE_OK;
}
