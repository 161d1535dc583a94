/*
 * The procedures of an operator's statements (operator.h), each as a method of the supervisor (host/manage/manage.h).
 *
 *   SHOW DATABASES    list_graphs
 *   CREATE DATABASE   create_graph, of an open graph without settings of its own
 *   DROP DATABASE     remove_graph
 *   sluice.grant      create_token. The secret is made here, and only its digest goes on
 */
#include "host/access/access.h"
#include "host/base/audit.h"
#include "host/bolt/operator.h"
#include "host/manage/manage.h"
#include "platform/check.h"
#include "platform/reason.h"
#include "query/run/procedure_server.h"
#include "query/run/procedures.h"
#include <stdio.h>

/* ---- requests ---- */

static void begin_params(const bolt_session *session, const char *graph, st_json *json, pf_buffer *params)
{
    st_json_begin(json, params);
    st_json_object(json);
    op_put_text(json, "graph", graph);
    op_put_text(json, "token", session->token);
    op_put_bool(json, HOST_OF_STATEMENT, true);
}

static sluice_status end_params(st_json *json, pf_buffer *params, sluice_error *err)
{
    st_json_object_end(json);
    PF_TRY(st_json_end(json, false, err));
    return pf_buffer_append(params, "", 1, err);
}

/* For a method that changes nothing. The caller frees *ret_reply, also after a failure. */
static sluice_status ask(bolt_session *session, const char *method, const char *graph, st_tree **ret_reply)
{
    pf_buffer params = {0};
    st_json json;
    begin_params(session, graph, &json, &params);
    sluice_status status = end_params(&json, &params, &session->error);
    if (status == SLUICE_OK)
        status = session->port->manage(session, method, (const char *)params.data, ret_reply);
    if (status != SLUICE_OK)
        session->error.committed = session->error.acknowledged = SLUICE_FALSE;
    pf_buffer_free(&params);
    return status;
}

/* ---- changes ---- */

static bool creates(const bolt_change *change)
{
    return strcmp(change->method, "create_graph") == 0;
}

static bool is_missing(const sluice_error *error)
{
    return error->code == SLUICE_NOT_FOUND && pf_has_detail(error, "database_exists", "false");
}

sluice_status bolt_predict_change(bolt_session *session)
{
    bolt_change *change = session->transaction.change;
    st_tree *reply = NULL;
    change->has_effect = true; /* or else the commit fails */
    if (!change->is_conditional)
        return SLUICE_OK;
    const sluice_status status = ask(session, "show_graph", change->database, &reply);
    st_tree_free(reply);
    if (status != SLUICE_OK && !is_missing(&session->error))
        return status;
    pf_error_clear(&session->error);
    const bool exists = status == SLUICE_OK;
    change->has_effect = creates(change) ? !exists : exists;
    return SLUICE_OK;
}

/* The change has failed because the database exists, or because it does not. */
static sluice_status apply_condition(const bolt_change *change, sluice_error *err)
{
    pf_error_clear(err);
    if (change->is_conditional)
        return SLUICE_OK;
    if (creates(change))
        pf_fail_private(err, SLUICE_ALREADY_EXISTS, "the database already exists",
                        "cannot create \"%s\": the database already exists", change->database);
    else
        pf_fail_private(err, SLUICE_NOT_FOUND, "the database does not exist", "the database \"%s\" does not exist",
                        change->database);
    pf_details(err, "{\"database_exists\":%s}", creates(change) ? "true" : "false");
    pf_hint(err, "SHOW DATABASES lists the names, in which case matters");
    return err->code;
}

sluice_status bolt_make_change(bolt_session *session)
{
    bolt_change *change = session->transaction.change;
    sluice_error *err = &session->error;
    st_tree *reply = NULL;
    PF_ASSERT(!change->is_made);
    PF_TRY(bolt_check_deadline(session));
    const sluice_status status = session->port->manage(session, change->method, change->params, &reply);
    change->is_made = status == SLUICE_OK;
    change->has_effect = change->is_made;
    if (change->is_made && creates(change))
        change->has_effect = !op_member_bool(op_member(st_tree_root(reply), "result"), "repeated");
    st_tree_free(reply);
    if (status == SLUICE_OK)
        return SLUICE_OK;
    err->operation_id[0] = '\0'; /* no graph's log has it */
    if (err->committed != SLUICE_FALSE)
        return status;
    if (creates(change) ? status == SLUICE_ALREADY_EXISTS : is_missing(err))
        return apply_condition(change, err);
    if (status == SLUICE_CANCELLED)
        PF_TRY(bolt_check_deadline(session));
    return status;
}

