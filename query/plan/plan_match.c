/*
 * The moves of a pattern as operators (match.h). Each condition is given to exactly one operator of a chain.
 */
#include "platform/check.h"
#include "platform/test_switch.h"
#include "query/plan/match.h"
#include "query/plan/repeated_rows.h"
#include "query/run/route.h"

#include <math.h>

#define PREFILTER_GAIN 4 /* by which its chain must be cheaper than the pattern for all rows */

static sluice_status add_moves(matcher *m, slot_set bound, const move *first, size_t count);

/* ---- relationships ---- */

static sluice_status set_edge(matcher *m, const slot_set *bound, const edge *e, int side, later_sharers *ret_sharers)
{
    qy_op *op = m->p->last;
    op->pattern = e->pattern;
    op->relationship = e->syntax;
    op->from = e->ends[side]->slot;
    op->slot = e->ends[!side]->slot;
    op->reversed = side == 1;
    op->into = has_slot(m, bound, op->slot);
    if (!op->into)
        op->labels = e->ends[!side]->names;
    if (!has_slot(m, bound, op->from))
        op->from_labels = e->ends[side]->names;
    op->step = (qy_step){.types = e->self.names, .direction = direction_from(e->syntax, side)};
    *ret_sharers = NO_SHARERS;
    QY_EACH (other, m->edges) {
        PF_TRY(qy_plan_tick(m->p));
        if (!must_differ(e, other))
            continue;
        if (has_slot(m, bound, other->self.slot))
            PF_TRY(other->provisional ? SLUICE_OK : QY_PUSH(m, &op->used, other->syntax));
        else if (*ret_sharers != VARIABLE_SHARERS)
            *ret_sharers = other->syntax->variable_length ? VARIABLE_SHARERS : SINGLE_SHARERS;
    }
    return SLUICE_OK;
}

/* Gives the last operator an inner chain that is a copy of `original`. */
static sluice_status add_inner_copy(matcher *m, const qy_op *original)
{
    qy_op *outer = m->p->last;
    PF_TRY(qy_add_op(m->p, original->type));
    qy_op *inner = m->p->last;
    const uint32_t id = inner->id;
    *inner = *original;
    inner->id = id;
    inner->input = NULL;
    inner->repeats = NULL;
    m->p->last = outer;
    return QY_PUSH(m, &outer->inner, inner);
}

/* A plain breadth-first search finds one shortest cycle, but not all. So for ALL SHORTEST it serves only different ends. */
static sluice_status choose_selection(matcher *m, const slot_set *bound, const edge *e, bool stepwise)
{
    qy_op *op = m->p->last;
    op->type = &qy_op_shortest;
    if (stepwise && (e->pattern->selector == QY_SHORTEST_PATH || e->syntax->least == 0))
        return SLUICE_OK;
    if (stepwise && op->into)
        PF_TRY(add_inner_copy(m, op));
    op->type = &qy_op_select_paths;
    op->lists_first = !pf_test_without("listing_first");
    return qy_match_route(m, bound, e);
}

