/*
 * Constants of a schema (st_value): defaults, bounds, members of an enumeration. Made from text or JSON, compared,
 * written.
 */
#ifndef STORE_SCHEMA_CONSTANT_H
#define STORE_SCHEMA_CONSTANT_H

#include "store/schema/schema.h"
#include "store/value/scalar.h"
#include "store/value/value.h"

/* A value of `type` from its text, or from a JSON value that the type accepts. Errors as st_datum_parse. */
sluice_status st_constant_read(st_type type, const char *text, size_t length, st_value *ret_value, sluice_error *err);
sluice_status st_constant_from_node(st_type type, const st_node *node, st_value *ret_value, sluice_error *err);
/* Borrows the datum's bytes: not to be freed. */
st_value st_constant_view(st_type type, st_datum datum);
/* What min_length and max_length count: code points, bytes or items. */
uint64_t st_constant_length(const st_value *value);
sluice_status st_constant_json(const st_value *value, pf_buffer *buffer, sluice_error *err);
/* Its text, as st_constant_read takes it. Not for null. */
sluice_status st_constant_write(const st_value *value, pf_buffer *buffer, sluice_error *err);
/* -1, 0, 1; both present, not null, of one type; floats in IEEE order with NaN equal to itself and above all. */
int st_constant_compare(const st_value *a, const st_value *b);
void st_constant_free(st_value *value); /* its insides; safe on a zeroed one */

#endif
