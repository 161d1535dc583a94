/*
 * Filters of rows (`--where`; docs/guides/reading.md).
 *
 *   filter      all { "or" all }
 *   all         term { "and" term }
 *   term        "(" filter ")" | column operator value | column "in" ( "(" [ value { "," value } ] ")" | $name )
 *   operator    = != < <= > >= starts_with contains
 *
 * A column is in double quotes when it has blanks or operator signs. A value is $name, or its text as in CSV, bare or in
 * single quotes (doubled inside). A bare value ends before `and` or `or`, and within parentheses at an unmatched ")".
 * It is refused if it looks like a column, a parameter, a call or None.
 * null (bare, in any case) compares only by =, != and in; a
 * null meets no other comparison. NaN meets none but !=. Nested types compare only by =, != and in.
 *
 * A parsed filter never changes, so threads may share it.
 */
#ifndef STORE_READ_FILTER_H
#define STORE_READ_FILTER_H

#include "store/read/snapshot.h"
#include "store/state/layout.h"

#define ST_FILTER_COMPARISONS_MAX 256u
#define ST_FILTER_DEPTH_MAX       16u
#define ST_FILTER_VALUES_MAX      1000000u /* of one `in` */

typedef struct st_filter st_filter;

/* Columns are numbered as in `specs`. USAGE when it is not understood or names no column. */
sluice_status st_filter_parse(const char *text, const st_column_spec *specs, uint32_t count, st_filter **ret_filter,
                              sluice_error *err);
/* The same with the values of $name, as the text of a JSON object (NULL: none). The filter keeps no pointer into it. */
sluice_status st_filter_parse_with(const char *text, const char *parameters, const st_column_spec *specs,
                                   uint32_t count, st_filter **ret_filter, sluice_error *err);
/* Does $name occur in the text, even within quotes? For callers that have more parameters than they want to pass. */
bool st_filter_mentions(const char *text, const char *name, size_t length);
void st_filter_free(st_filter *filter); /* NULL allowed */
/* Sets needed[i] for every column that it looks at. */
void st_filter_mark(const st_filter *filter, bool *needed);
/* `columns[i]` is column i of specs, in its type or one that widens to it; NULL when it is not needed. */
bool st_filter_meets(const st_filter *filter, const st_column *const *columns, uint64_t row);
/* The same for the first `rows` rows at once: sets keep[row], which is 0 or 1, to 0 where the row fails. */
void st_filter_apply(const st_filter *filter, const st_column *const *columns, uint64_t rows, uint8_t *keep);

#endif
