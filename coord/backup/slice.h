/*
 * Collects the garbage of a directory in slices, so that a follower can run a round between any two.
 *
 * A slice is a run of gc that is cancelled after a deletion. It leaves what a crash there would leave, and the next one
 * continues. Each slice deletes some files, so a series of them ends.
 */
#ifndef COORD_BACKUP_SLICE_H
#define COORD_BACKUP_SLICE_H

#include "coord/gc/gc.h"

/* The options have no callback. Unless *ret_finished, the report counts only the files and bytes. */
sluice_status co_collect_slice(st_graph *graph, co_gc_options options, co_gc_report *ret_report, bool *ret_finished,
                               sluice_error *err);

#endif
