/* See match_points.h. */
#include "query/plan/match_points.h"
#include "platform/test_switch.h"
#include "query/graph/graph_points.h"

static bool is_independent(const qy_expr *value, uint32_t slot)
{
    return !value->flags && !qy_expr_reads(value, slot, slot + 1);
}

static sluice_status add_region_test(matcher *m, uint32_t slot, qy_expr *subject, qy_expr *first, qy_expr *second,
                                     qy_expr *parent)
{
    qy_expr *region, *test;
    if (subject->kind != QY_X_PROPERTY || !is_variable(subject->args.items[0], slot) || !is_independent(first, slot) ||
        !is_independent(second, slot) || pf_test_without("point_index"))
        return SLUICE_OK;
    PF_TRY(qy_expr_new(m->arena, QY_X_LIST, first, second, &region, m->err));
    PF_TRY(qy_expr_new(m->arena, QY_X_BINARY, subject, region, &test, m->err));
    test->variant = QY_WITHIN;
    return QY_PUSH(m, &parent->args, test);
}

static sluice_status add_circle_test(matcher *m, uint32_t slot, const qy_expr *distance, qy_expr *radius,
                                     qy_expr *parent)
{
    if (!qy_expr_calls(distance, "point.distance"))
        return SLUICE_OK;
    qy_expr **points = distance->args.items;
    PF_TRY(add_region_test(m, slot, points[0], points[1], radius, parent));
    return add_region_test(m, slot, points[1], points[0], radius, parent);
}

sluice_status qy_match_distance_test(matcher *m, uint32_t slot, qy_expr *left, uint8_t op, qy_expr *right,
                                     qy_expr *parent)
{
    if (op == QY_LESS || op == QY_LESS_EQUAL || op == QY_EQUAL)
        PF_TRY(add_circle_test(m, slot, left, right, parent));
    if (op == QY_GREATER || op == QY_GREATER_EQUAL || op == QY_EQUAL)
        PF_TRY(add_circle_test(m, slot, right, left, parent));
    return SLUICE_OK;
}

sluice_status qy_match_box_test(matcher *m, uint32_t slot, const qy_expr *e, qy_expr *parent)
{
    qy_expr **args = e->args.items;
    return qy_expr_calls(e, "point.withinBBox") ? add_region_test(m, slot, args[0], args[1], args[2], parent)
                                                : SLUICE_OK;
}

qy_expr *qy_match_early_comparand(const matcher *m, qy_clause *const *clause, qy_expr *e)
{
    qy_expr *named = e;
    for (qy_clause *const *each = clause; each >= m->rest; each--)
        QY_EACH (key, (*each)->keys)
            if (is_variable(named, key->slot))
                named = key->expr;
    const bool is_early_distance = qy_expr_calls(named, "point.distance") && !named->flags &&
                                   !qy_expr_reads(named, m->end_slot, UINT32_MAX) &&
                                   !qy_match_is_unbounded(m->p->ast, named) && !pf_test_without("point_index");
    return is_early_distance ? named : qy_match_early_operand(m, clause, e);
}
