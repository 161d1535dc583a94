/*
 * The messages that run statements and fetch their rows (session.h). Each RUN, and a COMMIT after a write, is one job of
 * the operation `query`, for which the supervisor checks the token.
 *
 * A host changes no schema in a transaction, but drivers put every statement into one. So such a statement may be
 * alone in a transaction: RUN is a dry run of it, and COMMIT runs it.
 */
#include "host/bolt/session.h"
#include "host/runner/files.h"
#include "host/socket/access.h"
#include "host/socket/statement.h"
#include "ops/query/statement.h"
#include "platform/reason.h"
#include <stdio.h>

#define INLINE_BYTES   ((size_t)128 << 10) /* more parameters and earlier statements go to the runner in a file */
#define RECORD         0x71
#define TIMEOUT_MS_MAX (INT64_C(1) << 40)

typedef enum job_kind { ALONE, DRY_RUN, STEP, COMMIT, ROLLBACK } job_kind;

typedef struct bolt_statement {
    const op_def *op;
    const char *text, *parameters;
} bolt_statement;

uint64_t bolt_session_held(const bolt_session *session)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < session->transaction.cursor_count; i++) {
        const pf_scratch *file = session->transaction.cursors[i].result.file;
        bytes += file ? pf_scratch_bytes(file) : 0;
    }
    return bytes;
}

static sluice_status copy_text(bolt_session *session, qy_value text, char **ret_copy)
{
    if (memchr(text.text, 0, text.length))
        return bolt_refuse(session, SLUICE_USAGE, NULL, "a statement or a message cannot hold U+0000");
    *ret_copy = pf_arena_copy(&session->arena, text.text, text.length);
    return *ret_copy ? SLUICE_OK : pf_fail_memory(&session->error);
}

static bool has_text(qy_value map, const char *name, const char *text)
{
    const qy_value found = bolt_member(map, name, QY_STRING);
    return found.kind == QY_STRING && qy_compare_text(found, qy_cstring(text)) == 0;
}

/* Bookmarks are ignored: every statement sees all acknowledged commits. */
static sluice_status open_transaction(bolt_session *session, qy_value extra)
{
    bolt_transaction *transaction = &session->transaction;
    const qy_value message = bolt_member(bolt_member(extra, "tx_metadata", QY_MAP), "message", QY_STRING);
    const int64_t timeout_ms = bolt_member(extra, "tx_timeout", QY_INTEGER).integer;
    char *text = NULL;
    transaction->reads_only = has_text(extra, "mode", "r");
    transaction->quiet = has_text(extra, "notifications_minimum_severity", "OFF");
    transaction->deadline = timeout_ms > 0 && timeout_ms < TIMEOUT_MS_MAX ? pf_deadline_in_ms(timeout_ms) : PF_FOREVER;
    if (message.length > 0) {
        PF_TRY(copy_text(session, message, &text));
        if (!(transaction->message = strdup(text)))
            return pf_fail_memory(&session->error);
    }
    return bolt_choose_database(session, extra, &transaction->database);
}

sluice_status bolt_begin(bolt_session *session)
{
    session->transaction.begun = true;
    session->transaction.operation = pf_id_new();
    return open_transaction(session, session->fields[0]);
}

/* ---- jobs ---- */

static void put_request(st_json *json, const bolt_transaction *transaction, job_kind kind, bool bundled)
{
    op_put_text(json, "format", "typed");
    if (transaction->database.branch[0])
        op_put_text(json, "branch", transaction->database.branch);
    if (transaction->message && kind != STEP && kind != ROLLBACK)
        op_put_text(json, "message", transaction->message);
    if (kind == DRY_RUN)
        op_put_bool(json, "dry_run", true);
    if ((kind == ALONE || kind == COMMIT) && !pf_id_is_nil(&transaction->operation))
        op_put_id(json, "op_id", &transaction->operation);
    if (kind == ALONE || kind == DRY_RUN)
        return;
    op_put_object(json, "transaction");
    op_put_text(json, "at", transaction->at[0] ? transaction->at : "head");
    op_put_id(json, "operation", &transaction->operation);
    op_put_bool(json, "keep", true);
    if (transaction->kept) {
        op_put_text(json, "resume", transaction->kept);
    } else if (!bundled) {
        op_put_array(json, "statements");
        if (transaction->statements.length > 0)
            st_json_raw(json, (const char *)transaction->statements.data, transaction->statements.length);
        st_json_array_end(json);
    }
    st_json_object_end(json);
}

