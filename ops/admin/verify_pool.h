/*
 * Verifying a large graph in a pool. Workers only establish that it is intact. If they cannot, the caller verifies it
 * in one process, which reports each problem once and in a fixed order.
 */
#ifndef OPS_ADMIN_VERIFY_POOL_H
#define OPS_ADMIN_VERIFY_POOL_H

#include "ops/pool.h"

/* *ret_intact is also false if no pool was used. `objects`: the unit and total of progress. */
sluice_status op_verify_in_pool(op_call *call, op_work objects, bool *ret_intact, uint64_t *ret_checked,
                                sluice_error *err);

#endif
