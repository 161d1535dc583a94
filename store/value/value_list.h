/*
 * Lists and vectors in the table of type operations. Internal to store/value.
 *
 * They are written as JSON arrays. Reading also takes what other programs put into a CSV cell:
 *   [a, b]       bare items, trimmed; bare null, NULL and None are null
 *   ['a', 'b']   Python: also sets, tuples, True, nan, and NumPy's scalars such as np.float64(0.5)
 *   {a,"b c"}    PostgreSQL, with t and f for bools
 *   ['a' 'b']    NumPy, also inside array(...): no commas, and then strings must have quotes
 *   a;b          only with a separator in the column's style: items are taken as they are
 */
#ifndef STORE_VALUE_VALUE_LIST_H
#define STORE_VALUE_VALUE_LIST_H

#include "store/value/value.h"

sluice_status st_items_parse(st_type type, st_text_style style, const char *text, size_t length, pf_buffer *packed,
                             sluice_error *err);
sluice_status st_items_text(st_type type, st_datum value, pf_buffer *buffer, sluice_error *err);
int st_items_compare(st_type type, st_datum a, st_datum b);

#endif
