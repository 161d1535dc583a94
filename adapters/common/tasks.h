/*
 * Independent tasks within one plan of a write, run by a pool of workers or, in order, by the planning process.
 *
 * The planning process stays the write's only leader. Workers are forked for one set of tasks and inherit its memory,
 * which they only read, but none of its handles or locks.
 *
 * Crash rule: a task stages files under the write's attempt and returns bytes. If its worker dies it runs again under
 * new names; the first complete result counts, and the other files are removed with the attempt.
 */
#ifndef ADAPTERS_COMMON_TASKS_H
#define ADAPTERS_COMMON_TASKS_H

#include "coord/pool/job.h"
#include "store/read/watch.h"

typedef struct ad_task {
    /* A copy of the plan's write, with this process's graph, base and attempt. The delta has only its commit id, and
     * what the task adds to it or to the read set is freed afterwards. */
    co_write *write;
    wk_spool spool;
    uint32_t index;
    st_watch watch;
    pf_buffer result;
} ad_task;

typedef struct ad_result { /* the unread part of one */
    const uint8_t *data;
    size_t length;
} ad_result;

typedef struct ad_tasks {
    uint32_t count;
    uint64_t work, worker_work; /* in all, and what is worth a worker */
    sluice_status (*run)(const void *context, ad_task *task, sluice_error *err);
    /* In the planning process, in order of index. It must not change what `run` reads. */
    sluice_status (*collect)(void *context, uint32_t index, ad_result *result, sluice_error *err);
    void *context;
} ad_tasks;

typedef struct ad_fork ad_fork;
typedef struct ad_pool { /* from the front end; zeroed: there is none */
    /* How many workers may share so much work, and in what memory. Below 2, no pool is used. */
    sluice_status (*workers)(void *owner, uint64_t work, uint64_t worker_work, unsigned *ret_workers,
                             uint64_t *ret_memory, sluice_error *err);
    /* Has workers call ad_run_forked for each index below `count`. */
    sluice_status (*run)(void *owner, unsigned workers, uint64_t memory, uint32_t count, ad_fork *fork,
                         sluice_error *err);
    void *owner;
} ad_pool;
/* `graph`: the worker's own handle, open for writing. */
sluice_status ad_run_forked(const ad_fork *fork, st_graph *graph, uint32_t index, st_watch watch, sluice_error *err);

/* Gives the write an attempt if it has none. `watch` observes the tasks that run in this process. */
sluice_status ad_run_tasks(co_write *write, const ad_pool *pool, st_watch watch, const ad_tasks *tasks,
                           sluice_error *err);

/* A result is a sequence of items, taken in the order in which they were put. Items are aligned to 8 bytes. */
sluice_status ad_put(ad_task *task, const void *bytes, size_t length, sluice_error *err);
sluice_status ad_put_rows(ad_task *task, const st_row_set *rows, sluice_error *err); /* NULL: none */
sluice_status ad_put_adds(ad_task *task, const st_edit *edit, sluice_error *err);    /* staged ones */
ad_result ad_take(ad_result *result);
/* Both add to what is there. */
sluice_status ad_take_rows(ad_result *result, st_row_set *rows, sluice_error *err);
sluice_status ad_take_adds(ad_result *result, st_edit *edit, sluice_error *err);

#endif
