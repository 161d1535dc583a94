/*
 * Starting statements, and reads (adapters/query/query.h).
 *
 * A read at a head takes the session's graph while it runs, and puts it back with its pin released. So a second read at
 * the same time opens its own, and an idle handle keeps nothing from gc.
 */
#include "adapters/query/statement.h"
#include "platform/reason.h"
#include "query/graph/graph_memory.h"
#include "query/run/test_procedures.h"
#include "store/edges/topology.h"

/* ---- the session ---- */

static void drop_graph(ad_session *session)
{
    qy_graph_close(session->graph);
    st_snapshot_close(session->snapshot);
    session->graph = NULL;
    session->snapshot = NULL;
}

static void free_session(void *data)
{
    ad_session *session = data;
    drop_graph(session);
    qy_cache_free(session->statements);
    qy_catalog_clear(&session->catalog);
    pf_arena_free(&session->procedures);
    free(session);
}

sluice_status ad_session_of(st_graph *handle, ad_session **ret_session, sluice_error *err)
{
    ad_session *session = st_graph_keep(handle, ST_KEPT_QUERIES, sizeof *session, free_session);
    if (!session)
        return pf_fail_memory(err);
    *ret_session = session;
    if (session->statements)
        return SLUICE_OK;
    session->seed = pf_random_u64();
    qy_procedure *procedures;
    size_t count;
    PF_TRY(qy_test_procedures(&session->procedures, &procedures, &count, err));
    return qy_cache_create(procedures, count, &session->statements, err);
}

void ad_session_release(st_graph *handle)
{
    ad_session *session = st_graph_kept(handle, ST_KEPT_QUERIES)->data;
    if (session)
        drop_graph(session);
}

/* ---- reads ---- */

static sluice_status take_head(co_query_result *result, const char *branch, sluice_error *err)
{
    ad_session *session = st_graph_kept(result->handle, ST_KEPT_QUERIES)->data;
    if (session->snapshot && qy_graph_suits_limit(session->graph, result->statement.options.memory_bytes) &&
        st_snapshot_resume(session->snapshot, branch)) {
        result->snapshot = session->snapshot;
        result->run.graph = session->graph;
        session->snapshot = NULL;
        session->graph = NULL;
        return SLUICE_OK;
    }
    drop_graph(session);
    return st_snapshot_open(result->handle, branch, NULL, &result->snapshot, err);
}

static sluice_status start_read(co_query_result *result, const co_query_options *options, sluice_error *err)
{
    st_topology_note_timeout(result->handle, options->timeout_ms);
    result->unstreamed = options->unstreamed;
    result->at_head = !options->snapshot && !options->at;
    if (result->at_head)
        PF_TRY(take_head(result, options->commit.branch, err));
    else if (!options->snapshot)
        PF_TRY(st_snapshot_open(result->handle, options->commit.branch, options->at, &result->snapshot, err));
    if (!result->run.graph)
        PF_TRY(qy_graph_open(result->snapshot ? result->snapshot : options->snapshot, NULL, &result->run.graph, err));
    result->run.statement = &result->statement;
    result->run.outcome = &result->outcome;
    return ad_run_begin(&result->run, &result->limits, err);
}

/* After a failure, the graph's caches may be incomplete. */
static void end_read(co_query_result *result, bool failed)
{
    ad_session *session = st_graph_kept(result->handle, ST_KEPT_QUERIES)->data;
    ad_run_end(&result->run);
    if (result->at_head && !failed && result->run.graph && qy_graph_is_worth_keeping(result->run.graph)) {
        drop_graph(session);
        st_snapshot_suspend(result->snapshot);
        session->snapshot = result->snapshot;
        session->graph = result->run.graph;
    } else {
        qy_graph_close(result->run.graph);
        st_snapshot_close(result->snapshot);
    }
    result->run.graph = NULL;
    result->snapshot = NULL;
}

/* ---- results ---- */

static sluice_status check_may_write(st_graph *handle, const co_query_options *options, sluice_error *err)
{
    if (options->at || options->snapshot)
        return pf_fail_for(err, SLUICE_USAGE, PF_REASON_READ_ONLY,
                           "the statement writes, but a snapshot or a past commit is read-only");
    if (options->read_only || st_graph_access(handle) != PF_WRITE)
        return pf_fail_for(err, SLUICE_PERMISSION, PF_REASON_READ_ONLY,
                           "the statement writes, but this access is read-only");
    return SLUICE_OK;
}

static sluice_status start(co_query_result *result, const char *text, size_t length, const co_query_options *options,
                           sluice_error *err)
{
    PF_TRY(ad_statement_make(result->handle, text, length, options, &result->statement, err));
    const bool writes = qy_describe(result->statement.compiled)->writes;
    if (writes)
        PF_TRY(check_may_write(result->handle, options, err));
    if (options->transaction)
        return ad_transaction_run(options->transaction, result, text, length, options, err);
    return writes ? ad_commit_statement(result, text, length, options, err) : start_read(result, options, err);
}

sluice_status co_query_start(st_graph *graph, const char *text, size_t length, const co_query_options *options,
                             co_query_result **ret_result, sluice_error *err)
{
    co_query_result *result;
    PF_TRY(PF_NEW(result, 1, err));
    result->handle = graph;
    result->limits =
        (ad_limits){.deadline = options->timeout_ms > 0 ? pf_deadline_in_ms(options->timeout_ms) : PF_FOREVER,
                    .watch = options->watch};
    sluice_status status = start(result, text, length, options, err);
    if (status == SLUICE_OK)
        *ret_result = result;
    else
        co_query_close(result);
    return status != SLUICE_OK && options->transaction ? ad_transaction_fail(options->transaction, status, err)
                                                       : status;
}

sluice_status co_query_fetch(co_query_result *result, size_t bytes, pf_buffer *buffer, bool *ret_done,
                             sluice_error *err)
{
    pf_buffer *held = &result->outcome.rows;
    *ret_done = true;
    if (result->rows_lost)
        return ad_fail_only_rows_lost(&result->outcome.summary.receipt, err);
    result->fetched = true;
    if (!result->run.run) {
        if (held->length > 0)
            PF_TRY(pf_buffer_append(buffer, held->data, held->length, err));
        pf_buffer_free(held);
        return SLUICE_OK;
    }
    sluice_status status = ad_run_fetch(&result->run, result->unstreamed ? SIZE_MAX : bytes, buffer, ret_done, err);
    if (status != SLUICE_OK || *ret_done)
        end_read(result, status != SLUICE_OK);
    return status;
}

const co_query_summary *co_query_summary_of(const co_query_result *result)
{
    return &result->outcome.summary;
}

void co_query_close(co_query_result *result)
{
    if (!result)
        return;
    if (result->shares > 0) {
        result->shares--;
        return;
    }
    end_read(result, false);
    ad_outcome_free(&result->outcome);
    ad_statement_free(&result->statement);
    free(result);
}
