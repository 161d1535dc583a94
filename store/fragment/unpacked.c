/* See unpacked.h. */
#include "store/fragment/unpacked.h"
#include "platform/process/memory.h"
#include <stdatomic.h>

#define MEMORY_PART 8u
#define GROWTH_PART 128u
#define BUDGET_MAX  (UINT64_C(1) << 30)

static atomic_uint_fast64_t unpacked_bytes, memory_limit;
static _Thread_local uint64_t restricted_from, growth_allowed; /* the latter is 0 without a restriction */

void st_unpacked_restrict(bool restricts)
{
    restricted_from = unpacked_bytes;
    growth_allowed = restricts ? pf_memory_share() / GROWTH_PART : 0;
}

void st_unpacked_add(uint64_t bytes)
{
    unpacked_bytes += bytes;
}

void st_unpacked_remove(uint64_t bytes)
{
    PF_ASSERT(bytes <= unpacked_bytes);
    unpacked_bytes -= bytes;
}

uint64_t st_unpacked_budget(void)
{
    uint64_t limit = pf_memory_share();

    if (limit == PF_MEMORY_UNBOUND) {
        if (memory_limit == 0) /* it reads files, so it is asked once */
            memory_limit = pf_memory_limit();
        limit = memory_limit;
    }
    return pf_memory_part(MEMORY_PART, 0, limit / MEMORY_PART < BUDGET_MAX ? limit / MEMORY_PART : BUDGET_MAX);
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
    return exceeds_budget(2);
}
