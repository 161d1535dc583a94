/*
 * Unicode's normal forms and case mappings, from utf8proc. Any thread may call these.
 */
#ifndef STORE_INDEX_UNICODE_H
#define STORE_INDEX_UNICODE_H

#include "platform/array.h"
#include "store/arrow/column.h"
#include <utf8proc.h>

typedef PF_ARRAY(int32_t) st_points;
/* Appends a code point's decomposition. To bound the time, a combining mark moves at most `reach` places towards its
 * canonical one; *unordered is set if that is not enough. */
sluice_status st_unicode_decompose(st_points *points, uint32_t point, utf8proc_option_t options, size_t reach,
                                   bool *unordered, sluice_error *err);
sluice_status st_unicode_encode(const int32_t *points, size_t count, pf_buffer *out, sluice_error *err);

/* These take valid UTF-8, and append to `out`. */
typedef enum st_normal_form { ST_NFC, ST_NFD, ST_NFKC, ST_NFKD } st_normal_form;
sluice_status st_unicode_normalize(st_datum text, st_normal_form form, pf_buffer *out, sluice_error *err);
/* The full mappings that hold in every language, so the length may change. */
sluice_status st_unicode_change_case(st_datum text, bool upper, pf_buffer *out, sluice_error *err);

#endif
