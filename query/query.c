/*
 * Statements, their cache and their runs (query.h). A statement is shared by the cache and its users, and a plan by
 * its statement and its runs; the last owner frees each.
 */
#include "query/run/run.h"

#include "platform/reason.h"
#include "query/graph/graph_impl.h"
#include "query/graph/graph_statistics.h"
#include "query/graph/id_form.h"
#include "query/graph/usage.h"
#include "query/plan/mismatches.h"
#include "query/run/memory_report.h"
#include "query/run/overrun.h"
#include "query/run/ties.h"
#include "query/statement.h"
#include "query/vector/pipeline.h"
#include "store/format/utf8.h"

#define CACHE_SETS    64
#define CACHE_WAYS    4
#define CACHED_BYTES  ((size_t)256 << 10) /* a statement that needs more memory is not kept */
#define COMPILE_BYTES ((size_t)512 << 20)
#define OVERRUN_STEPS 10000  /* beyond QY_OVERRUN_FACTOR times the estimate */
#define LONG_STEPS    500000 /* beside which planning for each set of parameters costs little */

struct qy_statement {
    pf_arena arena;
    qy_ast ast;
    qy_description description;
    uint64_t hash;
    uint32_t owners;
    qy_plan *plan;
};

struct qy_cache {
    const qy_procedure *procedures;
    size_t procedure_count;
    st_watch watch;
    qy_statement *sets[CACHE_SETS][CACHE_WAYS]; /* by hash; in each set the most recently used comes first */
};

static void release_plan(qy_plan *plan)
{
    if (!plan || --plan->owners)
        return;
    qy_mismatches_free(plan->mismatches);
    pf_arena_free(&plan->arena);
    PF_ARRAY_FREE(&plan->degrees);
    free(plan);
}

void qy_release(qy_statement *statement)
{
    if (!statement || --statement->owners)
        return;
    release_plan(statement->plan);
    pf_arena_free(&statement->arena);
    free(statement);
}

sluice_status qy_cache_create(const qy_procedure *procedures, size_t count, qy_cache **cache, sluice_error *err)
{
    PF_TRY(PF_NEW(*cache, 1, err));
    (*cache)->procedures = procedures;
    (*cache)->procedure_count = count;
    return SLUICE_OK;
}

void qy_cache_watch(qy_cache *cache, st_watch watch)
{
    cache->watch = watch;
}

void qy_cache_free(qy_cache *cache)
{
    for (size_t i = 0; cache && i < (size_t)CACHE_SETS * CACHE_WAYS; i++)
        qy_release(cache->sets[i / CACHE_WAYS][i % CACHE_WAYS]);
    free(cache);
}

static sluice_status describe(qy_statement *statement, sluice_error *err)
{
    const qy_ast *ast = &statement->ast;
    size_t count = ast->explain ? 1 : ast->query->columns.count;
    const char **columns;
    PF_TRY(PF_ARENA_NEW(&statement->arena, columns, count, err));
    for (size_t i = 0; i < count; i++)
        columns[i] = ast->explain ? "plan" : ast->symbols.items[ast->query->columns.items[i].symbol];
    statement->description =
        (qy_description){columns,    count,       ast->parameters.items, ast->parameters.count, ast->access != QY_READS,
                         ast->sorts, ast->access, ast->explain,          .loads = ast->loads};
    return SLUICE_OK;
}

/* `word` is in capitals. It also matches a part of a name, string or comment. */
static bool has_word(const char *text, size_t length, const char *word)
{
    const size_t letters = strlen(word);
    for (size_t at = 0; at + letters <= length; at++)
        if ((text[at] & ~32) == word[0] && (text[at + 1] & ~32) == word[1] && st_ascii_is(text + at, letters, word))
            return true;
    return false;
}

/* Every clause that writes has one of these keywords. */
static bool may_write(const char *text, size_t length)
{
    static const char *const words[] = {"SET",    "MERGE",   "CREATE", "CALL", "DELETE",
                                        "REMOVE", "FOREACH", "INSERT", "DROP"};
    for (size_t i = 0; i < sizeof words / sizeof *words; i++)
        if (has_word(text, length, words[i]))
            return true;
    return false;
}