sluice_status bolt_refuse_second_change(bolt_session *session)
{
    const sluice_status status =
        bolt_refuse(session, SLUICE_USAGE, "Neo.ClientError.Transaction.ForbiddenDueToTransactionType",
                    "nothing may follow CREATE DATABASE, DROP DATABASE or sluice.grant in its transaction");
    pf_hint(&session->error, "nothing was changed; give each of them a transaction of its own");
    return status;
}

/* ---- procedures ---- */

/* Checks that the transaction may change this database. */
static sluice_status begin_change(bolt_session *session, qy_value name, char ret_database[API_NAME_BYTES])
{
    const bolt_transaction *transaction = &session->transaction;
    if (transaction->change)
        return bolt_refuse_second_change(session);
    if (transaction->reads_only)
        return bolt_refuse_write(session);
    if (transaction->keyed) {
        pf_fail(&session->error, SLUICE_USAGE, "a change of a database cannot have a \"sluice_op_id\"");
        pf_hint(&session->error, "to make a retry safe, write IF NOT EXISTS or IF EXISTS");
        return SLUICE_USAGE;
    }
    if (name.kind != QY_STRING || !host_graph_name_is_valid(name.text, name.length))
        return pf_fail(&session->error, SLUICE_INVALID_NAME,
                       "the name of a database has 1 to %u bytes, no \"/\", no control characters and no space at "
                       "either end",
                       API_NAME_BYTES - 1);
    (void)snprintf(ret_database, API_NAME_BYTES, "%.*s", (int)name.length, name.text);
    return SLUICE_OK;
}

/* Ends and frees `params`. */
static sluice_status record_change(bolt_session *session, const bolt_change *change, st_json *json, pf_buffer *params)
{
    sluice_status status = end_params(json, params, &session->error);
    bolt_change *recorded = status == SLUICE_OK ? malloc(sizeof *recorded + params->length) : NULL;
    if (recorded) {
        *recorded = *change;
        memcpy(recorded->params, params->data, params->length);
        session->transaction.change = recorded;
    } else if (status == SLUICE_OK) {
        status = pf_fail_memory(&session->error);
    }
    pf_buffer_free(params);
    return status;
}

static sluice_status make_only_row(qy_context *cx, const qy_value *values, size_t count, qy_value *ret_rows)
{
    qy_value row, rows;
    PF_TRY(qy_list(cx, values, count, &row));
    PF_TRY(qy_list(cx, &row, 1, &rows));
    return qy_copy(NULL, cx->arena, rows, ret_rows, cx->err);
}

static sluice_status create_or_drop(const qy_procedure *self, qy_graph *graph, const qy_value *arguments,
                                    pf_arena *arena, qy_value *rows, sluice_error *err)
{
    bolt_session *session = self->context;
    bolt_change change = {.method = strcmp(self->name, QY_CREATE_DATABASE) == 0 ? "create_graph" : "remove_graph",
                          .is_conditional = qy_is_true(arguments[1])};
    pf_buffer params = {0};
    st_json json;
    (void)arena;
    PF_TRY(begin_change(session, arguments[0], change.database));
    if (strcmp(change.database, BOLT_SYSTEM) == 0)
        return pf_fail(err, SLUICE_INVALID_NAME, "the database system cannot be created or dropped");
    begin_params(session, change.database, &json, &params);
    if (creates(&change))
        host_put_new_schema(&json, NULL, true, false);
    /* With one id for all, a repetition waits like the first attempt until the graph is durable, and in the copy. */
    if (creates(&change) && change.is_conditional)
        op_put_text(&json, "operation_id", "CREATE DATABASE IF NOT EXISTS");
    PF_TRY(record_change(session, &change, &json, &params));
    const qy_value row[] = {qy_cstring(bolt_address(session)), qy_cstring("CaughtUp"), qy_cstring("caught up"),
                            qy_boolean(true)};
    return make_only_row(qy_caller_context(graph), row, self->output_count, rows);
}

