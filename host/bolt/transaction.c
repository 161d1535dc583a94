/*
 * The messages that run statements and fetch their rows (session.h). Each RUN, and a COMMIT after a write, is one job.
 *
 * A transaction changes either rows or constraints and indexes. From its first such statement on, each of its jobs needs
 * the right to change the schema, and runs the earlier statements again.
 */
#include "host/bolt/operator.h"
#include "ops/cypher/statement.h"
#include "platform/array.h"
#include "platform/join.h"
#include "query/value/parameters.h"

#define MESSAGE_MAX    ((size_t)1 << 20) /* more fits no request */
#define RECORD         0x71
#define TIMEOUT_MS_MAX (INT64_C(1) << 40)

uint64_t bolt_session_held(const bolt_session *session)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < session->transaction.cursor_count; i++) {
        const pf_scratch *file = session->transaction.cursors[i].result.spool.file;
        bytes += file ? pf_scratch_bytes(file) : 0;
    }
    return bytes;
}

static sluice_status copy_text(bolt_session *session, qy_value text, char **ret_copy)
{
    if (memchr(text.text, 0, text.length))
        return bolt_refuse(session, SLUICE_USAGE, NULL, "a statement or its metadata cannot hold U+0000");
    *ret_copy = pf_arena_copy(&session->arena, text.text, text.length);
    return *ret_copy ? SLUICE_OK : pf_fail_memory(&session->error);
}

static bool has_text(qy_value map, const char *name, const char *text)
{
    const qy_value found = bolt_member(map, name, QY_STRING);
    return found.kind == QY_STRING && qy_compare_text(found, qy_cstring(text)) == 0;
}

/* The name has a prefix because applications log their own ids in the metadata, often one for several transactions. */
static sluice_status take_operation(bolt_session *session, qy_value metadata)
{
    const qy_value *id = metadata.kind == QY_MAP ? qy_map_find(metadata, qy_cstring("sluice_op_id")) : NULL;
    char *text = NULL;
    if (!id || id->kind == QY_NULL || session->transaction.reads_only)
        return SLUICE_OK;
    if (id->kind != QY_STRING || id->length == 0)
        return bolt_refuse(session, SLUICE_USAGE, NULL, "\"sluice_op_id\" in the metadata must be a non-empty string");
    PF_TRY(copy_text(session, *id, &text));
    session->transaction.operation = op_id_of_text(text);
    session->transaction.keyed = true;
    return SLUICE_OK;
}

static sluice_status take_defer_unique(bolt_session *session, qy_value metadata)
{
    const qy_value *given = metadata.kind == QY_MAP ? qy_map_find(metadata, qy_cstring("sluice_defer_unique")) : NULL;
    if (!given || given->kind == QY_NULL)
        return SLUICE_OK;
    if (given->kind != QY_BOOLEAN)
        return bolt_refuse(session, SLUICE_USAGE, NULL, "\"sluice_defer_unique\" in the metadata must be a boolean");
    session->transaction.defers_unique = given->boolean;
    return SLUICE_OK;
}

static pf_id newer_of(pf_id first, pf_id second)
{
    return pf_id_is_nil(&first) || pf_id_time_ms(&second) > pf_id_time_ms(&first) ? second : first;
}

/* Drivers send bookmarks unasked, also those of other databases. A primary that checks them needs its object store to
 * answer a read, so it does that only if the configuration has "peers". */
static sluice_status take_bookmarks(bolt_session *session, qy_value list)
{
    bolt_transaction *transaction = &session->transaction;
    if (list.length == 0)
        return SLUICE_OK;
    PF_TRY(PF_NEW(transaction->bookmarks, 1, &session->error));
    for (uint32_t i = 0; i < list.length; i++)
        if (list.items[i].kind == QY_STRING)
            host_bookmarks_parse(transaction->bookmarks, list.items[i].text, list.items[i].length);
    for (uint32_t i = 0; i < transaction->bookmarks->count; i++)
        transaction->newest_bookmark = newer_of(transaction->newest_bookmark, transaction->bookmarks->ids[i]);
    if (session->role == HOST_PRIMARY && !session->may_fail_over) {
        free(transaction->bookmarks);
        transaction->bookmarks = NULL;
    }
    return SLUICE_OK;
}

