/*
 * The memory ledger (ledger.h). The table of rules is the only place that divides a statement's limit.
 *
 * A statement has room while its consumers hold at most three quarters of the limit. The rest is for what no ledger counts:
 * the process itself, plans, open fragments and short-lived buffers. Ceilings keep one consumer from taking all of that room.
 */
#include "platform/ledger.h"

#include "platform/check.h"
#include "platform/files/spill.h"
#include "platform/process/memory.h"
#include "platform/volume/allowance.h"
#include <stdlib.h>
#include <string.h>

#define FIRST_OPTIONAL PF_FOR_NOTES
#define MINIMUM_PART   16 /* of the limit, the heap that sorts, joins and algorithms get even without room */

static const struct rule {
    const char *name;
    unsigned shift; /* its ceiling is the limit >> shift */
    bool spills;    /* its arenas do */
    bool pooled;    /* the ceiling applies to the sum of all such consumers, since an arena cannot give its heap back */
    bool lasts;     /* it outlives the statement, so PF_CACHE_MAX applies */
} rules[PF_CONSUMERS] = {
    [PF_FOR_VALUES] = {.name = "values"},
    [PF_FOR_RESULT] = {.name = "result"},
    [PF_FOR_WRITES] = {.name = "writes", .shift = 3, .spills = true},
    [PF_FOR_SORTS] = {.name = "sorts", .shift = 1, .spills = true, .pooled = true},
    [PF_FOR_JOINS] = {.name = "joins", .shift = 1, .spills = true, .pooled = true},
    [PF_FOR_ALGORITHMS] = {.name = "algorithms", .shift = 1, .spills = true, .pooled = true},
    [PF_FOR_NOTES] = {.name = "adjacency_notes", .shift = 4},
    [PF_FOR_LOOKUPS] = {.name = "lookups", .shift = 2, .lasts = true},
    [PF_FOR_COLUMNS] = {.name = "decompressed_columns", .shift = 2},
    [PF_FOR_LISTS] = {.name = "list_indexes", .shift = 3},
    [PF_FOR_REPEATS] = {.name = "seen_rows", .shift = 3},
    [PF_FOR_VECTORS] = {.name = "vectors", .shift = 2},
    [PF_FOR_MEMOS] = {.name = "memos", .shift = 2, .lasts = true},
    [PF_FOR_SUBQUERIES] = {.name = "subquery_joins", .shift = 3, .spills = true, .pooled = true},
    [PF_FOR_TOPOLOGIES] = {.name = "topologies", .shift = 2, .lasts = true},
    [PF_FOR_INDEXES] = {.name = "built_indexes", .shift = 2, .lasts = true},
};

static thread_local pf_ledger *current;

const char *pf_consumer_name(pf_consumer consumer)
{
    return rules[consumer].name;
}

uint64_t pf_consumer_ceiling(pf_consumer consumer, uint64_t limit)
{
    const uint64_t ceiling = pf_memory_part(1, 0, limit ? limit : UINT64_MAX) >> rules[consumer].shift;
    return rules[consumer].lasts && ceiling > PF_CACHE_MAX ? PF_CACHE_MAX : ceiling;
}

/* ---- ledgers ---- */

void pf_ledger_init(pf_ledger *ledger, pf_ledger *parent)
{
    PF_ASSERT(!parent || !parent->parent);
    ledger->parent = parent;
    for (pf_consumer consumer = 0; consumer < PF_CONSUMERS; consumer++)
        ledger->budgets[consumer].ledger = ledger;
}

pf_ledger *pf_ledger_enter(pf_ledger *ledger)
{
    pf_ledger *before = current;
    current = ledger;
    return before;
}

pf_ledger *pf_ledger_current(void)
{
    return current;
}

uint64_t pf_ledger_held(const pf_ledger *ledger, pf_consumer consumer)
{
    return ledger->budgets[consumer].heap + (ledger->parent ? ledger->parent->budgets[consumer].heap : 0);
}

