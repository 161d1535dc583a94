/*
 * Where the history of a branch leads: through its own log, then into the branch that it was forked from, up to the
 * fork, and so on to main. A branch's log holds its own generations only; numbers go on from the fork's, so along a
 * lineage each generation number stands in one log.
 *
 * A branch that is deleted keeps its folder for as long as another one leads into it (coord/files/roots.h).
 */
#ifndef STORE_STATE_LINEAGE_H
#define STORE_STATE_LINEAGE_H

#include "store/state/manifest.h"

/* Where the branch of this log began; incarnation 0: main. */
sluice_status st_log_fork(st_log *log, st_fork *ret_fork, sluice_error *err);
/* The log of this lineage in which generation `number` stands; *ret_last: the last commit of it that belongs to the
 * lineage, ST_INDEX_LAST when all do. Says nothing about whether the generation can (still) be read there. */
sluice_status st_lineage_log(st_graph *graph, st_log *log, uint64_t number, st_log **ret_log, uint32_t *ret_last,
                             sluice_error *err);
/* One step back: the log that this one was forked from, and the last generation of it that belongs to the lineage with
 * its last commit. *ret_parent NULL: there is none, the lineage begins in this log. */
sluice_status st_lineage_parent(st_graph *graph, st_log *log, st_log **ret_parent, uint64_t *ret_number,
                                uint32_t *ret_last, sluice_error *err);
/* Commits of a lineage, newest first, until *stop or the oldest that can still be read. */
typedef sluice_status st_lineage_fn(void *context, const st_generation *generation, uint32_t index, bool *stop,
                                    sluice_error *err);
sluice_status st_lineage_each(st_graph *graph, st_log *log, st_lineage_fn *each, void *context, sluice_error *err);

/* The same commits, one for each call, on the graph's thread. Callers may read the members up to `index`, which describe the
 * last commit that was returned. */
typedef struct st_lineage_walk {
    st_log *log; /* NULL: the walk has ended */
    st_record record;
    st_generation generation;
    uint32_t index;
    st_graph *graph;
    uint64_t next; /* the generation to read after this one */
    uint32_t last; /* its last commit that belongs to the walk */
    unsigned forks;
} st_lineage_walk;
/* The walk starts with this commit of the log's lineage. It owns nothing until the first st_lineage_next. */
sluice_status st_lineage_begin(st_graph *graph, st_log *log, uint64_t number, uint32_t index, st_lineage_walk *ret_walk,
                               sluice_error *err);
/* *ret_commit is valid until the next call. It is NULL after the oldest commit, and on failure. */
sluice_status st_lineage_next(st_lineage_walk *walk, const st_commit **ret_commit, sluice_error *err);
void st_lineage_end(st_lineage_walk *walk); /* safe on a zeroed one */

/* A dropped generation reads as one without commits, which points to the known one before it. gc spares the commits that
 * a merge needs (coord/gc/gc_metadata.c). */
sluice_status st_generation_read_unless_dropped(st_log *log, uint64_t number, st_record *ret_record,
                                                st_generation *ret_generation, sluice_error *err);

#endif