static sluice_status open_transaction(bolt_session *session, qy_value extra)
{
    bolt_transaction *transaction = &session->transaction;
    const qy_value metadata = bolt_member(extra, "tx_metadata", QY_MAP);
    const qy_value message = bolt_member(metadata, "message", QY_STRING);
    const int64_t timeout_ms = bolt_member(extra, "tx_timeout", QY_INTEGER).integer;
    char *text = NULL;
    transaction->reads_only = has_text(extra, "mode", "r");
    PF_TRY(transaction->reads_only ? bolt_check_reader(session) : SLUICE_OK);
    transaction->mute = bolt_read_mute(extra, session->mute);
    transaction->deadline = timeout_ms > 0 && timeout_ms < TIMEOUT_MS_MAX ? pf_deadline_in_ms(timeout_ms) : PF_FOREVER;
    PF_TRY(take_bookmarks(session, bolt_member(extra, "bookmarks", QY_LIST)));
    PF_TRY(take_operation(session, metadata));
    PF_TRY(take_defer_unique(session, metadata));
    if (message.length > MESSAGE_MAX)
        return bolt_refuse(session, SLUICE_RESOURCE_LIMIT, NULL, "\"message\" in the metadata is too long");
    if (message.length > 0) {
        PF_TRY(copy_text(session, message, &text));
        if (!(transaction->message = strdup(text)))
            return pf_fail_memory(&session->error);
    }
    PF_TRY(bolt_choose_database(session, extra, &transaction->database));
    bolt_resolve_default(session);
    bolt_resolve_system(session);
    return SLUICE_OK;
}

sluice_status bolt_begin(bolt_session *session)
{
    session->transaction.begun = true;
    session->transaction.operation = pf_id_new_operation();
    return open_transaction(session, session->fields[0]);
}

static bool changes_schema(const bolt_transaction *transaction)
{
    return transaction->statement.op == &op_query_schema_def;
}

static sluice_status check_statement(bolt_session *session, const op_def *op)
{
    const bolt_transaction *transaction = &session->transaction;
    if (transaction->reads_only && op != &op_query_def)
        return bolt_refuse_write(session);
    if (changes_schema(transaction) ? op == &op_query_write_def : op == &op_query_schema_def && transaction->writes)
        return bolt_refuse(
            session, SLUICE_USAGE, "Neo.ClientError.Transaction.ForbiddenDueToTransactionType",
            "a transaction changes either rows, or constraints and indexes; commit it and begin another");
    if (transaction->cursor_count == BOLT_RESULTS_MAX)
        return bolt_refuse(session, SLUICE_RESOURCE_LIMIT, NULL, "too many results have unfetched rows");
    if (transaction->count < BOLT_STATEMENTS_MAX)
        return SLUICE_OK;
    pf_fail(&session->error, SLUICE_RESOURCE_LIMIT, "a transaction has at most %d statements", BOLT_STATEMENTS_MAX);
    pf_hint(&session->error, "use several transactions");
    return SLUICE_RESOURCE_LIMIT;
}

static bolt_job kind_of(const bolt_transaction *transaction)
{
    return transaction->begun ? BOLT_STEP : BOLT_ALONE;
}

static sluice_status prepare(bolt_session *session, qy_explained *ret_explained)
{
    bolt_transaction *transaction = &session->transaction;
    pf_buffer parameters = {0};
    char *text = NULL;
    sluice_status status;
    PF_TRY(transaction->begun ? SLUICE_OK : open_transaction(session, session->fields[2]));
    PF_TRY(copy_text(session, session->fields[0], &text));
    qy_profile_to_analyze(text); /* drivers expect the rows, and the plan in the summary */
    const op_def *op = op_query_def_for(text);
    qy_value given = session->fields[1];
    PF_TRY(bolt_check_system(session, text));
    PF_TRY(check_statement(session, op));
    PF_TRY(bolt_describe_client(session, text, &given));
    PF_TRY(op == &op_query_def ? qy_inspect_explained(text, given, ret_explained, &session->error) : SLUICE_OK);
    transaction->bytes += session->received;
    if (!transaction->begun && op == &op_query_def)
        transaction->operation = (pf_id){0};
    else if (!transaction->begun && !transaction->keyed)
        transaction->operation = pf_id_new_operation();
    PF_GOTO(status, done, qy_write_parameters(&session->cx, given, &parameters));
    PF_GOTO(status, done, pf_buffer_append(&parameters, "", 1, &session->error));
    status = bolt_prepare_job(session, kind_of(transaction), changes_schema(transaction) ? &op_query_schema_def : op,
                              text, (const char *)parameters.data);
done:
    pf_buffer_free(&parameters);
    return status;
}

