/*
 * Expires the oldest history of a graph that is near its quota, whatever its retention would keep.
 *
 * The *room* is the part of the quota that would be free without any history that gc can expire. Once the graph uses
 * three quarters of its quota, its history is cut to half of the room. The size of a refused write is not known, so each
 * refusal halves the history again. It stops at an eighth of the room, so that a write which can never fit does not cost
 * all history.
 *
 * Dry runs search for one age, which applies to all branches. An ordinary gc with that age then does the work, so
 * checkpoints, forks, merge bases and pins stay, and there is no new durable step.
 */
#ifndef COORD_GC_GC_FIT_H
#define COORD_GC_GC_FIT_H

#include "coord/gc/gc.h"

typedef struct co_gc_fit {
    uint64_t quota, used; /* in bytes */
    bool was_refused;     /* a write has failed with QUOTA since the last gc */
} co_gc_fit;

static inline bool co_is_near_quota(uint64_t used, uint64_t quota)
{
    return used >= quota - quota / 4;
}

/* Call it after a gc with the same options, whose limits it replaces. *ret_age_us: what is younger has stayed. The
 * report is zero if nothing had to go, or while a backup keeps all history. */
sluice_status co_gc_to_fit(st_graph *graph, const co_gc_options *options, const co_gc_fit *fit,
                           co_gc_report *ret_report, int64_t *ret_age_us, sluice_error *err);

#endif
