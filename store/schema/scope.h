/*
 * A scope: the nodes or relationships that a rule or a reader means, whichever types hold them.
 */
#ifndef STORE_SCHEMA_SCOPE_H
#define STORE_SCHEMA_SCOPE_H

#include "store/schema/labels.h"

typedef struct st_scope { /* it borrows its texts */
    bool edges;
    bool any; /* one of the labels is enough; otherwise an element needs them all */
    uint32_t count;
    const char *const *labels;
    const char *type; /* if set, the scope is all rows of the type with this name, and the labels are only shown */
} st_scope;

typedef enum st_extent { ST_NO_ROWS, ST_SOME_ROWS, ST_ALL_ROWS } st_extent;

/* As far as the schema shows. ST_SOME_ROWS: st_scope_has_row decides. */
st_extent st_scope_extent(const st_scope *scope, const st_type_def *type);
/* The position in the type's layout of `_labels` or `_label`, or -1. */
int st_label_column(const st_type_def *type);
/* May a row have other labels, or another relationship type, than its type? */
static inline bool st_type_stores_labels(const st_type_def *type)
{
    return st_label_column(type) >= 0;
}
/* For a type with ST_SOME_ROWS. `cell` is the row's value in that column; without bytes, it is null. */
bool st_scope_has_row(const st_scope *scope, const st_type_def *type, st_datum cell);

#endif
