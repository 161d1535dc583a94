/*
 * Dates, times and durations, in the proleptic Gregorian calendar, without leap seconds. The default zone is UTC.
 *
 * An "instant" is a value of any temporal kind but duration. Code unpacks it into a qy_moment, works on that, and packs
 * the result, which checks its range. All arithmetic is in 128-bit nanoseconds, so nothing overflows in between.
 *
 * The language tells datetimes of one instant apart by their zones, but a timestamp column stores no zone. So a datetime
 * from such a column is "zoneless": it reads, sorts and groups as UTC, and comparisons with it use only the instant.
 * A local datetime is in UTC when it is compared with such a value or stored in such a column, as it is in a load.
 */
#ifndef QUERY_VALUE_TEMPORAL_H
#define QUERY_VALUE_TEMPORAL_H

#include "query/value/convert.h"
#include "store/value/calendar.h"

typedef __int128 qy_nanos;
#define QY_SECOND        INT64_C(1000000000)
#define QY_MINUTE        (60 * QY_SECOND)
#define QY_HOUR          (60 * QY_MINUTE)
#define QY_DAY           (24 * QY_HOUR)
#define QY_MONTH         (2629746 * QY_SECOND) /* the average, for fractions of a month */
#define QY_YEAR_MAX      999999999
#define QY_ZONE_NAME_MAX 64
#define QY_NO_OFFSET     100000 /* no zone has it, so qy_moment_resolve does not keep it */

#define QY_WITH_DATE (QY_IS(QY_DATE) | QY_IS(QY_LOCAL_DATETIME) | QY_IS(QY_DATETIME))
#define QY_WITH_TIME (QY_INSTANTS & ~QY_IS(QY_DATE))
#define QY_WITH_ZONE (QY_IS(QY_TIME) | QY_IS(QY_DATETIME))

typedef struct qy_moment {
    qy_kind kind;
    int32_t offset;   /* seconds east of UTC */
    int64_t day;      /* local, since 1970 */
    int64_t time;     /* local, nanoseconds since midnight */
    const char *zone; /* borrowed; NULL: only the offset */
    bool zoneless;    /* arithmetic keeps it; setting a zone clears it */
} qy_moment;

typedef struct qy_duration {
    qy_nanos months, days, nanos;
} qy_duration;

static inline qy_nanos qy_floor_divide(qy_nanos a, qy_nanos b)
{
    return a / b - (a % b < 0);
}

static inline int64_t qy_floor_modulo(qy_nanos a, int64_t b)
{
    return (int64_t)(a - qy_floor_divide(a, b) * b);
}

/* ---- weeks and months (temporal.c) ---- */

int64_t qy_weekday(int64_t day); /* 1 for Monday */
int64_t qy_week_year(int64_t day);
int64_t qy_first_monday(int64_t week_year);
int64_t qy_add_months(int64_t day, int64_t months); /* at most to the month's last day */

/* ---- values (temporal.c) ---- */

qy_moment qy_moment_of(qy_value instant);
qy_moment qy_moment_at(qy_kind kind, qy_nanos since_1970); /* in UTC */
qy_nanos qy_moment_nanos(qy_moment moment);                /* its inverse, for any offset */
/* Drops the parts that the kind lacks. */
sluice_status qy_instant(qy_context *cx, qy_moment moment, qy_value *ret);
qy_duration qy_duration_of(qy_value duration);
sluice_status qy_duration_value(qy_context *cx, qy_duration duration, qy_value *ret);
/* Adds `amount` units, each of so many nanoseconds, to *total. */
sluice_status qy_add_amount(qy_context *cx, qy_value amount, int64_t unit, qy_nanos *total);
/* From three totals in nanoseconds: a fraction of a month becomes days, and one of a day becomes time. */
sluice_status qy_duration_spread(qy_context *cx, qy_duration totals, qy_value *ret);

