/*
 * Reading a selection in the order of a property, one *interval* at a time. An interval is the elements whose values lie between
 * two bounds, in the order of ORDER BY. So a reader that wants only the first elements can stop after any interval.
 *
 * Invariants:
 *   1. Sorted indexes and the bounds of batches only suggest the bounds. Any bounds are right, since each element's value is compared with them.
 *   2. Equivalent values are in the same interval, and an interval has the order of a scan. So a stable sort gives the same
 *      rows as after one scan, whichever index files exist.
 *   3. The bounds of one selection's intervals are comparable with each other. Values of other kinds, null and NaN
 *      therefore belong to the first interval or to the last.
 *   4. Each interval records its tables as read entirely, as any selection does.
 */
#ifndef QUERY_GRAPH_GRAPH_INTERVALS_H
#define QUERY_GRAPH_GRAPH_INTERVALS_H

#include "query/graph/graph_select.h"
#include "store/read/memos.h"

typedef struct qy_interval {
    qy_name *property;
    bool descending;
    bool skips_nulls;      /* it may omit elements without the property */
    qy_value after, until; /* excluded and included; null: no bound */
    qy_value start;        /* `after`; in the first interval, a value before which the predicate allows none, or null */
} qy_interval;

/* Do intervals pay for most of the elements? They do with a sorted index, whose name in the schema is *ret_index. They also
 * do for unique integers and times, which are often stored in order; *ret_index is then NULL. */
bool qy_graph_has_order(qy_graph *graph, const qy_selection *selection, qy_name *property, const char **ret_index);
/* Moves to the next interval, or from one without bounds to the first. It has about `rows` elements, or else all that are
 * left, as it does for 0. Its bound is built in the arena. */
sluice_status qy_graph_next_interval(qy_graph *graph, const qy_selection *selection, uint64_t rows, pf_arena *arena,
                                     qy_interval *interval, sluice_error *err);

/* ---- for graph_select.c ---- */

struct qy_table;

typedef struct qy_interval_predicate { /* it points into itself, so do not copy it */
    qy_predicate all, terms[3];
} qy_interval_predicate;

/* Narrows the selection's predicate to its interval, in a table with stored rows. Appends the stored rows that may be in the
 * interval although they fail the result. */
sluice_status qy_narrow_to_interval(qy_graph *graph, struct qy_table *table, const qy_selection *selection,
                                    qy_interval_predicate *room, const qy_predicate **ret_predicate,
                                    st_row_places *outliers, sluice_error *err);
/* Of the elements from index `first` on. One whose value cannot be read stays, so that its reader reports the error. */
sluice_status qy_keep_in_interval(qy_graph *graph, const qy_interval *interval, qy_refs *elements, size_t first,
                                  sluice_error *err);

#endif
