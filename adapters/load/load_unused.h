/*
 * On an object store, deleting the staged rows of an update by column, which can be many times as large as its commit.
 * They had to be uploaded, because other workers read them and the cache may evict them.
 *
 * Only the leader that has seen its own commit succeed does this. That commit has ended the attempt's lease, so no later one
 * can name a staged file that it does not name. Crash rule: gc removes whatever remains.
 */
#ifndef ADAPTERS_LOAD_LOAD_UNUSED_H
#define ADAPTERS_LOAD_LOAD_UNUSED_H

#include "adapters/load/load_job.h"

/* The leader, after its write and while its plan is open. Does nothing after any other kind of load. */
sluice_status load_delete_unused(const load_job *job, const co_job_answer *answer, sluice_error *err);

#endif
