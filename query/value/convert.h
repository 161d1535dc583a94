/*
 * Values from and to columns and JSON. Results are in cx->arena, and may borrow a column's bytes.
 *
 *   column type            value
 *   integers, row id       integer; a uint64 above INT64_MAX is refused
 *   float32, float64       float; a float32 reads as the float of its shortest text, so 0.1 stays 0.1
 *   decimal                integer at scale 0, else float, else integer; refused unless one converts back to the same decimal
 *   date, timestamp        date, zoneless datetime (temporal.h)
 *   list, vector, json     list; any JSON value
 *   bool, string, bytes    boolean, string, byte array
 *
 * Tagged JSON holds every value exactly. It is plain JSON in which a float always has a fraction or an exponent, and an
 * object with one member named by a tag stands for another kind:
 *   {"$date":"2020-01-31"}, likewise $time, $localtime, $datetime, $localdatetime and $duration, in ISO 8601
 *   {"$point":"SRID=4326;POINT(12.5 55.7)"}; a map if the content is no valid point, and in the styles without points
 *   {"$float":"NaN"}, "Infinity" or "-Infinity"; {"$bytes":"base64"}; {"$map":{...}} for a map that looks like a tag
 *   {"$node":{"id":"","labels":[],"properties":{}}}                                   these three in results only
 *   {"$relationship":{"id":"","type":"","start":"","end":"","properties":{}}}
 *   {"$path":[node, relationship, node, ...]}
 */
#ifndef QUERY_VALUE_CONVERT_H
#define QUERY_VALUE_CONVERT_H

#include "query/value/value.h"
#include "store/value/value.h"

sluice_status qy_from_datum(qy_context *cx, st_type type, st_datum datum, qy_value *ret);
/* For output: a number that would be refused is the string of its digits. */
sluice_status qy_show_datum(qy_context *cx, st_type type, st_datum datum, qy_value *ret);

static inline sluice_status qy_from_column(qy_context *cx, const st_column *column, uint64_t row, qy_value *ret)
{
    st_datum datum = {0};
    if (!st_column_is_null(column, row))
        datum = st_column_datum(column, row);
    return qy_from_datum(cx, column->type, datum, ret);
}

typedef enum qy_fit {
    QY_FIT_NONE,    /* the type cannot hold the value; no datum */
    QY_FIT_ROUNDED, /* a float in a float32 or vector: reads back as the nearest one, as after a load */
    QY_FIT_EQUAL,   /* reads back as an equal number of the other kind (1 and 1.0), or as the same instant in UTC */
    QY_FIT_EXACT    /* reads back as the same value; null always does */
} qy_fit;
/* The datum points into `room` or at the value's bytes. A value that does not fit is no error. */
sluice_status qy_to_datum(qy_context *cx, st_type type, qy_value value, st_datum_room *room, st_datum *ret_datum,
                          qy_fit *ret_fit);
/* The type of a new column for this value. False if none holds it exactly, or for an empty list. */
bool qy_column_type(qy_value value, st_type *ret_type);
/* TypeError unless a property may have this value: null, a scalar, or a list of scalars. */
sluice_status qy_check_property(qy_context *cx, qy_value value);
bool qy_holds_datetime(qy_value value); /* local or not, at any depth */
/* Gives the zone UTC to the zoneless datetimes in a value, or to `all` of them. They keep their instants. */
sluice_status qy_move_to_utc(qy_context *cx, qy_value value, bool all, qy_value *ret);

typedef enum qy_json_style {
    QY_JSON_PLAIN, /* no tags: what a tag would hold stands alone, so a date is a string */
    QY_JSON_SHOWN, /* plain, for reading only; a number beyond 64 bits is its text */
    QY_JSON_TAGGED,
    QY_JSON_TAGGED_WITHOUT_POINTS, /* $point is the key of an ordinary map, which needs no $map */
    /* Tagged, for reading `_extra`, into which a load can put any object. The object itself and a tag with invalid
     * content are maps, and a number beyond 64 bits is its text. */
    QY_JSON_EXTRA,
    QY_JSON_EXTRA_WITHOUT_POINTS /* under a schema that has none (store/schema/points.h) */
} qy_json_style;
sluice_status qy_to_json(qy_context *cx, qy_value value, qy_json_style style, pf_buffer *buffer);
sluice_status qy_from_json(qy_context *cx, const char *text, size_t length, qy_json_style style, qy_value *ret);

/* Writes null, a boolean, a number, a point or a temporal value, unterminated, and returns the length. */
#define QY_SCALAR_TEXT 160
size_t qy_format_scalar(qy_value value, char text[QY_SCALAR_TEXT]);
/* A node's list of labels or a relationship's type, and the properties as qy_show_datum reads them.
 * A deleted one has no labels or properties. */
sluice_status qy_entity_contents(qy_context *cx, qy_value entity, qy_value *ret_names, qy_value *ret_properties);
/* As toString() does, for numbers, booleans, strings, points and temporal values. */
sluice_status qy_to_string(qy_context *cx, qy_value value, qy_value *ret);
/* In the language's notation, for people: 'a', [1, 2], (:Person {name: 'Ann'}), <(:A)-[:T]->(:B)>. */
sluice_status qy_to_literal(qy_context *cx, qy_value value, pf_buffer *buffer);

#endif