static inline uint64_t total_of(const pf_ledger *ledger)
{
    return ledger->heap + (ledger->parent ? ledger->parent->heap : 0);
}

/* Columns in use exceed their ceiling if one is large or no file can be made, and later statements inherit them. If that
 * excess took room, each of those statements would evict the other caches and build them again. */
static uint64_t unevictable_excess(const pf_ledger *ledger)
{
    const uint64_t held = ledger->evicted & PF_BIT_OF(PF_FOR_COLUMNS) ? pf_ledger_held(ledger, PF_FOR_COLUMNS) : 0;
    const uint64_t ceiling = pf_consumer_ceiling(PF_FOR_COLUMNS, ledger->limit);
    return held > ceiling ? held - ceiling : 0;
}

static inline bool fits(const pf_ledger *ledger, uint64_t bytes)
{
    const uint64_t wanted = total_of(ledger) + bytes, room = ledger->limit - ledger->limit / 4;
    return !ledger->limit || wanted <= room || wanted - unevictable_excess(ledger) <= room;
}

static void raise_peak(uint64_t *peak, uint64_t bytes)
{
    *peak = bytes > *peak ? bytes : *peak;
}

/* A statement that runs without a handle has no parent. */
static void record_peaks(const pf_ledger *ledger, pf_consumer consumer)
{
    const uint64_t inherited = ledger->parent ? ledger->parent->budgets[consumer].mapped : 0;
    raise_peak(&ledger->peaks->total, total_of(ledger));
    raise_peak(&ledger->peaks->heap[consumer], pf_ledger_held(ledger, consumer));
    raise_peak(&ledger->peaks->mapped[consumer], ledger->budgets[consumer].mapped + inherited);
}

void pf_ledger_record(pf_ledger *ledger, pf_peaks *peaks)
{
    ledger->peaks = peaks;
    for (pf_consumer consumer = 0; peaks && consumer < PF_CONSUMERS; consumer++)
        record_peaks(ledger, consumer);
}

/* ---- eviction ---- */

void pf_cache_register(pf_cache *cache, pf_budget *budget, void (*evict)(void *context), void *context)
{
    if (cache->link)
        return;
    *cache = (pf_cache){budget->caches, &budget->caches, evict, context};
    if (cache->next)
        cache->next->link = &cache->next;
    budget->caches = cache;
}

void pf_cache_unregister(pf_cache *cache)
{
    if (!cache->link)
        return;
    *cache->link = cache->next;
    if (cache->next)
        cache->next->link = cache->link;
    *cache = (pf_cache){0};
}

static void evict_consumer(pf_ledger *ledger, pf_consumer consumer)
{
    if (ledger->pinned & PF_BIT_OF(consumer) || pf_ledger_held(ledger, consumer) == 0)
        return;
    pf_ledger *before = pf_ledger_enter(ledger);
    ledger->evicted |= PF_BIT_OF(consumer);
    for (const pf_ledger *owner = ledger; owner; owner = owner->parent)
        for (pf_cache *cache = owner->budgets[consumer].caches, *next; cache; cache = next) {
            next = cache->next;
            cache->evict(cache->context);
        }
    (void)pf_ledger_enter(before);
}

bool pf_ledger_make_room(pf_ledger *ledger, uint64_t bytes)
{
    for (pf_consumer consumer = FIRST_OPTIONAL; !fits(ledger, bytes); consumer++) {
        if (consumer == PF_CONSUMERS)
            return false;
        if (!(ledger->evicted & PF_BIT_OF(consumer)))
            evict_consumer(ledger, consumer);
    }
    return true;
}

bool pf_ledger_evict(pf_ledger *ledger, uint64_t kept)
{
    const uint64_t before = total_of(ledger);
    for (pf_consumer consumer = 0; consumer < PF_CONSUMERS && total_of(ledger) > kept; consumer++) {
        if (consumer < FIRST_OPTIONAL)
            kept += pf_ledger_held(ledger, consumer);
        else
            evict_consumer(ledger, consumer);
    }
    return total_of(ledger) < before;
}

