/*
 * The properties of one row, by name. A value lies in the column with that name, or else in a member of `_extra` (extra.h).
 * Code that decides about a property, such as whether a sync keeps it or which labels have it, reads rows through this.
 *
 * Call st_properties_of once for a type, st_properties_read for each row, and st_properties_free at the end. Before the first row,
 * the view describes the type alone: it finds columns, but no members and no values.
 */
#ifndef STORE_SCHEMA_ROW_PROPERTIES_H
#define STORE_SCHEMA_ROW_PROPERTIES_H

#include "store/schema/extra.h"

typedef struct st_properties { /* read-only */
    const st_type_def *type;
    int extra_column, label_column; /* in the type's layout, or -1 */
    const st_column *columns;       /* borrowed; NULL: there is no row */
    uint64_t row;
    st_extra extra;
} st_properties;

/* Where a row has the value of one name. It is valid until the next row is read. */
typedef struct st_named {
    const char *name; /* zero-terminated, but the name of a member may also contain a zero */
    size_t length;
    int column;            /* in the type's layout; -1: the type has none with this name */
    const st_node *member; /* NULL: the row has none. A staged row may have a null one */
} st_named;

st_properties st_properties_of(const st_type_def *type);
/* Does the view read this column for every row? The others need to be valid only if their values are asked for. */
bool st_properties_needs(const st_properties *view, uint32_t column);
/* False if the row has no members. It parses nothing. `columns` is in the type's layout. */
bool st_properties_may_spill(const st_properties *view, const st_column *columns, uint64_t row);
sluice_status st_properties_read(st_properties *view, const st_column *columns, uint64_t row, sluice_error *err);
void st_properties_free(st_properties *view); /* safe on a zeroed one */

st_named st_properties_find(const st_properties *view, const char *name);  /* borrows the name */
st_named st_properties_column(const st_properties *view, uint32_t column); /* not of an endpoint */
/* `_extra` itself, which holds properties and is none. Its `column` is -1 if the type has no such column. */
st_named st_properties_holder(const st_properties *view);
/* For the name of a member, which may be another row's. */
st_named st_properties_member(const st_properties *view, const st_node *member);

/* The definition of its column, or NULL. */
const st_property *st_named_definition(const st_properties *view, const st_named *property);
/* Is its value that of the column? Otherwise it is st_named_member. */
bool st_named_in_column(const st_properties *view, const st_named *property);
/* The member, unless it is null. */
static inline const st_node *st_named_member(const st_named *property)
{
    return property->member && property->member->kind != ST_NODE_NULL ? property->member : NULL;
}

/* Steps through the properties that have a value, without the hidden ones. `property` starts zeroed. It reads all columns. */
bool st_properties_next(const st_properties *view, st_named *property);
/* The row's cell of `_labels` or `_label`, as st_scope_has_row takes it. */
st_datum st_properties_labels(const st_properties *view);

/* A member's new name: NULL drops it, and its own `name` keeps it. */
typedef const char *st_rename_fn(const void *context, const st_named *property);
/* Appends the row's cell of `_extra` with renamed members. The caller sees to it that values get different names. */
sluice_status st_properties_append_renamed(const st_properties *view, st_rename_fn *name_of, const void *context,
                                           st_column_builder *builder, sluice_error *err);

#endif
