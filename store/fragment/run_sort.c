/*
 * Sorting the entries of a run by (hash, position).
 *
 * Hashes are spread evenly. Many entries are first dealt out by their leading bits into buckets that fit the
 * processor's cache; in a bucket a few stable radix passes over the next bits leave groups of one or two entries, which
 * are put in order in place. Entries that came in order of position stay so among equal hashes, and a group of equal
 * hashes (one popular end of many edges) is recognised as sorted. What is neither short nor sorted goes to a heap sort,
 * so that no input, however contrived, costs more than n log n.
 *
 * Entries are dealt out in place, by blocks. A second array would cost a new worker a page fault for each of its pages.
 */
#include "store/fragment/run.h"

#include "platform/array.h"
#include "platform/check.h"
#include "store/fragment/heap.h"

#include <string.h>

#define DIGIT_BITS 8u
#define DIGITS     (1u << DIGIT_BITS)
#define SHORT      24u   /* groups up to here are sorted by insertion */
#define IN_CACHE   8192u /* entries: 128 KiB, twice, stay close to the processor */
#define SPARE_BITS 2u    /* leading bits sorted beyond those that tell so many entries apart */
#define BLOCK      64u   /* entries of one bucket that are moved together */
#define TOP        (64u - DIGIT_BITS)

static inline bool before(const st_run_entry *a, const st_run_entry *b)
{
    return a->hash < b->hash || (a->hash == b->hash && a->position < b->position);
}

static void insertion_sort(st_run_entry *entries, uint64_t count)
{
    for (uint64_t i = 1; i < count; i++) {
        st_run_entry entry = entries[i];
        uint64_t at = i;
        for (; at && before(&entry, &entries[at - 1]); at--)
            entries[at] = entries[at - 1];
        entries[at] = entry;
    }
}

static bool after(const st_run_entry *a, const st_run_entry *b)
{
    return before(b, a);
}

ST_DEFINE_HEAP(heap, st_run_entry, after)

static void heap_sort(st_run_entry *entries, uint64_t count)
{
    heap_build(entries, count);
    for (uint64_t last = count - 1; last; last--) {
        st_run_entry largest = entries[0];
        entries[0] = entries[last];
        entries[last] = largest;
        heap_sift(entries, last, 0);
    }
}

/* Puts a group in order whose leading bits are equal. */
static void finish_group(st_run_entry *entries, uint64_t count)
{
    if (count <= SHORT) {
        insertion_sort(entries, count);
        return;
    }
    for (uint64_t i = 1; i < count; i++) {
        if (before(&entries[i], &entries[i - 1])) {
            heap_sort(entries, count);
            return;
        }
    }
}

static void finish_groups(st_run_entry *entries, uint64_t count, unsigned shift)
{
    for (uint64_t first = 0; first < count;) {
        uint64_t prefix = entries[first].hash >> shift, next = first + 1;
        while (next < count && entries[next].hash >> shift == prefix)
            next++;
        if (next - first > 1)
            finish_group(entries + first, next - first);
        first = next;
    }
}

/* Where each digit's entries begin, from how many there are. */
static void sum_up(uint64_t counts[DIGITS])
{
    uint64_t sum = 0;
    for (unsigned digit = 0; digit < DIGITS; digit++) {
        uint64_t here = counts[digit];
        counts[digit] = sum;
        sum += here;
    }
}

static void pass(const st_run_entry *from, st_run_entry *to, uint64_t count, unsigned shift)
{
    uint64_t starts[DIGITS] = {0};
    for (uint64_t i = 0; i < count; i++)
        starts[(from[i].hash >> shift) & (DIGITS - 1)]++;
    sum_up(starts);
    for (uint64_t i = 0; i < count; i++)
        to[starts[(from[i].hash >> shift) & (DIGITS - 1)]++] = from[i];
}

/* Sorts entries whose bits from `top` up are equal; they lie in `from`, are wanted in `to`, and either may be used. */
static void sort_bucket(st_run_entry *from, st_run_entry *to, uint64_t count, unsigned top)
{
    st_run_entry *wanted = to;
    unsigned passes = 0, shift = top;

    if (count > SHORT) {
        unsigned bits = 64u - (unsigned)__builtin_clzll(count) + SPARE_BITS;
        passes = (bits + DIGIT_BITS - 1) / DIGIT_BITS;
        if (passes * DIGIT_BITS > top)
            passes = top / DIGIT_BITS;
        shift = top - passes * DIGIT_BITS;
    }
    for (unsigned i = 0; i < passes; i++) {
        pass(from, to, count, shift + i * DIGIT_BITS);
        st_run_entry *swap = from;
        from = to;
        to = swap;
    }
    if (from != wanted)
        memcpy(wanted, from, count * sizeof *wanted);
    if (passes)
        finish_groups(wanted, count, shift);
    else
        insertion_sort(wanted, count);
}

