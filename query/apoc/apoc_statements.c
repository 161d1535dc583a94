/*
 * apoc.cypher, apoc.when, apoc.case and apoc.periodic: the procedures that run a statement which the caller supplies.
 *
 * Such a statement is a part of the one that calls it, with the same commit and limits. It runs only through qy_run_supplied,
 * and so does no more than its procedure's `access` allows.
 */
#include "query/apoc/apoc.h"
#include "query/graph/graph_impl.h"
#include "query/syntax/lexer.h"

typedef struct invocation {
    const qy_procedure *procedure;
    qy_context *cx;
} invocation;

typedef struct table {
    qy_value columns, rows; /* a list of names, and one of maps */
} table;

/* The entries of `map`, which may be null, and `count` further ones that take precedence. */
static sluice_status extend_map(qy_context *cx, qy_value map, const qy_entry *more, size_t count, qy_value *ret)
{
    qy_entry *entries;
    PF_TRY(qy_spend(cx->graph, map.length + count, cx->err));
    PF_TRY(PF_ARENA_NEW(cx->arena, entries, map.length + count, cx->err));
    for (size_t i = 0; i < map.length + count; i++)
        entries[i] = i < map.length ? map.entries[i] : more[i - map.length];
    return qy_map(cx, entries, map.length + count, ret);
}

/* ---- one statement ---- */

static qy_supplied as_supplied(const invocation *call, qy_value text)
{
    return (qy_supplied){text, call->procedure->name, call->procedure->access};
}

static sluice_status name_values(qy_context *cx, qy_value columns, qy_value rows, qy_value *ret)
{
    qy_value *maps;
    PF_TRY(PF_ARENA_NEW(cx->arena, maps, rows.length, cx->err));
    for (size_t i = 0; i < rows.length; i++) {
        qy_entry *entries;
        PF_TRY(PF_ARENA_NEW(cx->arena, entries, columns.length, cx->err));
        for (size_t k = 0; k < columns.length; k++)
            entries[k] = (qy_entry){columns.items[k], rows.items[i].items[k]};
        PF_TRY(qy_map(cx, entries, columns.length, &maps[i]));
    }
    return qy_list(cx, maps, rows.length, ret);
}

static sluice_status run_supplied(const invocation *call, qy_value text, qy_value parameters, table *ret)
{
    qy_value rows;
    PF_TRY(qy_run_supplied(call->cx, as_supplied(call, text), parameters, &ret->columns, &rows));
    return name_values(call->cx, ret->columns, rows, &ret->rows);
}

static sluice_status require_text(const invocation *call, qy_value text)
{
    return text.kind == QY_STRING ? SLUICE_OK
                                  : APOC_FAIL(call->cx, "%s needs a statement as a string, not %s",
                                              call->procedure->name, qy_kind_name(text.kind));
}

/* Makes each parameter a variable too. */
static sluice_status run_with_variables(const invocation *call, qy_value text, qy_value parameters, table *ret)
{
    qy_context *cx = call->cx;
    qy_values parts = {0};
    PF_TRY(require_text(call, text));
    for (size_t i = 0; i < parameters.length; i++) {
        PF_TRY(qy_apoc_add_name(cx, i ? ", $" : "WITH $", parameters.entries[i].key, &parts));
        PF_TRY(qy_apoc_add_name(cx, " AS ", parameters.entries[i].key, &parts));
    }
    PF_TRY(QY_PUSH(cx, &parts, qy_cstring(parameters.length ? "\n" : "")));
    PF_TRY(QY_PUSH(cx, &parts, text));
    PF_TRY(qy_apoc_join(cx, &parts, &text));
    return run_supplied(call, text, parameters, ret);
}

/* The result has one column, which is a map of the statement's columns. */
static sluice_status yield_values(const invocation *call, qy_value text, qy_value parameters, qy_value *rows)
{
    qy_context *cx = call->cx;
    qy_value *wrapped;
    table result;
    PF_TRY(run_with_variables(call, text, parameters, &result));
    PF_TRY(PF_ARENA_NEW(cx->arena, wrapped, result.rows.length, cx->err));
    for (size_t i = 0; i < result.rows.length; i++)
        PF_TRY(qy_list(cx, &result.rows.items[i], 1, &wrapped[i]));
    return qy_list(cx, wrapped, result.rows.length, rows);
}

