/*
 * Statements and transactions (sluice/query.h).
 *
 * They outlive the call that starts them, so they are not the operation `query` itself. Each step still runs as a call
 * with that operation's fields, which gives it the same validation, guard and errors.
 */
#include "lib/call.h"
#include "ops/cypher/statement_columns.h"
#include "store/value/scalar.h"
#include <math.h>
#include <stdlib.h>

struct sluice_result {
    sluice_graph *graph;
    sluice_snapshot *snapshot; /* NULL: it reads none of the caller's */
    op_statement statement;
    sluice_receipt receipt;
    bool failed;
    lib_closer closer;
};

struct sluice_transaction {
    sluice_graph *graph;
    co_transaction *transaction;
    lib_closer closer;
};

typedef struct step {
    op_call call; /* first, so that a run function can find the rest */
    op_def op;
    const char *parameters;
    sluice_result *result;
    sluice_transaction *transaction;
} step;

static sluice_status run_step(sluice_graph *graph, step *s, sluice_status (*run)(op_call *, sluice_error *),
                              sluice_error *err)
{
    s->op = *s->call.op;
    s->op.run = run;
    s->call.op = &s->op;
    return lib_run(graph, &s->call, err);
}

/* ---- statements ---- */

static sluice_status start(op_call *call, sluice_error *err)
{
    const step *s = (step *)call;
    sluice_result *result = s->result;
    sluice_status status = op_statement_start(call, s->parameters, &result->statement, err);
    if (status != SLUICE_OK) {
        op_statement_close(&result->statement);
        return status;
    }
    lib_fill_receipt(call, &result->receipt);
    lib_graph_hold(result->graph);
    if (result->snapshot)
        lib_snapshot_hold(result->snapshot);
    return SLUICE_OK;
}

static sluice_status check_options(const sluice_graph *graph, const sluice_query_options *options, sluice_error *err)
{
    if (options->size != sizeof *options)
        return pf_fail(err, SLUICE_USAGE, "options->size must be sizeof(sluice_query_options)");
    if ((options->snapshot && options->snapshot->graph != graph) ||
        (options->transaction && options->transaction->graph != graph))
        return pf_fail(err, SLUICE_USAGE, "the snapshot or transaction belongs to another graph handle");
    const sluice_write_options *write = &options->write;
    if (options->transaction && (options->at || options->snapshot || write->branch || write->operation ||
                                 write->if_head || write->message || write->dry_run))
        return pf_fail(err, SLUICE_USAGE, "a statement in a transaction takes no branch, snapshot or commit options");
    return options->timeout_ms < 0 ? pf_fail(err, SLUICE_USAGE, "the timeout is negative") : SLUICE_OK;
}

static sluice_status query(sluice_graph *graph, const char *text, const char *parameters, const char *directory,
                           const sluice_query_options *options, sluice_result **ret_result, sluice_error *err)
{
    static const sluice_query_options defaults = {.size = sizeof defaults};
    step s = {.call.op = &op_query_def, .parameters = parameters};
    options = options ? options : &defaults;
    PF_TRY(lib_need(ret_result, "ret_result", err));
    *ret_result = NULL;
    PF_TRY(lib_need(text, "the statement", err));
    PF_TRY(check_options(graph, options, err));
    PF_TRY(lib_begin_write(graph, &options->write, &s.call, NULL, err));
    op_set_text(&s.call, "query", text);
    op_set_text(&s.call, "at", options->at);
    if (directory)
        op_set_text(&s.call, "import-dir", directory);
    op_set_number(&s.call, "memory", options->memory);
    s.call.snapshot = options->snapshot ? options->snapshot->snapshot : NULL;
    op_query_route(&s.call);
    PF_TRY(PF_NEW(s.result, 1, err));
    s.result->graph = graph;
    s.result->snapshot = options->snapshot;
    s.result->statement.transaction = options->transaction ? options->transaction->transaction : NULL;
    s.result->statement.timeout_ms = options->timeout_ms;
    sluice_status status = run_step(graph, &s, start, err);
    if (status == SLUICE_OK)
        *ret_result = s.result;
    else
        free(s.result);
    return status;
}

