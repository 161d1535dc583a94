/*
 * The elements of a pattern, the access paths that its conditions offer for each, and their selectivities (match.h).
 */
#include "platform/sabotage.h"
#include "platform/test_switch.h"
#include "query/graph/graph_statistics.h"
#include "query/plan/match.h"
#include "query/plan/match_points.h"

#include <math.h>

#define SUBQUERY_COST 8 /* at least, for each row */

void qy_match_needs(const matcher *m, slot_set *set, const qy_expr *e)
{
    if (e->kind == QY_X_VARIABLE)
        add_slot(m, set, e->slot);
    QY_EACH (arg, e->args)
        qy_match_needs(m, set, *arg);
}

static element *find_element(const matcher *m, uint32_t slot)
{
    QY_EACH (v, m->vertices)
        if (v->slot == slot)
            return v;
    QY_EACH (e, m->edges)
        if (e->self.slot == slot && !e->syntax->variable_length)
            return &e->self;
    return NULL;
}

/* ---- lookups ---- */

element *qy_match_subject(const matcher *m, const qy_expr *subject)
{
    if (subject->kind == QY_X_PROPERTY || qy_expr_calls(subject, "elementId"))
        subject = subject->args.items[0];
    return subject->kind == QY_X_VARIABLE && bit_of(m, subject->slot) ? find_element(m, subject->slot) : NULL;
}

static sluice_status add_lookup(matcher *m, lookup found)
{
    element *x = qy_match_subject(m, found.subject);
    if (!x || (found.value->flags & QY_HAS_RANDOM))
        return SLUICE_OK;
    qy_match_needs(m, &found.needs, found.value);
    return has_slot(m, &found.needs, x->slot) ? SLUICE_OK : QY_PUSH(m, &x->lookups, found);
}

/* `subject` is `x.key` or `elementId(x)`. */
static bool is_same_subject(const qy_expr *e, const qy_expr *subject)
{
    const bool is_same_access = subject->kind == QY_X_PROPERTY
                                    ? e->kind == QY_X_PROPERTY && qy_name_equal(&e->name, &subject->name)
                                    : qy_expr_calls(e, "elementId");
    return is_same_access && is_variable(e->args.items[0], subject->args.items[0]->slot);
}

/* The value that a conjunction requires of that subject, or NULL. */
static qy_expr *required_value(const qy_expr *e, const qy_expr *subject)
{
    for (size_t i = 0; i < e->args.count; i++) {
        const qy_expr *arg = e->args.items[i];
        qy_expr *value = e->kind == QY_X_AND ? required_value(arg, subject) : NULL;
        if (value)
            return value;
        if (e->kind == QY_X_BINARY && e->variant == QY_EQUAL && is_same_subject(arg, subject))
            return e->args.items[1 - i];
    }
    return NULL;
}

/* (n.a = 1 AND ...) OR (n.a = 2 AND ...) implies n.a IN [1, 2]. `part` is in the first alternative. */
static sluice_status add_implied_lookups(matcher *m, condition *c, qy_expr *part)
{
    const qy_expr *alternatives = c->expr;
    if (part->kind == QY_X_AND || (part->kind == QY_X_BINARY && part->variant == QY_EQUAL))
        for (size_t i = 0; i < part->args.count && i < QY_MAX_KEYS; i++)
            if (part->kind != QY_X_AND || part->args.items[i]->kind != QY_X_AND)
                PF_TRY(add_implied_lookups(m, c, part->args.items[i]));
    if (part->kind == QY_X_VARIABLE || !qy_match_subject(m, part))
        return SLUICE_OK;
    PF_TRY(qy_plan_tick(m->p));
    qy_expr *list;
    PF_TRY(qy_expr_new(m->arena, QY_X_LIST, NULL, NULL, &list, m->err));
    list->at = alternatives->at;
    list->end = alternatives->end;
    QY_EACH (alternative, alternatives->args) {
        qy_expr *value = required_value(*alternative, part);
        if (!value)
            return SLUICE_OK;
        list->flags |= value->flags;
        PF_TRY(QY_PUSH(m, &list->args, value));
    }
    return add_lookup(m, (lookup){.subject = part, .value = list, .in_list = true, .implied = true, .source = c});
}

