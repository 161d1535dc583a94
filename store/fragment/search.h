/*
 * Finding a hash among sorted ones.
 */
#ifndef STORE_FRAGMENT_SEARCH_H
#define STORE_FRAGMENT_SEARCH_H

#include <stdint.h>

typedef uint64_t st_hash_at_fn(const void *context, uint64_t i);

/* The first of [low, high) whose hash is at least `hash`. Hashes are spread evenly between those at the edges, `from`
 * and `to`, so a guess by proportion lands close; from there the place is bracketed by growing steps and halved. */
static inline uint64_t st_search_hash(st_hash_at_fn *hash_at, const void *context, uint64_t low, uint64_t high,
                                      uint64_t from, uint64_t to, uint64_t hash)
{
    enum { STEP = 8, MANY = 4096 };
    uint64_t guess = low;

    if (hash > from && hash < to && high > low) {
        double last = (double)(high - low - 1), density = last / (double)(to - from),
               place = (double)(hash - from) * density;
        for (unsigned again = high - low > MANY ? 2 : 0; again > 0; again--) { /* each leaves the root of the error */
            place += (double)(int64_t)(hash - hash_at(context, low + (uint64_t)place)) * density;
            place = place < 0 ? 0 : place > last ? last : place;
        }
        guess += (uint64_t)place;
    }
    if (guess < high && hash_at(context, guess) < hash) {
        low = guess + 1;
        for (uint64_t step = STEP; step < high - low; step *= 2) {
            if (hash_at(context, low + step) >= hash) {
                high = low + step;
                break;
            }
            low += step + 1;
        }
    } else {
        high = guess;
        for (uint64_t step = STEP; step < high - low; step *= 2) {
            if (hash_at(context, high - step) < hash) {
                low = high - step + 1;
                break;
            }
            high -= step;
        }
    }
    while (low < high) {
        uint64_t middle = low + (high - low) / 2;
        if (hash_at(context, middle) < hash)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

#endif
