/*
 * Patterns of variable length of which only the distinct end nodes matter (match.h).
 *
 * One trail to each end node is then as good as all, so such a pattern is planned as if it had the selector ANY, whose
 * search follows each relationship about once (op_select.c). That is right if
 *   - repeated rows do not change the result, and no later clause reads what lies between the ends;
 *   - each condition on those parts can be tested at a step;
 *   - no part of the clause that is matched later can use the same relationships.
 * For the last rule, consecutive relationship patterns that can use the same ones are joined into a *span*. If that is not
 * possible, but the later parts are single relationships, the trail is *provisional*. Those parts then ignore it, and the
 * pattern's last operator looks for another trail wherever they have used one of its relationships.
 *
 * Such a pattern has a quota but no selector, so it is ordered like any expansion.
 */
#include "platform/test_switch.h"
#include "query/graph/graph_intervals.h"
#include "query/plan/match.h"

#define SHORT_TRAILS 2 /* up to these lengths, listing the trails costs no more */
#define SHORT_SPAN   3
#define MAX_LEAST    64 /* a search visits a node once for each length up to the least one */

static bool is_enabled(const matcher *m)
{
    return m->consumer && !pf_test_without("distinct_ends") && !pf_test_without("breadth_first");
}

static uint32_t add_lengths(uint32_t a, uint32_t b)
{
    return a < QY_UNBOUNDED - b ? a + b : QY_UNBOUNDED;
}

/* The elements from node `first` to node `last`, with a quota of one path. */
static sluice_status make_part(matcher *m, const qy_pattern *whole, size_t first, size_t last, qy_pattern **ret_part)
{
    qy_pattern *part;
    qy_element *span;
    bool is_typed = true;
    PF_TRY(QY_NEW(m, part));
    PF_TRY(QY_NEW(m, span));
    *part = *whole;
    part->elements.items += first;
    part->elements.count = part->elements.capacity = last - first + 1;
    part->symbol = part->elements.count == whole->elements.count ? whole->symbol : 0;
    part->quota = 1;
    part->span = span;
    const qy_element *elements = part->elements.items;
    *span = (qy_element){.direction = elements[1].direction, .variable_length = true, .slot = elements[1].slot};
    for (const qy_element *x = elements + 1; x < elements + part->elements.count; x += 2) {
        span->least = add_lengths(span->least, x->least);
        span->most = add_lengths(span->most, x->most);
        span->direction = x->direction == span->direction ? x->direction : ST_BOTH;
        is_typed = is_typed && x->names.count && span->names.count + x->names.count <= QY_MAX_NAMES;
        for (size_t i = 0; is_typed && i < x->names.count; i++)
            PF_TRY(qy_names_add(m->arena, &span->names, x->names.items[i], m->err));
    }
    span->names.count *= is_typed;
    *ret_part = part;
    return SLUICE_OK;
}

static slot_set inner_slots(const matcher *m, const qy_pattern *part)
{
    slot_set inner = {0};
    for (size_t i = 1; i + 1 < part->elements.count; i++)
        add_element(m, &inner, &part->elements.items[i]);
    if (part->symbol)
        add_slot(m, &inner, part->slot);
    return inner;
}

static bool intersects(const slot_set *a, const slot_set *b)
{
    for (size_t i = 0; i < QY_MAX_PATTERN / 64; i++)
        if (a->words[i] & b->words[i])
            return true;
    return false;
}

/* The first two rules, but for the variables of its elements. */
static sluice_status can_search(matcher *m, const slot_set *bound, const qy_pattern *whole, const qy_pattern *part,
                                bool *ret_can)
{
    const edge e = {.pattern = part, .syntax = part->span, .self.slot = part->span->slot};
    const slot_set inner = inner_slots(m, part);
    *ret_can = part->span->least <= MAX_LEAST && part->span->least <= part->span->most;
    if (*ret_can && whole->symbol)
        *ret_can = part->symbol ? qy_match_later_use(m, whole->slot) != PATH_USED
                                : !m->p->ast->variables.items[whole->slot].last_read;
    for (size_t i = 0; *ret_can && i < m->conditions.count; i++) {
        condition c = m->conditions.items[i];
        qy_match_needs(m, &c.needs, c.expr); /* spans are found before the conditions are studied */
        if (c.planned || !intersects(&c.needs, &inner))
            continue;
        const path_test test = qy_match_path_test(m, bound, &e, &c);
        if (test != ON_EACH_NODE && test != ON_EACH_RELATIONSHIP)
            PF_TRY(qy_match_fits_route(m, bound, part, c.expr, ret_can));
    }
    return qy_plan_tick(m->p);
}

sluice_status qy_match_select_ends(matcher *m, const slot_set *bound, later_sharers sharers, edge *e)
{
    const qy_element *x = e->syntax;
    bool can = is_enabled(m) && !is_shortest(e) && !e->pattern->quota && x->most > SHORT_TRAILS;
    if (sharers == NO_SHARERS)
        can = can && (x->body || x->least > 1); /* else a plain breadth-first search serves it */
    else
        can = can && sharers == SINGLE_SHARERS && !pf_test_without("provisional_trails");
    for (uint32_t i = 0; can && i <= (x->body ? x->body->elements.count : 0); i++)
        can = qy_match_later_use(m, x->slot + i) != PATH_USED;
    if (!can)
        return SLUICE_OK;
    const size_t at = (size_t)(x - e->pattern->elements.items);
    qy_pattern *part;
    PF_TRY(make_part(m, e->pattern, at - 1, at + 1, &part));
    PF_TRY(can_search(m, bound, e->pattern, part, &can));
    if (can && (sharers == NO_SHARERS || !qy_match_needs_shortest(m, part))) {
        e->pattern = part;
        e->syntax = part->span;
    }
    return SLUICE_OK;
}

