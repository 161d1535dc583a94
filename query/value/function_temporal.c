/*
 * Functions that make temporal values: from the clock, a string, a map of components or other temporal values.
 * The variant of most rows is the kind of their result. All clocks show the time at which the statement started.
 */
#include "query/value/function_impl.h"
#include "query/value/temporal.h"
#include "store/format/utf8.h"

#define BIT(name) (1u << QY_F_##name)
#define EPOCH     (BIT(EPOCH_SECONDS) | BIT(EPOCH_MILLIS))

typedef struct components {
    qy_fields fields;
    qy_value date, time, zone; /* null if not given */
} components;

static bool is(qy_value name, const char *word)
{
    return st_ascii_is(name.text, name.length, word);
}

static sluice_status refuse(const qy_call *call, const char *problem, qy_value name)
{
    return qy_fail(call->cx->err, QY_ARGUMENT_ERROR, "InvalidArgumentValue", "%s() %s%.*s", call->function->name,
                   problem, (int)name.length, name.text);
}

static sluice_status read_components(const qy_call *call, qy_value map, components *ret)
{
    qy_kind kind = call->function->variant;
    for (const qy_entry *entry = map.entries; entry < map.entries + map.length; entry++) {
        qy_field field = qy_field_find(kind, entry->key);
        bool both = is(entry->key, "datetime"), date = both || is(entry->key, "date"),
             time = both || is(entry->key, "time");
        qy_kinds parts = (date ? QY_WITH_DATE : QY_ANY) & (time ? QY_WITH_TIME : QY_ANY);
        qy_kinds expected = field != QY_FIELDS           ? T(INTEGER)
                            : is(entry->key, "timezone") ? T(STRING)
                            : date || time               ? parts
                                                         : 0;
        if (!expected || (!both && !(QY_IS(kind) & parts)))
            return refuse(call, "takes no component ", entry->key);
        if (!qy_has_kind(entry->value, expected))
            return refuse(call, "got a value of the wrong type for ", entry->key);
        if (field != QY_FIELDS)
            qy_field_set(&ret->fields, field, entry->value.integer);
        ret->date = date ? entry->value : ret->date;
        ret->time = time ? entry->value : ret->time;
        ret->zone = expected == T(STRING) ? entry->value : ret->zone;
    }
    return SLUICE_OK;
}

/* A component needs the next larger one, unless another value supplies that. */
static sluice_status check_complete(const qy_call *call, const components *c)
{
    static const struct {
        uint32_t fields, need;
        const char *name;
    } rules[] = {
        {UINT32_MAX, BIT(YEAR), "year"},
        {BIT(DAY), BIT(MONTH), "month"},
        {BIT(DAY_OF_WEEK), BIT(WEEK), "week"},
        {BIT(DAY_OF_QUARTER), BIT(QUARTER), "quarter"},
        {BIT(MINUTE), BIT(HOUR), "hour"},
        {BIT(SECOND), BIT(MINUTE), "minute"},
        {BIT(MILLISECOND) | BIT(MICROSECOND) | BIT(NANOSECOND), BIT(SECOND), "second"},
    };
    bool dated = QY_IS(call->function->variant) & QY_WITH_DATE;
    uint32_t given = c->fields.given | 1u << QY_FIELDS;
    for (size_t i = 0; i < sizeof rules / sizeof *rules; i++) {
        bool open = rules[i].need < BIT(HOUR) ? dated && c->date.kind == QY_NULL : c->time.kind == QY_NULL;
        if (open && given & rules[i].fields && !(given & rules[i].need))
            return refuse(call, "needs the component ", qy_cstring(rules[i].name));
    }
    return SLUICE_OK;
}

static sluice_status instant_in(const qy_call *call, qy_nanos since_1970, qy_value zone, qy_value *ret)
{
    qy_moment moment = {.kind = call->function->variant};
    if (zone.kind != QY_NULL)
        PF_TRY(qy_zone_parse(call->cx, zone, &moment));
    PF_TRY(qy_moment_move(call->cx, &moment, since_1970));
    return qy_instant(call->cx, moment, ret);
}

