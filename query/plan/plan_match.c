/*
 * The order in which a pattern is matched.
 *
 * A move binds more of the pattern: it either anchors a node, by a seek or a scan, or expands a relationship from a
 * bound node, or finds a relationship with both its nodes in a sorted index. From a given first move, the next is always the one that leaves the fewest rows. Each possible first move
 * is tried, and the cheapest sequence wins. A condition is tested as soon as its variables are bound.
 */
#include "query/plan/plan.h"

#include <math.h>

#define MAX_KEYS       8  /* of one seek */
#define MAX_SEARCHED   32 /* elements, or eight conditions for each; in a larger pattern, the first move is greedy too */
#define UNKNOWN_LENGTH 10 /* of a list */
#define MAX_ESTIMATE   1e30

/* Slots of the pattern, counted from its first. */
typedef struct slot_set {
    uint64_t words[QY_MAX_PATTERN / 64];
} slot_set;

typedef struct condition {
    qy_expr *expr;
    slot_set needs;
    bool planned;
} condition;

/* A condition of the form `subject = value` or `subject IN value`, where the subject is n, n.key or elementId(n). */
typedef struct lookup {
    qy_expr *subject, *value;
    bool in_list;
    slot_set needs;
    condition *source; /* NULL if the condition only implies it */
} lookup;

typedef struct vertex {
    uint32_t slot;
    qy_names labels;
    const qy_names *likely; /* the labels to assume in estimates */
    double count;           /* of nodes with those */
    PF_ARRAY(lookup) lookups;
    uint32_t bound_by; /* 1 + the id of its operator; 0 for an earlier clause */
} vertex;

typedef struct edge {
    const qy_pattern *pattern;
    const qy_element *element;
    vertex *ends[2];
    double degree[2]; /* rows for each node at that end */
} edge;

typedef struct matcher {
    qy_planner *p;
    pf_arena *arena;
    sluice_error *err;
    const qy_clause *clause;
    PF_ARRAY(vertex) vertices;
    PF_ARRAY(edge) edges;
    PF_ARRAY(condition) conditions;
    qy_exprs comparisons; /* that the conditions require, with the parts of chains such as 1 < n.a < 5 */
} matcher;

typedef struct move {
    vertex *to; /* NULL: there is no such move */
    const edge *edge;
    int side; /* of the edge, at which it starts */
    const lookup *lookups[MAX_KEYS];
    size_t lookup_count;
    qy_range range;
    double found, kept; /* rows for each input row, before and after the conditions */
    double setup;       /* work that is done only once */
} move;

static bool in_pattern(const matcher *m, uint32_t slot)
{
    return slot >= m->clause->first_slot && slot < m->clause->pattern_end;
}

static void add_slot(const matcher *m, slot_set *set, uint32_t slot)
{
    uint32_t i = slot - m->clause->first_slot;
    if (in_pattern(m, slot))
        set->words[i / 64] |= (uint64_t)1 << i % 64;
}

/* The variables of earlier clauses are in every set. */
static bool has_slot(const matcher *m, const slot_set *set, uint32_t slot)
{
    uint32_t i = slot - m->clause->first_slot;
    return !in_pattern(m, slot) || (set->words[i / 64] >> i % 64 & 1);
}

static bool includes(const slot_set *set, const slot_set *part)
{
    for (size_t i = 0; i < QY_MAX_PATTERN / 64; i++)
        if (part->words[i] & ~set->words[i])
            return false;
    return true;
}

static void add_needs(const matcher *m, slot_set *set, const qy_expr *e)
{
    if (e->kind == QY_X_VARIABLE)
        add_slot(m, set, e->slot);
    QY_EACH (arg, e->args)
        add_needs(m, set, *arg);
}

static vertex *find_vertex(const matcher *m, uint32_t slot)
{
    QY_EACH (v, m->vertices)
        if (v->slot == slot)
            return v;
    return NULL;
}

/* ---- what the conditions offer ---- */