static sluice_status compile(qy_statement *statement, const qy_cache *cache, const char *text, size_t length,
                             sluice_error *err)
{
    qy_ast *ast = &statement->ast;
    pf_arena *arena = &statement->arena;
    for (size_t at = 0, size; at < length; at += size) {
        size = (unsigned char)text[at] < 0x80 ? 1 : st_utf8_sequence((const uint8_t *)text + at, length - at);
        if (size)
            continue;
        (void)qy_fail(err, QY_SYNTAX_ERROR, "InvalidUnicodeCharacter", "the statement is not valid UTF-8");
        qy_locate(err, text, length, at);
        return SLUICE_INPUT_SYNTAX;
    }
    arena->limit = COMPILE_BYTES;
    *ast = (qy_ast){.text = pf_arena_copy(arena, text, length), .length = length};
    if (!ast->text)
        return pf_fail_memory(err);
    PF_TRY(qy_parse(ast, cache ? cache->procedures : NULL, cache ? cache->procedure_count : 0, arena, err));
    PF_ASSERT(ast->access == QY_READS || may_write(text, length));
    if (cache)
        ast->watch = cache->watch;
    PF_TRY(qy_bind(ast, arena, err));
    return describe(statement, err);
}

/* Leaves only the flags of the tree valid. */
static bool classify(const char *text, size_t length, qy_ast *ast)
{
    PF_ERROR(error); /* qy_prepare reports it */
    pf_arena arena = {.limit = COMPILE_BYTES};
    *ast = (qy_ast){.text = text, .length = length};
    const bool parses = length <= QY_MAX_TEXT_BYTES && st_utf8_is_valid(text, length);
    const bool failed = parses && qy_parse(ast, NULL, 0, &arena, &error) != SLUICE_OK;
    pf_arena_free(&arena);
    return !failed || !pf_error_is(&error, PF_REASON_NO_MEMORY);
}

bool qy_classify(const char *text, size_t length, qy_access *access)
{
    qy_ast ast = {.access = QY_READS};
    const bool known = !may_write(text, length) || classify(text, length, &ast);
    *access = ast.access;
    return known;
}

bool qy_loads(const char *text)
{
    qy_ast ast;
    return has_word(text, strlen(text), "CSV") && classify(text, strlen(text), &ast) && ast.loads;
}

void qy_profile_to_analyze(char *text)
{
    qy_ast ast;
    if (has_word(text, strlen(text), "PROFILE") && classify(text, strlen(text), &ast) && ast.profile)
        memcpy(text + ast.mode_at, "ANALYZE", sizeof "ANALYZE" - 1);
}

/* Puts the statement first in its set, in place of the one at `way`. */
static void promote(qy_statement **set, size_t way, qy_statement *statement)
{
    for (; way > 0; way--)
        set[way] = set[way - 1];
    set[0] = statement;
    statement->owners++;
}

sluice_status qy_prepare(qy_cache *cache, const char *text, size_t length, qy_statement **statement, sluice_error *err)
{
    *statement = NULL;
    if (length > QY_MAX_TEXT_BYTES) {
        pf_fail(err, SLUICE_RESOURCE_LIMIT, "the statement is longer than %zu bytes", QY_MAX_TEXT_BYTES);
        pf_hint(err, QY_LENGTH_HINT);
        return SLUICE_RESOURCE_LIMIT;
    }
    uint64_t hash = qy_hash(qy_string(text, length));
    qy_statement **set = cache ? cache->sets[hash % CACHE_SETS] : NULL, *made;
    for (size_t way = 0; set && way < CACHE_WAYS && set[way]; way++)
        if (set[way]->hash == hash && set[way]->ast.length == length && memcmp(set[way]->ast.text, text, length) == 0) {
            *statement = set[way];
            promote(set, way, *statement);
            return SLUICE_OK;
        }
    PF_TRY(PF_NEW(made, 1, err));
    made->hash = hash;
    made->owners = 1;
    sluice_status status = compile(made, cache, text, length, err);
    if (status != SLUICE_OK) {
        if (made->arena.failed)
            pf_hint(err, "the statement is too large to compile; pass its data as parameters");
        qy_mark_compile_time(err);
        qy_release(made);
        return status;
    }
    if (set && made->arena.bytes <= CACHED_BYTES) {
        qy_release(set[CACHE_WAYS - 1]);
        promote(set, CACHE_WAYS - 1, made);
    }
    *statement = made;
    return SLUICE_OK;
}

