/*
 * Upgrading a graph in place to the newest format version. No stored byte is rewritten: FORMAT is raised, and then each
 * log switches to a segment of the new version. History, ids, receipts and cursors are therefore unchanged.
 *
 * Crash rule: after any step the graph is valid, with some logs still at the old version. The next upgrade, or the next
 * append to such a log, switches it.
 * Lock rule: holds the refs lock shared, and one publish lock at a time. Writers go on.
 */
#ifndef COORD_CONTROL_UPGRADE_H
#define COORD_CONTROL_UPGRADE_H

#include "store/graph/graph.h"

sluice_status co_upgrade(st_graph *graph, sluice_error *err);

#endif
