/*
 * Stored maps that have the tag of a point, which only a graph without points can hold (store/schema/points.h).
 */
#ifndef QUERY_GRAPH_POINT_MAPS_H
#define QUERY_GRAPH_POINT_MAPS_H

#include "query/graph/graph.h"

/* CONSTRAINT_TYPE if the graph's snapshot has one. It reads `_extra` in all types. */
sluice_status qy_graph_refuse_point_maps(const qy_graph *graph, sluice_error *err);

#endif
