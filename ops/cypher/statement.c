/*
 * Starting a statement from a request, and its result in the format "typed" (statement.h).
 */
#include "ops/cypher/statement.h"
#include "ops/cypher/peaks.h"
#include "ops/indexes.h"
#include "ops/pool.h"
#include "platform/process/interruption.h"
#include "platform/process/memory.h"
#include "platform/process/thread.h"
#include "platform/test_clock.h"
#include "platform/volume/allowance.h"
#include "query/inspect.h"
#include "query/password.h"
#include <stdatomic.h>
#include <strings.h>

#define READ_BYTES  ((size_t)64 << 10)
#define KNOWN_TEXTS 64u
#define CHEAP_NS    INT64_C(2000000) /* a first read that takes less is cheaper to replay than to keep and roll back */

/* ---- routing ---- */

const op_def *op_query_def_for(const char *text)
{
    static const op_def *const definitions[] = {[QY_READS] = &op_query_def,
                                                [QY_DELETES] = &op_query_write_def,
                                                [QY_WRITES] = &op_query_write_def,
                                                [QY_DEFINES] = &op_query_schema_def};
    static thread_local struct { /* parsing takes longer than a lookup */
        uint64_t hash;
        qy_access access;
    } known[KNOWN_TEXTS];
    const size_t length = strlen(text);
    const uint64_t hash = pf_xxh64_of(text, length), slot = hash % KNOWN_TEXTS;
    qy_access access = known[slot].access;
    if (strcasecmp(text, OP_COMMIT_TEXT) == 0)
        return &op_query_write_def;
    if (known[slot].hash != hash && !qy_classify(text, length, &access))
        return &op_query_schema_def; /* which needs all rights, and refuses nothing */
    known[slot].hash = hash;
    known[slot].access = access;
    return definitions[access];
}

size_t op_query_length(const char *text)
{
    return qy_statement_length(text, strlen(text));
}

bool op_query_split(qy_splitter *splitter, const char *text, size_t length)
{
    return qy_split(splitter, text, length);
}

sluice_status op_query_uses_graph(const char *text, bool *ret_uses, sluice_error *err)
{
    return qy_uses_graph(text, ret_uses, err);
}

bool op_query_has_password(const char *text)
{
    return text[qy_password_offset(text, strlen(text))] != '\0';
}

bool op_query_loads(const char *text)
{
    return qy_loads(text);
}

static sluice_status route_by_record(void *context, const st_node *record, sluice_error *err)
{
    op_call *call = context;
    (void)err;
    if (op_member_bool(record, "schema"))
        call->op = &op_query_schema_def;
    return SLUICE_OK;
}

void op_query_route(op_call *call)
{
    if (call->op != &op_query_def || !op_given(call, "query") || call->snapshot || op_given(call, "at"))
        return;
    call->op = op_query_def_for(op_text(call, "query"));
    const char *record = op_text(call, "transaction");
    if (record && strstr(record, "\"schema\"")) /* op_transaction_resume reports a malformed one */
        (void)op_with_document(record, strlen(record), route_by_record, call, NULL);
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
    if (statement->keeper)
        op_put_id(json, "kept", &statement->kept.id);
}

sluice_status op_statement_report_state(op_call *call, op_statement *statement, sluice_error *err)
{
    pf_buffer event = {0};
    sluice_status status;
    st_json json;
    if (!statement->resumed || !statement->encode || !call->event)
        return SLUICE_OK;
    st_json_begin(&json, &event);
    st_json_object(&json);
    op_put_text(&json, "event", "transaction");
    put_mark(&json, statement);
    st_json_object_end(&json);
    PF_GOTO(status, done, st_json_end(&json, false, err));
    PF_GOTO(status, done, pf_buffer_append(&event, "", 1, err));
    statement->done = true;
    call->event(call->context, (const char *)event.data);
done:
    pf_buffer_free(&event);
    return status;
}

