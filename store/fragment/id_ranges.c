/* See id_ranges.h. As text, each range is "FIRST+COUNT," in decimal. */
#include "store/fragment/id_ranges.h"
#include "platform/check.h"

#include <inttypes.h>

sluice_status st_id_ranges_add(st_id_ranges *ranges, const uint64_t *ids, uint64_t count, sluice_error *err)
{
    for (uint64_t i = 0; i < count; i++) {
        const st_id_range last = ranges->count > 0 ? ranges->items[ranges->count - 1] : (st_id_range){0};
        const st_id_range next = {.position = last.position + last.count, .first = ids[i], .count = 1};
        if (ranges->count > 0 && next.first - last.first == last.count)
            ranges->items[ranges->count - 1].count++;
        else
            PF_TRY(PF_ARRAY_PUSH(ranges, err, next));
    }
    return SLUICE_OK;
}

sluice_status st_id_ranges_format(const st_id_ranges *ranges, pf_buffer *text, sluice_error *err)
{
    for (size_t i = 0; i < ranges->count; i++) {
        const st_id_range *range = &ranges->items[i];
        PF_TRY(pf_buffer_append_format(text, err, "%" PRIu64 "+%" PRIu64 ",", range->first, range->count));
    }
    return SLUICE_OK;
}

/* Takes a positive number and the character `after` off the front of a text. */
static bool take_number(const char **at, char after, uint64_t *ret_number)
{
    *ret_number = 0;
    for (; **at >= '0' && **at <= '9'; ++*at)
        if (!pf_mul_u64(*ret_number, 10, ret_number) || !pf_add_u64(*ret_number, (uint64_t)(**at - '0'), ret_number))
            return false;
    return *ret_number > 0 && *(*at)++ == after;
}

sluice_status st_id_ranges_parse(const char *text, size_t length, uint64_t rows, st_id_ranges *ranges,
                                 sluice_error *err)
{
    uint64_t position = 0, next_id = 0;

    for (const char *at = text; at < text + length;) {
        st_id_range range = {.position = position};
        if (!take_number(&at, '+', &range.first) || !take_number(&at, ',', &range.count))
            return pf_fail(err, SLUICE_CORRUPT, "the ranges of its row ids are malformed");
        if (range.first < next_id || !pf_add_u64(range.first, range.count, &next_id))
            return pf_fail(err, SLUICE_CORRUPT, "the ranges of its row ids do not ascend");
        PF_TRY(PF_ARRAY_PUSH(ranges, err, range));
        position += range.count; /* which is below next_id */
    }
    if (position != rows)
        return pf_fail(err, SLUICE_CORRUPT, "the ranges of its row ids do not match its rows");
    return SLUICE_OK;
}

static const st_id_range *find_range(const st_id_ranges *ranges, uint64_t position)
{
    size_t low = 0, high = ranges->count;

    while (high - low > 1) {
        const size_t middle = low + (high - low) / 2;
        if (ranges->items[middle].position <= position)
            low = middle;
        else
            high = middle;
    }
    return &ranges->items[low];
}

void st_id_ranges_fill(const st_id_ranges *ranges, uint64_t position, uint64_t count, uint64_t *ret_ids)
{
    PF_ASSERT(ranges->count > 0);
    const st_id_range *range = find_range(ranges, position);

    for (uint64_t skipped = position - range->position; count > 0; range++, skipped = 0) {
        PF_ASSERT(range < ranges->items + ranges->count && skipped < range->count);
        const uint64_t first = range->first + skipped, left = range->count - skipped;
        const uint64_t here = count < left ? count : left;
        for (uint64_t i = 0; i < here; i++)
            ret_ids[i] = first + i;
        ret_ids += here;
        count -= here;
    }
}