/* The new node that a lookup with this subject finds, or NULL. */
static vertex *subject_vertex(const matcher *m, const qy_expr *subject)
{
    if (subject->kind == QY_X_PROPERTY || qy_expr_calls(subject, "elementId"))
        subject = subject->args.items[0];
    return subject->kind == QY_X_VARIABLE && in_pattern(m, subject->slot) ? find_vertex(m, subject->slot) : NULL;
}

static sluice_status add_lookup(matcher *m, lookup found)
{
    vertex *v = subject_vertex(m, found.subject);
    if (!v || (found.value->flags & QY_HAS_RANDOM))
        return SLUICE_OK;
    add_needs(m, &found.needs, found.value);
    return has_slot(m, &found.needs, v->slot) ? SLUICE_OK : QY_PUSH(m, &v->lookups, found);
}

/* The value that a conjunction requires of the property of a variable, or NULL. */
static qy_expr *required_value(const qy_expr *e, const qy_expr *property)
{
    for (size_t i = 0; i < e->args.count; i++) {
        const qy_expr *arg = e->args.items[i];
        qy_expr *value = e->kind == QY_X_AND ? required_value(arg, property) : NULL;
        if (value)
            return value;
        if (e->kind == QY_X_BINARY && e->variant == QY_EQUAL && arg->kind == QY_X_PROPERTY &&
            arg->args.items[0]->kind == QY_X_VARIABLE && arg->args.items[0]->slot == property->args.items[0]->slot &&
            qy_name_equal(&arg->name, &property->name))
            return e->args.items[1 - i];
    }
    return NULL;
}

/* (n.a = 1 AND ...) OR (n.a = 2 AND ...) implies n.a IN [1, 2]. `part` is in the first alternative. */
static sluice_status add_implied_lookups(matcher *m, const qy_expr *alternatives, qy_expr *part)
{
    if (part->kind == QY_X_AND || (part->kind == QY_X_BINARY && part->variant == QY_EQUAL))
        for (size_t i = 0; i < part->args.count && i < MAX_KEYS; i++)
            if (part->kind != QY_X_AND || part->args.items[i]->kind != QY_X_AND)
                PF_TRY(add_implied_lookups(m, alternatives, part->args.items[i]));
    if (part->kind != QY_X_PROPERTY || !subject_vertex(m, part))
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
    return add_lookup(m, (lookup){.subject = part, .value = list, .in_list = true});
}

static sluice_status note_comparisons(matcher *m, qy_expr *e)
{
    for (size_t i = 1; e->kind == QY_X_CHAIN && !e->flags && i < e->args.count; i += 2) {
        qy_expr *part;
        PF_TRY(qy_expr_new(m->arena, QY_X_BINARY, e->args.items[i - 1], e->args.items[i + 1], &part, m->err));
        part->variant = (uint8_t)e->args.items[i]->value.integer;
        PF_TRY(QY_PUSH(m, &m->comparisons, part));
    }
    return e->kind == QY_X_BINARY && !e->flags ? QY_PUSH(m, &m->comparisons, e) : SLUICE_OK;
}

static sluice_status study_condition(matcher *m, condition *c)
{
    const qy_expr *e = c->expr;
    qy_expr **args = e->args.items;
    add_needs(m, &c->needs, e);
    PF_TRY(note_comparisons(m, c->expr));
    for (uint32_t slot = m->clause->first_slot; (e->flags & QY_HAS_RANDOM) && in_pattern(m, slot); slot++)
        if (m->p->ast->variables.items[slot].kinds != QY_IS(QY_PATH))
            add_slot(m, &c->needs, slot); /* it is drawn for each complete match */
    if (e->kind == QY_X_HAS_LABELS && args[0]->kind == QY_X_VARIABLE && subject_vertex(m, args[0])) {
        c->planned = true;
        QY_EACH (label, e->labels)
            PF_TRY(qy_names_add(m->arena, &subject_vertex(m, args[0])->labels, *label, m->err));
    } else if (e->kind == QY_X_OR) {
        return add_implied_lookups(m, e, args[0]);
    } else if (e->kind == QY_X_BINARY && (e->variant == QY_EQUAL || e->variant == QY_IN)) {
        PF_TRY(add_lookup(m, (lookup){args[0], args[1], e->variant == QY_IN, .source = c}));
        if (e->variant == QY_EQUAL)
            return add_lookup(m, (lookup){args[1], args[0], .source = c});
    }
    return SLUICE_OK;
}

