/*
 * The shared region. The supervisor creates it before it forks the workers, which inherit the mapping and never unmap
 * it.
 *
 * The region is never authoritative. It caches what is on disk, and records which live process owns what. Losing it
 * loses no data, and ends its epoch: the random id under which its workers publish. A shm_region is one process's view
 * of the region, and is inherited unchanged across fork.
 */
#ifndef SHM_REGION_H
#define SHM_REGION_H

#include "platform/process/process.h"
#include "shm/edit.h"

#define SHM_WORKERS_MAX 256u

typedef struct shm_config {
    uint32_t workers; /* 1 .. SHM_WORKERS_MAX */
    uint32_t tasks;   /* of one run */
    uint32_t gates;   /* held or awaited at one time */
    uint32_t holds;   /* gates that one worker holds */
} shm_config;
#define SHM_CONFIG_DEFAULT(worker_count) ((shm_config){(worker_count), 65536, 1024, 512})

typedef struct shm_region {
    pf_shared_memory memory;
    shm_config config;
    shm_header *header;
    shm_failpoints *failpoints;
    shm_slot *slots;        /* config.workers */
    shm_progress *progress; /* config.workers */
    shm_error_cell *errors; /* config.workers, and then the supervisor's */
    shm_result *result;
    shm_exit_record *exit_records; /* SHM_OBITUARIES */
    shm_tasks *tasks;
    shm_gates *gates;
    uint8_t *holders; /* config.workers of shm_holder, holder_stride apart */
    size_t holder_stride;
    int64_t latch_wait_ms;    /* this process's limit: SHM_WORKER_LATCH_MS or SHM_SUPERVISOR_LATCH_MS */
    uint64_t last_generation; /* supervisor only: of the last token issued */
    uint64_t last_obituary;   /* supervisor only: the number of the last exit record */
} shm_region;

#define SHM_WORKER_LATCH_MS     30000 /* far longer than the supervisor takes to kill a stuck holder */
#define SHM_SUPERVISOR_LATCH_MS 50
#define SHM_WAIT_MS             50 /* the longest sleep, and so the delay if a waker dies before it wakes */

/* RESOURCE_LIMIT if the configuration is out of range, or the memory is not available. */
sluice_status shm_region_make(const shm_config *config, shm_region *ret_region, sluice_error *err);
/* For the supervisor, after it has reaped every worker. */
void shm_region_free(shm_region *region);
/* Whether the header is intact, was written by a build with this layout, and matches this view. */
bool shm_region_check(const shm_region *region);

shm_state shm_region_state(const shm_region *region);
/* Records damage that cannot be repaired. From now on, workers are refused every latch and every durable call. */
void shm_region_poison(shm_region *region);
/* For the supervisor: makes each worker exit at the next iteration of its loop. */
void shm_region_end(shm_region *region);
void shm_region_cancel(shm_region *region); /* for the supervisor, when the user cancels the job */
bool shm_region_is_cancelled(const shm_region *region);

/* Increments and wakes the futex of the task table and of every gate in use. Call it after each death, and after any
 * other change that all waiters must notice. */
void shm_wake_all(shm_region *region);
void shm_wake(_Atomic uint32_t *sequence); /* increments and wakes one futex */
static inline uint32_t shm_sequence(const _Atomic uint32_t *sequence)
{
    return atomic_load(sequence);
}
void shm_wait(const _Atomic uint32_t *sequence, uint32_t seen, pf_deadline deadline);

/* The slow path of shm_latch_take, after a first try that gave `result`. */
sluice_status shm_latch_take_slow(shm_region *region, lk_latch *latch, lk_rank rank, lk_latch_repair_fn *repair,
                                  lk_latch_result result, sluice_error *err);
/* Takes a table's latch, and repairs the table if the last holder died. TIMEOUT after latch_wait_ms, and FENCED if
 * the region is poisoned. */
static inline sluice_status shm_latch_take(shm_region *region, lk_latch *latch, lk_rank rank,
                                           lk_latch_repair_fn *repair, sluice_error *err)
{
    lk_latch_result result = lk_latch_take(latch, rank, PF_AT_ONCE, repair, region); /* reads no clock */
    if (result == LK_HELD && region->header->state != SHM_POISONED)
        return SLUICE_OK;
    return shm_latch_take_slow(region, latch, rank, repair, result, err);
}

#endif
