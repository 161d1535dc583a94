/*
 * Transactions (adapters/query/query.h): statements on one snapshot with one overlay, committed as one write.
 *
 * Nothing is locked or written before the commit. If the head has moved by then, the plan runs all statements again, the
 * reading ones too, and requires the outcomes that the client has seen. So the commit is what the same client would have
 * made on the new base, and its read set is that of all its statements there.
 */
#include "adapters/query/statement.h"
#include <inttypes.h>
#include <stdio.h>

struct co_transaction {
    st_graph *handle;
    char *branch;
    uint64_t incarnation; /* of the branch; another one of its name is not the transaction's */
    pf_id operation;
    bool operation_given, writes;
    uint64_t plan_epoch; /* of one that is rebuilt for each request; else 0 */
    st_snapshot *snapshot;
    qy_graph *graph; /* NULL after a failure or the commit */
    PF_ARRAY(co_query_result *) results;
    pf_buffer request;
    ad_limits limits; /* of the commit */
};

static void end(co_transaction *transaction)
{
    qy_graph_close(transaction->graph);
    st_snapshot_close(transaction->snapshot);
    transaction->graph = NULL;
    transaction->snapshot = NULL;
}

void co_transaction_close(co_transaction *transaction)
{
    if (!transaction)
        return;
    end(transaction);
    for (size_t i = 0; i < transaction->results.count; i++)
        co_query_close(transaction->results.items[i]);
    PF_ARRAY_FREE(&transaction->results);
    pf_buffer_free(&transaction->request);
    free(transaction->branch);
    free(transaction);
}

static sluice_status begin(co_transaction *transaction, const char *branch, const char *at, sluice_error *err)
{
    if (branch && !(transaction->branch = strdup(branch)))
        return pf_fail_memory(err);
    ad_session_release(transaction->handle);
    PF_TRY(st_snapshot_open(transaction->handle, branch, at, &transaction->snapshot, err));
    transaction->incarnation = st_snapshot_view(transaction->snapshot)->incarnation;
    if (at) /* the view may be of the branch that this one was created from */
        PF_TRY(st_ref_read(transaction->handle, branch ? branch : ST_MAIN_BRANCH, &transaction->incarnation, err));
    return qy_graph_open(transaction->snapshot, &transaction->operation, &transaction->graph, err);
}

sluice_status co_transaction_begin(st_graph *graph, const char *branch, const pf_id *operation,
                                   co_transaction **ret_transaction, sluice_error *err)
{
    return co_transaction_begin_at(graph, branch, NULL, operation, PF_FOREVER, ret_transaction, err);
}

sluice_status co_transaction_begin_at(st_graph *graph, const char *branch, const char *at, const pf_id *operation,
                                      pf_deadline deadline, co_transaction **ret_transaction, sluice_error *err)
{
    co_transaction *transaction;
    PF_TRY(PF_NEW(transaction, 1, err));
    transaction->handle = graph;
    transaction->operation_given = operation && !pf_id_is_nil(operation);
    transaction->operation = transaction->operation_given ? *operation : st_graph_new_id(graph);
    transaction->limits.deadline = deadline;
    transaction->plan_epoch = at ? (uint64_t)pf_monotonic_ns() | 1 : 0;
    sluice_status status = begin(transaction, branch, at, err);
    if (status == SLUICE_OK)
        *ret_transaction = transaction;
    else
        co_transaction_close(transaction);
    return status;
}

pf_id co_transaction_base(const co_transaction *transaction)
{
    return st_snapshot_view(transaction->snapshot)->head;
}

static sluice_status check_active(const co_transaction *transaction, sluice_error *err)
{
    if (transaction->graph)
        return SLUICE_OK;
    pf_fail(err, SLUICE_USAGE, "the transaction has ended: it was committed, or a statement in it failed");
    pf_hint(err, "begin a new one");
    return SLUICE_USAGE;
}

sluice_status ad_transaction_run(co_transaction *transaction, co_query_result *result, const char *text, size_t length,
                                 const co_query_options *options, sluice_error *err)
{
    sluice_status status;
    PF_TRY(check_active(transaction, err));
    result->statement.options.seed = ad_seed_of(&transaction->operation, transaction->results.count);
    result->statement.options.plan_epoch = transaction->plan_epoch;
    PF_GOTO(status, failed, ad_execute(&result->statement, transaction->graph, &result->limits, &result->outcome, err));
    PF_GOTO(status, failed, ad_request_add(&transaction->request, text, length, options, err));
    PF_GOTO(status, failed, PF_ARRAY_PUSH(&transaction->results, err, result));
    result->shares++;
    transaction->writes = transaction->writes || result->outcome.summary.writes;
    return SLUICE_OK;
failed:
    end(transaction);
    return status;
}

static sluice_status fail_changed(const char *cause, size_t statement, sluice_error *err)
{
    pf_fail(err, SLUICE_WRITE_CONFLICT, "%s changed the result of statement %zu of the transaction", cause, statement);
    pf_details(err, "{\"statement\":%zu}", statement);
    pf_hint(err, "nothing was written; run the transaction again");
    return SLUICE_WRITE_CONFLICT;
}

static sluice_status fail_lost(const char *message, sluice_error *err)
{
    pf_error_clear(err);
    pf_fail(err, SLUICE_WRITE_CONFLICT, "%s", message);
    pf_hint(err, "nothing was written; run the transaction again");
    return SLUICE_WRITE_CONFLICT;
}

