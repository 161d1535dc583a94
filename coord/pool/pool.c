/*
 * The supervisor's main loop, which runs one job with one region and its workers (see coord/pool/pool.h).
 *
 * Crash rules:
 *   - A worker dies: workers.c reaps it, and cleanup.c releases what it held.
 *   - The supervisor dies: the kernel kills its workers with the parent-death signal, and the death pipe is the
 *     fallback. The next writer recovers any intent that they left.
 *   - The region is poisoned: the supervisor kills and reaps all workers, and creates a region with a new epoch. The
 *     job then restarts from what is on disk.
 */
#include "coord/pool/supervisor.h"
#include "platform/check.h"
#include "platform/files/stream_record.h"
#include "platform/files/user_file.h"
#include "platform/process/memory.h"
#include "platform/process/span.h"
#include <stdlib.h>
#include <string.h>

/* The supervisor's copy of how the job ended. The table may not be readable again: its latch can be busy, or the region
 * poisoned. */
typedef struct job_end {
    bool over;
    sluice_status outcome;
    uint32_t cell;
} job_end;

static bool job_is_over(const co_supervisor *supervisor, job_end *end)
{
    if (!end->over)
        end->over = shm_job_is_over(&supervisor->region, &end->outcome, &end->cell);
    return end->over;
}

/* Workers use the region until they are reaped. */
static void free_region(co_supervisor *supervisor)
{
    PF_ASSERT(!co_workers_remain(supervisor));
    pf_failpoints_share(NULL);
    shm_region_free(&supervisor->region);
}

static sluice_status make_region(co_supervisor *supervisor, sluice_error *err)
{
    const shm_config config = SHM_CONFIG_DEFAULT(supervisor->slot_count);
    PF_ASSERT(!co_workers_remain(supervisor)); /* no worker of an earlier region survives */
    PF_TRY(shm_region_make(&config, &supervisor->region, err));
    pf_failpoints_share(supervisor->region.failpoints->passages);
    supervisor->latches[0] = (co_latch_watch){.latch = &supervisor->region.tasks->latch};
    supervisor->latches[1] = (co_latch_watch){.latch = &supervisor->region.gates->latch};
    for (uint32_t i = 0; i < supervisor->slot_count; i++)
        supervisor->slots[i] = (co_worker_slot){.state = CO_WORKER_NONE, .child = {.pid = -1, .pidfd = -1}};
    supervisor->start_failures = 0;
    supervisor->fork_failing_ns = 0;
    if (supervisor->interrupts > 0)
        shm_region_cancel(&supervisor->region);
    sluice_status status = shm_job_start(&supervisor->region, err);
    if (status != SLUICE_OK)
        free_region(supervisor);
    return status;
}

static void show_progress(co_supervisor *supervisor)
{
    wk_progress now;
    shm_progress_sum(&supervisor->region, &now.rows, &now.bytes);
    shm_run_progress(&supervisor->region, &now.phase, &now.tasks_done, &now.tasks_total);
    now.phase %= CO_PHASE_IDS;
    /* A lost task's counts are dropped, but the displayed ones must not decrease. */
    if (now.rows < supervisor->shown.rows)
        now.rows = supervisor->shown.rows;
    if (now.bytes < supervisor->shown.bytes)
        now.bytes = supervisor->shown.bytes;
    supervisor->shown = now;
    if (supervisor->options->progress)
        supervisor->options->progress(supervisor->options->progress_context, &now,
                                      (pf_monotonic_ns() - supervisor->began_ns) / 1000000);
}

/* Samples the memory of all processes. A peak between two samples is missed. */
static void measure_memory(co_supervisor *supervisor)
{
    uint64_t bytes = pf_memory_of(pf_pid());
    for (uint32_t i = 0; i < supervisor->slot_count; i++) {
        if (supervisor->slots[i].state == CO_WORKER_STARTED)
            bytes += pf_memory_of(supervisor->slots[i].pid);
    }
    if (bytes > supervisor->memory_peak)
        supervisor->memory_peak = bytes;
}

/* The first signal asks the leader to cancel, which may be too late. The second one has the workers killed. */
static sluice_status interrupt(co_supervisor *supervisor, uint32_t signal, sluice_error *err)
{
    if (++supervisor->interrupts == 1) {
        shm_region_cancel(&supervisor->region);
        return SLUICE_OK;
    }
    (void)pf_fail(err, SLUICE_CANCELLED, "stopped by a second signal %u", signal);
    if (err)
        err->committed = err->acknowledged = SLUICE_UNKNOWN;
    pf_hint(err, "`sluice log GRAPH` shows whether the write was published; the next writer recovers it");
    return SLUICE_CANCELLED;
}

