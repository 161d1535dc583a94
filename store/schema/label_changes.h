/*
 * Dropping and renaming a property of a label. The steps of a schema change (evolve.h) are about columns, but a label's other
 * types may hold the same property as members of `_extra`, which no schema shows.
 *
 * A step on a column of type T *spreads* to the rows of other types that have all labels of T. In a closed schema it does not if
 * one of those types still has a column of that name: then it is meant for single types. Members of a row follow like this:
 *
 *   | the member's name                                     | the member                                             |
 *   | is that of a column of its type                       | follows that column's step                             |
 *   | is renamed by a step that spreads to the row          | is renamed, unless the new name is taken (see below)   |
 *   | is dropped by such a step, and renamed by none        | is dropped                                             |
 *   | any other                                             | stays                                                  |
 *
 * A name is taken if the row would have two values of it, or if its column has a rule or a default, and so allows no members.
 */
#ifndef STORE_SCHEMA_LABEL_CHANGES_H
#define STORE_SCHEMA_LABEL_CHANGES_H

#include "platform/array.h"
#include "store/schema/evolve.h"
#include "store/schema/row_properties.h"
#include "store/schema/scope.h"

typedef struct st_label_change { /* it borrows from both schemas */
    uint32_t step;               /* the first of the evolution that makes it */
    const st_type_def *origin;   /* of that step, in the older schema */
    const char *name, *new_name; /* the latter is NULL for a drop */
    st_scope own;                /* the labels of the origin */
    bool spreads;
} st_label_change;

typedef struct st_label_changes { /* the renames come first */
    PF_ARRAY(st_label_change) list;
} st_label_changes;

/* Fills a zeroed one. The caller frees `list.items`, also on failure. */
sluice_status st_label_changes_find(const st_schema *older, const st_schema *newer, const st_evolution *evolution,
                                    st_label_changes *changes, sluice_error *err);
/* May rows of the type have the origin's labels? */
bool st_label_change_reaches(const st_label_change *change, const st_type_def *type);
/* May rows of this older type have those labels, and the property outside any column? */
bool st_label_change_concerns(const st_label_change *change, const st_type_def *type);
/* Has the row the origin's labels? */
bool st_label_change_concerns_row(const st_label_change *change, const st_properties *row);
/* Drops or renames the column of the change's name in a type of a schema that has been parsed, but not yet accepted. It does
 * nothing if that column has a rule or an index, or if the new name is taken. */
sluice_status st_label_change_repeat(const st_label_change *change, st_type_def *type, sluice_error *err);
/* Lets a file be applied again: where the graph has already repeated one of its renames or drops, `parsed` repeats it too.
 * Only inferred columns leave a trace of their drop. */
sluice_status st_label_changes_recall(const st_schema *older, st_schema *parsed, sluice_error *err);

typedef struct st_following {        /* the members of one row after the other */
    const st_label_changes *changes; /* NULL: only the type's own steps apply */
    const st_type_def *after;
    st_properties row; /* of the older type; the caller makes and frees it */
    bool collides;     /* a rename that spreads would give the row two values of one name, so none applies */
} st_following;

sluice_status st_following_read(st_following *following, const st_column *columns, uint64_t row, sluice_error *err);
/* The change that applies to this member of the row, or NULL. */
const st_label_change *st_following_change(const st_following *following, const st_named *property);
/* An st_rename_fn over an st_following: the member's name under the newer schema. */
const char *st_following_name(const void *context, const st_named *property);

#endif