static sluice_status study_condition(matcher *m, condition *c)
{
    const qy_expr *e = c->expr;
    qy_expr **args = e->args.items;
    c->share = e->kind != QY_X_BINARY ? 0.5 : e->variant == QY_EQUAL ? 0.1 : e->variant == QY_NOT_EQUAL ? 0.9 : 0.5;
    c->work = e->flags & QY_HAS_SUBQUERY ? SUBQUERY_COST : 0;
    qy_match_needs(m, &c->needs, e);
    for (uint32_t slot = m->first_slot; (e->flags & QY_HAS_RANDOM) && bit_of(m, slot); slot++)
        if (m->p->ast->variables.items[slot].kinds != QY_IS(QY_PATH))
            add_slot(m, &c->needs, slot); /* it is drawn for each complete match */
    element *x = e->kind == QY_X_HAS_LABELS && args[0]->kind == QY_X_VARIABLE ? qy_match_subject(m, args[0]) : NULL;
    if (x && !x->relationship && x->names.count + e->labels.count <= QY_MAX_NAMES) {
        c->planned = true;
        QY_EACH (label, e->labels)
            PF_TRY(qy_names_add(m->arena, &x->names, *label, m->err));
    } else if (e->kind == QY_X_OR) {
        return add_implied_lookups(m, c, args[0]);
    } else if (e->kind == QY_X_BINARY && (e->variant == QY_EQUAL || e->variant == QY_IN)) {
        PF_TRY(add_lookup(m, (lookup){args[0], args[1], e->variant == QY_IN, .source = c}));
        if (e->variant == QY_EQUAL)
            return add_lookup(m, (lookup){args[1], args[0], .source = c});
    }
    return SLUICE_OK;
}

static bool has_parameter(const qy_expr *e)
{
    QY_EACH (arg, e->args)
        if (has_parameter(*arg))
            return true;
    return e->kind == QY_X_PARAMETER;
}

static sluice_status price_lookup(matcher *m, const element *x, lookup *l)
{
    const qy_predicate test = {QY_PREDICATE_TEST, &l->subject->name, .op = QY_EQUAL};
    l->path.by = QY_BY_KEY;
    if (l->subject->kind == QY_X_PROPERTY &&
        (x->relationship || !qy_graph_is_indexed(m->p->graph, &x->names, &(qy_names){test.property, 1})))
        PF_TRY(qy_graph_access(m->p->graph, &(qy_selection){x->relationship, &x->names, .predicate = &test}, &l->path,
                               m->err));
    l->values = l->in_list ? qy_estimate_length(m->p, l->value) : 1;
    m->p->plan->has_guesses |=
        l->in_list && m->vertices.count > 1 && has_parameter(l->value) && !pf_test_without("list_length");
    l->rows = l->values * (l->path.by == QY_BY_KEY ? 1 : fmax(sqrt(x->count) / 4, 1.5));
    l->source->share = fmin(l->source->share, l->rows / x->count);
    l->source->measured |= l->path.by == QY_BY_KEY;
    return SLUICE_OK;
}

/* ---- terms ---- */

/* Appends `slot.key op value` to the arguments of `parent`, if the comparison can be written so. */
static sluice_status add_test(matcher *m, uint32_t slot, qy_expr *left, uint8_t op, qy_expr *right, qy_expr *parent)
{
    static const uint8_t mirrored[] = {QY_EQUAL, QY_NOT_EQUAL, QY_GREATER, QY_GREATER_EQUAL, QY_LESS, QY_LESS_EQUAL};
    for (int side = 0; side < (op <= QY_GREATER_EQUAL ? 2 : qy_narrows(op)); side++) {
        qy_expr *subject = side ? right : left, *value = side ? left : right, *test;
        if (subject->kind != QY_X_PROPERTY || !is_variable(subject->args.items[0], slot) || value->flags ||
            qy_expr_reads(value, slot, slot + 1))
            continue;
        PF_TRY(qy_expr_new(m->arena, QY_X_BINARY, subject, value, &test, m->err));
        test->variant = side && !PF_SABOTAGE(comparison_not_mirrored) ? mirrored[op] : op;
        return QY_PUSH(m, &parent->args, test);
    }
    return qy_match_distance_test(m, slot, left, op, right, parent);
}

