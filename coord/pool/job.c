/*
 * The attempt, executor, commit outcome and cleanup of a job (see coord/pool/job.h).
 */
#include "coord/pool/job.h"
#include "coord/pool/memory.h"
#include "coord/stages/commit_outcome.h"
#include "platform/array.h"
#include "platform/check.h"
#include "platform/clock.h"
#include "platform/process/span.h"
#include "store/bucket/bucket.h"
#include <assert.h>
#include <string.h>

#define LEADER_MARKER "conducted" /* a file in the spool: a leader has begun the write */

co_request co_job_request(const char *branch, const pf_id *operation)
{
    bool given = !pf_id_is_nil(operation);
    return (co_request){.branch = branch ? branch : "main",
                        .operation = given ? *operation : pf_id_new_operation(),
                        .operation_given = given};
}

/* ---- workers ---- */

/* The executor's number of a phase holds its id and its input. */
static_assert((uint64_t)CO_INPUTS_MAX * CO_PHASE_IDS <= WK_PHASE_ANEW, "the number leaves room for the flag");

typedef struct worker {
    const co_job *job;
    co_runner *runner;
} worker;

static void close_worker(void *context)
{
    worker *self = context;
    if (self->runner) {
        self->job->type->close(self->runner);
        co_attempt_leave(&self->runner->attempt);
        if (self->job->graph_path)
            st_graph_close(self->runner->graph);
    }
    free(self->runner);
    free(self);
}

/* The job is over. The workers delete its large files, since the owner alone would take as long as a phase. */
static void end_worker(void *context)
{
    const worker *self = context;
    if (self->job->graph_path && !self->job->borrowed)
        (void)wk_spool_drop_scratch(&self->runner->spool, NULL); /* the owner removes the rest */
    close_worker(context);
}

static sluice_status join(worker *self, wk_executor *executor, sluice_error *err)
{
    const co_job *job = self->job;
    co_runner *runner = self->runner = calloc(1, job->type->context_size);

    if (!runner)
        return pf_fail_memory(err);
    *runner = (co_runner){.context = runner, .executor = executor, .graph = job->graph_path ? NULL : job->graph};
    if (job->graph_path)
        PF_TRY(co_graph_open(job->graph_path, PF_WRITE, job->registry, &runner->graph, err));
    PF_TRY(co_attempt_join(runner->graph, &job->attempt.id, &runner->attempt, err));
    runner->spool = co_attempt_spool(runner->graph, &runner->attempt);
    return job->type->open(runner, job->spec, err);
}

static sluice_status open_worker(const void *job, wk_executor *executor, void **ret_context, sluice_error *err)
{
    worker *self = NULL;

    PF_TRY(PF_NEW(self, 1, err));
    self->job = job;
    sluice_status status = join(self, executor, err);
    if (status == SLUICE_OK)
        *ret_context = self;
    else
        close_worker(self);
    return status;
}

const co_task_phase *co_job_phase(const co_job *job, uint32_t number)
{
    const co_task_phase *const *phase = job->phases;
    while (*phase && (*phase)->id != number % CO_PHASE_IDS)
        phase++;
    PF_ALWAYS(*phase);
    return *phase;
}

sluice_status co_job_task(const co_job *job, const co_runner *runner, uint32_t number, uint32_t index,
                          sluice_error *err)
{
    co_task task = {.phase = co_job_phase(job, number), .index = index};
    const int64_t span = pf_span_begin();

    if (task.phase->input)
        PF_TRY(co_input_open(runner, task.phase->input, number / CO_PHASE_IDS, err));
    PF_TRY(co_task_run(runner, &task, err));
    pf_span_end(span, "task", task.phase->name, index);
    return SLUICE_OK;
}

static sluice_status run_task(void *context, uint32_t number, uint32_t index, sluice_error *err)
{
    const worker *self = context;
    return co_job_task(self->job, self->runner, number, index, err);
}

static sluice_status lead(void *context, wk_executor *executor, void *answer, sluice_error *err)
{
    const worker *self = context;
    const int64_t span = pf_span_begin();

    PF_ASSERT(executor == self->runner->executor);
    if (self->job->choose_executor)
        self->job->choose_executor(self->job->executor_context, self->runner);
    sluice_status status = self->job->type->lead(self->runner, answer, err);
    pf_span_end(span, "lead", "job", executor->workers);
    return status;
}

sluice_status co_phase_run(const co_runner *runner, const co_task_phase *phase, uint32_t count, sluice_error *err)
{
    const uint32_t input = phase->input ? phase->input->current(runner->context) : 0;
    const uint32_t number = input * CO_PHASE_IDS + phase->id;

    PF_ASSERT(input < CO_INPUTS_MAX);
    if (count == 0)
        return SLUICE_OK;
    const int64_t span = pf_span_begin();
    PF_TRY(
        runner->executor->run(runner->executor->context, phase->lasting ? number : number | WK_PHASE_ANEW, count, err));
    pf_span_end(span, "phase", phase->name, count);
    return SLUICE_OK;
}

sluice_status co_job_write(co_runner *runner, const co_request *request, const co_adapter *adapter,
                           co_job_answer *ret_answer, sluice_error *err)
{
    co_attempt *attempt = &runner->attempt;
    co_receipt receipt;
    bool first = false;

    PF_TRY(wk_spool_put(&runner->spool, LEADER_MARKER, "", 0, &first, err));
    attempt->litter = !first; /* a dead leader may have staged a plan */
    PF_TRY(co_write_run(runner->graph, request, attempt, runner->executor, adapter, runner->context, &receipt, err));
    *ret_answer = (co_job_answer){.receipt = receipt,
                                  .found = receipt.repeated,
                                  .litter = attempt->litter,
                                  .uncertain = attempt->uncertain,
                                  .incarnation = attempt->incarnation,
                                  .since = attempt->since};
    if (!first && !request->operation_given) /* the user did not repeat a request that a predecessor committed */
        ret_answer->receipt.repeated = false;
    return SLUICE_OK;
}