typedef struct buckets {
    uint64_t counts[DIGITS];
    st_run_entry rests[DIGITS][BLOCK]; /* the last counts[digit] % BLOCK entries of each */
    uint64_t sources[];                /* per block of the array: the block that belongs there */
} buckets;

/* Overwrites the entries that it has read with full blocks of one leading digit each. Returns their number. */
static uint64_t fill_blocks(buckets *restrict b, st_run_entry *restrict entries, uint64_t count)
{
    uint64_t blocks = 0;

    memset(b->counts, 0, sizeof b->counts);
    for (uint64_t i = 0; i < count; i++) {
        const uint64_t digit = entries[i].hash >> TOP, at = b->counts[digit]++ % BLOCK;
        b->rests[digit][at] = entries[i];
        if (at == BLOCK - 1)
            memcpy(entries + blocks++ * BLOCK, b->rests[digit], sizeof *b->rests);
    }
    return blocks;
}

/* A stable sort of the blocks by digit, which follows the cycles of the permutation. */
static void order_blocks(buckets *b, st_run_entry *entries, uint64_t blocks)
{
    uint64_t starts[DIGITS];
    st_run_entry saved[BLOCK];

    for (unsigned digit = 0; digit < DIGITS; digit++)
        starts[digit] = b->counts[digit] / BLOCK;
    sum_up(starts);
    for (uint64_t i = 0; i < blocks; i++)
        b->sources[starts[entries[i * BLOCK].hash >> TOP]++] = i;
    for (uint64_t first = 0; first < blocks; first++) {
        if (b->sources[first] != first)
            memcpy(saved, entries + first * BLOCK, sizeof saved);
        for (uint64_t to = first, from; (from = b->sources[to]) != to; to = from) {
            const st_run_entry *ahead = entries + b->sources[b->sources[from]] * BLOCK;
            for (unsigned i = 0; i < BLOCK; i += 64 / sizeof *entries)
                __builtin_prefetch(ahead + i);
            memcpy(entries + to * BLOCK, from == first ? saved : entries + from * BLOCK, sizeof saved);
            b->sources[to] = to;
        }
    }
}

/* From the last bucket to the first, since each moves up by the rests of those before it. */
static sluice_status sort_buckets(const buckets *b, st_run_entry *entries, uint64_t count, uint64_t in_blocks,
                                  sluice_error *err)
{
    st_run_entry *other = NULL;
    uint64_t largest = 0;

    for (unsigned digit = 0; digit < DIGITS; digit++)
        largest = b->counts[digit] > largest ? b->counts[digit] : largest;
    PF_TRY(PF_RESIZE(other, largest, err));
    for (unsigned digit = DIGITS; digit-- > 0;) {
        const uint64_t rest = b->counts[digit] % BLOCK, full = b->counts[digit] - rest;
        in_blocks -= full;
        count -= full + rest;
        PF_ASSERT(in_blocks <= count);
        memcpy(other, entries + in_blocks, full * sizeof *other);
        memcpy(other + full, b->rests[digit], rest * sizeof *other);
        sort_bucket(other, entries + count, full + rest, TOP);
    }
    free(other);
    return SLUICE_OK;
}

static sluice_status sort_many(st_run_entry *entries, uint64_t count, sluice_error *err)
{
    buckets *b = malloc(sizeof *b + count / BLOCK * sizeof *b->sources);

    if (!b)
        return pf_fail_memory(err);
    const uint64_t blocks = fill_blocks(b, entries, count);
    order_blocks(b, entries, blocks);
    sluice_status status = sort_buckets(b, entries, count, blocks * BLOCK, err);
    free(b);
    return status;
}

/* After an error, the array may have lost entries. */
sluice_status st_run_sort(st_run_entry *entries, uint64_t count, sluice_error *err)
{
    st_run_entry *other = NULL;

    if (count > IN_CACHE)
        return sort_many(entries, count, err);
    if (count <= SHORT) {
        insertion_sort(entries, count);
        return SLUICE_OK;
    }
    PF_TRY(PF_RESIZE(other, count, err));
    memcpy(other, entries, count * sizeof *other);
    sort_bucket(other, entries, count, 64);
    free(other);
    return SLUICE_OK;
}
