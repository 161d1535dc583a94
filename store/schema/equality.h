/*
 * Canonical bytes of property values, wherever they are stored: in a column of any type, or spilled (extra.h).
 *
 * Two values have the same bytes exactly if openCypher's DISTINCT takes them for one. So 3 equals 3.0 and not "3", NaN
 * equals NaN as in a unique tuple, and datetimes are equal if their instants and zones are; a timestamp is in UTC.
 * Maps, which only a json column holds, are compared as text. The bytes of several values, one after another, are those of their tuple. Change sets store hashes of them.
 */
#ifndef STORE_SCHEMA_EQUALITY_H
#define STORE_SCHEMA_EQUALITY_H

#include "store/value/value.h"

/* These append one value, which may be null. JSON is tagged, like a spilled value. With `has_points`, $point is a tag too
 * (points.h), so all spellings of a point are equal. A column never holds a point. A NULL node is null. */
sluice_status st_canonical_null(pf_buffer *bytes, sluice_error *err);
sluice_status st_canonical_datum(st_type type, st_datum value, pf_buffer *bytes, sluice_error *err);
sluice_status st_canonical_node(const st_node *node, bool has_points, pf_buffer *bytes, sluice_error *err);
sluice_status st_canonical_json(const char *json, size_t length, bool has_points, pf_buffer *bytes, sluice_error *err);
/* For a value of an input, which need not be destined for a column. */
sluice_status st_canonical_input(st_type type, st_datum value, bool has_points, pf_buffer *bytes, sluice_error *err);

static inline st_datum st_bytes_of(const pf_buffer *bytes)
{
    return (st_datum){bytes->data, bytes->length};
}

/* Takes the first value off a tuple that is not empty. */
st_datum st_canonical_next(st_datum *tuple);
bool st_canonical_has_null(st_datum tuple);
bool st_canonical_equal(st_datum a, st_datum b);
/* Of one value: a number below 16 for its kind, and its text without that. So 7 and "7" differ only in the first. */
unsigned st_canonical_kind(st_datum value);
st_datum st_canonical_content(st_datum value);
bool st_canonical_is_string(unsigned kind);
bool st_canonical_is_number(unsigned kind);
uint64_t st_canonical_hash(st_datum tuple);
/* The equal value of a column of this type, which points into `value` or `room`; null if the type has none. */
sluice_status st_canonical_to_datum(st_datum value, st_type type, st_datum_room *room, st_datum *ret_datum,
                                    sluice_error *err);
/* The same as a declared column takes it: it may round a float, or drop a zone. */
sluice_status st_canonical_convert(st_datum value, st_type type, st_datum_room *room, st_datum *ret_datum,
                                   sluice_error *err);
/* Appends one value as JSON. Without tags, a date is a string. */
sluice_status st_canonical_to_json(st_datum value, bool tagged, pf_buffer *json, sluice_error *err);

#endif