const qy_description *qy_describe(const qy_statement *statement)
{
    return &statement->description;
}

const qy_ast *qy_statement_ast(const qy_statement *statement)
{
    return &statement->ast;
}

/* ---- runs ---- */

/* The number of nodes; among many types, of those with the labels that the statement matches. */
static double measure_graph(const qy_ast *ast, qy_graph *graph)
{
    double nodes = 0;
    bool has_labels = false;
    if (!qy_graph_has_many_types(graph))
        return qy_graph_estimate_nodes(graph, NULL);
    QY_EACH (mention, ast->mentions)
        if (mention->kind == QY_NAME_LABEL) {
            nodes += qy_graph_estimate_nodes(graph, &(qy_names){mention->name, 1});
            has_labels = true;
        }
    return has_labels || ast->access != QY_READS ? nodes : qy_graph_estimate_nodes(graph, NULL);
}

/* Gives the statement a new plan. `request` has the members that qy_make_plan reads, and its degrees pass to the plan. */
static sluice_status replace_plan(qy_statement *statement, qy_graph *graph, const qy_options *options, qy_plan request,
                                  sluice_error *err)
{
    qy_plan *plan = malloc(sizeof *plan);
    if (!plan) {
        PF_ARRAY_FREE(&request.degrees);
        return pf_fail_memory(err);
    }
    *plan = request;
    plan->arena.limit = COMPILE_BYTES;
    plan->owners = 1;
    plan->schema = qy_graph_view(graph)->schema_identity;
    plan->epoch = options->plan_epoch;
    pf_ledger *outer = pf_ledger_enter(qy_graph_ledger(graph));
    const sluice_status status = qy_make_plan(&statement->ast, graph, options, plan, err);
    (void)pf_ledger_enter(outer);
    release_plan(status == SLUICE_OK ? statement->plan : plan);
    if (status == SLUICE_OK)
        statement->plan = plan;
    return status;
}

/* Asks for a plan that samples degrees, but not those that the earlier one has. They last until the graph doubles or halves. */
static void inherit_degrees(qy_plan *request, qy_plan *earlier)
{
    request->samples_degrees = true;
    request->nodes = earlier->nodes;
    request->degrees = earlier->degrees;
    memset(&earlier->degrees, 0, sizeof earlier->degrees);
}

/* A plan is made again for another schema, when the graph has doubled or halved, or after it has overrun. Within an
 * epoch, no plan depends on the parameters or the duration of an earlier run. */
static sluice_status refresh_plan(qy_statement *statement, qy_graph *graph, const qy_options *options,
                                  sluice_error *err)
{
    const uint64_t epoch = options->plan_epoch;
    const pf_sha256 *schema = &qy_graph_view(graph)->schema_identity;
    qy_plan request = {.nodes = measure_graph(&statement->ast, graph) + 16,
                       .samples_degrees = options->replanning == QY_REPLAN_AT_ONCE};
    qy_plan *plan = statement->plan;
    const bool fits_graph = plan && memcmp(&plan->schema, schema, sizeof *schema) == 0 &&
                            request.nodes < 2 * plan->nodes && plan->nodes < 2 * request.nodes;
    if (fits_graph && !request.samples_degrees &&
        (epoch ? plan->epoch == epoch && !plan->sampled && !plan->samples_degrees : !plan->stale))
        return SLUICE_OK;
    request.sampled = plan && plan->stale && !epoch;
    if (fits_graph && request.sampled && (plan->samples_degrees || plan->has_overrun))
        inherit_degrees(&request, plan);
    return replace_plan(statement, graph, options, request, err);
}

