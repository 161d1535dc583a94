/*
 * Finds the assignments that are increments, for the merge rule `sum` (query/graph/increments.h).
 *
 * An increment is a sum of the property's own value, its *term*, and an *amount* that does not depend on that value.
 * An amount is independent if it is *input*: computed only from literals, parameters and LOAD CSV. Any other amount is
 * independent if the statement has not read a property of that name up to there. Conditions and sort keys of clauses, and the
 * terms of other increments, do not count as reads, since no amount gets their values.
 *
 * Any other assignment that is not independent is *derived*: it may compute the new value from the former one.
 *
 * The binder has bounded the depth of every expression here.
 */
#include "query/syntax/binder.h"

#define WATCHED_ITEMS 64

/* Are both the same expression of variables, parameters and literals?
 * NOLINTNEXTLINE(misc-no-recursion) */
static bool is_same_expr(const qy_expr *a, const qy_expr *b)
{
    if (a->kind != b->kind || a->variant != b->variant)
        return false;
    switch (a->kind) {
    case QY_X_VARIABLE:
    case QY_X_PARAMETER:
        return a->slot == b->slot;
    case QY_X_LITERAL:
        return qy_order(a->value, b->value) == 0;
    case QY_X_PROPERTY:
        return qy_name_equal(&a->name, &b->name) && is_same_expr(a->args.items[0], b->args.items[0]);
    case QY_X_BINARY:
        return is_same_expr(a->args.items[0], b->args.items[0]) && is_same_expr(a->args.items[1], b->args.items[1]);
    default:
        return false;
    }
}

/* Ignores the part `except`, which may be NULL.
 * NOLINTNEXTLINE(misc-no-recursion) */
static bool is_input(const qy_binder *b, const qy_expr *e, const qy_expr *except)
{
    if (e == except)
        return true;
    if (e->kind == QY_X_VARIABLE)
        return b->ast->variables.items[e->slot].is_input;
    QY_EACH (arg, e->args)
        if (!is_input(b, *arg, except))
            return false;
    return e->kind != QY_X_SUBQUERY;
}

void qy_note_source(qy_binder *b, uint32_t slot, const qy_expr *source)
{
    b->ast->variables.items[slot].is_input = b->ast->query->writes && is_input(b, source, NULL);
}

sluice_status qy_note_read(qy_binder *b, qy_expr *read)
{
    const bool has_properties = (read->args.items[0]->kinds & (QY_ENTITIES | QY_IS(QY_MAP))) != 0;
    return b->ast->query->writes && has_properties ? QY_PUSH(b, &b->reads, read) : SLUICE_OK;
}

/* May the expression be an element or a copy of one? A stored property is neither. */
static bool may_hold_properties(const qy_binder *b, const qy_expr *e)
{
    return (e->kinds & (QY_ENTITIES | QY_IS(QY_MAP))) && e->kind != QY_X_PROPERTY && !is_input(b, e, NULL);
}

/* The functions of openCypher itself take no value out of a map, so only those of a library count. */
sluice_status qy_note_call(qy_binder *b, qy_expr *call)
{
    if (!b->ast->query->writes || strncmp(call->function->name, "apoc.", strlen("apoc.")) != 0)
        return SLUICE_OK;
    QY_EACH (arg, call->args)
        if (may_hold_properties(b, *arg))
            return QY_PUSH(b, &b->reads, call);
    return SLUICE_OK;
}

bool qy_may_read_any_property(const qy_expr *read)
{
    if (read->kind == QY_X_BINARY)
        return (read->args.items[1]->kinds & QY_IS(QY_STRING)) != 0;
    return read->kind != QY_X_PROPERTY;
}

static bool may_name(const qy_expr *read, const qy_expr *other)
{
    if (read->kind == QY_X_PROPERTY)
        return other->kind != QY_X_PROPERTY || qy_name_equal(&read->name, &other->name);
    return qy_may_read_any_property(read);
}

/* A map may be a copy of the element, unless it is input. */
static bool may_read_element(const qy_binder *b, const qy_expr *read, const qy_expr *element)
{
    const qy_expr *subject = read->args.items[0];
    if (read->kind != QY_X_PROPERTY && read->kind != QY_X_BINARY) /* a call, whose arguments were tested */
        return true;
    return is_same_expr(subject, element) || !is_input(b, subject, NULL);
}

/* A nested statement gets its elements as parameters, and then their properties pass for input. */
static bool is_input_alone(const qy_binder *b, const qy_expr *element, const qy_expr *value, const qy_expr *except)
{
    return !is_input(b, element, NULL) && is_input(b, value, except);
}

