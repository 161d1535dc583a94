/*
 * query: one openCypher statement, which reads a snapshot or writes one commit.
 */
#include "ops/cypher/peaks.h"
#include "ops/cypher/statement.h"
#include "ops/indexes.h"
#include "ops/output/rows.h"
#include "ops/summary.h"
#include "platform/process/watch.h"
#include "store/fragment/unpacked.h"
#include "store/graph/guard.h"
#include <inttypes.h>

static const op_field fields[] = {
    {"query", 0, OP_TEXT, "QUERY", "one openCypher statement", OP_OPERAND | OP_REQUIRED},
    OP_PARAMETER_FIELDS,
    {"format", 0, OP_CHOICE, "table|csv|jsonl|arrow|typed", "output format (default: table; with --json: jsonl)", 0},
    {"timeout", 0, OP_NUMBER, "SECONDS", "fail if the statement takes longer (on a host at most 60)", OP_POSITIVE},
    OP_MEMORY_FIELD,
    OP_SPREADSHEET_FIELD,
    {"branch", 0, OP_TEXT, "B", "the branch to read or write (default: main)", OP_BRANCH},
    {"at", 0, OP_TEXT, "PLACE", "read at a commit id, generation number, time, checkpoint or head~N", 0},
    OP_DRY_RUN_FIELD,
    OP_COMMIT_FIELDS,
    {"transaction", 0, OP_TEXT, "JSON", "for clients of a host: the transaction of this statement", OP_OBJECT},
    {"import-dir", 0, OP_TEXT, "DIR", "LOAD CSV reads only below it (the command's default: the current directory)", 0},
    {"workers", 0, OP_NUMBER, "N", "the most worker processes for a large write (default: as for load; on a host 1)",
     OP_POSITIVE},
    {0},
};

#define TYPED       4 /* among the choices */
#define SECONDS_MAX (UINT64_C(1) << 32)

static sluice_status print_typed(op_call *call, op_statement *statement, sluice_error *err)
{
    while (!statement->done) {
        PF_TRY(op_statement_read(statement, err));
        PF_TRY(pf_output_write(call->out, statement->text.data, statement->text.length, err));
    }
    return SLUICE_OK;
}

static sluice_status add_counts(pf_buffer *line, const st_node *count, sluice_error *err)
{
    for (; count; count = count->next) {
        int first = (int)strcspn(count->name, "_");
        if (strcmp(count->text, "0") != 0)
            PF_TRY(pf_buffer_append_format(line, err, "%s%.*s %s: %s", line->length ? ", " : "", first, count->name,
                                           count->name + first + 1, count->text));
    }
    return SLUICE_OK;
}

/* "nodes created: 2, properties set: 3; commit ID" */
static sluice_status describe_write(void *context, const st_node *summary, sluice_error *err)
{
    pf_buffer *line = context;
    const char *commit = op_member_text(op_member(summary, "commit"), "id");
    PF_TRY(add_counts(line, op_member_first(summary, "changes"), err));
    PF_TRY(add_counts(line, op_member_first(summary, "index_changes"), err));
    PF_TRY(pf_buffer_append_text(line, line->length ? "; " : "", err));
    if (op_member_bool(summary, "repeated"))
        PF_TRY(pf_buffer_append_text(line, "already committed; ", err));
    if (commit)
        return pf_buffer_append_format(line, err, "commit %s", commit);
    if (!op_member(summary, "dry_run")) /* it has no receipt */
        return pf_buffer_append_text(line, "not yet committed", err);
    return pf_buffer_append_text(
        line, op_member_bool(summary, "dry_run") ? "dry run: nothing was changed" : "nothing was changed", err);
}

/* The summary is the result of a statement without columns. Beside rows it would break their format, so it is an event. */
static sluice_status report_write(op_call *call, const op_statement *statement, uint64_t format, sluice_error *err)
{
    const bool alone = co_query_summary_of(statement->result)->column_count == 0;
    pf_buffer line = {0};
    sluice_status status;
    if (format == OP_FORMAT_JSONL)
        PF_TRY(op_send_summary(call, "summary", (const char *)statement->summary.data, statement->summary.length - 1,
                               alone, err));
    if (alone && format == OP_FORMAT_JSONL)
        return pf_output_write(call->out, statement->summary.data, statement->summary.length, err);
    PF_GOTO(status, done,
            op_with_document(statement->summary.data, statement->summary.length, describe_write, &line, err));
    PF_GOTO(status, done, pf_buffer_append(&line, alone && format == OP_FORMAT_TABLE ? "\n" : "", 1, err));
    if (alone && format == OP_FORMAT_TABLE)
        status = pf_output_write(call->out, line.data, line.length, err);
    else if ((status = pf_output_flush(call->out, err)) == SLUICE_OK)
        op_on_info(call, (const char *)line.data);
done:
    pf_buffer_free(&line);
    return status;
}

static sluice_status print_result(op_call *call, op_statement *statement, uint64_t format, sluice_error *err)
{
    const co_query_summary *summary = co_query_summary_of(statement->result);
    if (format == TYPED)
        return print_typed(call, statement, err);
    PF_TRY(op_query_print(call, statement, format, err));
    PF_TRY(op_statement_report_state(call, statement, err));
    for (size_t i = 0; i < summary->warning_count; i++)
        op_note(call, "warning: %s", summary->warnings[i].text);
    for (size_t i = 0; i < summary->analysis.length; i++)
        op_note(call, "%.*s", (int)summary->analysis.items[i].length, summary->analysis.items[i].text);
    if (summary->peaks)
        PF_TRY(op_report_peaks(call, summary->peaks, format == OP_FORMAT_JSONL && !summary->writes, err));
    return summary->writes ? report_write(call, statement, format, err) : SLUICE_OK;
}

