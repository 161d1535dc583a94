/* See unpacked.h. */
#include "store/fragment/unpacked.h"
#include "platform/process/memory.h"
#include <stdatomic.h>

/* A restricted thread may add 1 / GROWTH_PART of the process's memory, and spills beyond twice that. */
#define GROWTH_PART 128u
#define BUDGET_MAX  (UINT64_C(1) << 30)

static atomic_uint_fast64_t unpacked_bytes, memory_limit;
static thread_local uint64_t restricted_from, growth_allowed; /* the latter is 0 without a restriction */

void st_unpacked_restrict(bool restricts)
{
    restricted_from = unpacked_bytes;
    growth_allowed = restricts ? pf_memory_share() / GROWTH_PART : 0;
}

static pf_budget *statement_budget(void)
{
    pf_ledger *ledger = pf_ledger_current();
    return ledger ? &ledger->budgets[PF_FOR_COLUMNS] : NULL;
}

void st_unpacked_begin(pf_ledger *ledger)
{
    pf_budget *budget = &ledger->budgets[PF_FOR_COLUMNS];
    uint64_t counted = budget->heap;
    const uint64_t bytes = unpacked_bytes;
    if (bytes < counted || (bytes > counted && pf_memory_share() != PF_MEMORY_UNBOUND))
        pf_budget_update(budget, &counted, bytes);
}

void st_unpacked_add(uint64_t bytes)
{
    pf_budget *budget = bytes > 0 ? statement_budget() : NULL;
    unpacked_bytes += bytes;
    if (budget)
        pf_budget_reserve(budget, bytes);
}

void st_unpacked_remove(uint64_t bytes)
{
    pf_budget *budget = bytes > 0 ? statement_budget() : NULL;
    PF_ASSERT(bytes <= unpacked_bytes);
    unpacked_bytes -= bytes;
    if (budget)
        pf_budget_release(budget, bytes < budget->heap ? bytes : budget->heap);
}

void st_unpacked_count_file(uint64_t bytes)
{
    pf_budget *budget = statement_budget();
    if (budget)
        pf_budget_count_file(budget, bytes);
}

/* The other half of the ceiling is for the columns that a running request cannot free. */
static uint64_t idle_share(uint64_t limit)
{
    return pf_consumer_ceiling(PF_FOR_COLUMNS, limit) / 2;
}

uint64_t st_unpacked_reader_limit(void)
{
    return idle_share(0);
}

uint64_t st_unpacked_budget(void)
{
    uint64_t limit = pf_memory_share();

    if (limit == PF_MEMORY_UNBOUND) {
        if (memory_limit == 0) /* it reads files, so it is asked once */
            memory_limit = pf_memory_limit();
        limit = memory_limit;
    }
    const uint64_t share = idle_share(limit);
    return share < BUDGET_MAX ? share : BUDGET_MAX;
}

static bool exceeds_budget(unsigned times)
{
    const uint64_t bytes = unpacked_bytes;

    if (growth_allowed > 0 && bytes > restricted_from + times * growth_allowed)
        return true;
    return bytes > 0 && bytes > times * st_unpacked_budget();
}

bool st_unpacked_is_over_budget(void)
{
    return exceeds_budget(1);
}

bool st_unpacked_must_spill(void)
{
    const pf_budget *budget = statement_budget();
    return exceeds_budget(2) || (budget && !pf_budget_has_room(budget, 0));
}