static void acknowledge_run(bolt_session *session, const bolt_cursor *cursor, const char *columns, size_t length)
{
    bolt_transaction *transaction = &session->transaction;
    transaction->count++;
    st_json_name(&session->reply, "fields");
    st_json_raw(&session->reply, columns, length);
    op_put_number(&session->reply, "t_first", (uint64_t)(pf_monotonic_ns() - session->began_ns) / 1000000);
    if (transaction->begun)
        op_put_number(&session->reply, "qid", (uint64_t)cursor->number);
}

static sluice_status run_as_operator(bolt_session *session)
{
    bolt_transaction *transaction = &session->transaction;
    const char *columns = NULL;
    char *text = NULL;
    size_t length = 0;
    PF_TRY(transaction->begun ? SLUICE_OK : open_transaction(session, session->fields[2]));
    PF_TRY(copy_text(session, session->fields[0], &text));
    PF_TRY(check_statement(session, &op_query_def));
    bolt_cursor *cursor = &transaction->cursors[transaction->cursor_count++];
    *cursor = (bolt_cursor){.number = transaction->count};
    PF_TRY(bolt_run_as_operator(session, text, &cursor->result));
    PF_TRY(bolt_result_next(&cursor->result, &columns, &length, &session->error));
    cursor->type = transaction->change ? "s" : "r";
    cursor->updates_system = transaction->change && transaction->change->has_effect;
    acknowledge_run(session, cursor, columns, length);
    return SLUICE_OK;
}

static sluice_status skip_rows(bolt_result *result, sluice_error *err)
{
    while (bolt_result_has_line(result))
        PF_TRY(bolt_result_next(result, &(const char *){NULL}, &(size_t){0}, err));
    return SLUICE_OK;
}

static sluice_status run_as_job(bolt_session *session)
{
    bolt_transaction *transaction = &session->transaction;
    const char *columns = NULL;
    size_t length = 0;
    qy_explained explained = {0};
    const sluice_status status = prepare(session, &explained);
    if (status != SLUICE_OK) {
        qy_explained_free(&explained);
        return status;
    }
    bolt_release_message(session);
    bolt_cursor *cursor = &transaction->cursors[transaction->cursor_count++];
    *cursor = (bolt_cursor){.number = transaction->count, .explained = explained};
    PF_TRY(bolt_run_job(session, kind_of(transaction), &cursor->result));
    const st_node *summary = st_tree_root(cursor->result.summary);
    PF_TRY(bolt_result_next(&cursor->result, &columns, &length, &session->error));
    if (explained.kind) {
        PF_TRY(skip_rows(&cursor->result, &session->error));
        columns = (const char *)explained.columns.data;
        length = explained.columns.length;
    }
    cursor->type = explained.kind                   ? explained.kind
                   : !op_member(summary, "changes") ? "r"
                   : changes_schema(transaction)    ? "s"
                   : length > 2                     ? "rw"
                                                    : "w";
    acknowledge_run(session, cursor, columns, length);
    return SLUICE_OK;
}

sluice_status bolt_run(bolt_session *session)
{
    return session->is_operator ? run_as_operator(session) : run_as_job(session);
}

/* A write that has changed nothing has no commit, so its bookmark is the commit that it read, `at`. That replaces the
 * client's bookmarks, and so must not be older than they are. */
static void put_bookmark(bolt_session *session, const st_node *summary, const char *at)
{
    const char *commit = op_member_text(op_member(summary, "commit"), "id");
    pf_id bookmark = session->transaction.newest_bookmark, head;
    if (at && pf_id_parse(at, &head))
        bookmark = newer_of(bookmark, head);
    if (commit)
        op_put_text(&session->reply, "bookmark", commit);
    else if (!pf_id_is_nil(&bookmark))
        op_put_id(&session->reply, "bookmark", &bookmark);
}

