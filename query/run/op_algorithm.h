/*
 * The operator for a procedure that yields a row for each node (procedure_algo.h).
 */
#ifndef QUERY_RUN_OP_ALGORITHM_H
#define QUERY_RUN_OP_ALGORITHM_H

#include "query/run/run.h"

/* After its `row`, s->value is a cursor that has `fill`, and s->next is 0. */
extern const qy_op_type qy_op_algorithm;

/* Sets s->value to the procedure's rows (op_rows.c). */
sluice_status qy_call_procedure(qy_run *run, const qy_op *op, qy_state *s, qy_value *arguments);

#endif
