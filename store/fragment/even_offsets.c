/* See even_offsets.h. A slot goes from free to filling to its length, and never changes after that. */
#include "store/fragment/even_offsets.h"

#include <stdatomic.h>
#include <stddef.h>

#define SLOTS   4u
#define FREE    0u
#define FILLING UINT32_MAX

static _Atomic uint32_t lengths[SLOTS];
static int32_t offsets[SLOTS][ST_EVEN_ROWS_MAX + 1]; /* take no memory until they are used */

const int32_t *st_even_offsets(uint64_t length)
{
    if (length == 0 || length > INT32_MAX / ST_EVEN_ROWS_MAX)
        return NULL;
    for (unsigned slot = 0; slot < SLOTS; slot++) {
        uint32_t found = FREE;
        if (atomic_compare_exchange_strong(&lengths[slot], &found, FILLING)) {
            for (uint32_t row = 0; row <= ST_EVEN_ROWS_MAX; row++)
                offsets[slot][row] = (int32_t)(row * length);
            atomic_store(&lengths[slot], (uint32_t)length);
            return offsets[slot];
        }
        if (found == length)
            return offsets[slot];
    }
    return NULL;
}
