/*
 * A pool's worker: the whole life of a process that the supervisor has forked.
 *
 * It becomes the job leader if there is none, and otherwise runs tasks or waits for them. It exits when the job is
 * over, and at once if its supervisor has died or it is fenced.
 *
 * Crash rule: a worker may die at any instruction. The next holder of its latch repairs the table, the kernel releases
 * its file locks, and the supervisor frees its gates, task and leadership for other workers (shm/README.md).
 */
#ifndef WORKER_LOOP_H
#define WORKER_LOOP_H

#include "shm/slots.h"
#include "worker/task.h"

typedef struct wk_setup { /* what the supervisor passes to a forked worker */
    shm_region *region;
    shm_token token;
    const wk_job *job;
    unsigned workers;
    uint64_t memory;       /* its limit in bytes; 0: none */
    const pf_id *given_up; /* the epochs of this job's earlier, poisoned regions */
    uint32_t given_up_count;
    int bell;       /* wakes the supervisor when the job is over */
    int death_pipe; /* reads end-of-file once the supervisor has died */
} wk_setup;

enum { /* exit statuses, for the supervisor */
       WK_LEFT_DONE = 0,
       WK_LEFT_UNOPENED = 3, /* the job could not be opened; the slot's error cell says why */
       WK_LEFT_FENCED = 4,   /* the region is poisoned, or the token was revoked */
       WK_LEFT_ORPHANED = 5
};

/* Runs the worker, and returns its exit status. Allocates nothing before it opens the job. */
int wk_work(const wk_setup *setup);

#endif
