/*
 * Upgrading a graph in place, by the steps of coord/commit/require.h: to ST_FORMAT, and with the features that release
 * 0.3.0 has used without recording them. Safe to repeat.
 */
#ifndef COORD_CONTROL_UPGRADE_H
#define COORD_CONTROL_UPGRADE_H

#include "store/graph/graph.h"

sluice_status co_upgrade(st_graph *graph, sluice_error *err);

#endif
