/*
 * The route of a group or a path selector (query/run/route.h). It takes each condition that a step can test; the others
 * remain for the operator's filters.
 */
#include "query/plan/match.h"
#include "query/run/route.h"

/* Does the expression read only what is bound and these slots? */
static bool reads_only(const matcher *m, slot_set bound, const uint32_t *slots, size_t count, const qy_expr *e)
{
    slot_set needs = {0};
    qy_match_needs(m, &needs, e);
    for (size_t i = 0; i < count; i++)
        add_slot(m, &bound, slots[i]);
    return includes(&bound, &needs);
}

/* The first leg that binds this position of a repetition. */
static size_t leg_at(size_t position)
{
    return position ? (position - 1) / 2 : 0;
}

/* The place for all() or none() over one of the section's lists, or NULL. */
static qy_exprs *place_quantifier(const qy_op *op, const qy_section *section, const qy_expr *list)
{
    if (!section->syntax->body)
        return is_variable(list, section->syntax->slot) ? &section->legs->each[1] : NULL;
    for (size_t i = 0, count = section->slots.count; i < count; i++)
        if (is_variable(list, section->syntax->slot + (uint32_t)(op->reversed ? count - i : i + 1)))
            return &section->legs[leg_at(i)].each[i - 2 * leg_at(i)];
    return NULL;
}

/* The place for a condition of a group's body, or NULL. */
static qy_exprs *place_in_body(const qy_op *op, const qy_section *section, const qy_expr *e)
{
    size_t first = SIZE_MAX, last = 0;
    for (size_t i = 0; i < section->slots.count; i++)
        if (qy_expr_reads(e, section->slots.items[i], section->slots.items[i] + 1)) {
            first = first < i ? first : i;
            last = i;
        }
    return op->pattern->quota && first < 2 * leg_at(last) ? NULL : &section->legs[leg_at(last)].tests;
}

static qy_exprs *place_condition(const matcher *m, const slot_set *bound, const qy_op *op, qy_section *section,
                                 const qy_expr *e)
{
    qy_expr **args = e->args.items;
    if (e->kind == QY_X_REPETITIONS)
        return e->group == section->syntax && reads_only(m, *bound, NULL, 0, args[0])
                   ? place_in_body(op, section, args[0])
                   : NULL;
    if (op->pattern->quota && reads_only(m, *bound, &section->end, 1, e))
        return &section->end_tests;
    if (!section->syntax->variable_length)
        return reads_only(m, *bound, section->slots.items, section->slots.count, e) ? &section->legs->tests : NULL;
    const bool on_each = e->kind == QY_X_QUANTIFIER && (e->variant == QY_ALL_OF || e->variant == QY_NONE_OF);
    return on_each && reads_only(m, *bound, NULL, 0, args[2]) ? place_quantifier(op, section, args[1]) : NULL;
}

/* Without conditions. */
static sluice_status make_section(matcher *m, const qy_op *op, const qy_element *syntax, qy_section *ret_section)
{
    const qy_element *elements = syntax->body ? syntax->body->elements.items : syntax - 1, *span = op->relationship;
    const size_t count = syntax->body ? syntax->body->elements.count : 3;
    qy_section section = {syntax, .leg_count = (uint32_t)count / 2, .end = syntax[op->reversed ? -1 : 1].slot};
    section.counted =
        syntax->most != QY_UNBOUNDED && (int64_t)span->most - span->least != (int64_t)syntax->most - syntax->least;
    PF_TRY(PF_ARENA_NEW(m->arena, section.legs, section.leg_count, m->err));
    for (size_t i = 0; i < count; i++) {
        const qy_element *x = &elements[op->reversed ? count - 1 - i : i];
        PF_TRY(QY_PUSH(m, &section.slots, x->slot));
        if (i % 2)
            section.legs[i / 2].step = (qy_step){.types = x->names, .direction = direction_from(x, op->reversed)};
    }
    *ret_section = section;
    return SLUICE_OK;
}

sluice_status qy_match_fits_route(matcher *m, const slot_set *bound, const qy_pattern *pattern, const qy_expr *e,
                                  bool *ret_fits)
{
    const qy_op op = {.pattern = pattern, .relationship = pattern->span};
    *ret_fits = false;
    for (size_t i = 1; i < pattern->elements.count && !*ret_fits && !(e->flags & QY_HAS_RANDOM); i += 2) {
        qy_section section;
        PF_TRY(make_section(m, &op, &pattern->elements.items[i], &section));
        *ret_fits = place_condition(m, bound, &op, &section, e) != NULL;
    }
    return SLUICE_OK;
}

static sluice_status add_section(matcher *m, const slot_set *bound, qy_op *op, const qy_element *syntax)
{
    qy_section section;
    PF_TRY(make_section(m, op, syntax, &section));
    QY_EACH (c, m->conditions) {
        qy_expr *e = c->expr;
        qy_exprs *place = c->planned || (e->flags & QY_HAS_RANDOM) ? NULL : place_condition(m, bound, op, &section, e);
        if (!place)
            continue;
        c->planned = true;
        PF_TRY(QY_PUSH(m, place, e->kind == QY_X_REPETITIONS ? e->args.items[0] : e));
        PF_TRY(QY_PUSH(m, &op->enforced, e));
    }
    PF_TRY(qy_plan_tick(m->p));
    return QY_PUSH(m, &op->route, section);
}

sluice_status qy_match_route(matcher *m, const slot_set *bound, const edge *e)
{
    qy_op *op = m->p->last;
    for (size_t i = 1, count = e->pattern->elements.count; e->pattern->quota && i < count; i += 2)
        PF_TRY(add_section(m, bound, op, &e->pattern->elements.items[op->reversed ? count - 1 - i : i]));
    return e->pattern->quota ? SLUICE_OK : add_section(m, bound, op, e->syntax);
}
