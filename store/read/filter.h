/*
 * Filters of rows (`--where`): comparisons joined by `and`.
 *
 *   age >= 18 and name != 'O''Brien' and email = null
 *
 * A name is a column (in double quotes when it has blanks or operator signs); operators = != < <= > >=; a literal is
 * the value's text as in CSV, bare or in single quotes (doubled inside). null (in any case of letters, and bare)
 * compares only by = and !=; a null value meets no other comparison. NaN meets none but !=. A bare literal in double
 * quotes, or with the word `or` in it, is refused: it is meant otherwise.
 * Nested types compare by = and != only; `tags contains 'a'` looks for an item.
 */
#ifndef STORE_READ_FILTER_H
#define STORE_READ_FILTER_H

#include "store/read/snapshot.h"
#include "store/state/layout.h"

typedef struct st_filter st_filter;

/* Columns are numbered as in `specs`. USAGE when it is not understood or names no column. */
sluice_status st_filter_parse(const char *text, const st_column_spec *specs, uint32_t count, st_filter **ret_filter,
                              sluice_error *err);
/* The same with the values of $name, as the text of a JSON object (NULL: none). The filter keeps no pointer into it. */
sluice_status st_filter_parse_with(const char *text, const char *parameters, const st_column_spec *specs,
                                   uint32_t count, st_filter **ret_filter, sluice_error *err);
void st_filter_free(st_filter *filter); /* NULL allowed */
/* Sets needed[i] for every column that it looks at. */
void st_filter_mark(const st_filter *filter, bool *needed);
/* `columns[i]` is column i of specs, or NULL when it is not needed. */
bool st_filter_meets(const st_filter *filter, const st_column *const *columns, uint64_t row);
/* The same for the first `rows` rows at once: sets keep[row], which is 0 or 1, to 0 where the row fails. */
void st_filter_apply(const st_filter *filter, const st_column *const *columns, uint64_t rows, uint8_t *keep);

typedef struct st_filter_key { /* values, in row 0, that a run can look up; borrowed from the filter */
    st_run_use use;
    uint32_t unique, count;
    st_column values[ST_RUN_COLUMNS_MAX];
} st_filter_key;
/* Does the filter, parsed for this type's layout, demand equality on all columns of one of its runs? */
bool st_filter_find_key(const st_filter *filter, const st_type_def *type, st_filter_key *ret_key);

#endif
