/*
 * Keeping the order of ties when a statement of a transaction runs again on another snapshot.
 *
 * A sort leaves rows with equal keys in the order of its input, and orders nodes and relationships by where their rows
 * are stored. An update or compaction changes both, although no value that the statement reads has changed. So the first
 * run records the position that each sort gave each row, and later runs break ties by those positions. Their result is
 * still a right one: the keys decide first, and a row without a position follows its ties.
 *
 * A row is recognized by a hash of its values, its sort, and how often that sort has started. A collision, or a full
 * record, can only change the order of ties.
 */
#ifndef QUERY_RUN_TIES_H
#define QUERY_RUN_TIES_H

#include "query/query.h"

#define QY_NO_POSITION INT64_MAX

typedef struct qy_ties qy_ties;
struct qy_op;

sluice_status qy_ties_create(qy_ties **ret_ties, sluice_error *err);
void qy_ties_free(qy_ties *ties);          /* NULL allowed */
size_t qy_ties_bytes(const qy_ties *ties); /* NULL allowed */
/* Before the run's first row. The first run that uses `ties` fills it, and later runs of that statement follow it. */
void qy_ties_use(qy_ties *ties, qy_run *run);
/* The run starts again, before its first row. */
void qy_ties_start_again(qy_run *run);
/* Call it once for each row that the run returns. Rows get the same number only if no ORDER BY decides their order: if it
 * picks a single row or orders a list, or if they are the matches of one sorted row. */
uint64_t qy_ties_next_group(qy_run *run);

/* ---- for op_gather.c ---- */

typedef struct qy_sorting { /* one start of a sort */
    qy_run *run;
    const struct qy_op *op;
    uint64_t earlier_starts;
} qy_sorting;

/* Both are false for NULL. */
bool qy_ties_are_recorded(const qy_ties *ties);
bool qy_ties_are_followed(const qy_ties *ties);
/* Records a row of the sorted output, with the values of its keys and of the operator's slots. */
sluice_status qy_ties_record(const qy_sorting *sorting, const qy_value *keys, const qy_value *slots, size_t position);
/* The position of a row of the input, or QY_NO_POSITION. Each is given once. Nodes and relationships among the keys are
 * replaced by stand-ins in their recorded order, which are good only for comparing. */
sluice_status qy_ties_place(const qy_sorting *sorting, qy_value *keys, const qy_value *slots, int64_t *ret_position);
/* The sort has given another order than it recorded. A later sort would keep that order among its ties, so the record
 * no longer applies. */
void qy_ties_note_reordering(const qy_sorting *sorting);

#endif
