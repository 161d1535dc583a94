/*
 * Divides a graph's branches into shares: those that have the same limited writers (coord/gc/gc_fit.h).
 *
 * A branch is *foreign* to a share if one of its limited writers may not write that share. A branch's limited writers are:
 *
 *   - the tokens whose limits allow its name, whether they have written it or not;
 *   - for a deleted branch, which has no name, the limited tokens with the actor of its last commit;
 *   - the actor of its last commit, if that was a token that can no longer write it. Its limits are then unknown.
 *
 * All of that is stored, so the shares are the same after a restart, a failover or a restore.
 */
#ifndef COORD_GC_GC_SHARES_H
#define COORD_GC_GC_SHARES_H

#include "coord/gc/gc_fit.h"
#include "platform/array.h"

typedef struct gc_writers {
    uint64_t tokens[CO_FIT_WRITERS_MAX / 64]; /* a bit for each of co_gc_fit.writers */
    uint64_t former;                          /* a hash of the actor of a former token; 0: none */
} gc_writers;

typedef struct gc_share {
    gc_writers writers;
    uint64_t key;          /* identifies it from one gc to the next */
    pf_number_map members; /* incarnations */
    pf_number_map charged; /* those that are not foreign */
    bool is_whole;         /* it is the only share */
    bool has_foreign;
    uint64_t expirable, baseline; /* in bytes, for gc_fit.c */
} gc_share;

typedef PF_ARRAY(gc_share) gc_shares;

/* Shares with fewer writers come first. Free the list also after a failure. */
sluice_status gc_shares_find(st_graph *graph, const co_gc_fit *fit, gc_shares *shares, sluice_error *err);
void gc_shares_free(gc_shares *shares);
bool gc_share_has_writer(const gc_share *share, uint32_t writer);

#endif
