/*
 * A statement as a job of the operation `query` (session.h), for which the supervisor checks the token. It is sent as a
 * frame (host/request/frame.h).
 *
 * While a runner keeps the transaction, a job names it by its id. Otherwise the job has all earlier statements.
 */
#include "host/access/access.h"
#include "host/bolt/session.h"
#include "host/request/frame.h"
#include "ops/cypher/statement.h"
#include "platform/join.h"
#include "platform/reason.h"

/* ---- the earlier statements ---- */

/* An entry is written in two halves, so that its large members need not wait in memory for the mark. */
static sluice_status log_member(bolt_session *session, const char *prefix, const char *text)
{
    pf_buffer member = {0};
    st_json json;
    PF_TRY(pf_buffer_append_text(&member, prefix, &session->error));
    st_json_begin(&json, &member);
    st_json_text(&json, text);
    sluice_status status = st_json_end(&json, false, &session->error);
    if (status == SLUICE_OK)
        status = host_spool_add(&session->transaction.statements, member.data, member.length, &session->error);
    pf_buffer_free(&member);
    return status;
}

static sluice_status finish_step(bolt_session *session, const st_node *summary)
{
    bolt_transaction *transaction = &session->transaction;
    const char *at = op_member_text(summary, "at"), *kept = op_member_text(summary, "kept");
    const char *mark = op_member_text(summary, "mark");
    if (kept && !(transaction->kept = strdup(kept)))
        return pf_fail_memory(&session->error);
    if (!mark) /* the text was ROLLBACK */
        return bolt_refuse(session, SLUICE_USAGE, NULL, "end a transaction with the driver's commit or rollback");
    if (at)
        (void)PF_JOIN(transaction->at, sizeof transaction->at, at);
    transaction->writes |= op_member(summary, "changes") != NULL;
    PF_TRY(log_member(session, ",\"mark\":", mark));
    PF_TRY(host_spool_add(&transaction->statements, "}", 1, &session->error));
    transaction->finished = host_spool_size(&transaction->statements);
    return SLUICE_OK;
}

static bool needs_statements_input(const bolt_transaction *transaction)
{
    return !transaction->kept && transaction->finished > (transaction->statements.file ? 0 : HOST_FIELD_MAX);
}

static sluice_status add_statements_input(bolt_transaction *transaction, sluice_error *err)
{
    host_statement_inputs *inputs = &transaction->statement.inputs;
    char piece[32768];
    PF_TRY(host_statement_add(inputs, OP_STATEMENTS_INPUT, "[", 1, err));
    for (uint64_t at = 0, size; at < transaction->finished; at += size) {
        size = transaction->finished - at < sizeof piece ? transaction->finished - at : sizeof piece;
        PF_TRY(host_spool_read(&transaction->statements, at, piece, size, err));
        PF_TRY(host_statement_add(inputs, OP_STATEMENTS_INPUT, piece, size, err));
    }
    return host_statement_add(inputs, OP_STATEMENTS_INPUT, "]", 1, err);
}

/* ---- jobs ---- */

static void free_statement(bolt_statement *statement)
{
    free(statement->text);
    free(statement->parameters);
    host_statement_inputs_free(&statement->inputs);
    *statement = (bolt_statement){0};
}

sluice_status bolt_prepare_job(bolt_session *session, bolt_job kind, const op_def *op, const char *text,
                               const char *parameters)
{
    bolt_statement *statement = &session->transaction.statement;
    const size_t length = strlen(parameters);
    free_statement(statement);
    statement->op = op;
    if (kind == BOLT_STEP) {
        PF_TRY(log_member(session, session->transaction.finished ? ",{\"query\":" : "{\"query\":", text));
        PF_TRY(log_member(session, ",\"params\":", parameters));
    }
    PF_TRY(host_statement_move_text(&statement->inputs, &text, &session->error));
    if (!(statement->text = strdup(text)))
        return pf_fail_memory(&session->error);
    if (length > HOST_FIELD_MAX)
        return host_statement_add(&statement->inputs, OP_PARAMETERS_INPUT, parameters, length, &session->error);
    return (statement->parameters = strdup(parameters)) ? SLUICE_OK : pf_fail_memory(&session->error);
}

