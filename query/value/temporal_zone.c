/*
 * Named time zones (temporal.h), from TZif files (RFC 8536): a list of transitions, and a rule for the time after them.
 *
 * Before a zone's first transition there was no standard time. Builds of the database disagree about the local mean time
 * that they put there, so such times are refused.
 */
#include "platform/array.h"
#include "platform/files/zoneinfo.h"
#include "query/value/temporal.h"

#define HEADER_BYTES 44

typedef struct yearly_change {
    long month, week, weekday, seconds; /* week 5 is the last; weekday 0 is Sunday */
} yearly_change;

typedef struct qy_zone {
    struct qy_zone *next;
    char name[QY_ZONE_NAME_MAX + 1];
    pf_buffer file;
    const uint8_t *times, *indexes, *types;
    size_t count;
    bool has_rule, has_summer;
    long standard, summer;
    yearly_change start, end;
} qy_zone;

static int64_t big_endian(const uint8_t *bytes, size_t size)
{
    uint64_t value = bytes[0] & 0x80 ? UINT64_MAX : 0;
    for (size_t i = 0; i < size; i++)
        value = value << 8 | bytes[i];
    return (int64_t)value;
}

/* ---- the rule: CET-1CEST,M3.5.0,M10.5.0/3 ---- */

static void skip_abbreviation(char **at)
{
    *at += **at == '<' ? strcspn(*at, ">") : strcspn(*at, "+-0123456789,");
    *at += **at == '>';
}

static long rule_number(char **at)
{
    return labs(strtol(*at, at, 10) % 1000);
}

static long rule_seconds(char **at)
{
    long sign = **at == '-' ? -1 : 1, seconds = rule_number(at) * 3600;
    for (long unit = 60; unit > 0 && **at == ':'; unit /= 60)
        ++*at, seconds += rule_number(at) * unit;
    return sign * seconds;
}

static bool rule_change(char **at, yearly_change *change)
{
    long *fields[] = {&change->month, &change->week, &change->weekday};
    if (**at != ',')
        return false;
    ++*at;
    for (size_t i = 0; i < 3; i++) {
        if (**at != "M.."[i])
            return false;
        ++*at, *fields[i] = rule_number(at);
    }
    change->seconds = **at == '/' ? (++*at, rule_seconds(at)) : 7200;
    return true;
}

static bool parse_rule(qy_zone *zone, char *at)
{
    zone->has_rule = *at != '\0';
    skip_abbreviation(&at);
    zone->standard = -rule_seconds(&at);
    zone->has_summer = *at != '\0';
    if (!zone->has_summer)
        return true;
    skip_abbreviation(&at);
    zone->summer = *at == ',' ? zone->standard + 3600 : -rule_seconds(&at);
    return rule_change(&at, &zone->start) && rule_change(&at, &zone->end);
}

static int64_t change_time(const yearly_change *change, int64_t year, long offset_before)
{
    int64_t first = st_day_of(year, change->month, 1);
    int64_t day = first + qy_floor_modulo(change->weekday - qy_weekday(first), 7) + 7 * (change->week - 1);
    if (day >= st_day_of(year, change->month + 1, 1))
        day -= 7;
    return day * 86400 + change->seconds - offset_before;
}

static long rule_offset(const qy_zone *zone, int64_t seconds)
{
    if (!zone->has_summer)
        return zone->standard;
    int64_t year = st_date_of((int64_t)qy_floor_divide(seconds, 86400)).year;
    int64_t start = change_time(&zone->start, year, zone->standard), end = change_time(&zone->end, year, zone->summer);
    bool summer = start < end ? seconds >= start && seconds < end : seconds >= start || seconds < end;
    return summer ? zone->summer : zone->standard;
}

/* ---- the file: a block with 32-bit times, one with 64-bit times, and the rule between newlines ---- */

static bool parse_file(qy_zone *zone)
{
    size_t at = 0, type_count = 0;
    uint8_t *data = zone->file.data;
    for (size_t width = 4; width <= 8; width += 4) {
        if (zone->file.length - at < HEADER_BYTES || memcmp(data + at, "TZif", 4) != 0)
            return false;
        const size_t sizes[] = {1, 1, width + 4, width + 1, 6, 1}; /* of what the header's six counts count */
        uint64_t end = at + HEADER_BYTES;
        for (size_t i = 0; i < 6; i++)
            end += (uint64_t)(uint32_t)big_endian(data + at + 20 + 4 * i, 4) * sizes[i];
        if (end + 2 > zone->file.length)
            return false;
        zone->count = (size_t)big_endian(data + at + 32, 4), type_count = (size_t)big_endian(data + at + 36, 4);
        zone->times = data + at + HEADER_BYTES;
        at = (size_t)end;
    }
    zone->indexes = zone->times + 8 * zone->count, zone->types = zone->indexes + zone->count;
    for (size_t i = 0; i < zone->count; i++)
        if (zone->indexes[i] >= type_count)
            return false;
    data[zone->file.length - 1] = '\0';
    return type_count > 0 && parse_rule(zone, (char *)data + at + 1);
}

