/*
 * Writing PackStream from tagged JSON (packstream.h).
 *
 * It works on spans of the text and builds no tree, so a large row needs no memory beyond its output. The tokenizer of
 * store/format would refuse U+0000 and deep nesting, which results may have.
 */
#include "host/bolt/packstream.h"
#include "platform/hex.h"
#include "query/graph/id_form.h"
#include "query/value/temporal.h"
#include "store/value/point.h"
#include "store/value/scalar.h"

#define DEPTH_MAX (QY_DEPTH_MAX + 8u) /* a row, a path and a node add levels */

typedef struct span {
    const char *at;
    size_t length;
} span;

typedef struct packer {
    qy_context *cx;
    bolt_dialect dialect;
    pf_buffer *out;
    unsigned depth;
} packer;

typedef struct entity {
    span id, names, start, end, properties; /* `names`: its labels, or its type */
} entity;

static sluice_status malformed(const packer *p)
{
    return pf_fail(p->cx->err, SLUICE_INTERNAL, "a row of the result is not tagged JSON");
}

/* ---- spans ---- */

static bool is(span text, const char *word)
{
    return text.length == strlen(word) && memcmp(text.at, word, text.length) == 0;
}

static bool opens(span text, char first)
{
    return text.length >= 2 && text.at[0] == first;
}

/* Without its brackets or quotes. */
static span inside(span text)
{
    return text.length >= 2 ? (span){text.at + 1, text.length - 2} : (span){"", 0};
}

/* True if the eight bytes are like those of a list of numbers: below 0x40, with bit 3 or 4. No quote, backslash or bracket is. */
static bool is_numeric(const char *text)
{
    const uint64_t each = UINT64_MAX / 0xFF;
    uint64_t eight;
    memcpy(&eight, text, sizeof eight);
    return ((eight & each * 0xC0) | (~(eight | eight >> 1) & each * 0x08)) == 0;
}

/* Takes the next item of an array, or the next name or value of an object. Empty after the last. */
static span next(span *rest)
{
    const bool number = rest->length > 0 && *rest->at >= '-' && *rest->at <= '9';
    const char *comma = number ? memchr(rest->at, ',', rest->length) : NULL;
    size_t at = comma ? (size_t)(comma - rest->at) : 0, depth = 0;
    for (bool quoted = false; at < rest->length; at++) {
        while (depth > 0 && rest->length - at > 8 &&
               is_numeric(rest->at + at)) /* each enclosing level passes an embedding twice */
            at += 8;
        const char c = rest->at[at];
        if (quoted && c == '\\' && at + 1 < rest->length)
            at++;
        else if (c == '"')
            quoted = !quoted;
        else if (!quoted && depth == 0 && (c == ',' || c == ':'))
            break;
        else if (!quoted)
            depth = c == '[' || c == '{' ? depth + 1 : (c == ']' || c == '}') && depth > 0 ? depth - 1 : depth;
    }
    const span item = {rest->at, at};
    at += at < rest->length;
    *rest = (span){rest->at + at, rest->length - at};
    return item;
}

static size_t count_items(span rest)
{
    size_t count = 0;
    for (; rest.length > 0; count++)
        (void)next(&rest);
    return count;
}

/* The value of the next member. */
static span next_value(span *rest)
{
    (void)next(rest);
    return next(rest);
}

/* ---- scalars ---- */

static sluice_status put_number(const packer *p, unsigned marker, size_t width, uint64_t number)
{
    uint8_t bytes[9] = {(uint8_t)marker};
    for (size_t i = width; i > 0; i--, number >>= 8)
        bytes[i] = (uint8_t)number;
    return pf_buffer_append(p->out, bytes, width + 1, p->cx->err);
}

