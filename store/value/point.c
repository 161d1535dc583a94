/* Making points, and reading and writing their text (point.h). */
#include "store/value/point.h"
#include "platform/check.h"
#include "store/format/utf8.h"
#include "store/value/scalar.h"
#include <math.h>
#include <stdio.h>
#include <string.h>

#define SYSTEMS     4
#define UNKNOWN_CRS "the crs must be cartesian, cartesian-3d, wgs-84 or wgs-84-3d, or the srid 7203, 9157, 4326 or 4979"
#define INVALID_TEXT "the text of a point is like SRID=4326;POINT(12.5 55.7) or {longitude: 12.5, latitude: 55.7}"

/* At 2 * geographic + (dimensions == 3). */
static const st_crs systems[SYSTEMS] = {{"cartesian", 7203, 2, false},
                                        {"cartesian-3d", 9157, 3, false},
                                        {"wgs-84", 4326, 2, true},
                                        {"wgs-84-3d", 4979, 3, true}};

static const st_crs *find_crs(double srid)
{
    for (size_t i = 0; i < SYSTEMS; i++)
        if (systems[i].srid == srid)
            return &systems[i];
    return NULL;
}

static double wrap_longitude(double degrees)
{
    const double rest = fmod(degrees, 360);
    return fabs(rest) > 180 ? rest - copysign(360, rest) : rest;
}

static const char *make_point(const st_crs *crs, const double *coordinates, size_t count, st_point *ret_point)
{
    *ret_point = (st_point){.crs = crs};
    if (!crs)
        return UNKNOWN_CRS;
    if (count != crs->dimensions)
        return crs->dimensions == 2 ? "a point in this crs has two coordinates"
                                    : "a point in this crs has three coordinates";
    for (size_t i = 0; i < count; i++) {
        if (!isfinite(coordinates[i]))
            return "the coordinates of a point must be finite";
        const double value = crs->geographic && i == 0 ? wrap_longitude(coordinates[i]) : coordinates[i];
        ret_point->coordinates[i] = value == 0 ? 0 : value;
    }
    return crs->geographic && fabs(ret_point->coordinates[1]) > 90 ? "a latitude must be between -90 and 90" : NULL;
}

const char *st_point_make(int64_t srid, const double *coordinates, size_t count, st_point *ret_point)
{
    return make_point(find_crs((double)srid), coordinates, count, ret_point);
}

/* ---- reading text ---- */

typedef struct cursor {
    const char *at, *end;
} cursor;

static void skip_spaces(cursor *text)
{
    while (text->at < text->end && *text->at == ' ')
        text->at++;
}

/* Also skips the spaces that follow. */
static bool accept_word(cursor *text, const char *word)
{
    const size_t length = strlen(word);
    if ((size_t)(text->end - text->at) < length || memcmp(text->at, word, length) != 0)
        return false;
    text->at += length;
    skip_spaces(text);
    return true;
}

/* Takes a name or a number, and returns its length. */
static size_t take_token(cursor *text, const char **ret_token)
{
    *ret_token = text->at;
    while (text->at < text->end && *text->at > ')' && *text->at != ',' && *text->at != ':' && *text->at != ';' &&
           *text->at != '}')
        text->at++;
    const size_t length = (size_t)(text->at - *ret_token);
    skip_spaces(text);
    return length;
}

/* 0 if a quote is not closed. */
static size_t take_quotable_token(cursor *text, const char **ret_token)
{
    const char *quote = accept_word(text, "'") ? "'" : accept_word(text, "\"") ? "\"" : "";
    const size_t length = take_token(text, ret_token);
    return accept_word(text, quote) ? length : 0;
}

static bool take_number(cursor *text, double *ret_number)
{
    const char *token;
    const size_t length = take_token(text, &token);
    return st_parse_f64(token, length, ret_number) == ST_PARSE_OK;
}

/* ---- EWKT and its tag ---- */

size_t st_point_format(const st_point *point, char text[ST_POINT_TEXT_MAX])
{
    const unsigned count = point->crs->dimensions;
    PF_ASSERT(count <= sizeof point->coordinates / sizeof *point->coordinates);
    size_t length = (size_t)snprintf(text, ST_POINT_TEXT_MAX, ST_POINT_PREFIX "%u;POINT%s(", (unsigned)point->crs->srid,
                                     count == 3 ? " Z " : "");
    for (unsigned i = 0; i < count; i++) {
        PF_ASSERT(length + ST_SCALAR_TEXT_MAX < ST_POINT_TEXT_MAX);
        length += st_format_f64(point->coordinates[i], text + length);
        if (memcmp(text + length - 2, ".0", 2) == 0)
            length -= 2;
        text[length++] = i + 1 < count ? ' ' : ')';
    }
    return length;
}

const char *st_point_parse(const char *text, size_t length, st_point *ret_point)
{
    cursor rest = {text, text + length};
    double srid = 0, coordinates[3] = {0};
    size_t count = 0;
    if (!accept_word(&rest, ST_POINT_PREFIX) || !take_number(&rest, &srid) || !accept_word(&rest, ";POINT"))
        return INVALID_TEXT;
    const size_t least = accept_word(&rest, "Z") ? 3 : 2;
    if (!accept_word(&rest, "("))
        return INVALID_TEXT;
    for (; !accept_word(&rest, ")"); count++)
        if (count == 3 || !take_number(&rest, &coordinates[count]))
            return INVALID_TEXT;
    return rest.at < rest.end || count < least ? INVALID_TEXT
                                               : make_point(find_crs(srid), coordinates, count, ret_point);
}