static sluice_status run_one(const qy_procedure *self, qy_graph *graph, const qy_value *arguments, pf_arena *arena,
                             qy_value *rows, sluice_error *err)
{
    const invocation call = {self, qy_caller_context(graph)};
    (void)arena, (void)err;
    return yield_values(&call, arguments[0], arguments[1], rows);
}

/* The inputs are a list of conditions and statements in turn, or one such pair; then the default, and the parameters. */
static sluice_status run_chosen(const qy_procedure *self, qy_graph *graph, const qy_value *arguments, pf_arena *arena,
                                qy_value *rows, sluice_error *err)
{
    const invocation call = {self, qy_caller_context(graph)};
    const bool is_list = qy_field_kinds(self->inputs) == T(LIST);
    const qy_value *pairs = is_list ? arguments->items : arguments;
    const size_t count = is_list ? arguments->length : 2;
    qy_value text = arguments[self->input_count - 2];
    (void)arena, (void)err;
    if (count % 2)
        return APOC_FAIL(call.cx, "%s needs a statement after each condition", self->name);
    for (size_t i = 0; i < count; i += 2) {
        if (!qy_has_kind(pairs[i], T(BOOLEAN) | T(NULL)))
            return APOC_FAIL(call.cx, "a condition must be a boolean, not %s", qy_kind_name(pairs[i].kind));
        if (qy_is_true(pairs[i])) {
            text = pairs[i + 1];
            PF_TRY(require_text(&call, text));
            break;
        }
    }
    if (text.length == 0)
        return qy_run_nested(call.cx, qy_cstring("RETURN {}"), qy_null(), rows);
    return yield_values(&call, text, arguments[self->input_count - 1], rows);
}

static sluice_status list_first_column(const qy_call *call, qy_value *ret)
{
    qy_context *cx = call->cx;
    const qy_procedure reader = {.name = call->function->name, .access = QY_READS};
    qy_values values = {0};
    table result;
    PF_TRY(run_with_variables(&(invocation){&reader, cx}, call->arguments[0], call->arguments[1], &result));
    for (size_t i = 0; i < result.rows.length; i++)
        PF_TRY(QY_PUSH(cx, &values, *qy_map_find(result.rows.items[i], result.columns.items[0])));
    return qy_list(cx, values.items, values.count, ret);
}

static sluice_status take_first_value(const qy_call *call, qy_value *ret)
{
    qy_value values;
    PF_TRY(list_first_column(call, &values));
    *ret = values.length ? values.items[0] : qy_null();
    return SLUICE_OK;
}

/* ---- several statements ---- */

/* Skips the statements that have only spaces and comments. */
static sluice_status split_script(qy_context *cx, qy_value script, qy_values *statements)
{
    qy_tokens tokens = {0};
    if (script.length > QY_MAX_TEXT_BYTES)
        return pf_fail(cx->err, SLUICE_RESOURCE_LIMIT, "the statements are longer than %zu bytes", QY_MAX_TEXT_BYTES);
    PF_TRY(qy_visit(cx->graph, script, cx->err));
    sluice_status status = qy_tokenize(script.text, script.length, &tokens, cx->err);
    for (size_t i = 0, first = 0; status == SLUICE_OK && i < tokens.count; i++) {
        if (tokens.items[i].kind != ';' && tokens.items[i].kind != QY_T_END)
            continue;
        const size_t at = tokens.items[first].at;
        if (i > first)
            status = QY_PUSH(cx, statements, qy_string(script.text + at, tokens.items[i - 1].end - at));
        first = i + 1;
    }
    PF_ARRAY_FREE(&tokens);
    return status;
}

static sluice_status add_numbered_row(qy_context *cx, int64_t number, qy_value map, qy_values *rows)
{
    qy_value *values, row;
    PF_TRY(PF_ARENA_NEW(cx->arena, values, 2, cx->err));
    values[0] = qy_integer(number);
    values[1] = map;
    PF_TRY(qy_list(cx, values, 2, &row));
    return QY_PUSH(cx, rows, row);
}