/* ---- estimates ---- */

static st_direction direction_from(const edge *e, int side)
{
    st_direction direction = e->element->direction;
    return side == 0 || direction == ST_BOTH ? direction : direction == ST_OUT ? ST_IN : ST_OUT;
}

static double estimate_degree(const matcher *m, const edge *e, int side)
{
    const qy_element *element = e->element;
    const qy_names *near = e->ends[side]->likely, *far = &e->ends[!side]->labels;
    double degree = qy_graph_estimate_degree(m->p->graph, near, &element->names, direction_from(e, side),
                                             element->variable_length ? NULL : far);
    double total = 0;
    for (uint64_t length = element->least; length <= element->most && length <= (uint64_t)element->least + 4; length++)
        total += pow(degree, (double)length);
    return fmin(fmax(total, 0.01), MAX_ESTIMATE);
}

/* Its own, or those of its earlier pattern, or those of a variable that it is compared with. May be NULL. */
static const qy_names *likely_labels(const matcher *m, const vertex *v)
{
    uint32_t slot = v->slot;
    QY_EACH (l, v->lookups) {
        const qy_expr *value = l->value->kind == QY_X_LIST ? l->value->args.items[0] : l->value;
        if (l->subject->kind == QY_X_VARIABLE && value->kind == QY_X_VARIABLE)
            slot = value->slot;
    }
    return v->labels.count ? &v->labels : m->p->ast->variables.items[slot].labels;
}

static sluice_status study(matcher *m)
{
    const qy_clause *clause = m->clause;
    QY_EACH (pattern, clause->patterns)
        for (size_t i = 0; i < pattern->elements.count; i += 2)
            if (!find_vertex(m, pattern->elements.items[i].slot))
                PF_TRY(QY_PUSH(m, &m->vertices, (vertex){.slot = pattern->elements.items[i].slot}));
    QY_EACH (e, clause->conditions)
        PF_TRY(QY_PUSH(m, &m->conditions, (condition){.expr = *e}));
    QY_EACH (c, m->conditions)
        PF_TRY(study_condition(m, c));
    QY_EACH (v, m->vertices) {
        v->likely = likely_labels(m, v);
        v->count = fmax(qy_graph_estimate_nodes(m->p->graph, v->likely), 2);
    }
    QY_EACH (pattern, clause->patterns)
        for (size_t i = 1; i < pattern->elements.count; i += 2) {
            const qy_element *element = &pattern->elements.items[i];
            edge e = {pattern, element, .ends = {find_vertex(m, element[-1].slot), find_vertex(m, element[1].slot)}};
            for (int side = 0; side < 2; side++)
                e.degree[side] = estimate_degree(m, &e, side);
            PF_TRY(QY_PUSH(m, &m->edges, e));
        }
    return SLUICE_OK;
}

static slot_set after_move(const matcher *m, slot_set bound, const move *step)
{
    add_slot(m, &bound, step->to->slot);
    if (step->edge) {
        add_slot(m, &bound, step->edge->element->slot);
        add_slot(m, &bound, step->edge->ends[step->side]->slot);
    }
    return bound;
}

