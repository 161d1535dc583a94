/*
 * Exact conversion of values between property types, and whether stored rows need it.
 *
 * A value converts as it would through an export and a load, by its text, but only if nothing is lost: no digit is
 * rounded away, the float32 7.1 stays 7.1, a timestamp keeps its time of day, and a string that becomes a number has no leading zero. The one
 * exception is a vector, which has no wider type: its items are rounded to float32, as in a load.
 */
#ifndef STORE_SCHEMA_CONVERT_H
#define STORE_SCHEMA_CONVERT_H

#include "store/schema/schema.h"
#include "store/value/value.h"

typedef struct st_converter { /* scratch memory; zero it first */
    st_datum_room room;
    pf_buffer text, back, items;
} st_converter;
void st_converter_free(st_converter *converter);

/* `value` is not null. *ret_value is valid until the converter's next use, and null if the value does not convert. */
sluice_status st_datum_convert(st_converter *converter, st_type from, st_datum value, st_type to, st_datum *ret_value,
                               sluice_error *err);

/* These compare one table in two accepted schemas, or in a schema and its successor (evolve.h). */

/* Do the same columns, with the same types, identify a row? For edges, this includes the keys of their nodes. */
bool st_type_same_key(const st_schema *a, const st_type_def *one, const st_schema *b, const st_type_def *two);
/* Can `wanted` use the fragments and runs that were written under `stored`? */
bool st_type_keeps_files(const st_schema *a, const st_type_def *stored, const st_schema *b, const st_type_def *wanted);

#endif
