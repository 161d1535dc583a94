/*
 * The types and formats of columns that are given outside their headings: by --type, or by the record of an import.
 *
 * An *item* is TYPE.COLUMN=KIND, where KIND is what follows the colon of a heading, such as `string` or `date{format:%d.%m.%Y}`.
 * In the record, TYPE may be empty for any type, and a format that import has found has only its options, as in `{decimal:comma}`,
 * or `{}` for the standard one.
 * The first of these applies to a column:
 *
 *   1. an item of --type
 *   2. an item of the record that has a type
 *   3. the column's own heading
 *   4. --date-format or --decimal-comma
 *   5. a format that was found
 */
#ifndef WORKER_INGEST_COLUMN_TYPES_H
#define WORKER_INGEST_COLUMN_TYPES_H

#include "worker/ingest/format.h"

#define WK_KIND_MAX 200u /* bytes */

typedef struct wk_column_type { /* zero: there is none */
    wk_name item;
    char heading[WK_KIND_MAX + 2]; /* a colon and its KIND */
    bool is_stated;                /* by --type */
    bool is_found;                 /* it has only options */
} wk_column_type;

bool wk_is_type_item(const char *item);                            /* as --type takes it */
const char *wk_drop_item_type(const char *item, const char *type); /* from its dot on; NULL if it has another type */
/* Among items with line feeds between them, which may be NULL. `type` may also be written as a label. */
wk_column_type wk_find_type_item(const char *items, const char *type, const char *column);
/* By the order above, but for the column's own heading. */
wk_column_type wk_find_column_type(const wk_dialect *dialect, const char *type, const char *column);
bool wk_states_text(const wk_column_type *given); /* without options, so that no text is null */
/* May a column that is stated to have the first type fill a property of the second? */
bool wk_stated_type_fits(st_type stated, st_type stored);

/* For a value that does not fit its target. Fails if it contradicts a format that was found, and so shows that the rows which do fit
 * are misread. Skipping it would hide that. */
sluice_status wk_check_found_format(const wk_target *target, st_type type, wk_name value, sluice_error *err);

sluice_status wk_begins_with_quote(const wk_input *input, bool *ret_begins, sluice_error *err); /* of CSV */
/* Do the first rows of this CSV, of `count` columns, have quotes around every field? Such a file cannot write a bare null. */
sluice_status wk_quotes_every_field(const wk_input *input, uint32_t count, bool *ret_quotes, sluice_error *err);

/* For the members of JSON, to which no format that was found applies. Sets the fault if an item does not fit its property. */
void wk_apply_stated_types(const wk_dialect *dialect, const wk_columns *columns, wk_mapping *mapping, wk_fault *fault);
/* Applies the items to the mapping of a load of CSV. Sets the fault if one does not fit its property, or if the first rows leave
 * open whether a point separates thousands. */
sluice_status wk_apply_column_types(const wk_input *input, wk_columns *columns, wk_fault *fault, sluice_error *err);

#endif
