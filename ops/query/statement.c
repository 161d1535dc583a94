/*
 * Starting a statement from a request, and its result in the format "typed" (statement.h).
 */
#include "ops/query/statement.h"
#include "ops/indexes.h"
#include "platform/process/interruption.h"
#include "platform/process/memory.h"
#include <ctype.h>
#include <stdatomic.h>
#include <strings.h>

#define READ_BYTES       ((size_t)64 << 10)
#define RECORD_NODES_MAX 65536u /* four for each statement of a transaction */
#define COMMIT_TEXT      "COMMIT"

/* ---- routing ---- */

static bool is_word_byte(char c)
{
    return isalnum((unsigned char)c) || c == '_' || (unsigned char)c >= 0x80;
}

/* The end of the string, quoted name or comment that starts at `at`; `at` itself if none does. */
static const char *skip_quoted(const char *at)
{
    if (at[0] == '/' && at[1] == '/')
        return at + strcspn(at, "\r\n");
    if (at[0] == '/' && at[1] == '*') {
        const char *end = strstr(at + 2, "*/");
        return end ? end + 2 : at + strlen(at);
    }
    if (*at != '\'' && *at != '"' && *at != '`')
        return at;
    const char quote = *at++;
    while (*at && *at != quote)
        at += *at == '\\' && quote != '`' && at[1] ? 2 : 1;
    return at + (*at != '\0');
}

static bool is_keyword(const char *word, size_t length, const char *keyword)
{
    return length == strlen(keyword) && strncasecmp(word, keyword, length) == 0;
}

/* Does this word, after CREATE or DROP, begin a change of the schema? `CREATE index = ...` names a path. */
static bool starts_definition(const char *word, size_t length)
{
    static const char *const keywords[] = {"CONSTRAINT", "INDEX", "RANGE", "TEXT", "FULLTEXT", "VECTOR"};
    for (size_t i = 0; i < sizeof keywords / sizeof *keywords; i++)
        if (is_keyword(word, length, keywords[i]))
            return !strchr("=.:", word[length + strspn(word + length, " \t\r\n")]);
    return false;
}

const op_def *op_query_def_for(const char *text)
{
    static const char *const keywords[] = {"CREATE", "MERGE", "SET", "DELETE", "REMOVE", "DROP"};
    const op_def *def = &op_query_def;
    char before = '\0';   /* the last byte that is no space or comment */
    bool defines = false; /* the last word is CREATE or DROP */
    for (const char *at = text, *end; *at; at = end) {
        end = skip_quoted(at);
        if (end > at) {
            before = *at == '/' ? before : *at;
            continue;
        }
        while (is_word_byte(*end))
            end++;
        size_t length = (size_t)(end - at);
        if (!before && is_keyword(at, length, "EXPLAIN"))
            return def;
        if (!before && is_keyword(at, length, COMMIT_TEXT))
            return &op_query_write_def;
        if (def == &op_query_write_def && length > 0) /* the word after the first clause's keyword */
            return defines && starts_definition(at, length) && isalpha((unsigned char)before) ? &op_query_schema_def
                                                                                              : def;
        bool is_name = before == '.' || before == ':' || before == '$' || *end == ':';
        for (size_t i = 0; length > 0 && !is_name && i < sizeof keywords / sizeof *keywords; i++)
            if (is_keyword(at, length, keywords[i]))
                def = &op_query_write_def;
        if (length > 0)
            defines = is_keyword(at, length, "CREATE") || is_keyword(at, length, "DROP");
        end += length == 0;
        before = isspace((unsigned char)*at) ? before : *at;
    }
    return def;
}

size_t op_query_length(const char *text)
{
    return qy_statement_length(text, strlen(text));
}

void op_query_route(op_call *call)
{
    if (call->op == &op_query_def && op_given(call, "query") && !call->snapshot && !op_given(call, "at"))
        call->op = op_query_def_for(op_text(call, "query"));
}

/* ---- the summary ---- */