static sluice_status commit(bolt_session *session, bolt_result *result)
{
    bolt_transaction *transaction = &session->transaction;
    const op_def *op = changes_schema(transaction) ? &op_query_schema_def : &op_query_write_def;
    /* Under a used operation id it has read an earlier state, and only COMMIT shows whether it is a retry. */
    if (!transaction->writes && !(transaction->keyed && transaction->count > 0))
        return bolt_check_deadline(session);
    if (changes_schema(transaction)) { /* the host commits that in another runner, where a resumption would fail */
        free(transaction->kept);
        transaction->kept = NULL;
    }
    PF_TRY(bolt_prepare_job(session, BOLT_COMMIT, op, OP_COMMIT_TEXT, "{}"));
    return bolt_run_job(session, BOLT_COMMIT, result);
}

sluice_status bolt_commit(bolt_session *session)
{
    bolt_result result = {0};
    const sluice_status status = session->is_operator ? bolt_commit_as_operator(session) : commit(session, &result);
    if (result.summary)
        put_bookmark(session, st_tree_root(result.summary), session->transaction.at);
    bolt_result_free(&result);
    if (status == SLUICE_OK) /* a failure ends it once its code is chosen */
        bolt_transaction_end(session);
    return status;
}

/* ---- rows ---- */

static void put_counters(st_json *json, const st_node *counters)
{
    for (const st_node *counter = counters; counter; counter = counter->next) {
        char name[64];
        if (counter->kind != ST_NODE_NUMBER || strcmp(counter->text, "0") == 0)
            continue;
        (void)PF_JOIN(name, sizeof name, counter->name ? counter->name : "");
        for (char *separator; (separator = strchr(name, '_'));)
            *separator = '-';
        op_put_json(json, name, counter->text);
    }
}

static void put_summary(bolt_session *session, const bolt_cursor *cursor)
{
    const st_node *summary = st_tree_root(cursor->result.summary);
    st_json *json = &session->reply;
    op_put_text(json, "type", cursor->type);
    op_put_number(json, "t_last", (uint64_t)(pf_monotonic_ns() - session->began_ns) / 1000000);
    if (session->transaction.on_system)
        op_put_text(json, "db", BOLT_SYSTEM);
    else
        bolt_put_database(session, &session->transaction.database);
    if (!session->transaction.begun && op_member(summary, "changes"))
        put_bookmark(session, summary, op_member_text(summary, "at"));
    if (cursor->updates_system)
        op_put_json(json, "stats", "{\"system-updates\":1}");
    if (op_member(summary, "changes")) {
        op_put_object(json, "stats");
        put_counters(json, op_member_first(summary, "changes"));
        put_counters(json, op_member_first(summary, "index_changes"));
        st_json_object_end(json);
    }
}

static sluice_status fail_fetch(bolt_session *session, const bolt_cursor *cursor)
{
    if (op_member_text(op_member(st_tree_root(cursor->result.summary), "commit"), "id"))
        session->error.committed = session->error.acknowledged = SLUICE_TRUE;
    return bolt_explain_failure(session, kind_of(&session->transaction));
}

static sluice_status fetch(bolt_session *session, bool sends)
{
    bolt_transaction *transaction = &session->transaction;
    const qy_value given = bolt_member(session->fields[0], "qid", QY_INTEGER);
    const int64_t number = given.kind == QY_INTEGER && given.integer != -1 ? given.integer : transaction->count - 1;
    const int64_t wanted = bolt_member(session->fields[0], "n", QY_INTEGER).integer;
    bolt_cursor *cursor = transaction->cursors, *end = cursor + transaction->cursor_count;
    bolt_release_message(session);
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
        pf_arena_reset(&session->arena);
    }
    if (wanted > 0 && bolt_result_has_line(&cursor->result)) {
        op_put_bool(&session->reply, "has_more", true);
        return SLUICE_OK;
    }
    put_summary(session, cursor);
    if (bolt_put_notifications(session, cursor) != SLUICE_OK || bolt_put_plan(session, cursor) != SLUICE_OK)
        return fail_fetch(session, cursor);
    bolt_cursor_free(cursor);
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
