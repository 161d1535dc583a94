/*
 * What all tasks of a large mutation share (mutate_bulk.h).
 */
#include "adapters/mutate/mutate_bulk.h"

static sluice_status watch_worker(void *context, uint64_t rows, sluice_error *err)
{
    const mut_job *job = context;
    PF_TRY(st_watch_step(job->task_watch, rows, err));
    return st_watch_step(job->worker_watch, rows, err);
}

sluice_status mut_begin_task(const mut_bulk *bulk, const co_task *task, mut_job *ret_job, sluice_error *err)
{
    *ret_job = (mut_job){.graph = task->write->graph,
                         .text = bulk->job->text,
                         .watch = task->runner ? (st_watch){watch_worker, ret_job} : task->watch,
                         .worker_watch = bulk->job->worker_watch,
                         .task_watch = task->watch,
                         .id_base = bulk->job->id_base,
                         .write = task->write,
                         .schema = st_snapshot_view(task->write->base)->schema,
                         .detachments = bulk->detachments};
    return mut_model_make(ret_job, st_snapshot_view(task->write->base)->schema, err);
}

void mut_take_fault(co_result *result, wk_fault *least)
{
    wk_fault_least(least, (const void *)co_take(result).data);
}
