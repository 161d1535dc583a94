/*
 * The checks of a strict load. All probes run in one phase, and each task returns the first row that it refuses. The
 * least of these and of the bad rows ends the load, so the error does not depend on the workers.
 */
#include "adapters/load/load_mode.h"

static sluice_status keep_first(void *context, const wk_event *event, sluice_error *err)
{
    (void)err;
    load_refusal_note(context, event);
    return SLUICE_OK;
}

static sluice_status run_probe(void *context, co_task *task, sluice_error *err)
{
    load_refusal refusal = {0};
    wk_probe_run run;

    PF_TRY(load_probe_of_task(context, LOAD_ALL_RULES, task->index, &run, err));
    run.each = keep_first;
    run.context = &refusal;
    PF_TRY(wk_probe_check(&run, err));
    return refusal.any ? co_put(&task->result, &refusal.first, sizeof refusal.first, err) : SLUICE_OK;
}

static sluice_status collect_probe(void *context, uint32_t index, co_result *result, sluice_error *err)
{
    load_job *job = context;
    wk_event event;

    (void)index, (void)err;
    if (result->length == 0)
        return SLUICE_OK;
    co_take_copy(result, &event, sizeof event);
    PF_ALWAYS(event.probe < job->plan.probe_count);
    load_refusal_note(&job->plan.refusals[event.probe], &event);
    return SLUICE_OK;
}

const co_task_phase load_strict_phase = {
    "probe", run_probe, collect_probe, .id = LOAD_PROBE_ID, .input = &load_plan_input, .after = load_after_result};

/* The least fault of a staged row, or of a row that the mode made of one. Those lack their line. */
static sluice_status find_bad_row(load_job *job, wk_fault *ret_fault, sluice_error *err)
{
    const wk_catalogue *made = job->plan.checked;
    const wk_staged *least = NULL;

    load_rows_least(job, ret_fault);
    for (uint32_t i = 0; made != &job->catalogue && i < made->count; i++)
        if (made->items[i].least.present && (!least || wk_fault_before(&made->items[i].least, &least->least)))
            least = &made->items[i];
    if (!least)
        return SLUICE_OK;
    wk_fault fault = least->least;
    PF_TRY(load_fault_locate(job, least, &fault, err));
    wk_fault_least(ret_fault, &fault);
    return SLUICE_OK;
}

sluice_status load_strict_run(load_job *job, sluice_error *err)
{
    wk_fault row;

    if (job->spec->mode->before)
        PF_TRY(job->spec->mode->before(job, err));
    PF_TRY(load_probes_get(job, err));
    PF_TRY(find_bad_row(job, &row, err));
    const uint32_t tasks = load_probe_tasks(job, LOAD_ALL_RULES);
    PF_TRY(PF_FAILPOINT(LOAD_BEFORE_KEY_CHECK, err));
    PF_TRY(load_probes_run(job, &load_strict_phase, LOAD_ALL_RULES, err));
    PF_TRY(PF_FAILPOINT(LOAD_AFTER_KEY_CHECK, err));
    PF_TRY(co_phase_collect(&job->runner, &load_strict_phase, tasks, err));
    return load_fail_least(job, LOAD_ALL_RULES, &row, err);
}
