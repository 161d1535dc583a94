/*
 * Weeks and months, the representation of temporal values, and their arithmetic (temporal.h).
 *
 * An instant holds seconds since 1970 in UTC in `integer`, nanoseconds in `length` and minutes east of UTC in `offset`.
 * One with a zone's name, or with seconds in its offset, points to a `zoned` instead. A duration always points.
 */
#include "query/value/temporal.h"
#include "query/value/stored_instants.h"
#include <math.h>

#define BOXED      INT16_MIN
#define ZONELESS   INT16_MAX /* as `offset` */
#define SIGN(a, b) (((a) > (b)) - ((a) < (b)))

typedef struct zoned {
    int64_t seconds;
    int32_t offset;
    char zone[]; /* may be empty */
} zoned;

int64_t qy_weekday(int64_t day)
{
    return qy_floor_modulo(day + 3, 7) + 1;
}

int64_t qy_week_year(int64_t day)
{
    return st_date_of(day + 4 - qy_weekday(day)).year; /* that of the week's Thursday */
}

int64_t qy_first_monday(int64_t week_year)
{
    int64_t fourth = st_day_of(week_year, 1, 4);
    return fourth + 1 - qy_weekday(fourth);
}

int64_t qy_add_months(int64_t day, int64_t months)
{
    st_date date = st_date_of(day);
    int64_t same = st_day_of(date.year, date.month + months, date.day);
    int64_t last = st_day_of(date.year, date.month + months + 1, 0);
    return same < last ? same : last;
}

static sluice_status out_of_range(qy_context *cx, qy_kind kind)
{
    return qy_fail(cx->err, QY_ARITHMETIC_ERROR, "NumberOutOfRange", "the result is outside the range of a %s",
                   qy_kind_name(kind));
}

qy_moment qy_moment_at(qy_kind kind, qy_nanos since_1970)
{
    qy_nanos day = qy_floor_divide(since_1970, QY_DAY);
    return (qy_moment){.kind = kind, .day = (int64_t)day, .time = (int64_t)(since_1970 - day * QY_DAY)};
}

qy_nanos qy_moment_nanos(qy_moment moment)
{
    return (qy_nanos)moment.day * QY_DAY + moment.time - moment.offset * QY_SECOND;
}

qy_nanos qy_temporal_nanos(qy_value value)
{
    if (value.kind == QY_DURATION) {
        qy_duration duration = qy_duration_of(value);
        return duration.months * QY_MONTH + duration.days * QY_DAY + duration.nanos;
    }
    return (qy_nanos)(value.offset == BOXED ? ((const zoned *)value.boxed)->seconds : value.integer) * QY_SECOND +
           value.length;
}

qy_moment qy_moment_of(qy_value instant)
{
    const zoned *box = instant.offset == BOXED ? instant.boxed : NULL;
    const bool zoneless = instant.offset == ZONELESS;
    int32_t offset = box ? box->offset : zoneless ? 0 : instant.offset * 60;
    qy_moment moment = qy_moment_at(instant.kind, qy_temporal_nanos(instant) + offset * QY_SECOND);
    moment.offset = offset;
    moment.zoneless = zoneless;
    moment.zone = box && box->zone[0] ? box->zone : NULL;
    return moment;
}

sluice_status qy_instant(qy_context *cx, qy_moment moment, qy_value *ret)
{
    qy_kinds kind = QY_IS(moment.kind);
    moment.day = kind & QY_WITH_DATE ? moment.day : 0;
    moment.time = kind & QY_WITH_TIME ? moment.time : 0;
    moment.offset = kind & QY_WITH_ZONE ? moment.offset : 0;
    const char *zone = moment.kind == QY_DATETIME && moment.zone ? moment.zone : "";
    if (moment.day < st_day_of(-QY_YEAR_MAX, 1, 1) || moment.day > st_day_of(QY_YEAR_MAX, 12, 31))
        return out_of_range(cx, moment.kind);
    *ret = (qy_value){.kind = (uint8_t)moment.kind,
                      .offset = (int16_t)(moment.offset / 60),
                      .length = (uint32_t)(moment.time % QY_SECOND),
                      .integer = moment.day * 86400 + moment.time / QY_SECOND - moment.offset};
    if (moment.zoneless && moment.kind == QY_DATETIME) {
        PF_ASSERT(!zone[0] && moment.offset == 0);
        ret->offset = ZONELESS;
    }
    if (!zone[0] && moment.offset % 60 == 0)
        return SLUICE_OK;
    zoned *box = pf_arena_alloc(cx->arena, 1, sizeof *box + strlen(zone) + 1);
    if (!box)
        return pf_fail_memory(cx->err);
    box->seconds = ret->integer, box->offset = moment.offset;
    memcpy(box->zone, zone, strlen(zone) + 1);
    ret->offset = BOXED, ret->boxed = box;
    return SLUICE_OK;
}