static sluice_status bind_inputs(qy_run *run)
{
    qy_value given = run->options.parameters;
    if (run->ast->loads && !run->options.csv) {
        (void)qy_fail(run->cx.err, QY_UNSUPPORTED, "NotImplemented",
                      "LOAD CSV is not supported without an import directory");
        qy_locate(run->cx.err, run->ast->text, run->ast->length, run->ast->load_at);
        pf_hint(run->cx.err, "name one with --import-dir. A host has none: use the command load, or pass the rows as a "
                             "parameter to UNWIND");
        return SLUICE_INPUT_SYNTAX;
    }
    for (size_t i = 0; i < run->ast->parameters.count; i++) {
        const char *name = run->ast->parameters.items[i];
        const qy_value *value = given.kind == QY_MAP ? qy_map_find(given, qy_cstring(name)) : NULL;
        if (!value) {
            sluice_status status =
                qy_fail(run->cx.err, QY_PARAMETER_MISSING, "MissingParameter", "the parameter $%s has no value", name);
            qy_locate(run->cx.err, run->ast->text, run->ast->length, run->ast->parameter_places.items[i]);
            qy_mark_compile_time(run->cx.err);
            pf_hint(run->cx.err, "pass a value for %s with the statement's parameters", name);
            return status;
        }
        run->frame[i] = *value;
    }
    return SLUICE_OK;
}

static sluice_status record_peaks(qy_run *run)
{
    PF_TRY(PF_ARENA_NEW(&run->arena, run->peaks, 1, run->cx.err));
    run->peaks->limit = run->options.memory_bytes;
    pf_ledger_record(run->ledger, run->peaks);
    return SLUICE_OK;
}

static void free_run(qy_run *run);

/* The bytes of the states, the frame and the row, which are one block. */
static size_t measure_states(const qy_statement *statement)
{
    const qy_plan *plan = statement->plan;
    return plan->op_count * sizeof(qy_state) +
           (plan->slot_count + statement->description.column_count) * sizeof(qy_value);
}

/* Gives the run its statement's plan, and a zeroed block for its states. */
static void adopt_plan(qy_run *run, void *block)
{
    qy_plan *plan = run->plan = run->statement->plan;
    plan->owners++;
    run->states = block;
    run->frame = (qy_value *)(run->states + plan->op_count);
    run->row = run->frame + plan->slot_count;
    qy_limit_memory(run);
}

static void abandon_plan(qy_run *run)
{
    for (uint32_t i = 0; i < run->plan->op_count; i++)
        qy_state_free(&run->states[i]);
    if (run->has_started_again)
        free(run->states);
    pf_budget_release(&run->ledger->budgets[PF_FOR_VALUES], run->array_bytes);
    run->array_bytes = 0;
    qy_drop_held_rows(run);
    qy_list_indexes_free(run);
    run->list_indexes = NULL;
    release_plan(run->plan);
}

static sluice_status start_run(qy_statement *statement, qy_graph *graph, const qy_options *options, qy_run **ret_run,
                               sluice_error *err)
{
    qy_plan *plan = statement->plan;
    qy_run *run = calloc(1, sizeof *run + measure_states(statement));
    if (!run)
        return pf_fail_memory(err);
    run->cx = (qy_context){&run->arena, graph, err, options->now_ns / 1000, .random = options->seed};
    run->graph = graph;
    run->reads = qy_graph_reads(graph);
    run->statement = statement;
    run->ast = &statement->ast;
    run->options = *options;
    run->printing.options = &run->options;
    run->pitfalls = (qy_pitfalls){.parameters = options->parameters,
                                  .text = qy_string(run->ast->text, run->ast->length),
                                  .arena = &run->arena,
                                  .tests_ids = run->ast->tests_ids};
    if (graph->pitfalls) /* the results of a nested statement are not followed */
        graph->pitfalls->tests_ids = true;
    adopt_plan(run, run + 1);
    sluice_status status = run->ast->explain && !run->ast->profile ? SLUICE_OK : bind_inputs(run);
    if (status == SLUICE_OK && !graph->repeats_commit)
        status = qy_refuse_mistakes(&plan->mismatches, run->ast, graph, run->frame, &run->arena, err);
    if (status == SLUICE_OK && run->ast->profile)
        status = record_peaks(run);
    if (status == SLUICE_OK)
        *ret_run = run;
    else
        free_run(run); /* qy_finish would remove the watch of an outer run */
    return status;
}

