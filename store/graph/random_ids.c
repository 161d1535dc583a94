/* See store/graph/random_ids.h. */
#include "store/graph/random_ids.h"
#include "platform/check.h"
#include "platform/test_switch.h"
#include "store/graph/internal.h"
#include "store/schema/grow.h"

#define LATE_FIRST (UINT64_C(1) << 52)
#define HALF       (ST_ROW_BLOCK / 2)

static_assert(2 * ST_RANDOM_ID_FIRST == ST_DERIVED_ID_FIRST, "invariant 3");

uint64_t st_choose_row_id(uint64_t random)
{
    const uint64_t blocks = LATE_FIRST / ST_ROW_BLOCK;
    return (blocks + random % blocks) * ST_ROW_BLOCK + HALF + random / blocks % (HALF - UINT32_MAX);
}

bool st_row_id_is_chosen(uint64_t id)
{
    return id >= LATE_FIRST && id < 2 * LATE_FIRST && id % ST_ROW_BLOCK >= HALF;
}

uint64_t st_choose_schema_ids(uint64_t count)
{
    PF_ASSERT(count < ST_RANDOM_ID_FIRST); /* by the limits of a schema */
    return ST_RANDOM_ID_FIRST + pf_random_u64() % (ST_RANDOM_ID_FIRST - count);
}

sluice_status st_control_claim_row_block(const st_graph *graph, st_control *control, uint64_t *ret_first,
                                         sluice_error *err)
{
    if (graph->is_writable_clone) {
        *ret_first = st_choose_row_id((uint64_t)pf_test_switch("SLUICE_TEST_ROW_BLOCK", (int64_t)pf_random_u64()));
        PF_ASSERT(st_row_id_is_chosen(*ret_first + UINT32_MAX)); /* invariants 1 and 2 */
        return SLUICE_OK;
    }
    if (!pf_mul_u64(control->next_row_block, ST_ROW_BLOCK, ret_first))
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "the graph has run out of row ids");
    control->next_row_block++;
    return SLUICE_OK;
}