static qy_nanos now(const qy_call *call)
{
    return (qy_nanos)call->cx->now_us * 1000;
}

/* A time without a date takes the offset that a named zone has now. */
static sluice_status set_zone(const qy_call *call, qy_value zone, qy_moment *moment)
{
    PF_TRY(qy_zone_parse(call->cx, zone, moment));
    qy_moment today = *moment;
    if (moment->zone)
        moment->offset = QY_NO_OFFSET;
    if (moment->zone && !(QY_IS(moment->kind) & QY_WITH_DATE)) {
        PF_TRY(qy_moment_move(call->cx, &today, now(call)));
        moment->offset = today.offset, moment->zone = NULL;
    }
    return SLUICE_OK;
}

static sluice_status from_epoch(const qy_call *call, const components *c, qy_value *ret)
{
    const int64_t *values = c->fields.values;
    uint32_t given = c->fields.given & ~BIT(NANOSECOND);
    if ((given != BIT(EPOCH_SECONDS) && given != BIT(EPOCH_MILLIS)) || c->date.kind != QY_NULL ||
        c->time.kind != QY_NULL)
        return refuse(call, "takes only nanosecond and timezone with ", qy_cstring("epochSeconds or epochMillis"));
    return instant_in(call,
                      (qy_nanos)values[QY_F_EPOCH_SECONDS] * QY_SECOND + (qy_nanos)values[QY_F_EPOCH_MILLIS] * 1000000 +
                          values[QY_F_NANOSECOND],
                      c->zone, ret);
}

static sluice_status assemble(const qy_call *call, components *c, qy_value *ret)
{
    qy_context *cx = call->cx;
    qy_kind kind = call->function->variant;
    if (c->fields.given & EPOCH)
        return from_epoch(call, c, ret);
    if (!c->fields.given && c->date.kind == QY_NULL && c->time.kind == QY_NULL)
        return c->zone.kind == QY_NULL ? refuse(call, "needs at least one component", qy_cstring(""))
                                       : instant_in(call, now(call), c->zone, ret);
    if (c->zone.kind != QY_NULL && !(QY_IS(kind) & QY_WITH_ZONE))
        return refuse(call, "takes no other component with ", qy_cstring("timezone"));
    PF_TRY(check_complete(call, c));
    qy_moment moment = {0};
    if (c->time.kind != QY_NULL)
        moment = qy_moment_of(c->time);
    moment.kind = kind;
    moment.zone = kind == QY_DATETIME ? moment.zone : NULL;
    moment.day = c->date.kind == QY_NULL ? 0 : qy_moment_of(c->date).day;
    if (c->date.kind == QY_NULL && c->fields.given & BIT(WEEK) && !(c->fields.given & BIT(DAY_OF_WEEK)))
        qy_field_set(&c->fields, QY_F_DAY_OF_WEEK, 1);
    PF_TRY(qy_fields_apply(cx, &c->fields, &moment));
    /* A time that has a zone is converted to the new one; a local time is placed in it. */
    bool converts = c->zone.kind != QY_NULL && qy_has_kind(c->time, QY_WITH_ZONE);
    if (converts)
        PF_TRY(qy_moment_resolve(cx, &moment));
    qy_nanos instant = qy_moment_nanos(moment);
    if (c->zone.kind != QY_NULL)
        PF_TRY(set_zone(call, c->zone, &moment));
    PF_TRY(converts ? qy_moment_move(cx, &moment, instant) : qy_moment_resolve(cx, &moment));
    return qy_instant(cx, moment, ret);
}

static sluice_status read_clock(const qy_call *call, qy_value *ret)
{
    return instant_in(call, now(call), call->count ? call->arguments[0] : qy_null(), ret);
}

static sluice_status make_instant(const qy_call *call, qy_value *ret)
{
    if (call->count == 0)
        return read_clock(call, ret);
    qy_value source = call->arguments[0];
    components c = {0};
    if (source.kind == QY_STRING)
        return qy_temporal_parse(call->cx, call->function->variant, source, false, ret);
    if (source.kind == QY_MAP)
        PF_TRY(read_components(call, source, &c));
    c.date = qy_has_kind(source, QY_WITH_DATE) ? source : c.date;
    c.time = qy_has_kind(source, QY_WITH_TIME) ? source : c.time;
    return assemble(call, &c, ret);
}

