/*
 * The supervisor's private state, shared by pool.c, workers.c and cleanup.c. It has one entry for each worker slot, and
 * a slot has at most one worker at a time.
 *
 * The supervisor must survive any worker's failure. So it keeps its own copy of everything that it decides by, and
 * reads from the region only what a dying worker cannot tear. It waits for a latch for at most SHM_SUPERVISOR_LATCH_MS,
 * and retries unfinished work in the next iteration of its loop.
 */
#ifndef COORD_POOL_SUPERVISOR_H
#define COORD_POOL_SUPERVISOR_H

#include "coord/pool/pool.h"
#include "platform/process/watch.h"
#include "shm/gate_table.h"
#include "shm/tasks.h"
#include "worker/loop.h"

#define CO_TICK_MS          200 /* between progress reports, and checks of latches and memory */
#define CO_BACKOFF_FIRST_MS 50  /* before the second consecutive start without progress; then doubled */
#define CO_BACKOFF_LAST_MS  10000
#define CO_STEADY_MS        30000 /* a worker that lived this long resets the back-off */
#define CO_STUCK_LATCH_MS   2000  /* a process that holds a latch this long is presumed stopped, and killed */
#define CO_LEAVE_MS         5000  /* how long workers get to exit once the job is over */
#define CO_FORK_MS          30000 /* how long forks are retried while there is no worker */
/* Leader crashes while no lasting task finishes: each leader got only as far as a plan, which the next one repeats. */
#define CO_RELAPSES_MAX 50u
/* Deaths of any cause, of one task's workers or of leaders without progress. It is high, to survive many kills. */
#define CO_DEATHS_MAX              250u
#define CO_REGIONS_MAX             3u                    /* the job fails if this many regions are poisoned */
#define CO_START_FAILURES(workers) (3u * (workers) + 3u) /* consecutive, while no worker runs: a crash loop */

typedef enum co_worker_state {
    CO_WORKER_NONE,    /* a worker will be started at start_at_ns */
    CO_WORKER_STARTED, /* a worker was started, and has not been reaped */
    CO_WORKER_REAPED   /* its task and gates are still to be released */
} co_worker_state;

typedef struct co_worker_slot {
    co_worker_state state;
    pf_child child;
    int64_t pid;
    shm_token token;
    int64_t started_ns;
    uint64_t finished_before; /* the pool's finished tasks when the worker started */
    uint64_t memory_kills;    /* the kernel's count of out-of-memory kills at that time */
    int64_t start_at_ns;
    int64_t backoff_ms;       /* before the next start, unless there was progress */
    int64_t stopped_since_ns; /* 0: it is not stopped */
    int wait_status;
    bool crashed; /* see co_is_crash */
} co_worker_slot;

typedef struct co_latch_watch { /* the latch's holder and hold count, and since when both are unchanged */
    const lk_latch *latch;
    int32_t owner;
    uint64_t holds;
    int64_t since_ns;
} co_latch_watch;
/* Call it periodically. True if one hold has lasted over CO_STUCK_LATCH_MS; watched->owner is then the holder. */
bool co_latch_is_stuck(co_latch_watch *watched, int64_t now);

typedef struct co_supervisor {
    const wk_job *job;
    const co_pool_options *options;
    shm_region region;
    pf_watch *watch;
    pf_death_pipe pipe;
    int *keep; /* descriptors that workers keep */
    uint32_t keep_count;
    unsigned slot_count;
    unsigned start_failures; /* consecutive, while no worker runs */
    int64_t fork_failing_ns; /* since when forks have been failing; 0: they are not */
    unsigned interrupts;
    bool lost_worker; /* one died or was killed before the job was over: it may have committed */
    int64_t began_ns;
    int64_t next_tick_ns;
    wk_progress shown;
    uint64_t memory_peak;
    co_latch_watch latches[2];
    pf_id given_up[CO_REGIONS_MAX]; /* the epochs of poisoned regions */
    uint32_t given_up_count;
    co_worker_slot slots[SHM_WORKERS_MAX];
} co_supervisor;

/* ---- workers.c ---- */

/* Starts a worker in each empty slot whose back-off has expired. Also returns in the child, with *ret_setup filled. */
sluice_status co_workers_start(co_supervisor *supervisor, bool *ret_in_child, wk_setup *ret_setup, sluice_error *err);
/* The time of the next start, or INT64_MAX if no slot is empty. */
int64_t co_workers_next_start(const co_supervisor *supervisor);
/* Reaps the worker of this slot, which has exited, and revokes its token. */
sluice_status co_workers_reap(co_supervisor *supervisor, uint32_t number, sluice_error *err);
/* Whether the work itself may have caused this exit, even by running out of memory. False for a kill from outside. */
bool co_is_crash(int wait_status, uint64_t memory_kills_before);
/* Whether any worker has yet to be reaped. */
bool co_workers_remain(const co_supervisor *supervisor);
/* Kills and reaps all workers. */
sluice_status co_workers_kill(co_supervisor *supervisor, sluice_error *err);
/* Kills workers that have been stopped for longer than the options allow. */
void co_workers_kill_stopped(co_supervisor *supervisor, int64_t now);

/* ---- cleanup.c ---- */

/* Releases what reaped workers held, writes their exit records, and schedules their replacements. If a latch is
 * busy, the next call continues. */
void co_workers_clean_up(co_supervisor *supervisor);
/* Kills the holder of a latch that has been held too long. */
void co_watch_latches(co_supervisor *supervisor);

#endif
