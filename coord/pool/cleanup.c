/*
 * Cleans up after a worker that has been reaped, and kills workers that are stuck in a latch (see
 * coord/pool/supervisor.h).
 *
 * The worker's token is already revoked (workers.c). Cleanup then takes these steps:
 *   1. Release its gates and mark them as orphaned.
 *   2. Requeue its task, and vacate the leadership if it had that. If this death fails the task or the job, first write
 *      the cause to the worker's error cell, which now belongs to the supervisor.
 *   3. Write its exit record, and fail the job if workers keep dying at startup.
 *   4. Schedule its replacement, with back-off, and wake all waiters.
 *
 * Steps 1 and 2 may find a latch busy. They are idempotent, so the supervisor's next iteration repeats both.
 *
 * Cleanup touches no file. If the worker had written an intent, the next leader recovers it (job.h).
 */
#include "coord/pool/supervisor.h"
#include "platform/check.h"
#include "platform/process/tally.h"
#include <stdio.h>
#include <sys/wait.h>

static_assert(WK_TASK_TRIES <= SHM_TASK_CRASHES_MAX && CO_DEATHS_MAX <= SHM_TASK_TRIES_MAX,
              "a task's counters reach the limits before they saturate");
static_assert(CO_STUCK_LATCH_MS + CO_TICK_MS < SHM_WORKER_LATCH_MS, "a stuck holder is killed before waiters time out");

static const shm_limits limits = {.crashes = WK_TASK_TRIES, .relapses = CO_RELAPSES_MAX, .deaths = CO_DEATHS_MAX};

static void describe_exit(int wait_status, char *text, size_t size)
{
    if (WIFSIGNALED(wait_status))
        (void)snprintf(text, size, "signal %d", WTERMSIG(wait_status));
    else
        (void)snprintf(text, size, "exit status %d", WEXITSTATUS(wait_status));
}

/* Writes why this death fails the task or the job, to the cell that the leader or the pool's caller will read. */
static void write_cause(co_supervisor *supervisor, uint32_t number, const shm_loss *loss)
{
    sluice_error cause;
    char how[32];
    describe_exit(supervisor->slots[number].wait_status, how, sizeof how);
    if (loss->job_fails)
        (void)pf_fail(&cause, SLUICE_INTERNAL, "the job leader died %u times without progress, the last time by %s",
                      loss->times, how);
    else
        (void)pf_fail(&cause, SLUICE_INTERNAL, "task %u of phase %u killed its worker %u times, the last time by %s",
                      loss->index, loss->phase % CO_PHASE_IDS, loss->times, how);
    pf_details(&cause, "{\"phase\":%u,\"task\":%u,\"times\":%u}", loss->phase % CO_PHASE_IDS, loss->index, loss->times);
    shm_error_put(&supervisor->region, number, &cause);
}

static sluice_status release_holdings(co_supervisor *supervisor, uint32_t number)
{
    shm_region *region = &supervisor->region;
    shm_owner dead = shm_token_owner(&supervisor->slots[number].token);
    bool crashed = supervisor->slots[number].crashed;
    shm_loss loss;
    PF_ASSERT(supervisor->slots[number].state == CO_WORKER_REAPED);
    PF_ASSERT(!shm_token_holds(region, &supervisor->slots[number].token));
    PF_TRY(shm_gates_bury(region, number, NULL));
    PF_TRY(shm_tasks_loss(region, dead, crashed, &limits, &loss, NULL));
    if (loss.task_fails || loss.job_fails)
        write_cause(supervisor, number, &loss);
    PF_TRY(shm_tasks_bury(region, dead, crashed, &limits, NULL));
    shm_progress_drop(region, number);
    return SLUICE_OK;
}

static void write_exit_record(co_supervisor *supervisor, uint32_t number)
{
    const co_worker_slot *worker = &supervisor->slots[number];
    const shm_slot *slot = &supervisor->region.slots[number];
    const shm_death death = {.slot = number,
                             .generation = worker->token.generation,
                             .pid = (uint64_t)worker->pid,
                             .wait_status = (uint32_t)worker->wait_status,
                             .stage = (shm_stage)slot->stage,
                             .phase = (uint32_t)slot->phase,
                             .index = (uint32_t)slot->index};
    shm_obituary_write(&supervisor->region, &death);
    if (worker->wait_status != 0)
        pf_tally_add(PF_TALLY_WORKER_DEATHS, 1);
}

static void fail_job(co_supervisor *supervisor, const sluice_error *cause)
{
    shm_error_put(&supervisor->region, supervisor->region.config.workers, cause);
    (void)shm_job_fail(&supervisor->region, cause->code, NULL); /* if the latch is busy, the next death retries */
}