static sluice_status put_integer(const packer *p, int64_t value)
{
    const int64_t size = value < 0 ? ~value : value;
    const unsigned scale = size > INT32_MAX ? 3 : size > INT16_MAX ? 2 : size > INT8_MAX;
    if (value >= -16 && value <= INT8_MAX)
        return put_number(p, (uint8_t)value, 0, 0);
    return put_number(p, BOLT_INTEGER + scale, (size_t)1 << scale, (uint64_t)value);
}

/* `tiny` 0: there is no such form. */
static sluice_status put_count(const packer *p, unsigned tiny, unsigned marker, size_t count)
{
    const unsigned scale = count > UINT16_MAX ? 2 : count > UINT8_MAX;
    return tiny && count < 16 ? put_number(p, tiny + (unsigned)count, 0, 0)
                              : put_number(p, marker + scale, (size_t)1 << scale, count);
}

static sluice_status put_structure(const packer *p, char tag, unsigned fields)
{
    return put_number(p, BOLT_STRUCTURE + fields, 1, (uint8_t)tag);
}

static sluice_status put_text(const packer *p, span text)
{
    PF_TRY(put_count(p, BOLT_TINY_STRING, BOLT_STRING, text.length));
    return pf_buffer_append(p->out, text.at, text.length, p->cx->err);
}

/* Our writers escape only ASCII. */
static sluice_status unquote(const packer *p, span quoted, span *ret)
{
    static const char letters[] = "b\bf\fn\nr\rt\t\"\"\\\\//";
    const span text = *ret = inside(quoted);
    char *to;
    if (!opens(quoted, '"'))
        return malformed(p);
    if (!memchr(text.at, '\\', text.length))
        return SLUICE_OK;
    PF_TRY(PF_ARENA_NEW(p->cx->arena, to, text.length, p->cx->err));
    *ret = (span){to, 0};
    for (size_t at = 0; at < text.length; at++) {
        const char *letter = NULL;
        if (text.at[at] != '\\') {
            to[ret->length++] = text.at[at];
        } else if (text.length - at >= 6 && memcmp(text.at + at + 1, "u00", 3) == 0) {
            uint32_t point = 0;
            if (!pf_hex_read(text.at + at + 4, 2, &point) || point >= 0x80)
                return malformed(p);
            to[ret->length++] = (char)point;
            at += 5;
        } else if (++at < text.length && (letter = memchr(letters, text.at[at], sizeof letters - 2))) {
            to[ret->length++] = letter[1];
        } else {
            return malformed(p);
        }
    }
    return SLUICE_OK;
}

static sluice_status put_float(const packer *p, span text)
{
    double real = 0;
    uint64_t bits;
    if (st_parse_f64(text.at, text.length, &real) != ST_PARSE_OK)
        return malformed(p);
    memcpy(&bits, &real, sizeof bits);
    return put_number(p, BOLT_FLOAT, 8, bits);
}

static sluice_status put_bytes(const packer *p, span base64)
{
    uint8_t *bytes;
    size_t length = 0;
    PF_TRY(PF_ARENA_NEW(p->cx->arena, bytes, base64.length, p->cx->err));
    if (st_parse_base64(base64.at, base64.length, bytes, &length) != ST_PARSE_OK)
        return malformed(p);
    PF_TRY(put_count(p, 0, BOLT_BYTES, length));
    return pf_buffer_append(p->out, bytes, length, p->cx->err);
}

static sluice_status put_seconds(const packer *p, qy_nanos nanos)
{
    PF_TRY(put_integer(p, (int64_t)qy_floor_divide(nanos, QY_SECOND)));
    return put_integer(p, qy_floor_modulo(nanos, QY_SECOND));
}

