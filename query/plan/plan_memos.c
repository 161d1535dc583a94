/*
 * Finds the work that a run may remember (plan_memos.h).
 *
 * Work qualifies if the graph cannot change while its chain runs, and it has no volatile part. Rows that a memo skips
 * never reach a volatile condition either, since the number of its calls would then depend on memory.
 */
#include "query/plan/plan_memos.h"

#include "platform/test_switch.h"
#include "query/plan/match.h"

#define MAX_FOLLOWERS 4

typedef struct later_ops { /* those that follow an operator in its chain, the nearest first; the rest are NULL */
    qy_op *ops[MAX_FOLLOWERS];
} later_ops;

static sluice_status new_memo(qy_planner *p, uint32_t id, qy_memo_plan **ret)
{
    PF_TRY(QY_NEW(p, *ret));
    (*ret)->id = id;
    (*ret)->is_eager = pf_test_switch("SLUICE_TEST_EAGER_MEMOS", 0);
    return SLUICE_OK;
}

/* ---- subqueries, CALL and OPTIONAL MATCH ---- */

/* Leaves *ret NULL if the work cannot be remembered. */
static sluice_status plan_chain_memo(qy_planner *p, const qy_dependencies *outer, uint32_t id, qy_memo_plan **ret)
{
    if (outer->is_volatile || outer->slots.count > QY_MAX_MEMO_KEYS)
        return SLUICE_OK;
    PF_TRY(new_memo(p, id, ret));
    qy_memo_plan *memo = *ret;
    memo->sorts = outer->sorts;
    if (outer->slots.count + outer->properties.count <= QY_MAX_MEMO_KEYS && !pf_test_without("property_keys"))
        memo->properties = outer->properties;
    QY_EACH (slot, outer->slots) {
        bool is_key = true;
        QY_EACH (property, memo->properties)
            is_key &= !is_variable((*property)->args.items[0], *slot);
        if (is_key)
            PF_TRY(QY_PUSH(p, &memo->keys, *slot));
    }
    return SLUICE_OK;
}

static sluice_status plan_rows(qy_planner *p, qy_op *op)
{
    const qy_clause *clause = op->clause;
    if (op->method || clause->kind == QY_C_PROCEDURE)
        return SLUICE_OK;
    PF_TRY(plan_chain_memo(p, &clause->outer, op->id, &op->memo));
    qy_memo_plan *memo = op->memo;
    if (!memo)
        return SLUICE_OK;
    if (op->hashed) {
        PF_TRY(QY_PUSH(p, &memo->hashed, op->hashed));
        memo->probes = op->values;
    }
    if (clause->kind == QY_C_SUBQUERY) {
        QY_EACH (column, clause->query->columns)
            if (column->slot >= clause->first_slot)
                PF_TRY(QY_PUSH(p, &memo->outputs, column->slot));
        return SLUICE_OK;
    }
    for (uint32_t slot = clause->first_slot; slot < clause->pattern_end; slot++)
        if (p->ast->variables.items[slot].last_read > clause->time)
            PF_TRY(QY_PUSH(p, &memo->outputs, slot));
    return SLUICE_OK;
}

/* ---- what the conditions of a pattern read ---- */

typedef struct study {
    qy_planner *p;
    qy_memo_plan *memo;
    const qy_op *op;
    const later_ops *later;
    uint32_t keys[QY_MAX_MEMO_KEYS];
    size_t key_count;
} study;

typedef struct reads {
    qy_key_set keys;
    bool has_hop;     /* it reads what the hop or one of its parents binds */
    bool has_unknown; /* or a value that the memo cannot know */
} reads;

static bool binds(const qy_op *op, uint32_t slot)
{
    return slot == op->relationship->slot || (slot == op->slot && !op->into);
}

static bool is_single_hop(const qy_op *op)
{
    return op && (op->type == &qy_op_expand || op->type == &qy_op_expand_into);
}

/* `hop` is NULL for the steps of a path. */
static void read_slot(study *x, const qy_hop_tree *hop, uint32_t slot, reads *found)
{
    const bool is_own_local = x->p->ast->variables.items[slot].local && slot >= x->op->clause->first_slot;
    if (is_own_local || (hop && slot == x->op->from))
        return;
    for (; hop; hop = hop->parent)
        if (binds(hop->op, slot)) {
            found->has_hop = true;
            return;
        }
    for (size_t i = 0; i < MAX_FOLLOWERS && is_single_hop(x->later->ops[i]); i++)
        found->has_unknown |= binds(x->later->ops[i], slot);
    size_t index = 0;
    while (index < x->key_count && x->keys[index] != slot)
        index++;
    found->has_unknown |= index == QY_MAX_MEMO_KEYS;
    if (found->has_unknown)
        return;
    x->keys[index] = slot;
    x->key_count += index == x->key_count;
    found->keys |= (qy_key_set)1 << index;
}