void op_put_statement_receipt(op_call *call)
{
    op_put_commit(call);
    op_put_changes(call);
    op_put_bool(&call->json, "dry_run", op_given(call, "dry-run"));
    op_put_operation(call);
    op_put_bool(&call->json, "acknowledged", call->receipt.acknowledged);
    op_put_number(&call->json, "time_us", (uint64_t)call->receipt.time_us);
}

static void put_remarks(st_json *json, const op_statement *statement)
{
    const co_query_summary *summary = co_query_summary_of(statement->result);
    if (summary->analysis.length > 0) {
        op_put_array(json, "profile");
        for (size_t i = 0; i < summary->analysis.length; i++)
            st_json_lossy_text(json, summary->analysis.items[i].text, summary->analysis.items[i].length);
        st_json_array_end(json);
    }
    if (summary->peaks)
        op_put_peaks(json, summary->peaks);
    if (summary->warning_count == 0)
        return;
    op_put_array(json, "warnings");
    for (size_t i = 0; i < summary->warning_count; i++)
        st_json_lossy_text(json, summary->warnings[i].text, strlen(summary->warnings[i].text));
    st_json_array_end(json);
    op_put_array(json, "warning_codes");
    for (size_t i = 0; i < summary->warning_count; i++)
        st_json_text(json, qy_warning_codes[summary->warnings[i].kind]);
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
    if (summary->indexes.added + summary->indexes.removed > 0) {
        op_put_object(json, "index_changes");
        op_put_number(json, "indexes_added", summary->indexes.added);
        op_put_number(json, "indexes_removed", summary->indexes.removed);
        st_json_object_end(json);
    }
    if (!statement->transaction)
        op_put_statement_receipt(call);
    if (call->hosting && !statement->encode && !statement->transaction && !summary->receipt.committed &&
        !pf_id_is_nil(&summary->head))
        op_put_id(json, "at", &summary->head); /* for Bolt's bookmark */
    if (!statement->encode)
        put_mark(json, statement);
    put_remarks(json, statement);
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

st_watch op_statement_watch(const op_call *call, op_statement *statement)
{
    statement->cancelled = call->cancelled;
    statement->context = call->context;
    return (st_watch){check_cancelled, statement};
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

static bool has_one_thread(const op_call *call)
{
    return call->owns_process && pf_abandoned_count() == 0; /* the shell may have run SQL before */
}

/* A host grants workers before the size of the effect is known, so only to a statement that asks for them. */
static co_caller choose_pool(const op_call *call)
{
    return has_one_thread(call) && (!call->hosted || op_number(call, "workers") > 1) ? op_caller(call) : (co_caller){0};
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
                               .executor = executor,
                               .pool = choose_pool(call),
                               .spills_heap = has_one_thread(call),
                               .carrier = call->hosting ? call->hosting->carrier : NULL,
                               .unqueued = call->hosting && !call->hosting->carrier && !call->hosting->carries};
}

/* Is the schema command a DROP INDEX or DROP CONSTRAINT? */
static sluice_status is_drop(const char *text, bool *ret_drops, sluice_error *err)
{
    char *masked = malloc(strlen(text) + 1);
    if (!masked)
        return pf_fail_memory(err);
    qy_mask(text, strlen(text), masked);
    *ret_drops = strncasecmp(masked + strspn(masked, " "), "DROP ", 5) == 0;
    free(masked);
    return SLUICE_OK;
}

static sluice_status admit(op_call *call, const char *text, sluice_error *err)
{
    qy_access access = QY_WRITES;
    const bool known = pf_allowance_quota() > 0 && qy_classify(text, strlen(text), &access);
    bool frees = known && access <= QY_DELETES;
    if (known && access == QY_DEFINES)
        PF_TRY(is_drop(text, &frees, err));
    return call->hosting->admit(call, frees, err);
}

void op_statement_note_refusal(const op_call *call, op_statement *statement, sluice_status status)
{
    if (status == SLUICE_QUOTA && call->hosting && call->hosting->fits_quota)
        statement->done = call->hosting->keeps_refused && !pf_id_is_nil(&statement->kept.id);
}

static void renew_kept(const op_call *call, op_statement *statement)
{
    op_kept_transaction *kept = &statement->kept;
    const bool is_first = kept->spent_ns == 0;
    kept->spent_ns += pf_schedule_between(call->began_ns, pf_monotonic_ns()) + 1; /* a held clock gives 0 */
    pf_random_bytes(&kept->id, sizeof kept->id);
    if (is_first && kept->spent_ns < CHEAP_NS && !call->hosting->has_turn &&
        co_transaction_access(kept->transaction) == QY_READS)
        statement->keeper = NULL;
}

/* A host opens no path that a request names. Its client may lend it a directory. */
const char *op_query_import_directory(const op_call *call)
{
    if (!call->hosted && !call->hosting)
        return op_text(call, "import-dir");
    return pf_input_is_given(OP_DIRECTORY_INPUT) ? OP_DIRECTORY_INPUT : NULL;
}

sluice_status op_statement_start(op_call *call, const char *parameters, op_statement *statement, sluice_error *err)
{
    const char *text = op_text(call, "query");
    const bool writes = call->op->traits & OP_WRITES, pinned = call->snapshot || op_given(call, "at");
    wk_executor executor;
    PF_TRY(op_open(call, writes ? PF_WRITE : PF_READ, err));
    const sluice_status admitted = writes && call->hosting ? admit(call, text, err) : SLUICE_OK;
    op_statement_note_refusal(call, statement, admitted);
    PF_TRY(admitted);
    const co_query_options options = {.parameters = parameters,
                                      .parameters_length = parameters ? strlen(parameters) : 0,
                                      .encode = statement->encode,
                                      .memory = op_query_memory(call),
                                      .timeout_ms = statement->timeout_ms,
                                      .watch = op_statement_watch(call, statement),
                                      .unstreamed = call->hosting && call->hosting->on_trial,
                                      .read_only = !writes && !pinned, /* those have their own refusal */
                                      .no_constraints = call->op == &op_query_write_def,
                                      .import_directory = op_query_import_directory(call),
                                      .at = op_text(call, "at"),
                                      .snapshot = call->snapshot,
                                      .transaction = statement->transaction,
                                      .commit = commit_options(call, &executor)};
    const st_fragment_totals before = st_fragments_written();
    PF_TRY(co_query_start(call->graph, text, strlen(text), &options, &statement->result, err));
    const co_query_summary *summary = co_query_summary_of(statement->result);
    call->receipt = summary->receipt;
    if (statement->keeper)
        renew_kept(call, statement);
    if (summary->indexes.added > 0 && summary->receipt.committed)
        op_follow_commit(call);
    else
        op_follow_statements(call, before, statement->timeout_ms);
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
    put_remarks(&json, statement);
    st_json_object_end(&json);
    return st_json_end(&json, true, err);
}

void op_statement_close(op_statement *statement)
{
    co_query_close(statement->result);
    if (statement->keeper && statement->done)
        op_kept_put(statement->keeper, statement->kept);
    else if (statement->resumed)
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
    const st_fragment_totals before = st_fragments_written();
    PF_TRY(co_transaction_commit(transaction, &options, &call->receipt, err));
    op_follow_statements(call, before, 0);
    return SLUICE_OK;
}

sluice_status op_transaction_report_commit(op_call *call, sluice_error *err)
{
    char line[64] = "commit ";
    if (!call->detail) {
        op_begin(call);
        op_put_statement_receipt(call);
        return op_end(call, err);
    }
    pf_id_text(&call->receipt.commit, line + strlen(line));
    op_on_info(call, call->receipt.committed ? line : "nothing was changed");
    return SLUICE_OK;
}

sluice_status op_transaction_defer_unique(co_transaction *transaction, sluice_error *err)
{
    return co_transaction_defer_unique(transaction, err);
}

void op_transaction_abort(co_transaction *transaction)
{
    co_transaction_abort(transaction);
}

void op_transaction_close(co_transaction *transaction)
{
    co_transaction_close(transaction);
}
