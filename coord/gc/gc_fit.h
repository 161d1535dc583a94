/*
 * Expires the oldest history of a graph whose commits near its quota, whatever its retention would keep.
 *
 * History goes only for bytes that are committed (gc_charge.h), and that its own writers have added. So the branches are
 * divided into *shares* by the limited tokens that may write them (gc_shares.h). Without such tokens there is one share.
 * A share's *charge* is all committed bytes except the foreign ones. The *room* is the part of the quota that this charge
 * would leave free without the share's history. A share's history is cut to half of the room in three cases:
 *
 *   1. Its charge reaches three quarters of the quota.
 *   2. All committed bytes reach that, and its charge has meanwhile grown well beyond its *baseline*, the lowest since then
 *      or since its last cut. The foreign bytes then count too. Otherwise several shares could fill the quota together.
 *   3. The history of all shares exceeds twice the quota, and shares with more writers have not given up enough. The foreign
 *      bytes count here too. Otherwise a writer of many shares could leave most of a quota's worth in each.
 *
 * The caller keeps the baselines. Losing them only delays the second case.
 *
 * Dry runs search for one age, which applies to all branches of a share. Where ages do not tell commits apart, as after the
 * clock was set back, they also search for a number of generations. An ordinary gc with those limits then does the work, so
 * checkpoints, forks, merge bases and pins stay, and there is no new durable step.
 */
#ifndef COORD_GC_GC_FIT_H
#define COORD_GC_GC_FIT_H

#include "coord/gc/gc.h"

#define CO_FIT_WRITERS_MAX 256u

typedef struct co_fit_writer { /* a token that writes */
    const char *actor;         /* of its commits */
    const void *limits;        /* for `may_write`; NULL: it may write every branch */
    uint64_t expirable;        /* a result, if it has limits: the history that is left on its branches, in bytes */
} co_fit_writer;

typedef struct co_gc_fit { /* zero the results first */
    const char *folder;    /* of the graph */
    uint64_t quota;
    bool was_refused; /* a write has lacked room, so the results are needed even if the graph is far from its quota */
    co_fit_writer *writers;
    uint32_t writer_count;
    bool (*may_write)(const void *limits, const char *branch);
    uint64_t (*baselines)[2]; /* each a share's key and its bytes; zero at first, and then as the last call left them */
    uint32_t baseline_count;
    uint64_t expirable; /* a result: the history that is left on all branches; 0 while a backup keeps it */
    bool has_expired;   /* a result: some history went */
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