static sluice_status grant(const qy_procedure *self, qy_graph *graph, const qy_value *arguments, pf_arena *arena,
                           qy_value *rows, sluice_error *err)
{
    bolt_session *session = self->context;
    bolt_change change = {.method = "create_token"};
    char secret[HOST_SECRET_BYTES], digest[PF_SHA256_TEXT];
    pf_buffer params = {0};
    st_json json;
    (void)arena, (void)err;
    PF_TRY(begin_change(session, arguments[0], change.database));
    host_token_make(secret, digest);
    begin_params(session, change.database, &json, &params);
    op_put_object(&json, "request");
    op_put_text(&json, "sha256", digest);
    for (size_t i = 1; i < self->input_count; i++) { /* they have the names of the method's fields */
        if (arguments[i].kind == QY_NULL)
            continue;
        st_json_name(&json, self->inputs[i].name);
        st_json_bytes_text(&json, arguments[i].text, arguments[i].length);
    }
    st_json_object_end(&json);
    PF_TRY(record_change(session, &change, &json, &params));
    const qy_value row[] = {qy_cstring(secret), qy_string(digest, HOST_TOKEN_ID_DIGITS)};
    return make_only_row(qy_caller_context(graph), row, self->output_count, rows);
}

/* The columns are those of qy_show_databases. An operator's default database is system. */
static const char listing[] =
    "UNWIND $graphs + {graph: 'system'} AS g "
    "WITH g, g.state IS NULL AS is_system "
    "WHERE g.graph = coalesce($name, g.graph) AND (is_system OR NOT $only_default) "
    "RETURN g.graph AS name, CASE WHEN is_system THEN 'system' ELSE 'standard' END, [] AS aliases, "
    "CASE WHEN $writer AND g.read_only IS NULL THEN 'read-write' ELSE 'read-only' END, $address, "
    "CASE WHEN $writer THEN 'primary' ELSE 'secondary' END, $writer, 'online', "
    "CASE g.state WHEN 'creating' THEN 'starting' WHEN 'failed' THEN 'offline' ELSE 'online' END, "
    "coalesce(g.problem, ''), is_system AS is_default, is_system, [] ORDER BY name";

static sluice_status list_graphs(bolt_session *session, qy_context *cx, qy_value *ret_graphs)
{
    st_tree *reply = NULL;
    pf_buffer text = {0};
    sluice_status status;
    PF_GOTO(status, done, ask(session, "list_graphs", BOLT_WHOLE_HOST, &reply));
    const st_node *graphs = op_member(op_member(st_tree_root(reply), "result"), "graphs");
    PF_GOTO(status, done, st_node_write(graphs, ST_JSON_DEPTH, &text, cx->err));
    status = qy_from_json(cx, (const char *)text.data, text.length, QY_JSON_SHOWN, ret_graphs);
done:
    pf_buffer_free(&text);
    st_tree_free(reply);
    return status;
}

static sluice_status show(const qy_procedure *self, qy_graph *graph, const qy_value *arguments, pf_arena *arena,
                          qy_value *rows, sluice_error *err)
{
    bolt_session *session = self->context;
    qy_context *cx = qy_caller_context(graph);
    qy_value graphs, parameters;
    (void)arena, (void)err;
    PF_TRY(list_graphs(session, cx, &graphs));
    qy_entry entries[] = {{qy_cstring("graphs"), graphs},
                          {qy_cstring("name"), arguments[0]},
                          {qy_cstring("only_default"), arguments[1]},
                          {qy_cstring("address"), qy_cstring(bolt_address(session))},
                          {qy_cstring("writer"), qy_boolean(session->role == HOST_PRIMARY)}};
    PF_TRY(qy_map(cx, entries, sizeof entries / sizeof *entries, &parameters));
    return qy_run_nested(cx, qy_cstring(listing), parameters, rows);
}

/* clang-format off */
#define COMMAND QY_INPUTS({"name", "STRING"}, {"isConditional", "BOOLEAN"}), \
    QY_OUTPUTS({"address", "STRING"}, {"state", "STRING"}, {"message", "STRING"}, {"success", "BOOLEAN"})

static const qy_procedure changes[BOLT_OPERATOR_PROCEDURES - 1] = {
    {QY_CREATE_DATABASE, COMMAND, .call = create_or_drop},
    {QY_DROP_DATABASE, COMMAND, .call = create_or_drop},
    {QY_GRANT_TOKEN, QY_INPUTS({"database", "STRING"}, {"name", "STRING"}, {"role", "STRING"}, {"expires", "STRING"}),
     QY_OUTPUTS({"token", "STRING"}, {"id", "STRING"}), .optional_count = 2, .call = grant},
};
/* clang-format on */

void bolt_make_operator_procedures(bolt_session *session, qy_procedure ret_procedures[BOLT_OPERATOR_PROCEDURES])
{
    ret_procedures[0] = qy_show_databases;
    ret_procedures[0].call = show;
    memcpy(ret_procedures + 1, changes, sizeof changes);
    for (size_t i = 0; i < BOLT_OPERATOR_PROCEDURES; i++)
        ret_procedures[i].context = session;
}
