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
    bool null; /* a null passes; only in EQUAL */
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

/* A comparison of which the parser has read only the name. */
typedef struct st_comparison {
    char *name; /* the filter owns it */
    st_filter *filter;
    filter_kind kind; /* set by a successful st_comparison_read */
    bool quoted;      /* likewise, for its last constant */
    struct st_filter_parser *parser;
    const char *start, *end; /* of its operator and constants */
} st_comparison;

/* Reads the operator and constants for specs[first], or for the facets (filter.c) from there to `end`. USAGE if they do not
 * suit. It may be called any number of times. `exact` is as in st_filter_names. */
sluice_status st_comparison_read(st_comparison *comparison, const st_column_spec *specs, uint32_t first, uint32_t end,
                                 bool exact, st_condition **ret_condition, sluice_error *err);

/* Lets `=`, `!=` and `in` take names for the numbers in a column. `find` may set *named, and then appends the number's
 * text, or nothing if the name has none. */
typedef struct st_filter_names {
    sluice_status (*find)(void *context, uint32_t column, st_datum name, bool *named, pf_buffer *number,
                          sluice_error *err);
    void *context;
    bool exact; /* among numbers and strings, a parameter or a quoted text equals only its own kind */
    /* NULL, or builds each comparison with st_comparison_read, also for a name that no column has. Hidden names are excepted. */
    sluice_status (*compare)(void *context, st_comparison *comparison, st_condition **ret_condition, sluice_error *err);
    /* NULL, or finds the properties that are not among the columns. A bare value must not name one. */
    sluice_status (*has_property)(void *context, const char *name, bool *ret_has, sluice_error *err);
} st_filter_names;
sluice_status st_filter_parse_named(const char *text, const char *parameters, const st_column_spec *specs,
                                    uint32_t count, st_filter_names names, st_filter **ret_filter, sluice_error *err);

#endif