static void estimate_kept(const matcher *m, const slot_set *bound, move *step)
{
    slot_set after = after_move(m, *bound, step);
    step->kept = step->found;
    QY_EACH (c, m->conditions) {
        bool applies = !c->planned && includes(&after, &c->needs) && !includes(bound, &c->needs);
        for (size_t i = 0; i < step->lookup_count; i++)
            applies = applies && step->lookups[i]->source != c;
        if (applies)
            step->kept *= c->expr->kind == QY_X_BINARY && c->expr->variant == QY_EQUAL ? 0.1 : 0.5;
    }
}

static double value_count(const lookup *l)
{
    const qy_expr *list = l->value;
    if (!l->in_list)
        return 1;
    if (list->kind == QY_X_LITERAL && list->value.kind == QY_LIST)
        return list->value.length;
    return list->kind == QY_X_LIST ? (double)list->args.count : UNKNOWN_LENGTH;
}

static bool is_indexed(const matcher *m, const move *seek)
{
    qy_name keys[MAX_KEYS];
    for (size_t i = 0; i < seek->lookup_count; i++)
        keys[i] = seek->lookups[i]->subject->name;
    return qy_graph_is_indexed(m->p->graph, &seek->to->labels, &(qy_names){keys, seek->lookup_count});
}

/* ---- sorted indexes ---- */

static const char *index_name(const matcher *m, bool relationships, const qy_names *names, qy_name key)
{
    return qy_graph_index_name(m->p->graph, &(qy_seek){relationships, names, &key, .count = 0});
}

/* Of the first property of a seek that has one. */
static const char *seek_index_name(const matcher *m, const move *seek)
{
    const char *name = NULL;
    for (size_t i = 0; i < seek->lookup_count && !name; i++)
        if (seek->lookups[i]->subject->kind == QY_X_PROPERTY)
            name = index_name(m, false, &seek->to->labels, seek->lookups[i]->subject->name);
    return name;
}

/* If the condition compares a property of the slot with a value that is known, its name; else NULL. */
static const qy_name *limited_key(const matcher *m, const slot_set *bound, uint32_t slot, const qy_expr *e,
                                  qy_limit *limit)
{
    static const qy_operator mirrored[] = {QY_EQUAL,         QY_NOT_EQUAL, QY_GREATER,
                                           QY_GREATER_EQUAL, QY_LESS,      QY_LESS_EQUAL};
    const bool compares = e->variant <= QY_GREATER_EQUAL && e->variant != QY_NOT_EQUAL;
    if ((!compares && e->variant != QY_IN && e->variant != QY_STARTS_WITH) || qy_plan_tick(m->p) != SLUICE_OK)
        return NULL;
    for (int side = 0; side < (compares ? 2 : 1); side++) {
        const qy_expr *subject = e->args.items[side];
        slot_set needs = {0};
        *limit = (qy_limit){side ? mirrored[e->variant] : e->variant, e->args.items[!side]};
        add_needs(m, &needs, limit->value);
        if (subject->kind == QY_X_PROPERTY && subject->args.items[0]->kind == QY_X_VARIABLE &&
            subject->args.items[0]->slot == slot && includes(bound, &needs))
            return &subject->name;
    }
    return NULL;
}

/* 1 for a lower bound, -1 for an upper bound, 0 for any other limit. */
static int side_of(qy_limit limit)
{
    return limit.op == QY_EQUAL || limit.op > QY_GREATER_EQUAL ? 0 : limit.op >= QY_GREATER ? 1 : -1;
}

/* Sets *best to the narrowest range on an indexed property of the slot. Returns the share of the rows that it finds. */
static double choose_range(const matcher *m, const slot_set *bound, uint32_t slot, bool relationships,
                           const qy_names *names, qy_range *best)
{
    double least = 1;
    QY_EACH (e, m->comparisons) {
        if (qy_plan_tick(m->p) != SLUICE_OK)
            break;
        qy_range range = {.count = 1};
        const qy_name *key = limited_key(m, bound, slot, *e, &range.limits[0]);
        if (!key || !(range.index = index_name(m, relationships, names, *key)))
            continue;
        range.key = *key;
        const int side = side_of(range.limits[0]);
        for (qy_expr **other = e + 1; side && range.count == 1 && other < m->comparisons.items + m->comparisons.count;
             other++) {
            const qy_name *other_key = limited_key(m, bound, slot, *other, &range.limits[1]);
            range.count += other_key && qy_name_equal(key, other_key) && side_of(range.limits[1]) == -side;
        }
        const double share = range.limits[0].op == QY_EQUAL ? 0.001 : !side ? 0.01 : range.count == 2 ? 0.05 : 0.5;
        *best = share < least ? range : *best;
        least = fmin(share, least);
    }
    return least;
}

