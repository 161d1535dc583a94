/* See graph_points.h. */
#include "query/graph/graph_points.h"
#include "query/graph/graph_impl.h"
#include "query/value/point.h"
#include "store/read/point_search.h"
#include "store/schema/extra.h"
#include "store/schema/points.h"
#include "store/schema/rules.h"

bool qy_table_finds_points(const qy_table *table)
{
    return !st_type_spills(table->stored) || st_type_point_index(table->stored);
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

sluice_status qy_add_point_rows(qy_graph *graph, qy_table *table, const qy_predicate *predicate, st_row_places *rows,
                                sluice_error *err)
{
    st_box box;
    if (!st_type_point_index(table->stored))
        return SLUICE_OK;
    if (predicate->kind != QY_PREDICATE_TEST) {
        for (const qy_predicate *term = predicate->first; term; term = term->next)
            PF_TRY(qy_add_point_rows(graph, table, term, rows, err));
        return SLUICE_OK;
    }
    if (predicate->op != QY_WITHIN || !find_box(predicate->value, &box))
        return SLUICE_OK;
    return st_select_points(table->reader, (st_datum){predicate->property->text, predicate->property->length}, &box,
                            &(st_effort){.watch = graph->watch}, rows, err);
}
