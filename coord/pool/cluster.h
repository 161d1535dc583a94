/*
 * The executor whose workers are a caller's scheduler: other processes or machines, which share only the graph's storage.
 * The leader, called the driver, runs no task itself.
 *
 *   driver   co_job_run of a job with a cluster. Each phase is a round: its tasks are split into batches, and `map` has the
 *            scheduler turn the text of each batch into that of its result
 *   worker   co_cluster_serve, for one batch. It rebuilds the job from the description that the driver left in the spool
 *
 * Invariants:
 *   1. A batch may run any number of times, at once and after the job has ended. The driver takes one result for it.
 *   2. A result repeats its batch: the attempt, round, plan and base. The driver takes no other.
 *   3. Workers write only under the driver's attempt, whose lock or lease keeps their files from gc, and never to the log.
 *      There are two exceptions. Summaries have a lease of their own (coord/targets/summary.h), and no commit names an
 *      index file (store/index/files.h).
 *   4. Texts are outside input. Beyond its head, a text is read only if it is signed with the commit's secret, which is in
 *      the graph's storage. So no count, struct or file name comes from a sender that has no access to the graph.
 *
 * In a directory, workers join the attempt as those of a pool do. On an object store its files travel (exchange.h).
 * Texts and files hold structs as they lie in memory, so all processes must be of one release.
 */
#ifndef COORD_POOL_CLUSTER_H
#define COORD_POOL_CLUSTER_H

#include "coord/pool/exchange.h"
#include "coord/pool/job.h"

#define CO_BATCHES_MAX 256u /* of a round: each costs its worker time in proportion to the job's description */

/* The input that tells workers what the job is. Only the adapter reads its bytes. */
extern const co_input co_description_input;

/* The kinds of job, each with its own form of description (adapters/cluster_worker.c). */
typedef enum co_cluster_kind {
    CO_CLUSTER_LOAD,
    CO_CLUSTER_MAINTAIN,
    CO_CLUSTER_INDEX_FILES,
    CO_CLUSTER_KINDS
} co_cluster_kind;

typedef struct co_plan_name {
    uint32_t description; /* its number */
    pf_id commit, base;   /* that the plan may become, and is made for */
} co_plan_name;
/* Of the plan that a process of the job has open. A job needs none if its tasks stay valid for every plan. */
typedef co_plan_name co_name_plan_fn(const void *context);

typedef struct co_scheduler {
    const char *release; /* of this program */
    /* As sluice_parts_map_fn. */
    bool (*map)(void *context, const char *const *batches, size_t count, const char **results);
    void *context;
} co_scheduler;

/* ---- the driver ---- */

typedef struct co_cluster {
    co_scheduler scheduler;
    co_cluster_kind kind;
    unsigned workers;           /* for which a job may split its work further; 0: unknown */
    co_name_plan_fn *name_plan; /* NULL: the job has one description, */
    pf_buffer description;      /* which is this. co_cluster_close frees it */
    /* Private */
    const co_job *job;
    const co_runner *runner;
    wk_executor executor, *inner;
    co_exchange exchange;
    uint64_t secret_number; /* 0 before the first round */
    pf_sha256 secret;
} co_cluster;

/* Before co_job_run of a job without a pool: has the cluster run its tasks. Progress and cancellation stay the job's. */
void co_cluster_attach(co_cluster *cluster, co_job *job);
/* After the owner has read the job's spool. Safe if the job never ran. */
void co_cluster_close(co_cluster *cluster);

/* Outside a job: has a worker try co_summaries_purge. Its result is unsigned, so the caller must still run that itself,
 * and then finds nothing left to do. */
void co_cluster_purge_summaries(const co_scheduler *scheduler, st_graph *graph, uint64_t incarnation);

/* ---- a worker ---- */

/* Begins work under another process's attempt. FENCED if that has ended. The caller leaves *ret_attempt, which stays
 * zeroed on an object store: there is nothing to hold, and uploads after the lease's end are garbage that no commit names. */
sluice_status co_cluster_join(st_graph *graph, const pf_id *id, co_attempt *ret_attempt, sluice_error *err);

typedef struct co_cluster_worker {
    st_graph *graph;
    const char *release;
    bool (*cancelled)(void *context); /* may be NULL */
    void *context;
} co_cluster_worker;

typedef struct co_batch co_batch;
/* Makes the job of this description, and calls co_batch_run. */
typedef sluice_status co_serve_fn(st_graph *graph, co_batch *batch, co_result description, sluice_error *err);
/* Runs a batch, and appends the text of its result. That also carries a task's failure to the driver, so this fails only
 * without memory or the secret's storage, or for a text that is no batch of this graph and release. */
sluice_status co_cluster_serve(const co_cluster_worker *worker, co_serve_fn *const serve[CO_CLUSTER_KINDS],
                               const char *text, pf_buffer *result, sluice_error *err);

/* Gives a new process of the job what the driver had before its first plan. */
typedef sluice_status co_adopt_fn(void *context, uint32_t description, sluice_error *err);
/* `adopt` and `name_plan` may be NULL. */
sluice_status co_batch_run(co_batch *batch, co_job *job, co_adopt_fn *adopt, co_name_plan_fn *name_plan,
                           sluice_error *err);

#endif