qy_value qy_stored_date(int32_t days)
{
    return (qy_value){.kind = QY_DATE, .integer = (int64_t)days * 86400};
}

qy_value qy_stored_timestamp(int64_t microseconds)
{
    const int64_t rest = microseconds % 1000000;
    return (qy_value){.kind = QY_DATETIME,
                      .offset = ZONELESS,
                      .length = (uint32_t)(rest < 0 ? rest + 1000000 : rest) * 1000,
                      .integer = microseconds / 1000000 - (rest < 0)};
}

qy_duration qy_duration_of(qy_value duration)
{
    qy_duration parts;
    memcpy(&parts, duration.boxed, sizeof parts);
    return parts;
}

sluice_status qy_duration_value(qy_context *cx, qy_duration duration, qy_value *ret)
{
    qy_nanos seconds[] = {duration.months * (QY_MONTH / QY_SECOND), duration.days * 86400, duration.nanos / QY_SECOND};
    for (size_t i = 0; i < 3; i++)
        if (seconds[i] >= INT64_MAX || seconds[i] <= -INT64_MAX)
            return out_of_range(cx, QY_DURATION);
    *ret = (qy_value){.kind = QY_DURATION, .boxed = pf_arena_copy(cx->arena, &duration, sizeof duration)};
    return ret->boxed ? SLUICE_OK : pf_fail_memory(cx->err);
}

size_t qy_boxed_size(qy_value value)
{
    if (value.kind == QY_DURATION)
        return sizeof(qy_duration);
    return value.offset == BOXED ? sizeof(zoned) + strlen(((const zoned *)value.boxed)->zone) + 1 : 0;
}

int qy_temporal_order(qy_value a, qy_value b)
{
    qy_nanos left = qy_temporal_nanos(a), right = qy_temporal_nanos(b);
    if (left != right || a.kind == QY_DATE)
        return SIGN(left, right);
    if (a.kind == QY_DURATION) {
        qy_duration x = qy_duration_of(a), y = qy_duration_of(b);
        return x.months != y.months ? SIGN(x.months, y.months) : SIGN(x.days, y.days);
    }
    qy_moment x = qy_moment_of(a), y = qy_moment_of(b);
    return x.offset != y.offset ? SIGN(x.offset, y.offset)
                                : strcmp(qy_has_region(&x) ? x.zone : "", qy_has_region(&y) ? y.zone : "");
}

static bool is_zoneless(qy_value value)
{
    return value.kind == QY_DATETIME && value.offset == ZONELESS;
}

bool qy_compares_by_instant(qy_value a, qy_value b)
{
    return (is_zoneless(a) && qy_has_kind(b, QY_DATETIMES)) || (is_zoneless(b) && qy_has_kind(a, QY_DATETIMES));
}

int qy_instant_order(qy_value a, qy_value b)
{
    const qy_nanos left = qy_temporal_nanos(a), right = qy_temporal_nanos(b);
    return SIGN(left, right);
}

bool qy_holds_datetime(qy_value value)
{
    for (size_t i = 0; qy_has_kind(value, QY_CONTAINERS) && i < qy_part_count(value); i++)
        if (qy_holds_datetime(value.items[i]))
            return true;
    return qy_has_kind(value, QY_DATETIMES);
}

sluice_status qy_move_to_utc(qy_context *cx, qy_value value, bool all, qy_value *ret)
{
    qy_value *parts;
    *ret = value;
    PF_TRY(qy_visit(cx->graph, value, cx->err));
    if (value.kind == QY_DATETIME && (all || value.offset == ZONELESS))
        return qy_instant(cx, qy_moment_at(QY_DATETIME, qy_temporal_nanos(value)), ret);
    if (!qy_has_kind(value, QY_CONTAINERS) || (value.depth == 1 && !qy_holds_datetime(value)))
        return SLUICE_OK;
    PF_TRY(PF_ARENA_NEW(cx->arena, parts, qy_part_count(value), cx->err));
    for (size_t i = 0; i < qy_part_count(value); i++)
        PF_TRY(qy_move_to_utc(cx, value.items[i], all, &parts[i]));
    ret->items = parts;
    return SLUICE_OK;
}

