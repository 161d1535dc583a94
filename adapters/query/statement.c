/*
 * Compiling one statement, and running it on a graph (adapters/query/statement.h).
 */
#include "adapters/query/statement.h"
#include "coord/stages/speculate.h"
#include "platform/reason.h"
#include "query/graph/graph_memory.h"
#include "query/graph/graph_unique.h"
#include "query/graph/point_maps.h"
#include "query/run/memory_report.h"
#include "query/run/row_local.h"
#include "query/value/convert.h"
#include "store/bucket/heartbeat.h"
#include "store/format/tokens.h"
#include "store/schema/points.h"

static sluice_status write_row(qy_context *cx, const qy_value *row, size_t count, qy_json_style style,
                               pf_buffer *buffer)
{
    PF_TRY(pf_buffer_append(buffer, "[", 1, cx->err));
    for (size_t i = 0; i < count; i++) {
        if (i > 0)
            PF_TRY(pf_buffer_append(buffer, ",", 1, cx->err));
        PF_TRY(qy_to_json(cx, row[i], style, buffer));
    }
    return pf_buffer_append(buffer, "]\n", 2, cx->err);
}

static sluice_status encode_json(qy_context *cx, const qy_value *row, size_t count, pf_buffer *buffer)
{
    return write_row(cx, row, count, QY_JSON_TAGGED, buffer);
}

bool co_query_set_encoder(co_query_result *result, co_row_fn *encode)
{
    if (result->run.run)
        result->statement.encode = encode ? encode : encode_json;
    return result->run.run != NULL;
}

/* Drivers and the Python package write the JSON themselves, so a line of it would mean nothing to their users. */
static sluice_status blame_parameter(const char *text, size_t length, sluice_error *err)
{
    st_tokens tokens;
    st_token name, value;
    st_tokens_begin(&tokens, text, length);
    if (!st_tokens_next(&tokens, &value) || value.kind != ST_TOKEN_OBJECT)
        return SLUICE_INPUT_SYNTAX;
    while (st_tokens_next(&tokens, &name) && name.kind == ST_TOKEN_NAME) {
        if (st_tokens_next(&tokens, &value) && st_tokens_skip(&tokens, &value))
            continue;
        pf_error_clear(err);
        return pf_fail_private(err, SLUICE_USAGE, "invalid parameter", "parameter $%.*s: %s",
                               name.length < 80 ? (int)name.length : 80, name.text, tokens.problem);
    }
    return SLUICE_INPUT_SYNTAX;
}

static sluice_status read_parameters(ad_statement *statement, const co_query_options *options, sluice_error *err)
{
    qy_context cx = {.arena = &statement->arena, .err = err};
    const qy_value *parameters = &statement->parameters.with_points;
    const char *text = pf_arena_copy(cx.arena, options->parameters, options->parameters_length); /* values borrow it */
    sluice_status status =
        text ? qy_read_parameters(&cx, text, options->parameters_length, &statement->parameters) : pf_fail_memory(err);
    qy_context_free(&cx);
    if (status == SLUICE_INPUT_SYNTAX)
        return blame_parameter(text, options->parameters_length, err);
    if (status == SLUICE_OK && parameters->kind != QY_MAP && parameters->kind != QY_NULL)
        return pf_fail(err, SLUICE_USAGE, "the parameters must be a JSON object of names and values");
    return status;
}

sluice_status ad_statement_make(st_graph *handle, const char *text, size_t length, const co_query_options *options,
                                ad_statement *ret_statement, sluice_error *err)
{
    ad_session *session = NULL;
    *ret_statement = (ad_statement){.encode = options->encode ? options->encode : encode_json,
                                    .no_constraints = options->no_constraints};
    PF_TRY(ad_session_of(handle, &session, err));
    ret_statement->options = (qy_options){.memory_bytes = options->memory,
                                          .now_ns = pf_wall_us() * 1000,
                                          .seed = pf_xxh64_of(&session->seed, sizeof session->seed)};
    session->seed++;
    ret_statement->catalog = &session->catalog;
    ad_limits limits = {.deadline = options->timeout_ms > 0 ? pf_deadline_in_ms(options->timeout_ms) : PF_FOREVER,
                        .watch = options->watch};
    qy_cache_watch(session->statements, (st_watch){ad_limits_step, &limits});
    const sluice_status status = qy_prepare(session->statements, text, length, &ret_statement->compiled, err);
    qy_cache_watch(session->statements, (st_watch){0});
    PF_TRY(status);
    if (options->import_directory && qy_describe(ret_statement->compiled)->loads &&
        !(ret_statement->import_directory = pf_arena_format(&ret_statement->arena, "%s", options->import_directory)))
        return pf_fail_memory(err);
    return options->parameters ? read_parameters(ret_statement, options, err) : SLUICE_OK;
}

