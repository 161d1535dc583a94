/*
 * Corrects the commit outcome in the error of a write that failed before it could look up its operation id.
 */
#ifndef OPS_OUTCOME_H
#define OPS_OUTCOME_H

#include "ops/op.h"

/* Might the same call succeed if it were repeated at once? */
bool op_may_be_transient(sluice_status status);

/* Call it after `call` has failed with `status`, while its graph is still open. An error starts with `committed` false,
 * which is wrong if an earlier attempt with the same operation id has committed. Unless the graph rules that out, the
 * outcome in `err` becomes unknown. It opens the graph if the call has not. For a commit on an object store it also
 * fences ROOT, so that no request of an earlier attempt can still take effect. `err` may be NULL. */
void op_report_earlier_attempt(const op_call *call, sluice_status status, sluice_error *err);

#endif