static sluice_status put_bundle(st_json *json, const bolt_transaction *transaction, const char *parameters,
                                pf_scratch **ret_bundle, sluice_error *err)
{
    const pf_buffer *statements = &transaction->statements;
    const size_t length = strlen(parameters);
    const pf_input_part parts[] = {{OP_PARAMETERS_INPUT, 0, length},
                                   {OP_STATEMENTS_INPUT, length, statements->length + 2}};
    op_put_json(json, "inputs", "[\"" HOST_BUNDLE "\"]");
    host_bundle_put(json, parts, transaction->kept ? 1 : 2);
    PF_TRY(pf_scratch_open(ret_bundle, err));
    PF_TRY(pf_scratch_append(*ret_bundle, parameters, length, err));
    if (transaction->kept)
        return SLUICE_OK;
    PF_TRY(pf_scratch_append(*ret_bundle, "[", 1, err));
    if (statements->length > 0)
        PF_TRY(pf_scratch_append(*ret_bundle, statements->data, statements->length, err));
    return pf_scratch_append(*ret_bundle, "]", 1, err);
}

/* The caller closes the file, also after a failure. */
static sluice_status encode_job(const bolt_session *session, job_kind kind, const bolt_statement *statement,
                                pf_buffer *params, pf_scratch **ret_bundle, sluice_error *err)
{
    const bolt_transaction *transaction = &session->transaction;
    st_json json;
    st_json_begin(&json, params);
    st_json_object(&json);
    op_put_text(&json, "graph", transaction->database.graph);
    op_put_text(&json, "token", session->token);
    op_put_text(&json, "operation", "query");
    host_put_effect(&json, statement->op);
    op_put_bool(&json, kind == ROLLBACK ? "wait" : "stream", kind != ROLLBACK);
    if ((transaction->kept ? 0 : transaction->statements.length) + strlen(statement->parameters) > INLINE_BYTES)
        PF_TRY(put_bundle(&json, transaction, statement->parameters, ret_bundle, err));
    op_put_object(&json, "request");
    op_put_text(&json, "query", statement->text);
    if (!*ret_bundle)
        op_put_text(&json, "params", statement->parameters);
    put_request(&json, transaction, kind, *ret_bundle != NULL);
    st_json_object_end(&json);
    st_json_object_end(&json);
    PF_TRY(st_json_end(&json, false, err));
    return pf_buffer_append(params, "", 1, err);
}

/* A lost ROLLBACK only leaves the transaction to expire in its runner. */
void bolt_transaction_end(bolt_session *session)
{
    static const bolt_statement rollback = {&op_query_def, "ROLLBACK", "{}"};
    bolt_transaction *transaction = &session->transaction;
    pf_buffer params = {0};
    if (transaction->kept &&
        encode_job(session, ROLLBACK, &rollback, &params, &(pf_scratch *){NULL}, NULL) == SLUICE_OK)
        session->port->notify(session, (const char *)params.data);
    pf_buffer_free(&params);
    for (uint32_t i = 0; i < transaction->cursor_count; i++)
        bolt_result_free(&transaction->cursors[i].result);
    pf_buffer_free(&transaction->statements);
    free(transaction->kept);
    free(transaction->message);
    free(transaction->definition[0]);
    free(transaction->definition[1]);
    *transaction = (bolt_transaction){0};
}

static sluice_status check_deadline(bolt_session *session)
{
    if (!pf_deadline_passed(session->transaction.deadline))
        return SLUICE_OK;
    pf_error_clear(&session->error);
    return bolt_refuse(session, SLUICE_TIMEOUT, NULL, "the transaction exceeded its timeout");
}