sluice_status sluice_query(sluice_graph *graph, const char *text, const char *parameters,
                           const sluice_query_options *options, sluice_result **ret_result, sluice_error *err)
{
    return sluice_query_importing(graph, text, parameters, NULL, options, ret_result, err);
}

sluice_status sluice_query_importing(sluice_graph *graph, const char *text, const char *parameters,
                                     const char *directory, const sluice_query_options *options,
                                     sluice_result **ret_result, sluice_error *err)
{
    const sluice_status status = query(graph, text, parameters, directory, options, ret_result, err);
    if (status == SLUICE_OK || status == SLUICE_USAGE || !options || options->size != sizeof *options ||
        !options->transaction)
        return status;
    /* It may have been cancelled or lacked memory before it started. The others must not commit without it. */
    LIB_SCOPED(entered) = lib_guard_enter(&options->transaction->graph->guard, true, NULL);
    if (entered)
        op_transaction_abort(options->transaction->transaction);
    return status;
}

/* Into `stream`, which may have these sluice_column_types, or without one into the statement's text. */
static sluice_status read_rows(sluice_result *result, unsigned types, struct ArrowArrayStream *stream,
                               sluice_error *err)
{
    PF_TRY(lib_check(result->graph, err));
    LIB_GUARD(entered, &result->graph->guard, true, err);
    if (result->failed)
        return pf_fail(err, SLUICE_USAGE, "the statement has failed, so its result can only be closed");
    op_statement *statement = &result->statement;
    sluice_status status = stream ? op_statement_read_columns(statement, types & SLUICE_FLOAT_LISTS, stream, err)
                                  : op_statement_read(statement, err);
    result->failed = status != SLUICE_OK;
    return status;
}

sluice_status sluice_result_read(sluice_result *result, const char **ret_lines, size_t *ret_length, sluice_error *err)
{
    PF_TRY(lib_need(result, "the result", err));
    PF_TRY(lib_need(ret_lines, "ret_lines", err));
    PF_TRY(lib_need(ret_length, "ret_length", err));
    *ret_lines = "";
    *ret_length = 0;
    PF_TRY(read_rows(result, 0, NULL, err));
    *ret_lines = (const char *)result->statement.text.data;
    *ret_length = result->statement.text.length;
    return SLUICE_OK;
}

sluice_status sluice_result_read_columns(sluice_result *result, struct ArrowArrayStream *ret_stream, sluice_error *err)
{
    return sluice_result_read_columns_with(result, 0, ret_stream, err);
}

sluice_status sluice_result_read_columns_with(sluice_result *result, unsigned types,
                                              struct ArrowArrayStream *ret_stream, sluice_error *err)
{
    PF_TRY(lib_need(ret_stream, "ret_stream", err));
    *ret_stream = (struct ArrowArrayStream){0};
    PF_TRY(lib_need(result, "the result", err));
    return read_rows(result, types, ret_stream, err);
}

sluice_status sluice_lines_to_columns(const char *lines, size_t length, uint32_t columns,
                                      struct ArrowArrayStream *ret_stream, sluice_error *err)
{
    return sluice_lines_to_columns_with(lines, length, columns, 0, ret_stream, err);
}

sluice_status sluice_lines_to_columns_with(const char *lines, size_t length, uint32_t columns, unsigned types,
                                           struct ArrowArrayStream *ret_stream, sluice_error *err)
{
    PF_TRY(lib_need(ret_stream, "ret_stream", err));
    *ret_stream = (struct ArrowArrayStream){0};
    PF_TRY(lib_need(lines, "the text", err));
    return op_lines_to_columns(lines, length, columns, types & SLUICE_FLOAT_LISTS, ret_stream, err);
}

