/*
 * The slots by which an operator tests its input for repeated rows (repeated_rows.h).
 */
#include "query/plan/repeated_rows.h"

#include "platform/test_switch.h"
#include "query/plan/match.h"
#include "query/plan/repeats.h"

#define MAX_SLOTS    512 /* of a chain, up to the last clause that is studied */
#define MAX_CLAUSES  16  /* from an operator with a narrow key to its aggregation */
#define MANY_MATCHES 8   /* for each row; with fewer, filtering them all in vectors is faster than finding the first */

enum {
    BOUND = 1,     /* the input row has it */
    READ = 2,      /* by the operator or a later one */
    AVOIDED = 4,   /* later hops must not repeat its relationships */
    NARROW = 8,    /* it determines what the operator's matches add to the aggregates */
    DEPENDENT = 16 /* on those matches */
};

typedef struct slot_marks { /* earlier slots do not change between two starts of the chain */
    uint32_t first, end;
    uint8_t marks[MAX_SLOTS];
} slot_marks;

static void mark_slot(slot_marks *x, uint32_t slot, uint8_t mark)
{
    if (slot >= x->first && slot < x->end)
        x->marks[slot - x->first] |= mark;
}

static bool has_mark(const slot_marks *x, uint32_t slot, uint8_t mark)
{
    return slot >= x->first && slot < x->end && (x->marks[slot - x->first] & mark);
}

static void mark_reads(slot_marks *x, const qy_expr *e, uint8_t mark)
{
    if (e->kind == QY_X_VARIABLE)
        mark_slot(x, e->slot, mark);
    QY_EACH (arg, e->args)
        mark_reads(x, *arg, mark);
}

/* Starts the marks for the slots of the chain that ends in `last`, and may bind `joined` too. False if it has too many. */
static bool start_marks(slot_marks *x, const qy_op *last, const element *joined, uint32_t end)
{
    while (last->input)
        last = last->input;
    *x = (slot_marks){.first = last->clause->first_slot, .end = end};
    if (joined && joined->slot < x->first)
        x->first = joined->slot;
    return x->first <= end && end - x->first <= MAX_SLOTS;
}

/* Marks the slots before `end` as bound, unless they are local to an expression. */
static void mark_earlier_slots(const qy_ast *ast, slot_marks *x, uint32_t end)
{
    for (uint32_t slot = x->first; slot < end; slot++)
        if (!ast->variables.items[slot].local)
            mark_slot(x, slot, BOUND);
}

static void mark_reads_from(const qy_ast *ast, slot_marks *x, const qy_clause *clause)
{
    for (uint32_t slot = x->first; slot < x->end; slot++)
        if (ast->variables.items[slot].last_read >= clause->time)
            mark_slot(x, slot, READ);
}

/* Appends the bound slots that have the mark `wanted`, and none of `excluded`. */
static sluice_status add_slots(qy_planner *p, const slot_marks *x, uint8_t wanted, uint8_t excluded, qy_slots *slots)
{
    for (uint32_t slot = x->first; slot < x->end; slot++)
        if (has_mark(x, slot, BOUND) && has_mark(x, slot, wanted) && !has_mark(x, slot, excluded))
            PF_TRY(QY_PUSH(p, slots, slot));
    return SLUICE_OK;
}

/* Completes a test from the marks. Leaves *ret_test unchanged if no row could repeat. */
static sluice_status make_test(qy_planner *p, const slot_marks *x, qy_repeat_test test, const qy_repeat_test **ret_test)
{
    for (uint32_t slot = x->first; slot < x->end; slot++)
        test.drops |= has_mark(x, slot, BOUND) && !has_mark(x, slot, READ);
    test.drops &= !pf_test_without("repeated_rows");
    test.tests_all = pf_test_without("rationed_tests");
    PF_TRY(add_slots(p, x, NARROW, 0, &test.slots));
    test.narrow_count = test.slots.count;
    PF_TRY(add_slots(p, x, READ, NARROW, &test.slots));
    test.key_count = test.slots.count;
    PF_TRY(add_slots(p, x, AVOIDED, READ, &test.slots));
    if (test.narrow_count == test.key_count)
        test.narrow_repeat = QY_NEEDS_ALL_ROWS;
    if ((!test.drops && !test.narrow_repeat) || test.key_count + QY_MAX_AVOIDED > QY_MAX_TESTED)
        return SLUICE_OK;
    *ret_test = pf_arena_copy(p->arena, &test, sizeof test);
    return *ret_test ? SLUICE_OK : pf_fail_memory(p->err);
}

