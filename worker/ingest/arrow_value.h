/*
 * Values of Arrow into the columns of a type, for the conversions that arrow_rules.h allows.
 *
 * Integers and floats are rounded to a float column as text is; nothing else is ever rounded, decimals included. Dates
 * also become timestamps (their midnight), and timestamps dates (midnights only). Lists come item by item. In JSON,
 * structs and maps are objects, and a value that JSON lacks is a string of its text form.
 */
#ifndef WORKER_INGEST_ARROW_VALUE_H
#define WORKER_INGEST_ARROW_VALUE_H

#include "worker/ingest/arrow_rules.h"
#include "worker/ingest/rows_build.h"

#define WK_ARROW_VALUE_BYTES 8u /* what a value counts for in a batch, beside its text */

/* Are the values of this field, byte for byte, those of a column of this type? */
bool wk_arrow_is_native(const st_arrow_field *field, st_type type);
/* A value as one of a type that its field fits; as st_datum_parse. Without a style, texts pass unchecked. */
sluice_status wk_arrow_datum(st_type type, const st_text_style *style, const st_arrow_value *value, st_datum_room *room,
                             st_datum *ret_datum, sluice_error *err);
/* Appends a value, or sets the fault (code and text). *bytes grows by what it takes. */
sluice_status wk_arrow_put(wk_rows *rows, const wk_target *target, const st_arrow_value *value, uint64_t *bytes,
                           wk_fault *fault, sluice_error *err);
/* A value as text, appended to `buffer`; nothing for null, JSON for a nested value. */
sluice_status wk_arrow_text(const st_arrow_value *value, pf_buffer *buffer, sluice_error *err);

#endif