static void put_mark(st_json *json, const op_statement *statement)
{
    char mark[CO_MARK_BYTES];
    if (!statement->resumed)
        return;
    co_query_mark(statement->transaction, statement->result, mark);
    op_put_text(json, "mark", mark);
    const pf_id base = co_transaction_base(statement->transaction);
    op_put_id(json, "at", &base);
}

static void put_receipt(op_call *call)
{
    op_put_commit(call);
    op_put_changes(call);
    op_put_bool(&call->json, "dry_run", op_given(call, "dry-run"));
    op_put_operation(call);
    op_put_bool(&call->json, "acknowledged", call->receipt.acknowledged);
    op_put_number(&call->json, "time_us", (uint64_t)call->receipt.time_us);
}

static void put_warnings(st_json *json, const co_query_summary *summary)
{
    if (summary->warning_count == 0)
        return;
    op_put_array(json, "warnings");
    for (size_t i = 0; i < summary->warning_count; i++)
        st_json_lossy_text(json, summary->warnings[i], strlen(summary->warnings[i]));
    st_json_array_end(json);
}

static sluice_status summarize_write(op_call *call, op_statement *statement, sluice_error *err)
{
    const co_query_summary *summary = co_query_summary_of(statement->result);
    st_json *json = &call->json;
    st_json_begin(json, &statement->summary);
    st_json_object(json);
    op_put_object(json, "changes");
#define PUT(name) op_put_number(json, #name, summary->changes.name)
    PUT(nodes_created), PUT(nodes_deleted), PUT(relationships_created), PUT(relationships_deleted);
    PUT(properties_set), PUT(labels_added), PUT(labels_removed), PUT(constraints_added), PUT(constraints_removed);
#undef PUT
    st_json_object_end(json);
    if (summary->indexes.added + summary->indexes.removed > 0) { /* older clients know every member of "changes" */
        op_put_object(json, "index_changes");
        op_put_number(json, "indexes_added", summary->indexes.added);
        op_put_number(json, "indexes_removed", summary->indexes.removed);
        st_json_object_end(json);
    }
    if (!statement->transaction)
        put_receipt(call);
    put_mark(json, statement);
    put_warnings(json, summary);
    st_json_object_end(json);
    return st_json_end(json, true, err);
}

/* ---- starting ---- */

static sluice_status check_cancelled(void *context, uint64_t rows, sluice_error *err)
{
    const op_statement *statement = context;
    (void)rows;
    if (statement->cancelled ? statement->cancelled(statement->context) : pf_is_interrupted())
        return pf_fail(err, SLUICE_CANCELLED, "the statement was cancelled");
    return SLUICE_OK;
}

uint64_t op_query_memory(const op_call *call)
{
    static _Atomic uint64_t half; /* finding it reads files, which would cost more than a lookup */
    if (op_given(call, "memory"))
        return op_number(call, "memory");
    if (half == 0)
        half = pf_memory_available() / 2;
    return half;
}

static co_commit_options commit_options(op_call *call, wk_executor *executor)
{
    *executor = op_executor(call);
    executor->own_epoch &= !call->owns_process; /* as for mutate */
    return (co_commit_options){.branch = op_text(call, "branch"),
                               .operation = op_arg(call, "op-id")->id,
                               .if_head = op_arg(call, "if-head")->id,
                               .dry_run = op_given(call, "dry-run"),
                               .rerun = call->rerun,
                               .message = op_text(call, "message"),
                               .actor = call->actor,
                               .executor = executor};
}

