/*
 * Where it does not matter how often a row occurs. A pattern that feeds such a place needs only one trail to each end node
 * (match_reach.c).
 */
#ifndef QUERY_PLAN_REPEATS_H
#define QUERY_PLAN_REPEATS_H

#include "query/plan/plan.h"

/* The first clause from `first` on whose result repeated rows do not change, if those before it treat each row by itself.
 * It is `end` if only the existence of a row matters, and NULL if repeated rows do. */
qy_clause *const *qy_find_consumer(qy_clause *const *first, qy_clause *const *end, qy_row_use use);
/* How the expression around each subquery uses its rows, by the subquery's index. The array is in the planner's arena.
 * It also sets qy_count_plan.enough, for qy_plan_count to confirm. */
sluice_status qy_find_subquery_uses(qy_planner *p, qy_row_use **ret_uses);

#endif
