/*
 * See schema_search.h. Results are in a direct-mapped cache, by a digest of the search. Threads share it without a lock:
 * each word of a slot is half of the digest XOR the result, so the words of another search, or of two, do not agree.
 */
#include "store/read/schema_search.h"
#include "platform/check.h"
#include "store/read/reader.h"
#include <stdatomic.h>
#include <string.h>

#define SLOTS 65536u

uint32_t st_schema_search(const st_snapshot *snapshot, st_schema_test *test, uint32_t subject, uint32_t first,
                          uint32_t end)
{
    static _Atomic uint64_t slots[SLOTS][2];
    const st_view *view = snapshot->view;
    const struct {
        pf_sha256 identity;
        uint64_t words[5];
    } search = {view->schema_identity, {(uintptr_t)view->schema, (uintptr_t)test, subject, first, end}};
    const pf_xxh128 digest = pf_xxh128_of(&search, sizeof search);
    uint64_t halves[2];
    PF_ASSERT(first <= end);
    memcpy(halves, &digest, sizeof halves);
    _Atomic uint64_t *slot = slots[halves[0] % SLOTS];
    const uint64_t known = slot[0] ^ halves[0];
    if (!snapshot->recast && known <= end && known == (slot[1] ^ halves[1]))
        return (uint32_t)known;
    while (first < end && !test(view->schema, subject, first))
        first++;
    for (unsigned i = 0; i < 2 && !snapshot->recast; i++)
        slot[i] = halves[i] ^ first;
    return first;
}