static bool is_independent(const qy_binder *b, const qy_update *update, const qy_expr *term)
{
    const qy_expr *element = update->target->args.items[0];
    if (is_input_alone(b, element, update->value, term))
        return true;
    QY_EACH (read, b->reads)
        if (*read != term && may_name(*read, update->target) && may_read_element(b, *read, element))
            return false;
    return true;
}

static bool is_sum(const qy_expr *e)
{
    return e->kind == QY_X_BINARY && (e->variant == QY_ADD || e->variant == QY_SUBTRACT);
}

static bool is_zero(const qy_expr *e)
{
    return e->kind == QY_X_LITERAL && qy_order(e->value, qy_integer(0)) == 0;
}

/* The read of the target that `e` adds, or NULL. It may default to 0; each side of a merge would add any other default.
 * NOLINTNEXTLINE(misc-no-recursion) */
static const qy_expr *find_term(const qy_expr *e, const qy_expr *target)
{
    if (is_sum(e)) {
        const qy_expr *term = find_term(e->args.items[0], target);
        return term || e->variant != QY_ADD ? term : find_term(e->args.items[1], target);
    }
    if (e->args.count == 2 && is_zero(e->args.items[1]) && qy_expr_calls(e, "coalesce"))
        e = e->args.items[0];
    return is_same_expr(e, target) ? e : NULL;
}

static void forget_read(qy_binder *b, const qy_expr *read)
{
    for (size_t i = b->reads.count; i-- > 0;)
        if (b->reads.items[i] == read) {
            b->reads.items[i] = b->reads.items[--b->reads.count];
            return;
        }
}

sluice_status qy_find_increment(qy_binder *b, qy_update *update)
{
    const qy_expr *term = is_sum(update->value) ? find_term(update->value, update->target) : NULL;
    if (!term)
        return SLUICE_OK;
    if (b->reads.count > WATCHED_ITEMS)
        PF_TRY(st_watch_step(b->ast->watch, 0, b->err));
    update->is_increment = is_independent(b, update, term);
    if (update->is_increment)
        forget_read(b, term);
    return SLUICE_OK;
}

/* Is `value` an element's property with the target's name? */
static bool is_namesake(const qy_expr *value, const qy_expr *target)
{
    return value->kind == QY_X_PROPERTY && target->kind == QY_X_PROPERTY &&
           qy_name_equal(&value->name, &target->name) && !(value->args.items[0]->kinds & QY_IS(QY_MAP));
}

/* Does the update only copy an element's property of the same name, or choose between that and input? */
static bool is_copy(const qy_binder *b, const qy_update *update)
{
    const qy_expr *value = update->value;
    if (update->kind != QY_U_SET_PROPERTY)
        return !(value->kinds & QY_IS(QY_MAP));
    if (!qy_expr_calls(value, "coalesce"))
        return is_namesake(value, update->target);
    QY_EACH (arg, value->args)
        if (!is_namesake(*arg, update->target) && !is_input_alone(b, update->target->args.items[0], *arg, NULL))
            return false;
    return true;
}

sluice_status qy_find_sources(qy_binder *b, qy_update *update)
{
    const bool sets_one = update->kind == QY_U_SET_PROPERTY;
    const qy_expr *element = sets_one ? update->target->args.items[0] : update->target;
    update->follows_addition = b->has_addition;
    if (update->is_increment || is_copy(b, update) || is_input_alone(b, element, update->value, NULL))
        return SLUICE_OK;
    if (b->reads.count > WATCHED_ITEMS)
        PF_TRY(st_watch_step(b->ast->watch, 0, b->err));
    QY_EACH (read, b->reads) {
        if (!may_read_element(b, *read, element) || (sets_one && !may_name(*read, update->target)))
            continue;
        PF_TRY(QY_PUSH(b, &update->sources, *read));
        if (sets_one)
            break;
    }
    return SLUICE_OK;
}

static bool is_amount_on_match(const qy_clause *merge, const qy_update *update)
{
    QY_EACH (other, merge->on_match) {
        if (!other->is_increment || !is_same_expr(other->target, update->target))
            continue;
        qy_expr *const *operands = other->value->args.items;
        return other->value->variant == QY_ADD && !is_sum(operands[0]) && is_same_expr(operands[1], update->value);
    }
    return false;
}

/* ON CREATE SET x.p = e ON MATCH SET x.p = x.p + e adds `e` in either case. */
sluice_status qy_find_first_increments(qy_binder *b, const qy_clause *merge)
{
    QY_EACH (update, merge->updates) {
        if (merge->on_match.count > WATCHED_ITEMS)
            PF_TRY(st_watch_step(b->ast->watch, 0, b->err));
        update->is_first_increment = update->kind == QY_U_SET_PROPERTY && is_amount_on_match(merge, update);
    }
    return SLUICE_OK;
}