sluice_status qy_start(qy_statement *statement, qy_graph *graph, const qy_options *options, qy_run **ret_run,
                       sluice_error *err)
{
    *ret_run = NULL;
    qy_pacer planning = {.options = options};
    qy_graph_begin(graph, (st_watch){qy_pace, &planning});
    qy_usage_next_statement(graph);
    qy_choose_id_form(graph, options->parameters);
    graph->run_writes = statement->ast.access != QY_READS;
    graph->repeats_commit = options->repeats_commit;
    /* A run with a limit on its steps is meant to be small, so it neither makes files nor evicts the caches of others. */
    qy_graph_limit_memory(graph, options->max_steps ? 0 : options->memory_bytes);
    sluice_status status = refresh_plan(statement, graph, options, err);
    qy_graph_watch(graph, (st_watch){0});
    PF_TRY(status);
    PF_TRY(start_run(statement, graph, options, ret_run, err));
    qy_expect_overrun(*ret_run);
    return SLUICE_OK;
}

/* A run that cannot start again leaves the new plan to the next one. */
sluice_status qy_handle_overrun(qy_run *run)
{
    qy_statement *statement = run->statement;
    const bool can_start_again = qy_can_start_again(run);
    run->overrun_at = 0;
    if (!can_start_again) {
        run->plan->stale = run->plan->has_overrun = true;
        return SLUICE_OK;
    }
    qy_plan request = {.has_run = true};
    inherit_degrees(&request, run->plan);
    sluice_status status = replace_plan(statement, run->graph, &run->options, request, run->cx.err);
    if (status == SLUICE_OK && qy_is_worth_starting_again(run, statement->plan)) {
        run->has_better_plan = true;
        status = pf_fail(run->cx.err, SLUICE_CANCELLED, "the statement starts again with another plan");
    }
    run->interrupted = status != SLUICE_OK;
    return status;
}

/* What the abandoned operators have read stays in the read set. */
static sluice_status start_again(qy_run *run)
{
    PF_ASSERT(!run->has_returned && !run->has_started_again);
    pf_error_clear(run->cx.err);
    void *block = calloc(1, measure_states(run->statement));
    if (!block)
        return pf_fail_memory(run->cx.err);
    abandon_plan(run);
    adopt_plan(run, block);
    run->has_started_again = true;
    run->has_better_plan = run->interrupted = run->deferring = false;
    run->steps = run->next_check = 0;
    run->cx.arena = &run->arena;
    run->cx.random = run->options.seed;
    if (run->ties)
        qy_ties_start_again(run);
    return bind_inputs(run);
}

qy_replanning qy_replanning_of(const qy_run *run)
{
    return run->has_started_again || run->options.replanning == QY_REPLAN_AT_ONCE ? QY_REPLAN_AT_ONCE : QY_REPLAN_NEVER;
}

static sluice_status next_row(qy_run *run, bool *found)
{
    const qy_items *columns = &run->ast->query->columns;
    if (run->ast->explain && run->explanation.kind == QY_NULL) {
        for (*found = run->ast->profile; *found;)
            PF_TRY(qy_pull(run, run->plan->root, found));
        PF_TRY(qy_explain(run, &run->explanation));
    }
    if (run->ast->explain) {
        *found = run->explanation.length > 0;
        if (*found) {
            run->row[0] = *run->explanation.items++;
            run->explanation.length--;
        }
        return SLUICE_OK;
    }
    do
        PF_TRY(qy_pull(run, run->plan->root, found));
    while (*found && !columns->count);
    for (size_t i = 0; *found && i < columns->count; i++)
        run->row[i] = run->frame[columns->items[i].slot];
    return SLUICE_OK;
}

/* Sets run->row, or fills run->held. */
static sluice_status first_rows(qy_run *run, bool *found)
{
    bool is_full = !qy_holds_rows(run);
    sluice_status status = next_row(run, found);
    while (status == SLUICE_OK && *found && !is_full) {
        PF_TRY(qy_hold_row(run, &is_full));
        if (!is_full)
            status = next_row(run, found);
    }
    if (run->has_better_plan) {
        PF_TRY(start_again(run));
        status = next_row(run, found);
    }
    run->has_returned = true;
    return qy_hold_error(run, status);
}