void ad_statement_free(ad_statement *statement)
{
    qy_release(statement->compiled);
    qy_ties_free(statement->ties);
    pf_arena_free(&statement->arena);
}

void ad_outcome_free(ad_outcome *outcome)
{
    pf_buffer_free(&outcome->rows);
    pf_arena_free(&outcome->arena);
    *outcome = (ad_outcome){0};
}

#define QUEUED_CHECKS      8u /* of one statement, each after a few thousand steps */
#define SPECULATIVE_CHECKS 32u

sluice_status ad_deadline_step(void *context, uint64_t rows, sluice_error *err)
{
    const ad_limits *limits = context;
    (void)rows;
    if (!pf_deadline_passed(limits->deadline))
        return SLUICE_OK;
    pf_fail(err, SLUICE_TIMEOUT, "the query exceeded its time limit");
    pf_hint(err, "raise --timeout, or narrow the pattern; EXPLAIN shows the plan");
    pf_set_reason(err, PF_REASON_TIME_LIMIT);
    return SLUICE_TIMEOUT;
}

sluice_status ad_limits_step(void *context, uint64_t rows, sluice_error *err)
{
    const ad_limits *limits = context;
    const wk_executor *executor = limits->executor;
    st_bucket_heartbeat(limits->volume);
    PF_TRY(st_watch_step(limits->watch, rows, err));
    if (executor && executor->cancelled && executor->cancelled(executor->context))
        return pf_fail(err, SLUICE_CANCELLED, "the query was cancelled");
    return ad_deadline_step(context, rows, err);
}

static sluice_status check_limits(void *context, sluice_error *err)
{
    ad_limits *limits = context;
    if (limits->write && ++limits->checks == QUEUED_CHECKS)
        co_write_leave_queue(limits->write);
    if (limits->write && limits->checks == SPECULATIVE_CHECKS)
        PF_TRY(co_speculation_abandon(limits->write, err));
    return ad_limits_step(limits, 0, err);
}

/* In an open graph a tag is a point. It would silently differ from a stored map with that tag, so those refuse the statement. */
static sluice_status choose_parameters(ad_run *run, qy_value *ret_parameters, sluice_error *err)
{
    const qy_parameters *given = &run->statement->parameters;
    const qy_value name = given->ambiguous;
    run->point_warning = NULL;
    *ret_parameters = given->with_points;
    if (st_schema_has_points(qy_graph_schema(run->graph)))
        return SLUICE_OK;
    if (qy_graph_schema(run->graph)->open)
        return name.kind == QY_NULL ? SLUICE_OK : qy_graph_refuse_point_maps(run->graph, err);
    *ret_parameters = given->without_points;
    if (name.kind == QY_NULL)
        return SLUICE_OK;
    run->point_warning = pf_arena_format(&run->outcome->arena,
                                         "the parameter $%.*s " ST_POINT_MAP_WARNING ", or pass its text to point()",
                                         name.length < 80 ? (int)name.length : 80, name.text);
    return run->point_warning ? SLUICE_OK : pf_fail_memory(err);
}

sluice_status ad_run_begin(ad_run *run, ad_limits *limits, sluice_error *err)
{
    const qy_description *description = qy_describe(run->statement->compiled);
    qy_options options = run->statement->options;
    PF_TRY(choose_parameters(run, &options.parameters, err));
    options.check = check_limits;
    options.context = limits;
    run->csv = ad_csv_reader(run);
    options.csv = run->statement->import_directory ? &run->csv : NULL;
    limits->checks = 0;
    run->outcome->summary = (co_query_summary){
        .columns = description->columns, .column_count = description->column_count, .writes = description->writes};
    qy_graph_use_catalog(run->graph, run->is_recast ? NULL : run->statement->catalog);
    PF_TRY(qy_start(run->statement->compiled, run->graph, &options, &run->run, err));
    if (run->statement->ties)
        qy_ties_use(run->statement->ties, run->run);
    return SLUICE_OK;
}

static sluice_status refuse_rule(const char *rule, sluice_error *err)
{
    pf_fail(err, SLUICE_PERMISSION, "the statement changes %s, but this access may only write rows", rule);
    pf_hint(err,
            "run it with the command `query` on the graph's directory, or on a host with a token of the role admin");
    return SLUICE_PERMISSION;
}

