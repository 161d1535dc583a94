/*
 * The memory limit of a job (--memory), which covers all its processes, and each worker's share of it.
 */
#ifndef COORD_POOL_MEMORY_H
#define COORD_POOL_MEMORY_H

#include "coord/pool/pool.h"

/* Runs a job (co_pool_run) within `memory` bytes; 0 means half of what the machine or the cgroup has available.
 * `workers` is the requested number, or 0 to choose one. Sets pool->workers and pool->share. RESOURCE_LIMIT, with a
 * hint, if the memory is too small for the requested workers or a worker exhausts its share. */
sluice_status co_memory_run(const wk_job *job, uint64_t memory, unsigned workers, co_pool_options *pool, void *result,
                            sluice_error *err);
/* The most workers that fit in this much memory; at least 1. */
unsigned co_memory_workers(uint64_t memory);

#endif