static int64_t timeout_of(const op_call *call)
{
    const uint64_t seconds = op_number(call, "timeout");
    const int64_t given_ms = (int64_t)(seconds < SECONDS_MAX ? seconds : SECONDS_MAX) * 1000;
    if (!call->hosting)
        return given_ms;
    const int64_t left_ms = (call->hosting->deadline.monotonic_ns - pf_monotonic_ns()) / 1000000;
    return given_ms > 0 && given_ms < left_ms ? given_ms : left_ms > 0 ? left_ms : 1;
}

sluice_status op_read_long_query(op_call *call, pf_buffer *text, sluice_error *err)
{
    if (!call->hosted || !pf_input_is_given(OP_TEXT_INPUT))
        return SLUICE_OK;
    PF_TRY(pf_input_read_all(OP_TEXT_INPUT, OP_QUERY_INPUT_MAX, text, err));
    PF_TRY(pf_buffer_append(text, "", 1, err));
    if (strlen((const char *)text->data) != text->length - 1)
        return pf_fail(err, SLUICE_USAGE, "a statement cannot hold U+0000");
    op_set_text(call, "query", (const char *)text->data);
    return SLUICE_OK;
}

static sluice_status run_in(op_call *call, co_transaction *transaction, sluice_error *err)
{
    const uint64_t format = call->detail || op_given(call, "format") ? op_number(call, "format") : OP_FORMAT_JSONL;
    op_statement statement = {.transaction = transaction,
                              .encode = format == TYPED ? NULL : op_query_encoder(format),
                              .timeout_ms = timeout_of(call)};
    pf_buffer storage = {0}, text = {0};
    const char *parameters = NULL;
    sluice_status status;
    if (op_given(call, "spreadsheet") && format != OP_FORMAT_CSV)
        return pf_fail(err, SLUICE_USAGE, "--spreadsheet needs --format csv");
    if (call->hosted && call->op->traits & OP_WRITES && format == OP_FORMAT_ARROW) /* it is relayed as text */
        return pf_fail(err, SLUICE_USAGE, "a host returns the rows of a write only as text: choose another --format");
    PF_TRY(op_limit_memory(call, err));
    /* A crowded runner may fill its cache: if memory runs out, the host repeats the statement in a new one. */
    st_unpacked_restrict(call->owns_process && op_given(call, "memory") && !(call->hosting && call->hosting->crowded));
    if (call->owns_process && !call->hosted && call->op->traits & OP_WRITES)
        pf_hold_interrupts();
    PF_GOTO(status, done, op_read_long_query(call, &text, err));
    status = op_given(call, "transaction") ? op_transaction_resume(call, &statement, err) : SLUICE_OK;
    if (status != SLUICE_OK || statement.done)
        goto done;
    PF_GOTO(status, done, op_query_parameters(call, &storage, &parameters, err));
    PF_GOTO(status, done, op_statement_start(call, parameters, &statement, err));
    status = print_result(call, &statement, format, err);
done:
    op_statement_close(&statement);
    st_unpacked_restrict(false);
    pf_buffer_free(&storage);
    pf_buffer_free(&text);
    return op_hint_at_memory(status, "narrow the statement, or increase --memory", err);
}

static sluice_status run_query(op_call *call, sluice_error *err)
{
    return run_in(call, NULL, err);
}

static sluice_status run_held(op_call *call, sluice_error *err)
{
    co_transaction *transaction = ((const op_held *)call->op)->transaction;
    if (strcmp(op_text(call, "query"), OP_COMMIT_TEXT) != 0)
        return run_in(call, transaction, err);
    PF_TRY(op_transaction_commit(call, transaction, err));
    if (co_transaction_access(transaction) == QY_DEFINES && call->receipt.committed)
        op_follow_commit(call);
    return op_transaction_report_commit(call, err);
}

sluice_status op_held_begin(op_held *held, const char *path, const char *branch, const pf_id *operation,
                            sluice_error *err)
{
    op_call call = {.path = path, .owns_process = true};
    PF_TRY(op_open(&call, PF_WRITE, err));
    held->graph = call.graph;
    PF_TRY(st_guard_check(st_graph_volume(held->graph), err));
    return co_transaction_begin(held->graph, branch, operation, &held->transaction, err);
}

sluice_status op_held_run(op_held *held, op_call *call, sluice_error *err)
{
    held->op = *call->op;
    held->op.run = run_held;
    call->op = &held->op;
    call->graph = held->graph;
    return op_run(call, err);
}

void op_held_close(op_held *held)
{
    co_transaction_close(held->transaction);
    st_graph_close(held->graph);
    *held = (op_held){0};
}

const op_def op_query_def = {.name = "query", .fields = fields, .run = run_query};
const op_def op_query_write_def = {
    .name = "query", .traits = OP_WRITES | OP_COMMITS, .fields = fields, .run = run_query};
const op_def op_query_schema_def = {
    .name = "query", .traits = OP_WRITES | OP_COMMITS, .fields = fields, .run = run_query};
