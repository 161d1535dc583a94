/*
 * Reading PackStream (packstream.h).
 */
#include "host/bolt/packstream.h"
#include "query/value/point.h"
#include "query/value/temporal.h"
#include "store/format/utf8.h"

#define OFFSET_MAX (18 * INT64_C(3600))
#define VALUES_MAX ((size_t)8 << 20) /* or one for each 8 bytes, which admits any list of floats */

typedef struct reader {
    qy_context *cx;
    const uint8_t *at, *end;
    size_t unclaimed; /* each value has a byte, so containers together cannot announce more values than that */
    bool capped;      /* `unclaimed` began below that, to bound memory */
    bool temporal;
} reader;

static sluice_status malformed(const reader *r, const char *problem)
{
    return pf_fail(r->cx->err, SLUICE_INPUT_SYNTAX, "invalid PackStream: %s", problem);
}

static sluice_status read_unsigned(reader *r, size_t width, uint64_t *ret)
{
    if (width > (size_t)(r->end - r->at))
        return malformed(r, "the message is truncated");
    for (*ret = 0; width > 0; width--)
        *ret = *ret << 8 | *r->at++;
    return SLUICE_OK;
}

static sluice_status read_text(reader *r, qy_kind kind, uint64_t length, qy_value *ret)
{
    if (length > (size_t)(r->end - r->at))
        return malformed(r, "the message is truncated");
    if (kind == QY_STRING && !st_utf8_is_valid(r->at, length))
        return malformed(r, "a string is not UTF-8");
    *ret = (qy_value){.kind = (uint8_t)kind, .length = (uint32_t)length, .text = (const char *)r->at};
    r->at += length;
    return SLUICE_OK;
}

static sluice_status read_value(reader *r, unsigned depth, qy_value *ret);

static sluice_status read_container(reader *r, qy_kind kind, uint64_t length, unsigned depth, qy_value *ret)
{
    const uint64_t count = length << (kind == QY_MAP);
    qy_value *parts;
    if (count > r->unclaimed && r->capped) {
        pf_fail(r->cx->err, SLUICE_RESOURCE_LIMIT, "the parameters have more than %zu values", VALUES_MAX);
        pf_hint(r->cx->err, "send the rows in several statements");
        return SLUICE_RESOURCE_LIMIT;
    }
    if (count > r->unclaimed)
        return malformed(r, "the message is truncated");
    if (depth >= QY_DEPTH_MAX)
        return pf_fail(r->cx->err, SLUICE_RESOURCE_LIMIT, "lists and maps nest more than %d deep", QY_DEPTH_MAX);
    r->unclaimed -= count;
    PF_TRY(PF_ARENA_NEW(r->cx->arena, parts, count, r->cx->err));
    for (uint64_t i = 0; i < count; i++) {
        PF_TRY(read_value(r, depth + 1, &parts[i]));
        if (kind == QY_MAP && i % 2 == 0 && parts[i].kind != QY_STRING)
            return malformed(r, "a key is not a string");
    }
    return kind == QY_MAP ? qy_map(r->cx, (qy_entry *)parts, length, ret) : qy_list(r->cx, parts, count, ret);
}

static sluice_status set_local_time(qy_context *cx, qy_moment *moment, qy_nanos since_1970)
{
    const qy_moment local = qy_moment_at(QY_LOCAL_DATETIME, since_1970);
    moment->day = local.day;
    moment->time = local.time;
    if (!moment->zone)
        return SLUICE_OK;
    moment->offset = QY_NO_OFFSET;
    return qy_moment_resolve(cx, moment);
}

/* `is_local`: the seconds of a datetime are those of its own clock, as in Bolt 4. */
static sluice_status make_temporal(const reader *r, qy_kind kind, bool is_local, const qy_value *fields, size_t count,
                                   qy_value *ret)
{
    const qy_nanos first = fields[0].integer;
    const qy_value zone = QY_IS(kind) & QY_WITH_ZONE ? fields[count - 1] : qy_integer(0);
    qy_moment moment = {.kind = kind, .day = fields[0].integer, .time = fields[0].integer};
    if (kind == QY_DURATION)
        return qy_duration_value(
            r->cx, (qy_duration){first, fields[1].integer, (qy_nanos)fields[2].integer * QY_SECOND + fields[3].integer},
            ret);
    const bool is_time = kind == QY_TIME || kind == QY_LOCAL_TIME;
    if ((is_time && (first < 0 || first >= QY_DAY)) ||
        (zone.kind == QY_INTEGER && (zone.integer < -OFFSET_MAX || zone.integer > OFFSET_MAX)))
        return qy_fail(r->cx->err, QY_ARGUMENT_ERROR, "NumberOutOfRange", "a time or an offset is out of range");
    if (zone.kind == QY_STRING)
        PF_TRY(qy_zone_parse(r->cx, zone, &moment));
    else
        moment.offset = (int32_t)zone.integer;
    if (is_local)
        PF_TRY(set_local_time(r->cx, &moment, first * QY_SECOND + fields[1].integer));
    else if (kind == QY_DATETIME || kind == QY_LOCAL_DATETIME)
        PF_TRY(qy_moment_move(r->cx, &moment, first * QY_SECOND + fields[1].integer));
    return qy_instant(r->cx, moment, ret);
}

