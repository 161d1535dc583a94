/*
 * A mutation as the companion of another (coord/queue/companion.h).
 */
#ifndef OPS_WRITE_MUTATE_H
#define OPS_WRITE_MUTATE_H

#include "coord/queue/companion.h"
#include "ops/op.h"

/* The call has "text" and "op-id", and neither "dry-run" nor "if-head". The companion borrows from it. */
sluice_status op_mutate_prepare(const op_call *call, co_companion *ret_companion, sluice_error *err);
/* Delivers the result of call->receipt. */
sluice_status op_mutate_report(op_call *call, sluice_error *err);

#endif