static sluice_status from_epoch_count(const qy_call *call, qy_value *ret)
{
    qy_nanos count = call->arguments[0].integer;
    return instant_in(call, call->count == 2 ? count * QY_SECOND + call->arguments[1].integer : count * 1000000,
                      qy_null(), ret);
}

static sluice_status timestamp(const qy_call *call, qy_value *ret)
{
    *ret = qy_integer(call->cx->now_us / 1000);
    return SLUICE_OK;
}

/* False if the unit is unknown or does not apply to the kinds. */
static bool truncate_moment(qy_value unit, qy_kind from, qy_moment *moment)
{
    static const struct {
        const char *name;
        int64_t months, nanos;
    } units[] = {
        {"millennium", 12000, 0},    {"century", 1200, 0},    {"decade", 120, 0},       {"year", 12, 0},
        {"quarter", 3, 0},           {"month", 1, 0},         {"weekYear", 0, 0},       {"week", 0, 0},
        {"day", 0, QY_DAY},          {"hour", 0, QY_HOUR},    {"minute", 0, QY_MINUTE}, {"second", 0, QY_SECOND},
        {"millisecond", 0, 1000000}, {"microsecond", 0, 1000}};
    for (size_t i = 0; i < sizeof units / sizeof *units; i++) {
        if (!is(unit, units[i].name))
            continue;
        st_date date = st_date_of(moment->day);
        int64_t months = date.year * 12 + date.month - 1, nanos = units[i].nanos;
        moment->time = nanos ? moment->time - moment->time % nanos : 0;
        if (units[i].months)
            moment->day = st_day_of(0, 1 + months - qy_floor_modulo(months, units[i].months), 1);
        else if (!nanos)
            moment->day = is(unit, "week") ? moment->day + 1 - qy_weekday(moment->day)
                                           : qy_first_monday(qy_week_year(moment->day));
        qy_kinds needed = !nanos ? QY_WITH_DATE : nanos < QY_DAY ? QY_WITH_TIME : QY_INSTANTS;
        return QY_IS(from) & needed && QY_IS(moment->kind) & needed;
    }
    return false;
}

static sluice_status truncate_instant(const qy_call *call, qy_value *ret)
{
    components c = {0};
    qy_moment moment = call->count > 1 ? qy_moment_of(call->arguments[1]) : qy_moment_at(QY_DATETIME, now(call));
    qy_kind from = moment.kind;
    moment.kind = call->function->variant;
    moment.zone = moment.kind == QY_DATETIME ? moment.zone : NULL;
    if (!truncate_moment(call->arguments[0], from, &moment))
        return refuse(call, "cannot truncate this value to the unit ", call->arguments[0]);
    if (call->count > 2)
        PF_TRY(read_components(call, call->arguments[2], &c));
    if (c.date.kind != QY_NULL || c.time.kind != QY_NULL || c.fields.given & EPOCH)
        return refuse(call, "can replace only single components", qy_cstring(""));
    /* A fraction of a second in the map is added to what the truncation has kept. */
    int64_t kept = moment.time % QY_SECOND;
    moment.time -= kept;
    PF_TRY(qy_fields_apply(call->cx, &c.fields, &moment));
    if (kept > 0 && moment.time % QY_SECOND >= (is(call->arguments[0], "millisecond") ? 1000000 : 1000))
        return refuse(call, "takes only fractions smaller than the unit ", call->arguments[0]);
    moment.time += kept;
    if (c.zone.kind != QY_NULL)
        PF_TRY(set_zone(call, c.zone, &moment));
    PF_TRY(qy_moment_resolve(call->cx, &moment));
    return qy_instant(call->cx, moment, ret);
}

