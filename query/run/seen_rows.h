/*
 * Finds the input rows of an operator that cannot change the result, because an earlier row had the same values in all
 * slots that still matter. The planner chooses those slots (query/plan/repeated_rows.h).
 *
 * Invariants:
 *   1. Any row may go untested or be forgotten, which only costs time. So tests are rationed, and their memory is optional.
 *   2. Each row that a repeated one would produce has been produced before. So the first occurrences keep their order, and
 *      the first error stays the same.
 *   3. Values are compared by identity: 1 and 1.0 differ.
 *   4. A row that carries a deferred error (run.h) is always new.
 */
#ifndef QUERY_RUN_SEEN_ROWS_H
#define QUERY_RUN_SEEN_ROWS_H

#include "query/plan/repeated_rows.h"
#include "query/run/run.h"

#define QY_FIRST_TEST_STEP 256 /* a shorter run tests no row */

/* May the next input row of the operator be tested? */
static inline bool qy_is_test_due(const qy_run *run, const qy_op *op)
{
    return (int64_t)run->steps - QY_FIRST_TEST_STEP >= run->states[op->id].next_test || op->repeats->tests_all;
}

/* Can it be compared without knowing which row of an earlier operator it belongs to? */
bool qy_is_compared_by_value(qy_value value);
/* Tests a row, and remembers it if it is new. `values` are those of op->repeats->slots, and are overwritten. Any that is
 * not compared by value must belong to the current row of `source`, an operator that the row interpreter pulls. */
qy_repeat qy_test_row(qy_run *run, const qy_op *op, const qy_op *source, qy_value *values);
/* The same for the row in the frame, if a test is due. */
qy_repeat qy_test_input(qy_run *run, const qy_op *op);
/* For each start of the operator. */
void qy_forget_rows(qy_state *s);
void qy_free_seen_rows(qy_state *s);

#endif