static sluice_status run_many(const qy_procedure *self, qy_graph *graph, const qy_value *arguments, pf_arena *arena,
                              qy_value *rows, sluice_error *err)
{
    const invocation call = {self, qy_caller_context(graph)};
    qy_context *cx = call.cx;
    qy_values statements = {0}, all = {0};
    qy_value reports;
    (void)arena, (void)err;
    PF_TRY(require_text(&call, arguments[0]));
    PF_TRY(qy_apoc_evaluate(cx, "RETURN coalesce(toBoolean($x.statistics), true)", arguments[2], &reports));
    PF_TRY(split_script(cx, arguments[0], &statements));
    QY_EACH (statement, statements) {
        const qy_changes before = graph->changes;
        qy_value counts;
        table result;
        PF_TRY(run_supplied(&call, *statement, arguments[1], &result));
        for (uint32_t i = 0; i < result.rows.length; i++)
            PF_TRY(add_numbered_row(cx, i, result.rows.items[i], &all));
        if (!qy_is_true(reports))
            continue;
        const qy_entry more[] = {{qy_cstring("rows"), qy_integer(result.rows.length)},
                                 {qy_cstring("time"), qy_integer(0)}};
        PF_TRY(qy_apoc_count_changes(cx, &before, true, &counts));
        PF_TRY(extend_map(cx, counts, more, 2, &counts));
        PF_TRY(add_numbered_row(cx, -1, counts, &all));
    }
    return qy_list(cx, all.items, all.count, rows);
}

/* ---- apoc.periodic ---- */

/* clang-format off */
#define FINDS(pattern) "apoc.text.regexGroups($x.action, '(?i)" pattern "\\\\s+AS\\\\s')"

/* From $x.config, the $x.action and the first statement's $x.columns to a list of: the parameters, the size of a batch, whether
 * the action runs for each row with its columns as parameters, the action's complete text, and the number of rows to
 * report of a failed batch. The text starts by dropping the variables that apoc.cypher.doIt makes of the parameters. */
static const char plan_batches[] =
    "WITH coalesce($x.config.params, {}) AS params, toInteger(coalesce($x.config.batchSize, 10000)) AS size, "
    "toUpper(coalesce($x.config.batchMode, CASE WHEN NOT toBoolean($x.config.iterateList) THEN 'SINGLE' END, 'BATCH')) "
    "AS mode, any(m IN " FINDS("\\\\$(\\\\w+)") " WHERE m[1] IN $x.columns) AS reads_parameters "
    REFUSE("NOT params IS :: MAP", "params must be a map", "")
    REFUSE("coalesce(size < 1, true)", "batchSize must be a positive integer", "")
    REFUSE("NOT mode IN ['BATCH', 'SINGLE', 'BATCH_SINGLE']", "batchMode cannot be %s", "mode")
    "WITH *, [c IN $x.columns | " QUOTED("c") "] AS names "
    "RETURN [params, size, mode = 'SINGLE' OR reads_parameters, CASE "
    "WHEN reads_parameters OR mode = 'BATCH_SINGLE' OR names = [] "
    "  OR mode = 'BATCH' AND " FINDS("UNWIND\\\\s+\\\\$_batch") " <> [] THEN 'WITH 1 AS ` `' "
    "WHEN mode = 'SINGLE' THEN 'WITH ' + apoc.text.join([n IN names | '$' + n + ' AS ' + n], ', ') "
    "ELSE 'UNWIND $_batch AS ` ` WITH ' + apoc.text.join([n IN names | '` `.' + n + ' AS ' + n], ', ') "
    "END + '\\n' + $x.action, toInteger($x.config.failedParams)]";

/* $batches has a list for each batch, with the parameters of each run of the $action. The positions are unwound in place of
 * the items, which would be copied. The last column is the warning, and the one before it is left for the counts of changes. */
static const char run_batches[] =
    "UNWIND " POSITIONS("$batches") " AS i "
    "CALL (i) { UNWIND " POSITIONS("$batches[i]") " AS k CALL apoc.cypher.doIt($action, $batches[i][k]) YIELD value "
    "  RETURN count(*) AS returned } IN TRANSACTIONS OF 1 ROW ON ERROR CONTINUE REPORT STATUS AS status "
    "WITH status.errorMessage AS error, count(*) AS n, sum(size($batches[i][0]._batch)) AS rows, min(i) AS first, "
    "  collect(CASE WHEN $reported >= 0 AND NOT status.committed "
    "    THEN [toString(i), $batches[i][0]._batch[..1] + tail($batches[i][0]._batch)[..$reported]] END) AS samples "
    "ORDER BY first "
    "WITH sum(n) AS batches, sum(rows) AS total, collect(CASE WHEN error IS NOT NULL THEN [error, n] END) AS errors, "
    "  sum(n * toInteger(error IS NOT NULL)) AS undone, sum(rows * toInteger(error IS NOT NULL)) AS failed, "
    "  apoc.map.fromPairs(apoc.coll.flatten(collect(samples))) AS samples "
    "WITH *, apoc.map.fromPairs(errors) AS messages "
    "RETURN batches, total, 0 AS time, total - failed, failed, undone, 0 AS retries, messages, "
    "{total: batches, committed: batches - undone, failed: undone, errors: messages}, "
    "{total: total, committed: total - failed, failed: failed, errors: messages}, false, samples, null, "
    "'failed batches were undone; the first error: ' + errors[0][0]";