size_t qy_boxed_size(qy_value value);       /* of the memory that a temporal value points to; may be 0 */
qy_nanos qy_temporal_nanos(qy_value value); /* since 1970 in UTC, or the average length of a duration */
int qy_temporal_order(qy_value a, qy_value b);
/* Is one a zoneless datetime, and the other any datetime or local datetime? Then = and < use qy_instant_order. */
bool qy_compares_by_instant(qy_value a, qy_value b);
int qy_instant_order(qy_value a, qy_value b);
sluice_status qy_temporal_add(qy_context *cx, qy_value value, qy_value duration, int sign, qy_value *ret);
sluice_status qy_duration_scale(qy_context *cx, qy_value duration, qy_value factor, bool divide, qy_value *ret);
/* Adds months and days on the calendar, and then nanoseconds on the time line. */
sluice_status qy_moment_add(qy_context *cx, qy_moment *moment, qy_duration duration);

/* ---- components (temporal_fields.c) ---- */

typedef enum qy_field {
    QY_F_YEAR,
    QY_F_MONTH,
    QY_F_DAY,
    QY_F_WEEK,
    QY_F_DAY_OF_WEEK,
    QY_F_QUARTER,
    QY_F_DAY_OF_QUARTER,
    QY_F_ORDINAL_DAY,
    QY_F_HOUR,
    QY_F_MINUTE,
    QY_F_SECOND,
    QY_F_MILLISECOND,
    QY_F_MICROSECOND,
    QY_F_NANOSECOND,
    QY_F_EPOCH_SECONDS,
    QY_F_EPOCH_MILLIS,
    QY_FIELDS
} qy_field;

typedef struct qy_fields {
    uint32_t given; /* a bit for each qy_field */
    int64_t values[QY_FIELDS];
} qy_fields;

static inline void qy_field_set(qy_fields *fields, qy_field field, int64_t value)
{
    fields->given |= 1u << field;
    fields->values[field] = value;
}

/* QY_FIELDS unless the kind has a field of that name. */
qy_field qy_field_find(qy_kind kind, qy_value name);
/* Replaces the given fields of the moment's local date and time, and checks their ranges. */
sluice_status qy_fields_apply(qy_context *cx, const qy_fields *fields, qy_moment *moment);
/* date.year, duration.minutesOfHour */
sluice_status qy_temporal_component(qy_context *cx, qy_value value, qy_value name, qy_value *ret);

/* ---- ISO 8601 (temporal_text.c) ---- */

/* `with_seconds`: as toString() does, 12:00:00 and 12:00:00.5. Otherwise 12:00 and 12:00:00.500. */
size_t qy_temporal_format(qy_value value, bool with_seconds, char text[QY_SCALAR_TEXT]);
size_t qy_offset_format(int32_t offset, char text[QY_SCALAR_TEXT]);
/* `stored`: an offset beside a zone's name is not checked, since the zone's rules may have changed. */
sluice_status qy_temporal_parse(qy_context *cx, qy_kind kind, qy_value text, bool stored, qy_value *ret);
/* "+02:00" or "Europe/Rome": sets only the moment's offset and zone. */
sluice_status qy_zone_parse(qy_context *cx, qy_value text, qy_moment *moment);

/* ---- time zones (temporal_zone.c) ---- */

/* Does the moment name a zone other than UTC? UTC needs no zone file, and is the same as the offset Z. */
bool qy_has_region(const qy_moment *moment);
/* Sets the offset for the local time in the moment's zone. Of two possible offsets it keeps the present one, or else
 * takes the earlier instant. A time in a gap moves later by the length of the gap. */
sluice_status qy_moment_resolve(qy_context *cx, qy_moment *moment);
/* Sets the local time to that of an instant, in the moment's zone or at its offset. */
sluice_status qy_moment_move(qy_context *cx, qy_moment *moment, qy_nanos since_1970);
void qy_zones_free(struct qy_zone *zones);

#endif