/* A breadth-first search can observe only the conditions on each step, and no least length above 1. */
static sluice_status choose_search(matcher *m, const slot_set *bound, const edge *e, bool alone)
{
    qy_op *op = m->p->last;
    const bool partial =
        e->pattern->symbol && e->pattern->elements.count > 3 && !e->pattern->quota; /* a Project builds the path */
    const bool searches = !pf_test_without("breadth_first");
    bool stepwise = e->syntax->least <= 1 && !needs_route(e);
    QY_EACH (c, m->conditions) {
        const path_test test = c->planned ? NOT_ON_PATH : qy_match_path_test(m, bound, e, c);
        stepwise &= test != ON_WHOLE_PATH;
        if (test != ON_EACH_NODE && test != ON_EACH_RELATIONSHIP)
            continue;
        PF_TRY(QY_PUSH(m, test == ON_EACH_NODE ? &op->each_node : &op->each_relationship, c->expr));
        if ((c->planned = !partial))
            PF_TRY(QY_PUSH(m, &op->enforced, c->expr));
    }
    const path_use list = qy_match_later_use(m, e->self.slot);
    const path_use path = e->pattern->symbol ? qy_match_later_use(m, e->pattern->slot) : PATH_UNUSED;
    op->prunes = op->into && searches;
    op->binds_path = true;
    if (e->pattern->quota)
        return choose_selection(m, bound, e, stepwise && searches && is_shortest(e));
    if (is_shortest(e)) {
        op->type = stepwise ? &qy_op_shortest : &qy_op_shortest_trails;
    } else if (searches && stepwise && alone && list != PATH_USED && path != PATH_USED) {
        op->type = &qy_op_reach;
        op->binds_path = partial || list != PATH_UNUSED || path != PATH_UNUSED;
    } else {
        op->type = &qy_op_trails;
        op->binds_path = !alone || e->syntax->body || m->p->ast->variables.items[e->self.slot].last_read;
    }
    if (op->type == &qy_op_trails || op->type == &qy_op_shortest_trails)
        PF_TRY(qy_match_add_windows(m, bound));
    return e->syntax->body ? qy_match_route(m, bound, e) : SLUICE_OK;
}

static sluice_status add_expansion(matcher *m, const slot_set *bound, const move *step)
{
    edge *e = step->edge;
    const bool into = has_slot(m, bound, step->to->slot);
    later_sharers sharers = NO_SHARERS;
    int side = step->side;
    if (into && !e->syntax->variable_length) /* the end that was bound first changes least, so its edges are at hand */
        side = e->ends[1]->bound_by < e->ends[0]->bound_by;
    PF_TRY(qy_add_op(m->p, into ? &qy_op_expand_into : &qy_op_expand));
    PF_TRY(set_edge(m, bound, e, side, &sharers));
    qy_op *op = m->p->last;
    if (!e->syntax->variable_length) {
        op->step.far_labels = op->labels;
        return SLUICE_OK;
    }
    edge searched = *e;
    PF_TRY(qy_match_select_ends(m, bound, sharers, &searched));
    const bool selects_ends = searched.pattern->quota && !is_shortest(e), alone = sharers == NO_SHARERS;
    const bool is_provisional = searched.pattern != e->pattern && !alone;
    e->provisional = is_provisional ? op : NULL;
    op->takes_any_trail = selects_ends && !is_provisional && !qy_match_needs_shortest(m, searched.pattern);
    op->pattern = searched.pattern;
    op->relationship = searched.syntax;
    return choose_search(m, bound, &searched, alone);
}

/* Of a provisional trail, once the pattern is complete. The inner search has the same conditions on its steps. */
static sluice_status add_recheck(matcher *m, const edge *e)
{
    qy_op search = *e->provisional;
    search.into = search.prunes = search.takes_any_trail = true;
    search.binds_path = false;
    search.labels.count = search.filters.count = search.pattern_filters = 0;
    memset(&search.used, 0, sizeof search.used);
    QY_EACH (other, m->edges)
        if (must_differ(e, other))
            PF_TRY(QY_PUSH(m, &search.used, other->syntax));
    if (!e->syntax->body && e->syntax->least <= 1) {
        search.type = &qy_op_reach;
        search.route.count = 0;
    }
    PF_TRY(qy_add_op(m->p, &qy_op_recheck_trail));
    m->p->last->provisional = e->provisional;
    return add_inner_copy(m, &search);
}

/* ---- anchors ---- */

static const qy_op_type *anchor_type(const move *step)
{
    const bool indexed = step->path.by != QY_BY_SCAN;
    if (step->kind == SCAN && step->edge)
        return indexed ? &qy_op_index_expand : &qy_op_scan_relationships;
    if (step->kind == SCAN)
        return indexed ? &qy_op_index_scan : &qy_op_scan;
    if (step->lookups[0]->subject->kind == QY_X_PROPERTY)
        return indexed ? &qy_op_seek : &qy_op_hash_join;
    return step->lookups[0]->subject->kind == QY_X_VARIABLE ? &qy_op_seek_value : &qy_op_seek_element;
}