static void read_expr(study *x, const qy_hop_tree *hop, const qy_expr *e, reads *found)
{
    found->has_unknown |= e->kind == QY_X_REPETITIONS;
    if (e->kind == QY_X_VARIABLE)
        read_slot(x, hop, e->slot, found);
    if (e->kind == QY_X_SUBQUERY)
        QY_EACH (slot, e->query->outer.slots)
            read_slot(x, hop, *slot, found);
    QY_EACH (arg, e->args)
        read_expr(x, hop, *arg, found);
}

/* A memo evaluates it without the conditions that may guard it. */
static reads study_expr(study *x, const qy_hop_tree *hop, const qy_expr *e)
{
    reads found = {.has_unknown = qy_match_is_unbounded(x->p->ast, e) || (e->flags & QY_HAS_RANDOM)};
    read_expr(x, hop, e, &found);
    return found;
}

static sluice_status keep_keys(const study *x)
{
    for (size_t i = 0; i < x->key_count; i++)
        PF_TRY(QY_PUSH(x->p, &x->memo->keys, x->keys[i]));
    return SLUICE_OK;
}

/* ---- expansions ---- */

static bool has_volatile_condition(const qy_op *op)
{
    for (size_t i = 0; i < op->pattern_filters; i++)
        if (op->filters.items[i]->flags & QY_HAS_RANDOM)
            return true;
    return false;
}

static sluice_status add_probe(study *x, const qy_hop_tree *root, const qy_expr *e)
{
    for (size_t side = 0; side < 2 && e->kind == QY_X_BINARY && e->variant == QY_EQUAL; side++) {
        const reads own = study_expr(x, root, e->args.items[side]);
        const reads earlier = study_expr(x, root, e->args.items[!side]);
        if (!own.has_hop || own.keys || !earlier.keys || earlier.has_hop)
            continue;
        PF_TRY(QY_PUSH(x->p, &x->memo->hashed, e->args.items[side]));
        PF_TRY(QY_PUSH(x->p, &x->memo->probes, e->args.items[!side]));
    }
    return SLUICE_OK;
}

static sluice_status add_tests(study *x, qy_hop_tree *hop)
{
    for (size_t i = 0; i < hop->op->pattern_filters; i++) {
        qy_expr *e = hop->op->filters.items[i];
        const reads found = study_expr(x, hop, e);
        if (found.has_unknown)
            continue;
        PF_TRY(QY_PUSH(x->p, &hop->tests, (qy_hop_test){e, found.keys}));
        if (!hop->parent)
            PF_TRY(add_probe(x, hop, e));
    }
    return SLUICE_OK;
}

/* Adds the expansion below the deepest hop that binds one of its ends, if there is one and the other end is known. */
static sluice_status add_follower(study *x, qy_hop_tree *parent, qy_op *op, bool *added)
{
    QY_EACH (follower, parent->followers)
        PF_TRY(add_follower(x, *follower, op, added));
    if (*added || !(binds(parent->op, op->from) || (op->into && binds(parent->op, op->slot))))
        return SLUICE_OK;
    reads ends = {0};
    read_slot(x, parent, op->from, &ends);
    if (op->into)
        read_slot(x, parent, op->slot, &ends);
    if (ends.has_unknown)
        return SLUICE_OK;
    qy_hop_tree *hop;
    PF_TRY(QY_NEW(x->p, hop));
    *hop = (qy_hop_tree){.op = op, .reads = ends.keys, .parent = parent};
    *added = true;
    PF_TRY(QY_PUSH(x->p, &parent->followers, hop));
    return add_tests(x, hop);
}

static sluice_status plan_hops(qy_planner *p, qy_op *op, const later_ops *later)
{
    if (op->counts || has_volatile_condition(op))
        return SLUICE_OK;
    PF_TRY(new_memo(p, op->id, &op->memo));
    study x = {p, op->memo, op, .later = later};
    PF_TRY(QY_NEW(p, x.memo->hops));
    x.memo->hops->op = op;
    PF_TRY(add_tests(&x, x.memo->hops));
    const qy_op *last = op;
    for (size_t i = 0; i < MAX_FOLLOWERS && !last->completes && last->filters.count == last->pattern_filters; i++) {
        bool added = false;
        last = later->ops[i];
        if (!is_single_hop(last) || has_volatile_condition(last))
            break;
        if (!last->counts) /* a pipeline caches its counts */
            PF_TRY(add_follower(&x, x.memo->hops, later->ops[i], &added));
    }
    if (!x.memo->hops->tests.count && !x.memo->hops->followers.count && !op->labels.count)
        op->memo = NULL;
    PF_TRY(QY_PUSH(p, &x.memo->outputs, op->relationship->slot));
    PF_TRY(QY_PUSH(p, &x.memo->outputs, op->slot));
    return keep_keys(&x);
}