/* ---- the narrow key ---- */

static bool is_dependent(const slot_marks *x, const qy_expr *e)
{
    QY_EACH (arg, e->args)
        if (is_dependent(x, *arg))
            return true;
    return e->kind == QY_X_VARIABLE && has_mark(x, e->slot, DEPENDENT);
}

/* Is it null if all dependent slots are, and does it then evaluate nothing that a match would not? */
static bool passes_null_on(const slot_marks *x, const qy_expr *e)
{
    qy_expr *const *args = e->args.items;
    switch (e->kind) {
    case QY_X_VARIABLE:
        return has_mark(x, e->slot, DEPENDENT);
    case QY_X_PROPERTY:
    case QY_X_PROJECTION:
    case QY_X_HAS_LABELS:
    case QY_X_NOT:
        return passes_null_on(x, args[0]);
    case QY_X_BINARY:
        return e->variant != QY_IN && passes_null_on(x, args[0]) && !is_dependent(x, args[1]);
    case QY_X_FUNCTION:
        return e->args.count == 1 && !(e->function->flags & QY_TAKES_NULL) && passes_null_on(x, args[0]);
    case QY_X_CASE: /* one WHEN, and no ELSE */
        return !e->variant && e->args.count == 3 && passes_null_on(x, args[0]) && args[2]->kind == QY_X_LITERAL &&
               args[2]->value.kind == QY_NULL;
    default:
        return false;
    }
}

static bool has_dependent_node(const slot_marks *x, const qy_clause *match)
{
    QY_EACH (pattern, match->patterns)
        QY_EACH (node, pattern->elements)
            if (has_mark(x, node->slot, DEPENDENT))
                return true;
    return false;
}

static bool has_dependent_condition(const slot_marks *x, const qy_clause *clause)
{
    QY_EACH (e, clause->conditions)
        if (is_dependent(x, *e))
            return true;
    return clause->where && is_dependent(x, clause->where);
}

static void mark_pattern(slot_marks *x, const qy_clause *match, uint8_t mark)
{
    for (uint32_t slot = match->first_slot; slot < match->pattern_end; slot++)
        mark_slot(x, slot, mark);
}

/* Marks the dependent slots of a later clause. Lowers *repeat if nulls cannot stand for a match, and clears it if the
 * choice of a match can remove or reorder rows. */
static void follow_matches(slot_marks *x, const qy_clause *clause, qy_repeat *repeat)
{
    if (clause->kind == QY_C_MATCH) {
        const bool has_node = has_dependent_node(x, clause);
        if (!has_node && !has_dependent_condition(x, clause))
            return;
        mark_pattern(x, clause, DEPENDENT);
        if (!clause->optional)
            *repeat = QY_NEEDS_ALL_ROWS;
        else if (!has_node)
            *repeat = QY_NEEDS_FIRST_ROW;
        return;
    }
    QY_EACH (key, clause->keys) {
        if (!is_dependent(x, key->expr))
            continue;
        mark_slot(x, key->slot, DEPENDENT);
        if (!passes_null_on(x, key->expr))
            *repeat = QY_NEEDS_FIRST_ROW;
    }
    if (!qy_match_is_plain_projection(clause) || has_dependent_condition(x, clause))
        *repeat = QY_NEEDS_ALL_ROWS;
}

/* Marks what a clause reads, if it decides which rows remain, or computes a dependent or narrow slot. */
static void mark_narrow_reads(slot_marks *x, const qy_clause *clause)
{
    bool matters = !clause->optional;
    for (uint32_t slot = clause->first_slot; clause->optional && slot < clause->pattern_end; slot++)
        matters |= has_mark(x, slot, DEPENDENT | NARROW);
    if (!matters)
        return;
    if (clause->where)
        mark_reads(x, clause->where, NARROW);
    QY_EACH (e, clause->conditions)
        mark_reads(x, *e, NARROW);
    QY_EACH (pattern, clause->patterns)
        QY_EACH (node, pattern->elements)
            mark_slot(x, node->slot, NARROW);
    QY_EACH (key, clause->keys)
        if (has_mark(x, key->slot, DEPENDENT | NARROW))
            mark_reads(x, key->expr, NARROW);
}

