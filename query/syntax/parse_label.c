/*
 * Label expressions, on nodes and on relationships. In a pattern, those that only list labels or types become the
 * element's names, which the planner can use and CREATE can write. Any other becomes its condition.
 */
#include "query/syntax/parser.h"

static sluice_status parse_union(qy_parser *p, const qy_expr *subject, bool types, qy_expr **ret);

/* $(names), $all(names) or $any(names). */
static sluice_status parse_computed(qy_parser *p, bool types, uint8_t *ret_variant, qy_expr **ret)
{
    const uint32_t at = p->token->at;
    p->token++;
    *ret_variant = qy_accept_words(p, "ANY") ? QY_ANY_OF : QY_ALL_OF;
    if (*ret_variant == QY_ALL_OF)
        qy_accept_words(p, "ALL");
    if (!qy_accept(p, '('))
        return QY_HINT(p, QY_REFUSE(p, at, types ? "a parameter as a relationship type" : "a parameter as a label"),
                       "put it in $( ), as in :$($name)");
    PF_TRY(qy_parse_expression(p, ret));
    return qy_expect(p, ')');
}

static sluice_status parse_test(qy_parser *p, const qy_expr *subject, bool types, qy_expr **ret)
{
    qy_expr *copy, *computed = NULL;
    qy_name name = {0};
    uint8_t variant = QY_ANY_OF;
    if (p->token->kind == '$')
        PF_TRY(parse_computed(p, types, &variant, &computed));
    else if (!qy_accept(p, '%'))
        PF_TRY(qy_parse_name(p, types ? "a relationship type" : "a label", &name));
    PF_TRY(QY_NEW(p, copy));
    *copy = *subject;
    PF_TRY(qy_expr_new(p->arena, name.text ? QY_X_HAS_LABELS : QY_X_HAS_COMPUTED, copy, computed, ret, p->err));
    (*ret)->variant = name.text ? 0 : variant;
    return name.text ? qy_names_add(p->arena, &(*ret)->labels, name, p->err) : SLUICE_OK;
}

static sluice_status parse_label(qy_parser *p, const qy_expr *subject, bool types, qy_expr **ret)
{
    PF_TRY(qy_descend(p));
    if (qy_accept(p, '!')) {
        PF_TRY(parse_label(p, subject, types, ret));
        PF_TRY(qy_expr_new(p->arena, QY_X_NOT, *ret, NULL, ret, p->err));
    } else if (qy_accept(p, '(')) {
        PF_TRY(parse_union(p, subject, types, ret));
        PF_TRY(qy_expect(p, ')'));
    } else {
        PF_TRY(parse_test(p, subject, types, ret));
    }
    (*ret)->end = p->token[-1].end;
    p->depth--;
    return SLUICE_OK;
}

/* The copies of `subject` share its arguments, so only a variable may be tested twice. */
static sluice_status join(qy_parser *p, uint8_t kind, const qy_expr *subject, qy_expr **left, qy_expr *right)
{
    if (kind == QY_X_AND && (*left)->kind == QY_X_HAS_LABELS && right->kind == QY_X_HAS_LABELS) {
        QY_EACH (label, right->labels)
            PF_TRY(qy_names_add(p->arena, &(*left)->labels, *label, p->err));
    } else if (subject->kind != QY_X_VARIABLE) {
        return QY_REFUSE(p, subject->at, "a label expression on anything but a variable");
    } else if ((*left)->args.count == QY_MAX_NESTING) {
        return pf_fail(p->err, SLUICE_RESOURCE_LIMIT, "a label expression has more than %d operands", QY_MAX_NESTING);
    } else {
        PF_TRY((*left)->kind == kind ? QY_PUSH(p, &(*left)->args, right)
                                     : qy_expr_new(p->arena, kind, *left, right, left, p->err));
    }
    (*left)->flags |= right->flags;
    (*left)->end = right->end;
    return SLUICE_OK;
}

static sluice_status parse_intersection(qy_parser *p, const qy_expr *subject, bool types, qy_expr **ret)
{
    PF_TRY(parse_label(p, subject, types, ret));
    while ((!types && qy_accept(p, ':')) || qy_accept(p, '&')) {
        qy_expr *right;
        PF_TRY(parse_label(p, subject, types, &right));
        PF_TRY(join(p, QY_X_AND, subject, ret, right));
    }
    return SLUICE_OK;
}

static sluice_status parse_union(qy_parser *p, const qy_expr *subject, bool types, qy_expr **ret)
{
    PF_TRY(parse_intersection(p, subject, types, ret));
    while (p->token != p->bar && qy_accept(p, '|')) {
        qy_expr *right;
        if (types)
            qy_accept(p, ':');
        PF_TRY(parse_intersection(p, subject, types, &right));
        PF_TRY(join(p, QY_X_OR, subject, ret, right));
    }
    return SLUICE_OK;
}

sluice_status qy_parse_labels(qy_parser *p, qy_expr *subject, qy_expr **ret)
{
    p->token++; /* the colon, or IS */
    return parse_union(p, subject, false, ret);
}

static bool only_lists(const qy_exprs *tests, bool types)
{
    QY_EACH (each, *tests) {
        const qy_expr *e = *each;
        const bool computed = e->kind == QY_X_HAS_COMPUTED && e->variant == QY_ALL_OF;
        if ((!computed && e->kind != QY_X_HAS_LABELS) || (types && (computed ? tests->count : e->labels.count) > 1))
            return false;
    }
    return true;
}

sluice_status qy_parse_element_labels(qy_parser *p, bool types, qy_element *element)
{
    qy_expr *self, *test;
    if (p->token->kind != ':' && !qy_is_words(p, p->token, "IS"))
        return SLUICE_OK;
    PF_TRY(qy_variable_expr(p, 0, &self));
    p->token++;
    PF_TRY(parse_union(p, self, types, &test));
    const qy_exprs tests = test->kind == (types ? QY_X_OR : QY_X_AND) ? test->args : (qy_exprs){&test, 1, 1};
    if (!only_lists(&tests, types)) {
        element->condition = test;
        return SLUICE_OK;
    }
    QY_EACH (each, tests) {
        if ((*each)->kind == QY_X_HAS_COMPUTED)
            PF_TRY(QY_PUSH(p, &element->computed, (*each)->args.items[1]));
        else
            QY_EACH (name, (*each)->labels)
                PF_TRY(qy_names_add(p->arena, &element->names, *name, p->err));
    }
    return SLUICE_OK;
}

sluice_status qy_parse_changed_labels(qy_parser *p, qy_update *update)
{
    qy_element node = {0};
    PF_TRY(qy_parse_element_labels(p, false, &node));
    if (node.condition)
        return QY_INVALID(p, node.condition->at, "UnexpectedSyntax", "expected labels such as :A:B or :$(names)");
    update->names = node.names;
    update->computed = node.computed;
    return SLUICE_OK;
}
