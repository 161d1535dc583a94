/*
 * Families: sets of types whose values can share a column. Numbers are one family, and lists and vectors of numbers
 * another. Every other type is a family by itself. A spilled value (extra.h) has the type that its JSON shows.
 */
#ifndef STORE_SCHEMA_FAMILIES_H
#define STORE_SCHEMA_FAMILIES_H

#include "store/schema/convert.h"

#define ST_ANY_LIST ST_LIST_OF(ST_JSON) /* of a list without a value; every list type holds it */

typedef struct st_typed {
    st_type type;
    st_datum datum;
} st_typed;

st_type st_family_of(st_type type); /* one type stands for each: float64 for numbers */

/* The results of these two point into their input or `scratch`. */

/* A datetime is its instant. Other temporal values that no type holds are strings. So are points, if the member's
 * schema has points (points.h); otherwise their tag is a map. */
sluice_status st_member_value(st_converter *scratch, const st_node *member, bool has_points, st_typed *ret_value,
                              sluice_error *err);
/* Null unless `to` is json or of the value's family. It must then be one that a tally of the value has chosen. */
sluice_status st_family_cast(st_converter *scratch, st_typed value, st_type to, st_datum *ret_datum, sluice_error *err);
/* Appends the member as JSON without tags. */
sluice_status st_member_json(const st_node *member, bool has_points, pf_buffer *json, sluice_error *err);
/* Replaces a JSON string by its text, and leaves any other JSON value as it is. */
void st_json_unquote(pf_buffer *json);

typedef struct st_tally { /* chooses the type for values of one family; start with the first value's `type` alone */
    st_type type;
    bool varies;  /* several types have occurred */
    bool large;   /* a number may have more digits than float64 */
    bool inexact; /* no type holds them all */
    uint8_t integer_digits, scale;
} st_tally;

void st_tally_add(st_tally *tally, st_typed value); /* of a null, only the type counts */
/* If so after the last value, pass all of them to st_tally_measure too. */
bool st_tally_needs_digits(const st_tally *tally);
sluice_status st_tally_measure(st_tally *tally, st_typed value, pf_buffer *scratch, sluice_error *err);
st_type st_tally_type(const st_tally *tally); /* it rounds only if the tally is inexact */

#endif