sluice_status op_statement_start(op_call *call, const char *parameters, op_statement *statement, sluice_error *err)
{
    const char *text = op_text(call, "query");
    const bool writes = call->op->traits & OP_WRITES, pinned = call->snapshot || op_given(call, "at");
    wk_executor executor;
    PF_TRY(op_open(call, writes ? PF_WRITE : PF_READ, err));
    statement->cancelled = call->cancelled;
    statement->context = call->context;
    const co_query_options options = {.parameters = parameters,
                                      .parameters_length = parameters ? strlen(parameters) : 0,
                                      .encode = statement->encode,
                                      .memory = op_query_memory(call),
                                      .timeout_ms = statement->timeout_ms,
                                      .watch = {check_cancelled, statement},
                                      .read_only = !writes && !pinned, /* those have their own refusal */
                                      .no_constraints = call->op == &op_query_write_def,
                                      .at = op_text(call, "at"),
                                      .snapshot = call->snapshot,
                                      .transaction = statement->transaction,
                                      .commit = commit_options(call, &executor)};
    PF_TRY(co_query_start(call->graph, text, strlen(text), &options, &statement->result, err));
    const co_query_summary *summary = co_query_summary_of(statement->result);
    call->receipt = summary->receipt;
    if (summary->indexes.added > 0 && summary->receipt.committed)
        op_follow_commit(call);
    return summary->writes ? summarize_write(call, statement, err) : SLUICE_OK;
}

sluice_status op_statement_read(op_statement *statement, sluice_error *err)
{
    const co_query_summary *summary = co_query_summary_of(statement->result);
    st_json json;
    statement->text.length = 0;
    if (statement->done)
        return SLUICE_OK;
    if (!statement->began) {
        statement->began = true;
        st_json_begin(&json, &statement->text);
        st_json_array(&json);
        for (size_t i = 0; i < summary->column_count; i++)
            st_json_text(&json, summary->columns[i]);
        st_json_array_end(&json);
        PF_TRY(st_json_end(&json, true, err));
    }
    PF_TRY(co_query_fetch(statement->result, statement->text.length + READ_BYTES, &statement->text, &statement->done,
                          err));
    if (!statement->done)
        return SLUICE_OK;
    if (summary->writes)
        return pf_buffer_append(&statement->text, statement->summary.data, statement->summary.length, err);
    st_json_begin(&json, &statement->text);
    st_json_object(&json);
    put_mark(&json, statement);
    put_warnings(&json, summary);
    st_json_object_end(&json);
    return st_json_end(&json, true, err);
}

void op_statement_close(op_statement *statement)
{
    co_query_close(statement->result);
    if (statement->resumed)
        co_transaction_close(statement->transaction);
    pf_buffer_free(&statement->text);
    pf_buffer_free(&statement->summary);
}

/* ---- transactions ---- */

sluice_status op_transaction_begin(op_call *call, co_transaction **ret_transaction, sluice_error *err)
{
    return co_transaction_begin(call->graph, op_text(call, "branch"), &op_arg(call, "op-id")->id, ret_transaction, err);
}

sluice_status op_transaction_commit(op_call *call, co_transaction *transaction, sluice_error *err)
{
    wk_executor executor;
    const co_commit_options options = commit_options(call, &executor);
    return co_transaction_commit(transaction, &options, &call->receipt, err);
}

void op_transaction_abort(co_transaction *transaction)
{
    co_transaction_abort(transaction);
}

void op_transaction_close(co_transaction *transaction)
{
    co_transaction_close(transaction);
}

/* ---- transactions that a client keeps (docs/clients/http.md) ---- */

static sluice_status refuse_record(sluice_error *err)
{
    return pf_fail(err, SLUICE_USAGE,
                   "a transaction needs \"at\", \"operation\" and \"statements\", each with \"query\" and \"mark\"");
}

static bool is_commit(const op_call *call)
{
    return strcasecmp(op_text(call, "query"), COMMIT_TEXT) == 0;
}

static sluice_status parse_record(const char *text, size_t length, st_tree **ret_tree, sluice_error *err)
{
    const char *problem = NULL;
    uint64_t line = 0;
    const sluice_status status = st_tree_parse(text, length, RECORD_NODES_MAX, ret_tree, &problem, &line, err);
    return status == SLUICE_INPUT_SYNTAX ? pf_fail(err, SLUICE_USAGE, "the transaction is not JSON: %s", problem)
                                         : status;
}

