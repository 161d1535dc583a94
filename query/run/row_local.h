/*
 * Running a row-local statement on chosen rows, without its plan.
 *
 * A statement is *row-local* if it is one MATCH of a node or of one directed relationship, its *subject*, followed by SET,
 * REMOVE or DELETE of that subject, and returns at most the number of matches. It has no random number. It may have subqueries if
 * it only sets properties of a node: each counts or tests one hop from that node, and reads nothing that the statement sets.
 * Its effect on a subject then depends only on that row, on a relationship's endpoints, and on a node's relationships and
 * neighbours.
 *
 * All functions take a run from qy_start, in place of qy_next. A stored row is a qy_ref of its type's index and its place.
 */
#ifndef QUERY_RUN_ROW_LOCAL_H
#define QUERY_RUN_ROW_LOCAL_H

#include "query/query.h"

bool qy_is_row_local(const qy_run *run); /* the other functions require it */
/* Can rows of this type decide the effect? If so, the entire table is recorded as read. */
sluice_status qy_row_local_read(qy_run *run, uint32_t type, bool *ret_read, sluice_error *err);
/* Appends the rows whose effect a change of this one can alter: a node's relationships, or a relationship's endpoints. */
sluice_status qy_row_local_dependents(qy_run *run, qy_ref row, qy_refs *rows, sluice_error *err);
/* Updates the row and counts it, if it matches as the subject. A plan may test the conditions in any order, so this
 * evaluates them all, and can fail where the plan would not. */
sluice_status qy_row_local_apply(qy_run *run, qy_ref row, uint64_t *matches, sluice_error *err);

#endif