/* Appends to the conjunction `all` what the condition implies for the properties of the slot. */
static sluice_status add_implied_tests(matcher *m, uint32_t slot, const qy_expr *e, qy_expr *all)
{
    qy_expr **args = e->args.items, *any, *alternative;
    if (e->kind == QY_X_BINARY)
        return add_test(m, slot, args[0], e->variant, args[1], all);
    for (size_t i = 1; e->kind == QY_X_CHAIN && i < e->args.count; i += 2)
        PF_TRY(add_test(m, slot, args[i - 1], (uint8_t)args[i]->value.integer, args[i + 1], all));
    for (size_t i = 0; e->kind == QY_X_AND && i < e->args.count; i++)
        PF_TRY(add_implied_tests(m, slot, args[i], all));
    if (e->kind != QY_X_OR)
        return qy_match_box_test(m, slot, e, all);
    PF_TRY(qy_expr_new(m->arena, QY_X_OR, NULL, NULL, &any, m->err));
    QY_EACH (arg, e->args) {
        PF_TRY(qy_expr_new(m->arena, QY_X_AND, NULL, NULL, &alternative, m->err));
        PF_TRY(add_implied_tests(m, slot, *arg, alternative));
        if (!alternative->args.count)
            return SLUICE_OK;
        PF_TRY(QY_PUSH(m, &any->args, alternative->args.count == 1 ? alternative->args.items[0] : alternative));
    }
    return QY_PUSH(m, &all->args, any);
}

static sluice_status add_terms(matcher *m, element *x, const condition *c)
{
    qy_expr all = {.kind = QY_X_AND};
    PF_TRY(add_implied_tests(m, x->slot, c->expr, &all));
    for (size_t i = 0; i < all.args.count && x->terms.count < MAX_TERMS; i++) {
        const uint32_t bit = bit_of(m, x->slot) - 1;
        term t = {all.args.items[i], .source = c};
        qy_match_needs(m, &t.needs, t.expr);
        t.needs.words[bit / 64] &= ~((uint64_t)1 << bit % 64);
        PF_TRY(qy_make_predicate(NULL, t.expr, m->arena, &t.predicate, m->err));
        PF_TRY(QY_PUSH(m, &x->terms, t));
    }
    return SLUICE_OK;
}

/* ---- semi-joins and paths ---- */

/* Of an EXISTS that is tested for one node. It stops at its first match, but the matches are not spread evenly. */
static double estimate_test(const matcher *inner)
{
    const double input = inner->p->rows;
    slot_set node = {0};
    bool searched = false;
    double matches = 0;
    add_slot(inner, &node, inner->joined->slot);
    inner->p->rows = 1;
    const move first = qy_match_next(inner, &node, &searched);
    const double cost = qy_match_cost(inner, node, first, searched, &matches);
    inner->p->rows = input;
    return cost / sqrt(fmax(matches, 1));
}

/* A longer pattern between two bound nodes is cheaper to test from both ends than to list from one. */
static bool is_short_pattern(const qy_clause *clause)
{
    size_t hops = 0;
    QY_EACH (pattern, clause->patterns)
        hops += pattern->elements.count / 2;
    return hops <= 2;
}

static sluice_status offer_semi_join(matcher *m, element *v, condition *c)
{
    qy_clause *const *clause = qy_match_joinable(m->p->ast, c->expr);
    slot_set own = {0}, none = {0};
    semi_join join = {.source = c};
    bool searched = false;
    add_slot(m, &own, v->slot);
    if (!clause || m->joined || v->relationship || pf_test_without("semi_join"))
        return SLUICE_OK;
    join.is_correlated = !includes(&own, &c->needs);
    const bool may_correlate = qy_match_is_searchable(m) && is_short_pattern(*clause);
    if (join.is_correlated && (!may_correlate || pf_test_without("correlated_joins")))
        return SLUICE_OK;
    PF_TRY(QY_NEW(m, join.inner));
    *join.inner = (matcher){m->p, m->arena, m->err, clause, .end = clause + 1, .joined = v};
    PF_TRY(qy_match_study(join.inner));
    const move first = qy_match_next(join.inner, &none, &searched);
    join.cost = qy_match_cost(join.inner, none, first, searched, &join.rows) / fmax(m->p->rows, 1);
    join.rows = fmax(join.rows / fmax(m->p->rows, 1), 1);
    c->share = fmin(c->share, join.rows / v->count);
    if (join.inner->has_met_degrees) /* a short statement is spared this estimate */
        c->work = fmax(c->work, estimate_test(join.inner));
    const bool is_better =
        join.is_correlated == v->join.is_correlated ? join.cost < v->join.cost : v->join.is_correlated;
    if (!v->join.inner || is_better)
        v->join = join;
    return SLUICE_OK;
}

