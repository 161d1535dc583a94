/* See shell_transaction.h. */
#include "cli/shell_transaction.h"
#include "cli/hosted_route.h"
#include "ops/remote/remote.h"
#include "platform/array.h"
#include "platform/reason.h"
#include <stdio.h>

struct cli_transaction {
    cli_transaction_options options;
    bool is_hosted;
    op_held held; /* unless it is hosted */

    /* Through a host */
    cli_route route; /* unless the graph is a URL */
    pf_id operation;
    char at[PF_ID_TEXT];      /* the commit that it reads; "head" before the first statement */
    char kept[PF_ID_TEXT];    /* under which a runner keeps it open; or empty */
    char mark[CO_MARK_BYTES]; /* of the running statement, once the host has reported it */
    pf_buffer statements;     /* the earlier ones, as the items of a JSON array */
    bool writes, changes_schema, loads_files, has_ended;
    void (*show_event)(void *run, const char *json);
};

/* ---- requests ---- */

/* Replaces `record` with the field "transaction" of the next request. */
static sluice_status format_record(const cli_transaction *transaction, pf_buffer *record, sluice_error *err)
{
    st_json json;
    record->length = 0;
    st_json_begin(&json, record);
    st_json_object(&json);
    op_put_text(&json, "at", transaction->at);
    op_put_id(&json, "operation", &transaction->operation);
    op_put_bool(&json, "report", true);
    op_put_bool(&json, "schema", transaction->changes_schema);
    op_put_bool(&json, "keep", true);
    op_put_bool(&json, "defer_unique", transaction->options.defers_unique);
    if (transaction->kept[0]) {
        op_put_text(&json, "resume", transaction->kept);
    } else {
        op_put_array(&json, "statements");
        if (transaction->statements.length > 0)
            st_json_raw(&json, (const char *)transaction->statements.data, transaction->statements.length);
        st_json_array_end(&json);
    }
    st_json_object_end(&json);
    PF_TRY(st_json_end(&json, false, err));
    return pf_buffer_append(record, "", 1, err);
}

static sluice_status send_once(cli_transaction *transaction, op_call *call, sluice_error *err)
{
    pf_buffer record = {0};
    sluice_status status = format_record(transaction, &record, err);
    transaction->kept[0] = '\0'; /* each request uses it up */
    if (status == SLUICE_OK) {
        op_set_text(call, "transaction", (const char *)record.data);
        if (transaction->route.socket)
            status = cli_route_run(&transaction->route, call, err);
        else
            status = op_run_remote(call, err);
        *op_set(call, "transaction") = (op_value){0};
    }
    pf_buffer_free(&record);
    return status;
}

/* If the host has forgotten the transaction, this repeats the request with the earlier statements. */
static sluice_status send_request(cli_transaction *transaction, op_call *call, sluice_error *err)
{
    const bool resumes = transaction->kept[0] != '\0';
    sluice_status status = send_once(transaction, call, err);
    if (!resumes || status != SLUICE_NOT_FOUND || !pf_has_detail(err, "kept", "false"))
        return status;
    const bool is_in_doubt = err->committed != SLUICE_FALSE; /* the runner of a commit has died */
    pf_error_clear(err);
    status = send_once(transaction, call, err);
    if (is_in_doubt && status != SLUICE_OK && status != SLUICE_WRITE_CONFLICT && err->committed == SLUICE_FALSE)
        err->committed = err->acknowledged = SLUICE_UNKNOWN;
    return status;
}

static sluice_status ignore_document(void *context, const st_node *document, sluice_error *err)
{
    (void)context, (void)document, (void)err;
    return SLUICE_OK;
}

/* A lost ROLLBACK only leaves the transaction to expire in its runner. */
static void release_kept(cli_transaction *transaction)
{
    op_call call = {.op = &op_query_def, .path = transaction->options.graph, .each = ignore_document};
    if (!transaction->kept[0])
        return;
    op_set_text(&call, "query", OP_ROLLBACK_TEXT);
    op_set_text(&call, "branch", transaction->options.branch);
    (void)send_once(transaction, &call, &(sluice_error){0});
}

/* ---- statements ---- */

static sluice_status take_state(void *context, const st_node *event, sluice_error *err)
{
    cli_transaction *transaction = context;
    const char *at = op_member_text(event, "at"), *mark = op_member_text(event, "mark");
    const char *kept = op_member_text(event, "kept");
    if (!at || !mark)
        return pf_fail(err, SLUICE_IO, "the host's report of the transaction is invalid");
    (void)snprintf(transaction->at, sizeof transaction->at, "%s", at);
    (void)snprintf(transaction->mark, sizeof transaction->mark, "%s", mark);
    (void)snprintf(transaction->kept, sizeof transaction->kept, "%s", kept ? kept : "");
    return SLUICE_OK;
}

static void on_event(void *context, const char *json)
{
    cli_run *run = context;
    if (strncmp(json, OP_EVENT_TRANSACTION, strlen(OP_EVENT_TRANSACTION)) == 0)
        (void)op_with_document(json, strlen(json), take_state, run->transaction, NULL); /* else the mark is missed */
    else
        run->transaction->show_event(run, json);
}

