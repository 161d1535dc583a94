#include "platform/array.h"

#include "platform/check.h"

#define FIRST_CAPACITY 8

int pf_compare_u32(const void *a, const void *b)
{
    uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;
    return (x > y) - (x < y);
}

int pf_compare_u64(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;
    return (x > y) - (x < y);
}

sluice_status pf_items_new(void *items, size_t count, size_t size, sluice_error *err)
{
    void *block = calloc(count ? count : 1, size);
    memcpy(items, &block, sizeof block);
    return block ? SLUICE_OK : pf_fail_memory(err); // cppcheck-suppress memleak
}

sluice_status pf_items_resize(void *items, size_t count, size_t size, sluice_error *err)
{
    void *block;
    memcpy(&block, items, sizeof block);
    block = reallocarray(block, count ? count : 1, size);
    if (!block)
        return pf_fail_memory(err);
    memcpy(items, &block, sizeof block);
    return SLUICE_OK;
}

sluice_status pf_items_grow(void *items, size_t *capacity, size_t count, size_t more, size_t size, sluice_error *err)
{
    size_t needed, doubled = FIRST_CAPACITY;
    PF_ASSERT(count <= *capacity);
    if (!pf_add_size(count, more, &needed) || (*capacity && !pf_mul_size(*capacity, 2, &doubled)))
        return pf_fail_memory(err);
    size_t wanted = needed > doubled ? needed : doubled;
    PF_TRY(pf_items_resize(items, wanted, size, err));
    *capacity = wanted;
    return SLUICE_OK;
}

void pf_items_sort(void *first, size_t count, size_t size, pf_compare_fn *compare)
{
    if (count > 1) /* qsort may not be given NULL */
        qsort(first, count, size, compare);
}

size_t pf_items_lower_bound(const void *first, size_t count, size_t size, const void *key, pf_compare_fn *compare)
{
    size_t low = 0, high = count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (compare(key, (const char *)first + middle * size) > 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}
