/*
 * Planning across clauses (match.h).
 *
 * Adjacent MATCH clauses, and each WITH among or after them that only renames, are one pattern. Beyond those, simple
 * comparisons are copied from later clauses, but never across a write, a call, SKIP or LIMIT. A variable that is visible
 * after grouping is a key, so its conditions remove entire groups. A random condition stays with its clause, and no
 * later condition joins a shortest path, whose own conditions decide which path is the shortest.
 */
#include "platform/check.h"
#include "platform/sabotage.h"
#include "platform/test_switch.h"
#include "query/plan/match.h"
#include "query/plan/match_points.h"
#include "query/plan/repeats.h"

#define LOOKAHEAD 16 /* clauses from which comparisons are copied */

bool qy_match_is_random(const qy_clause *clause)
{
    unsigned flags = clause->where ? clause->where->flags : 0;
    QY_EACH (e, clause->conditions)
        flags |= (*e)->flags;
    QY_EACH (key, clause->keys)
        flags |= key->expr->flags;
    return flags & QY_HAS_RANDOM;
}

static bool is_required_match(const qy_clause *clause)
{
    return clause->kind == QY_C_MATCH && !clause->optional && !qy_match_is_random(clause);
}

static bool has_shortest_path(const qy_clause *clause)
{
    QY_EACH (pattern, clause->patterns)
        if (pattern->selector != QY_EVERY_PATH)
            return true;
    return false;
}

bool qy_match_is_plain_projection(const qy_clause *clause)
{
    return (clause->kind == QY_C_WITH || clause->kind == QY_C_RETURN) && !clause->distinct &&
           !clause->aggregates.count && !clause->order.count && !clause->skip && !clause->limit &&
           !qy_match_is_random(clause);
}

static size_t size_of(const qy_clause *clause)
{
    size_t size = clause->conditions.count / 8;
    QY_EACH (pattern, clause->patterns) {
        size += pattern->symbol != 0;
        QY_EACH (x, pattern->elements)
            size += x->body ? 1 + x->body->elements.count : x->declares || (x - pattern->elements.items) % 2;
    }
    return size;
}

/* ---- merging ---- */

/* No estimate bounds their number, so the order of the clauses decides where they start. */
static bool has_long_trails(const qy_clause *clause)
{
    QY_EACH (pattern, clause->patterns)
        QY_EACH (x, pattern->elements)
            if (pattern->selector == QY_EVERY_PATH && x->variable_length && x->most > PRICED_HOPS + 1)
                return true;
    return false;
}

bool qy_match_is_unbounded(const qy_ast *ast, const qy_expr *e)
{
    QY_EACH (arg, e->args)
        if (qy_match_is_unbounded(ast, *arg))
            return true;
    return e->kind == QY_X_SUBQUERY ? !qy_match_joinable(ast, e)
                                    : e->kind == QY_X_REDUCE || qy_expr_calls(e, "range") ||
                                          (e->kind == QY_X_BINARY && e->variant == QY_MATCHES);
}

/* A variable that may hold no node fails an expansion, so the clauses before it must filter first. */
static bool may_merge(const qy_ast *ast, const qy_clause *clause)
{
    bool may = is_required_match(clause) || (clause->kind == QY_C_WITH && qy_match_is_plain_projection(clause));
    may = may && !has_long_trails(clause) &&
          !(clause->kind == QY_C_WITH && clause->where && qy_match_is_unbounded(ast, clause->where));
    QY_EACH (e, clause->conditions)
        may = may && !qy_match_is_unbounded(ast, *e);
    QY_EACH (item, clause->items)
        may = may && item->expr->kind == QY_X_VARIABLE;
    QY_EACH (pattern, clause->patterns)
        may = may && !pattern->postfilters.count; /* they are no conditions, yet may read an earlier path */
    QY_EACH (pattern, clause->patterns)
        for (size_t i = 0; may && i < pattern->elements.count; i += 2)
            may = !(ast->variables.items[pattern->elements.items[i].slot].kinds & ~(QY_IS(QY_NODE) | QY_IS(QY_NULL)));
    return may;
}

static bool may_read_other_outer(const matcher *m, const qy_expr *e)
{
    return (e->flags & QY_HAS_SUBQUERY) || qy_expr_reads(e, 0, m->joined->slot) ||
           qy_expr_reads(e, m->joined->slot + 1, (*m->clauses)->first_slot);
}