/* ---- moves ---- */

static void offer_seek(const matcher *m, move seek, move *best)
{
    const lookup *last = seek.lookups[seek.lookup_count - 1];
    bool unique = last->subject->kind != QY_X_PROPERTY || is_indexed(m, &seek);
    seek.found = value_count(last) * (unique ? 1 : fmax(sqrt(seek.to->count) / 4, 1.5));
    seek.range.index = unique ? NULL : seek_index_name(m, &seek);
    seek.setup = unique || seek.range.index ? 0 : seek.to->count;
    if (!best->lookup_count || seek.found + seek.setup < best->found + best->setup)
        *best = seek;
}

/* A seek uses all equalities on properties and at most one list, which comes last; or else one other lookup. */
static move anchor(const matcher *m, const slot_set *bound, vertex *v)
{
    move best = {.to = v, .found = v->count}, equalities = {.to = v};
    QY_EACH (l, v->lookups) {
        bool usable = l->subject->kind == QY_X_PROPERTY && !l->in_list && includes(bound, &l->needs);
        for (size_t i = 0; i < equalities.lookup_count; i++)
            usable = usable && !qy_name_equal(&equalities.lookups[i]->subject->name, &l->subject->name);
        if (usable && equalities.lookup_count < MAX_KEYS - 1)
            equalities.lookups[equalities.lookup_count++] = l;
    }
    if (equalities.lookup_count)
        offer_seek(m, equalities, &best);
    QY_EACH (l, v->lookups) {
        bool property = l->subject->kind == QY_X_PROPERTY;
        move seek = property ? equalities : (move){.to = v};
        seek.lookups[seek.lookup_count++] = l;
        if ((l->in_list || !property) && includes(bound, &l->needs))
            offer_seek(m, seek, &best);
    }
    move ranged = {.to = v};
    ranged.found = v->count * choose_range(m, bound, v->slot, false, &v->labels, &ranged.range);
    if (ranged.range.index && (!best.lookup_count || (best.setup > 0 && m->p->rows <= 1)))
        best = ranged;
    estimate_kept(m, bound, &best);
    return best;
}

static move anchor_edge(const matcher *m, const slot_set *bound, const edge *e)
{
    move step = {.to = e->ends[1], .edge = e};
    if (has_slot(m, bound, e->ends[0]->slot) || has_slot(m, bound, e->ends[1]->slot) || e->ends[0] == e->ends[1] ||
        e->element->variable_length || e->pattern->selector != QY_EVERY_PATH)
        return (move){0};
    step.found = e->ends[0]->count * e->degree[0] *
                 choose_range(m, bound, e->element->slot, true, &e->element->names, &step.range);
    estimate_kept(m, bound, &step);
    return step.range.index ? step : (move){0};
}

static move expansion(const matcher *m, const slot_set *bound, const edge *e, int side)
{
    if (has_slot(m, bound, e->element->slot) || !has_slot(m, bound, e->ends[side]->slot) ||
        e->pattern->selector != QY_EVERY_PATH)
        return (move){0};
    move step = {.to = e->ends[!side], .edge = e, .side = side, .found = e->degree[side]};
    estimate_kept(m, bound, &step);
    if (has_slot(m, bound, step.to->slot))
        step.kept = fmin(step.kept / step.to->count, 0.9);
    return step;
}

