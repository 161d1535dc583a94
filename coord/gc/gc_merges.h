/*
 * What gc must know about merges before it drops metadata (gc_metadata.c) or forgets branches (gc_forget.c).
 *
 * A merge searches the commits that only one side has, and judges an expired one only by its class
 * (adapters/merge/base/merge_replaced.c). A class is a kind of commit, for all tables or for one to which the commit adds rows.
 */
#ifndef COORD_GC_GC_MERGES_H
#define COORD_GC_GC_MERGES_H

#include "coord/gc/gc_job.h"

typedef PF_ARRAY(uint64_t) gc_numbers;
bool gc_has_between(const gc_numbers *sorted, uint64_t first, uint64_t last);

typedef struct gc_edge { /* one reach that a merge names */
    st_reach merge, reach;
} gc_edge;
typedef PF_ARRAY(gc_edge) gc_edges;

/* Appends the edges of the log's own known generations, newest first. It omits those into forgotten branches. */
sluice_status gc_list_merges(const gc_job *gc, st_log *log, gc_edges *edges, sluice_error *err);
/* Orders edges by the branch that they reach, then by the log of the merge, and then by time. */
int gc_compare_edges(const void *a, const void *b);
/* In that order, finds the same log's next merge that reaches further into the same branch, and returns its generation.
 * If there is none, it returns UINT64_MAX, and *ret_next is the first edge of another log or branch. */
uint64_t gc_find_successor(const gc_edge *edge, const gc_edge *end, const gc_edge **ret_next);
/* Both are positions in the same log. */
bool gc_reaches_further(const st_reach *one, const st_reach *two);

/* Each adds classes to `seen`: those of a generation's commits, or that of a branch whose directory is gone. */
sluice_status gc_note_classes(st_graph *graph, st_log *log, uint64_t number, pf_number_map *seen, sluice_error *err);
sluice_status gc_note_removed(pf_number_map *seen, sluice_error *err);

#endif