static sluice_status explain(bolt_session *session, job_kind kind)
{
    const bolt_transaction *transaction = &session->transaction;
    sluice_error *error = &session->error;
    if (kind == STEP || kind == DRY_RUN || pf_id_is_nil(&transaction->operation))
        error->committed = error->acknowledged = SLUICE_FALSE;
    else
        pf_id_text(&transaction->operation, error->operation_id);
    if (error->code == SLUICE_CANCELLED && error->committed == SLUICE_FALSE)
        PF_TRY(check_deadline(session));
    if (!host_is_unauthenticated(error) || error->committed != SLUICE_FALSE ||
        strcmp(transaction->database.graph, session->home.graph) == 0)
        return error->code;
    pf_error_clear(error);
    return bolt_refuse(session, SLUICE_PERMISSION, "Neo.ClientError.Database.DatabaseNotFound",
                       "the token is not valid for a graph of this name");
}

static sluice_status submit(bolt_session *session, job_kind kind, const bolt_statement *statement, bolt_result *result)
{
    pf_buffer params = {0};
    pf_scratch *bundle = NULL;
    sluice_status status;
    PF_TRY(check_deadline(session));
    PF_GOTO(status, done, encode_job(session, kind, statement, &params, &bundle, &session->error));
    status = session->port->submit(session, (const char *)params.data, bundle, result);
    /* With these errors the job may not have reached the runner, which then needs a ROLLBACK. */
    if (status != SLUICE_QUEUE_FULL && status != SLUICE_PERMISSION && status != SLUICE_CANCELLED) {
        free(session->transaction.kept);
        session->transaction.kept = NULL;
    }
done:
    pf_scratch_close(bundle);
    pf_buffer_free(&params);
    return status;
}

/* The caller frees the result, also after a failure. */
static sluice_status run_job(bolt_session *session, job_kind kind, const bolt_statement *statement, bolt_result *result)
{
    sluice_error *error = &session->error;
    const bool resumes = session->transaction.kept != NULL;
    sluice_status status = submit(session, kind, statement, result);
    if (resumes && status == SLUICE_NOT_FOUND && pf_has_detail(error, "kept", "false")) {
        const bool in_doubt = kind == COMMIT && error->committed != SLUICE_FALSE; /* its runner died */
        pf_error_clear(error);
        bolt_result_free(result);
        status = submit(session, kind, statement, result);
        if (in_doubt && status != SLUICE_OK && status != SLUICE_WRITE_CONFLICT && error->committed == SLUICE_FALSE)
            error->committed = error->acknowledged = SLUICE_UNKNOWN;
    }
    status = status == SLUICE_OK ? bolt_result_end(result, error) : explain(session, kind);
    session->vouched = status == SLUICE_OK;
    return status;
}

static sluice_status remember(bolt_session *session, job_kind kind, const char *text, const char *parameters,
                              const st_node *summary)
{
    bolt_transaction *transaction = &session->transaction;
    const char *at = op_member_text(summary, "at"), *kept = op_member_text(summary, "kept");
    st_json json;
    if (kind == DRY_RUN) {
        transaction->definition[0] = strdup(text);
        transaction->definition[1] = strdup(parameters);
        return transaction->definition[0] && transaction->definition[1] ? SLUICE_OK : pf_fail_memory(&session->error);
    }
    if (kept && !(transaction->kept = strdup(kept)))
        return pf_fail_memory(&session->error);
    if (at)
        (void)snprintf(transaction->at, sizeof transaction->at, "%s", at);
    transaction->writes |= op_member(summary, "changes") != NULL;
    PF_TRY(pf_buffer_append_text(&transaction->statements, transaction->count > 0 ? "," : "", &session->error));
    st_json_begin(&json, &transaction->statements);
    st_json_object(&json);
    op_put_text(&json, "query", text);
    op_put_text(&json, "params", parameters);
    op_put_text(&json, "mark", op_member_text(summary, "mark"));
    st_json_object_end(&json);
    return st_json_end(&json, false, &session->error);
}

