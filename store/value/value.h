/*
 * Operations on values: parsing, text, JSON and order. One table (value_types.c) defines them for every type, and
 * loads, mutations, keys, filters, schema constants and output all go through it.
 *
 * A value's text parses back to the same value. Its JSON is that text: bare for bool, integers, finite floats and the
 * nested types, quoted otherwise (decimals too, which most JSON readers would round).
 */
#ifndef STORE_VALUE_VALUE_H
#define STORE_VALUE_VALUE_H

#include "store/arrow/column.h"
#include "store/format/tree.h"

/* Limits of one json value. The depth leaves room for the records and results that contain it. */
#define ST_JSON_VALUE_DEPTH 24
#define ST_JSON_VALUE_NODES 1000000u

/* How one column of an input writes its values. All zero: the default. */
typedef struct st_text_style {
    char separator; /* lists have no brackets or quotes, and this between their items */
    int16_t zone;   /* of timestamps without an offset (st_parse_timestamp_in) */
} st_text_style;

/* Holds the bytes of a parsed value. Zero `buffer` first and free it afterwards; it may be reused in between. */
typedef struct st_datum_room {
    alignas(16) uint8_t fixed[16];
    pf_buffer buffer;
} st_datum_room;

/* ---- types ---- */

bool st_type_is_number(st_type type);
/* May a JSON value of this kind, not null, stand for the type? A string always may: it holds the value's text. */
bool st_type_accepts(st_type type, st_node_kind kind);
const char *st_type_hint(st_type type); /* how to write a value; may be NULL */

/* ---- single values; not of structs ---- */

/* The result points into `text` or `room`; it is null only for the json text `null`. CONSTRAINT_TYPE shows the value and
 * the cause, and the caller adds the place. */
sluice_status st_datum_parse(st_type type, st_text_style style, const char *text, size_t length, st_datum_room *room,
                             st_datum *ret_value, sluice_error *err);
/* The same from a JSON value that the type accepts. */
sluice_status st_datum_from_node(st_type type, const st_node *node, st_datum_room *room, st_datum *ret_value,
                                 sluice_error *err);
sluice_status st_datum_text(st_type type, st_datum value, pf_buffer *buffer, sluice_error *err); /* not of null */
sluice_status st_datum_json(st_type type, st_datum value, pf_buffer *buffer, sluice_error *err);
/* -1, 0, 1, or ST_UNORDERED for NaN. Numbers by size, lists item by item, the rest by bytes; null is last. */
#define ST_UNORDERED 2
int st_datum_compare(st_type type, st_datum a, st_datum b);

/* ---- values in columns; a struct is a JSON array of its members ---- */

/* Appends the value of a text in the default style. */
sluice_status st_value_parse(const st_column_spec *spec, const char *text, size_t length, st_column_builder *builder,
                             sluice_error *err);
sluice_status st_value_text(const st_column *column, uint64_t row, pf_buffer *buffer, sluice_error *err); /* not null */
sluice_status st_value_json(const st_column *column, uint64_t row, pf_buffer *buffer, sluice_error *err);
/* False when the two have no order. */
bool st_value_compare(const st_column *a, uint64_t row_a, const st_column *b, uint64_t row_b, int *ret_order);

#endif
