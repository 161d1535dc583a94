/*
 * Which generations collection keeps (docs/internals/protocol.md "Garbage collection"): the decision, and what it says
 * in control/.
 *
 * Kept of every branch's lineage: its head; of the generations before, what the caller's limits keep (no limit: all).
 * Kept wherever they stand: where a branch begins; where two living branches met last (every place that the history of
 * a living head reaches in another log); checkpoints; from the oldest pinned generation of a log on, everything, since
 * a writer needs the change sets behind its base; likewise from the base of each intent that is not retired. Of a log
 * without a name only that. What was let go of once never comes back.
 *
 * The plan is made under the refs lock, which who makes a branch holds until its name stands, and published under it.
 * A checkpoint that came meanwhile is seen when it is published, under control's own lock.
 */
#ifndef COORD_CONTROL_RETENTION_H
#define COORD_CONTROL_RETENTION_H

#include "coord/files/roots.h"

typedef struct co_limits { /* what may go must be beyond all limits that are given; none: nothing of history may */
    uint64_t keep;         /* generations of a lineage that stay, the newest; 0: not given */
    bool skips_rewrites;   /* that number does not include the commits of optimize */
    bool age_given;
    int64_t age_us;                  /* what stood within this time stays */
    const pf_number_map *removed;    /* NULL, or the branches that count as gone, in a dry run */
    const pf_number_map *restorable; /* NULL, or the deleted branches whose merge bases stay */
    const pf_number_map *expiring;   /* NULL, or the only logs in which anything may expire */
} co_limits;

typedef struct co_kept { /* of one log */
    uint64_t incarnation;
    uint64_t first, end; /* its own generations, when the plan was made */
    st_range *ranges;    /* to be kept; sorted and apart once the plan is made; last UINT64_MAX: and all that follow */
    uint32_t count, room;
    uint64_t wanted_from; /* limits and pins keep all generations from this one on; 0: they keep no such range */
} co_kept;

typedef struct co_retention {
    co_kept *logs;
    uint32_t count, room;
    pf_number_map positions; /* by incarnation */
} co_retention;
/* `wanted_from` of a log; 0 if the plan lacks it. Forks do not count, so the boundary may lie before it. */
uint64_t co_retention_wanted_from(const co_retention *plan, uint64_t incarnation);
void co_retention_free(co_retention *plan); /* safe on a zeroed one */
/* The caller holds the refs lock. CORRUPT when a root cannot be read: then nothing is let go of. */
sluice_status co_retention_plan(st_graph *graph, const co_limits *limits, co_retention *ret_plan, sluice_error *err);
/* Puts the plan into the control state: what is kept of what stood until now, and the checkpoints of this state.
 * *ret_dropped: generations that this lets go of. */
sluice_status co_retention_apply(st_graph *graph, const co_retention *plan, st_control *control, uint64_t *ret_dropped,
                                 sluice_error *err);
/* From which generation of a log on everything stays, by its pins and by intents; UINT64_MAX: nothing holds. */
sluice_status co_retention_floor(st_graph *graph, uint64_t incarnation, uint64_t *ret_floor, sluice_error *err);
/* The same, but 0 also while CO_PIN_BOUNDARY is held. */
sluice_status co_retention_planning_floor(st_graph *graph, uint64_t incarnation, uint64_t *ret_floor,
                                          sluice_error *err);
/* The oldest generation that is pinned in a branch's pin file; UINT64_MAX: none. */
sluice_status co_lowest_pin(pf_file *pins, uint64_t *ret_lowest, sluice_error *err);

/* A byte of a branch's pins, beside a pin at its boundary: no further generation expires. Unlike a pin below the boundary,
 * it lets gc remove those that have expired. Take it under the refs lock. */
#define CO_PIN_BOUNDARY ((uint64_t)INT64_MAX - 1)

#endif