static bool any_worker_is_working(const co_supervisor *supervisor)
{
    for (uint32_t i = 0; i < supervisor->slot_count; i++) {
        if (supervisor->slots[i].state == CO_WORKER_STARTED && supervisor->region.slots[i].stage != SHM_STARTING)
            return true;
    }
    return false;
}

/* A worker exited before it could work. If others are working, its slot merely stays empty for a while. If none is,
 * the job cannot be opened, or the workers may be in a crash loop. */
static void note_start_failure(co_supervisor *supervisor, uint32_t number)
{
    const co_worker_slot *worker = &supervisor->slots[number];
    sluice_error cause;
    char how[32];
    if (any_worker_is_working(supervisor)) {
        supervisor->start_failures = 0;
        return;
    }
    supervisor->start_failures++;
    if (WIFEXITED(worker->wait_status) && WEXITSTATUS(worker->wait_status) == WK_LEFT_UNOPENED) {
        shm_error_get(&supervisor->region, number, supervisor->region.errors[number].error.code, &cause);
        fail_job(supervisor, &cause);
    } else if (supervisor->start_failures >= CO_START_FAILURES(supervisor->slot_count)) {
        describe_exit(worker->wait_status, how, sizeof how);
        (void)pf_fail(&cause, SLUICE_INTERNAL, "workers die at startup: %u in a row, the last one by %s",
                      supervisor->start_failures, how);
        fail_job(supervisor, &cause);
    }
}

/* Each consecutive crash without progress doubles the back-off. A kill from outside gets at most the shortest pause,
 * so that the pool resumes as soon as the kills stop. */
static void plan_restart(co_supervisor *supervisor, co_worker_slot *worker)
{
    int64_t now = pf_monotonic_ns();
    PF_ASSERT(worker->state == CO_WORKER_REAPED && worker->backoff_ms <= CO_BACKOFF_LAST_MS);
    bool progress = shm_tasks_finished(&supervisor->region) > worker->finished_before ||
                    now - worker->started_ns >= CO_STEADY_MS * INT64_C(1000000);
    if (progress)
        worker->backoff_ms = 0;
    int64_t pause_ms = worker->backoff_ms;
    if (!worker->crashed && pause_ms > CO_BACKOFF_FIRST_MS)
        pause_ms = CO_BACKOFF_FIRST_MS;
    worker->start_at_ns = now + pause_ms * 1000000;
    if (worker->backoff_ms == 0)
        worker->backoff_ms = CO_BACKOFF_FIRST_MS;
    else if (worker->crashed)
        worker->backoff_ms = worker->backoff_ms < CO_BACKOFF_LAST_MS / 2 ? worker->backoff_ms * 2 : CO_BACKOFF_LAST_MS;
    worker->state = CO_WORKER_NONE;
}

void co_workers_clean_up(co_supervisor *supervisor)
{
    for (uint32_t i = 0; i < supervisor->slot_count; i++) {
        co_worker_slot *worker = &supervisor->slots[i];
        if (worker->state != CO_WORKER_REAPED || release_holdings(supervisor, i) != SLUICE_OK)
            continue;
        write_exit_record(supervisor, i);
        if (supervisor->region.slots[i].stage == SHM_STARTING)
            note_start_failure(supervisor, i);
        else
            supervisor->start_failures = 0;
        plan_restart(supervisor, worker);
        shm_wake_all(&supervisor->region);
    }
}

static void kill_by_pid(co_supervisor *supervisor, int32_t pid)
{
    for (uint32_t i = 0; i < supervisor->slot_count; i++) {
        if (supervisor->slots[i].state == CO_WORKER_STARTED && supervisor->slots[i].pid == pid)
            pf_child_kill(&supervisor->slots[i].child);
    }
}

bool co_latch_is_stuck(co_latch_watch *watched, int64_t now)
{
    int32_t owner = lk_latch_owner(watched->latch);
    uint64_t holds = watched->latch->holds;
    if (owner != 0 && owner == watched->owner && holds == watched->holds)
        return now - watched->since_ns > CO_STUCK_LATCH_MS * INT64_C(1000000);
    watched->owner = owner;
    watched->holds = holds;
    watched->since_ns = now;
    return false;
}

void co_watch_latches(co_supervisor *supervisor)
{
    int64_t now = pf_monotonic_ns();
    for (size_t i = 0; i < sizeof supervisor->latches / sizeof supervisor->latches[0]; i++) {
        if (co_latch_is_stuck(&supervisor->latches[i], now))
            kill_by_pid(supervisor, supervisor->latches[i].owner);
    }
}