sluice_status qy_moment_add(qy_context *cx, qy_moment *moment, qy_duration duration)
{
    if (duration.months != 0 || duration.days != 0) {
        moment->day = qy_add_months(moment->day, (int64_t)duration.months) + (int64_t)duration.days;
        PF_TRY(qy_moment_resolve(cx, moment));
    }
    return qy_moment_move(cx, moment, qy_moment_nanos(*moment) + duration.nanos);
}

sluice_status qy_temporal_add(qy_context *cx, qy_value value, qy_value duration, int sign, qy_value *ret)
{
    qy_duration step = qy_duration_of(duration);
    step = (qy_duration){sign * step.months, sign * step.days, sign * step.nanos};
    if (value.kind == QY_DURATION) {
        qy_duration base = qy_duration_of(value);
        return qy_duration_value(
            cx, (qy_duration){base.months + step.months, base.days + step.days, base.nanos + step.nanos}, ret);
    }
    qy_moment moment = qy_moment_of(value);
    if (value.kind == QY_DATE)
        step.nanos -= step.nanos % QY_DAY;
    PF_TRY(qy_moment_add(cx, &moment, step));
    return qy_instant(cx, moment, ret);
}

typedef struct fraction { /* each part has at most 64 bits */
    qy_nanos numerator, denominator;
} fraction;

/* A float stands for the first convergent of its continued fraction that rounds to it, so 0.3 is 3/10 and 1 / 3.0 is
 * 1/3. Multiplied in binary, its last bit would be worth nanoseconds of a month. Beyond the integers, it is 1/0. */
static fraction fraction_of(qy_value number)
{
    int64_t whole = number.integer;
    int exponent = 0;
    if (number.kind == QY_FLOAT && !qy_truncate(number.real, &whole))
        return (fraction){1, 0};
    if (number.kind != QY_FLOAT || (double)whole == number.real || fabs(number.real) < 0x1p-63)
        return (fraction){whole, 1};
    const double real = fabs(number.real);
    qy_nanos dividend = (int64_t)ldexp(frexp(real, &exponent), 53), divisor = (qy_nanos)1 << (53 - exponent);
    fraction before = {0, 1}, last = {1, 0};
    do {
        const qy_nanos term = dividend / divisor, rest = dividend % divisor;
        const fraction next = {term * last.numerator + before.numerator, term * last.denominator + before.denominator};
        if (next.denominator > INT64_MAX)
            break;
        before = last, last = next;
        dividend = divisor, divisor = rest;
    } while (divisor != 0 && (double)last.numerator / (double)last.denominator != real);
    return (fraction){number.real < 0 ? -last.numerator : last.numerator, last.denominator};
}

sluice_status qy_add_amount(qy_context *cx, qy_value amount, int64_t unit, qy_nanos *total)
{
    const fraction f = fraction_of(amount);
    if (f.denominator == 0)
        return out_of_range(cx, QY_DURATION);
    *total += (f.numerator * unit + SIGN(f.numerator, 0) * (f.denominator / 2)) / f.denominator;
    return SLUICE_OK;
}

sluice_status qy_duration_spread(qy_context *cx, qy_duration totals, qy_value *ret)
{
    qy_nanos days = totals.days + totals.months % QY_MONTH;
    return qy_duration_value(cx, (qy_duration){totals.months / QY_MONTH, days / QY_DAY, totals.nanos + days % QY_DAY},
                             ret);
}

/* Rounds towards zero. False if the product is far beyond every duration. */
static bool multiply(qy_nanos nanos, fraction f, qy_nanos *ret)
{
    if (f.denominator == 0 || fabs((double)nanos * (double)f.numerator / (double)f.denominator) > 0x1p120)
        return false;
    *ret = nanos / f.denominator * f.numerator + nanos % f.denominator * f.numerator / f.denominator;
    return true;
}

/* The whole length is rounded once, and the nanoseconds take what the months and days leave of it. */
sluice_status qy_duration_scale(qy_context *cx, qy_value duration, qy_value factor, bool divide, qy_value *ret)
{
    const qy_duration d = qy_duration_of(duration);
    const fraction given = fraction_of(factor), f = divide ? (fraction){given.denominator, given.numerator} : given;
    qy_duration totals;
    qy_nanos length = 0;
    if (divide && qy_real(factor) == 0)
        return qy_fail(cx->err, QY_ARITHMETIC_ERROR, "DivisionByZero", "division by zero");
    if (isnan(qy_real(factor)) || !multiply(d.months * QY_MONTH, f, &totals.months) ||
        !multiply(d.days * QY_DAY, f, &totals.days) || !multiply(qy_temporal_nanos(duration), f, &length))
        return out_of_range(cx, QY_DURATION);
    totals.nanos = length - totals.months - totals.days;
    return qy_duration_spread(cx, totals, ret);
}
