/*
 * Expires the oldest history of a graph whose commits near its quota, whatever its retention would keep.
 *
 * One rule decides whose history that is: it expires only on the branches of writers that have committed while the graph was
 * near its quota (gc_writers.h). The caller names those writers. Once the committed bytes (gc_charge.h) reach three quarters of
 * the quota, the history of their branches is cut to half of the *room*: the part of the quota that would be free without it.
 * Each writer pays for the graph as its own commit left it: the bytes that were written since do not count against it.
 *
 * The caller's list may lack writers, as after a crash or a failover. Their history then stays until they commit again.
 *
 * Dry runs search for one age, which applies to all of a writer's branches. Where ages do not tell commits apart, as after the
 * clock was set back, they also search for a number of generations. An ordinary gc with those limits then does the work, so
 * checkpoints, forks, merge bases and pins stay, and there is no new durable step.
 */
#ifndef COORD_GC_GC_FIT_H
#define COORD_GC_GC_FIT_H

#include "coord/gc/gc.h"

typedef struct co_fit_writer {
    const void *limits; /* for `may_write`; NULL: it may write every branch */
    bool has_committed; /* near the quota, since history last expired for it */
    uint64_t written;   /* *co_gc_fit.written just after that commit */
    uint64_t expirable; /* a result: the history that is left on its branches, in bytes; 0 while a backup keeps it */
} co_fit_writer;

typedef struct co_gc_fit { /* zero the results first */
    const char *folder;    /* of the graph */
    uint64_t quota;
    bool was_refused; /* a write has lacked room, so the results are needed even if the graph is far from its quota */
    const _Atomic uint64_t *written; /* counts the bytes that writes add, also while the gc runs */
    co_fit_writer *writers;          /* the last ones pay first */
    uint32_t writer_count;
    bool (*may_write)(const void *limits, const char *branch);
    bool has_expired;  /* a result: some history went */
    bool is_postponed; /* a result: a backup has kept all history, so name the same writers again */
} co_gc_fit;

typedef struct co_gc_fitted {
    co_gc_report report; /* zero if nothing had to go, or while a backup keeps all history */
    int64_t age_us;      /* what is younger has stayed */
} co_gc_fitted;

static inline bool co_is_near_quota(uint64_t used, uint64_t quota)
{
    return used >= quota - quota / 4;
}

/* Call it after a gc with the same options, whose limits it replaces. */
sluice_status co_gc_to_fit(st_graph *graph, const co_gc_options *options, co_gc_fit *fit, co_gc_fitted *ret_fitted,
                           sluice_error *err);
/* Adds the files, attempts, generations and segments of a further run. */
void co_gc_report_add(co_gc_report *sum, const co_gc_report *more);

#endif