/* Sets the frame's transaction. The frame borrows `earlier`, which gets the earlier statements if it needs them. */
static sluice_status describe_transaction(const bolt_transaction *transaction, const char *operation,
                                          host_framed_statement *frame, pf_buffer *earlier, sluice_error *err)
{
    frame->texts[HOST_FRAME_AT] = "head";
    if (transaction->at[0])
        frame->texts[HOST_FRAME_AT] = transaction->at;
    frame->texts[HOST_FRAME_OPERATION] = operation;
    frame->texts[HOST_FRAME_RESUME] = transaction->kept;
    if (transaction->statement.op == &op_query_schema_def)
        frame->flags |= HOST_FRAME_CHANGES_SCHEMA;
    if (transaction->defers_unique)
        frame->flags |= HOST_FRAME_DEFERS_UNIQUE;
    if (transaction->kept || needs_statements_input(transaction))
        return SLUICE_OK;
    PF_TRY(pf_buffer_append_text(earlier, "[", err));
    if (transaction->finished > 0)
        PF_TRY(pf_buffer_append(earlier, transaction->statements.tail.data, transaction->finished, err));
    PF_TRY(pf_buffer_append(earlier, "]", sizeof "]", err));
    frame->texts[HOST_FRAME_STATEMENTS] = (const char *)earlier->data;
    return SLUICE_OK;
}

static sluice_status encode_job(const bolt_session *session, bolt_job kind, const bolt_statement *statement,
                                pf_buffer *out, sluice_error *err)
{
    const bolt_transaction *transaction = &session->transaction;
    const bool may_commit = kind == BOLT_ALONE || kind == BOLT_COMMIT;
    char operation[PF_ID_TEXT], bookmarks[HOST_BOOKMARKS_TEXT];
    host_framed_statement frame = {.texts = {[HOST_FRAME_GRAPH] = transaction->database.graph,
                                             [HOST_FRAME_TOKEN] = session->token,
                                             [HOST_FRAME_EFFECT] = host_effect_of(statement->op),
                                             [HOST_FRAME_QUERY] = statement->text,
                                             [HOST_FRAME_PARAMS] = statement->parameters},
                                   .inputs = &statement->inputs};
    pf_id_text(&transaction->operation, operation);
    if (kind != BOLT_ROLLBACK)
        frame.flags |= HOST_FRAME_WAITS;
    if (transaction->count == 0 && transaction->bookmarks && transaction->bookmarks->count > 0) {
        host_bookmarks_format(transaction->bookmarks->ids, transaction->bookmarks->count, bookmarks);
        frame.texts[HOST_FRAME_BOOKMARKS] = bookmarks;
    }
    if (transaction->database.branch[0])
        frame.texts[HOST_FRAME_BRANCH] = transaction->database.branch;
    if (may_commit)
        frame.texts[HOST_FRAME_MESSAGE] = transaction->message;
    if (may_commit && !pf_id_is_nil(&transaction->operation))
        frame.texts[HOST_FRAME_OP_ID] = operation;
    const int64_t seconds = (transaction->deadline.monotonic_ns - pf_monotonic_ns()) / 1000000000 + 1;
    if (seconds > 0 && seconds <= OP_HOSTED_SECONDS) /* the queued mode refuses to cancel a running write */
        frame.timeout_seconds = (uint16_t)seconds;

    pf_buffer earlier = {0};
    sluice_status status = SLUICE_OK;
    if (kind != BOLT_ALONE)
        status = describe_transaction(transaction, operation, &frame, &earlier, err);
    if (status == SLUICE_OK)
        status = host_frame_put_statement(&frame, out, err);
    pf_buffer_free(&earlier);
    return status;
}

void bolt_cursor_free(bolt_cursor *cursor)
{
    bolt_result_free(&cursor->result);
    qy_explained_free(&cursor->explained);
}

/* A lost ROLLBACK only leaves the transaction to expire in its runner. */
void bolt_transaction_end(bolt_session *session)
{
    const bolt_statement rollback = {.op = &op_query_def, .text = (char[]){OP_ROLLBACK_TEXT}};
    bolt_transaction *transaction = &session->transaction;
    pf_buffer frame = {0};
    if (transaction->kept && encode_job(session, BOLT_ROLLBACK, &rollback, &frame, NULL) == SLUICE_OK)
        session->port->notify(session, &frame);
    pf_buffer_free(&frame);
    for (uint32_t i = 0; i < transaction->cursor_count; i++)
        bolt_cursor_free(&transaction->cursors[i]);
    host_spool_free(&transaction->statements);
    free(transaction->kept);
    free(transaction->message);
    free(transaction->bookmarks);
    free(transaction->change);
    free_statement(&transaction->statement);
    *transaction = (bolt_transaction){0};
}

