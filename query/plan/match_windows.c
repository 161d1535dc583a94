/*
 * Conditions on neighboring parts of a path, which a listing of trails tests at each step (match.h):
 *
 *   all(i IN range(0, size(r) - 2) WHERE r[i].day < r[i + 1].day)
 *
 * A *position* counts the nodes and relationships of the path, so node i is at 2i. If the body reads the index only to take
 * items at fixed distances from it, those lie in a *window* of positions. A trail with a window that fails has no
 * extension that passes, at either end. The body is copied so that it takes its items from the window, which is given to it
 * in the slot of the index.
 */
#include "platform/test_switch.h"
#include "query/plan/match.h"
#include "query/run/route.h"

#define MAX_OFFSET 64 /* of a constant that is added to the index or the length */

typedef struct path_list { /* its item i is at position 2i + first */
    int64_t first;
    int64_t surplus;        /* its size less the length of the path */
    const qy_expr *mapping; /* the comprehension that computes its items from those of the path, or NULL */
} path_list;

typedef struct rewriter {
    matcher *m;
    const slot_set *bound;
    const qy_op *op;
    const qy_clause *with; /* the later clause that has the condition, or NULL */
    qy_expr *index;
    qy_exprs positions;  /* literals, at first relative to 2 * index */
    int64_t first, last; /* the indexes from `first` to the length plus `last` take no item from outside a list */
    bool reads_path, reads_list, fits;
} rewriter;

/* The expression that a column of the later clause stands for. */
static const qy_expr *resolve(const rewriter *r, const qy_expr *e)
{
    for (size_t i = 0; r->with && i < r->with->keys.count; i++)
        if (is_variable(e, r->with->keys.items[i].slot))
            return r->with->keys.items[i].expr;
    return e;
}

static bool is_path(rewriter *r, const qy_expr *e)
{
    const bool is = r->op->pattern->symbol && is_variable(e, r->op->pattern->slot);
    r->reads_path |= is;
    return is;
}

static bool find_list(rewriter *r, const qy_expr *e, path_list *ret_list)
{
    const qy_element *x = r->op->relationship;
    e = resolve(r, e);
    *ret_list = (path_list){.first = 1};
    if (e->kind == QY_X_COMPREHENSION) {
        const qy_expr *filter = e->args.items[2];
        const bool maps = filter->kind == QY_X_LITERAL && qy_is_true(filter->value) &&
                          find_list(r, e->args.items[1], ret_list) && !ret_list->mapping;
        ret_list->mapping = e;
        return maps;
    }
    if (qy_expr_calls(e, "nodes"))
        *ret_list = (path_list){.surplus = 1};
    if (qy_expr_calls(e, "nodes") || qy_expr_calls(e, "relationships"))
        return is_path(r, e->args.items[0]);
    const bool has_lists = x->body && x->body->elements.count == 3;
    if (e->kind != QY_X_VARIABLE || e->slot < x->slot || e->slot > x->slot + (has_lists ? 3 : 0))
        return false;
    if (e->slot > x->slot)
        ret_list->first = e->slot - x->slot - 1;
    r->reads_list = true;
    return true;
}

static bool is_offset(const qy_expr *e)
{
    return e->kind == QY_X_LITERAL && e->value.kind == QY_INTEGER && e->value.integer >= -MAX_OFFSET &&
           e->value.integer <= MAX_OFFSET;
}

/* Returns x of `x`, `x + 1`, `1 + x` or `x - 1`, and adds the constant to *offset. */
static const qy_expr *remove_offset(const qy_expr *e, int64_t *offset)
{
    if (e->kind != QY_X_BINARY || (e->variant != QY_ADD && e->variant != QY_SUBTRACT))
        return e;
    const qy_expr *left = e->args.items[0], *right = e->args.items[1];
    if (is_offset(right)) {
        *offset += e->variant == QY_ADD ? right->value.integer : -right->value.integer;
        return remove_offset(left, offset);
    }
    if (e->variant != QY_ADD || !is_offset(left))
        return e;
    *offset += left->value.integer;
    return remove_offset(right, offset);
}

/* Is it `range(first, length of the path + last)`? If the trail has a fixed length, the end may be a constant. */
static bool find_range(rewriter *r, const qy_expr *e, int64_t *ret_first, int64_t *ret_last)
{
    path_list list;
    if (!qy_expr_calls(e, "range") || e->args.count != 2 || !is_offset(e->args.items[0]))
        return false;
    *ret_first = e->args.items[0]->value.integer;
    *ret_last = 0;
    const qy_expr *size = resolve(r, remove_offset(e->args.items[1], ret_last));
    const qy_element *trail = r->op->relationship;
    if (is_offset(size) && trail->least == trail->most && trail->most <= MAX_OFFSET) {
        *ret_last += size->value.integer - trail->most;
        r->reads_list = true; /* the range is then that of the trail, and not of a longer path */
        return true;
    }
    if (qy_expr_calls(size, "length") && is_path(r, size->args.items[0]))
        return true;
    if (!qy_expr_calls(size, "size") || !find_list(r, size->args.items[0], &list))
        return false;
    *ret_last += list.surplus;
    return true;
}

/* The item of the window that stands for `e`. */
static sluice_status take_item(rewriter *r, const qy_expr *e, int64_t position, qy_expr **ret_item)
{
    matcher *m = r->m;
    qy_expr *literal;
    PF_TRY(qy_expr_new(m->arena, QY_X_LITERAL, NULL, NULL, &literal, m->err));
    literal->value = qy_integer(position);
    PF_TRY(qy_expr_new(m->arena, QY_X_BINARY, r->index, literal, ret_item, m->err));
    (*ret_item)->variant = QY_INDEX;
    (*ret_item)->at = e->at;
    (*ret_item)->end = e->end;
    return QY_PUSH(m, &r->positions, literal);
}

