/*
 * Building index files on a cluster (index_files.h): a job that commits nothing. One phase checks the existing files, and
 * a second builds those that are missing or damaged. So a task that runs twice does not change the count of built files.
 *
 * The job's description is the name of the branch. The input of each phase is a list of files and a commit.
 *
 * Invariant: gc keeps the fragments until the job ends. In a directory the driver's snapshot pins them. On an object store
 * the lease keeps the caller's pin and all later generations, and the driver opens its snapshot after taking the lease.
 *
 * Crash rule: an index file is complete or absent, and gc removes the attempt of a dead driver.
 */
#include "adapters/maintain/index_plan.h"
#include "coord/files/lease.h"
#include "platform/check.h"

typedef struct index_spec {
    const char *branch;
    const co_index_options *options; /* only in the driver */
    co_job job;
} index_spec;

typedef struct index_job {
    co_runner runner;
    const index_spec *spec;
    uint32_t number;   /* of the open input */
    st_snapshot *base; /* NULL: none is open */
    index_files files;
    index_plan plan; /* only in the driver */
} index_job;

typedef struct index_answer {
    co_job_answer job;
    uint64_t built;
} index_answer;

/* ---- the phases ---- */

static sluice_status open_files(void *context, uint32_t number, co_result *bytes, sluice_error *err)
{
    index_job *job = context;
    const co_result files = co_take(bytes), commit = co_take(bytes);

    PF_ASSERT(!job->base); /* a batch has one input */
    job->number = number;
    PF_TRY(PF_ARRAY_EXTEND(&job->files, files.data, files.length / sizeof(index_file), err));
    return st_snapshot_open(job->runner.graph, job->spec->branch, (const char *)commit.data, &job->base, err);
}

static uint32_t current_files(const void *context)
{
    const index_job *job = context;
    return job->base ? job->number : CO_NO_INPUT;
}

static sluice_status check_file(void *context, co_task *task, sluice_error *err)
{
    const index_job *job = context;
    bool damaged = false;

    PF_ASSERT(task->index < job->files.count);
    PF_TRY(index_file_check(job->runner.graph, st_snapshot_view(job->base)->schema, &job->files.items[task->index],
                            &damaged, err));
    return co_put(&task->result, &damaged, sizeof damaged, err);
}

static sluice_status collect_damaged(void *context, uint32_t index, co_result *result, sluice_error *err)
{
    index_plan *plan = &((index_job *)context)->plan;
    bool damaged = false;

    co_take_copy(result, &damaged, sizeof damaged);
    return damaged ? PF_ARRAY_PUSH(&plan->missing, err, plan->existing.items[index]) : SLUICE_OK;
}

static sluice_status build_file(void *context, co_task *task, sluice_error *err)
{
    const index_job *job = context;

    PF_ASSERT(task->index < job->files.count);
    return index_file_build(job->runner.graph, st_snapshot_view(job->base)->schema, &job->files.items[task->index],
                            err);
}

static const co_input files_input = {.name = "files", .limit = 2, .current = current_files, .open = open_files};
static const co_task_phase check_phase = {"check", check_file, collect_damaged, .id = 1, .input = &files_input};
static const co_task_phase build_phase = {"build", build_file, .id = 2, .input = &files_input};
static const co_task_phase *const phases[] = {&check_phase, &build_phase, NULL};

/* ---- the job ---- */

static sluice_status run_phase(index_job *job, const co_task_phase *phase, const index_files *files, sluice_error *err)
{
    char commit[PF_ID_TEXT];
    pf_buffer bytes = {0};
    sluice_status status;

    pf_id_text(&st_snapshot_view(job->base)->head, commit);
    PF_GOTO(status, done, co_put(&bytes, files->items, files->count * sizeof(index_file), err));
    PF_GOTO(status, done, co_put(&bytes, commit, sizeof commit, err));
    PF_GOTO(status, done, co_input_add(&job->runner, &files_input, bytes.data, bytes.length, &job->number, err));
    status = co_phase_run(&job->runner, phase, (uint32_t)files->count, err);
done:
    pf_buffer_free(&bytes);
    return status;
}

static sluice_status lead(void *context, void *answer, sluice_error *err)
{
    index_job *job = context;
    st_graph *graph = job->runner.graph;

    if (st_graph_in_bucket(graph))
        PF_TRY(co_lease_take(graph, &job->runner.attempt.id, 0, false, err));
    PF_TRY(st_snapshot_open(graph, job->spec->branch, NULL, &job->base, err));
    PF_TRY(index_plan_make(graph, st_snapshot_view(job->base), job->spec->options, &job->plan, err));
    PF_TRY(run_phase(job, &check_phase, &job->plan.existing, err));
    PF_TRY(co_phase_collect(&job->runner, &check_phase, (uint32_t)job->plan.existing.count, err));
    PF_TRY(run_phase(job, &build_phase, &job->plan.missing, err));
    ((index_answer *)answer)->built = job->plan.missing.count;
    return SLUICE_OK;
}

static sluice_status open_job(void *context, const void *spec, sluice_error *err)
{
    (void)err;
    ((index_job *)context)->spec = spec;
    return SLUICE_OK;
}

static void close_job(void *context)
{
    index_job *job = context;
    st_snapshot_close(job->base);
    free(job->files.items);
    index_plan_free(&job->plan);
}

static const co_job_type job_type = {sizeof(index_job), sizeof(index_answer), open_job, close_job, lead};

static bool is_cancelled(void *spec)
{
    return st_watch_step(((const index_spec *)spec)->options->watch, 0, NULL) != SLUICE_OK;
}

sluice_status co_index_build_on(const co_scheduler *scheduler, st_graph *graph, const char *branch,
                                const co_index_options *options, uint64_t *ret_built, sluice_error *err)
{
    index_spec spec = {.branch = branch,
                       .options = options,
                       .job = {.type = &job_type,
                               .spec = &spec,
                               .phases = phases,
                               .graph = graph,
                               .pool.progress_context = &spec,
                               .cancelled = is_cancelled}};
    co_cluster cluster = {.scheduler = *scheduler, .kind = CO_CLUSTER_INDEX_FILES};
    index_answer answer = {0};
    sluice_error error = {0};

    co_cluster_attach(&cluster, &spec.job);
    sluice_status status = co_put(&cluster.description, branch, strlen(branch) + 1, &error);
    if (status == SLUICE_OK)
        status = co_job_run(&spec.job, &answer.job, &error);
    co_cluster_close(&cluster);
    if (spec.job.attempt.lock) /* not co_job_end, which would report the outcome of a write */
        (void)co_attempt_finish(graph, &spec.job.attempt, NULL); /* else gc does */
    *ret_built = answer.built;
    if (status != SLUICE_OK && err)
        *err = error;
    return status;
}

sluice_status co_index_serve(st_graph *graph, co_batch *batch, co_result description, sluice_error *err)
{
    index_spec spec = {.branch = (const char *)co_take(&description).data,
                       .job = {.type = &job_type, .spec = &spec, .phases = phases, .graph = graph}};
    return co_batch_run(batch, &spec.job, NULL, NULL, err);
}