static sluice_status make_duration(const qy_call *call, qy_value *ret)
{
    static const struct {
        const char *name;
        int64_t nanos;
    } units[] = {{"years", 12 * QY_MONTH},  {"quarters", 3 * QY_MONTH}, {"months", QY_MONTH},   {"weeks", 7 * QY_DAY},
                 {"days", QY_DAY},          {"hours", QY_HOUR},         {"minutes", QY_MINUTE}, {"seconds", QY_SECOND},
                 {"milliseconds", 1000000}, {"microseconds", 1000},     {"nanoseconds", 1},     {NULL, 0}};
    qy_value source = *ret = call->arguments[0];
    if (source.kind != QY_MAP)
        return source.kind == QY_STRING ? qy_temporal_parse(call->cx, QY_DURATION, source, false, ret) : SLUICE_OK;
    qy_duration totals = {0};
    uint32_t seen = 0;
    for (const qy_entry *entry = source.entries; entry < source.entries + source.length; entry++) {
        size_t u = 0;
        while (units[u].name && !is(entry->key, units[u].name))
            u++;
        if (!units[u].name || seen >> u & 1)
            return refuse(call, "takes no component ", entry->key);
        if (!qy_has_kind(entry->value, QY_NUMBERS))
            return refuse(call, "needs a number for ", entry->key);
        seen |= 1u << u;
        int64_t unit = units[u].nanos;
        PF_TRY(qy_add_amount(call->cx, entry->value, unit,
                             unit >= QY_MONTH ? &totals.months
                             : unit >= QY_DAY ? &totals.days
                                              : &totals.nanos));
    }
    return qy_duration_spread(call->cx, totals, ret);
}

/* Gives a moment the date and the zone that it lacks from the other one. */
static sluice_status complete(qy_context *cx, qy_moment *moment, qy_moment other)
{
    if (!(QY_IS(moment->kind) & QY_WITH_DATE))
        moment->day = other.day;
    if (QY_IS(moment->kind) & QY_WITH_ZONE)
        return SLUICE_OK;
    moment->zone = other.zone, moment->offset = other.zone ? QY_NO_OFFSET : other.offset;
    return qy_moment_resolve(cx, moment);
}

/* The day of `to`, or the one before it as seen from `from` if that day is not yet complete. Both are in one zone. */
static int64_t last_whole_day(qy_moment from, qy_moment to)
{
    return to.day - (to.day > from.day && to.time < from.time) + (to.day < from.day && to.time > from.time);
}

enum { MONTHS = 1, DAYS = 2, SECONDS = 4 };

static sluice_status between(const qy_call *call, qy_value *ret)
{
    qy_context *cx = call->cx;
    qy_moment from = qy_moment_of(call->arguments[0]), to = qy_moment_of(call->arguments[1]);
    unsigned parts = call->function->variant;
    if (!(QY_IS(from.kind) & QY_WITH_DATE) || !(QY_IS(to.kind) & QY_WITH_DATE))
        parts &= SECONDS;
    PF_TRY(complete(cx, &from, to));
    PF_TRY(complete(cx, &to, from));
    qy_nanos end = qy_moment_nanos(to);
    to = from;
    PF_TRY(qy_moment_move(cx, &to, end));
    qy_duration result = {0};
    if (parts & MONTHS) {
        st_date a = st_date_of(from.day), b = st_date_of(last_whole_day(from, to));
        result.months = (((b.year - a.year) * 12 + b.month - a.month) * 32 + b.day - a.day) / 32;
        PF_TRY(qy_moment_add(cx, &from, result));
    }
    if (parts & DAYS) {
        result.days = last_whole_day(from, to) - from.day;
        PF_TRY(qy_moment_add(cx, &from, (qy_duration){.days = result.days}));
    }
    result.nanos = parts & SECONDS ? end - qy_moment_nanos(from) : 0;
    return qy_duration_value(cx, result, ret);
}

/* clang-format off */
#define CLOCK(name, clock, kind, description)                                                                          \
    {name clock, 0, 1, {T(STRING)}, T(kind), read_clock, 0, QY_##kind, {"timezone"},                                   \
     description, name clock "() = " name "()"}