static sluice_status put_temporal(const packer *p, qy_kind kind, char tag, unsigned fields, span text)
{
    qy_value value;
    PF_TRY(qy_temporal_parse(p->cx, kind, qy_string(text.at, text.length), true, &value));
    if (kind == QY_DURATION) {
        const qy_duration duration = qy_duration_of(value);
        PF_TRY(put_structure(p, tag, fields));
        PF_TRY(put_integer(p, (int64_t)duration.months));
        PF_TRY(put_integer(p, (int64_t)duration.days));
        return put_seconds(p, duration.nanos);
    }
    const qy_moment moment = qy_moment_of(value);
    const bool is_local = kind == QY_DATETIME && p->dialect.counts_local_seconds;
    if (is_local)
        PF_TRY(put_structure(p, moment.zone ? 'f' : 'F', fields));
    else
        PF_TRY(put_structure(p, moment.zone ? 'i' : tag, fields));
    if (kind == QY_DATETIME || kind == QY_LOCAL_DATETIME)
        PF_TRY(put_seconds(p, qy_moment_nanos(moment) + (is_local ? (qy_nanos)moment.offset * QY_SECOND : 0)));
    else
        PF_TRY(put_integer(p, kind == QY_DATE ? moment.day : moment.time));
    if (moment.zone)
        return put_text(p, (span){moment.zone, strlen(moment.zone)});
    return QY_IS(kind) & QY_WITH_ZONE ? put_integer(p, moment.offset) : SLUICE_OK;
}

static sluice_status put_point(const packer *p, const st_point *point)
{
    const unsigned count = point->crs->dimensions;
    PF_TRY(put_structure(p, count == 2 ? 'X' : 'Y', 1 + count));
    PF_TRY(put_integer(p, point->crs->srid));
    for (unsigned i = 0; i < count; i++) {
        uint64_t bits;
        memcpy(&bits, &point->coordinates[i], sizeof bits);
        PF_TRY(put_number(p, BOLT_FLOAT, 8, bits));
    }
    return SLUICE_OK;
}

/* ---- containers and entities ---- */

static sluice_status put_value(packer *p, span value);

static sluice_status put_container(packer *p, span container)
{
    const bool is_map = opens(container, '{');
    span rest = inside(container);
    const size_t count = count_items(rest);
    if ((is_map && count % 2) || ++p->depth > DEPTH_MAX)
        return malformed(p);
    PF_TRY(is_map ? put_count(p, BOLT_TINY_MAP, BOLT_MAP, count / 2) : put_count(p, BOLT_TINY_LIST, BOLT_LIST, count));
    while (rest.length > 0)
        PF_TRY(put_value(p, next(&rest)));
    p->depth--;
    return SLUICE_OK;
}

static entity entity_of(span content, bool is_node)
{
    span rest = inside(content);
    entity e = {.id = next_value(&rest)};
    e.names = next_value(&rest);
    if (!is_node) {
        e.start = next_value(&rest);
        e.end = next_value(&rest);
    }
    e.properties = next_value(&rest);
    return e;
}

/* The value of id(). */
static sluice_status put_id(const packer *p, span element_id)
{
    PF_TRY(unquote(p, element_id, &element_id));
    return put_integer(p, qy_integer_id(qy_string(element_id.at, element_id.length), p->dialect.has_neo4j_ids));
}

/* N is a node, R a relationship, and r a relationship without its endpoints. */
static sluice_status put_entity(packer *p, char tag, span content)
{
    const entity e = entity_of(content, tag == 'N');
    const unsigned ids = tag == 'R' ? 3 : 1, others = 2 + (p->dialect.lacks_element_ids ? 0 : ids);
    if (++p->depth > DEPTH_MAX)
        return malformed(p);
    PF_TRY(put_structure(p, tag, ids + others));
    PF_TRY(put_id(p, e.id));
    if (tag == 'R') {
        PF_TRY(put_id(p, e.start));
        PF_TRY(put_id(p, e.end));
    }
    const span rest[] = {e.names, e.properties, e.id, e.start, e.end};
    for (size_t i = 0; i < others; i++)
        PF_TRY(put_value(p, rest[i]));
    p->depth--;
    return SLUICE_OK;
}

static span next_entity(span *path)
{
    span tagged = inside(next(path));
    return next_value(&tagged);
}