/* Runs until the job is over or the region is poisoned. *ret_in_child: this process is a newly forked worker. */
static sluice_status supervise(co_supervisor *supervisor, job_end *end, bool *ret_in_child, wk_setup *ret_setup,
                               sluice_error *err)
{
    pf_event event;
    while (!job_is_over(supervisor, end) && shm_region_state(&supervisor->region) == SHM_READY) {
        PF_TRY(co_workers_start(supervisor, ret_in_child, ret_setup, err));
        if (*ret_in_child)
            return SLUICE_OK;
        int64_t now = pf_monotonic_ns();
        if (now >= supervisor->next_tick_ns) {
            supervisor->next_tick_ns = now + CO_TICK_MS * INT64_C(1000000);
            co_watch_latches(supervisor);
            co_workers_kill_stopped(supervisor, now);
            show_progress(supervisor);
            measure_memory(supervisor);
        }
        int64_t wake_ns = co_workers_next_start(supervisor);
        if (wake_ns > supervisor->next_tick_ns)
            wake_ns = supervisor->next_tick_ns;
        PF_TRY(pf_watch_next(supervisor->watch, (pf_deadline){wake_ns}, &event, err));
        /* Idle workers exit once the job is over, which may be before the leader has woken the supervisor. */
        supervisor->lost_worker |= event.kind == PF_EVENT_CHILD && !job_is_over(supervisor, end);
        if (event.kind == PF_EVENT_CHILD)
            PF_TRY(co_workers_reap(supervisor, event.tag, err));
        else if (event.kind == PF_EVENT_INTERRUPT)
            PF_TRY(interrupt(supervisor, event.signal, err));
        co_workers_clean_up(supervisor);
    }
    return SLUICE_OK;
}

/* The job is over, so idle workers exit at once. Waits for them until CO_LEAVE_MS or a signal. The caller kills the
 * rest. */
static sluice_status await_exits(co_supervisor *supervisor, sluice_error *err)
{
    pf_deadline deadline = pf_deadline_in_ms(CO_LEAVE_MS);
    pf_event event = {.kind = PF_EVENT_BELL};
    measure_memory(supervisor);
    shm_region_end(&supervisor->region);
    while (co_workers_remain(supervisor) && event.kind != PF_EVENT_NONE && event.kind != PF_EVENT_INTERRUPT) {
        PF_TRY(pf_watch_next(supervisor->watch, deadline, &event, err));
        if (event.kind == PF_EVENT_CHILD)
            PF_TRY(co_workers_reap(supervisor, event.tag, err));
    }
    supervisor->interrupts += event.kind == PF_EVENT_INTERRUPT;
    return SLUICE_OK;
}

static sluice_status take_outcome(const co_supervisor *supervisor, const job_end *end, void *result, sluice_error *err)
{
    sluice_error failed;
    PF_ALWAYS(end->over);
    if (end->outcome == SLUICE_OK) {
        memcpy(result, supervisor->region.result->bytes, supervisor->job->result_size);
        return SLUICE_OK;
    }
    shm_error_get(&supervisor->region, end->cell, end->outcome, &failed);
    if (err)
        *err = failed;
    return failed.code;
}

static bool has_succeeded(const co_supervisor *supervisor, job_end *end)
{
    return shm_region_state(&supervisor->region) != SHM_POISONED && job_is_over(supervisor, end) &&
           end->outcome == SLUICE_OK;
}

/* Creates a region and runs the job in it. *ret_damaged: it was poisoned, and the job must restart in a new one. */
static sluice_status run_in_region(co_supervisor *supervisor, void *result, bool *ret_damaged, pf_id *ret_epoch,
                                   sluice_error *err)
{
    bool in_child = false;
    wk_setup setup;
    job_end end = {0};
    PF_TRY(make_region(supervisor, err));
    sluice_status status = co_workers_start(supervisor, &in_child, &setup, err);
    const int64_t span = pf_span_begin();
    if (status == SLUICE_OK && !in_child)
        status = supervise(supervisor, &end, &in_child, &setup, err);
    if (in_child)
        pf_leave(wk_work(&setup));
    pf_span_end(span, "watch", "pool", supervisor->slot_count);
    *ret_damaged = status == SLUICE_OK && shm_region_state(&supervisor->region) == SHM_POISONED;
    if (status == SLUICE_OK && !*ret_damaged)
        (void)await_exits(supervisor, NULL); /* remaining workers are killed below */
    else
        supervisor->lost_worker = true;
    sluice_status killed = co_workers_kill(supervisor, *ret_damaged ? err : NULL);
    if (*ret_damaged) {
        status = killed;
    } else if (status == SLUICE_OK || has_succeeded(supervisor, &end)) { /* the job's outcome outranks our own errors */
        pf_error_clear(err);
        show_progress(supervisor);
        status = take_outcome(supervisor, &end, result, err);
    }
    *ret_epoch = supervisor->region.header->epoch;
    if (!co_workers_remain(supervisor))
        free_region(supervisor);
    return status;
}