path_test qy_match_path_test(const matcher *m, const slot_set *bound, const edge *e, const condition *c)
{
    const qy_expr *test = c->expr;
    slot_set needs = {0};
    if (!has_slot(m, &c->needs, e->self.slot) && !(e->pattern->symbol && has_slot(m, &c->needs, e->pattern->slot)))
        return NOT_ON_PATH;
    if (test->kind != QY_X_QUANTIFIER || (test->variant != QY_ALL_OF && test->variant != QY_NONE_OF) ||
        (test->flags & QY_HAS_RANDOM))
        return ON_WHOLE_PATH;
    qy_match_needs(m, &needs, test->args.items[2]);
    const qy_expr *list = test->args.items[1];
    const bool nodes = qy_expr_calls(list, "nodes");
    const bool of_path = (nodes || qy_expr_calls(list, "relationships")) && e->pattern->symbol &&
                         is_variable(list->args.items[0], e->pattern->slot);
    if (!includes(bound, &needs) || (!of_path && (needs_route(e) || !is_variable(list, e->self.slot))))
        return ON_WHOLE_PATH;
    return nodes ? ON_EACH_NODE : ON_EACH_RELATIONSHIP;
}

/* ---- elements ---- */

static double estimate_degree(const matcher *m, const edge *e, int side)
{
    const qy_element *syntax = e->syntax;
    if (qy_graph_has_many_types(m->p->graph) && m->p->clause->kind == QY_C_MERGE && m->edges.count == 1 &&
        !bit_of(m, e->ends[0]->slot) && !bit_of(m, e->ends[1]->slot))
        return 1; /* between two bound nodes there is no order to choose */
    const qy_names *near = e->ends[side]->likely;
    const qy_names *far = qy_graph_has_many_types(m->p->graph) ? e->ends[!side]->likely : &e->ends[!side]->names;
    double degree = qy_graph_estimate_degree(m->p->graph, near, &e->self.names, direction_from(syntax, side),
                                             syntax->variable_length ? NULL : far);
    double total = 0;
    for (uint64_t length = syntax->least; length <= syntax->most && length <= (uint64_t)syntax->least + PRICED_HOPS;
         length++)
        total += pow(degree, (double)length);
    return fmin(fmax(total, 0.01), QY_MAX_ESTIMATE);
}

/* Its own, or those of its earlier pattern, or those of a variable that it is compared with. May be NULL. */
static const qy_names *likely_labels(const matcher *m, const element *v)
{
    uint32_t slot = v->slot;
    QY_EACH (l, v->lookups) {
        const qy_expr *value = l->value->kind == QY_X_LIST ? l->value->args.items[0] : l->value;
        if (l->subject->kind == QY_X_VARIABLE && value->kind == QY_X_VARIABLE)
            slot = value->slot;
    }
    return v->names.count ? &v->names : m->p->ast->variables.items[slot].labels;
}

static sluice_status study_element(matcher *m, element *x)
{
    const bool narrows = !pf_test_without("scan_conditions");
    bool has_key = false;
    x->likely = x->chosen.count ? &x->chosen : x->relationship ? &x->names : likely_labels(m, x);
    x->count = fmax((double)qy_graph_most_elements(m->p->graph, x->relationship, x->likely), 2);
    x->correlation = 1;
    if (!bit_of(m, x->slot) || find_element(m, x->slot) != x)
        return SLUICE_OK;
    PF_TRY(qy_plan_tick(m->p));
    QY_EACH (l, x->lookups) {
        PF_TRY(price_lookup(m, x, l));
        has_key |= !x->relationship && l->path.by == QY_BY_KEY && includes(&(slot_set){0}, &l->needs);
    }
    if (has_key)
        return SLUICE_OK;
    QY_EACH (c, m->conditions) {
        if (c->planned || !has_slot(m, &c->needs, x->slot))
            continue;
        PF_TRY(narrows ? add_terms(m, x, c) : SLUICE_OK);
        PF_TRY(offer_semi_join(m, x, c));
    }
    const bool may_scan = x->lookups.count && m->p->rows <= 1 && m->p->clause->kind != QY_C_MERGE;
    if (m->vertices.count > 1 || may_scan || x->join.inner) /* else there is nothing to choose */
        PF_TRY(qy_match_sample(m, x));
    QY_EACH (l, x->lookups)
        if (l->source->measured && l->path.by != QY_BY_KEY && !l->implied && includes(&(slot_set){0}, &l->needs))
            l->rows = fmax(l->source->share * x->count, 1.5);
    return SLUICE_OK;
}

