/* See filter_build.h. Every condition is an ANY (filter_impl.h). */
#include "store/read/filter_impl.h"

sluice_status st_filter_new(st_filter **ret_filter, sluice_error *err)
{
    return PF_NEW(*ret_filter, 1, err);
}

void st_filter_free(st_filter *filter)
{
    if (!filter)
        return;
    pf_arena_free(&filter->arena);
    free(filter->pushed.items);
    free(filter->unindexed.items);
    free(filter);
}

void st_filter_push(st_filter *filter, st_datum value)
{
    if (value.bytes)
        value.bytes = pf_arena_copy(&filter->arena, value.bytes, value.length);
    filter->arena.failed |= PF_ARRAY_PUSH(&filter->pushed, NULL, value) != SLUICE_OK;
}

void st_filter_drop_pushed(st_filter *filter)
{
    filter->pushed.count = 0;
}

st_condition *st_filter_never(st_filter *filter)
{
    filter_node *any = pf_arena_alloc(&filter->arena, 1, sizeof *any);
    if (any)
        any->kind = FILTER_ANY;
    return any;
}

/* A conjunction of one term. */
static st_condition *wrap(st_filter *filter, filter_node *term)
{
    filter_node *nodes = pf_arena_alloc(&filter->arena, 2, sizeof *nodes);
    if (nodes) {
        nodes[0] = (filter_node){FILTER_ANY, .first = &nodes[1], .last = &nodes[1]};
        nodes[1] = (filter_node){FILTER_ALL, .first = term, .last = term};
    }
    return nodes;
}

static int compare_values(const void *a, const void *b, void *type)
{
    return st_datum_compare(*(const st_type *)type, *(const st_datum *)a, *(const st_datum *)b);
}

st_condition *st_filter_compare(st_filter *filter, uint32_t column, st_type type, filter_kind kind)
{
    const size_t count = filter->pushed.count;
    filter_node *node = pf_arena_alloc(&filter->arena, 1, sizeof *node);
    st_datum *values = pf_arena_alloc(&filter->arena, count, sizeof *values);
    filter->pushed.count = 0;
    if (!node || !values || filter->arena.failed)
        return NULL;
    PF_ASSERT(kind == FILTER_EQUAL || (kind < FILTER_ALL && count == 1));
    *node = (filter_node){kind, column, type, .values = values};
    for (size_t i = 0; i < count; i++) {
        const st_datum value = filter->pushed.items[i];
        PF_ASSERT(value.bytes || kind <= FILTER_NOT_EQUAL);
        if (!value.bytes)
            node->null = kind == FILTER_EQUAL;
        else if (kind != FILTER_EQUAL || st_datum_compare(type, value, value) != ST_UNORDERED)
            values[node->count++] = value;
    }
    qsort_r(values, node->count, sizeof *values, compare_values, &type);
    return kind == FILTER_EQUAL && node->count == 0 && !node->null ? st_filter_never(filter) : wrap(filter, node);
}

static void take_children(filter_node *to, const filter_node *from)
{
    to->last->next = from->first;
    to->last = from->last;
}

/* Conjunctions are flattened, so that one lookup can use all their terms. */
st_condition *st_filter_and(st_filter *filter, st_condition *a, st_condition *b)
{
    if (!a || (b && !b->first))
        return b;
    if (!b || !a->first)
        return a;
    a = a->first->next ? wrap(filter, a) : a;
    b = b->first->next ? wrap(filter, b) : b;
    if (a && b)
        take_children(a->first, b->first);
    return a;
}

st_condition *st_filter_or(st_condition *a, st_condition *b)
{
    if (!a || !b)
        return NULL;
    if (a->first && b->first)
        take_children(a, b);
    return a->first ? a : b;
}

bool st_condition_compares(const st_condition *condition, uint32_t column)
{
    const filter_node *all = condition ? condition->first : NULL;
    for (const filter_node *term = all && !all->next ? all->first : NULL; term; term = term->next)
        if (term->kind < FILTER_ALL && term->column == column)
            return true;
    return false;
}

sluice_status st_filter_finish(st_filter **filter, st_condition *root, sluice_error *err)
{
    const bool failed = (*filter)->arena.failed;
    (*filter)->root = root;
    PF_ARRAY_FREE(&(*filter)->pushed);
    if (failed || !root) {
        st_filter_free(*filter);
        *filter = NULL;
    }
    return failed ? pf_fail_memory(err) : SLUICE_OK;
}

bool st_filter_is_never(const st_filter *filter)
{
    return !filter->root->first && filter->unindexed.count == 0;
}