static sluice_status run_job(co_supervisor *supervisor, void *result, sluice_error *err)
{
    for (unsigned regions = 0; regions < CO_REGIONS_MAX; regions++) {
        bool damaged = false;
        pf_id epoch;
        PF_TRY(run_in_region(supervisor, result, &damaged, &epoch, err));
        if (!damaged)
            return SLUICE_OK;
        PF_ASSERT(supervisor->given_up_count < CO_REGIONS_MAX);
        supervisor->given_up[supervisor->given_up_count++] = epoch;
    }
    return pf_fail(err, SLUICE_INTERNAL, "the job damaged the shared region %u times", CO_REGIONS_MAX);
}

/* A lost worker may have committed. The process that reported the error, this one or a later leader, cannot know. */
static void mark_outcome_unknown(const co_supervisor *supervisor, sluice_error *err)
{
    if (!supervisor->lost_worker || err->committed == SLUICE_TRUE || err->code == SLUICE_IDEMPOTENCY_CONFLICT)
        return; /* the last two come from the log */
    err->committed = err->acknowledged = SLUICE_UNKNOWN;
    if (supervisor->options->check_log) /* after a second signal, do not wait for that */
        *supervisor->options->check_log = !co_workers_remain(supervisor) && supervisor->interrupts < 2;
}

/* Lists the descriptors that every worker keeps open, besides the standard ones. */
static sluice_status list_descriptors(co_supervisor *supervisor, sluice_error *err)
{
    const wk_job *job = supervisor->job;
    const pf_stream_records records = pf_stream_records_get();
    supervisor->keep = malloc((job->descriptor_count + records.count + 3) * sizeof *supervisor->keep);
    if (!supervisor->keep)
        return pf_fail_memory(err);
    supervisor->keep[supervisor->keep_count++] = pf_watch_bell(supervisor->watch);
    supervisor->keep[supervisor->keep_count++] = supervisor->pipe.worker;
    supervisor->keep[supervisor->keep_count++] = pf_inputs_confirmer();
    for (uint32_t i = 0; i < records.count; i++)
        supervisor->keep[supervisor->keep_count++] = records.descriptors[i];
    for (uint32_t i = 0; i < job->descriptor_count; i++)
        supervisor->keep[supervisor->keep_count++] = job->descriptors[i];
    return SLUICE_OK;
}

sluice_status co_pool_run(const wk_job *job, const co_pool_options *options, void *result, sluice_error *err)
{
    sluice_status status = SLUICE_OK;
    if (options->workers == 0 || options->workers > SHM_WORKERS_MAX)
        return pf_fail(err, SLUICE_USAGE, "a pool has 1 to %u workers", SHM_WORKERS_MAX);
    PF_ALWAYS(job->result_size <= WK_RESULT_MAX);
    co_supervisor *supervisor = calloc(1, sizeof *supervisor);
    if (!supervisor)
        return pf_fail_memory(err);
    supervisor->job = job;
    supervisor->options = options;
    supervisor->slot_count = options->workers;
    supervisor->pipe = (pf_death_pipe){.supervisor = -1, .worker = -1};
    supervisor->began_ns = pf_monotonic_ns();
    PF_GOTO(status, done, pf_watch_open(&supervisor->watch, err));
    PF_GOTO(status, done, pf_death_pipe_make(&supervisor->pipe, err));
    PF_GOTO(status, done, list_descriptors(supervisor, err));
    status = run_job(supervisor, result, err);
    if (status != SLUICE_OK && err)
        mark_outcome_unknown(supervisor, err);
    if (options->peak)
        *options->peak = supervisor->memory_peak;
    if (options->interrupted)
        *options->interrupted = supervisor->interrupts > 0;
done:
    pf_death_pipe_close(&supervisor->pipe);
    pf_watch_close(supervisor->watch);
    free(supervisor->keep);
    free(supervisor);
    return status;
}

sluice_status co_pool_workers(unsigned asked, unsigned *ret_workers, bool *ret_asked, sluice_error *err)
{
    const char *text = getenv("SLUICE_WORKERS");
    char *end = NULL;

    *ret_workers = asked > 0 ? asked : pf_processors();
    if (asked == 0 && *ret_workers > SHM_WORKERS_MAX)
        *ret_workers = SHM_WORKERS_MAX;
    *ret_asked = asked > 0 || (text != NULL && *text != '\0');
    if (asked > 0 || !*ret_asked)
        return SLUICE_OK;
    unsigned long value = strtoul(text, &end, 10);
    if (*text < '0' || *text > '9' || *end != '\0' || value == 0 || value > UINT32_MAX)
        return pf_fail_private(err, SLUICE_USAGE, "SLUICE_WORKERS is not a valid number of workers",
                               "SLUICE_WORKERS: \"%s\" is not a valid number of workers", text);
    *ret_workers = (unsigned)value;
    return SLUICE_OK;
}
