/*
 * The members of `_extra` (labels.h), for code that sees rows as columns. A value that is such a member is *spilled*.
 *
 * A property's column and the member with its name are one value. So whatever writes the column removes the member, and
 * a property with a rule has no members, which the rule would miss.
 */
#ifndef STORE_SCHEMA_EXTRA_H
#define STORE_SCHEMA_EXTRA_H

#include "store/arrow/column.h"
#include "store/format/tree.h"
#include "store/schema/labels.h"

typedef struct st_extra { /* zeroed: no members */
    st_tree *tree;
    const st_node *first; /* the others follow by `next` */
} st_extra;

/* The position of a hidden property in the type's layout, or -1. */
int st_hidden_column(const st_type_def *type, const char *name);
/* May a row have spilled values? */
bool st_type_spills(const st_type_def *type);
/* For code that reads or writes the cell itself: its position in the layout, and among the properties. -1 if there is none. */
int st_extra_column(const st_type_def *type);
int st_extra_index(const st_type_def *type);
/* The index of the property that has a user's values of this name, so never a hidden one; or -1. */
int st_visible_property(const st_type_def *type, const char *name);
/* The hidden property with the labels of a node, or the type of a relationship. */
const char *st_label_property(bool edge);
/* Has it a column of that name, or `_extra`? */
bool st_type_may_have_property(const st_type_def *type, const char *name, size_t length);
/* Is the property required or checked? */
bool st_property_has_check(const st_property *property);
/* Is it that, or part of a declared unique tuple? */
bool st_property_has_rule(const st_type_def *type, uint32_t property);

/* The cell may be null. On success the caller frees `tree`. */
sluice_status st_extra_read(const st_column *column, uint64_t row, st_extra *ret_extra, sluice_error *err);
sluice_status st_extra_parse(st_datum json, st_extra *ret_extra, sluice_error *err); /* empty: no members */
/* The same from all columns of a type, which need not have `_extra`. */
sluice_status st_row_extra(const st_type_def *type, const st_column *columns, uint64_t row, st_extra *ret_extra,
                           sluice_error *err);
const st_node *st_extra_find(const st_extra *extra, const char *name, size_t length); /* NULL if absent */
/* The index of the property whose column has the member's name, or -1. */
int st_extra_property(const st_type_def *type, const st_node *member);
/* Steps through the names of `a`, then those that only `b` has. `pair` starts as NULLs, and gets each side's member or NULL. */
bool st_extra_next_pair(const st_extra *a, const st_extra *b, const st_node *pair[2]);
/* Does a property equal `wanted`, so that 3 equals 3.0? Its value is `cell` or, if that is null, `member`, which may be NULL. */
sluice_status st_property_equals(st_type type, st_datum cell, const st_node *member, const st_node *wanted,
                                 bool has_points, pf_buffer *scratch, bool *ret_equal, sluice_error *err);
/* Either may be NULL. */
sluice_status st_extra_same(const st_node *a, const st_node *b, bool *ret_same, sluice_error *err);

/* Adds a member to a buffer that starts empty and always holds a complete value. */
sluice_status st_extra_put(pf_buffer *json, const st_node *member, sluice_error *err);

/* Leaves each property one value in `row`, the last of the builders of a type's layout. `column` is that of `_extra`. */
sluice_status st_extra_settle(const st_type_def *type, st_column_builder *const *builders, uint32_t column,
                              uint64_t row, pf_buffer *scratch, sluice_error *err);

#endif
