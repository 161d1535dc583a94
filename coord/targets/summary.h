/*
 * Keeping the summaries of a graph on an object store up to date (store/state/summary.h).
 *
 * An update follows a commit and is no part of it. If it fails or its process dies, reads only take more requests
 * until the table's next write. So failures are reported as the event "summary-failed", not to the caller.
 */
#ifndef COORD_TARGETS_SUMMARY_H
#define COORD_TARGETS_SUMMARY_H

#include "coord/stages/step.h"

/* After a write has succeeded: for the tables that it changed, or for all if it was a job that changed none. */
void co_summaries_follow(const co_write *write, uint64_t incarnation, bool has_lists);
/* Would each reader download this commit's large fragments, until the summaries' lists have them? */
bool co_summaries_are_urgent(const st_delta *delta);
/* Updates only those lists, which is quick. co_summaries_follow with `has_lists` does the rest. */
void co_summaries_update_lists(const co_write *write, uint64_t incarnation);
/* For all tables of a branch. */
void co_summaries_update_branch(st_graph *graph, uint64_t incarnation);
/* For all tables of all branches. */
void co_summaries_update_all(st_graph *graph);
/* Renews those of a branch that hold anything of a fragment that its head does not list. Failures are the caller's. */
sluice_status co_summaries_purge(st_graph *graph, uint64_t incarnation, sluice_error *err);

#endif