static sluice_status read_statements(st_tree **ret_tree, sluice_error *err)
{
    pf_buffer text = {0};
    sluice_status status = pf_input_read_all(OP_STATEMENTS_INPUT, OP_QUERY_INPUT_MAX, &text, err);
    if (status == SLUICE_OK)
        status = parse_record(text.data ? (const char *)text.data : "", text.length, ret_tree, err);
    pf_buffer_free(&text);
    return status;
}

static sluice_status replay(op_call *call, const st_node *record, const st_node *earlier, op_statement *statement,
                            sluice_error *err)
{
    const char *at = op_member_text(record, "at"), *id = op_member_text(record, "operation");
    co_query_options options = {
        .memory = op_query_memory(call), .watch = {check_cancelled, statement}, .no_constraints = true};
    if (!at || !id || !*id || !earlier || earlier->kind != ST_NODE_ARRAY)
        return refuse_record(err);
    const pf_id operation = op_id_of_text(id);
    /* A host finds the outcome of a lost request by its operation id. */
    if (is_commit(call) && !pf_id_equal(&operation, &op_arg(call, "op-id")->id))
        return pf_fail(err, SLUICE_USAGE, "COMMIT needs the transaction's operation id as its own");
    PF_TRY(op_open(call, call->op->traits & OP_WRITES ? PF_WRITE : PF_READ, err));
    const sluice_status status = co_transaction_begin_at(
        call->graph, op_text(call, "branch"), at, &operation,
        statement->timeout_ms ? pf_deadline_in_ms(statement->timeout_ms) : PF_FOREVER, &statement->transaction, err);
    const char *first_mark = op_member_text(earlier->first, "mark");
    PF_TRY(status == SLUICE_NOT_FOUND
               ? co_transaction_explain_loss(call->graph, op_text(call, "branch"), first_mark, err)
               : status);
    statement->resumed = true;
    statement->cancelled = call->cancelled;
    statement->context = call->context;
    for (const st_node *one = earlier->first; one; one = one->next) {
        const char *text = op_member_text(one, "query"), *mark = op_member_text(one, "mark");
        options.parameters = op_member_text(one, "params");
        options.parameters_length = options.parameters ? strlen(options.parameters) : 0;
        PF_TRY(text && mark ? co_transaction_replay(statement->transaction, text, mark, is_commit(call), &options, err)
                            : refuse_record(err));
    }
    return SLUICE_OK;
}

sluice_status op_transaction_resume(op_call *call, op_statement *statement, sluice_error *err)
{
    const char *text = op_text(call, "transaction");
    st_tree *tree = NULL, *given = NULL;
    if (statement->encode || call->snapshot || op_given(call, "at"))
        return pf_fail(err, SLUICE_USAGE, "a transaction needs the format typed, and has its own \"at\"");
    if (call->op == &op_query_schema_def || (is_commit(call) && call->op != &op_query_write_def)) {
        pf_fail(err, SLUICE_USAGE, "a transaction through a host can only change rows");
        pf_hint(err, "send CREATE or DROP of a constraint or an index as a statement of its own");
        return SLUICE_USAGE;
    }
    PF_TRY(parse_record(text, strlen(text), &tree, err));
    const st_node *record = st_tree_root(tree);
    sluice_status status =
        call->hosted && pf_input_is_given(OP_STATEMENTS_INPUT) ? read_statements(&given, err) : SLUICE_OK;
    if (status == SLUICE_OK)
        status = replay(call, record, given ? st_tree_root(given) : op_member(record, "statements"), statement, err);
    st_tree_free(given);
    st_tree_free(tree);
    if (status != SLUICE_OK || !is_commit(call))
        return status;
    statement->done = true;
    PF_TRY(op_transaction_commit(call, statement->transaction, err));
    op_begin(call);
    put_receipt(call);
    return op_end(call, err);
}
