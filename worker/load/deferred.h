/*
 * Deferred comparisons of keys. A probe meets rows in the order of their hashes, and comparing them in that order would
 * decompress a batch for each. So it assumes that rows with equal hashes have equal keys, and notes them here. They are
 * compared later, sorted by fragment and position.
 *
 * Rows that were assumed equal form a *class*. The caller must not report anything that depends on an assumption before
 * wk_deferred_confirm has proved it.
 */
#ifndef WORKER_LOAD_DEFERRED_H
#define WORKER_LOAD_DEFERRED_H

#include "platform/array.h"
#include "worker/load/stream.h"

#define WK_DEFERRED_SOURCES 3u /* the load's rows, and the nodes of the load and of the base */

typedef struct wk_deferred {
    uint32_t ranges; /* of the probe: so many tasks read the same fragments */
    uint64_t start;  /* the low end of this task's range */
    /* Zeroed at first: */
    struct wk_deferred_source {
        wk_side *side;
        const wk_run_plan *plan;
        PF_ARRAY(st_run_entry) rows; /* a wk_row_code as the hash, and a class as the position */
    } sources[WK_DEFERRED_SOURCES];
    uint64_t rows;    /* in all sources */
    uint32_t classes; /* the last of them takes more rows if `is_open` */
    bool is_open;
    bool has_overflowed; /* the comparisons of this task did not fit into memory at once */
} wk_deferred;

/* How many rows, and events that wait for them, a caller may collect before it must confirm them. */
uint64_t wk_deferred_capacity(void);
void wk_deferred_free(wk_deferred *deferred);
/* Assumes that `place` has the key of `first`, and of all rows since wk_deferred_end_class. */
sluice_status wk_deferred_assume(wk_deferred *deferred, const wk_place *first, const wk_run_plan *first_plan,
                                 const wk_place *place, const wk_run_plan *plan, sluice_error *err);
static inline void wk_deferred_end_class(wk_deferred *deferred)
{
    deferred->is_open = false;
}
/* Forgets the open class, if any: no answer depends on it. */
void wk_deferred_forget_class(wk_deferred *deferred);
/* Compares all noted rows, and forgets them. No key that was read from their sides stays valid. */
sluice_status wk_deferred_confirm(wk_deferred *deferred, bool *ret_equal, sluice_error *err);

#endif
