/*
 * Starts, reaps and kills the workers of a pool (see coord/pool/supervisor.h).
 *
 * Invariants:
 *   1. A death is always handled in this order: reap the process, which is the only proof that it is dead; revoke its
 *      token; release what it held (cleanup.c); start another worker in its slot.
 *   2. A worker allocates nothing between the fork and its main loop.
 */
#include "coord/pool/supervisor.h"
#include "platform/check.h"
#include <signal.h>
#include <sys/wait.h>

static void become_worker(co_supervisor *supervisor, const co_worker_slot *worker, wk_setup *ret_setup)
{
    pf_close_other_descriptors(supervisor->keep, supervisor->keep_count);
    pf_forbid_core();
    pf_failpoints_pool((int)pf_parent_pid());
    *ret_setup = (wk_setup){.region = &supervisor->region,
                            .token = worker->token,
                            .job = supervisor->job,
                            .workers = supervisor->slot_count,
                            .memory = supervisor->options->share,
                            .given_up = supervisor->given_up,
                            .given_up_count = supervisor->given_up_count,
                            .bell = pf_watch_bell(supervisor->watch),
                            .death_pipe = supervisor->pipe.worker};
}

/* A failed fork is retried with back-off. The job fails if it has no worker, and the failure persists. */
static void note_fork_failure(co_supervisor *supervisor, co_worker_slot *worker, const sluice_error *cause)
{
    int64_t now = pf_monotonic_ns();
    shm_slot_revoke(&supervisor->region, worker->token.slot);
    worker->backoff_ms = worker->backoff_ms == 0 ? CO_BACKOFF_FIRST_MS : worker->backoff_ms * 2;
    if (worker->backoff_ms > CO_BACKOFF_LAST_MS)
        worker->backoff_ms = CO_BACKOFF_LAST_MS;
    worker->start_at_ns = now + worker->backoff_ms * 1000000;
    if (supervisor->fork_failing_ns == 0)
        supervisor->fork_failing_ns = now;
    bool may_pass = cause->code != SLUICE_UNSUPPORTED_FILESYSTEM; /* a filtered system call stays filtered */
    if (co_workers_remain(supervisor) ||
        (may_pass && now - supervisor->fork_failing_ns < CO_FORK_MS * INT64_C(1000000)))
        return;
    shm_error_put(&supervisor->region, supervisor->region.config.workers, cause);
    (void)shm_job_fail(&supervisor->region, cause->code, NULL); /* if the latch is busy, the next failure retries */
}

static sluice_status start_one(co_supervisor *supervisor, uint32_t number, bool *ret_in_child, wk_setup *ret_setup,
                               sluice_error *err)
{
    co_worker_slot *worker = &supervisor->slots[number];
    sluice_error cause;
    PF_ASSERT(worker->state == CO_WORKER_NONE); /* invariant 1 */
    worker->token = shm_slot_assign(&supervisor->region, number);
    if (pf_fork(&worker->child, ret_in_child, &cause) != SLUICE_OK) {
        note_fork_failure(supervisor, worker, &cause);
        return SLUICE_OK;
    }
    if (*ret_in_child) {
        become_worker(supervisor, worker, ret_setup);
        return SLUICE_OK;
    }
    supervisor->fork_failing_ns = 0;
    worker->state = CO_WORKER_STARTED;
    worker->pid = worker->child.pid;
    worker->started_ns = pf_monotonic_ns();
    worker->stopped_since_ns = 0;
    worker->finished_before = shm_tasks_finished(&supervisor->region);
    shm_slot_started(&supervisor->region, number, worker->pid);
    return pf_watch_child(supervisor->watch, &worker->child, number, err);
}

sluice_status co_workers_start(co_supervisor *supervisor, bool *ret_in_child, wk_setup *ret_setup, sluice_error *err)
{
    uint64_t memory_kills = UINT64_MAX; /* read once for all workers: it costs a third of a fork */

    *ret_in_child = false;
    for (uint32_t i = 0; i < supervisor->slot_count && !*ret_in_child; i++) {
        co_worker_slot *worker = &supervisor->slots[i];
        if (worker->state != CO_WORKER_NONE || worker->start_at_ns > pf_monotonic_ns())
            continue;
        if (memory_kills == UINT64_MAX)
            memory_kills = pf_memory_kills();
        worker->memory_kills = memory_kills;
        PF_TRY(start_one(supervisor, i, ret_in_child, ret_setup, err));
    }
    return SLUICE_OK;
}