sluice_status st_point_write_tagged(const st_point *point, pf_buffer *json, sluice_error *err)
{
    char text[ST_POINT_TEXT_MAX];
    const size_t length = st_point_format(point, text);
    return pf_buffer_append_format(json, err, "{\"" ST_POINT_TAG "\":\"%.*s\"}", (int)length, text);
}

bool st_point_from_node(const st_node *node, st_point *ret_point)
{
    const st_node *tag = node->kind == ST_NODE_OBJECT && node->count == 1 ? st_node_member(node, ST_POINT_TAG) : NULL;
    return tag && tag->kind == ST_NODE_STRING && !st_point_parse(tag->text, tag->length, ret_point);
}

bool st_node_holds_point(const st_node *node)
{
    st_point point;
    for (const st_node *item = node->kind == ST_NODE_ARRAY ? node->first : NULL; item; item = item->next)
        if (st_point_from_node(item, &point))
            return true;
    return st_point_from_node(node, &point);
}

/* ---- fields ---- */

st_point_field st_point_find_field(const char *name, size_t length)
{
    static const char *const names[ST_POINT_FIELDS] = {"x", "y", "z", "longitude", "latitude", "height", "srid", "crs"};
    st_point_field field = ST_POINT_X;
    while (field < ST_POINT_FIELDS && !st_ascii_is(name, length, names[field]))
        field++;
    return field;
}

const char *st_point_set_field(st_point_fields *fields, st_point_field field, const char *text, size_t length)
{
    PF_ASSERT(field < ST_POINT_FIELDS);
    fields->given[field] = true;
    if (field != ST_POINT_CRS)
        return st_parse_f64(text, length, &fields->numbers[field]) == ST_PARSE_OK
                   ? NULL
                   : "the coordinates and the srid of a point must be numbers";
    for (size_t i = 0; i < SYSTEMS; i++)
        if (st_ascii_is(text, length, systems[i].name)) {
            fields->numbers[field] = systems[i].srid;
            return NULL;
        }
    return UNKNOWN_CRS;
}

static const char *take_fields(cursor *text, st_point_fields *fields)
{
    const char *problem = NULL, *token;
    do {
        size_t length = take_quotable_token(text, &token);
        const st_point_field field = st_point_find_field(token, length);
        if (field == ST_POINT_FIELDS || !accept_word(text, ":"))
            return INVALID_TEXT;
        length = take_quotable_token(text, &token);
        if (!st_ascii_is(token, length, "null")) /* APOC exports "height":null */
            problem = st_point_set_field(fields, field, token, length);
    } while (!problem && accept_word(text, ","));
    return problem;
}

const char *st_point_parse_fields(const char *text, size_t length, st_point_fields *fields)
{
    cursor rest = {text, text + length};
    skip_spaces(&rest);
    const char *problem = take_fields(&rest, fields);
    return problem || rest.at == rest.end ? problem : INVALID_TEXT;
}

const char *st_point_from_fields(const st_point_fields *fields, st_point *ret_point)
{
    const bool *given = fields->given;
    const double *numbers = fields->numbers;
    const bool geographic = !given[ST_POINT_X] || !given[ST_POINT_Y];
    const st_point_field first = geographic ? ST_POINT_LONGITUDE : ST_POINT_X;
    const st_point_field third = geographic && !given[ST_POINT_Z] ? ST_POINT_HEIGHT : ST_POINT_Z;
    const st_point_field system = given[ST_POINT_CRS] ? ST_POINT_CRS : ST_POINT_SRID;
    if (!given[first] || !given[first + 1])
        return "a point needs either x and y, or longitude and latitude";
    if (given[ST_POINT_CRS] && given[ST_POINT_SRID])
        return "a point takes either a crs or an srid, not both";
    const st_crs *crs = given[system] ? find_crs(numbers[system]) : &systems[2 * geographic + given[third]];
    if (crs && geographic && !crs->geographic)
        return "a Cartesian point has x and y, not longitude and latitude";
    return make_point(crs, (const double[]){numbers[first], numbers[first + 1], numbers[third]}, given[third] ? 3 : 2,
                      ret_point);
}

const char *st_point_parse_any(const char *text, size_t length, st_point_fields defaults, st_point *ret_point)
{
    cursor rest = {text, text + length};
    skip_spaces(&rest);
    const bool is_call = accept_word(&rest, "point(");
    if (!accept_word(&rest, "{"))
        return is_call ? INVALID_TEXT : st_point_parse(rest.at, (size_t)(rest.end - rest.at), ret_point);
    const char *problem = take_fields(&rest, &defaults);
    if (!problem && (!accept_word(&rest, "}") || accept_word(&rest, ")") != is_call || rest.at < rest.end))
        problem = INVALID_TEXT;
    return problem ? problem : st_point_from_fields(&defaults, ret_point);
}
