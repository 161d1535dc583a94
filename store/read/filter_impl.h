/*
 * A filter: filter_build.c builds it, filter_apply.c evaluates it, and selection.c finds its lookups.
 *
 * The root is an ANY. The children of an ANY are ALLs, and those of an ALL are comparisons and ANYs. Only the root may have
 * no children, and then no row passes.
 */
#ifndef STORE_READ_FILTER_IMPL_H
#define STORE_READ_FILTER_IMPL_H

#include "platform/arena.h"
#include "platform/array.h"
#include "store/read/filter_build.h"

typedef struct filter_node {
    filter_kind kind;
    uint32_t column;
    st_type type;     /* of the values */
    st_datum *values; /* EQUAL: any number, ascending and not NaN. `!= null`: none. Otherwise one. */
    size_t count;
    bool null; /* a null passes; only in EQUAL */
    struct filter_node *first, *last, *next;
} filter_node;

struct st_filter {
    pf_arena arena; /* holds the nodes and their values */
    filter_node *root;
    PF_ARRAY(st_datum) pushed;
};

#endif
