/*
 * Conditions that allow an element only some labels or types, such as `n:A OR n:B` and `type(r) = $type` (match.h).
 *
 * A choice that the text spells out becomes the element's names. Any other is computed when the element's anchor starts.
 * Either way it only narrows: the condition is still tested.
 */
#include "platform/test_switch.h"
#include "query/graph/graph_statistics.h"
#include "query/plan/match.h"
#include "query/run/labels.h"

typedef struct finder {
    matcher *m;
    uint32_t slot;
    uint32_t label; /* the variable of an enclosing any() over the element's labels, or UINT32_MAX */
    qy_exprs found; /* each gives a name or a list of them */
} finder;

static bool calls_on(const finder *f, const qy_expr *e, const char *function)
{
    return qy_expr_calls(e, function) && is_variable(e->args.items[0], f->slot);
}

/* Is it null, or else the element's type, its labels, or one of them? */
static bool is_own_name(const finder *f, const qy_expr *e)
{
    if ((e->kind == QY_X_BINARY && e->variant == QY_INDEX) || qy_expr_calls(e, "head") || qy_expr_calls(e, "last"))
        return calls_on(f, e->args.items[0], "labels");
    return calls_on(f, e, "type") || calls_on(f, e, "labels") || is_variable(e, f->label);
}

static sluice_status add_names(finder *f, qy_expr *e, bool *ret_found)
{
    slot_set needs = {0};
    if (e->kind == QY_X_LIST && e->args.count > 0) {
        *ret_found = true;
        for (size_t i = 0; i < e->args.count && *ret_found; i++)
            PF_TRY(add_names(f, e->args.items[i], ret_found));
        return SLUICE_OK;
    }
    qy_match_needs(f->m, &needs, e);
    *ret_found = !e->flags && includes(&(slot_set){0}, &needs) && !qy_match_is_unbounded(f->m->p->ast, e) &&
                 (f->label == UINT32_MAX || !qy_expr_reads(e, f->label, f->label + 1));
    return *ret_found ? QY_PUSH(f->m, &f->found, e) : SLUICE_OK;
}

static sluice_status add_label(finder *f, const qy_name *label, bool *ret_found)
{
    qy_expr *literal;
    PF_TRY(qy_expr_new(f->m->arena, QY_X_LITERAL, NULL, NULL, &literal, f->m->err));
    literal->value = qy_string(label->text, label->length);
    return add_names(f, literal, ret_found);
}

/* Sets *ret_found if the condition is true only for an element with one of the names that this appends. */
static sluice_status find_choice(finder *f, const qy_expr *e, bool *ret_found)
{
    qy_expr **args = e->args.items;
    const size_t earlier = f->found.count;
    *ret_found = e->kind == QY_X_OR;
    if (e->kind == QY_X_AND || e->kind == QY_X_OR) {
        for (size_t i = 0; i < e->args.count && *ret_found == (e->kind == QY_X_OR); i++)
            PF_TRY(find_choice(f, args[i], ret_found));
    } else if (e->kind == QY_X_HAS_LABELS && e->labels.count && is_variable(args[0], f->slot)) {
        PF_TRY(add_label(f, e->labels.items, ret_found));
    } else if (e->kind == QY_X_HAS_COMPUTED && e->args.count == 2 && is_variable(args[0], f->slot)) {
        PF_TRY(add_names(f, args[1], ret_found));
    } else if (e->kind == QY_X_BINARY && (e->variant == QY_EQUAL || e->variant == QY_IN)) {
        const bool is_left = is_own_name(f, args[0]) && (e->variant == QY_EQUAL || !calls_on(f, args[0], "labels"));
        if (is_left || is_own_name(f, args[1]))
            PF_TRY(add_names(f, args[is_left], ret_found));
    } else if (e->kind == QY_X_QUANTIFIER && e->variant == QY_ANY_OF && f->label == UINT32_MAX &&
               calls_on(f, args[1], "labels")) {
        f->label = args[0]->slot;
        PF_TRY(find_choice(f, args[2], ret_found));
        f->label = UINT32_MAX;
    }
    f->found.count = *ret_found ? f->found.count : earlier;
    return SLUICE_OK;
}

/* Leaves *ret_names empty unless the planner knows all values. */
static sluice_status compute_names(const matcher *m, const qy_exprs *choice, qy_names *ret_names)
{
    bool is_valid = true;
    *ret_names = (qy_names){0};
    QY_EACH (e, *choice)
        PF_TRY(qy_add_alternatives(m->arena, qy_plan_constant(m->p, *e), ret_names, &is_valid, m->err));
    ret_names->count *= is_valid;
    return SLUICE_OK;
}

static bool is_literal(const qy_exprs *choice)
{
    QY_EACH (e, *choice)
        if ((*e)->kind != QY_X_LITERAL)
            return false;
    return true;
}

/* A node keeps its labels if a constraint on them may serve a lookup. A relationship's types have no other test. */
static bool is_better(const matcher *m, const element *x, const qy_names *choice)
{
    return !x->names.count ||
           (!x->relationship && !x->lookups.count && !(m->joined && x->slot == m->joined->slot) &&
            qy_graph_most_elements(m->p->graph, false, choice) < qy_graph_most_elements(m->p->graph, false, &x->names));
}

static void replace_names(matcher *m, element *x, qy_names choice)
{
    QY_EACH (c, m->conditions)
        if (c->expr->kind == QY_X_HAS_LABELS && is_variable(c->expr->args.items[0], x->slot))
            c->planned = false;
    x->names = choice;
}

sluice_status qy_match_narrow_names(matcher *m, element *x)
{
    if (!bit_of(m, x->slot) || pf_test_without("label_choice"))
        return SLUICE_OK;
    QY_EACH (c, m->conditions) {
        finder f = {m, x->slot, .label = UINT32_MAX};
        bool found = false;
        qy_names names;
        if (c->planned || !has_slot(m, &c->needs, x->slot) || (!x->relationship && c->expr->kind == QY_X_HAS_LABELS))
            continue;
        PF_TRY(find_choice(&f, c->expr, &found));
        if (!found)
            continue;
        PF_TRY(qy_plan_tick(m->p));
        PF_TRY(compute_names(m, &f.found, &names));
        if (names.count && is_literal(&f.found) && is_better(m, x, &names)) {
            replace_names(m, x, names);
            x->choice.count = x->chosen.count = 0;
            c->share = 1;
        } else if (!x->names.count && !x->choice.count) {
            x->choice = f.found;
            x->chosen = names;
            c->measured = names.count > 0;
            c->share = c->measured ? 1 : c->share;
            m->p->plan->has_guesses = true;
        }
    }
    return SLUICE_OK;
}
