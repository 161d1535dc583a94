/*
 * Finds what the result of a subquery, CALL or OPTIONAL MATCH depends on, apart from the graph and the parameters.
 *
 * Something is *volatile* if two calls with the same arguments may differ, or each has an effect: a random function,
 * a procedure without outputs, or a statement that is given as text and may contain those. The binder sets
 * QY_HAS_RANDOM on each expression that contains such a call, also within a subquery.
 */
#include "query/syntax/binder.h"

#define MAX_PROPERTIES 4

static bool has_volatile_name(const char *name)
{
    static const char *const prefixes[] = {"apoc.cypher.", "apoc.when", "apoc.case", "apoc.create.uuids"};
    for (size_t i = 0; i < sizeof prefixes / sizeof *prefixes; i++)
        if (strncmp(name, prefixes[i], strlen(prefixes[i])) == 0)
            return true;
    return false;
}

static void note_volatile_call(qy_binder *b)
{
    b->last_volatile = b->time;
    b->volatile_calls++;
}

void qy_note_expression(qy_binder *b, const qy_expr *e)
{
    if (e->kind == QY_X_FUNCTION && ((e->function->flags & QY_RANDOM) || has_volatile_name(e->function->name)))
        note_volatile_call(b);
}

void qy_note_clause(qy_binder *b, const qy_clause *clause)
{
    if (clause->kind == QY_C_PROCEDURE &&
        (!clause->procedure->output_count || has_volatile_name(clause->procedure->name)))
        note_volatile_call(b);
    if (clause->order.count)
        b->last_sort = b->time;
}

sluice_status qy_bind_subject(qy_binder *b, qy_expr *property)
{
    qy_expr *subject = property->args.items[0];
    const uint32_t slot = subject->kind == QY_X_VARIABLE && subject->symbol ? qy_lookup(b, subject->symbol) : QY_ABSENT;
    if (slot == QY_ABSENT || (b->ast->variables.items[slot].kinds & ~(QY_ENTITIES | QY_IS(QY_NULL))))
        return qy_bind_expression(b, subject);
    const uint32_t last_whole_read = b->ast->variables.items[slot].last_whole_read;
    PF_TRY(qy_bind_expression(b, subject));
    b->ast->variables.items[slot].last_whole_read = last_whole_read;
    return QY_PUSH(b, &b->property_reads, (qy_property_read){property, b->time});
}

static bool has_property(const qy_exprs *properties, const qy_expr *e)
{
    QY_EACH (other, *properties)
        if ((*other)->args.items[0]->slot == e->args.items[0]->slot && qy_name_equal(&(*other)->name, &e->name))
            return true;
    return false;
}

/* Finds none if there are too many. */
static sluice_status find_properties(qy_binder *b, uint32_t first_slot, uint32_t time, qy_exprs *properties)
{
    for (size_t i = b->property_reads.count; i-- > 0 && b->property_reads.items[i].time >= time;) {
        qy_expr *e = b->property_reads.items[i].expr;
        const uint32_t slot = e->args.items[0]->slot;
        if (slot >= first_slot || b->ast->variables.items[slot].last_whole_read >= time || has_property(properties, e))
            continue;
        if (properties->count == MAX_PROPERTIES) {
            properties->count = 0;
            break;
        }
        PF_TRY(QY_PUSH(b, properties, e));
    }
    return SLUICE_OK;
}

sluice_status qy_find_dependencies(qy_binder *b, uint32_t first_slot, uint32_t time, qy_dependencies *ret)
{
    *ret = (qy_dependencies){.is_volatile = b->last_volatile >= time, .sorts = b->last_sort >= time};
    for (uint32_t slot = (uint32_t)b->ast->parameters.count; slot < first_slot; slot++)
        if (b->ast->variables.items[slot].last_read >= time)
            PF_TRY(QY_PUSH(b, &ret->slots, slot));
    return find_properties(b, first_slot, time, &ret->properties);
}
