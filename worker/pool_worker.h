/*
 * The state of a pool's worker, shared by loop.c (the main loop) and pool_executor.c (the leader's executor).
 */
#ifndef WORKER_POOL_WORKER_H
#define WORKER_POOL_WORKER_H

#include "shm/gate_table.h"
#include "shm/tasks.h"
#include "worker/loop.h"

#define WK_SLICE_MS 100 /* the longest sleep, and so the most that a lost wake-up costs */

typedef struct wk_worker {
    const wk_setup *setup;
    shm_region *region;
    uint32_t slot;
    shm_owner owner;
    void *job_context;
    shm_gate_user gate_user;
    lk_gate_hooks gates;
    wk_executor executor;
    bool lost;  /* it is fenced, or its supervisor died: exit without touching shared state */
    int status; /* exit status, when lost */
} wk_worker;

void wk_make_executor(wk_worker *worker);
/* Runs one task and records its end. */
void wk_do_task(wk_worker *worker, const shm_work *work);
/* False once this worker is fenced or its supervisor has died. Every loop iteration calls it, so that the worker
 * exits even if the kernel's parent-death signal was lost. */
bool wk_is_active(wk_worker *worker);
/* After a failed call on the region: true to retry it, false if this worker is lost. A timeout is always retried. A
 * latch stays busy that long only while the supervisor, which kills a stuck holder, is itself stopped. */
bool wk_try_again(wk_worker *worker, sluice_status status);
/* Waits until the task table's sequence differs from `seen`, for at most WK_SLICE_MS. */
void wk_wait_for_tasks(const wk_worker *worker, uint32_t seen);

#endif
