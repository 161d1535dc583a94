/*
 * Worker slots. Each has a worker's token, current activity, progress and last error. A ring records how workers
 * exited.
 *
 * A token is (slot, generation, random value), and proves that a worker still owns its slot. Every cache line here has
 * one writer, so no latch is needed.
 *
 * Invariants:
 *   1. Generations never repeat within a region. So if a process resumes after its slot was reassigned, every check of
 *      its token fails.
 *   2. Only the supervisor issues and revokes tokens. It revokes one only after reaping the process, or if the fork
 *      failed.
 */
#ifndef SHM_SLOTS_H
#define SHM_SLOTS_H

#include "shm/region.h"

typedef struct shm_token {
    uint32_t slot;
    uint64_t generation;
    uint64_t random;
} shm_token;

/* For the supervisor. It assigns a slot before the fork, so that the child inherits its token. */
shm_token shm_slot_assign(shm_region *region, uint32_t slot);
void shm_slot_started(shm_region *region, uint32_t slot, int64_t pid);
void shm_slot_revoke(shm_region *region, uint32_t slot);

static inline bool shm_token_holds(const shm_region *region, const shm_token *token)
{
    const shm_slot *slot = &region->slots[token->slot];
    return slot->generation == token->generation && slot->random == token->random;
}
/* The fence check before a durable call: the token is valid, and the region is not poisoned. Counts refusals. */
bool shm_token_allowed(shm_region *region, const shm_token *token);
shm_owner shm_token_owner(const shm_token *token);
uint32_t shm_owner_slot(shm_owner owner);

/* For the slot's worker. */
void shm_slot_enter(shm_region *region, uint32_t slot, shm_stage stage, uint32_t phase, uint32_t index);
void shm_slot_beat(shm_region *region, uint32_t slot);
void shm_progress_add(shm_region *region, uint32_t slot, uint64_t rows, uint64_t bytes);
/* Keep the running task's counts when it finishes, and drop them if its worker dies. */
void shm_progress_keep(shm_region *region, uint32_t slot);
void shm_progress_drop(shm_region *region, uint32_t slot);
void shm_progress_sum(const shm_region *region, uint64_t *ret_rows, uint64_t *ret_bytes);

/* `cell` is a worker's slot, or config.workers for the supervisor. Other processes read the cell only after an edit
 * of the task table has referred to it, or after its worker is reaped. */
void shm_error_put(shm_region *region, uint32_t cell, const sluice_error *error);
/* Copies the cell and terminates its strings. `code` replaces the cell's code, and SLUICE_OK becomes INTERNAL. */
void shm_error_get(const shm_region *region, uint32_t cell, sluice_status code, sluice_error *ret_error);

typedef struct shm_death {
    uint32_t slot;
    uint64_t generation, pid;
    uint32_t wait_status;
    shm_stage stage;
    uint32_t phase, index;
} shm_death;
/* For the supervisor: appends an exit record to the ring. */
void shm_obituary_write(shm_region *region, const shm_death *death);
/* Returns the number of exit records written so far. *ret_death gets the last one. */
uint64_t shm_obituary_last(const shm_region *region, shm_death *ret_death);

#endif