static sluice_status add_conjuncts(matcher *m, qy_expr *e, bool moved)
{
    if (e->kind != QY_X_AND || m->conditions.count + e->args.count > QY_MAX_CONDITIONS) {
        if (!m->prefilters || !may_read_other_outer(m, e))
            return QY_PUSH(m, &m->conditions, (condition){.expr = e, .moved = moved});
        m->answers = false;
        return SLUICE_OK;
    }
    QY_EACH (arg, e->args)
        PF_TRY(add_conjuncts(m, *arg, moved));
    return SLUICE_OK;
}

static sluice_status add_clause(matcher *m, const qy_clause *clause)
{
    if (clause->kind == QY_C_WITH)
        return clause->where ? add_conjuncts(m, clause->where, true) : SLUICE_OK;
    for (uint32_t slot = clause->first_slot; slot < clause->pattern_end; slot++)
        m->bits[slot - m->first_slot] = ++m->bit_count;
    PF_ALWAYS(m->bit_count <= QY_MAX_PATTERN);
    QY_EACH (pattern, clause->patterns)
        PF_TRY(QY_PUSH(m, &m->patterns, pattern));
    QY_EACH (e, clause->conditions)
        PF_TRY(add_conjuncts(m, *e, m->joined || clause != *m->clauses));
    return SLUICE_OK;
}

/* ---- comparisons of later clauses ---- */

qy_expr *qy_match_early_operand(const matcher *m, qy_clause *const *clause, qy_expr *e)
{
    for (; clause >= m->rest; clause--)
        QY_EACH (key, (*clause)->keys)
            if (is_variable(e, key->slot))
                e = key->expr;
    const qy_expr *subject = e->kind == QY_X_PROPERTY ? e->args.items[0] : e;
    return subject->kind < QY_X_VARIABLE || (subject->kind == QY_X_VARIABLE && subject->slot < m->end_slot) ? e : NULL;
}

static sluice_status copy_comparisons(matcher *m, qy_clause *const *clause, const qy_expr *e)
{
    for (size_t i = 0; e->kind == QY_X_AND && i < e->args.count; i++)
        PF_TRY(copy_comparisons(m, clause, e->args.items[i]));
    if (e->kind != QY_X_BINARY || !qy_narrows(e->variant) || m->conditions.count >= MAX_TERMS)
        return SLUICE_OK;
    PF_TRY(qy_plan_tick(m->p));
    qy_expr *left = qy_match_early_comparand(m, clause, e->args.items[0]),
            *right = qy_match_early_comparand(m, clause, e->args.items[1]);
    qy_expr *copy;
    if (!left || !right)
        return SLUICE_OK;
    PF_TRY(qy_expr_new(m->arena, QY_X_BINARY, left, right, &copy, m->err));
    copy->variant = e->variant;
    copy->at = e->at;
    copy->end = e->end;
    copy->repeated = true;
    return qy_expr_reads(copy, m->first_slot, m->end_slot) ? add_conjuncts(m, copy, true) : SLUICE_OK;
}

static sluice_status look_ahead(matcher *m)
{
    for (qy_clause *const *each = m->rest; each < m->end && each - m->rest < LOOKAHEAD; each++) {
        const qy_clause *clause = *each;
        if (clause->kind > QY_C_WITH || clause->skip || (clause->limit && !PF_SABOTAGE(filter_moved_before_limit)))
            break;
        if (clause->kind == QY_C_WITH && clause->where)
            PF_TRY(copy_comparisons(m, each, clause->where));
        for (size_t i = 0; (!clause->optional || PF_SABOTAGE(optional_filter_moved)) && i < clause->conditions.count;
             i++)
            PF_TRY(copy_comparisons(m, each, clause->conditions.items[i]));
    }
    return SLUICE_OK;
}

/* ---- what the later clauses need ---- */

static bool is_length_of(const qy_expr *e, uint32_t slot)
{
    if (!qy_expr_calls(e, "length") && !qy_expr_calls(e, "size"))
        return false;
    e = e->args.items[0];
    return is_variable(qy_expr_calls(e, "nodes") || qy_expr_calls(e, "relationships") ? e->args.items[0] : e, slot);
}

/* Raises *use to what the expression needs of the slot. A shortest path shows as well as any that there is one. */
static void add_use(const qy_expr *e, uint32_t slot, path_use *use)
{
    const bool tests_presence = e->kind == QY_X_IS_NULL || (qy_expr_calls(e, "count") && !e->variant && e->args.count);
    if (is_variable(e, slot) || *use == PATH_USED)
        *use = PATH_USED;
    else if (tests_presence && is_variable(e->args.items[0], slot))
        *use = PATH_LEAST_LENGTH;
    else
        QY_EACH (arg, e->args)
            add_use(*arg, slot, use);
}