/* Is it `x.key op value`, with a value that is known before x is found? */
static bool is_comparison(const matcher *m, const slot_set *bound, const element *x, const qy_expr *e)
{
    slot_set needs = {0};
    if (e->kind != QY_X_BINARY || e->variant > QY_GREATER_EQUAL || e->flags)
        return false;
    const qy_expr *left = e->args.items[0];
    qy_match_needs(m, &needs, e->args.items[1]);
    return left->kind == QY_X_PROPERTY && is_variable(left->args.items[0], x->slot) && includes(bound, &needs);
}

static sluice_status narrow_scan(matcher *m, const slot_set *bound, const element *x, qy_op *op)
{
    QY_EACH (t, x->terms) {
        if (!includes(bound, &t->needs))
            continue;
        if (!op->narrowing)
            PF_TRY(qy_expr_new(m->arena, QY_X_AND, NULL, NULL, &op->narrowing, m->err));
        PF_TRY(QY_PUSH(m, &op->narrowing->args, t->expr));
    }
    QY_EACH (c, m->conditions)
        if (!c->planned && (c->planned = is_comparison(m, bound, x, c->expr)))
            PF_TRY(QY_PUSH(m, &op->comparisons, c->expr));
    return SLUICE_OK;
}

/* Makes an anchor a join, if an expression of its node alone must equal a value of the input row. */
static sluice_status join_by_expression(matcher *m, const slot_set *bound, qy_op *op)
{
    QY_EACH (c, m->conditions)
        for (int side = 0; side < 2 && c->expr->kind == QY_X_BINARY && c->expr->variant == QY_EQUAL; side++) {
            qy_expr *own = c->expr->args.items[side], *value = c->expr->args.items[!side];
            slot_set needs = {0};
            qy_match_needs(m, &needs, value);
            if (c->planned || c->expr->flags || !includes(bound, &needs) || !qy_expr_reads(value, 0, UINT32_MAX) ||
                qy_expr_reads(own, 0, op->slot) || qy_expr_reads(own, op->slot + 1, UINT32_MAX) ||
                qy_match_is_unbounded(m->p->ast, own))
                continue;
            op->type = &qy_op_hash_join;
            op->hashed = own;
            op->strict = false;
            return QY_PUSH(m, &op->values, value);
        }
    return SLUICE_OK;
}

/* Labels that are computed from the input row choose the tables to read. */
static sluice_status narrow_labels(matcher *m, const slot_set *bound, qy_op *op)
{
    QY_EACH (c, m->conditions) {
        const qy_expr *e = c->expr;
        slot_set needs = {0};
        if (e->kind != QY_X_HAS_COMPUTED || e->variant != QY_ALL_OF || e->flags ||
            !is_variable(e->args.items[0], op->slot))
            continue;
        qy_match_needs(m, &needs, e->args.items[1]);
        if (includes(bound, &needs))
            PF_TRY(QY_PUSH(m, &op->computed, e->args.items[1]));
    }
    return SLUICE_OK;
}

/* A hash table lasts for the run, so a join takes only a choice that never changes. */
static void choose_names(const move *step, qy_op *op)
{
    QY_EACH (e, step->to->choice)
        if (op->may_hash && op->values.count && qy_expr_reads(*e, 0, UINT32_MAX))
            return;
    if (!op->computed.count)
        op->choice = step->to->choice;
}

