/* See matches.h. */
#include "worker/load/matches.h"

#include "platform/array.h"
#include "worker/load/complete.h"

static size_t head_words(const wk_matches *file)
{
    return (size_t)file->fragments + 2;
}

static inline uint32_t group_of(const wk_matches *file, uint64_t place)
{
    return place == WK_MATCH_NONE ? file->fragments : (uint32_t)(place >> 32);
}

sluice_status wk_matches_write(const wk_matches *file, const uint64_t *places, uint64_t low, uint64_t high,
                               uint32_t *sizes, sluice_error *err)
{
    uint32_t *words = NULL, total = 0;

    PF_ASSERT(high <= UINT32_MAX);
    PF_TRY(PF_NEW(words, head_words(file) + 2 * (high - low), err));
    uint32_t *next = words + 1; /* once a group is filled, that is the start of the following one */
    wk_matched *rows = (void *)(words + head_words(file));
    for (uint64_t i = 0; i < high - low; i++)
        if (places[i] != WK_COMPLETE_PASSED)
            next[group_of(file, places[i])]++;
    for (uint32_t group = 0; group <= file->fragments; group++) {
        const uint32_t size = next[group];
        sizes[group] += size;
        next[group] = total;
        total += size;
    }
    for (uint64_t i = 0; i < high - low; i++)
        if (places[i] != WK_COMPLETE_PASSED)
            rows[next[group_of(file, places[i])]++] = (wk_matched){(uint32_t)(low + i), (uint32_t)places[i]};
    const sluice_status status = wk_spool_put(file->spool, file->name, words,
                                              head_words(file) * sizeof *words + total * sizeof *rows, NULL, err);
    free(words);
    return status;
}

sluice_status wk_matches_read(wk_matches *file, uint32_t group, const wk_matched **ret_rows, uint32_t *ret_count,
                              sluice_error *err)
{
    PF_ASSERT(group <= file->fragments);
    if (!file->map.data)
        PF_TRY(wk_spool_map(file->spool, file->name, &file->map, err));
    const uint32_t *starts = (const void *)file->map.data;
    const size_t head = head_words(file) * sizeof *starts;
    if (file->map.length < head || starts[group] > starts[group + 1] ||
        starts[group + 1] > (file->map.length - head) / sizeof **ret_rows)
        return pf_fail(err, SLUICE_CORRUPT, "a task's result is incomplete");
    *ret_rows = (const wk_matched *)(const void *)(starts + head_words(file)) + starts[group];
    *ret_count = starts[group + 1] - starts[group];
    return SLUICE_OK;
}