static sluice_status list_statement(cli_transaction *transaction, const op_call *call, sluice_error *err)
{
    pf_buffer storage = {0};
    const char *parameters = NULL;
    sluice_status status;
    st_json json;
    if (!transaction->mark[0])
        return pf_fail(err, SLUICE_IO, "the host has not reported the state of the transaction");
    if (transaction->statements.length > 0)
        PF_TRY(pf_buffer_append_text(&transaction->statements, ",", err));
    PF_GOTO(status, done, op_query_parameters(call, &storage, &parameters, err));
    st_json_begin(&json, &transaction->statements);
    st_json_object(&json);
    op_put_text(&json, "query", op_text(call, "query"));
    if (parameters)
        op_put_text(&json, "params", parameters);
    op_put_text(&json, "mark", transaction->mark);
    st_json_object_end(&json);
    status = st_json_end(&json, false, err);
done:
    pf_buffer_free(&storage);
    return status;
}

static bool has_callers_id(const cli_transaction *transaction)
{
    return !pf_id_is_nil(&transaction->options.operation);
}

static sluice_status run_statement(cli_transaction *transaction, op_call *call, sluice_error *err)
{
    transaction->writes |= (call->op->traits & OP_WRITES) != 0;
    transaction->changes_schema |= call->op == &op_query_schema_def;
    if (transaction->changes_schema)
        call->op = &op_query_schema_def;
    transaction->mark[0] = '\0';
    transaction->show_event = call->event;
    call->event = on_event;
    const sluice_status status = send_request(transaction, call, err);
    if (status == SLUICE_OK)
        return list_statement(transaction, call, err);
    if (!has_callers_id(transaction)) /* under which an earlier attempt may have committed */
        err->committed = err->acknowledged = SLUICE_FALSE;
    return status;
}

static sluice_status commit(cli_transaction *transaction, cli_run *run, sluice_error *err)
{
    op_call *call = &run->call;
    /* Under a used operation id it has read an earlier state, and only the host can tell whether it is a retry. */
    const bool may_be_retry = has_callers_id(transaction) && transaction->statements.length > 0;
    if (!transaction->writes && !may_be_retry) { /* so a reader needs no right to write */
        call->receipt.operation = transaction->operation;
        const sluice_status status = op_transaction_report_commit(call, err);
        pf_buffer_free(&call->document);
        return status;
    }
    if (transaction->changes_schema) {
        call->op = &op_query_schema_def;
        transaction->kept[0] = '\0'; /* the host commits that in another runner, where a resumption would fail */
    }
    op_set(call, "op-id")->id = transaction->operation;
    PF_TRY(send_request(transaction, call, err));
    run->served = true;
    return SLUICE_OK;
}

sluice_status cli_transaction_run(cli_run *run, sluice_error *err)
{
    cli_transaction *transaction = run->transaction;
    op_call *call = &run->call;
    const bool loads_files = op_query_loads(op_text(call, "query"));
    if (!transaction->is_hosted)
        return op_held_run(&transaction->held, call, err);
    if (transaction->has_ended) {
        pf_fail(err, SLUICE_USAGE, "the transaction has ended: a statement in it failed");
        pf_hint(err, "begin a new one");
        return SLUICE_USAGE;
    }
    transaction->loads_files |= loads_files;
    if (transaction->loads_files) { /* any request may run the earlier statements again */
        const op_value *directory = cli_option_named(run, "import-dir");
        op_set_text(call, "import-dir", directory->given ? directory->text : ".");
    }
    if (strcmp(op_text(call, "query"), OP_COMMIT_TEXT) == 0)
        return commit(transaction, run, err);
    return run_statement(transaction, call, err);
}

/* ---- its beginning and end ---- */

static sluice_status start(cli_transaction *transaction, sluice_error *err)
{
    const cli_transaction_options *options = &transaction->options;
    PF_TRY(cli_route_find(options->graph, &transaction->route, err));
    transaction->is_hosted = transaction->route.socket || op_is_url(options->graph);
    if (transaction->is_hosted) {
        transaction->operation = has_callers_id(transaction) ? options->operation : pf_id_new_operation();
        (void)snprintf(transaction->at, sizeof transaction->at, "head");
        return SLUICE_OK;
    }
    PF_TRY(op_held_begin(&transaction->held, options->graph, options->branch, &options->operation, err));
    if (options->defers_unique)
        return op_transaction_defer_unique(transaction->held.transaction, err);
    return SLUICE_OK;
}

sluice_status cli_transaction_begin(const cli_transaction_options *options, cli_transaction **ret_transaction,
                                    sluice_error *err)
{
    cli_transaction *transaction;
    PF_TRY(PF_NEW(transaction, 1, err));
    transaction->options = *options;
    const sluice_status status = start(transaction, err);
    if (status == SLUICE_OK)
        *ret_transaction = transaction;
    else
        cli_transaction_close(transaction);
    return status;
}

void cli_transaction_abort(cli_transaction *transaction)
{
    if (transaction->held.transaction)
        op_transaction_abort(transaction->held.transaction);
    release_kept(transaction);
    transaction->has_ended = true;
}

void cli_transaction_close(cli_transaction *transaction)
{
    if (!transaction)
        return;
    release_kept(transaction);
    op_held_close(&transaction->held);
    pf_buffer_free(&transaction->statements);
    free(transaction->route.socket);
    free(transaction);
}