/* `is_length`: the slot holds the length of the path. */
static path_use later_use(const matcher *m, uint32_t slot, bool is_length)
{
    path_use use = qy_plan_tick(m->p) == SLUICE_OK ? PATH_UNUSED : PATH_USED;
    bool least = false;
    for (qy_clause *const *each = m->rest; use != PATH_USED && each < m->end && each <= m->consumer; each++) {
        if ((*each)->where)
            add_use((*each)->where, slot, &use);
        if ((*each)->kind == QY_C_UNWIND)
            add_use((*each)->items.items[0].expr, slot, &use);
        QY_EACH (e, (*each)->conditions)
            add_use(*e, slot, &use);
        QY_EACH (key, (*each)->order)
            add_use(key->expr, slot, &use);
        QY_EACH (key, (*each)->keys) {
            if (each < m->consumer && !is_length && is_length_of(key->expr, slot) &&
                later_use(m, key->slot, true) != PATH_USED)
                least = true;
            else if (each == m->consumer || key->expr->kind != QY_X_VARIABLE || (*each)->order.count)
                add_use(key->expr, slot, &use);
        }
        QY_EACH (aggregate, (*each)->aggregates) {
            const qy_expr *e = aggregate->expr;
            if (qy_expr_calls(e, "min") && (is_length ? is_variable : is_length_of)(e->args.items[0], slot))
                least = true;
            else
                add_use(e, slot, &use);
        }
    }
    return least && use == PATH_UNUSED ? PATH_LEAST_LENGTH : use;
}

path_use qy_match_later_use(const matcher *m, uint32_t slot)
{
    return m->consumer ? later_use(m, slot, false) : PATH_USED;
}

const element *qy_match_only_start(const matcher *m)
{
    const element *start = NULL;
    qy_clause required = **m->clauses;
    required.optional = false;
    if (!may_merge(m->p->ast, &required))
        return NULL;
    QY_EACH (e, m->edges)
        if (is_shortest(e))
            return NULL;
    QY_EACH (v, m->vertices) {
        if (bit_of(m, v->slot))
            continue;
        if (start)
            return NULL;
        start = v;
    }
    return start;
}

qy_clause *const *qy_match_joinable(const qy_ast *ast, const qy_expr *e)
{
    if (e->kind != QY_X_SUBQUERY || e->variant > QY_S_PATTERN || e->query->branches.count > 1)
        return NULL;
    const qy_branch *branch = e->query->branches.items;
    qy_clause *const *first = branch->clauses.items;
    const bool alone = branch->clauses.count == 1 ||
                       (branch->clauses.count == 2 && qy_match_is_plain_projection(first[1]) && !first[1]->where);
    return alone && (*first)->kind == QY_C_MATCH && may_merge(ast, *first) && !has_shortest_path(*first) &&
                   size_of(*first) < MAX_SEARCHED
               ? first
               : NULL;
}

sluice_status qy_match_gather(matcher *m)
{
    const bool merges =
        is_required_match(*m->clauses) && !has_long_trails(*m->clauses) && !pf_test_without("across_clauses");
    size_t size = size_of(*m->clauses);
    for (m->rest = m->clauses + 1; merges && m->rest < m->end && !has_shortest_path(m->rest[-1]); m->rest++)
        if ((size += 1 + size_of(*m->rest)) > MAX_SEARCHED || !may_merge(m->p->ast, *m->rest))
            break;
    m->first_slot = m->joined ? m->joined->slot : (*m->clauses)->first_slot;
    m->end_slot = m->rest[-1]->end_slot;
    PF_TRY(PF_ARENA_NEW(m->arena, m->bits, m->end_slot - m->first_slot, m->err));
    if (m->joined)
        m->bits[0] = ++m->bit_count;
    for (qy_clause *const *each = m->clauses; each < m->rest; each++)
        PF_TRY(add_clause(m, *each));
    m->consumer = qy_find_consumer(m->clauses, m->end, m->joined && !m->answers ? QY_USES_EXISTENCE : m->p->use);
    return merges && !has_shortest_path(m->rest[-1]) ? look_ahead(m) : SLUICE_OK;
}
