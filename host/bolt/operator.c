/*
 * Runs an operator's statement in the gateway (operator.h). Its result has the form of a job's (result.h).
 *
 * The gateway serves all tenants, so the statement's size, memory, steps and result have small, fixed limits.
 */
#include "host/bolt/operator.h"
#include "platform/check.h"
#include "platform/reason.h"
#include "query/inspect.h"
#include <strings.h>

#define STATEMENT_BYTES HOST_SPOOL_TAIL /* of its message, which so needs no file and no turn to be converted */
#define MEMORY_BYTES    ((size_t)32 << 20)
#define RESULT_BYTES    ((size_t)8 << 20)
#define STEPS_MAX       (UINT64_C(1000) * HOST_GRAPHS_MAX)

/* ---- the result ---- */

static sluice_status add_line(bolt_session *session, qy_value value, bolt_result *result)
{
    pf_buffer line = {0};
    sluice_status status;
    PF_GOTO(status, done, qy_to_json(&session->cx, value, QY_JSON_TAGGED, &line));
    PF_GOTO(status, done, pf_buffer_append_text(&line, "\n", &session->error));
    if (host_spool_size(&result->spool) + line.length > RESULT_BYTES)
        status =
            pf_fail(&session->error, SLUICE_RESOURCE_LIMIT, "an operator's result has at most %zu bytes", RESULT_BYTES);
    else
        status = host_spool_add(&result->spool, line.data, line.length, &session->error);
done:
    pf_buffer_free(&line);
    return status;
}

static sluice_status copy_texts(bolt_session *session, const char *const *texts, size_t count, qy_value *ret_list)
{
    qy_value *items;
    PF_TRY(PF_ARENA_NEW(&session->arena, items, count, &session->error));
    for (size_t i = 0; i < count; i++)
        PF_TRY(qy_string_copy(&session->cx, texts[i], strlen(texts[i]), &items[i]));
    return qy_list(&session->cx, items, count, ret_list);
}

static sluice_status add_rows(bolt_session *session, const qy_description *description, qy_run *run,
                              bolt_result *result)
{
    qy_value line;
    PF_TRY(copy_texts(session, description->columns, description->column_count, &line));
    for (const qy_value *row;;) {
        PF_TRY(add_line(session, line, result));
        PF_TRY(qy_next(run, &row, &session->error));
        if (!row)
            return SLUICE_OK;
        PF_TRY(qy_list(&session->cx, row, description->column_count, &line));
    }
}

static sluice_status add_summary(bolt_session *session, qy_run *run, bolt_result *result)
{
    qy_warning_list warnings;
    const char *texts[QY_MAX_WARNINGS];
    qy_entry entry = {.key = qy_cstring("warnings")};
    qy_value summary;
    qy_warnings(run, &warnings);
    for (size_t i = 0; i < warnings.count; i++) /* without a graph, none has a code of its own */
        texts[i] = warnings.items[i].text;
    PF_TRY(copy_texts(session, texts, warnings.count, &entry.value));
    PF_TRY(qy_map(&session->cx, &entry, warnings.count > 0, &summary));
    PF_TRY(add_line(session, summary, result));
    return bolt_result_end(result, &session->error);
}

/* ---- statements ---- */

/* PROFILE would make a change, and return a plan in place of a new token. */
static sluice_status refuse_plan(bolt_session *session)
{
    return bolt_refuse(session, SLUICE_USAGE, NULL, "an operator's statement cannot have EXPLAIN or PROFILE");
}

static sluice_status evaluate(bolt_session *session, const char *text, bolt_result *result)
{
    sluice_error *err = &session->error;
    qy_procedure procedures[BOLT_OPERATOR_PROCEDURES];
    qy_options options = {session->fields[1], MEMORY_BYTES, STEPS_MAX, .now_ns = pf_wall_us() * 1000};
    qy_cache *cache = NULL;
    qy_statement *statement = NULL;
    qy_graph *graph = NULL;
    qy_run *run = NULL;
    sluice_status status;
    pf_random_bytes(&options.seed, sizeof options.seed);
    bolt_make_operator_procedures(session, procedures);
    PF_TRY(bolt_describe_client(session, text, &options.parameters));
    PF_TRY(qy_cache_create(procedures, BOLT_OPERATOR_PROCEDURES, &cache, err));
    PF_GOTO(status, done, qy_prepare(cache, text, strlen(text), &statement, err));
    PF_GOTO(status, done, qy_describe(statement)->is_plan ? refuse_plan(session) : SLUICE_OK);
    PF_GOTO(status, done, qy_statement_uses_graph(statement) ? bolt_refuse_graph(session) : SLUICE_OK);
    PF_GOTO(status, done, qy_graph_open(NULL, NULL, &graph, err));
    PF_GOTO(status, done, qy_start(statement, graph, &options, &run, err));
    PF_GOTO(status, done, add_rows(session, qy_describe(statement), run, result));
    status = add_summary(session, run, result);
done:
    if (status == SLUICE_RESOURCE_LIMIT) {
        pf_set_reason(err, PF_REASON_NONE); /* no setting raises these limits */
        pf_hint(err, "the database system runs only small statements");
    }
    qy_finish(run);
    qy_graph_close(graph);
    qy_release(statement);
    qy_cache_free(cache);
    return status;
}

static sluice_status check_statement(bolt_session *session)
{
    const bolt_transaction *transaction = &session->transaction;
    if (strcasecmp(transaction->database.graph, BOLT_SYSTEM) != 0 || transaction->database.branch[0]) {
        pf_fail(&session->error, SLUICE_PERMISSION, "an operator's token reaches only the database system");
        pf_hint(&session->error, "get a token with CALL sluice.grant(database, name, role), and log on with that");
        return SLUICE_PERMISSION;
    }
    if (transaction->change)
        return bolt_refuse_second_change(session);
    if (session->received > STATEMENT_BYTES)
        return pf_fail(&session->error, SLUICE_RESOURCE_LIMIT,
                       "an operator's statement has at most %zu bytes, with its parameters", STATEMENT_BYTES);
    return bolt_check_deadline(session);
}

sluice_status bolt_run_as_operator(bolt_session *session, const char *text, bolt_result *result)
{
    bolt_transaction *transaction = &session->transaction;
    PF_ASSERT(session->is_operator);
    PF_TRY(session->port->check_token(session));
    PF_TRY(check_statement(session));
    PF_TRY(evaluate(session, text, result));
    bolt_release_message(session);
    if (transaction->change)
        PF_TRY(transaction->begun ? bolt_predict_change(session) : bolt_make_change(session));
    session->vouched = true;
    return SLUICE_OK;
}

sluice_status bolt_commit_as_operator(bolt_session *session)
{
    const bolt_change *change = session->transaction.change;
    if (!change)
        return bolt_check_deadline(session);
    const bool was_reported = change->has_effect;
    PF_TRY(bolt_make_change(session));
    if (change->has_effect || !was_reported) // cppcheck-suppress incorrectLogicOperator
        return SLUICE_OK;
    pf_fail(&session->error, SLUICE_WRITE_CONFLICT, "another client has created or dropped the database meanwhile");
    pf_hint(&session->error, "run the transaction again");
    return SLUICE_WRITE_CONFLICT;
}
