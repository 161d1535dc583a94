/*
 * `value IN list` through a hash index, for a list that stays the same from row to row (run.h).
 *
 * An index holds positions, so it also serves a list that is computed again. A run has few of them, as far as
 * its ledger has room; other lists are walked. So are those in which a container or a datetime is
 * sought: these can be equal, or compare as null, without being equivalent.
 */
#include "query/run/run.h"

#include "platform/check.h"
#include "platform/test_switch.h"

#define LEAST_ITEMS 6
#define LEAST_USES  4 /* building costs about so many walks */
#define MAX_INDEXES 16
#define UNINDEXED   (QY_CONTAINERS | QY_DATETIMES)

typedef struct qy_list_index {
    struct qy_list_index *next;
    const qy_expr *list;
    bool constant; /* throughout the run */
    bool built, has_null;
    uint64_t scope, uses;
    size_t length, mask;
    uint32_t *slots;  /* 1 + a position; 0: free */
    pf_extent extent; /* owns them */
    pf_budget *budget;
    pf_cache evictable;
} qy_list_index;

/* The slot of an equivalent item, or the free one where it belongs. Collisions count at the next tick. */
static uint32_t *probe(qy_run *run, const qy_list_index *index, qy_value list, qy_value value)
{
    size_t at = qy_hash(value) & index->mask;
    for (; index->slots[at] && qy_order(value, list.items[index->slots[at] - 1]) != 0; at = (at + 1) & index->mask)
        run->steps++;
    return &index->slots[at];
}

/* One that cannot spill stays, since it may be in use. */
static void spill_index(void *context)
{
    qy_list_index *index = context;
    if (pf_extent_spill(index->budget, &index->extent))
        index->slots = index->extent.data;
}

void qy_list_indexes_free(qy_run *run)
{
    for (qy_list_index *index = run->list_indexes; index; index = index->next) {
        pf_cache_unregister(&index->evictable);
        pf_extent_free(index->budget, &index->extent);
    }
}

static sluice_status build(qy_run *run, qy_list_index *index, qy_value list)
{
    size_t size = 32;
    while (size < 3 * (size_t)list.length)
        size *= 2;
    if (size * sizeof *index->slots > index->extent.bytes) {
        index->budget = &run->ledger->budgets[PF_FOR_LISTS];
        pf_extent_free(index->budget, &index->extent);
        if (!pf_test_without("in_set"))
            index->extent = pf_extent_take(index->budget, size * sizeof *index->slots);
        if (!(index->slots = index->extent.data))
            return SLUICE_OK;
        pf_cache_register(&index->evictable, index->budget, spill_index, index);
    }
    memset(index->slots, 0, size * sizeof *index->slots);
    index->mask = size - 1;
    index->has_null = false;
    for (uint32_t i = 0; i < list.length; i++) {
        PF_TRY(qy_tick(run, 1 + qy_cost(list.items[i])));
        index->has_null |= list.items[i].kind == QY_NULL;
        if (!qy_has_kind(list.items[i], UNINDEXED))
            *probe(run, index, list, list.items[i]) = i + 1;
    }
    index->built = true;
    return SLUICE_OK;
}

/* Leaves *ret NULL if the list has no index. */
static sluice_status find_index(qy_run *run, const qy_expr *e, uint64_t scope, qy_value list, const qy_list_index **ret)
{
    qy_list_index *index = run->list_indexes;
    size_t count = 0;
    for (; index && index->list != e; index = index->next)
        count++;
    if (count == MAX_INDEXES)
        return SLUICE_OK;
    if (!index) {
        PF_TRY(PF_ARENA_NEW(&run->arena, index, 1, run->cx.err));
        *index = (qy_list_index){run->list_indexes, e, .constant = !qy_expr_reads(e, 0, UINT32_MAX)};
        run->list_indexes = index;
    }
    if (!index->constant && !scope)
        return SLUICE_OK;
    if (index->length != list.length || (!index->constant && index->scope != scope))
        index->built = false, index->uses = 0, index->scope = scope, index->length = list.length;
    if (++index->uses == LEAST_USES)
        PF_TRY(build(run, index, list));
    *ret = index->built ? index : NULL;
    return SLUICE_OK;
}

sluice_status qy_in_list(qy_run *run, const qy_expr *e, uint64_t scope, qy_value value, qy_value list, qy_value *ret)
{
    const qy_list_index *index = NULL;
    PF_ASSERT(e->kind == QY_X_BINARY && e->variant == QY_IN);
    if (list.kind == QY_LIST && list.length >= LEAST_ITEMS && !e->args.items[1]->flags &&
        !qy_has_kind(value, UNINDEXED))
        PF_TRY(find_index(run, e->args.items[1], scope, list, &index));
    PF_TRY(qy_tick(run, qy_cost(value) + (index ? 0 : qy_cost(list))));
    if (!index)
        return qy_apply(&run->cx, QY_IN, value, list, ret);
    const uint32_t found = *probe(run, index, list, value);
    if (found) /* null and NaN are equivalent to themselves, but not equal */
        PF_TRY(qy_equals(&run->cx, value, list.items[found - 1], ret));
    if (!found || !qy_is_true(*ret))
        *ret = index->has_null || value.kind == QY_NULL ? qy_null() : qy_boolean(false);
    return SLUICE_OK;
}