static void prefer(move *best, move other)
{
    if (other.to && (!best->to || other.kept < best->kept || (other.kept == best->kept && other.found < best->found)))
        *best = other;
}

/* Shortest paths come last, when both of their ends and all that their conditions read are bound. */
static move next_move(const matcher *m, const slot_set *bound)
{
    move best = {0};
    QY_EACH (e, m->edges)
        for (int side = 0; side < 2; side++)
            prefer(&best, expansion(m, bound, e, side));
    bool connected = best.to != NULL;
    QY_EACH (v, m->vertices) {
        if (has_slot(m, bound, v->slot) || (connected && !v->lookups.count))
            continue;
        move other = anchor(m, bound, v);
        if (!connected || (other.lookup_count && other.found <= 1))
            prefer(&best, other);
    }
    QY_EACH (e, m->edges)
        if (!connected)
            prefer(&best, anchor_edge(m, bound, e));
    QY_EACH (e, m->edges)
        if (!best.to && !has_slot(m, bound, e->element->slot))
            best = (move){.to = e->ends[1], .edge = e, .found = 1, .kept = 1};
    return best;
}

static void try_first(const matcher *m, move first, move *best, double *least)
{
    slot_set bound = {0};
    double rows = fmax(m->p->rows, 1), cost = 0;
    for (move step = first; step.to; step = next_move(m, &bound)) {
        cost += step.setup + rows * (2 + step.found);
        rows = fmin(rows * step.kept, MAX_ESTIMATE);
        bound = after_move(m, bound, &step);
    }
    if (first.to && (!best->to || cost < *least)) {
        *best = first;
        *least = cost;
    }
}

static move first_move(const matcher *m)
{
    const slot_set none = {0};
    move best = {0};
    double least = 0;
    if (m->vertices.count > 1 && m->vertices.count + m->edges.count + m->conditions.count / 8 <= MAX_SEARCHED) {
        QY_EACH (e, m->edges)
            for (int side = 0; side < 2; side++)
                try_first(m, expansion(m, &none, e, side), &best, &least);
        QY_EACH (v, m->vertices)
            if (in_pattern(m, v->slot))
                try_first(m, anchor(m, &none, v), &best, &least);
        QY_EACH (e, m->edges)
            try_first(m, anchor_edge(m, &none, e), &best, &least);
    }
    return best.to ? best : next_move(m, &none);
}

/* ---- operators ---- */

static sluice_status add_anchor(matcher *m, const move *step)
{
    qy_planner *p = m->p;
    const qy_op_type *type = step->range.index ? &qy_op_index_scan : &qy_op_scan;
    qy_exprs values = {0};
    qy_names keys = {0};
    for (size_t i = 0; i < step->lookup_count; i++) {
        const lookup *l = step->lookups[i];
        qy_expr *value = l->value;
        if (l->in_list) {
            PF_TRY(qy_add_op(p, &qy_op_unwind_distinct));
            PF_TRY(QY_PUSH(m, &p->last->values, l->value));
            PF_TRY(qy_expr_new(m->arena, QY_X_VARIABLE, NULL, NULL, &value, m->err));
            value->slot = p->last->slot = p->plan->slot_count++;
        }
        PF_TRY(QY_PUSH(m, &values, value));
        if (l->source)
            l->source->planned = true;
        uint8_t kind = l->subject->kind;
        type = kind == QY_X_PROPERTY ? &qy_op_seek : kind == QY_X_VARIABLE ? &qy_op_seek_value : &qy_op_seek_element;
        if (kind == QY_X_PROPERTY)
            PF_TRY(qy_names_add(m->arena, &keys, l->subject->name, m->err));
    }
    PF_TRY(qy_add_op(p, type));
    p->last->slot = step->to->slot;
    p->last->labels = step->to->labels;
    p->last->keys = keys;
    p->last->values = values;
    return SLUICE_OK;
}

