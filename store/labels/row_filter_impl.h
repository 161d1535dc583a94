/*
 * The parsed filter of a sync, which row_filter.c builds and row_filter_decide.c applies.
 *
 * The `column` of a comparison is the number of an *operand*. The first operands are the type's columns, and each reading by
 * kinds or by value adds its own.
 */
#ifndef STORE_LABELS_ROW_FILTER_IMPL_H
#define STORE_LABELS_ROW_FILTER_IMPL_H

#include "store/labels/row_filter.h"
#include "store/read/filter_impl.h"
#include "store/schema/row_properties.h"

typedef enum operand_role {
    OPERAND_COLUMN,
    OPERAND_PROPERTY, /* a value of another kind meets only `!= null` */
    OPERAND_FACET,    /* a value of another kind is null (store/read/filter.c) */
    OPERAND_OUTSIDE   /* the comparison holds for the rows outside `scope` */
} operand_role;

typedef struct operand {
    operand_role role;
    char *name;
    st_type type;
    st_scope scope;
} operand;

typedef struct row_layout { /* the context of a filter */
    st_properties view;     /* of no row */
    filter_node *root;      /* the filter's own root is empty, since st_filter_mark knows only columns */
    operand *operands;
    bool has_only_columns; /* every operand is a column, so only `_extra` needs a test of single rows */
    bool has_points;       /* the schema does */
    const char **members;
    size_t member_count;
} row_layout;

static inline bool is_bound(filter_kind kind)
{
    return kind >= FILTER_LESS && kind <= FILTER_GREATER_EQUAL;
}

#endif