/* clang-format on */

/* The list of the parameters of each run for one batch, whose first row has the position `first`. */
static sluice_status make_runs(qy_context *cx, qy_value parameters, qy_value batch, size_t first, bool by_row,
                               qy_value *ret)
{
    const size_t count = by_row ? batch.length : 1;
    qy_value *runs;
    PF_TRY(PF_ARENA_NEW(cx->arena, runs, count, cx->err));
    for (size_t i = 0; i < count; i++) {
        const qy_entry position[] = {{qy_cstring("_batch"), batch},
                                     {qy_cstring("_count"), qy_integer((int64_t)(first + i))}};
        PF_TRY(extend_map(cx, parameters, position, 2, &runs[i]));
        PF_TRY(by_row ? extend_map(cx, runs[i], batch.items[i].entries, batch.items[i].length, &runs[i]) : SLUICE_OK);
    }
    return qy_list(cx, runs, count, ret);
}

static sluice_status make_batches(qy_context *cx, qy_value parameters, qy_value rows, uint64_t size, bool by_row,
                                  qy_value *ret)
{
    qy_values batches = {0};
    for (uint64_t first = 0; first < rows.length; first += size) {
        qy_value batch;
        PF_TRY(qy_list(cx, rows.items + first, rows.length - first < size ? rows.length - first : size, &batch));
        PF_TRY(make_runs(cx, parameters, batch, first, by_row, &batch));
        PF_TRY(QY_PUSH(cx, &batches, batch));
    }
    return qy_list(cx, batches.items, batches.count, ret);
}

static sluice_status plan_iteration(qy_context *cx, qy_value config, qy_value action, qy_value columns, qy_value *ret)
{
    qy_entry inputs[] = {
        {qy_cstring("config"), config}, {qy_cstring("action"), action}, {qy_cstring("columns"), columns}};
    PF_TRY(qy_map(cx, inputs, sizeof inputs / sizeof *inputs, ret));
    return qy_apoc_evaluate(cx, plan_batches, *ret, ret);
}

/* Puts the counts of changes into the one row of run_batches, and passes its warning on. */
static sluice_status report_iteration(const invocation *call, const qy_caller *caller, qy_value changes, qy_value *rows)
{
    const size_t count = call->procedure->output_count;
    const qy_value warning = rows->items[0].items[count];
    qy_value *values; /* the row's, and then the row */
    PF_TRY(PF_ARENA_NEW(call->cx->arena, values, count + 1, call->cx->err));
    memcpy(values, rows->items[0].items, count * sizeof *values);
    values[count - 1] = changes;
    if (warning.kind == QY_STRING && !(*caller->warning = pf_arena_copy(caller->arena, warning.text, warning.length)))
        return pf_fail_memory(call->cx->err);
    PF_TRY(qy_list(call->cx, values, count, &values[count]));
    return qy_list(call->cx, &values[count], 1, rows);
}

static sluice_status iterate(const qy_procedure *self, qy_graph *graph, const qy_value *arguments, pf_arena *arena,
                             qy_value *rows, sluice_error *err)
{
    enum { PARAMETERS, SIZE, BY_ROW, ACTION, REPORTED };
    const invocation call = {self, qy_caller_context(graph)};
    qy_context *cx = call.cx;
    qy_value plan, batches, parameters, changes;
    table source;
    (void)arena, (void)err;
    PF_TRY(require_text(&call, arguments[0]));
    PF_TRY(require_text(&call, arguments[1]));
    PF_TRY(plan_iteration(cx, arguments[2], arguments[1], (qy_value){.kind = QY_LIST, .depth = 1}, &plan));
    PF_TRY(run_supplied(&call, arguments[0], plan.items[PARAMETERS], &source));
    PF_TRY(plan_iteration(cx, arguments[2], arguments[1], source.columns, &plan));
    /* An invalid action fails even if there is no batch. */
    PF_TRY(qy_check_supplied(cx, as_supplied(&call, plan.items[ACTION]), &(const char *){0}));
    PF_TRY(make_batches(cx, plan.items[PARAMETERS], source.rows, (uint64_t)plan.items[SIZE].integer,
                        qy_is_true(plan.items[BY_ROW]), &batches));
    qy_entry inputs[] = {{qy_cstring("batches"), batches},
                         {qy_cstring("action"), plan.items[ACTION]},
                         {qy_cstring("reported"), plan.items[REPORTED]}};
    PF_TRY(qy_map(cx, inputs, sizeof inputs / sizeof *inputs, &parameters));
    const qy_changes before = graph->changes;
    PF_TRY(qy_run_nested(cx, qy_cstring(run_batches), parameters, rows));
    PF_TRY(qy_apoc_count_changes(cx, &before, false, &changes));
    return report_iteration(&call, &graph->caller, changes, rows);
}