/* A relationship type can be in every shared edge type. Its statistics matter most if the match may start with it. */
static bool is_worth_studying(const matcher *m, const edge *e)
{
    bool is_tested = m->ordered == &e->self || (!e->ends[0]->names.count && !e->ends[1]->names.count);
    if (!qy_graph_has_many_types(m->p->graph) || e->syntax->variable_length || e->pattern->selector != QY_EVERY_PATH)
        return true;
    QY_EACH (c, m->conditions)
        is_tested |= has_slot(m, &c->needs, e->self.slot);
    return is_tested && bit_of(m, e->ends[0]->slot) && bit_of(m, e->ends[1]->slot);
}

/* The pattern, or the span of it that starts at the node with this index. */
static const qy_pattern *part_at(const matcher *m, const qy_pattern *pattern, size_t node)
{
    QY_EACH (span, m->spans)
        if ((*span)->elements.items == &pattern->elements.items[node])
            return *span;
    return pattern;
}

/* From one node of such a part to the next that the planner orders. */
static size_t stride(const qy_pattern *part)
{
    return part->quota ? part->elements.count - 1 : 2;
}

static sluice_status add_elements(matcher *m)
{
    if (m->joined) {
        PF_TRY(QY_PUSH(m, &m->vertices, (element){.slot = m->joined->slot}));
        QY_EACH (label, m->joined->names)
            PF_TRY(qy_names_add(m->arena, &m->vertices.items->names, *label, m->err));
    }
    QY_EACH (pattern, m->patterns)
        for (size_t i = 0; i < (*pattern)->elements.count; i += stride(part_at(m, *pattern, i)))
            if (!find_element(m, (*pattern)->elements.items[i].slot))
                PF_TRY(QY_PUSH(m, &m->vertices, (element){.slot = (*pattern)->elements.items[i].slot}));
    for (qy_clause *const *clause = m->clauses; clause < m->rest; clause++)
        QY_EACH (pattern, (*clause)->patterns)
            for (size_t i = 1; i < pattern->elements.count; i += stride(part_at(m, pattern, i - 1))) {
                const qy_pattern *part = part_at(m, pattern, i - 1);
                const qy_element *left = &pattern->elements.items[i - 1], *syntax = part->quota ? part->span : left + 1;
                const edge e = {
                    *clause, part, syntax,
                    .self = {syntax->slot, true, .names = syntax->names, .count = QY_MAX_ESTIMATE, .correlation = 1},
                    .ends = {find_element(m, left->slot), find_element(m, left[stride(part)].slot)}};
                PF_TRY(QY_PUSH(m, &m->edges, e));
            }
    return SLUICE_OK;
}

sluice_status qy_match_study(matcher *m)
{
    PF_TRY(qy_match_gather(m));
    PF_TRY(qy_match_find_spans(m));
    PF_TRY(add_elements(m));
    QY_EACH (c, m->conditions)
        PF_TRY(study_condition(m, c));
    QY_EACH (v, m->vertices)
        PF_TRY(qy_match_narrow_names(m, v));
    QY_EACH (e, m->edges)
        PF_TRY(e->syntax->variable_length ? SLUICE_OK : qy_match_narrow_names(m, &e->self));
    PF_TRY(qy_match_find_ordering(m));
    QY_EACH (v, m->vertices)
        PF_TRY(study_element(m, v));
    QY_EACH (e, m->edges) {
        PF_TRY(is_worth_studying(m, e) ? study_element(m, &e->self) : SLUICE_OK);
        for (int side = 0; side < 2; side++)
            e->degree[side] = estimate_degree(m, e, side);
    }
    return qy_match_study_degrees(m);
}
