/* See unpacked.h. */
#include "store/fragment/unpacked.h"
#include "platform/process/memory.h"
#include <stdatomic.h>

#define MEMORY_PART 8u
#define BUDGET_MAX  (UINT64_C(1) << 30)

static atomic_uint_fast64_t unpacked_bytes, memory_limit;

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

bool st_unpacked_is_over_budget(void)
{
    return unpacked_bytes > 0 && unpacked_bytes > st_unpacked_budget();
}

bool st_unpacked_must_spill(void)
{
    return unpacked_bytes > 0 && unpacked_bytes / 2 > st_unpacked_budget();
}
