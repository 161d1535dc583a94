/*
 * The executor whose workers are a caller's scheduler: other processes or machines, which share only the graph's storage.
 * The leader, called the driver, runs no task itself.
 *
 *   driver   co_job_run of a job with a cluster. Each phase is a round: its tasks are cut into batches, and `map` has the
 *            scheduler turn the text of each batch into that of its result
 *   worker   co_cluster_serve, for one batch. It rebuilds the job from the description that the driver left in the spool
 *
 * Invariants:
 *   1. A batch may run any number of times, at once and after the job has ended. The driver takes one result for it.
 *   2. A result repeats its batch: the attempt, round, plan and base. The driver takes no other.
 *   3. Workers write only under the driver's attempt, whose lock or lease keeps their files from gc, and never to the log.
 *      The summaries after a commit are the exception: they have a lease of their own (coord/targets/summary.h).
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

typedef struct co_plan_name {
    uint32_t description; /* its number */
    pf_id commit, base;   /* that the plan may become, and is made for */
} co_plan_name;
/* Of the plan that a process of the job has open. */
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
    co_name_plan_fn *name_plan;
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

/* ---- a worker ---- */

/* Begins work under another process's attempt. FENCED if that has ended. The caller leaves *ret_attempt, which stays
 * zeroed on an object store: there is nothing to hold, and uploads after the lease's end are garbage that no commit names. */
sluice_status co_cluster_join(st_graph *graph, const pf_id *id, co_attempt *ret_attempt, sluice_error *err);

typedef struct co_batch co_batch;
/* Makes the job of this description, and calls co_batch_run. */
typedef sluice_status co_serve_fn(void *context, co_batch *batch, co_result description, sluice_error *err);
/* Runs a batch, and appends the text of its result. That also carries a task's failure to the driver, so this fails only
 * without memory or the secret's storage, or for a text that is no batch of this graph and release. */
sluice_status co_cluster_serve(st_graph *graph, const char *release, const char *text, co_serve_fn *serve,
                               void *context, pf_buffer *result, sluice_error *err);

/* Gives a new process of the job what the driver had before its first plan. */
typedef sluice_status co_adopt_fn(void *context, uint32_t description, sluice_error *err);
sluice_status co_batch_run(co_batch *batch, co_job *job, co_adopt_fn *adopt, co_name_plan_fn *name_plan,
                           sluice_error *err);

#endif