#define INSTANT(name, kind, sources, noun, value, unit)                                                                \
    {name, 0, 1, {T(STRING) | T(MAP) | (sources)}, T(kind), make_instant, 0, QY_##kind, {"value"},                     \
     "Makes " noun " from ISO 8601 text, a map of components or a temporal value (default: now, in UTC).",             \
     name "(" value ")"},                                                                                              \
    CLOCK(name, ".transaction", kind, "Is another name for `" name ".statement`."),                                    \
    CLOCK(name, ".statement", kind, "Returns the statement's start as " noun ", in UTC by default."),                  \
    CLOCK(name, ".realtime", kind, "Is another name for `" name ".statement`."),                                       \
    {name ".truncate", 1, 3, {T(STRING), (sources), T(MAP)}, T(kind), truncate_instant, 0, QY_##kind,                  \
     {"unit", "value", "components"}, "Rounds a value (default: now) down to a unit, then sets the given components.", \
     name ".truncate('" unit "', datetime('2026-05-17T09:45Z'))"}

const qy_function qy_temporal_functions[] = {
    INSTANT("date", DATE, QY_WITH_DATE, "a date", "{year: 2026, month: 5, day: 17}", "month"),
    INSTANT("datetime", DATETIME, QY_WITH_DATE, "a date and time with a zone", "'2026-05-17T09:45+02:00'", "day"),
    INSTANT("localdatetime", LOCAL_DATETIME, QY_WITH_DATE, "a local date and time", "'2026-05-17T09:45'", "week"),
    INSTANT("time", TIME, QY_WITH_TIME, "a time with an offset", "{hour: 9, minute: 45, timezone: '+02:00'}", "hour"),
    INSTANT("localtime", LOCAL_TIME, QY_WITH_TIME, "a local time", "'09:45:30'", "hour"),
    {"datetime.fromEpoch", 2, 2, {T(INTEGER), T(INTEGER)}, T(DATETIME), from_epoch_count, 0, QY_DATETIME,
     {"seconds", "nanoseconds"},
     "Returns the instant that long after the start of 1970, in UTC.", "datetime.fromEpoch(86400, 5)"},
    {"datetime.fromEpochMillis", 1, 1, {T(INTEGER)}, T(DATETIME), from_epoch_count, 0, QY_DATETIME, {"milliseconds"},
     "Returns the instant that long after the start of 1970, in UTC.", "datetime.fromEpochMillis(1500)"},
    {"timestamp", 0, 0, {0}, T(INTEGER), timestamp, 0, 0, {0},
     "Returns the statement's start time, in milliseconds since the start of 1970 in UTC.",
     "timestamp() = datetime().epochMillis"},
    {"duration", 1, 1, {T(STRING) | T(MAP) | T(DURATION)}, T(DURATION), make_duration, 0, 0, {"value"},
     "Makes a duration from ISO 8601 text, or from a map of years, quarters, months, weeks, days, hours, minutes, "
     "seconds, milliseconds, microseconds and nanoseconds.",
     "duration({days: 2, minutes: 90})"},
    {"duration.between", 2, 2, {QY_INSTANTS, QY_INSTANTS}, T(DURATION), between, 0, MONTHS | DAYS | SECONDS,
     {"from", "to"},
     "Returns the time between two values in months, days and seconds.",
     "duration.between(date('2026-01-01'), date('2026-02-03'))"},
    {"duration.inMonths", 2, 2, {QY_INSTANTS, QY_INSTANTS}, T(DURATION), between, 0, MONTHS, {"from", "to"},
     "Returns the time between two values in complete months.",
     "duration.inMonths(date('2026-01-01'), date('2026-02-03'))"},
    {"duration.inDays", 2, 2, {QY_INSTANTS, QY_INSTANTS}, T(DURATION), between, 0, DAYS, {"from", "to"},
     "Returns the time between two values in complete days.",
     "duration.inDays(date('2026-01-01'), date('2026-02-03'))"},
    {"duration.inSeconds", 2, 2, {QY_INSTANTS, QY_INSTANTS}, T(DURATION), between, 0, SECONDS, {"from", "to"},
     "Returns the time between two values in seconds, with their fraction.",
     "duration.inSeconds(date('2026-01-01'), date('2026-02-03'))"},
    {0},
};
/* clang-format on */
