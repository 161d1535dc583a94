/*
 * The readers that hold space back, as gc and status report them.
 */
#ifndef OPS_ADMIN_READERS_H
#define OPS_ADMIN_READERS_H

#include "ops/operation.h"

sluice_status op_put_readers(op_call *call, sluice_error *err); /* adds "readers" to the open document */

#endif
