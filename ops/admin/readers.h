/*
 * The readers and other holders that keep space in use, as gc, status and a purge report them.
 */
#ifndef OPS_ADMIN_READERS_H
#define OPS_ADMIN_READERS_H

#include "coord/control/holders.h"
#include "ops/operation.h"

sluice_status op_put_readers(op_call *call, sluice_error *err); /* adds "readers" to the open document */
/* A co_holder_fn whose context is an st_json with an open array. */
sluice_status op_put_holder(void *context, const co_holder *holder, sluice_error *err);

#endif
