/*
 * The inside of batches and commits.
 */
#ifndef LIB_BATCH_H
#define LIB_BATCH_H

#include "lib/handle.h"

lib_guard *lib_batch_guard(const sluice_batch *batch);
/* The lines of a batch, valid inside its guard; USAGE while a change of it is being built. */
sluice_status lib_batch_text(const sluice_batch *batch, const char **ret_text, size_t *ret_length, sluice_error *err);

#endif
