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
#include "store/read/memos.h"

typedef struct filter_node {
    filter_kind kind;
    uint32_t column;
    st_type type;     /* of the values */
    st_datum *values; /* EQUAL: any number, ascending and not NaN. `!= null`: none. Otherwise one. */
    size_t count;
    bool null;          /* a null passes; only in EQUAL */
    const char *member; /* NULL, or tested instead of the column (store/labels/row_filter.h) */
    struct filter_node *first, *last, *next;
} filter_node;

struct st_filter {
    pf_arena arena; /* holds the nodes and their values */
    filter_node *root;
    PF_ARRAY(st_datum) pushed;
    /* With `decide`, a selector calls that instead of st_filter_apply, and the nodes only narrow the search: a row that
     * passes meets them, or is among `unindexed`. Several threads may call it at once. */
    sluice_status (*decide)(const void *context, const st_column *const *columns, uint64_t first, uint64_t rows,
                            uint8_t *keep, sluice_error *err);
    const void *context;
    bool *reads; /* for each of the layout's `width` columns: does `decide` need it? */
    uint32_t width;
    st_row_places unindexed; /* ascending */
};

/* One comparison for one value of this type, which is null without bytes. */
bool st_filter_value_meets(const filter_node *node, st_type type, st_datum value);

/* Lets `=`, `!=` and `in` take names for the numbers in a column. `find` may set *named, and then appends the number's
 * text, or nothing if the name has none. */
typedef struct st_filter_names {
    sluice_status (*find)(void *context, uint32_t column, st_datum name, bool *named, pf_buffer *number,
                          sluice_error *err);
    void *context;
    bool exact; /* among numbers and strings, a parameter or a quoted text equals only its own kind */
    /* NULL, or takes a name that no column has: it replaces the specs by a longer list, which has that name. */
    sluice_status (*add_column)(void *context, const char *name, const st_column_spec **specs, uint32_t *count,
                                sluice_error *err);
} st_filter_names;
sluice_status st_filter_parse_named(const char *text, const char *parameters, const st_column_spec *specs,
                                    uint32_t count, st_filter_names names, st_filter **ret_filter, sluice_error *err);

#endif