/* The statement's limits on time and memory end a loop that never reaches 0. */
static sluice_status repeat_until_zero(const qy_procedure *self, qy_graph *graph, const qy_value *arguments,
                                       pf_arena *arena, qy_value *rows, sluice_error *err)
{
    const invocation call = {self, qy_caller_context(graph)};
    qy_context *cx = call.cx;
    int64_t total = 0, executions = 0;
    qy_value parameters;
    (void)arena, (void)err;
    PF_TRY(require_text(&call, arguments[0]));
    for (int64_t updates = 0;; executions++) {
        const qy_entry progress[] = {{qy_cstring("_count"), qy_integer(updates)},
                                     {qy_cstring("_total"), qy_integer(total)}};
        table result;
        PF_TRY(extend_map(cx, arguments[1], progress, 2, &parameters));
        PF_TRY(run_supplied(&call, arguments[0], parameters, &result));
        if (result.columns.length != 1)
            return APOC_FAIL(cx, "%s needs a statement that returns one column, such as count(*)", self->name);
        updates = 0;
        for (size_t i = 0; i < result.rows.length; i++) {
            const qy_value count = result.rows.items[i].entries[0].value;
            if (count.kind != QY_INTEGER || count.integer < 0 || __builtin_add_overflow(total, count.integer, &total))
                return APOC_FAIL(cx, "%s needs a statement that returns the number of its updates", self->name);
            updates += count.integer;
        }
        if (updates == 0)
            break;
    }
    qy_entry counts[] = {{qy_cstring("updates"), qy_integer(total)},
                         {qy_cstring("executions"), qy_integer(executions)}};
    PF_TRY(qy_map(cx, counts, 2, &parameters));
    return qy_run_nested(cx, qy_cstring(self->body), parameters, rows);
}

/* clang-format off */
#define VALUE QY_OUTPUTS({"value", "MAP"})
#define RUN   QY_INPUTS({"statement", "STRING"}, {"params", "MAP"}), VALUE, .optional_count = 1, .call = run_one
#define WHEN  QY_INPUTS({"condition", "BOOLEAN"}, {"ifQuery", "STRING"}, {"elseQuery", "STRING"}, {"params", "MAP"}), \
              VALUE, .optional_count = 2, .call = run_chosen
#define CASE  QY_INPUTS({"conditionals", "LIST"}, {"elseQuery", "STRING"}, {"params", "MAP"}), VALUE, \
              .optional_count = 2, .call = run_chosen
#define MANY  QY_INPUTS({"statements", "STRING"}, {"params", "MAP"}, {"config", "MAP"}), \
              QY_OUTPUTS({"row", "INTEGER"}, {"result", "MAP"}), .optional_count = 1, .call = run_many

const qy_apoc_function qy_apoc_subqueries[] = {
    {{"apoc.cypher.runFirstColumnMany", 2, 2, {T(STRING), T(MAP)}, T(LIST), list_first_column,
      QY_READS_GRAPH | QY_TAKES_NULL, 0, {"statement", "params"}, "Lists the first column of a statement that reads.",
      "apoc.cypher.runFirstColumnMany('MATCH (p)-->(f) RETURN f.title', {p: ann})"}, NULL},
    {{"apoc.cypher.runFirstColumnSingle", 2, 2, {T(STRING), T(MAP)}, QY_ANY, take_first_value,
      QY_READS_GRAPH | QY_TAKES_NULL, 0, {"statement", "params"}, "Returns the first value of that column.",
      "apoc.cypher.runFirstColumnSingle('RETURN x + 1', {x: 1})"}, NULL},
    {.body = NULL},
};

