#include "query/syntax/ast.h"

bool qy_grow(pf_arena *arena, void *items, size_t *capacity, size_t size)
{
    size_t larger = *capacity ? 2 * *capacity : 2;
    void *old, *grown = pf_arena_alloc(arena, larger, size);
    if (!grown)
        return false;
    memcpy(&old, items, sizeof old);
    if (*capacity)
        memcpy(grown, old, *capacity * size);
    memcpy(items, &grown, sizeof grown);
    *capacity = larger;
    return true;
}

sluice_status qy_expr_new(pf_arena *arena, uint8_t kind, qy_expr *a, qy_expr *b, qy_expr **ret, sluice_error *err)
{
    qy_expr *e;
    PF_TRY(PF_ARENA_NEW(arena, e, 1, err));
    *e = (qy_expr){.kind = kind, .kinds = QY_ANY, .item_kinds = QY_ANY};
    if (a) {
        const qy_expr *last = b ? b : a;
        PF_TRY(PF_ARENA_NEW(arena, e->args.items, 2, err));
        e->args.items[0] = a;
        e->args.items[1] = b;
        e->args.count = b ? 2 : 1;
        e->args.capacity = 2;
        e->flags = a->flags | last->flags;
        e->at = a->at;
        e->end = last->end;
    }
    *ret = e;
    return SLUICE_OK;
}

bool qy_expr_reads(const qy_expr *e, uint32_t first, uint32_t end)
{
    QY_EACH (arg, e->args)
        if (qy_expr_reads(*arg, first, end))
            return true;
    return e->kind == QY_X_VARIABLE && e->slot >= first && e->slot < end;
}

bool qy_expr_calls(const qy_expr *e, const char *function)
{
    return (e->kind == QY_X_FUNCTION || e->kind == QY_X_AGGREGATE) &&
           e->function == qy_function_find(function, strlen(function));
}

bool qy_name_equal(const qy_name *a, const qy_name *b)
{
    return a->length == b->length && memcmp(a->text, b->text, a->length) == 0;
}

sluice_status qy_names_add(pf_arena *arena, qy_names *names, qy_name name, sluice_error *err)
{
    if (names->count == QY_MAX_NAMES)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "a pattern lists more than %d labels or types", QY_MAX_NAMES);
    size_t capacity = names->count; /* it is full at each power of two */
    if (!(capacity & (capacity - 1)) && !qy_grow(arena, &names->items, &capacity, sizeof name))
        return pf_fail_memory(err);
    names->items[names->count++] = name;
    return SLUICE_OK;
}

qy_clause *qy_branch_return(const qy_branch *branch)
{
    qy_clause *last = branch->clauses.items[branch->clauses.count - 1];
    return last->kind == QY_C_RETURN ? last : NULL;
}

sluice_status qy_fail_length(sluice_error *err)
{
    pf_fail(err, SLUICE_RESOURCE_LIMIT, "the statement has more than %d clauses or operators", QY_MAX_OPERATORS);
    pf_hint(err, "pass repeated data as a parameter, and UNWIND it");
    return SLUICE_RESOURCE_LIMIT;
}

sluice_status qy_fail_nesting(sluice_error *err)
{
    pf_fail(err, SLUICE_RESOURCE_LIMIT, "the statement is nested more than %d levels deep", QY_MAX_NESTING);
    pf_hint(err, "compute the parts in steps, with WITH");
    return SLUICE_RESOURCE_LIMIT;
}