static sluice_status check_statement(bolt_session *session, const op_def *op)
{
    const bolt_transaction *transaction = &session->transaction;
    if (transaction->reads_only && op != &op_query_def)
        return bolt_refuse(session, SLUICE_PERMISSION, "Neo.ClientError.Statement.AccessMode",
                           "the statement writes, but the access mode is READ");
    if (transaction->definition[0] || (op == &op_query_schema_def && transaction->count > 0))
        return bolt_refuse(session, SLUICE_USAGE, "Neo.ClientError.Transaction.ForbiddenDueToTransactionType",
                           "a statement that changes a constraint or an index needs a transaction of its own");
    if (transaction->cursor_count == BOLT_RESULTS_MAX)
        return bolt_refuse(session, SLUICE_RESOURCE_LIMIT, NULL, "too many results have unfetched rows");
    if (transaction->count < BOLT_STATEMENTS_MAX && transaction->bytes <= BOLT_TRANSACTION_MAX)
        return SLUICE_OK;
    pf_fail(&session->error, SLUICE_RESOURCE_LIMIT,
            "a transaction has at most %d statements, and with their parameters as JSON at most %zu bytes",
            BOLT_STATEMENTS_MAX, BOLT_TRANSACTION_MAX);
    pf_hint(&session->error, "use several transactions");
    return SLUICE_RESOURCE_LIMIT;
}

static sluice_status run(bolt_session *session, const char *text, const char *parameters)
{
    bolt_transaction *transaction = &session->transaction;
    const op_def *op = op_query_def_for(text);
    const job_kind kind = !transaction->begun ? ALONE : op == &op_query_schema_def ? DRY_RUN : STEP;
    const char *columns = NULL;
    size_t length = 0;
    transaction->bytes += strlen(text) + strlen(parameters);
    PF_TRY(check_statement(session, op));
    if (kind == ALONE && op != &op_query_def)
        transaction->operation = pf_id_new();
    bolt_cursor *cursor = &transaction->cursors[transaction->cursor_count++];
    *cursor = (bolt_cursor){.number = transaction->count};
    PF_TRY(run_job(session, kind, &(bolt_statement){op, text, parameters}, &cursor->result));
    const st_node *summary = st_tree_root(cursor->result.summary);
    PF_TRY(kind == ALONE ? SLUICE_OK : remember(session, kind, text, parameters, summary));
    PF_TRY(bolt_result_next(&cursor->result, &columns, &length, &session->error));
    cursor->type = op == &op_query_schema_def ? "s" : !op_member(summary, "changes") ? "r" : length > 2 ? "rw" : "w";
    transaction->count++;
    st_json_name(&session->reply, "fields");
    st_json_raw(&session->reply, columns, length);
    op_put_number(&session->reply, "t_first", (uint64_t)(pf_monotonic_ns() - session->began_ns) / 1000000);
    if (transaction->begun)
        op_put_number(&session->reply, "qid", (uint64_t)cursor->number);
    return SLUICE_OK;
}

sluice_status bolt_run(bolt_session *session)
{
    pf_buffer parameters = {0};
    char *text = NULL;
    sluice_status status;
    PF_TRY(session->transaction.begun ? SLUICE_OK : open_transaction(session, session->fields[2]));
    PF_TRY(copy_text(session, session->fields[0], &text));
    PF_GOTO(status, done, qy_to_json(&session->cx, session->fields[1], QY_JSON_TAGGED, &parameters));
    PF_GOTO(status, done, pf_buffer_append(&parameters, "", 1, &session->error));
    status = run(session, text, (const char *)parameters.data);
done:
    pf_buffer_free(&parameters);
    return status;
}

static void put_bookmark(st_json *json, const st_node *summary)
{
    const char *commit = op_member_text(op_member(summary, "commit"), "id");
    if (commit)
        op_put_text(json, "bookmark", commit);
}

sluice_status bolt_commit(bolt_session *session)
{
    bolt_transaction *transaction = &session->transaction;
    bolt_result result = {0};
    const bolt_statement definition = {&op_query_schema_def, transaction->definition[0], transaction->definition[1]};
    const bolt_statement commit = {&op_query_write_def, "COMMIT", "{}"};
    sluice_status status = definition.text       ? run_job(session, ALONE, &definition, &result)
                           : transaction->writes ? run_job(session, COMMIT, &commit, &result)
                                                 : check_deadline(session);
    if (result.summary)
        put_bookmark(&session->reply, st_tree_root(result.summary));
    bolt_result_free(&result);
    bolt_transaction_end(session);
    return status;
}

