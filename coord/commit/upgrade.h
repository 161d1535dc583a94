/*
 * Upgrades the logs of all branches at once (store/graph/upgrade.h). A write upgrades only its own. After this, no
 * handle of an earlier release can write the graph.
 *
 * Lock rule: it holds the refs lock shared, and takes one publish lock at a time, so other writers can continue.
 */
#ifndef COORD_COMMIT_UPGRADE_H
#define COORD_COMMIT_UPGRADE_H

#include "store/graph/graph.h"

/* Safe to repeat. On an object store it is one transaction. CORRUPT if a branch's ref or log is unreadable. */
sluice_status co_upgrade(st_graph *graph, sluice_error *err);
/* Has the log of every branch been upgraded? One that cannot be read has not. It takes no lock. */
sluice_status co_is_upgraded(st_graph *graph, bool *ret_upgraded, sluice_error *err);

#endif
