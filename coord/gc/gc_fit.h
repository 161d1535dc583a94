/*
 * Expires the oldest history of a graph that is near its quota, whatever its retention would keep.
 *
 * The *room* is the part of the quota that would be free without any history that gc can expire. Once the graph uses
 * three quarters of its quota, or a write has lacked room, its history is cut to half of the room.
 *
 * Dry runs search for one age, which applies to all branches. Where ages do not tell commits apart, as after the clock was
 * set back, they also search for a number of generations. An ordinary gc with those limits then does the work, so
 * checkpoints, forks, merge bases and pins stay, and there is no new durable step.
 */
#ifndef COORD_GC_GC_FIT_H
#define COORD_GC_GC_FIT_H

#include "coord/gc/gc.h"

typedef struct co_gc_fit {
    uint64_t quota, used; /* in bytes */
    uint64_t exempt;      /* further bytes, which count once the history that they duplicate has expired */
    bool was_refused;     /* a write has lacked room since the last gc */
} co_gc_fit;

typedef struct co_gc_fitted {
    co_gc_report report; /* zero if nothing had to go, or while a backup keeps all history */
    int64_t age_us;      /* what is younger has stayed */
    uint64_t left_bytes; /* of history that could expire too; 0 if that is not known */
} co_gc_fitted;

static inline bool co_is_near_quota(uint64_t used, uint64_t quota)
{
    return used >= quota - quota / 4;
}

/* Call it after a gc with the same options, whose limits it replaces. */
sluice_status co_gc_to_fit(st_graph *graph, const co_gc_options *options, const co_gc_fit *fit,
                           co_gc_fitted *ret_fitted, sluice_error *err);

#endif