/* ---- rows ---- */

static void put_counters(st_json *json, const st_node *counters)
{
    for (const st_node *counter = counters; counter; counter = counter->next) {
        char name[64];
        (void)snprintf(name, sizeof name, "%s", counter->name ? counter->name : "");
        for (char *separator; (separator = strchr(name, '_'));)
            *separator = '-';
        if (counter->kind == ST_NODE_NUMBER && strcmp(counter->text, "0") != 0)
            op_put_json(json, name, counter->text);
    }
}

static void put_summary(bolt_session *session, const bolt_cursor *cursor)
{
    const st_node *summary = st_tree_root(cursor->result.summary);
    st_json *json = &session->reply;
    op_put_text(json, "type", cursor->type);
    op_put_number(json, "t_last", (uint64_t)(pf_monotonic_ns() - session->began_ns) / 1000000);
    bolt_put_database(session, &session->transaction.database);
    put_bookmark(json, summary);
    if (op_member(summary, "changes")) {
        op_put_object(json, "stats");
        put_counters(json, op_member_first(summary, "changes"));
        put_counters(json, op_member_first(summary, "index_changes"));
        st_json_object_end(json);
    }
    if (!op_member(summary, "warnings") || session->transaction.quiet)
        return;
    op_put_array(json, "notifications");
    for (const st_node *warning = op_member_first(summary, "warnings"); warning; warning = warning->next) {
        st_json_object(json);
        op_put_text(json, "code", "Neo.ClientNotification.Statement.Warning");
        op_put_text(json, "severity", "WARNING");
        op_put_text(json, "category", "UNRECOGNIZED");
        op_put_text(json, "title", warning->text);
        op_put_text(json, "description", warning->text);
        st_json_object_end(json);
    }
    st_json_array_end(json);
}

static sluice_status fail_fetch(bolt_session *session, const bolt_cursor *cursor)
{
    if (op_member_text(op_member(st_tree_root(cursor->result.summary), "commit"), "id"))
        session->error.committed = session->error.acknowledged = SLUICE_TRUE;
    return explain(session, session->transaction.begun ? STEP : ALONE);
}

static sluice_status fetch(bolt_session *session, bool sends)
{
    bolt_transaction *transaction = &session->transaction;
    const qy_value given = bolt_member(session->fields[0], "qid", QY_INTEGER);
    const int64_t number = given.kind == QY_INTEGER && given.integer != -1 ? given.integer : transaction->count - 1;
    const int64_t wanted = bolt_member(session->fields[0], "n", QY_INTEGER).integer;
    bolt_cursor *cursor = transaction->cursors, *end = cursor + transaction->cursor_count;
    while (cursor < end && cursor->number != number)
        cursor++;
    if (cursor == end || wanted == 0 || wanted < -1)
        return bolt_refuse(session, SLUICE_USAGE, BOLT_INVALID, "there is no such result, or \"n\" is invalid");
    if (sends && !session->vouched && bolt_result_has_line(&cursor->result) &&
        session->port->check_token(session) != SLUICE_OK)
        return fail_fetch(session, cursor);
    session->vouched = false;
    for (int64_t i = 0; i != wanted && (sends || wanted > 0) && bolt_result_has_line(&cursor->result); i++) {
        const char *row = NULL;
        size_t length = 0;
        if (bolt_result_next(&cursor->result, &row, &length, &session->error) != SLUICE_OK ||
            (sends && bolt_send(session, RECORD, row, length) != SLUICE_OK))
            return fail_fetch(session, cursor);
        pf_arena_reset(&session->arena); /* the request's fields are no longer needed */
    }
    if (wanted > 0 && bolt_result_has_line(&cursor->result)) {
        op_put_bool(&session->reply, "has_more", true);
        return SLUICE_OK;
    }
    put_summary(session, cursor);
    bolt_result_free(&cursor->result);
    *cursor = transaction->cursors[--transaction->cursor_count];
    if (!transaction->begun)
        bolt_transaction_end(session);
    return SLUICE_OK;
}

sluice_status bolt_pull(bolt_session *session)
{
    return fetch(session, true);
}

sluice_status bolt_discard(bolt_session *session)
{
    return fetch(session, false);
}