static sluice_status compute_rows(qy_run *run, bool *found)
{
    if (run->held_status != SLUICE_OK)
        return qy_report_held_error(run);
    return run->has_returned ? next_row(run, found) : first_rows(run, found);
}

sluice_status qy_next(qy_run *run, const qy_value **row, sluice_error *err)
{
    bool found = run->next_held < run->held.count || (run->held_status == SLUICE_OK && qy_take_result(run));
    sluice_status status = SLUICE_OK;
    run->cx.err = err;
    if (!found) {
        qy_graph_watch(run->graph, (st_watch){qy_watch_run, run}); /* other runs may share the graph between calls */
        run->graph->pitfalls = &run->pitfalls;
        status = compute_rows(run, &found);
        run->graph->pitfalls = NULL;
    }
    qy_graph_watch(run->graph, (st_watch){qy_pace, &run->printing});
    if (status == SLUICE_RESOURCE_LIMIT) {
        const bool was_denied = qy_explain_memory(run);
        if (pf_error_is(err, PF_REASON_MEMORY_LIMIT) || pf_error_is(err, PF_REASON_NO_MEMORY))
            qy_blame_consumers(run->ledger, was_denied, err);
    }
    *row = status == SLUICE_OK && found ? run->row : NULL;
    if (status == SLUICE_OK && run->next_held < run->held.count)
        *row = run->held.items[run->next_held++];
    return status;
}

sluice_status qy_analysis(qy_run *run, qy_value *ret_lines)
{
    *ret_lines = qy_null();
    return run->ast->profile && !run->ast->explain ? qy_explain(run, ret_lines) : SLUICE_OK;
}

/* NULL without memory. */
static const char *describe_unknown(const qy_mention *mention, pf_arena *arena)
{
    static const char *const kinds[] = {[QY_NAME_LABEL] = "label",
                                        [QY_NAME_TYPE] = "relationship type",
                                        [QY_NAME_PROPERTY] = "property",
                                        [QY_NAME_CONSTRAINT] = "constraint"};
    return pf_arena_format(arena, "the graph has no %s `%.*s`", kinds[mention->kind], (int)mention->name->length,
                           mention->name->text);
}

const char *const qy_warning_codes[QY_WARNING_KINDS] = {[QY_WARN_OTHER] = "other",
                                                        [QY_WARN_LABEL] = "unknown-label",
                                                        [QY_WARN_TYPE] = "unknown-type",
                                                        [QY_WARN_PROPERTY] = "unknown-property",
                                                        [QY_WARN_CONSTRAINT] = "unknown-constraint",
                                                        [QY_WARN_MISMATCH] = "mismatch"};

void qy_warnings(qy_run *run, qy_warning_list *ret_list)
{
    static const qy_warning_kind unknown[] = {[QY_NAME_LABEL] = QY_WARN_LABEL,
                                              [QY_NAME_TYPE] = QY_WARN_TYPE,
                                              [QY_NAME_PROPERTY] = QY_WARN_PROPERTY,
                                              [QY_NAME_CONSTRAINT] = QY_WARN_CONSTRAINT};
    ret_list->count = 0;
    QY_EACH (mention, run->ast->mentions)
        if (ret_list->count < QY_MAX_WARNINGS && !qy_graph_knows(run->graph, mention->kind, mention->name))
            qy_warning_add(ret_list, unknown[mention->kind], describe_unknown(mention, &run->arena));
    if (!run->warning)
        run->warning = run->pitfalls.warning ? run->pitfalls.warning : qy_growth_warning(run->graph);
    qy_warning_add(ret_list, QY_WARN_OTHER, run->warning);
    qy_warn_of_mismatches(&run->plan->mismatches, run->ast, run->graph, run->frame, &run->arena, ret_list);
}

static void free_run(qy_run *run)
{
    run->plan->stale |=
        run->plan->has_guesses && ((double)run->steps > QY_OVERRUN_FACTOR * run->plan->cost + OVERRUN_STEPS ||
                                   (run->ast->parameters.count && run->steps > LONG_STEPS));
    abandon_plan(run);
    if (run->peaks)
        pf_ledger_record(run->ledger, NULL);
    qy_context_free(&run->cx);
    pf_arena_free(&run->arena);
    free(run);
}

