/*
 * The check that a host makes after a gc.
 */
#ifndef OPS_ADMIN_HOSTED_GC_H
#define OPS_ADMIN_HOSTED_GC_H

#include "ops/op.h"

/* Does a reader keep any of the graph's history from gc? */
sluice_status op_find_reader(const op_call *call, bool *ret_found, sluice_error *err);

#endif
