/*
 * Values of Arrow into the columns of a type, for the conversions that arrow_rules.h allows.
 *
 * Integers and floats are rounded to a float column as text is; nothing else is ever rounded, decimals included. Dates
 * also become timestamps (their midnight), and timestamps dates (midnights only). Lists come item by item. In JSON,
 * structs and maps are objects, and a value that JSON lacks is a string of its text form.
 */
#ifndef WORKER_INGEST_ARROW_VALUE_H
#define WORKER_INGEST_ARROW_VALUE_H

#include "platform/bytes.h"
#include "worker/ingest/arrow_rules.h"
#include "worker/ingest/rows_build.h"

#define WK_ARROW_VALUE_BYTES 8u /* what a value counts for in a batch, beside its text */

/* An array without nulls whose numbers need no conversion for a column, except between int32 and int64. */
typedef struct wk_native {
    const uint8_t *values; /* NULL: it is not one */
    bool narrow;           /* they have 32 bits */
} wk_native;
wk_native wk_arrow_native(const st_arrow_array *array, st_type type);

/* False: nothing is appended, and the general conversion decides. */
static inline bool wk_native_append(wk_native from, uint64_t row, st_column_builder *to)
{
    if (!from.values)
        return false;
    const union {
        int64_t i64;
        double f64;
    } value = {from.narrow ? (int32_t)pf_get_u32(from.values + 4 * row) : (int64_t)pf_get_u64(from.values + 8 * row)};
    if (to->type == ST_INT32)
        return value.i64 == (int32_t)value.i64 && st_append_i32(to, (int32_t)value.i64, NULL) == SLUICE_OK;
    return (to->type == ST_INT64 ? st_append_i64(to, value.i64, NULL) : st_append_f64(to, value.f64, NULL)) ==
           SLUICE_OK;
}
/* A value as one of a type that its field fits; as st_datum_parse. Without a style, texts pass unchecked. */
sluice_status wk_arrow_datum(st_type type, const st_text_style *style, const st_arrow_value *value, st_datum_room *room,
                             st_datum *ret_datum, sluice_error *err);
/* Appends a value, or sets the fault (code and text). *bytes grows by what it takes. */
sluice_status wk_arrow_put(wk_rows *rows, const wk_target *target, const st_arrow_value *value, uint64_t *bytes,
                           wk_fault *fault, sluice_error *err);
/* A value as text, appended to `buffer`; nothing for null, JSON for a nested value. */
sluice_status wk_arrow_text(const st_arrow_value *value, pf_buffer *buffer, sluice_error *err);

#endif
