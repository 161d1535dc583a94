/*
 * Runs a phase of probes, with the scattered keys that its large checks of endpoints read (worker/load/scatter.h).
 *
 * The files are written in a phase before the probes, and removed in one after them. They count against a quota. If they or
 * the probes' own results find no room, they are removed, and the probes run without them.
 */
#include "adapters/load/load_mode.h"
#include "store/bucket/bucket.h"

#define REMOVERS 8u /* freeing large files takes long enough to share */

static bool has_file(wk_scatter_files files, uint32_t number)
{
    return number - files.first < files.count;
}

static sluice_status write_file(void *context, co_task *task, sluice_error *err)
{
    load_job *job = context;
    const bool skips = job->spec->options->skip_bad_rows;
    wk_catalogue rows;

    PF_TRY(skips ? load_dead_get(job, WK_RULE_ENDS, err) : load_probes_get(job, err));
    const wk_probe *probe = job->plan.probes;
    PF_ALWAYS(task->index < job->plan.scatter_files);
    while (!has_file(probe->end_files, task->index) && !has_file(probe->node_files, task->index))
        probe++;
    wk_probe_run run = load_probe_run(job, probe);
    if (skips && job->spec->mode->rules)
        PF_TRY(job->spec->mode->rules->narrow(job, &run, &rows, err));
    return wk_probe_scatter(&run, task->index, err);
}

static sluice_status remove_files(void *context, co_task *task, sluice_error *err)
{
    (void)task;
    return wk_scatter_remove(&((load_job *)context)->runner.spool, err);
}

const co_task_phase load_scatter_phase = {
    "scatter", write_file, .id = 53, .input = &load_plan_input, .streams = true, .after = load_after_result};
const co_task_phase load_release_phase = {"release", remove_files, .id = 54, .input = &load_plan_input,
                                          .streams = true};

static bool lacks_room(sluice_status status)
{
    return status == SLUICE_QUOTA || status == SLUICE_NO_SPACE || status == SLUICE_RESOURCE_LIMIT;
}

static bool uses_files(const load_job *job, wk_rule rule)
{
    if (job->plan.scatter_files == 0 || (rule != LOAD_ALL_RULES && rule != WK_RULE_ENDS))
        return false;
    /* There each machine would download every file whole (coord/pool/exchange.h). */
    return !(job->spec->job.choose_executor && st_is_bucket(job->runner.spool.volume));
}

sluice_status load_probes_run(load_job *job, const co_task_phase *phase, wk_rule rule, sluice_error *err)
{
    const co_runner *runner = &job->runner;
    const uint32_t tasks = load_probe_tasks(job, rule);

    if (!uses_files(job, rule))
        return co_phase_run(runner, phase, tasks, err);
    PF_TRY(wk_scatter_remove(&runner->spool, err)); /* those of a leader that has died */
    sluice_status status = co_phase_run(runner, &load_scatter_phase, job->plan.scatter_files, err);
    if (status == SLUICE_OK)
        status = co_phase_run(runner, phase, tasks, err);
    if (status == SLUICE_OK)
        return co_phase_run(runner, &load_release_phase, REMOVERS, err);
    if (!lacks_room(status))
        return status;
    pf_error_clear(err);
    PF_TRY(wk_scatter_remove(&runner->spool, err));
    return co_phase_run(runner, phase, tasks, err);
}
