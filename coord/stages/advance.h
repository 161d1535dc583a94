/*
 * Stage A in advance, for a caller that prepares a write from a snapshot of its own and must do so again after a conflict.
 *
 * In the single and queued modes it takes admission. Otherwise it reserves (coord/stages/reserve.h), once a preparation has been
 * lost. Either lasts from before the caller's snapshot until after its write, which may run in a forked process.
 */
#ifndef COORD_STAGES_ADVANCE_H
#define COORD_STAGES_ADVANCE_H

#include "coord/stages/step.h"

typedef struct co_loss {
    unsigned count;      /* of the lost preparations; the rest is about the last one */
    int64_t duration_ns; /* with its write */
    const co_read_set *reads;
    const uint64_t *tables; /* that it would have changed */
    size_t table_count;
    bool changes_schema;
} co_loss;

typedef struct co_advance co_advance;

/* For an existing branch. It borrows the graph. Close *ret_advance also on failure. */
sluice_status co_advance_take(st_graph *graph, const co_request *request, wk_executor *executor, const co_loss *loss,
                              co_advance **ret_advance, sluice_error *err);
/* Makes the request that of the prepared write. */
void co_advance_join(const co_advance *advance, co_request *request);
void co_advance_close(co_advance *advance); /* NULL allowed */

#endif