/* ---- the owner ---- */

static void report_progress(void *observer, const wk_progress *progress)
{
    const co_job *job = observer;
    job->pool.progress(job->pool.progress_context, progress, (pf_monotonic_ns() - job->started_ns) / 1000000);
}

static bool is_cancelled(void *observer)
{
    const co_job *job = observer;
    return job->cancelled(job->pool.progress_context);
}

static sluice_status run_inline(co_job *job, const wk_job *tasks, co_job_answer *answer, sluice_error *err)
{
    wk_job observed = *tasks;
    observed.observer = job;
    observed.progress = job->pool.progress ? report_progress : NULL;
    observed.cancelled = job->cancelled ? is_cancelled : NULL;
    return wk_run_inline(&observed, answer, err);
}

/* Replaces an unknown outcome by what the log proves. `incarnation` is the branch's when the job began, 0 for a new one. */
static void resolve_outcome(const co_job *job, uint64_t incarnation, sluice_error *err)
{
    const co_request *request = &job->request;
    co_commit_outcome outcome;

    pf_id_text(&request->operation, err->operation_id);
    bool known = co_find_commit_outcome(job->graph, request->branch, &request->operation, &outcome, NULL) == SLUICE_OK;
    /* The receipts of a branch that was deleted meanwhile are lost. */
    if (incarnation != 0 && outcome.incarnation != incarnation)
        known = false;
    /* A commit older than this job may be of another request under the same id. */
    if (outcome.committed && request->operation_given &&
        pf_id_time_ms(&outcome.commit) < pf_id_time_ms(&job->attempt.id))
        known = false;
    if (!known) {
        pf_hint(err, "it may be committed; retry with operation id %s, which applies it at most once",
                err->operation_id);
    } else if (outcome.committed) {
        err->committed = err->acknowledged = SLUICE_TRUE;
        pf_id_text(&outcome.commit, err->commit_id);
        pf_hint(err, "it is committed; the same request with operation id %s returns its result", err->operation_id);
    } else {
        err->committed = err->acknowledged = SLUICE_FALSE;
        err->commit_id[0] = '\0';
    }
}

static sluice_status run_pool(co_job *job, const wk_job *tasks, co_job_answer *answer, sluice_error *err)
{
    co_pool_options pool = job->pool;
    uint64_t incarnation = 0;
    bool check_log = false;

    pool.peak = &job->memory_peak;
    pool.check_log = &check_log;
    PF_TRY(co_graph_registry(job->graph, &job->registry, err));
    if (!job->request.creates)
        PF_TRY(st_ref_read(job->graph, job->request.branch, &incarnation, err));
    sluice_status status = co_memory_run(tasks, job->memory, pool.workers, &pool, answer, err);
    if (check_log)
        resolve_outcome(job, incarnation, err);
    return status;
}

/* A phase with the name of another would take that one's result files for its own. A job may list a phase twice. */
static void assert_distinct_phases(const co_job *job)
{
    for (const co_task_phase *const *phase = job->phases; *phase; phase++) {
        PF_ALWAYS((*phase)->id > 0 && co_job_phase(job, (*phase)->id) == *phase);
        for (const co_task_phase *const *earlier = job->phases; earlier < phase; earlier++)
            PF_ASSERT(*earlier == *phase || strcmp((*earlier)->name, (*phase)->name) != 0);
    }
}

sluice_status co_job_run(co_job *job, co_job_answer *answer, sluice_error *err)
{
    const wk_job tasks = {.spec = job,
                          .descriptors = job->descriptors,
                          .descriptor_count = job->descriptor_count,
                          .result_size = job->type->answer_size,
                          .open = open_worker,
                          .close = end_worker,
                          .task = run_task,
                          .conduct = lead};

    assert_distinct_phases(job);
    PF_TRY(pf_spans_check(err));
    job->started_ns = pf_monotonic_ns();
    PF_TRY(job->borrowed ? co_attempt_join(job->graph, job->borrowed, &job->attempt, err)
                         : co_attempt_make(job->graph, &job->attempt, err));
    job->spool = co_attempt_spool(job->graph, &job->attempt);
    PF_TRY(job->graph_path ? run_pool(job, &tasks, answer, err) : run_inline(job, &tasks, answer, err));
    job->answered = true;
    job->seconds = (double)(pf_monotonic_ns() - job->started_ns) / 1e9;
    return job->graph_path ? st_bucket_refresh(st_graph_volume(job->graph), err) : SLUICE_OK; /* to see the commit */
}

/* Errors of the cleanup are ignored: gc removes what it leaves. */
void co_job_end(co_job *job, const co_job_answer *answer, sluice_status status, sluice_error *err)
{
    co_attempt *attempt = &job->attempt;
    uint64_t files, bytes;

    if (job->borrowed) {
        co_attempt_leave(attempt);
    } else if (job->answered) {
        attempt->litter = answer->litter;
        attempt->uncertain = answer->uncertain;
        attempt->incarnation = answer->incarnation;
        attempt->since = answer->since;
        (void)co_attempt_finish(job->graph, attempt, NULL);
    } else if (attempt->lock) {
        co_attempt_leave(attempt);
        if (err->committed == SLUICE_FALSE)
            (void)co_attempt_sweep(job->graph, &attempt->id, &files, &bytes, NULL);
    }
    if (status == SLUICE_OK)
        return;
    if (job->answered)
        co_write_stands(&answer->receipt, err);
    co_write_not_begun(job->graph, &job->request, err);
}
