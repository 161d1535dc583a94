/*
 * Phases that the caller leads (see phase.h): the steps of a mutation or merge, and large reads.
 *
 * Workers are forked for one phase. They inherit the caller's memory, which they only read, but none of its handles or
 * locks: each opens the graph and the base again. The caller stays the only leader of a write, so these workers never
 * hold a gate or an intent.
 *
 * Crash rule: if its worker dies, a task runs again, so it must not depend on what an earlier try left. In a write it
 * stages files under new names, and those of the other tries are removed with the attempt.
 */
#ifndef COORD_POOL_FORK_H
#define COORD_POOL_FORK_H

#include "coord/pool/phase.h"
#include "coord/pool/pool.h"

typedef struct co_caller {  /* what the front end allows */
    const char *graph_path; /* NULL: this process must not fork */
    unsigned workers;       /* as for co_pool_workers */
    uint64_t memory;        /* as for co_memory_run */
    unsigned stopped_seconds;
} co_caller;

typedef struct co_tasks {
    const co_task_phase *phase;
    void *context;
    uint32_t count;
    uint64_t work; /* of all tasks, in the unit of phase->worker_work */
} co_tasks;

/* The number of workers that the caller may use for this much work. 1: use no pool. */
sluice_status co_fork_workers(const co_caller *caller, uint64_t work, uint64_t worker_work, unsigned *ret_workers,
                              sluice_error *err);
/* The same within a write, whose plan takes part of the memory. *ret_memory is what remains for the pool. */
sluice_status co_write_workers(const co_caller *caller, uint64_t work, uint64_t worker_work, unsigned *ret_workers,
                               uint64_t *ret_memory, sluice_error *err);

/* Runs tasks of a write's plan, in workers or in this process, and collects their results. Gives the write an attempt if
 * it has none. */
sluice_status co_write_tasks(co_write *write, const co_caller *caller, st_watch watch, const co_tasks *tasks,
                             sluice_error *err);

typedef struct co_fork {
    co_tasks tasks;
    st_graph *graph;        /* NULL: the tasks need none */
    st_snapshot *base;      /* may be NULL */
    const co_write *write;  /* NULL: a read, which has no attempt, so the runner stores no results */
    bool stores;            /* a read whose tasks store derived files, so workers open the graph for writing */
    bool precedes_write;    /* a read whose caller goes on to write */
    co_pool_options pool;   /* `workers` and the progress callback */
    const int *descriptors; /* that the tasks use */
    uint32_t descriptor_count;
    uint64_t scope; /* of the results */
} co_fork;
/* Runs the tasks in workers. An error has `committed` false. */
sluice_status co_fork_run(const co_caller *caller, const co_fork *fork, sluice_error *err);

#endif