void qy_zones_free(qy_zone *zones)
{
    for (qy_zone *next; zones; zones = next) {
        next = zones->next;
        pf_buffer_free(&zones->file);
        free(zones);
    }
}

static bool is_utc(const char *name)
{
    return strcmp(name, "UTC") == 0 || strcmp(name, "Etc/UTC") == 0;
}

bool qy_has_region(const qy_moment *moment)
{
    return moment->zone && !is_utc(moment->zone);
}

static sluice_status find_zone(qy_context *cx, const char *name, const qy_zone **ret_zone)
{
    static const qy_zone utc = {.has_rule = true};
    qy_zone *zone = cx->zones;
    if (is_utc(name)) {
        *ret_zone = &utc;
        return SLUICE_OK;
    }
    while (zone && strcmp(zone->name, name) != 0)
        zone = zone->next;
    if (!zone) {
        PF_TRY(PF_NEW(zone, 1, cx->err));
        PF_ASSERT(strlen(name) < sizeof zone->name);
        memcpy(zone->name, name, strlen(name) + 1);
        sluice_status status = pf_zoneinfo_read(name, &zone->file, cx->err);
        if (status == SLUICE_NOT_FOUND || (status == SLUICE_OK && !parse_file(zone))) {
            status = qy_fail(cx->err, QY_ARGUMENT_ERROR, "InvalidArgumentValue", "unknown time zone '%s'", name);
            pf_hint(cx->err, "Use an offset, or a name from the tzdata package such as Europe/Rome.");
        }
        if (status != SLUICE_OK) {
            qy_zones_free(zone);
            return status;
        }
        zone->next = cx->zones, cx->zones = zone;
    }
    *ret_zone = zone;
    return SLUICE_OK;
}

static int32_t offset_at(const qy_zone *zone, int64_t seconds)
{
    size_t passed = 0;
    for (size_t high = zone->count; passed < high;) {
        size_t middle = (passed + high) / 2;
        if (big_endian(zone->times + 8 * middle, 8) <= seconds)
            passed = middle + 1;
        else
            high = middle;
    }
    if (passed == zone->count && zone->has_rule)
        return (int32_t)rule_offset(zone, seconds);
    return (int32_t)(big_endian(zone->types + (passed ? 6 * (size_t)zone->indexes[passed - 1] : 0), 4) % 86400);
}

/* Far beyond the range of years, where qy_instant refuses the result anyway, this saturates. */
static int64_t whole_seconds(qy_nanos nanos)
{
    qy_nanos seconds = qy_floor_divide(nanos, QY_SECOND), most = INT64_MAX / 2;
    return (int64_t)(seconds > most ? most : seconds < -most ? -most : seconds);
}

sluice_status qy_moment_move(qy_context *cx, qy_moment *moment, qy_nanos since_1970)
{
    if (moment->zone) {
        const qy_zone *zone = NULL;
        int64_t seconds = whole_seconds(since_1970);
        PF_TRY(find_zone(cx, moment->zone, &zone));
        if (zone->count > 0 && seconds < big_endian(zone->times, 8))
            return qy_fail(cx->err, QY_UNSUPPORTED, "LocalMeanTime",
                           "%s had no standard time yet at that date; use an offset instead", zone->name);
        moment->offset = offset_at(zone, seconds);
    }
    qy_moment local = qy_moment_at(moment->kind, since_1970 + moment->offset * QY_SECOND);
    moment->day = local.day, moment->time = local.time;
    return SLUICE_OK;
}

sluice_status qy_moment_resolve(qy_context *cx, qy_moment *moment)
{
    const qy_zone *zone = NULL;
    if (!moment->zone)
        return SLUICE_OK;
    PF_TRY(find_zone(cx, moment->zone, &zone));
    int64_t local = whole_seconds(qy_moment_nanos(*moment) + moment->offset * QY_SECOND);
    int32_t before = offset_at(zone, local - 86400), after = offset_at(zone, local + 86400);
    if (offset_at(zone, local - moment->offset) != moment->offset)
        moment->offset =
            offset_at(zone, local - before) != before && offset_at(zone, local - after) == after ? after : before;
    return qy_moment_move(cx, moment, qy_moment_nanos(*moment));
}