static bool may_narrow(qy_clause *const *clause, qy_clause *const *consumer, qy_clause *const *end)
{
    return consumer < end && consumer - clause <= MAX_CLAUSES && (*consumer)->aggregates.count &&
           !pf_test_without("narrow_keys");
}

/* Given the operator's own slots as dependent, marks what the clauses from `later` on add to the narrow key. Returns what
 * a row needs that repeats it. */
static qy_repeat mark_narrow_key(slot_marks *x, qy_clause *const *later, qy_clause *const *consumer)
{
    qy_repeat repeat = QY_NEEDS_NULL_ROW;
    for (qy_clause *const *each = later; each < consumer && repeat; each++)
        follow_matches(x, *each, &repeat);
    if (!repeat)
        return QY_NEEDS_ALL_ROWS;
    QY_EACH (key, (*consumer)->keys) {
        if (is_dependent(x, key->expr))
            return QY_NEEDS_ALL_ROWS;
        mark_reads(x, key->expr, NARROW);
    }
    QY_EACH (aggregate, (*consumer)->aggregates) {
        const qy_expr *e = aggregate->expr;
        if (!is_dependent(x, e))
            continue;
        mark_reads(x, e, NARROW);
        if (e->args.count > 1 || !passes_null_on(x, e->args.items[0]))
            repeat = QY_NEEDS_FIRST_ROW;
    }
    for (qy_clause *const *each = consumer; each > later; each--)
        mark_narrow_reads(x, each[-1]);
    return repeat;
}

/* ---- within a pattern ---- */

/* What the remaining moves and conditions read decides which rows remain, so it is in the narrow key too. */
static void mark_remaining_reads(const matcher *m, const slot_set *bound, slot_marks *x)
{
    QY_EACH (c, m->conditions)
        if (!c->planned)
            mark_reads(x, c->expr, READ | NARROW);
    QY_EACH (e, m->edges)
        for (int side = 0; side < 2 && !has_slot(m, bound, e->self.slot); side++)
            mark_slot(x, e->ends[side]->slot, READ | NARROW);
    QY_EACH (each, m->patterns) {
        const qy_pattern *pattern = *each;
        QY_EACH (e, pattern->postfilters)
            mark_reads(x, *e, READ | NARROW);
        if (pattern->symbol && !has_slot(m, bound, pattern->slot) &&
            m->p->ast->variables.items[pattern->slot].last_read)
            mark_reads(x, pattern->path, READ | NARROW);
    }
    if (m->joined)
        mark_slot(x, m->joined->slot, READ | NARROW);
}

static uint64_t most_hops(const edge *e)
{
    return e->syntax->variable_length ? e->syntax->most : 1;
}

/* Marks the relationships that later hops must avoid, and counts those hops. Only the relationships of one clause are
 * compared as a set; any others join the key. False if there are too many. */
static bool mark_avoided(const matcher *m, const slot_set *bound, slot_marks *x, uint32_t *ret_hops)
{
    const qy_clause *clause = NULL;
    uint64_t avoided = 0, hops = 0;
    QY_EACH (later, m->edges) {
        bool avoids = false;
        QY_EACH (earlier, m->edges) {
            const uint32_t slot = earlier->self.slot;
            if (has_slot(m, bound, later->self.slot) || !has_slot(m, bound, slot) || has_mark(x, slot, READ) ||
                !must_differ(later, earlier))
                continue;
            if (clause && clause != earlier->clause) {
                mark_slot(x, slot, READ);
                continue;
            }
            clause = earlier->clause;
            avoids = true;
            avoided += has_mark(x, slot, AVOIDED) ? 0 : most_hops(earlier);
            mark_slot(x, slot, AVOIDED);
        }
        hops += avoids ? most_hops(later) : 0;
    }
    *ret_hops = (uint32_t)hops;
    return avoided <= QY_MAX_AVOIDED && hops <= QY_MAX_LATER_HOPS;
}