static bool may_share_type(const qy_names *a, const qy_names *b)
{
    QY_EACH (x, *a)
        QY_EACH (y, *b)
            if (qy_name_equal(x, y))
                return true;
    return !a->count || !b->count;
}

/* If the condition is all() or none() over the relationships or nodes of the path, the list of `op` that it joins. */
static qy_exprs *pruning_list(const matcher *m, const slot_set *bound, qy_op *op, const qy_expr *e)
{
    if (e->kind != QY_X_QUANTIFIER || (e->variant != QY_ALL_OF && e->variant != QY_NONE_OF) ||
        (e->flags & QY_HAS_RANDOM))
        return NULL;
    slot_set needs = {0};
    add_needs(m, &needs, e->args.items[2]);
    if (!includes(bound, &needs))
        return NULL;
    const qy_expr *list = e->args.items[1];
    if (list->kind == QY_X_VARIABLE)
        return list->slot == op->relationship->slot ? &op->each_relationship : NULL;
    bool nodes = qy_expr_calls(list, "nodes");
    if ((!nodes && !qy_expr_calls(list, "relationships")) || !op->pattern->symbol ||
        list->args.items[0]->kind != QY_X_VARIABLE || list->args.items[0]->slot != op->pattern->slot)
        return NULL;
    return nodes ? &op->each_node : &op->each_relationship;
}

/* A shortest path is the shortest of those that satisfy the conditions. Breadth-first search can observe only the
 * pruning ones. */
static sluice_status add_path_conditions(matcher *m, const slot_set *bound, qy_op *op)
{
    QY_EACH (c, m->conditions) {
        qy_exprs *list = c->planned ? NULL : pruning_list(m, bound, op, c->expr);
        bool about_path = has_slot(m, &c->needs, op->relationship->slot) ||
                          (op->pattern->symbol && has_slot(m, &c->needs, op->pattern->slot));
        if (list)
            PF_TRY(QY_PUSH(m, list, c->expr));
        else if (op->type == &qy_op_shortest && about_path)
            op->type = &qy_op_shortest_trails;
    }
    if (op->type == &qy_op_shortest && op->relationship->least > 1)
        op->type = &qy_op_shortest_trails;
    return SLUICE_OK;
}

static sluice_status add_expansion(matcher *m, const slot_set *bound, const move *step)
{
    const edge *e = step->edge;
    bool into = has_slot(m, bound, step->to->slot), shortest = e->pattern->selector != QY_EVERY_PATH;
    int side = step->side;
    if (into && !e->element->variable_length) /* the end that was bound first changes least, so its edges are at hand */
        side = e->ends[1]->bound_by < e->ends[0]->bound_by;
    PF_TRY(qy_add_op(m->p, shortest                      ? &qy_op_shortest
                           : step->range.index           ? &qy_op_index_expand
                           : e->element->variable_length ? &qy_op_trails
                           : into                        ? &qy_op_expand_into
                                                         : &qy_op_expand));
    qy_op *op = m->p->last;
    op->pattern = e->pattern;
    op->relationship = e->element;
    op->from = e->ends[side]->slot;
    op->slot = e->ends[!side]->slot;
    op->reversed = side == 1;
    op->into = into;
    if (!into)
        op->labels = step->to->labels;
    op->from_labels = step->range.index ? e->ends[side]->labels : (qy_names){0};
    op->step = (qy_step){.types = e->element->names, .direction = direction_from(e, side)};
    bool alone = true; /* no other part of the pattern can use its relationships */
    QY_EACH (other, m->edges) {
        PF_TRY(qy_plan_tick(m->p));
        if (shortest || other == e || !may_share_type(&e->element->names, &other->element->names))
            continue;
        alone = false;
        if (has_slot(m, bound, other->element->slot))
            PF_TRY(QY_PUSH(m, &op->used, other->element));
    }
    if (op->type == &qy_op_trails && m->p->distinct && alone && e->element->least <= 1 &&
        e->element->least <= e->element->most && !m->p->ast->variables.items[e->element->slot].last_read)
        op->type = &qy_op_reach;
    if (e->element->variable_length)
        return add_path_conditions(m, bound, op);
    op->step.far_labels = op->labels;
    return SLUICE_OK;
}