void qy_finish(qy_run *run)
{
    if (!run)
        return;
    qy_graph_watch(run->graph, (st_watch){0});
    free_run(run);
}

/* ---- nested runs. The graph keeps the watch of the outermost run, which so counts their steps. ---- */

typedef struct nested {
    qy_graph *graph;
    qy_run *run; /* NULL while it is planned */
    uint64_t reported;
} nested;

static sluice_status report_steps(void *context, sluice_error *err)
{
    nested *inner = context;
    const uint64_t steps = inner->run ? inner->run->steps - inner->reported : 0;
    inner->reported += steps;
    return qy_spend(inner->graph, steps, err);
}

static sluice_status collect_rows(qy_context *cx, qy_run *run, qy_value *ret)
{
    for (qy_values rows = {0};;) {
        bool found;
        qy_value row;
        PF_TRY(next_row(run, &found));
        if (!found)
            return qy_list(cx, rows.items, rows.count, ret);
        PF_TRY(qy_list(cx, run->row, run->ast->query->columns.count, &row));
        PF_TRY(qy_copy(cx->graph, cx->arena, row, &row, cx->err));
        PF_TRY(QY_PUSH(cx, &rows, row));
    }
}

static sluice_status check_stack(qy_context *cx, const qy_plan *plan)
{
    if (cx->graph->supplied_depth > QY_MAX_SUPPLIED)
        return pf_fail(cx->err, SLUICE_RESOURCE_LIMIT, "statements and filters in strings nest at most %d deep",
                       QY_MAX_SUPPLIED);
    if (cx->graph->calling_operators + plan->op_count > QY_MAX_OPERATORS)
        return pf_fail(cx->err, SLUICE_RESOURCE_LIMIT,
                       "a statement in a string and those around it need more than %d operators", QY_MAX_OPERATORS);
    return SLUICE_OK;
}

static sluice_status run_nested(qy_context *cx, qy_statement *statement, bool is_supplied, qy_value parameters,
                                qy_value *rows)
{
    const qy_caller caller = cx->graph->caller; /* a procedure in the statement replaces it */
    nested inner = {.graph = cx->graph};
    const qy_options options = {parameters,         cx->arena->limit,      .now_ns = cx->now_us * 1000,
                                .seed = cx->random, .check = report_steps, .context = &inner};
    if (!statement->plan) /* it lives no longer than the outer run, so a replay makes the same one */
        PF_TRY(refresh_plan(statement, cx->graph, &options, cx->err));
    if (is_supplied)
        PF_TRY(check_stack(cx, statement->plan));
    PF_TRY(start_run(statement, cx->graph, &options, &inner.run, cx->err));
    qy_ast unlocated = statement->ast; /* an error shows the place of the call */
    unlocated.text = NULL;
    inner.run->ast = &unlocated;
    inner.run->cx.statements = cx->statements;
    qy_usage_next_statement(cx->graph);
    sluice_status status = collect_rows(cx, inner.run, rows);
    qy_usage_next_statement(cx->graph);
    if (status == SLUICE_RESOURCE_LIMIT)
        (void)qy_explain_memory(inner.run);
    if (status == SLUICE_OK)
        status = report_steps(&inner, cx->err);
    if (status == SLUICE_OK && is_supplied && inner.run->warning && !*caller.warning &&
        !(*caller.warning = pf_arena_format(caller.arena, "%s", inner.run->warning)))
        status = pf_fail_memory(cx->err);
    cx->graph->caller = caller;
    cx->random = inner.run->cx.random;
    inner.run->cx.statements = NULL;
    free_run(inner.run);
    return status;
}

static sluice_status prepare_nested(qy_context *cx, qy_value text, qy_statement **ret_statement)
{
    if (!cx->statements)
        PF_TRY(qy_cache_create(NULL, 0, &cx->statements, cx->err));
    return qy_prepare(cx->statements, text.text, text.length, ret_statement, cx->err);
}