static sluice_status add_anchor(matcher *m, const slot_set *bound, const move *step)
{
    later_sharers sharers = NO_SHARERS;
    PF_TRY(qy_add_op(m->p, anchor_type(step)));
    qy_op *op = m->p->last;
    op->slot = step->to->slot;
    op->labels = step->to->names;
    PF_TRY(step->edge ? SLUICE_OK : narrow_labels(m, bound, op));
    op->may_hash =
        step->path.by == QY_BY_SCAN && !op->computed.count && !m->p->writing && !pf_test_without("hash_join");
    op->strict = m->bit_count == 1 && m->rest == m->clauses + 1;
    if (step->path.index && !(op->index = pf_arena_format(m->arena, "%s", step->path.index)))
        return pf_fail_memory(m->err); /* the plan outlives the schema */
    if (op->may_hash && !step->edge &&
        (step->kind == SCAN || (step->found > COMMON_SHARE * step->to->count && is_constant(step))))
        PF_TRY(join_by_expression(m, bound, op));
    for (size_t i = 0; i < step->lookup_count && !op->hashed; i++) {
        const lookup *l = step->lookups[i];
        op->in_list = l->in_list;
        op->strict &= !l->source->moved && !l->implied;
        PF_TRY(QY_PUSH(m, &op->values, l->value));
        if (l->subject->kind == QY_X_PROPERTY)
            PF_TRY(qy_names_add(m->arena, &op->keys, l->subject->name, m->err));
        if ((l->source->planned = !l->implied && !step->edge))
            PF_TRY(QY_PUSH(m, &op->enforced, l->source->expr));
    }
    choose_names(step, op);
    qy_match_order_scan(m, step, op);
    if (step->edge)
        PF_TRY(set_edge(m, bound, step->edge, 0, &sharers));
    return step->kind == SCAN || step->edge || op->hashed ? narrow_scan(m, bound, step->to, op) : SLUICE_OK;
}

/* ---- inner chains ---- */

static sluice_status add_semi_join(matcher *m, const element *v, double input_rows)
{
    qy_planner *p = m->p;
    PF_TRY(qy_add_op(p, &qy_op_semi_join));
    qy_op *op = p->last;
    p->last = NULL;
    p->rows = input_rows;
    PF_TRY(add_moves(v->join.inner, (slot_set){0}, NULL, 0));
    PF_TRY(qy_add_op(p, &qy_op_distinct));
    PF_TRY(QY_PUSH(m, &p->last->slots, v->slot));
    PF_TRY(QY_PUSH(m, &op->inner, p->last));
    p->last = op;
    p->rows = op->rows;
    p->plan->joined[v->join.source->expr->slot] = v->join.source->planned = true;
    return SLUICE_OK;
}

static double estimate_pattern(const matcher *m, move *ret_first)
{
    const slot_set none = {0};
    bool searched = false;
    *ret_first = qy_match_next(m, &none, &searched);
    return qy_match_cost(m, none, *ret_first, searched, NULL);
}

/* For a chain that runs for many start nodes, though its selective end is the other one (query/run/memo_starts.c). */
static sluice_status add_prefilter(matcher *m)
{
    qy_planner *p = m->p;
    const double rows = p->rows;
    const bool has_steps = m->edges.count > 1 || (m->edges.count == 1 && m->edges.items->syntax->variable_length);
    if (!m->has_met_degrees || !has_steps || p->last || p->writing || rows <= 1 || pf_test_without("prefilters"))
        return SLUICE_OK;
    const element *start = qy_match_only_start(m);
    if (!start)
        return SLUICE_OK;
    matcher *reversed;
    PF_TRY(QY_NEW(m, reversed));
    *reversed = (matcher){p, m->arena, m->err, m->clauses, .end = m->rest, .joined = start, .prefilters = true};
    reversed->answers = m->rest == m->end && !(*m->clauses)->optional; /* only those subqueries end in a MATCH */
    move first;
    const double forward_cost = estimate_pattern(m, &first);
    p->rows = 1;
    PF_TRY(qy_match_study(reversed));
    const double cost = estimate_pattern(reversed, &first);
    const bool pays = first.kind && first.to->slot != start->slot && PREFILTER_GAIN * cost < forward_cost;
    if (pays || pf_test_switch("SLUICE_TEST_EAGER_MEMOS", 0)) {
        PF_TRY(add_moves(reversed, (slot_set){0}, NULL, 0));
        qy_op *chain = p->last;
        p->last = NULL;
        p->rows = rows;
        PF_TRY(qy_add_op(p, &qy_op_prefilter));
        p->last->slot = start->slot;
        p->last->inner_cost = cost;
        p->last->answers = reversed->answers;
        PF_TRY(QY_PUSH(m, &p->last->inner, chain));
    }
    p->rows = rows;
    return SLUICE_OK;
}