/* Its nodes, its relationships, and for each step their positions; a relationship's is negative if it points back. */
static sluice_status put_path(packer *p, span path)
{
    const size_t steps = count_items(path) / 2;
    PF_TRY(put_structure(p, 'P', 3));
    for (size_t odd = 0; odd < 2; odd++) {
        span rest = path;
        PF_TRY(put_count(p, BOLT_TINY_LIST, BOLT_LIST, steps + !odd));
        for (size_t i = 0; i <= 2 * steps; i++) {
            const span content = next_entity(&rest);
            PF_TRY(i % 2 == odd ? put_entity(p, odd ? 'r' : 'N', content) : SLUICE_OK);
        }
    }
    PF_TRY(put_count(p, BOLT_TINY_LIST, BOLT_LIST, 2 * steps));
    for (int64_t step = 1; step <= (int64_t)steps; step++) {
        const span from = entity_of(next_entity(&path), true).id, start = entity_of(next_entity(&path), false).start;
        PF_TRY(
            put_integer(p, from.length == start.length && memcmp(from.at, start.at, from.length) == 0 ? step : -step));
        PF_TRY(put_integer(p, step));
    }
    return SLUICE_OK;
}

static sluice_status put_object(packer *p, span object)
{
    static const struct {
        const char *name;
        qy_kind kind;
        char tag;
        unsigned fields;
    } temporals[] = {{"$date", QY_DATE, 'D', 1},
                     {"$time", QY_TIME, 'T', 2},
                     {"$localtime", QY_LOCAL_TIME, 't', 1},
                     {"$datetime", QY_DATETIME, 'I', 3},
                     {"$localdatetime", QY_LOCAL_DATETIME, 'd', 2},
                     {"$duration", QY_DURATION, 'E', 4}};
    span rest = inside(object);
    const span name = inside(next(&rest));
    if (!opens(name, '$'))
        return put_container(p, object);
    const span content = next(&rest);
    if (rest.length > 0)
        return put_container(p, object);
    if (is(name, "$node") || is(name, "$relationship"))
        return put_entity(p, is(name, "$node") ? 'N' : 'R', content);
    if (is(name, "$path"))
        return put_path(p, inside(content));
    if (is(name, "$float"))
        return put_float(p, inside(content));
    st_point point;
    if (is(name, ST_POINT_TAG) && !st_point_parse(inside(content).at, inside(content).length, &point))
        return put_point(p, &point);
    if (is(name, "$bytes"))
        return put_bytes(p, inside(content));
    for (size_t i = 0; i < sizeof temporals / sizeof *temporals; i++)
        if (is(name, temporals[i].name))
            return put_temporal(p, temporals[i].kind, temporals[i].tag, temporals[i].fields, inside(content));
    return put_container(p, is(name, "$map") ? content : object);
}

static sluice_status put_value(packer *p, span value)
{
    int64_t integer = 0;
    if (opens(value, '"')) {
        PF_TRY(unquote(p, value, &value));
        return put_text(p, value);
    }
    if (opens(value, '{'))
        return put_object(p, value);
    if (opens(value, '['))
        return put_container(p, value);
    if (is(value, "null") || is(value, "true") || is(value, "false"))
        return put_number(p, *value.at == 'n' ? BOLT_NULL : *value.at == 't' ? BOLT_TRUE : BOLT_FALSE, 0, 0);
    if (memchr(value.at, '.', value.length) || memchr(value.at, 'e', value.length) ||
        memchr(value.at, 'E', value.length))
        return put_float(p, value);
    return st_parse_i64(value.at, value.length, &integer) == ST_PARSE_OK ? put_integer(p, integer) : malformed(p);
}

sluice_status bolt_pack(qy_context *cx, bolt_dialect dialect, const char *json, size_t length, pf_buffer *out)
{
    return put_value(&(packer){.cx = cx, .dialect = dialect, .out = out}, (span){json, length});
}