static void forget_evictions(pf_ledger *ledger)
{
    ledger->evicted = ledger->evicted && unevictable_excess(ledger) > 0 ? PF_BIT_OF(PF_FOR_COLUMNS) : 0;
}

void pf_ledger_begin(pf_ledger *ledger, uint64_t limit)
{
    PF_ASSERT(ledger->pinned == 0);
    ledger->limit = limit;
    ledger->lacks_file = 0;
    ledger->denied_bytes = 0;
    forget_evictions(ledger);
    if (!fits(ledger, 0))
        (void)pf_ledger_make_room(ledger, 0);
    forget_evictions(ledger); /* this statement has not built them */
}

/* ---- budgets ---- */

static pf_consumer consumer_of(const pf_budget *budget)
{
    return (pf_consumer)(budget - budget->ledger->budgets);
}

/* The ledger whose limit applies: for a handle's cache that of the running statement, if there is one. */
static inline const pf_ledger *payer_of(const pf_budget *budget)
{
    return !budget->ledger->parent && current && current->parent == budget->ledger ? current : budget->ledger;
}

uint64_t pf_budget_ceiling(const pf_budget *budget)
{
    return pf_consumer_ceiling(consumer_of(budget), payer_of(budget)->limit);
}

static pf_budget pool_of(const pf_budget *budget)
{
    pf_budget sum = {0};
    if (!rules[consumer_of(budget)].pooled)
        return *budget;
    for (pf_consumer consumer = 0; consumer < PF_CONSUMERS; consumer++)
        if (rules[consumer].pooled) {
            sum.heap += budget->ledger->budgets[consumer].heap;
            sum.mapped += budget->ledger->budgets[consumer].mapped;
        }
    return sum;
}

static bool is_under_ceiling(const pf_budget *budget, uint64_t bytes)
{
    return pool_of(budget).heap + bytes <= pf_budget_ceiling(budget);
}

bool pf_budget_has_room(const pf_budget *budget, uint64_t bytes)
{
    const pf_ledger *payer = payer_of(budget);
    return !(payer->evicted & PF_BIT_OF(consumer_of(budget))) && fits(payer, bytes) && is_under_ceiling(budget, bytes);
}

static inline void note_growth(const pf_budget *budget)
{
    const pf_ledger *payer = payer_of(budget);
    if (payer->peaks)
        record_peaks(payer, consumer_of(budget));
}

void pf_budget_reserve(pf_budget *budget, uint64_t bytes)
{
    budget->heap += bytes;
    budget->ledger->heap += bytes;
    note_growth(budget);
}

void pf_budget_release(pf_budget *budget, uint64_t bytes)
{
    PF_ASSERT(bytes <= budget->heap);
    budget->heap -= bytes;
    budget->ledger->heap -= bytes;
}

void pf_budget_update(pf_budget *budget, uint64_t *counted, uint64_t bytes)
{
    if (bytes > *counted)
        pf_budget_reserve(budget, bytes - *counted);
    else
        pf_budget_release(budget, *counted - bytes);
    *counted = bytes;
}

void pf_budget_count_file(pf_budget *budget, uint64_t bytes)
{
    budget->mapped += bytes;
    note_growth(budget);
}

/* ---- extents ---- */

static inline pf_extent count_heap(pf_budget *budget, void *data, size_t bytes)
{
    if (!data)
        return (pf_extent){0};
    pf_budget_reserve(budget, bytes);
    return (pf_extent){data, bytes, false};
}

pf_extent pf_extent_allocate(pf_budget *budget, size_t bytes)
{
    return count_heap(budget, calloc(1, bytes), bytes);
}

pf_extent pf_extent_map(pf_budget *budget, size_t bytes)
{
    void *data = pf_spill_block(bytes, pool_of(budget).mapped);
    if (!data)
        return (pf_extent){0};
    pf_budget_count_file(budget, bytes);
    return (pf_extent){data, bytes, true};
}

