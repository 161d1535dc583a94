/*
 * The spatial tests (query/graph/graph_points.h) that the conditions of a pattern imply.
 */
#ifndef QUERY_PLAN_MATCH_POINTS_H
#define QUERY_PLAN_MATCH_POINTS_H

#include "query/plan/match.h"

/* Each appends a test of a property of the slot to the arguments of `parent`, if the condition has the form for that. */

/* `left op right` limits point.distance(x.key, centre) from above. */
sluice_status qy_match_distance_test(matcher *m, uint32_t slot, qy_expr *left, uint8_t op, qy_expr *right,
                                     qy_expr *parent);
/* point.withinBBox(x.key, lower left, upper right) */
sluice_status qy_match_box_test(matcher *m, uint32_t slot, const qy_expr *e, qy_expr *parent);

/* qy_match_early_operand, which also follows a variable to a point.distance() that the pattern could compute itself. */
qy_expr *qy_match_early_comparand(const matcher *m, qy_clause *const *clause, qy_expr *e);

#endif
