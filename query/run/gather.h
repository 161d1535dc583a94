/*
 * How many rows at once enter an Aggregate or a Sort (op_gather.c). The operator must have started.
 *
 * For qy_ordering, the `count` of its state grows by one for each row; in an Aggregate with keys, for each new group.
 */
#ifndef QUERY_RUN_GATHER_H
#define QUERY_RUN_GATHER_H

#include "query/run/run.h"
#include "query/value/vector.h"

/* `operands` are the keys, then the arguments of each aggregate. With `weights`, a row stands for so many equal ones;
 * each aggregate must then be count() or ignore repeats. */
sluice_status qy_aggregate_rows(qy_run *run, const qy_op *op, const qy_vector *operands, qy_rows rows,
                                const uint64_t *weights);
/* Can a row with these keys be within the LIMIT? Ask once for each row. */
bool qy_sort_wants(qy_run *run, const qy_op *op, const qy_vector *keys, size_t row);
/* Adds such a row, whose slots are in the frame. */
sluice_status qy_sort_add(qy_run *run, const qy_op *op, const qy_vector *keys, size_t row);

#endif
