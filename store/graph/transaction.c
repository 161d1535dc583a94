/*
 * Transactions on a graph handle (store/graph/transaction.h). Logs only grow and their caches rely on it, so after an
 * undone transaction the logs are rewound and the caches dropped.
 */
#include "store/graph/transaction.h"
#include "store/graph/internal.h"
#include "store/log/rewind.h"

typedef struct graph_transaction {
    st_graph *graph;
    st_transaction_fn *run;
    void *context;
    uint32_t log_count; /* logs opened later may be of branches that the transaction created */
} graph_transaction;

bool st_graph_in_bucket(st_graph *graph)
{
    return st_is_bucket(graph->volume);
}

static sluice_status run_once(void *context, sluice_error *err)
{
    graph_transaction *transaction = context;
    transaction->log_count = transaction->graph->log_count;
    return transaction->run(transaction->context, err);
}

static sluice_status forget_changes(void *context, sluice_error *err)
{
    /* Whatever may remember a generation that this handle appended. */
    static const st_kept_kind derived[] = {ST_KEPT_WORKSPACE, ST_KEPT_OPERATIONS, ST_KEPT_RECEIPTS,
                                           ST_KEPT_HEADS,     ST_KEPT_RECORDS,    ST_KEPT_UNRECORDED};
    const graph_transaction *transaction = context;
    st_graph *graph = transaction->graph;

    for (size_t i = 0; i < sizeof derived / sizeof *derived; i++)
        st_graph_forget(graph, derived[i]);
    graph->now_at = graph->old_receipts.newest = graph->used_ids.first = 0;
    st_graph_keep_logs(graph, transaction->log_count);
    for (uint32_t i = 0; i < graph->log_count; i++)
        PF_TRY(st_log_rewind(graph->logs[i].log, err));
    return graph->control ? st_log_rewind(graph->control, err) : SLUICE_OK;
}

sluice_status st_graph_transact(st_graph *graph, st_transaction_fn *run, void *context, pf_deadline deadline,
                                sluice_error *err)
{
    graph_transaction state = {.graph = graph, .run = run, .context = context};
    const st_transaction transaction = {
        .context = &state, .run = run_once, .undone = forget_changes, .deadline = deadline};
    return st_bucket_transact(graph->volume, &transaction, err);
}