sluice_status bolt_check_deadline(bolt_session *session)
{
    if (!pf_deadline_passed(session->transaction.deadline))
        return SLUICE_OK;
    pf_error_clear(&session->error);
    return bolt_refuse(session, SLUICE_TIMEOUT, NULL, "the transaction exceeded its timeout");
}

/* Extends the parser's hint for an administration command, which does not know that this host allows some. */
static void hint_at_operator(sluice_error *error)
{
    char hint[sizeof error->hint];
    if (!pf_has_detail(error, "detail", "AdministrationCommand") || !pf_has_detail(error, "phase", "compile"))
        return;
    memcpy(hint, error->hint, sizeof hint);
    pf_hint(error, "%s. Only an operator's token can create and drop databases", hint);
}

sluice_status bolt_explain_failure(bolt_session *session, bolt_job kind)
{
    const bolt_transaction *transaction = &session->transaction;
    sluice_error *error = &session->error;
    /* Under the client's operation id, an earlier attempt may have committed. */
    if ((kind == BOLT_STEP && !transaction->keyed) || pf_id_is_nil(&transaction->operation))
        error->committed = error->acknowledged = SLUICE_FALSE;
    else
        pf_id_text(&transaction->operation, error->operation_id);
    if (session->config->manage_databases)
        hint_at_operator(error);
    if (error->code == SLUICE_CANCELLED && error->committed == SLUICE_FALSE)
        PF_TRY(bolt_check_deadline(session));
    if (!host_is_unauthenticated(error) || error->committed != SLUICE_FALSE ||
        strcmp(transaction->database.graph, session->home.graph) == 0)
        return error->code;
    pf_error_clear(error);
    return bolt_refuse(session, SLUICE_PERMISSION, "Neo.ClientError.Database.DatabaseNotFound",
                       "the token is not valid for a graph of this name");
}

static sluice_status submit(bolt_session *session, bolt_job kind, bolt_result *result)
{
    pf_buffer frame = {0};
    const bolt_statement *statement = &session->transaction.statement;
    sluice_status status;
    PF_TRY(bolt_check_deadline(session));
    if (needs_statements_input(&session->transaction))
        PF_TRY(add_statements_input(&session->transaction, &session->error));
    PF_GOTO(status, done, encode_job(session, kind, statement, &frame, &session->error));
    status = session->port->submit(session, &frame, statement->inputs.file, result);
    /* With these errors the job may not have reached the runner, which then needs a ROLLBACK. */
    if (status != SLUICE_QUEUE_FULL && status != SLUICE_PERMISSION && status != SLUICE_CANCELLED) {
        free(session->transaction.kept);
        session->transaction.kept = NULL;
    }
done:
    pf_buffer_free(&frame);
    return status;
}

sluice_status bolt_run_job(bolt_session *session, bolt_job kind, bolt_result *result)
{
    sluice_error *error = &session->error;
    const bool resumes = session->transaction.kept != NULL;
    sluice_status status = submit(session, kind, result);
    if (resumes && status == SLUICE_NOT_FOUND && pf_has_detail(error, "kept", "false")) {
        const bool in_doubt = kind == BOLT_COMMIT && error->committed != SLUICE_FALSE; /* its runner died */
        pf_error_clear(error);
        bolt_result_free(result);
        status = submit(session, kind, result);
        if (in_doubt && status != SLUICE_OK && status != SLUICE_WRITE_CONFLICT && error->committed == SLUICE_FALSE)
            error->committed = error->acknowledged = SLUICE_UNKNOWN;
    }
    status = status == SLUICE_OK ? bolt_result_end(result, error) : bolt_explain_failure(session, kind);
    session->vouched = status == SLUICE_OK;
    return status == SLUICE_OK && kind == BOLT_STEP ? finish_step(session, st_tree_root(result->summary)) : status;
}