/* ---- searches between two bound nodes ---- */

static sluice_status plan_search(qy_planner *p, qy_op *op)
{
    study x = {.p = p, .op = op, .later = &(later_ops){{NULL}}};
    reads found = {0};
    QY_EACH (used, op->used)
        read_slot(&x, NULL, (*used)->slot, &found);
    QY_EACH (quantifier, op->each_relationship)
        found.has_unknown |= study_expr(&x, NULL, (*quantifier)->args.items[2]).has_unknown;
    QY_EACH (quantifier, op->each_node)
        found.has_unknown |= study_expr(&x, NULL, (*quantifier)->args.items[2]).has_unknown;
    if (found.has_unknown)
        return SLUICE_OK;
    PF_TRY(new_memo(p, op->id, &op->memo));
    x.memo = op->memo;
    return keep_keys(&x);
}

/* ---- the plan ---- */

/* Does the expansion start from a scan that runs once? Then no node returns. */
static bool meets_each_node_once(const qy_planner *p, const qy_op *chain, const qy_op *op)
{
    const qy_op *scan = op->input;
    return chain == p->plan->root && scan && scan->type == &qy_op_scan && !scan->input && scan->slot == op->from;
}

static sluice_status plan_chain(qy_planner *p, qy_op *chain)
{
    later_ops later = {0};
    for (qy_op *op = chain; op; op = op->input) {
        if (op->pipeline && !op->clause->writes)
            PF_TRY(qy_plan_summaries(p, op->pipeline));
        if (op->covered)
            op = op->covered;
        PF_TRY(qy_plan_tick(p));
        if (op->clause->writes)
            continue;
        if (op->type == &qy_op_apply || op->type == &qy_op_optional)
            PF_TRY(plan_rows(p, op));
        else if (op->type == &qy_op_prefilter)
            PF_TRY(new_memo(p, op->id, &op->memo));
        else if (op->type == &qy_op_expand && !meets_each_node_once(p, chain, op))
            PF_TRY(plan_hops(p, op, &later));
        else if ((op->type == &qy_op_reach || op->type == &qy_op_shortest) && op->into)
            PF_TRY(plan_search(p, op));
        if (!op->provisional) /* the work of a RecheckTrail's search decides the order of rows */
            QY_EACH (inner, op->inner)
                PF_TRY(plan_chain(p, *inner));
        memmove(later.ops + 1, later.ops, (MAX_FOLLOWERS - 1) * sizeof(qy_op *));
        later.ops[0] = op;
    }
    return SLUICE_OK;
}

/* Does the outermost clause that contains the subquery write? An Eager separates any other clause from the writes. */
static bool runs_between_writes(const qy_ast *ast, const qy_query *subquery)
{
    const uint32_t time = subquery->branches.items[0].clauses.items[0]->time;
    bool writes = false;
    for (size_t i = 0; ast->query->writes && i < ast->query->branches.count; i++)
        QY_EACH (clause, ast->query->branches.items[i].clauses)
            if ((*clause)->time < time)
                writes = (*clause)->writes;
    return writes;
}

sluice_status qy_plan_memos(qy_planner *p)
{
    qy_plan *plan = p->plan;
    PF_TRY(PF_ARENA_NEW(p->arena, plan->subquery_memos, p->ast->subqueries.count, p->err));
    if (pf_test_without("memos"))
        return SLUICE_OK;
    PF_TRY(plan_chain(p, plan->root));
    for (size_t i = 0; i < p->ast->subqueries.count; i++) {
        const qy_query *query = p->ast->subqueries.items[i]->query;
        if (plan->joined[i] || runs_between_writes(p->ast, query))
            continue;
        PF_TRY(plan_chain(p, plan->subqueries[i]));
        PF_TRY(plan_chain_memo(p, &query->outer, plan->op_count++, &plan->subquery_memos[i]));
        const qy_op *first = plan->subqueries[i];
        while (first->input)
            first = first->input;
        if (plan->subquery_memos[i] && first->answers)
            plan->subquery_memos[i]->prefilter = first;
    }
    return SLUICE_OK;
}