const qy_procedure qy_apoc_statements[] = {
    {"apoc.cypher.run", RUN, .description = "Runs a statement that reads. Each parameter is a variable there too.",
     .example = "CALL apoc.cypher.run('RETURN x + $x AS sum', {x: 1})"},
    {"apoc.cypher.doIt", RUN, .access = QY_WRITES, .description = "Runs a statement that may write.",
     .example = "CALL apoc.cypher.doIt('CREATE (f:Film {title: t}) RETURN f.title AS title', {t: 'Big'})"},
    {"apoc.cypher.runWrite", RUN, .access = QY_WRITES, .description = "Runs a statement that may write.",
     .example = "CALL apoc.cypher.runWrite('CREATE (:Film) RETURN 1 AS created', {})"},
    {"apoc.cypher.runMany", MANY, .access = QY_WRITES,
     .description = "Runs statements in turn. Unless `statistics` is false, the row -1 of each counts its changes.",
     .example = "CALL apoc.cypher.runMany('CREATE (:Film); RETURN 1 AS n', {}, {statistics: false})"},
    {"apoc.cypher.runManyReadOnly", MANY, .description = "Runs statements that read, in turn.",
     .example = "CALL apoc.cypher.runManyReadOnly('RETURN 1 AS n; RETURN 2 AS n', {}, {statistics: false})"},
    {"apoc.when", WHEN, .description = "Runs one of two statements that read.",
     .example = "CALL apoc.when(1 > 2, 'RETURN 1 AS n', 'RETURN 2 AS n')"},
    {"apoc.do.when", WHEN, .access = QY_WRITES, .description = "Runs one of two statements that may write.",
     .example = "MATCH (p:Person) CALL apoc.do.when(p.age IS NULL, 'SET p.age = 36 RETURN p.age AS age', '', {p: p}) "
                "YIELD value RETURN value"},
    {"apoc.case", CASE, .description = "Runs the statement after the first true condition, which only reads.",
     .example = "CALL apoc.case([false, 'RETURN 1 AS n', true, 'RETURN 2 AS n'], 'RETURN 3 AS n')"},
    {"apoc.do.case", CASE, .access = QY_WRITES,
     .description = "Runs the statement after the first true condition, which may write.",
     .example = "CALL apoc.do.case([true, 'CREATE (:Film) RETURN 1 AS created'])"},
    {"apoc.periodic.iterate", QY_INPUTS({"cypherIterate", "STRING"}, {"cypherAction", "STRING"}, {"config", "MAP"}),
     QY_OUTPUTS({"batches", "INTEGER"}, {"total", "INTEGER"}, {"timeTaken", "INTEGER"},
     {"committedOperations", "INTEGER"}, {"failedOperations", "INTEGER"}, {"failedBatches", "INTEGER"},
     {"retries", "INTEGER"}, {"errorMessages", "MAP"}, {"batch", "MAP"}, {"operations", "MAP"},
     {"wasTerminated", "BOOLEAN"}, {"failedParams", "MAP"}, {"updateStatistics", "MAP"}), .optional_count = 1,
     .access = QY_WRITES, .call = iterate,
     .description = "Runs the second statement on the rows of the first, `IN TRANSACTIONS` with `ON ERROR CONTINUE`.",
     .example = "CALL apoc.periodic.iterate('MATCH (f:Film) RETURN f', 'SET f.seen = true', {batchSize: 1}) "
                "YIELD batches, total, failedBatches"},
    {"apoc.periodic.commit", QY_INPUTS({"statement", "STRING"}, {"params", "MAP"}),
     QY_OUTPUTS({"updates", "INTEGER"}, {"executions", "INTEGER"}, {"runtime", "INTEGER"}, {"batches", "INTEGER"},
     {"failedBatches", "INTEGER"}, {"batchErrors", "MAP"}, {"failedCommits", "INTEGER"}, {"commitErrors", "MAP"},
     {"wasTerminated", "BOOLEAN"}), .optional_count = 1, .access = QY_WRITES, .call = repeat_until_zero,
     .description = "Repeats a statement until it returns 0. An error undoes all repetitions.",
     .example = "CALL apoc.periodic.commit('MATCH (f:Film) WITH f LIMIT 1 DETACH DELETE f RETURN count(*)') "
                "YIELD updates, executions",
     .body = "RETURN $updates, $executions, 0 AS runtime, $executions + 1, 0 AS batches, {} AS errors, 0, {}, false"},
    {0},
};
/* clang-format on */
