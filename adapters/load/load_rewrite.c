/*
 * The stored rows of a load that gives a property another type (adapters/schema/schema_rewrite.h).
 *
 * The rows are rewritten first, and the load is then planned on the result. So the commit has two edits of such a table: the
 * rewrite replaces its list, and the load's own edit follows. The table is read as a whole, and after a conflict only its new
 * fragments are rewritten.
 *
 * Crash rule: rewritten files belong to the attempt until the commit names them. A new leader rewrites all rows again.
 */
#include "adapters/load/load_mode.h"
#include "adapters/schema/schema_change.h"
#include "platform/join.h"

sluice_status load_check_cancelled(void *context, uint64_t rows, sluice_error *err)
{
    const wk_executor *executor = context;

    (void)rows; /* progress counts only the rows of the inputs */
    return executor->cancelled && executor->cancelled(executor->context)
               ? pf_fail(err, SLUICE_CANCELLED, "the operation was cancelled")
               : SLUICE_OK;
}

static sluice_status rewrite_part(void *context, co_task *task, sluice_error *err)
{
    const load_job *job = context;

    task->base = job->plan.stored;
    task->spool = job->runner.spool;
    task->watch = (st_watch){load_check_cancelled, job->runner.executor};
    return schema_rewrite_part(&job->plan.rewrites[task->index], job->payload.schema, NULL, job->plan.number, task,
                               err);
}

const co_task_phase load_rewrite_phase = {"rewrite", rewrite_part, .id = 100, .input = &load_plan_input,
                                          .after = load_after_result};

static sluice_status run_tasks(void *context, co_write *write, const schema_task *tasks, uint32_t count,
                               sluice_error *err)
{
    load_job *job = context;
    pf_buffer buffer = {0};
    sluice_status status = SLUICE_OK;

    PF_TRY(load_plan_begin(job, write->base, &write->delta.commit.id, (load_rewriting){tasks, count, NULL}, err));
    PF_TRY(co_phase_run(&job->runner, &load_rewrite_phase, count, err));
    for (uint32_t i = 0; i < count && status == SLUICE_OK; i++) {
        co_result result;
        status = co_result_read(&job->runner, &load_rewrite_phase, i, &buffer, &result, err);
        if (status == SLUICE_OK)
            status = co_take_adds(&result, tasks[i].made, err);
    }
    pf_buffer_free(&buffer);
    return status;
}

/* An overwrite replaces the list of each named type that has rows (load_declare_replace). */
static bool is_replaced(const void *context, const st_snapshot *base, const st_type_def *type)
{
    const load_job *job = context;

    return job->spec->options->mode == CO_LOAD_OVERWRITE && load_is_named(job, type) && !load_only_adds(job, type) &&
           st_view_table(st_snapshot_view(base), type->table)->rows > 0;
}

sluice_status load_rewrite_run(load_job *job, co_write *write, sluice_error *err)
{
    st_commit *commit = &write->delta.commit;

    PF_ASSERT(write->delta.edit_count == 0);
    job->rewrite.job = (schema_job){job, run_tasks, is_replaced};
    job->rewrite.watch = (st_watch){load_check_cancelled, job->runner.executor};
    PF_TRY(schema_change_rows(&job->rewrite, write, job->payload.schema, err));
    if (write->delta.edit_count == 0)
        return SLUICE_OK;
    write->plan_number++;                              /* the second edit of a table needs other file names */
    if (job->spec->options->mode != CO_LOAD_OVERWRITE) /* a merge takes a load that replaces a list for an overwrite */
        (void)PF_JOIN(commit->kind, sizeof commit->kind, "schema");
    return SLUICE_OK;
}
