/*
 * Filters of algorithms (algorithm_filter.h). A filter is rewritten into a nested statement, which takes a batch of rows as a
 * parameter and returns those that pass. So its reads are recorded, and its steps limited, like those of any statement.
 *
 * The condition is the user's text, so the statement runs through qy_run_supplied, and its result may have any shape.
 */
#include "query/run/algorithm_filter.h"

#include "platform/check.h"
#include "query/graph/graph_impl.h"
#include "query/run/run.h"

#define BATCH "rows of an algorithm's filter"

typedef struct filter {
    qy_context *cx;
    qy_kind kind;
    qy_value statement, parameters;
    qy_entry *entries; /* of `parameters` */
    qy_entry *batch;   /* one of them */
    qy_value rows[ST_WATCH_ROWS];
} filter;

static qy_supplied as_supplied(qy_value text)
{
    return (qy_supplied){text, "a filter", QY_READS};
}

/* Sets *ret_passing to those of the first `count` rows that pass, in the caller's arena. */
static sluice_status run_filter(filter *f, size_t count, qy_value *ret_passing)
{
    qy_context *cx = f->cx;
    qy_value columns, result;
    PF_TRY(qy_list(cx, f->rows, count, &f->batch->value));
    PF_TRY(qy_map(cx, f->entries, f->parameters.length, &f->parameters)); /* its depth follows that of the list */
    PF_TRY(qy_run_supplied(cx, as_supplied(f->statement), f->parameters, &columns, &result));
    if (result.length != 1 || result.items[0].length != 1 || result.items[0].items[0].kind != QY_LIST)
        return qy_fail(cx->err, QY_ARGUMENT_ERROR, "InvalidArgumentValue", "a filter must be a single condition");
    *ret_passing = result.items[0].items[0];
    return SLUICE_OK;
}

static sluice_status test_rows(void *context, const qy_ref *rows, size_t count, bool *passes, sluice_error *err)
{
    filter *f = context;
    qy_context *cx = f->cx;
    pf_arena *outer = cx->arena, batch_arena = {.limit = outer->limit};
    qy_value passing = qy_null();
    size_t candidates = 0;
    PF_ASSERT(count <= ST_WATCH_ROWS && err == cx->err);
    (void)err;
    for (size_t i = 0; i < count; i++)
        if (passes[i])
            f->rows[candidates++] = f->kind == QY_NODE ? qy_node(rows[i]) : qy_relationship(rows[i]);
    if (candidates == 0)
        return SLUICE_OK;
    cx->arena = &batch_arena;
    const sluice_status status = run_filter(f, candidates, &passing);
    for (size_t i = 0, next = 0; status == SLUICE_OK && i < count; i++) {
        passes[i] = passes[i] && next < passing.length && passing.items[next].kind == f->kind &&
                    qy_is_element(passing.items[next], rows[i]);
        next += passes[i];
    }
    cx->arena = outer;
    pf_arena_free(&batch_arena);
    return status;
}

/* The caller's parameters, and BATCH. */
static sluice_status add_batch_parameter(filter *f, qy_value given, pf_arena *work)
{
    const size_t count = given.kind == QY_MAP ? given.length : 0;
    PF_TRY(PF_ARENA_NEW(work, f->entries, count + 1, f->cx->err));
    for (size_t i = 0; i < count; i++)
        f->entries[i] = given.entries[i];
    f->entries[count] = (qy_entry){qy_cstring(BATCH), qy_null()};
    PF_TRY(qy_map(f->cx, f->entries, count + 1, &f->parameters));
    for (f->batch = f->entries; qy_compare_text(f->batch->key, qy_cstring(BATCH)) != 0;)
        f->batch++;
    return SLUICE_OK;
}

/* The line and column of a compiler's error would be those in the rewritten statement, which the user has never seen. */
static sluice_status fail_condition(sluice_error *err, const char *option, char variable)
{
    char reason[sizeof err->text];
    memcpy(reason, err->text, sizeof reason);
    char *location = strstr(reason, " (line ");
    if (location)
        *location = '\0';
    pf_error_clear(err);
    const sluice_status status = qy_fail(err, QY_ARGUMENT_ERROR, "InvalidArgumentValue",
                                         "the option `%s` is not a valid condition: %s", option, reason);
    pf_hint(err, "write a condition on the variable %c, such as '%c.year >= $year'", variable, variable);
    return status;
}

/* Compiles the condition within other text. */
static sluice_status compile_within(const qy_subgraph *sub, const char *before, qy_value condition, const char *after,
                                    qy_value *ret_statement)
{
    const qy_caller *caller = &sub->graph->caller;
    const char *warning = NULL;
    if (condition.length && memchr(condition.text, '\0', condition.length)) /* it would end the text early */
        return qy_fail(sub->err, QY_SYNTAX_ERROR, "UnexpectedSyntax", "it contains U+0000");
    const char *text = pf_arena_format(sub->work, "%s(%.*s\n)%s", before, (int)condition.length, condition.text, after);
    if (!text)
        return pf_fail_memory(sub->err);
    *ret_statement = qy_cstring(text);
    PF_TRY(qy_check_supplied(caller->cx, as_supplied(*ret_statement), &warning));
    if (!warning || *caller->warning)
        return SLUICE_OK;
    *caller->warning = pf_arena_format(caller->arena, "%s", warning);
    return *caller->warning ? SLUICE_OK : pf_fail_memory(sub->err);
}

sluice_status qy_compile_algorithm_filter(qy_subgraph *sub, const char *option, qy_kind kind, qy_value condition,
                                          qy_row_filter *ret_filter)
{
    static const struct {
        char variable;
        const char *match, *batch;
    } forms[] = {{'n', "MATCH (n) WHERE ", "RETURN [n IN $`" BATCH "` WHERE "},
                 {'r', "MATCH ()-[r]->() WHERE ", "RETURN [r IN $`" BATCH "` WHERE "}};
    const size_t form = kind == QY_RELATIONSHIP;
    filter *f;
    if (condition.kind == QY_NULL)
        return SLUICE_OK;
    PF_TRY(PF_ARENA_NEW(sub->work, f, 1, sub->err));
    f->cx = qy_caller_context(sub->graph);
    f->kind = kind;
    /* The MATCH never runs. It gives the variable its type, so that a misspelled property gets its warning. */
    sluice_status status = compile_within(sub, forms[form].match, condition, " RETURN 1", &f->statement);
    if (status == SLUICE_OK)
        status = compile_within(sub, forms[form].batch, condition, "]", &f->statement);
    if (status == SLUICE_INPUT_SYNTAX)
        return fail_condition(sub->err, option, forms[form].variable);
    PF_TRY(status);
    PF_TRY(add_batch_parameter(f, sub->graph->caller.parameters, sub->work));
    *ret_filter = (qy_row_filter){test_rows, f};
    return SLUICE_OK;
}