static bool is_known_at_each_step(const rewriter *r, uint32_t slot)
{
    if (slot == r->index->slot)
        return false;
    return r->m->p->ast->variables.items[slot].local || (slot < r->m->end_slot && has_slot(r->m, r->bound, slot));
}

/* Copies a part of the body. Within the comprehension `mapping`, its variable becomes `item`. */
static sluice_status rewrite(rewriter *r, const qy_expr *e, const qy_expr *mapping, qy_expr *item, qy_expr **ret)
{
    int64_t offset = 0;
    path_list list;
    if (mapping && is_variable(e, mapping->args.items[0]->slot)) {
        *ret = item;
        return SLUICE_OK;
    }
    if (!mapping && e->kind == QY_X_BINARY && e->variant == QY_INDEX &&
        is_variable(remove_offset(e->args.items[1], &offset), r->index->slot) &&
        find_list(r, e->args.items[0], &list)) {
        if (r->first < -offset)
            r->first = -offset;
        if (r->last > list.surplus - 1 - offset)
            r->last = list.surplus - 1 - offset;
        PF_TRY(take_item(r, e, 2 * offset + list.first, ret));
        return list.mapping ? rewrite(r, list.mapping->args.items[3], list.mapping, *ret, ret) : SLUICE_OK;
    }
    if (e->flags || (e->kind == QY_X_VARIABLE && !is_known_at_each_step(r, e->slot)))
        r->fits = false;
    qy_expr *copy;
    PF_TRY(QY_NEW(r->m, copy));
    *copy = *e;
    copy->args = (qy_exprs){0};
    for (size_t i = 0; i < e->args.count && r->fits; i++) {
        PF_TRY(QY_PUSH(r->m, &copy->args, NULL));
        PF_TRY(rewrite(r, e->args.items[i], mapping, item, &copy->args.items[i]));
    }
    *ret = copy;
    return SLUICE_OK;
}

/* Sets the place of the window, and makes the positions relative to it. */
static void place_window(const rewriter *r, qy_window *window)
{
    int64_t low = INT64_MAX, high = INT64_MIN;
    QY_EACH (position, r->positions) {
        low = (*position)->value.integer < low ? (*position)->value.integer : low;
        high = (*position)->value.integer > high ? (*position)->value.integer : high;
    }
    /* Each step adds one index: the last, or from right to left the first. */
    window->least = (uint32_t)(r->first - r->last);
    window->width = (uint32_t)(high - low + 1);
    window->back = (uint32_t)(r->op->reversed ? 2 * r->first + high : -2 * r->last - low);
    QY_EACH (position, r->positions) {
        int64_t *at = &(*position)->value.integer;
        *at = r->op->reversed ? high - *at : *at - low;
    }
}

/* Adds the window of a condition, if it has one. Sets *ret_enforced if that tests all of it. */
static sluice_status add_window(rewriter r, const qy_expr *e, bool *ret_enforced)
{
    const bool is_negated = e->kind == QY_X_NOT;
    const qy_expr *quantifier = is_negated ? e->args.items[0] : e;
    int64_t first = 0, last = 0;
    *ret_enforced = false;
    if (quantifier->kind != QY_X_QUANTIFIER || e->flags || !find_range(&r, quantifier->args.items[1], &first, &last))
        return SLUICE_OK;
    const uint8_t variant = quantifier->variant;
    r.first = first;
    r.last = last;
    r.index = quantifier->args.items[0];
    r.fits = is_negated ? variant == QY_ANY_OF : variant == QY_ALL_OF || variant == QY_NONE_OF;
    qy_window window = {.slot = r.index->slot, .wanted = variant == QY_ALL_OF};
    PF_TRY(rewrite(&r, quantifier->args.items[2], NULL, NULL, &window.test));
    /* In a longer pattern the trail is only a part of the path, and the indexes of the two differ. */
    const bool is_part = r.reads_path && r.op->pattern->elements.count > 3;
    if (!r.fits || !r.positions.count || (is_part && r.reads_list) || qy_match_is_unbounded(r.m->p->ast, window.test))
        return SLUICE_OK;
    place_window(&r, &window);
    *ret_enforced = r.first == first && r.last == last && window.least > 0 && !is_part;
    return QY_PUSH(r.m, &r.m->p->last->windows, window);
}

/* The later clause still tests its condition. */
static sluice_status add_later_windows(rewriter r, const qy_expr *e)
{
    bool is_enforced = false;
    for (size_t i = 0; e->kind == QY_X_AND && i < e->args.count; i++)
        PF_TRY(add_later_windows(r, e->args.items[i]));
    return add_window(r, e, &is_enforced);
}

sluice_status qy_match_add_windows(matcher *m, const slot_set *bound)
{
    qy_op *op = m->p->last;
    rewriter r = {m, bound, .op = op};
    if (pf_test_without("path_windows"))
        return SLUICE_OK;
    QY_EACH (c, m->conditions) {
        if (c->planned)
            continue;
        PF_TRY(add_window(r, c->expr, &c->planned));
        if (c->planned)
            PF_TRY(QY_PUSH(m, &op->enforced, c->expr));
    }
    r.with = m->rest < m->end ? *m->rest : NULL;
    const bool filters_trails = r.with && r.with->kind == QY_C_WITH && r.with->where && op->type == &qy_op_trails &&
                                qy_match_is_plain_projection(r.with) && !(*m->clauses)->optional &&
                                (*m->clauses)->kind == QY_C_MATCH;
    return filters_trails ? add_later_windows(r, r.with->where) : SLUICE_OK;
}
