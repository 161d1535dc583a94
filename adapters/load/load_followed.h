/*
 * The skipped rows of *followed* inputs: those from whose rows the caller has derived other inputs, such as the edges of a link.
 *
 * Only the checks of a load show which rows it skips, and the derived inputs exist before that. So the caller states the rows
 * that it has left out of account (co_load_options.skipped), at first none. A plan that skips other rows fails, and the caller
 * gets their list, to derive its inputs again.
 *
 * Invariant: a load with such a list commits only if it skips exactly those rows of the followed inputs.
 */
#ifndef ADAPTERS_LOAD_LOAD_FOLLOWED_H
#define ADAPTERS_LOAD_LOAD_FOLLOWED_H

#include "adapters/load/load_job.h"

/* The leader, after all rules. READ_SET_CHANGED with the reason STALE_INPUT if the list is wrong. */
sluice_status load_followed_check(load_job *job, sluice_error *err);
/* The owner, after a failure: replaces the list if that was the cause. */
sluice_status load_followed_read(const load_spec *spec, sluice_error *err);

#endif