sluice_status qy_run_nested(qy_context *cx, qy_value text, qy_value parameters, qy_value *rows)
{
    qy_statement *statement;
    PF_TRY(prepare_nested(cx, text, &statement));
    const sluice_status status = run_nested(cx, statement, false, parameters, rows);
    qy_release(statement);
    return status;
}

/* ---- supplied statements ---- */

static bool continues_on_error(const qy_ast *ast)
{
    QY_EACH (branch, ast->query->branches)
        QY_EACH (clause, branch->clauses)
            if ((*clause)->on_error != QY_ON_ERROR_FAIL)
                return true;
    return false;
}

static sluice_status check_rights(const qy_ast *ast, qy_supplied supplied, sluice_error *err)
{
    const struct {
        bool applies;
        const char *fault, *hint;
    } rules[] = {
        {ast->explain || ast->profile, "has EXPLAIN or PROFILE", "run it as a statement of its own"},
        {continues_on_error(ast), "has ON ERROR", "run it as a statement of its own"},
        {ast->loads, "has LOAD CSV", "write LOAD CSV ... CALL (row) { ... } IN TRANSACTIONS instead"},
        {ast->describes_client, "concerns the server or its users", "run it as a statement of its own"},
        {ast->access == QY_DEFINES, "changes an index or a constraint", "run it as a statement of its own"},
        {ast->access > supplied.allowed, "writes", "use apoc.cypher.doIt, apoc.do.when or apoc.do.case"},
    };
    for (size_t i = 0; i < sizeof rules / sizeof *rules; i++)
        if (rules[i].applies) {
            const sluice_status status = qy_fail(err, QY_PROCEDURE_ERROR, "ProcedureCallFailed",
                                                 "%s cannot run a statement that %s", supplied.runner, rules[i].fault);
            pf_hint(err, "%s", rules[i].hint);
            return status;
        }
    return SLUICE_OK;
}

/* The caller releases the statement, also after a failure. */
static sluice_status prepare_supplied(qy_context *cx, qy_supplied supplied, qy_statement **ret_statement)
{
    *ret_statement = NULL;
    PF_TRY(qy_spend(cx->graph, 1 + supplied.text.length / 8, cx->err));
    PF_TRY(prepare_nested(cx, supplied.text, ret_statement));
    return check_rights(&(*ret_statement)->ast, supplied, cx->err);
}

static sluice_status warn_of_unknown(qy_context *cx, const qy_ast *ast, const char **ret_warning)
{
    QY_EACH (mention, ast->mentions)
        if (!qy_graph_knows(cx->graph, mention->kind, mention->name))
            return (*ret_warning = describe_unknown(mention, cx->arena)) ? SLUICE_OK : pf_fail_memory(cx->err);
    return SLUICE_OK;
}

sluice_status qy_check_supplied(qy_context *cx, qy_supplied supplied, const char **ret_warning)
{
    qy_statement *statement;
    *ret_warning = NULL;
    sluice_status status = prepare_supplied(cx, supplied, &statement);
    if (status == SLUICE_OK)
        status = warn_of_unknown(cx, &statement->ast, ret_warning);
    qy_release(statement);
    return status;
}

static sluice_status list_columns(qy_context *cx, const qy_description *description, qy_value *ret)
{
    qy_value *names;
    PF_TRY(PF_ARENA_NEW(cx->arena, names, description->column_count, cx->err));
    for (size_t i = 0; i < description->column_count; i++)
        PF_TRY(qy_string_copy(cx, description->columns[i], strlen(description->columns[i]), &names[i]));
    return qy_list(cx, names, description->column_count, ret);
}

sluice_status qy_run_supplied(qy_context *cx, qy_supplied supplied, qy_value parameters, qy_value *columns,
                              qy_value *rows)
{
    qy_statement *statement;
    sluice_status status;
    PF_GOTO(status, done, prepare_supplied(cx, supplied, &statement));
    PF_GOTO(status, done, list_columns(cx, &statement->description, columns));
    cx->graph->supplied_depth++;
    status = run_nested(cx, statement, true, parameters, rows);
    cx->graph->supplied_depth--;
done:
    qy_release(statement);
    return status;
}
