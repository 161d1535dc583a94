/*
 * A parsed filter: filter.c builds it, filter_apply.c evaluates it, and selection.c finds its lookups.
 *
 * The root is an ANY. The children of an ANY are ALLs, and those of an ALL are comparisons and ANYs.
 */
#ifndef STORE_READ_FILTER_IMPL_H
#define STORE_READ_FILTER_IMPL_H

#include "platform/arena.h"
#include "store/read/filter.h"

typedef enum filter_kind {
    FILTER_EQUAL, /* to one of the values */
    FILTER_NOT_EQUAL,
    FILTER_LESS,
    FILTER_LESS_EQUAL,
    FILTER_GREATER,
    FILTER_GREATER_EQUAL,
    FILTER_STARTS_WITH,
    FILTER_CONTAINS,
    FILTER_ALL,
    FILTER_ANY
} filter_kind;

typedef struct filter_node {
    filter_kind kind;
    uint32_t column;
    st_type type;     /* of the values */
    st_datum *values; /* EQUAL: any number, ascending and not NaN. `!= null`: none. Otherwise one. */
    size_t count;
    bool null; /* a null passes; only in EQUAL */
    struct filter_node *first, *next;
} filter_node;

struct st_filter {
    pf_arena arena; /* holds the nodes and their values */
    filter_node *root;
};

#endif
