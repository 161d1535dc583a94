/*
 * Values of Arrow into the columns of a type.
 *
 * Numbers come from any kind of number. Integers and floats are rounded to a float column as text is; nothing else is
 * ever rounded, decimals included. Dates also become timestamps (their midnight), and timestamps dates (midnights only).
 * Lists come item by item. arrow.bool8 also becomes bool; arrow.uuid and decimals also string. Text is read as a quoted
 * CSV field is, whatever the column's type. Everything else is refused for the whole column, before a row is read.
 */
#ifndef WORKER_INGEST_ARROW_VALUE_H
#define WORKER_INGEST_ARROW_VALUE_H

#include "store/arrow/array.h"
#include "worker/ingest/rows_build.h"

#define WK_ARROW_VALUE_BYTES 8u /* what a value counts for in a batch, beside its text */

/* Can values of this field go into a column of this type? */
bool wk_arrow_fits(const st_arrow_field *field, st_type type);
/* Are the values of this field, byte for byte, those of a column of this type? */
bool wk_arrow_is_native(const st_arrow_field *field, st_type type);
/* The type that holds every value of a readable field; a json column is a string to it. */
st_type wk_arrow_type(const st_arrow_field *field);
/* A value as one of a type that its field fits; as st_datum_parse. Without a style, texts pass unchecked. */
sluice_status wk_arrow_datum(st_type type, const st_text_style *style, const st_arrow_value *value, st_datum_room *room,
                             st_datum *ret_datum, sluice_error *err);
/* Appends a value, or sets the fault (code and text). *bytes grows by what it takes. */
sluice_status wk_arrow_put(wk_rows *rows, const wk_target *target, const st_arrow_value *value, uint64_t *bytes,
                           wk_fault *fault, sluice_error *err);
/* A value as text, appended to `buffer`; nothing for null. */
sluice_status wk_arrow_text(const st_arrow_value *value, pf_buffer *buffer, sluice_error *err);

#endif