/* Is it `node.key op value`, for the node of a scan? */
static bool is_scan_comparison(const qy_op *op, const qy_expr *e)
{
    if (!op || (op->type != &qy_op_scan && op->type != &qy_op_index_scan) || e->kind != QY_X_BINARY ||
        e->variant > QY_GREATER_EQUAL || e->flags)
        return false;
    const qy_expr *left = e->args.items[0];
    return left->kind == QY_X_PROPERTY && left->args.items[0]->kind == QY_X_VARIABLE &&
           left->args.items[0]->slot == op->slot && !qy_expr_reads(e->args.items[1], op->slot, op->slot + 1);
}

/* Those with subqueries come last. */
static sluice_status add_conditions(matcher *m, const slot_set *bound)
{
    for (int costly = 0; costly < 2; costly++)
        QY_EACH (c, m->conditions)
            if (!c->planned && includes(bound, &c->needs) && (costly || !(c->expr->flags & QY_HAS_SUBQUERY))) {
                c->planned = true;
                qy_op *op = m->p->last;
                bool batched = is_scan_comparison(op, c->expr) && !op->filters.count; /* a filter may guard it */
                PF_TRY(batched ? QY_PUSH(m, &op->comparisons, c->expr) : qy_add_filter(m->p, c->expr));
            }
    return SLUICE_OK;
}

/* Builds each path that is complete and that something reads. */
static sluice_status add_paths(matcher *m, slot_set *bound)
{
    QY_EACH (pattern, m->clause->patterns) {
        slot_set needs = {0};
        if (!pattern->symbol || has_slot(m, bound, pattern->slot) ||
            !m->p->ast->variables.items[pattern->slot].last_read)
            continue;
        add_needs(m, &needs, pattern->path);
        if (!includes(bound, &needs))
            continue;
        add_slot(m, bound, pattern->slot);
        if (pattern->selector != QY_EVERY_PATH)
            continue; /* its operator builds it */
        PF_TRY(qy_add_op(m->p, &qy_op_project));
        PF_TRY(QY_PUSH(m, &m->p->last->items,
                       (qy_item){.expr = pattern->path, .symbol = pattern->symbol, .slot = pattern->slot}));
    }
    return SLUICE_OK;
}

sluice_status qy_plan_match(qy_planner *p)
{
    matcher m = {.p = p, .arena = p->arena, .err = p->err, .clause = p->clause};
    slot_set bound = {0};
    PF_TRY(study(&m));
    for (bool first = true;; first = false) {
        PF_TRY(add_conditions(&m, &bound));
        PF_TRY(add_paths(&m, &bound));
        PF_TRY(add_conditions(&m, &bound));
        move step = first ? first_move(&m) : next_move(&m, &bound);
        PF_TRY(qy_plan_tick(p));
        if (!step.to) /* the filters of later clauses must not change which paths are the shortest */
            return p->last && p->last->type == &qy_op_shortest_trails ? qy_add_op(p, &qy_op_filter) : SLUICE_OK;
        p->rows = fmin(p->rows * step.kept, MAX_ESTIMATE);
        PF_TRY(step.edge ? add_expansion(&m, &bound, &step) : add_anchor(&m, &step));
        p->last->range = step.range;
        if (step.range.index && !(p->last->range.index = pf_arena_format(p->arena, "%s", step.range.index)))
            return pf_fail_memory(p->err); /* the plan outlives the schema */
        if (step.edge && step.range.index)
            step.edge->ends[0]->bound_by = p->last->id + 1;
        if (!has_slot(&m, &bound, step.to->slot))
            step.to->bound_by = p->last->id + 1;
        bound = after_move(&m, bound, &step);
    }
}