static sluice_status check_branch(uint64_t then, uint64_t now, sluice_error *err)
{
    return then == now ? SLUICE_OK : fail_lost("the branch was deleted and created again during the transaction", err);
}

static sluice_status check_mark(const char *mark, uint64_t incarnation, sluice_error *err)
{
    if (strlen(mark) != CO_MARK_BYTES - 1 || strspn(mark, "0123456789abcdef") != CO_MARK_BYTES - 1)
        return pf_fail(err, SLUICE_USAGE, "a statement of the transaction has an invalid mark");
    return check_branch(strtoull(mark + 32, NULL, 16), incarnation, err);
}

sluice_status co_transaction_explain_loss(st_graph *graph, const char *branch, const char *mark, sluice_error *err)
{
    uint64_t incarnation = 0;
    if (st_ref_read(graph, branch ? branch : ST_MAIN_BRANCH, &incarnation, NULL) != SLUICE_OK)
        return SLUICE_NOT_FOUND;
    PF_TRY(check_mark(mark, incarnation, err));
    return strstr(err->details, "\"collected\":true")
               ? fail_lost("gc expired the state that the transaction reads", err)
               : SLUICE_NOT_FOUND;
}

/* The clock, the digest of the outcome and the branch's incarnation, each as 16 hexadecimal digits. */
void co_query_mark(const co_transaction *transaction, const co_query_result *result, char ret_mark[CO_MARK_BYTES])
{
    const ad_outcome *outcome = &result->outcome;
    (void)snprintf(
        ret_mark, CO_MARK_BYTES, "%016" PRIx64 "%016" PRIx64 "%016" PRIx64, (uint64_t)result->statement.options.now_ns,
        outcome->digest + pf_xxh64_of(&outcome->summary.changes, sizeof(qy_changes)), transaction->incarnation);
}

static sluice_status replay(co_transaction *transaction, co_query_result *result, const char *text, const char *mark,
                            const co_query_options *options, sluice_error *err)
{
    char clock[17] = "", again[CO_MARK_BYTES];
    PF_TRY(check_mark(mark, transaction->incarnation, err));
    PF_TRY(ad_statement_make(result->handle, text, strlen(text), options, &result->statement, err));
    result->statement.options.now_ns = (int64_t)strtoull(memcpy(clock, mark, 16), NULL, 16);
    PF_TRY(ad_transaction_run(transaction, result, text, strlen(text), options, err));
    pf_buffer_free(&result->outcome.rows);
    co_query_mark(transaction, result, again);
    return strcmp(again, mark) == 0 ? SLUICE_OK : fail_changed("running it again", transaction->results.count, err);
}

sluice_status co_transaction_replay(co_transaction *transaction, const char *text, const char *mark,
                                    const co_query_options *options, sluice_error *err)
{
    co_query_result *result;
    PF_TRY(PF_NEW(result, 1, err));
    result->handle = transaction->handle;
    result->limits = (ad_limits){.deadline = transaction->limits.deadline, .watch = options->watch};
    sluice_status status = replay(transaction, result, text, mark, options, err);
    co_query_close(result);
    if (status != SLUICE_OK)
        end(transaction);
    return status;
}

/* Did the statement fail because of the rows that it met? */
static bool depends_on_rows(sluice_status status)
{
    return status == SLUICE_INPUT_SYNTAX || status == SLUICE_NOT_FOUND || status == SLUICE_ALREADY_EXISTS ||
           status == SLUICE_CONSTRAINT_TYPE || status == SLUICE_CONSTRAINT_NULL || status == SLUICE_CONSTRAINT_CHECK ||
           status == SLUICE_CONSTRAINT_ENDPOINT;
}

static sluice_status run_again(void *context, qy_graph *graph, sluice_error *err)
{
    co_transaction *transaction = context;
    PF_TRY(check_branch(transaction->incarnation, qy_graph_view(graph)->incarnation, err));
    for (size_t i = 0; i < transaction->results.count; i++) {
        const co_query_result *first = transaction->results.items[i];
        ad_outcome again = {0};
        sluice_status status = ad_execute(&first->statement, graph, &transaction->limits, &again, err);
        const bool same = again.digest == first->outcome.digest &&
                          memcmp(&again.summary.changes, &first->outcome.summary.changes, sizeof(qy_changes)) == 0;
        ad_outcome_free(&again);
        if (status == SLUICE_OK && same)
            continue;
        if (status != SLUICE_OK && !depends_on_rows(status))
            return status;
        pf_error_clear(err);
        return fail_changed("another commit", i + 1, err);
    }
    return SLUICE_OK;
}

sluice_status co_transaction_commit(co_transaction *transaction, const co_commit_options *options,
                                    co_receipt *ret_receipt, sluice_error *err)
{
    ad_writer writer = {.run = run_again, .context = transaction, .limits = &transaction->limits, .options = options};
    co_request request = {.branch = transaction->branch,
                          .operation = transaction->operation,
                          .operation_given = transaction->operation_given};
    PF_TRY(check_active(transaction, err));
    *ret_receipt = (co_receipt){.operation = transaction->operation, .acknowledged = true};
    writer.effect_base = qy_graph_view(transaction->graph)->digest;
    qy_graph_begin(transaction->graph, (st_watch){0});
    sluice_status status = qy_graph_effect(transaction->graph, &writer.effect, err);
    end(transaction);
    if (status == SLUICE_OK && transaction->writes)
        status = ad_commit(transaction->handle, &writer, &request,
                           (st_datum){transaction->request.data, transaction->request.length}, ret_receipt, err);
    qy_effect_free(&writer.effect);
    return status;
}