int64_t co_workers_next_start(const co_supervisor *supervisor)
{
    int64_t next = INT64_MAX;
    for (uint32_t i = 0; i < supervisor->slot_count; i++) {
        const co_worker_slot *worker = &supervisor->slots[i];
        if (worker->state == CO_WORKER_NONE && worker->start_at_ns < next)
            next = worker->start_at_ns;
    }
    return next;
}

bool co_is_crash(int wait_status, uint64_t memory_kills_before)
{
    static const int crashes[] = {SIGSEGV, SIGBUS, SIGILL, SIGFPE, SIGABRT, SIGSYS, SIGTRAP};
    if (!WIFSIGNALED(wait_status))
        return true;
    for (size_t i = 0; i < sizeof crashes / sizeof crashes[0]; i++) {
        if (WTERMSIG(wait_status) == crashes[i])
            return true;
    }
    return WTERMSIG(wait_status) == SIGKILL && pf_memory_kills() != memory_kills_before;
}

static sluice_status reap(co_supervisor *supervisor, uint32_t number, pf_deadline deadline, sluice_error *err)
{
    co_worker_slot *worker = &supervisor->slots[number];
    bool ended = false;
    PF_ASSERT(worker->state == CO_WORKER_STARTED);
    PF_TRY(pf_child_wait(&worker->child, deadline, &ended, &worker->wait_status, err));
    if (!ended)
        return pf_fail(err, SLUICE_INTERNAL, "a killed worker did not exit");
    worker->state = CO_WORKER_REAPED;
    worker->crashed = co_is_crash(worker->wait_status, worker->memory_kills);
    shm_slot_revoke(&supervisor->region, number);
    return SLUICE_OK;
}

sluice_status co_workers_reap(co_supervisor *supervisor, uint32_t number, sluice_error *err)
{
    PF_ASSERT(number < supervisor->slot_count && supervisor->slots[number].state == CO_WORKER_STARTED);
    pf_watch_forget(supervisor->watch, &supervisor->slots[number].child);
    return reap(supervisor, number, pf_deadline_in_ms(CO_LEAVE_MS), err);
}

bool co_workers_remain(const co_supervisor *supervisor)
{
    for (uint32_t i = 0; i < supervisor->slot_count; i++) {
        if (supervisor->slots[i].state == CO_WORKER_STARTED)
            return true;
    }
    return false;
}

sluice_status co_workers_kill(co_supervisor *supervisor, sluice_error *err)
{
    sluice_status status = SLUICE_OK;
    for (uint32_t i = 0; i < supervisor->slot_count; i++) {
        if (supervisor->slots[i].state == CO_WORKER_STARTED)
            pf_child_kill(&supervisor->slots[i].child);
    }
    for (uint32_t i = 0; i < supervisor->slot_count; i++) {
        if (supervisor->slots[i].state != CO_WORKER_STARTED)
            continue;
        sluice_status reaped = co_workers_reap(supervisor, i, status == SLUICE_OK ? err : NULL);
        if (status == SLUICE_OK)
            status = reaped;
    }
    return status;
}

void co_workers_kill_stopped(co_supervisor *supervisor, int64_t now)
{
    int64_t patience_ns = supervisor->options->stopped_seconds * INT64_C(1000000000);
    for (uint32_t i = 0; patience_ns > 0 && i < supervisor->slot_count; i++) {
        co_worker_slot *worker = &supervisor->slots[i];
        if (worker->state != CO_WORKER_STARTED)
            continue;
        if (!pf_child_is_stopped(&worker->child))
            worker->stopped_since_ns = 0;
        else if (worker->stopped_since_ns == 0)
            worker->stopped_since_ns = now;
        else if (now - worker->stopped_since_ns > patience_ns)
            pf_child_kill(&worker->child);
    }
}
