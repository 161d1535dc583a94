/*
 * Do two sets of hashes have a key in common? One side probed it, the other wrote it.
 *
 * Either side is a sorted list of hashes, or runs (sorted files of hash and row position, with the fragment they
 * index). Equal hashes of two runs are confirmed on the keys in the fragments, so that a collision is not a conflict; a
 * list, or a run whose fragment has 0 rows, has nothing to confirm with, so there equal hashes count. The smaller side is held in memory, one slice of the
 * hash space at a time, so that memory is bounded however large both are.
 *
 * The run of a thin fragment also has the keys of its carried and dead rows. Those keep an older commit, and do not count as
 * updated. Edits delete by row id, so a plan still holds after its rows have been carried, as it does after compaction.
 */
#ifndef COORD_READ_SET_READ_JOIN_H
#define COORD_READ_SET_READ_JOIN_H

#include "store/state/state.h"

typedef struct co_join_rule {
    uint64_t runs_of;    /* only runs of `theirs` that lie in this table count; 0: all */
    bool same_direction; /* of two runs over ends, only from with from and to with to */
} co_join_rule;

/* A list of runs that stay open, by the set that names them. NULL is empty. */
typedef struct co_open_runs co_open_runs;
void co_open_runs_free(co_open_runs *open);

/* `identity`: the schema that both were written under, fetched when a key must be looked at. If `mine` is the larger
 * side, its runs stay in *open. */
sluice_status co_join(st_graph *graph, const pf_sha256 *identity, const st_change *mine, const st_change *theirs,
                      co_join_rule rule, co_open_runs **open, bool *ret_meet, sluice_error *err);

#endif
