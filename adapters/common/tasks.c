/* See tasks.h. */
#include "adapters/common/tasks.h"
#include "platform/check.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define ALIGNMENT 8u

struct ad_fork {
    const co_write *write;
    const ad_tasks *tasks;
    uint64_t number; /* in the names of the results */
};

/* `own` has the graph, the base and the attempt. */
static sluice_status run_task(const ad_fork *fork, co_write own, ad_task *task, sluice_error *err)
{
    own.plan_number = fork->write->plan_number;
    own.delta.commit.id = fork->write->delta.commit.id;
    task->write = &own;
    task->spool = co_attempt_spool(own.graph, own.attempt);
    sluice_status status = fork->tasks->run(fork->tasks->context, task, err);
    task->write = NULL;
    st_delta_free(&own.delta);
    co_read_set_free(&own.reads);
    return status;
}

static void name_result(const ad_fork *fork, uint32_t index, char ret_name[WK_SPOOL_NAME])
{
    (void)snprintf(ret_name, WK_SPOOL_NAME, "result-%016" PRIx64 "-%u", fork->number, index);
}

sluice_status ad_run_forked(const ad_fork *fork, st_graph *graph, uint32_t index, st_watch watch, sluice_error *err)
{
    const st_view *view = st_snapshot_view(fork->write->base);
    const st_reach base = {view->incarnation, view->generation, view->index};
    co_attempt attempt = {0};
    co_write own = {.graph = graph, .attempt = &attempt};
    ad_task task = {.index = index, .watch = watch};
    char name[WK_SPOOL_NAME];
    sluice_status status;
    name_result(fork, index, name);
    PF_TRY(co_attempt_join(graph, &fork->write->attempt->id, &attempt, err));
    PF_GOTO(status, done, st_snapshot_open_commit(graph, &base, &own.base, err));
    PF_GOTO(status, done, run_task(fork, own, &task, err));
    status = wk_spool_put(&task.spool, name, task.result.data, task.result.length, NULL, err);
done:
    pf_buffer_free(&task.result);
    st_snapshot_close(own.base);
    co_attempt_leave(&attempt);
    return status;
}

static sluice_status read_result(const ad_fork *fork, ad_task *task, sluice_error *err)
{
    const wk_spool spool = co_attempt_spool(fork->write->graph, fork->write->attempt);
    char name[WK_SPOOL_NAME];
    bool found = false;
    name_result(fork, task->index, name);
    PF_TRY(wk_spool_get(&spool, name, &task->result, &found, err));
    return found ? SLUICE_OK : pf_fail(err, SLUICE_INTERNAL, "the result of task %u is missing", task->index);
}

sluice_status ad_run_tasks(co_write *write, const ad_pool *pool, st_watch watch, const ad_tasks *tasks,
                           sluice_error *err)
{
    ad_fork fork = {write, tasks, pf_random_u64()};
    unsigned workers = 1;
    uint64_t memory = 0;
    sluice_status status = SLUICE_OK;
    PF_TRY(co_write_need_attempt(write, err));
    if (pool->workers && tasks->count > 1)
        PF_TRY(pool->workers(pool->owner, tasks->work, tasks->worker_work, &workers, &memory, err));
    if (workers > 1) {
        write->attempt->litter = true; /* a worker may die */
        PF_TRY(
            pool->run(pool->owner, workers < tasks->count ? workers : tasks->count, memory, tasks->count, &fork, err));
    }
    const co_write own = {.graph = write->graph, .base = write->base, .attempt = write->attempt};
    for (uint32_t i = 0; i < tasks->count && status == SLUICE_OK; i++) {
        ad_task task = {.index = i, .watch = watch};
        status = workers > 1 ? read_result(&fork, &task, err) : run_task(&fork, own, &task, err);
        if (status == SLUICE_OK)
            status = tasks->collect(tasks->context, i, &(ad_result){task.result.data, task.result.length}, err);
        pf_buffer_free(&task.result);
    }
    return status;
}

/* ---- results ---- */

sluice_status ad_put(ad_task *task, const void *bytes, size_t length, sluice_error *err)
{
    const uint64_t header = length;
    PF_TRY(pf_buffer_append(&task->result, &header, sizeof header, err));
    PF_TRY(pf_buffer_append(&task->result, bytes, length, err));
    return pf_buffer_align(&task->result, ALIGNMENT, err);
}

ad_result ad_take(ad_result *result)
{
    uint64_t length;
    PF_ALWAYS(result->length >= sizeof length);
    memcpy(&length, result->data, sizeof length);
    const ad_result item = {result->data + sizeof length, length};
    size_t taken = sizeof length + (length + ALIGNMENT - 1) / ALIGNMENT * ALIGNMENT;
    PF_ALWAYS(length < result->length && taken <= result->length);
    result->data += taken;
    result->length -= taken;
    return item;
}

static sluice_status put_encoded(ad_task *task, sluice_status encoded, pf_buffer *bytes, sluice_error *err)
{
    sluice_status status = encoded == SLUICE_OK ? ad_put(task, bytes->data, bytes->length, err) : encoded;
    pf_buffer_free(bytes);
    return status;
}

sluice_status ad_put_rows(ad_task *task, const st_row_set *rows, sluice_error *err)
{
    pf_buffer bytes = {0};
    return put_encoded(task, st_row_set_count(rows) ? st_deletion_encode(0, rows, &bytes, err) : SLUICE_OK, &bytes,
                       err);
}

sluice_status ad_take_rows(ad_result *result, st_row_set *rows, sluice_error *err)
{
    const ad_result item = ad_take(result);
    st_row_set *more = NULL;
    if (item.length == 0)
        return SLUICE_OK;
    PF_TRY(st_deletion_decode(item.data, item.length, 0, "a task's result", &more, err));
    sluice_status status = st_row_set_add_set(rows, more, err);
    st_row_set_free(more);
    return status;
}

sluice_status ad_put_adds(ad_task *task, const st_edit *edit, sluice_error *err)
{
    PF_TRY(ad_put(task, edit->adds, edit->add_count * sizeof *edit->adds, err));
    for (const st_edit_add *add = edit->adds; edit->add_count > 0 && add < edit->adds + edit->add_count; add++) {
        PF_ASSERT(!add->fragment.attached);
        PF_TRY(ad_put(task, add->runs, add->run_count * sizeof *add->runs, err));
    }
    return SLUICE_OK;
}

sluice_status ad_take_adds(ad_result *result, st_edit *edit, sluice_error *err)
{
    const ad_result item = ad_take(result);
    const size_t count = item.length / sizeof(st_edit_add);
    st_edit_add *adds = reallocarray(edit->adds, edit->add_count + count + 1, sizeof *adds);
    if (!adds)
        return pf_fail_memory(err);
    edit->adds = adds;
    for (size_t i = 0; i < count; i++) {
        const ad_result runs = ad_take(result);
        st_edit_add *add = &adds[edit->add_count];
        memcpy(add, item.data + i * sizeof *add, sizeof *add);
        if (!(add->runs = malloc(runs.length + 1)))
            return pf_fail_memory(err);
        memcpy(add->runs, runs.data, runs.length);
        edit->add_count++;
    }
    return SLUICE_OK;
}