/* Only a statement of a transaction can fail here, since any other defers the check. */
static sluice_status check_unique(const ad_run *run, sluice_error *err)
{
    const sluice_status status = qy_graph_check_unique(run->graph, run->statement->defers_unique, err);
    if (status == SLUICE_CONSTRAINT_UNIQUE || status == SLUICE_KEY_CONFLICT)
        pf_hint(err, "if a later statement removes the duplicate, defer the transaction's unique checks to its commit: "
                     "defer_unique in Python and HTTP, sluice_defer_unique in Bolt's metadata, "
                     "sluice_transaction_defer_unique in C, or :begin defer_unique in the shell");
    return status;
}

sluice_status ad_run_summarize(ad_run *run, sluice_error *err)
{
    co_query_summary *summary = &run->outcome->summary;
    qy_warning_list warnings;
    qy_warning *copies = NULL;
    qy_warnings(run->run, &warnings);
    size_t count = warnings.count;
    if (count > 0 || run->point_warning)
        PF_TRY(PF_ARENA_NEW(&run->outcome->arena, copies, count + 1, err));
    for (size_t i = 0; i < count; i++) {
        copies[i] = warnings.items[i];
        copies[i].text = pf_arena_copy(&run->outcome->arena, copies[i].text, strlen(copies[i].text));
        if (!copies[i].text)
            return pf_fail_memory(err);
    }
    if (run->point_warning)
        copies[count++] = (qy_warning){QY_WARN_OTHER, run->point_warning};
    run->outcome->is_row_local = summary->writes && qy_is_row_local(run->run);
    run->outcome->replanning = qy_replanning_of(run->run);
    summary->head = qy_graph_view(run->graph)->head;
    summary->warnings = copies;
    summary->warning_count = count;
    PF_TRY(qy_analysis(run->run, &summary->analysis));
    PF_TRY(qy_copy(NULL, &run->outcome->arena, summary->analysis, &summary->analysis, err));
    const pf_peaks *peaks = qy_memory_peaks(run->run);
    if (peaks && !(summary->peaks = pf_arena_copy(&run->outcome->arena, peaks, sizeof *peaks)))
        return pf_fail_memory(err);
    summary->indexes = qy_graph_index_changes(run->graph);
    PF_TRY(check_unique(run, err));
    PF_TRY(qy_graph_end(run->graph, &summary->changes, err));
    const uint64_t beside_rows = run->records + pf_xxh64_of(&summary->changes, sizeof summary->changes);
    run->outcome->digest += beside_rows;
    run->outcome->grouped += beside_rows;
    if (run->statement->no_constraints && summary->indexes.added + summary->indexes.removed > 0)
        return refuse_rule("an index", err);
    if (run->statement->no_constraints && summary->changes.constraints_added + summary->changes.constraints_removed > 0)
        return refuse_rule("a constraint", err);
    return SLUICE_OK;
}

/* Stored commit ids hold a checksum of the digest, so this encoding is permanent. Until a graph has points, a map like their
 * tag counts without $map. */
static sluice_status digest_row(ad_run *run, qy_context *cx, const qy_value *row, st_datum encoded)
{
    uint64_t *digest = &run->outcome->digest;
    run->outcome->matches = row->kind == QY_INTEGER ? (uint64_t)row->integer : 0;
    if (run->statement->encode != encode_json ||
        memmem(encoded.bytes, encoded.length, ST_POINT_TAG, strlen(ST_POINT_TAG))) {
        const qy_json_style style =
            st_schema_has_points(qy_graph_schema(run->graph)) ? QY_JSON_TAGGED : QY_JSON_TAGGED_WITHOUT_POINTS;
        run->json.length = 0;
        PF_TRY(write_row(cx, row, run->outcome->summary.column_count, style, &run->json));
        encoded = (st_datum){run->json.data, run->json.length};
    }
    const uint64_t hash = pf_xxh64_of(encoded.bytes, encoded.length);
    *digest = qy_describe(run->statement->compiled)->sorts ? ad_chain(*digest, hash) : *digest + hash;
    if (run->statement->ties)
        run->outcome->grouped += ad_chain(qy_ties_next_group(run->run), hash);
    return SLUICE_OK;
}