/* Plans the rest of the pattern twice. The first chain begins with `first`, and the second with the `count` moves of `second`. */
static sluice_status add_choice(matcher *m, const slot_set *bound, const qy_op_type *type, const move *first,
                                const move *second, size_t count, double bias)
{
    qy_planner *p = m->p;
    const size_t bytes = m->conditions.count * sizeof(condition);
    const void *conditions = bytes ? pf_arena_copy(m->arena, m->conditions.items, bytes) : "";
    const qy_repeat_test *repeats;
    PF_TRY(qy_plan_move_repeats(m, bound, NULL, &repeats));
    PF_TRY(conditions ? qy_add_op(p, type) : pf_fail_memory(m->err));
    qy_op *op = p->last;
    op->repeats = repeats;
    QY_EACH (v, m->vertices) /* the pattern of a join can be planned only once */
        v->join = (semi_join){0};
    for (int i = 0; i < 2; i++) {
        if (bytes)
            memcpy(m->conditions.items, conditions, bytes);
        p->last = NULL;
        p->rows = op->rows;
        PF_TRY(add_moves(m, *bound, i ? second : first, i ? count : 1));
        PF_TRY(QY_PUSH(m, &op->inner, p->last));
        for (qy_op *each = p->last; each; each = each->input) {
            op->first_hops[i] = each->relationship ? each : op->first_hops[i];
            op->list_seek = each->in_list && !each->input ? each : NULL;
        }
    }
    op->bias = fmin(fmax(bias, 0.001), 1000);
    op->rows = p->rows;
    p->last = op;
    return SLUICE_OK;
}

static double cost_per_hop(const matcher *m, const slot_set *bound, const move *step)
{
    return qy_match_cost(m, *bound, *step, true, NULL) / fmax(step->found, 1);
}

/* Completes the pattern, and sets *ret_added, if only a run can tell whether `step` is the best move. */
static sluice_status try_choice(matcher *m, const slot_set *bound, const move *step, bool *ret_added)
{
    const move other = qy_match_alternative(m, bound, step);
    start_choice start;
    *ret_added = other.kind || qy_match_start_choice(m, bound, step, &start);
    if (other.kind)
        return add_choice(m, bound, &qy_op_choose, step, &other, 1,
                          cost_per_hop(m, bound, step) / cost_per_hop(m, bound, &other));
    if (!*ret_added)
        return SLUICE_OK;
    const size_t count = start.backward[1].kind ? 2 : 1;
    return add_choice(m, bound, &qy_op_choose_start, &start.forward, start.backward, count, start.bias);
}

/* ---- the chain ---- */

static bool owns_last(const matcher *m)
{
    return m->p->last && m->p->last->id >= m->first_op;
}

/* Those with subqueries come last. The operator of an earlier clause defers no error, so it takes none that has moved. */
static sluice_status add_conditions(matcher *m, const slot_set *bound)
{
    for (int costly = 0; costly < 2; costly++)
        QY_EACH (c, m->conditions) {
            if (c->planned || !includes(bound, &c->needs) || (!costly && (c->expr->flags & QY_HAS_SUBQUERY)))
                continue;
            c->planned = true;
            if (c->moved && !owns_last(m))
                PF_TRY(qy_add_op(m->p, &qy_op_filter));
            PF_TRY(qy_add_filter(m->p, c->expr));
            m->p->last->pattern_filters += owns_last(m);
        }
    return SLUICE_OK;
}

