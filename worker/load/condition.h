/*
 * The condition of an upsert with --if-same. A staged row applies only if the base has its key, and the stored row has the same
 * values in the named properties. So a value that was computed from them neither revives a deleted row nor replaces a newer one.
 * A name such as :Doc requires instead that the stored row has that label.
 *
 * The upsert reads the row of every staged key. A concurrent write to one makes it test the condition again on the new base.
 */
#ifndef WORKER_LOAD_CONDITION_H
#define WORKER_LOAD_CONDITION_H

#include "worker/load/complete.h"

/* Sets the place of each row of a matched slice that fails the condition to WK_COMPLETE_PASSED. Without one, it does nothing.
 * USAGE if the type or a record lacks one of the properties. */
sluice_status wk_condition_apply(const wk_complete *request, sluice_error *err);

#endif
