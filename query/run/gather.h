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

/* For a caller that knows the group of each row (query/vector/summary.h). `keys` has one value for each key. */
uint32_t qy_aggregate_find_group(const qy_run *run, const qy_op *op, const qy_value *keys); /* or QY_ABSENT */
sluice_status qy_aggregate_add_group(qy_run *run, const qy_op *op, const qy_value *keys, uint32_t *ret_group);
/* The numbers of the groups last as long as this count. */
uint64_t qy_aggregate_starts(const qy_run *run, const qy_op *op);
/* One for each aggregate. They move when a group is added. */
qy_accumulator *qy_aggregate_accumulators(const qy_run *run, const qy_op *op, uint32_t group);
/* As qy_aggregate_rows, with the groups in the order of the rows. `skipped` is a set of aggregates, by their index. It reads
 * neither their operands nor the keys. */
sluice_status qy_aggregate_in_groups(qy_run *run, const qy_op *op, const qy_vector *operands, qy_rows rows,
                                     const uint32_t *groups, uint32_t skipped);

/* Can a row with these keys be within the LIMIT? Ask once for each row. */
bool qy_sort_wants(qy_run *run, const qy_op *op, const qy_vector *keys, size_t row);
/* Adds such a row, whose slots are in the frame. */
sluice_status qy_sort_add(qy_run *run, const qy_op *op, const qy_vector *keys, size_t row);

#endif