/* Builds each path that is complete and that something reads. */
static sluice_status add_paths(matcher *m, slot_set *bound)
{
    QY_EACH (each, m->patterns) {
        const qy_pattern *pattern = *each;
        slot_set needs = {0};
        if (!pattern->symbol || has_slot(m, bound, pattern->slot) ||
            !m->p->ast->variables.items[pattern->slot].last_read)
            continue;
        qy_match_needs(m, &needs, pattern->path);
        if (!includes(bound, &needs))
            continue;
        add_slot(m, bound, pattern->slot);
        if (pattern->quota || (pattern->elements.count == 3 && pattern->elements.items[1].variable_length))
            continue; /* its operator builds it */
        PF_TRY(qy_add_op(m->p, &qy_op_project));
        PF_TRY(QY_PUSH(m, &m->p->last->items,
                       (qy_item){.expr = pattern->path, .symbol = pattern->symbol, .slot = pattern->slot}));
    }
    return SLUICE_OK;
}

static sluice_status add_move(matcher *m, slot_set *bound, const move *step)
{
    qy_planner *p = m->p;
    const double rows = p->rows;
    const slot_set after = qy_match_after(m, *bound, step);
    p->plan->cost +=
        rows * (1 + step->work) + (step->kind != EXPAND && step->path.by == QY_BY_SCAN ? step->to->count : 0);
    p->rows = fmin(rows * step->kept, QY_MAX_ESTIMATE);
    const qy_repeat_test *repeats;
    PF_TRY(qy_plan_move_repeats(m, bound, step, &repeats));
    PF_TRY(step->kind == EXPAND      ? add_expansion(m, bound, step)
           : step->kind == SEMI_JOIN ? add_semi_join(m, step->to, rows)
                                     : add_anchor(m, bound, step));
    p->last->repeats = repeats;
    QY_EACH (v, m->vertices)
        if (has_slot(m, &after, v->slot) && !has_slot(m, bound, v->slot)) {
            v->bound_by = p->last->id + 1;
            v->expanded = step->edge != NULL;
            v->bound_rows = p->rows;
        }
    *bound = after;
    return SLUICE_OK;
}

/* Completes the pattern. A chain of a choice begins with the `count` moves of `first`. */
static sluice_status add_moves(matcher *m, slot_set bound, const move *first, size_t count)
{
    bool searched = count > 0, is_complete = false;
    for (size_t i = 0;; i++) {
        if (i > 0 || count == 0) {
            PF_TRY(add_conditions(m, &bound));
            PF_TRY(add_paths(m, &bound));
            PF_TRY(add_conditions(m, &bound));
        }
        searched &= !m->has_met_degrees; /* such estimates are worth a search at each move */
        const move step = i < count ? first[i] : qy_match_next(m, &bound, &searched);
        PF_TRY(qy_plan_tick(m->p));
        if (step.kind && count == 0 && !m->joined)
            PF_TRY(try_choice(m, &bound, &step, &is_complete));
        if (is_complete)
            return SLUICE_OK;
        if (!step.kind)
            break;
        PF_TRY(add_move(m, &bound, &step));
    }
    QY_EACH (e, m->edges)
        if (e->provisional)
            PF_TRY(add_recheck(m, e));
    return SLUICE_OK;
}

sluice_status qy_plan_match(qy_planner *p, qy_clause *const **clause, qy_clause *const *end)
{
    matcher m = {p, p->arena, p->err, *clause, .end = end, .first_op = p->plan->op_count};
    PF_TRY(qy_match_study(&m));
    PF_TRY(add_prefilter(&m));
    PF_TRY(add_moves(&m, (slot_set){0}, NULL, 0));
    QY_EACH (c, m.conditions)
        PF_ALWAYS(c->planned);
    *clause = m.rest - 1;
    if (!owns_last(&m))
        return SLUICE_OK;
    p->last->completes = true;
    /* The filters of later clauses must not change which paths are the shortest. */
    if (p->last->type == &qy_op_shortest_trails || p->last->type == &qy_op_select_paths)
        PF_TRY(qy_add_op(p, &qy_op_filter));
    QY_EACH (pattern, m.patterns)
        QY_EACH (e, (*pattern)->postfilters)
            PF_TRY(qy_add_filter(p, *e));
    return SLUICE_OK;
}