static pf_extent map_within_limit(pf_budget *budget, size_t bytes)
{
    const uint64_t limit = payer_of(budget)->limit;
    return limit && (pool_of(budget).mapped + bytes) / PF_SPILL_FACTOR > limit ? ((pf_extent){0})
                                                                               : pf_extent_map(budget, bytes);
}

/* Under a quota, the file of a cache would take space that a write may need. */
static pf_extent map_cache(pf_budget *budget, size_t bytes)
{
    return bytes < PF_SPILL_LEAST || pf_allowance_quota() > 0 ? ((pf_extent){0}) : map_within_limit(budget, bytes);
}

pf_extent pf_extent_take(pf_budget *budget, size_t bytes)
{
    PF_ASSERT(consumer_of(budget) >= FIRST_OPTIONAL);
    const bool has_room = pf_budget_has_room(budget, bytes) && (bytes < PF_SPILL_LEAST || !pf_spill_is_due(bytes));
    const pf_extent file = has_room ? ((pf_extent){0}) : map_cache(budget, bytes);
    return file.data || !is_under_ceiling(budget, bytes) ? file : pf_extent_allocate(budget, bytes);
}

bool pf_extent_spill(pf_budget *budget, pf_extent *extent)
{
    const pf_extent file = extent->mapped ? ((pf_extent){0}) : map_cache(budget, extent->bytes);
    if (file.data) {
        memcpy(file.data, extent->data, extent->bytes);
        pf_extent_free(budget, extent);
        *extent = file;
    }
    return extent->mapped;
}

void pf_extent_free(pf_budget *budget, pf_extent *extent)
{
    if (extent->mapped) {
        budget->mapped -= extent->bytes;
        pf_spill_block_free(extent->data, extent->bytes);
    } else if (extent->data) {
        pf_budget_release(budget, extent->bytes);
        free(extent->data);
    }
    *extent = (pf_extent){0};
}

/* ---- arenas ---- */

bool pf_budget_spills(const pf_budget *budget)
{
    return budget->ledger->limit && rules[consumer_of(budget)].spills;
}

/* Pending writes take another route to the commit once they have spilled, so other consumers never make them spill.
 * Without its minimum, an operator that starts again for each row would make a file for each. */
static bool finds_room(pf_budget *budget, size_t bytes)
{
    const pf_consumer consumer = consumer_of(budget);
    if (consumer >= FIRST_OPTIONAL)
        return pf_budget_has_room(budget, bytes);
    return pf_ledger_make_room(budget->ledger, bytes) || consumer == PF_FOR_WRITES ||
           pool_of(budget).heap + bytes <= budget->ledger->limit / MINIMUM_PART;
}

pf_extent pf_budget_map_block(pf_budget *budget, size_t bytes, size_t spare)
{
    PF_ASSERT(pf_budget_spills(budget));
    const uint32_t bit = PF_BIT_OF(consumer_of(budget));
    const bool needs_file =
        budget->ledger->always_spills & bit || !is_under_ceiling(budget, bytes) || pf_spill_is_due(bytes);
    if (!needs_file && finds_room(budget, bytes))
        return (pf_extent){0};
    const pf_extent file = map_within_limit(budget, bytes + spare);
    budget->ledger->lacks_file |= needs_file && !file.data ? bit : 0;
    return file;
}

/* The kernel's bound also covers memory that no ledger counts, so it can be reached while the statement has room. */
pf_extent pf_budget_allocate_block(pf_budget *budget, size_t bytes)
{
    pf_ledger *ledger = budget->ledger;
    const bool evicts = ledger->limit && consumer_of(budget) < FIRST_OPTIONAL;
    if (evicts && !fits(ledger, bytes))
        (void)pf_ledger_make_room(ledger, bytes);
    void *data = malloc(bytes);
    if (!data && evicts && pf_ledger_evict(ledger, 0))
        data = malloc(bytes);
    return count_heap(budget, data, bytes);
}

void pf_budget_note_denial(pf_budget *budget, size_t bytes)
{
    budget->ledger->denied = consumer_of(budget);
    budget->ledger->denied_bytes = bytes;
}
