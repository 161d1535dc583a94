/*
 * An operation's use of workers (coord/pool/fork.h). The tasks of a read get a copy of the call, and return results of a
 * fixed size in shared memory.
 */
#ifndef OPS_POOL_H
#define OPS_POOL_H

#include "coord/pool/fork.h"
#include "ops/operation.h"
#include "shm/region.h"

#define OP_POOL_WORKERS_MAX SHM_WORKERS_MAX
/* clang-format off */
#define OP_POOL_WORKERS_FIELD \
    {"workers", 0, OP_NUMBER, "N", "the most worker processes for a large graph (default: as for load)", OP_POSITIVE}
/* clang-format on */

typedef struct op_task {
    op_call *call; /* the worker's copy, without output or progress events */
    uint32_t index, count;
    st_watch watch; /* for progress and cancellation */
    void *result;   /* zeroed */
} op_task;

typedef struct op_pool {
    sluice_status (*run)(const op_task *task, void *context, sluice_error *err);
    void *context;
    uint32_t tasks;
    unsigned workers;
    void *results;          /* gets those of all tasks */
    size_t result_size;     /* may be 0 */
    op_work work;           /* the unit and total of what the watches count */
    const int *descriptors; /* that the tasks use */
    uint32_t descriptor_count;
    bool is_followed; /* by more work, so an interrupt after the last task still cancels */
} op_pool;

co_caller op_caller(const op_call *call);
/* How many workers the call may have for `amount` of work, of which one is worth `each`. 1: use no pool. */
sluice_status op_pool_workers(const op_call *call, uint64_t amount, uint64_t each, unsigned *ret_workers,
                              sluice_error *err);
sluice_status op_pool_run(op_call *call, const op_pool *pool, sluice_error *err);

#endif