static sluice_status make_point(const reader *r, size_t dimensions, qy_value fields, qy_value *ret)
{
    double coordinates[3] = {0};
    st_point point;
    bool fits = fields.length == 1 + dimensions && fields.items[0].kind == QY_INTEGER;
    for (size_t i = 0; fits && i < dimensions; i++) {
        fits = fields.items[1 + i].kind == QY_FLOAT;
        coordinates[i] = fields.items[1 + i].real;
    }
    if (!fits)
        return malformed(r, "a point has the wrong fields");
    return qy_point_value(r->cx, st_point_make(fields.items[0].integer, coordinates, dimensions, &point), &point, ret);
}

static sluice_status read_structure(reader *r, size_t count, unsigned depth, qy_value *ret)
{
    static const struct {
        char tag;
        qy_kind kind;
        const char *fields; /* integers and strings */
    } temporals[] = {{'D', QY_DATE, "i"},        {'T', QY_TIME, "ii"},      {'t', QY_LOCAL_TIME, "i"},
                     {'I', QY_DATETIME, "iii"},  {'i', QY_DATETIME, "iis"}, {'d', QY_LOCAL_DATETIME, "ii"},
                     {'E', QY_DURATION, "iiii"}, {'F', QY_DATETIME, "iii"}, {'f', QY_DATETIME, "iis"}};
    uint64_t tag = 0;
    qy_value fields;
    if (!r->temporal)
        return malformed(r, "this message takes no structure");
    PF_TRY(read_unsigned(r, 1, &tag));
    PF_TRY(read_container(r, QY_LIST, count, depth, &fields));
    if (tag == 'X' || tag == 'Y')
        return make_point(r, tag == 'X' ? 2 : 3, fields, ret);
    for (size_t i = 0; i < sizeof temporals / sizeof *temporals; i++) {
        if (tag != (uint8_t)temporals[i].tag)
            continue;
        bool fits = count == strlen(temporals[i].fields);
        for (size_t j = 0; fits && j < count; j++)
            fits = fields.items[j].kind == (temporals[i].fields[j] == 's' ? QY_STRING : QY_INTEGER);
        return fits ? make_temporal(r, temporals[i].kind, tag == 'F' || tag == 'f', fields.items, count, ret)
                    : malformed(r, "a temporal value has the wrong fields");
    }
    qy_fail(r->cx->err, QY_TYPE_ERROR, "InvalidArgumentType", "a parameter cannot be a node, a relationship or a path");
    pf_hint(r->cx->err, "pass a node or a relationship by its elementId");
    return SLUICE_CONSTRAINT_TYPE;
}

static sluice_status read_value(reader *r, unsigned depth, qy_value *ret)
{
    uint64_t marker = 0;
    PF_TRY(read_unsigned(r, 1, &marker));
    if (marker < BOLT_TINY_STRING || marker >= 0xF0) {
        *ret = qy_integer((int64_t)marker - (marker >= 0xF0 ? 256 : 0));
        return SLUICE_OK;
    }
    const size_t width = marker == BOLT_FLOAT ? 8 : (size_t)1 << (marker & 3);
    uint64_t number = marker & 15;
    if (marker >= BOLT_INTEGER || marker == BOLT_FLOAT)
        PF_TRY(read_unsigned(r, width, &number));
    switch (marker < BOLT_NULL ? marker & 0xF0 : marker < BOLT_INTEGER ? marker : marker & 0xFC) {
    case BOLT_NULL:
        *ret = qy_null();
        return SLUICE_OK;
    case BOLT_FALSE:
    case BOLT_TRUE:
        *ret = qy_boolean(marker == BOLT_TRUE);
        return SLUICE_OK;
    case BOLT_FLOAT:
        *ret = qy_float(0);
        memcpy(&ret->real, &number, sizeof number);
        return SLUICE_OK;
    case BOLT_INTEGER:
        *ret = qy_integer((int64_t)(number << (64 - 8 * width)) >> (64 - 8 * width));
        return SLUICE_OK;
    case BOLT_STRUCTURE:
        return read_structure(r, number, depth, ret);
    case BOLT_TINY_STRING:
        return read_text(r, QY_STRING, number, ret);
    case BOLT_TINY_LIST:
    case BOLT_TINY_MAP:
        return read_container(r, marker < BOLT_TINY_MAP ? QY_LIST : QY_MAP, number, depth, ret);
    case BOLT_BYTES:
    case BOLT_STRING:
        if (width < 8)
            return read_text(r, marker < BOLT_STRING ? QY_BYTES : QY_STRING, number, ret);
        break;
    case BOLT_LIST:
    case BOLT_MAP:
        if (width < 8)
            return read_container(r, marker < BOLT_MAP ? QY_LIST : QY_MAP, number, depth, ret);
        break;
    default:
        break;
    }
    return malformed(r, "unknown marker");
}

sluice_status bolt_unpack(qy_context *cx, const uint8_t *bytes, size_t length, bool temporal, qy_value *ret_fields)
{
    reader r = {.cx = cx, .unclaimed = length, .capped = length > VALUES_MAX, .temporal = temporal};
    if (r.capped)
        r.unclaimed = length / 8 > VALUES_MAX ? length / 8 : VALUES_MAX;
    if (length < 2 || (bytes[0] & 0xF0) != BOLT_STRUCTURE)
        return malformed(&r, "a message must be a structure");
    r.at = bytes + 2, r.end = bytes + length;
    PF_TRY(read_container(&r, QY_LIST, bytes[0] & 15u, 0, ret_fields));
    return r.at == r.end ? SLUICE_OK : malformed(&r, "bytes follow the message");
}
