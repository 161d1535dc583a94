/*
 * The spatial tests of a selection (graph_select.h), which a point index serves.
 *
 * No column holds a point, so a table's filters take such a test as false, and the rows that the index finds are added to their
 * results. That is a superset of the matches, because a predicate has no negation. If the index finds a large part of the table,
 * the filters omit these tests instead, so that the other tests can use their indexes.
 */
#ifndef QUERY_GRAPH_GRAPH_POINTS_H
#define QUERY_GRAPH_GRAPH_POINTS_H

#include "query/graph/graph_select.h"
#include "store/read/memos.h"

/* The operator of a spatial test, which the language lacks. Its value is the list [centre, radius] or [lower left, upper right]. */
#define QY_WITHIN QY_OPERATORS

struct qy_table;

/* Is it QY_WITHIN, or does it ask a table with a point index for a value that equals one of some points? The test has its value. */
bool qy_test_is_spatial(const struct qy_table *table, const qy_predicate *test);
/* Can the table's stored rows be narrowed by spatial tests? */
bool qy_table_finds_points(const struct qy_table *table);
/* The name of the point index that serves some test of the predicate, or NULL. */
const char *qy_point_index_name(const qy_graph *graph, const struct qy_table *table, const qy_predicate *predicate);
/* Appends the stored rows that may pass any spatial test of the predicate, in any order. */
sluice_status qy_add_point_rows(qy_graph *graph, struct qy_table *table, const qy_predicate *predicate,
                                st_row_places *rows, sluice_error *err);

#endif
