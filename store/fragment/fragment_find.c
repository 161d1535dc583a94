/*
 * Finds a fragment's columns by property or by name (fragment.h).
 *
 * Readers of single rows ask for every cell, so a search by property must not depend on the number of columns. It uses a
 * hash table with linear probing, which is at most half full and does not change once the fragment is open. If a damaged
 * file has a property twice, its first column is found.
 */
#include "platform/array.h"
#include "platform/check.h"
#include "store/fragment/fragment_impl.h"

#include <string.h>

/* The slot that holds the property's column, or else the free one where that belongs. */
static uint32_t *find_slot(const st_fragment *fragment, uint64_t property)
{
    size_t at = (size_t)(property * UINT64_C(0x9E3779B97F4A7C15) >> 32) & fragment->slot_mask;

    while (fragment->slots[at] && fragment->specs[fragment->slots[at] - 1].property != property)
        at = (at + 1) & fragment->slot_mask;
    return &fragment->slots[at];
}

sluice_status fg_index_properties(st_fragment *fragment, sluice_error *err)
{
    size_t count = 1;

    PF_ASSERT(!fragment->like && !fragment->slots);
    while (count / 2 < fragment->columns)
        count *= 2;
    PF_TRY(PF_NEW(fragment->slots, count, err));
    fragment->slot_mask = count - 1;
    for (uint32_t i = 0; i < fragment->columns; i++) {
        uint32_t *slot = find_slot(fragment, fragment->specs[i].property);
        if (fragment->specs[i].property && *slot == 0)
            *slot = i + 1;
    }
    return SLUICE_OK;
}

int st_fragment_find_property(const st_fragment *fragment, uint64_t property)
{
    PF_ASSERT(fragment->slots);
    return (int)*find_slot(fragment, property) - 1;
}

int st_fragment_find_name(const st_fragment *fragment, const char *name)
{
    for (uint32_t i = 0; i < fragment->columns; i++)
        if (!fragment->specs[i].property && strcmp(fragment->specs[i].name, name) == 0)
            return (int)i;
    return -1;
}