bool qy_match_needs_shortest(const matcher *m, const qy_pattern *part)
{
    const qy_element *x = &part->elements.items[1]; /* nothing reads the variables of a longer part, */
    if (part->elements.count > 3)                   /* unless a Project builds its path from them */
        return part->symbol && m->p->ast->variables.items[part->slot].last_read;
    for (uint32_t i = 0; i <= (x->body ? x->body->elements.count : 0); i++)
        if (qy_match_later_use(m, x->slot + i) != PATH_UNUSED)
            return true;
    return part->symbol && qy_match_later_use(m, part->slot) != PATH_UNUSED;
}

/* ---- spans ---- */

/* Widens [*first, *last] until no other relationship pattern can use the same relationships. False if one of another
 * pattern can. */
static bool enclose_sharers(const qy_clause *clause, const qy_pattern *pattern, size_t *first, size_t *last)
{
    for (size_t own = *first + 1; own < *last; own += 2)
        QY_EACH (other, clause->patterns)
            for (size_t i = 1; i < other->elements.count; i += 2) {
                if ((other == pattern && i > *first && i < *last) ||
                    !may_share_type(&pattern->elements.items[own].names, &other->elements.items[i].names))
                    continue;
                if (other != pattern)
                    return false;
                *(i < *first ? first : last) = i < *first ? i - 1 : i + 1;
                return enclose_sharers(clause, pattern, first, last);
            }
    return true;
}

static bool is_unindexed_property(const matcher *m, const qy_element *node, qy_expr *e)
{
    const char *index = NULL;
    return e->kind == QY_X_PROPERTY && is_variable(e->args.items[0], node->slot) &&
           !qy_graph_is_indexed(m->p->graph, &node->names, &(qy_names){&e->name, 1}) &&
           !qy_graph_has_order(m->p->graph, &(qy_selection){.names = &node->names}, &e->name, &index);
}

/* With an equality, the match might better start there. But a scan is no better start than a fixed end. */
static bool may_be_sought(const matcher *m, const qy_element *node, bool has_fixed_end)
{
    QY_EACH (c, m->conditions) {
        const qy_expr *e = c->expr;
        if (e->kind == QY_X_BINARY && (e->variant == QY_EQUAL || e->variant == QY_IN) &&
            qy_expr_reads(e, node->slot, node->slot + 1) &&
            !(has_fixed_end && is_unindexed_property(m, node, e->args.items[0])))
            return true;
    }
    return false;
}

/* Is the node bound before the pattern, or does a condition give its key or its id? */
static bool is_fixed(const matcher *m, const qy_element *node)
{
    QY_EACH (c, m->conditions) {
        const qy_expr *e = c->expr;
        for (size_t i = 0; i < 2 && e->kind == QY_X_BINARY && e->variant == QY_EQUAL; i++) {
            qy_expr *side = e->args.items[i];
            const bool is_id = qy_expr_calls(side, "elementId");
            if ((is_id || side->kind == QY_X_PROPERTY) && is_variable(side->args.items[0], node->slot) &&
                (is_id || qy_graph_is_indexed(m->p->graph, &node->names, &(qy_names){&side->name, 1})))
                return true;
        }
    }
    return !node->declares;
}

static bool is_only_passed(const matcher *m, const qy_clause *clause, const qy_element *x)
{
    for (uint32_t i = 0; i <= (x->body ? x->body->elements.count : 0); i++)
        if (m->p->ast->variables.items[x->slot + i].last_read > clause->time)
            return false;
    QY_EACH (pattern, clause->patterns)
        QY_EACH (other, pattern->elements)
            if (other != x && other->slot == x->slot)
                return false;
    return true;
}

/* Of the relationship pattern at index `at`. */
static sluice_status find_span(matcher *m, const qy_clause *clause, const qy_pattern *pattern, size_t at, size_t *done)
{
    size_t first = at - 1, last = at + 1;
    bool can = enclose_sharers(clause, pattern, &first, &last) && last - first > 2 && first >= *done;
    const qy_element *left = &pattern->elements.items[first], *right = &pattern->elements.items[last];
    const bool has_fixed_end = can && (is_fixed(m, left) || is_fixed(m, right));
    for (const qy_element *x = left + 1; can && x < right; x++)
        can = is_only_passed(m, clause, x);
    for (const qy_element *node = left + 2; can && node < right; node += 2)
        can = node->declares && !may_be_sought(m, node, has_fixed_end);
    if (!can)
        return SLUICE_OK;
    qy_pattern *part;
    PF_TRY(make_part(m, pattern, first, last, &part));
    PF_TRY(can_search(m, &(slot_set){0}, pattern, part, &can));
    if (!can || part->span->most <= SHORT_SPAN)
        return SLUICE_OK;
    *done = last;
    return QY_PUSH(m, &m->spans, part);
}

sluice_status qy_match_find_spans(matcher *m)
{
    if (!is_enabled(m) || m->bit_count > MAX_SEARCHED)
        return SLUICE_OK;
    for (qy_clause *const *clause = m->clauses; clause < m->rest; clause++)
        QY_EACH (pattern, (*clause)->patterns)
            for (size_t i = 1, done = 0; pattern->selector == QY_EVERY_PATH && i < pattern->elements.count; i += 2)
                if (i > done && pattern->elements.items[i].variable_length)
                    PF_TRY(find_span(m, *clause, pattern, i, &done));
    return SLUICE_OK;
}
