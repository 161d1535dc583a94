/*
 * Selecting nodes or relationships by a tree of comparisons, through store/read/selection.h: by keys, unique tuples and
 * sorted indexes, or else by testing whole columns of the batches whose least and greatest values allow a match.
 *
 * Invariants:
 *   1. A selection only narrows. It returns each element for which the condition is true, and may return others, so the
 *      caller tests the condition. No value makes it fail.
 *   2. Elements come once each and in the order of a scan, whichever indexes exist.
 *   3. A writable graph records the whole table as read. So equalities and IN on a key or a unique tuple belong to
 *      qy_graph_find, which records only its probes, and which is also faster for one equality after another.
 */
#ifndef QUERY_GRAPH_GRAPH_SELECT_H
#define QUERY_GRAPH_GRAPH_SELECT_H

#include "query/graph/graph.h"

typedef struct qy_predicate {
    enum { QY_PREDICATE_TEST, QY_PREDICATE_ALL, QY_PREDICATE_ANY } kind;
    /* A test is `property op value`, with one of the six comparisons, IN, STARTS WITH or QY_WITHIN (graph_points.h). */
    qy_name *property;
    qy_operator op;
    qy_value value;
    struct qy_predicate *first, *next; /* the terms of ALL and ANY; the next term of the parent */
} qy_predicate;

typedef struct qy_selection {
    bool relationships;                 /* or else nodes */
    const qy_names *names;              /* their types or labels, which every result has */
    const qy_predicate *predicate;      /* NULL: all of them */
    const struct qy_interval *interval; /* which every result is in (graph_intervals.h); may be NULL */
} qy_selection;

typedef struct qy_access_path {
    enum { QY_BY_SCAN, QY_BY_RANGE, QY_BY_VALUE, QY_BY_KEY } by; /* a range and a value are in a sorted index */
    const char *index; /* the name of one such index, in the schema; NULL for a scan, a key or a unique tuple */
    double rows;       /* an estimate of the elements that this path reads */
} qy_access_path;
/* The worst path among the types that can match. It depends on the schema and the row counts alone, records nothing and
 * ignores the predicate's values, which may be unset. */
sluice_status qy_graph_access(qy_graph *graph, const qy_selection *selection, qy_access_path *ret_path,
                              sluice_error *err);

typedef struct qy_cursor { /* zero it before its first use */
    bool done;
    struct qy_cursor_state *state_;
} qy_cursor;
/* Appends at most `limit` elements, possibly none. Call again, with the same selection and values, until cursor->done. */
sluice_status qy_graph_select(qy_graph *graph, const qy_selection *selection, qy_cursor *cursor, size_t limit,
                              qy_refs *elements, sluice_error *err);
/* Frees its memory, and readies it for another selection. The graph may be closed already. */
void qy_cursor_reset(qy_cursor *cursor);

#endif