static sluice_status encode_row(ad_run *run, const qy_value *row, pf_buffer *buffer, sluice_error *err)
{
    qy_context cx = {.arena = &run->arena, .graph = run->graph, .err = err};
    const size_t start = buffer->length;
    sluice_status status = run->statement->encode(&cx, row, run->outcome->summary.column_count, buffer);
    if (status == SLUICE_OK && buffer == &run->outcome->rows && !qy_describe(run->statement->compiled)->is_plan)
        status = digest_row(run, &cx, row, (st_datum){buffer->data + start, buffer->length - start});
    qy_context_free(&cx);
    pf_arena_reset(&run->arena);
    if (status != SLUICE_OK)
        buffer->length = start;
    return status;
}

#define SMALL_RESULT 4096u /* bytes that are not worth counting */

/* Caches also make room for the next doubling of the buffer. */
static void count_result(const ad_run *run, const pf_buffer *buffer, uint64_t *counted)
{
    pf_ledger *ledger = qy_graph_ledger(run->graph);
    pf_budget_update(&ledger->budgets[PF_FOR_RESULT], counted, buffer->capacity);
    (void)pf_ledger_make_room(ledger, 2 * buffer->capacity);
}

static sluice_status fetch_rows(ad_run *run, size_t bytes, pf_buffer *buffer, uint64_t *counted, bool *ret_done,
                                sluice_error *err)
{
    const qy_value *row = NULL;
    do {
        PF_TRY(qy_next(run->run, &row, err));
        if (row && run->outcome->summary.column_count > 0)
            PF_TRY(encode_row(run, row, buffer, err));
        if (buffer->length > SMALL_RESULT && buffer->length > *counted)
            count_result(run, buffer, counted);
    } while (row && buffer->length < bytes);
    *ret_done = !row;
    return row ? SLUICE_OK : ad_run_summarize(run, err);
}

sluice_status ad_run_fetch(ad_run *run, size_t bytes, pf_buffer *buffer, bool *ret_done, sluice_error *err)
{
    pf_ledger *ledger = qy_graph_ledger(run->graph), *outer = pf_ledger_enter(ledger);
    uint64_t counted = 0;
    const sluice_status status = fetch_rows(run, bytes, buffer, &counted, ret_done, err);
    if (status == SLUICE_CONSTRAINT_TYPE && run->point_warning)
        pf_hint(err, "%s", run->point_warning);
    if (counted > 0)
        pf_budget_release(&ledger->budgets[PF_FOR_RESULT], counted);
    (void)pf_ledger_enter(outer);
    return status;
}

sluice_status ad_run_return_matches(ad_run *run, sluice_error *err)
{
    ad_outcome *outcome = run->outcome;
    const qy_value matches = qy_integer((int64_t)outcome->matches);
    outcome->digest = pf_xxh64_of(&outcome->summary.changes, sizeof outcome->summary.changes);
    return outcome->summary.column_count > 0 ? encode_row(run, &matches, &outcome->rows, err) : SLUICE_OK;
}

void ad_run_end(ad_run *run)
{
    qy_finish(run->run);
    run->run = NULL;
    pf_arena_free(&run->arena);
    pf_buffer_free(&run->json);
}

#define LARGE_RESULT_SHARE 8u

sluice_status ad_execute(const ad_statement *statement, qy_graph *graph, ad_limits *limits, ad_outcome *outcome,
                         sluice_error *err)
{
    const uint64_t memory = statement->options.memory_bytes;
    ad_run run = {.statement = statement, .outcome = outcome, .graph = graph};
    bool done = false;
    ad_outcome_free(outcome);
    sluice_status status = ad_run_begin(&run, limits, err);
    if (status == SLUICE_OK)
        status = ad_run_fetch(&run, memory > 0 ? (size_t)memory : SIZE_MAX, &outcome->rows, &done, err);
    ad_run_end(&run);
    /* The kernel's bound stops the buffer from doubling long before its length reaches the limit. */
    const bool cannot_grow = status == SLUICE_RESOURCE_LIMIT && pf_error_is(err, PF_REASON_NO_MEMORY) && memory > 0 &&
                             outcome->rows.capacity >= memory / LARGE_RESULT_SHARE;
    if (!cannot_grow && (status != SLUICE_OK || done))
        return status;
    pf_error_clear(err);
    pf_fail(err, SLUICE_RESOURCE_LIMIT, "the result exceeds the memory limit");
    pf_hint(err, "results of writes and transactions are held in memory: return less, as with RETURN count(*), "
                 "or raise --memory");
    pf_set_reason(err, PF_REASON_MEMORY_LIMIT);
    return SLUICE_RESOURCE_LIMIT;
}
