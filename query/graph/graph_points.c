/* See graph_points.h. */
#include "query/graph/graph_points.h"
#include "platform/test_switch.h"
#include "query/graph/graph_impl.h"
#include "query/value/point.h"
#include "store/read/point_search.h"
#include "store/schema/extra.h"
#include "store/schema/points.h"
#include "store/schema/rules.h"

#define WANTED_MAX 16 /* points of IN; each may list all rows of a fragment that has no index file */

/* The values of which the property must equal one. */
static const qy_value *list_wanted(const qy_predicate *test, size_t *ret_count)
{
    const bool is_listed = test->op == QY_IN && test->value.kind == QY_LIST;
    *ret_count = is_listed ? test->value.length : test->op == QY_EQUAL;
    return is_listed ? test->value.items : &test->value;
}

bool qy_test_is_spatial(const qy_table *table, const qy_predicate *test)
{
    size_t count;
    if (test->op == QY_WITHIN)
        return true;
    const qy_value *wanted = list_wanted(test, &count);
    for (size_t i = 0; i < count; i++)
        if (wanted[i].kind != QY_POINT)
            return false;
    return count > 0 && count <= WANTED_MAX && st_type_point_index(table->stored) && !pf_test_without("point_index");
}

bool qy_table_finds_points(const qy_table *table)
{
    return !table->stored || !st_type_spills(table->stored) || st_type_point_index(table->stored);
}

/* Rules share the type's index, which has the name of the first. */
static const char *find_rule_name(const st_schema *schema, const qy_table *table, const qy_name *property)
{
    for (uint32_t i = 0; i < schema->rule_count; i++) {
        const st_rule *rule = &schema->rules[i];
        if (rule->kind == ST_RULE_POINT && qy_name_is(property, qy_cstring(rule->properties[0])) &&
            st_rule_extent(rule, table->type) != ST_NO_ROWS)
            return rule->name;
    }
    return st_type_point_index(table->stored)->name;
}

const char *qy_point_index_name(const qy_graph *graph, const qy_table *table, const qy_predicate *predicate)
{
    const char *name = NULL;
    if (!st_type_point_index(table->stored))
        return NULL;
    if (predicate->kind == QY_PREDICATE_TEST)
        return predicate->op == QY_WITHIN ? find_rule_name(graph->schema, table, predicate->property) : NULL;
    for (const qy_predicate *term = predicate->first; term && !name; term = term->next)
        name = qy_point_index_name(graph, table, term);
    return name;
}

/* False if no point can pass the test. */
static bool find_box(qy_value region, st_box *ret_box)
{
    PF_ASSERT(region.kind == QY_LIST && region.length == 2);
    const qy_value first = region.items[0], second = region.items[1];
    if (first.kind != QY_POINT)
        return false;
    if (second.kind == QY_POINT && qy_point_of(second)->crs == qy_point_of(first)->crs)
        *ret_box = (st_box){*qy_point_of(first), *qy_point_of(second)};
    else if (qy_has_kind(second, QY_NUMBERS) && qy_real(second) >= 0)
        *ret_box = st_box_around(qy_point_of(first), qy_real(second));
    else
        return false;
    return true;
}

static sluice_status add_test_rows(qy_graph *graph, qy_table *table, const qy_predicate *test, st_row_places *rows,
                                   sluice_error *err)
{
    const st_datum property = {test->property->text, test->property->length};
    st_effort effort = {.watch = graph->watch};
    st_box box;
    size_t count;
    PF_TRY(qy_table_open(graph, table, err));
    if (test->op == QY_WITHIN && find_box(test->value, &box))
        return st_select_points(table->reader, property, &box, &effort, rows, err);
    const qy_value *wanted = list_wanted(test, &count);
    for (size_t i = 0; i < count; i++) {
        box = (st_box){*qy_point_of(wanted[i]), *qy_point_of(wanted[i])};
        PF_TRY(st_select_points(table->reader, property, &box, &effort, rows, err));
    }
    return SLUICE_OK;
}

sluice_status qy_add_point_rows(qy_graph *graph, qy_table *table, const qy_predicate *predicate, st_row_places *rows,
                                sluice_error *err)
{
    if (!st_type_point_index(table->stored))
        return SLUICE_OK;
    if (predicate->kind != QY_PREDICATE_TEST) {
        for (const qy_predicate *term = predicate->first; term; term = term->next)
            PF_TRY(qy_add_point_rows(graph, table, term, rows, err));
        return SLUICE_OK;
    }
    return qy_test_is_spatial(table, predicate) ? add_test_rows(graph, table, predicate, rows, err) : SLUICE_OK;
}