/* Is it a single hop to a new node, of which the rest of the pattern is independent? */
static bool is_leaf(const matcher *m, const slot_set *bound, const move *step)
{
    if (!step || step->kind != EXPAND || step->edge->syntax->variable_length || has_slot(m, bound, step->to->slot))
        return false;
    QY_EACH (pattern, m->patterns)
        if ((*pattern)->symbol || (*pattern)->quota)
            return false;
    QY_EACH (later, m->edges) {
        if (has_slot(m, bound, later->self.slot))
            continue;
        if (later != step->edge && (later->ends[0] == step->to || later->ends[1] == step->to))
            return false;
        QY_EACH (other, m->edges)
            if (must_differ(later, other) && (other == step->edge || has_slot(m, bound, other->self.slot)))
                return false;
    }
    return true;
}

/* A required hop decides whether a row remains, so nulls cannot stand for its first match. */
static void narrow_leaf(const matcher *m, const slot_set *bound, const move *step, slot_marks *x, qy_repeat_test *test)
{
    const slot_set after = qy_match_after(m, *bound, step);
    mark_slot(x, step->to->slot, DEPENDENT);
    mark_slot(x, step->edge->self.slot, DEPENDENT);
    QY_EACH (c, m->conditions) {
        if (c->planned || !is_dependent(x, c->expr))
            continue;
        if (!includes(&after, &c->needs) || step->kept < MANY_MATCHES)
            return;
        test->filters_matches = true;
    }
    if (mark_narrow_key(x, m->rest, m->consumer))
        test->narrow_repeat = QY_NEEDS_FIRST_ROW;
}

sluice_status qy_plan_move_repeats(matcher *m, const slot_set *bound, const move *step, const qy_repeat_test **ret_test)
{
    qy_repeat_test test = {0};
    slot_marks x;
    *ret_test = NULL;
    if (!m->consumer || !m->p->last || m->bit_count > MAX_SEARCHED)
        return SLUICE_OK;
    const bool narrows = may_narrow(m->rest, m->consumer, m->end) && is_leaf(m, bound, step);
    if (!start_marks(&x, m->p->last, m->joined, narrows ? (*m->consumer)->first_slot : m->end_slot))
        return SLUICE_OK;
    QY_EACH (e, m->edges)
        if (e->provisional && has_slot(m, bound, e->self.slot)) /* its recheck reads the whole match */
            return SLUICE_OK;
    if (!m->joined) /* the chain of a semi-join binds only its own pattern */
        mark_earlier_slots(m->p->ast, &x, m->first_slot);
    for (uint32_t slot = m->first_slot; slot < m->end_slot; slot++)
        if (bit_of(m, slot) && has_slot(m, bound, slot))
            mark_slot(&x, slot, BOUND);
    mark_remaining_reads(m, bound, &x);
    if (m->rest < m->end)
        mark_reads_from(m->p->ast, &x, *m->rest);
    if (narrows)
        narrow_leaf(m, bound, step, &x, &test);
    return mark_avoided(m, bound, &x, &test.later_hops) ? make_test(m->p, &x, test, ret_test) : SLUICE_OK;
}

/* ---- OPTIONAL MATCH ---- */

sluice_status qy_plan_optional_repeats(qy_planner *p, qy_clause *const *clause, qy_clause *const *end)
{
    qy_clause *const *consumer = p->last->input ? qy_find_consumer(clause, end, p->use) : NULL;
    if (!consumer)
        return SLUICE_OK;
    const bool narrows = may_narrow(clause, consumer, end);
    qy_repeat_test test = {0};
    slot_marks x;
    if (!start_marks(&x, p->last, NULL, (*(narrows ? consumer : clause))->first_slot))
        return SLUICE_OK;
    mark_earlier_slots(p->ast, &x, (*clause)->first_slot);
    mark_reads_from(p->ast, &x, *clause);
    if (narrows) {
        mark_pattern(&x, *clause, DEPENDENT);
        test.narrow_repeat = mark_narrow_key(&x, clause + 1, consumer);
        mark_narrow_reads(&x, *clause);
    }
    const qy_op *op = p->last, *inner = op->inner.items[0];
    test.filters_matches = inner->filters.count > 0;
    if (test.narrow_repeat == QY_NEEDS_FIRST_ROW && test.filters_matches &&
        inner->rows < MANY_MATCHES * op->input->rows)
        test.narrow_repeat = QY_NEEDS_ALL_ROWS;
    return make_test(p, &x, test, &p->last->repeats);
}