size_t sluice_format_floats(const double *values, size_t count, bool spaced, char *ret_text)
{
    size_t done = 0;
    for (; done < count; done++) {
        const double magnitude = fabs(values[done]);
        if (magnitude != 0 && !(magnitude >= 1e-4 && magnitude < 1e16))
            break;
        if (done > 0)
            *ret_text++ = ',';
        if (done > 0 && spaced)
            *ret_text++ = ' ';
        const size_t length = st_format_f64(values[done], ret_text);
        PF_ASSERT(length <= strlen("-0.00012345678901234567"));
        ret_text += length;
    }
    *ret_text = '\0';
    return done;
}

void sluice_result_receipt(const sluice_result *result, sluice_receipt *ret_receipt)
{
    *ret_receipt = result->receipt;
}

static void release_result(void *handle)
{
    sluice_result *result = handle;
    op_statement_close(&result->statement);
    if (result->snapshot)
        lib_snapshot_release(result->snapshot);
    lib_graph_release(result->graph);
    free(result);
}

void sluice_result_close(sluice_result *result)
{
    if (result)
        lib_guard_defer(&result->graph->guard, &result->closer, release_result, result);
}

/* ---- transactions ---- */

static sluice_status begin(op_call *call, sluice_error *err)
{
    sluice_transaction *transaction = ((step *)call)->transaction;
    PF_TRY(op_transaction_begin(call, &transaction->transaction, err));
    lib_graph_hold(transaction->graph);
    return SLUICE_OK;
}

sluice_status sluice_transaction_begin(sluice_graph *graph, const char *branch, const char *operation,
                                       sluice_transaction **ret_transaction, sluice_error *err)
{
    step s = {.call.op = &op_query_def};
    PF_TRY(lib_need(ret_transaction, "ret_transaction", err));
    *ret_transaction = NULL;
    PF_TRY(
        lib_begin_write(graph, &(sluice_write_options){.branch = branch, .operation = operation}, &s.call, NULL, err));
    op_set_text(&s.call, "query", "");
    PF_TRY(PF_NEW(s.transaction, 1, err));
    s.transaction->graph = graph;
    sluice_status status = run_step(graph, &s, begin, err);
    if (status == SLUICE_OK)
        *ret_transaction = s.transaction;
    else
        free(s.transaction);
    return status;
}

sluice_status sluice_transaction_defer_unique(sluice_transaction *transaction, sluice_error *err)
{
    PF_TRY(lib_need(transaction, "the transaction", err));
    LIB_ENTER(transaction->graph, err);
    return op_transaction_defer_unique(transaction->transaction, err);
}

static sluice_status commit(op_call *call, sluice_error *err)
{
    sluice_transaction *transaction = ((step *)call)->transaction;
    return op_transaction_commit(call, transaction->transaction, err);
}

sluice_status sluice_transaction_commit(sluice_transaction *transaction, const sluice_write_options *options,
                                        sluice_receipt *ret_receipt, sluice_error *err)
{
    step s = {.call.op = &op_query_write_def, .transaction = transaction};
    PF_TRY(lib_need(transaction, "the transaction", err));
    PF_TRY(lib_begin_write(transaction->graph, options, &s.call, ret_receipt, err));
    op_set_text(&s.call, "query", "");
    PF_TRY(run_step(transaction->graph, &s, commit, err));
    lib_fill_receipt(&s.call, ret_receipt);
    return SLUICE_OK;
}

const char *sluice_transaction_warning(const sluice_transaction *transaction, size_t index)
{
    (void)transaction, (void)index;
    return NULL;
}

static void release_transaction(void *handle)
{
    sluice_transaction *transaction = handle;
    op_transaction_close(transaction->transaction);
    lib_graph_release(transaction->graph);
    free(transaction);
}

void sluice_transaction_close(sluice_transaction *transaction)
{
    if (transaction)
        lib_guard_defer(&transaction->graph->guard, &transaction->closer, release_transaction, transaction);
}
