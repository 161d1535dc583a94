/*
 * Transactions through a host (docs/clients/http.md). The client sends a record with each request. That names a state which
 * the runner has kept (kept.h), or lists the earlier statements, which then run again.
 *
 * A transaction that changes the schema says so in its record. Its kept state is hidden from lesser roles, which could
 * otherwise commit it.
 */
#include "coord/write.h"
#include "ops/cypher/statement.h"
#include "ops/indexes.h"
#include <strings.h>

#define RECORD_NODES_MAX 65536u /* four for each statement of a transaction */

static sluice_status refuse_record(sluice_error *err)
{
    return pf_fail(err, SLUICE_USAGE,
                   "a transaction needs \"at\", \"operation\" and \"statements\", each with \"query\" and \"mark\"");
}

static bool is_commit(const op_call *call)
{
    return strcasecmp(op_text(call, "query"), OP_COMMIT_TEXT) == 0;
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

static pf_deadline deadline_of(const op_statement *statement)
{
    return statement->timeout_ms ? pf_deadline_in_ms(statement->timeout_ms) : PF_FOREVER;
}

static sluice_status replay(op_call *call, const st_node *record, const st_node *earlier, op_statement *statement,
                            sluice_error *err)
{
    co_query_options options = {.memory = op_query_memory(call),
                                .watch = op_statement_watch(call, statement),
                                .no_constraints = call->op != &op_query_schema_def,
                                .import_directory = op_query_import_directory(call)};
    if (!earlier || earlier->kind != ST_NODE_ARRAY)
        return refuse_record(err);
    PF_TRY(op_open(call, call->op->traits & OP_WRITES ? PF_WRITE : PF_READ, err));
    const sluice_status status =
        co_transaction_begin_at(call->graph, op_text(call, "branch"), op_member_text(record, "at"),
                                &statement->kept.operation, deadline_of(statement), &statement->transaction, err);
    const char *first_mark = op_member_text(earlier->first, "mark");
    PF_TRY(status == SLUICE_NOT_FOUND
               ? co_transaction_explain_loss(call->graph, op_text(call, "branch"), first_mark, err)
               : status);
    statement->resumed = true;
    statement->kept.transaction = statement->transaction;
    statement->kept.spent_ns = earlier->count; /* not zero after the first statement */
    if (op_member_bool(record, "defer_unique"))
        PF_TRY(co_transaction_defer_unique(statement->transaction, err));
    for (const st_node *one = earlier->first; one; one = one->next) {
        const char *text = op_member_text(one, "query"), *mark = op_member_text(one, "mark");
        options.parameters = op_member_text(one, "params");
        options.parameters_length = options.parameters ? strlen(options.parameters) : 0;
        PF_TRY(text && mark ? co_transaction_replay(statement->transaction, text, mark, is_commit(call), &options, err)
                            : refuse_record(err));
    }
    return SLUICE_OK;
}

static sluice_status rebuild(op_call *call, const st_node *record, op_statement *statement, sluice_error *err)
{
    st_tree *given = NULL;
    PF_TRY(call->hosted && pf_input_is_given(OP_STATEMENTS_INPUT) ? read_statements(&given, err) : SLUICE_OK);
    const sluice_status status =
        replay(call, record, given ? st_tree_root(given) : op_member(record, "statements"), statement, err);
    st_tree_free(given);
    return status;
}

static sluice_status fail_not_kept(op_call *call, const pf_id *operation, sluice_error *err)
{
    const co_request request = {.branch = op_text(call, "branch"), .operation = *operation, .operation_given = true};
    PF_TRY(is_commit(call) ? op_open(call, PF_WRITE, err) : SLUICE_OK);
    pf_fail(err, SLUICE_NOT_FOUND, "the host no longer keeps the transaction open");
    pf_details(err, "{\"kept\":false}");
    pf_hint(err, "send the request again, with \"statements\" in place of \"resume\"");
    if (is_commit(call)) /* an earlier COMMIT may have ended it */
        co_write_not_begun(call->graph, &request, err);
    return SLUICE_NOT_FOUND;
}

static sluice_status commit(op_call *call, op_statement *statement, sluice_error *err)
{
    const bool frees = co_transaction_access(statement->transaction) <= QY_DELETES;
    sluice_status status = call->hosting ? call->hosting->admit(call, frees, err) : SLUICE_OK;
    statement->done = status == SLUICE_OK;
    if (status == SLUICE_OK)
        status = op_transaction_commit(call, statement->transaction, err);
    op_statement_note_refusal(call, statement, status);
    PF_TRY(status);
    if (call->op == &op_query_schema_def && call->receipt.committed)
        op_follow_commit(call);
    if (statement->encode)
        return op_transaction_report_commit(call, err);
    op_begin(call);
    op_put_statement_receipt(call);
    return op_end(call, err);
}

static sluice_status resume(op_call *call, const st_node *record, op_statement *statement, sluice_error *err)
{
    const char *operation = op_member_text(record, "operation"), *id = op_member_text(record, "resume");
    const bool changes_schema = call->op == &op_query_schema_def;
    const bool rolls_back = id && strcasecmp(op_text(call, "query"), OP_ROLLBACK_TEXT) == 0;
    op_kept *keeper = call->hosting ? call->hosting->kept : NULL;
    op_kept_transaction *kept = &statement->kept;
    if ((statement->encode && !op_member_bool(record, "report")) || call->snapshot || op_given(call, "at"))
        return pf_fail(err, SLUICE_USAGE, "a transaction needs the format typed, and has its own \"at\"");
    if (changes_schema ? !op_member_bool(record, "schema") : is_commit(call) && call->op != &op_query_write_def) {
        pf_fail(err, SLUICE_USAGE, "a transaction through a host can only change rows");
        pf_hint(err, "send CREATE or DROP of a constraint or an index as a statement of its own");
        return SLUICE_USAGE;
    }
    if (!op_member_text(record, "at") || !operation || !*operation)
        return refuse_record(err);
    kept->operation = op_id_of_text(operation);
    kept->branch = pf_sha256_of(op_branch(call), strlen(op_branch(call)));
    /* A host finds the outcome of a lost request by its operation id. */
    if (is_commit(call) && !pf_id_equal(&kept->operation, &op_arg(call, "op-id")->id))
        return pf_fail(err, SLUICE_USAGE, "COMMIT needs the transaction's operation id as its own");
    kept->is_admins = changes_schema || rolls_back;
    statement->resumed = keeper && id && pf_id_parse(id, &kept->id) && op_kept_take(keeper, kept);
    kept->is_admins = changes_schema;
    statement->transaction = kept->transaction;
    if (rolls_back) {
        statement->done = true;
        op_begin(call);
        return op_end(call, err);
    }
    if (statement->resumed)
        co_transaction_set_deadline(statement->transaction, deadline_of(statement));
    else
        PF_TRY(id ? fail_not_kept(call, &kept->operation, err) : rebuild(call, record, statement, err));
    /* A COMMIT that its carrier returns runs again, and then finds the same state. */
    statement->keeper = (is_commit(call) ? id != NULL : op_member_bool(record, "keep")) ? keeper : NULL;
    return is_commit(call) ? commit(call, statement, err) : SLUICE_OK;
}

sluice_status op_transaction_resume(op_call *call, op_statement *statement, sluice_error *err)
{
    const char *text = op_text(call, "transaction");
    st_tree *tree = NULL;
    PF_TRY(parse_record(text, strlen(text), &tree, err));
    const sluice_status status = resume(call, st_tree_root(tree), statement, err);
    st_tree_free(tree);
    return status;
}
