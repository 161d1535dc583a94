/*
 * The checks for readers that a host makes before and after a gc.
 */
#ifndef OPS_ADMIN_HOSTED_GC_H
#define OPS_ADMIN_HOSTED_GC_H

#include "ops/op.h"

/* Does a reader keep any of the graph's history from gc? */
sluice_status op_find_reader(const op_call *call, bool *ret_found, sluice_error *err);
/* Waits a few seconds at most until none does. While writes are paused, new readers of the head do not prolong that. */
sluice_status op_await_readers(op_call *call, sluice_error *err);

#endif
