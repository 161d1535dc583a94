/* See mismatches.h. Keeps a statement's study (mismatches_study.h), and applies its tests to the parameters of a run. */
#include "query/plan/mismatches.h"

#include "platform/check.h"
#include "query/graph/graph_impl.h"
#include "query/plan/mismatches_study.h"

void qy_warning_add(qy_warning_list *list, qy_warning_kind kind, const char *text)
{
    if (!text || list->count == QY_MAX_WARNINGS)
        return;
    for (size_t i = 0; i < list->count; i++)
        if (strcmp(list->items[i].text, text) == 0)
            return;
    list->items[list->count++] = (qy_warning){kind, text};
}

void qy_mismatches_free(qy_mismatches *mismatches)
{
    if (mismatches)
        pf_arena_free(&mismatches->arena);
    free(mismatches);
}

/* Adds the kinds at the end of the path to *kinds, until one is accepted. */
static void collect_kinds(const parameter_test *test, uint32_t step, qy_value value, qy_kinds *kinds)
{
    PF_ASSERT(step <= test->path.step_count);
    if (value.kind == QY_NULL)
        return;
    if (step == test->path.step_count) {
        *kinds |= QY_IS(value.kind);
        return;
    }
    const qy_name *member = test->path.steps[step];
    if (value.kind != (member ? QY_MAP : QY_LIST)) {
        *kinds = QY_NOT_NULL;
    } else if (member) {
        const qy_value *found = qy_map_find(value, qy_name_text(member));
        collect_kinds(test, step + 1, found ? *found : qy_null(), kinds);
    } else {
        for (uint32_t i = 0; i < value.length && !(*kinds & test->accepted); i++)
            collect_kinds(test, step + 1, value.items[i], kinds);
    }
}

/* The kinds that the run gives for the test's parameter, if none of them is accepted; otherwise 0. */
static qy_kinds find_unaccepted(const parameter_test *test, const qy_value *parameters)
{
    qy_kinds given = 0;
    collect_kinds(test, 0, parameters[test->path.slot], &given);
    return given & test->accepted ? 0 : given;
}

/* Studies the statement unless *kept is for the graph's schema. NULL without memory. */
static const qy_mismatches *refresh_study(qy_mismatches **kept, const qy_ast *ast, qy_graph *graph)
{
    const pf_sha256 *schema = &qy_graph_view(graph)->schema_identity;
    const uint64_t stamp = graph->grown || !graph->catalog ? graph->stamp : 0; /* a recast snapshot gets no catalog */
    if (*kept && (*kept)->stamp == stamp && memcmp(&(*kept)->schema, schema, sizeof *schema) == 0)
        return *kept;
    qy_mismatches_free(*kept);
    *kept = qy_study_mismatches(ast, graph);
    if (*kept) {
        (*kept)->schema = *schema;
        (*kept)->stamp = stamp;
    }
    return *kept;
}

void qy_warn_of_mismatches(qy_mismatches **kept, const qy_ast *ast, qy_graph *graph, const qy_value *parameters,
                           pf_arena *arena, qy_warning_list *warnings)
{
    const qy_mismatches *found = refresh_study(kept, ast, graph);
    if (!found)
        return;
    for (size_t i = 0; i < found->proven.count; i++)
        qy_warning_add(warnings, QY_WARN_MISMATCH, pf_arena_format(arena, "%s", found->proven.items[i].text));
    for (size_t i = 0; i < found->test_count; i++) {
        const qy_kinds given = find_unaccepted(&found->tests[i], parameters);
        if (given)
            qy_warning_add(warnings, QY_WARN_MISMATCH, qy_comparison_text(arena, &found->tests[i], given));
    }
}

static bool is_same_path(const parameter_path *a, const parameter_path *b)
{
    bool is_same = a->slot == b->slot && a->step_count == b->step_count;
    for (uint32_t i = 0; is_same && i < a->step_count; i++) {
        const qy_name *x = a->steps[i], *y = b->steps[i];
        is_same = x == y || (x && y && qy_name_is(x, qy_name_text(y)));
    }
    return is_same;
}

/* Does another operand of the test's OR accept the same value, as in `p.id = $x OR p.name = $x`? */
static bool fits_alternative(const qy_mismatches *found, const parameter_test *test, const qy_value *parameters)
{
    for (size_t i = 0; test->disjunction && i < found->test_count; i++) {
        const parameter_test *other = &found->tests[i];
        if (other->disjunction == test->disjunction && is_same_path(&other->path, &test->path) &&
            !find_unaccepted(other, parameters))
            return true;
    }
    return false;
}

static sluice_status refuse_mistake(const char *text, sluice_error *err)
{
    if (!text)
        return pf_fail_memory(err);
    const sluice_status status = qy_fail(err, QY_SEMANTIC_ERROR, "SchemaMismatch", "%s", text);
    qy_mark_compile_time(err);
    pf_hint(err, "correct the statement or its parameters, since it could change the wrong rows; `sluice describe "
                 "GRAPH` lists the properties and their types");
    return status;
}

sluice_status qy_refuse_mistakes(qy_mismatches **kept, const qy_ast *ast, qy_graph *graph, const qy_value *parameters,
                                 pf_arena *arena, sluice_error *err)
{
    if (!qy_may_have_mistakes(ast, graph))
        return SLUICE_OK;
    const qy_mismatches *found = refresh_study(kept, ast, graph);
    if (!found)
        return pf_fail_memory(err);
    if (found->mistake)
        return refuse_mistake(found->mistake, err);
    for (size_t i = 0; i < found->test_count; i++) {
        const qy_kinds given = find_unaccepted(&found->tests[i], parameters);
        if (given && !fits_alternative(found, &found->tests[i], parameters))
            return refuse_mistake(qy_comparison_text(arena, &found->tests[i], given), err);
    }
    return SLUICE_OK;
}

sluice_status qy_refuse_unknown_property(const qy_ast *ast, qy_graph *graph, qy_ref element, qy_name *name,
                                         sluice_error *err)
{
    if (!graph->run_writes || graph->schema->open || graph->repeats_commit)
        return SLUICE_OK;
    const bool is_own_text = !ast->text && graph->supplied_depth == 0; /* the body of a procedure */
    const qy_table *table = qy_table_of(graph, element);
    if (is_own_text || qy_table_column(table, name) >= 0 || qy_table_spills(table) ||
        qy_graph_knows(graph, QY_NAME_PROPERTY, name))
        return SLUICE_OK;
    return refuse_mistake(
        pf_arena_format(&graph->scratch, "the graph has no property `%.*s`", (int)name->length, name->text), err);
}
