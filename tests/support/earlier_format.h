/* Makes a graph look like that of an earlier release, as the start of simulated upgrades. */
#ifndef TESTS_SUPPORT_EARLIER_FORMAT_H
#define TESTS_SUPPORT_EARLIER_FORMAT_H

#include "store/graph/graph.h"

#define EARLIER_FORMAT (ST_FORMAT - 1)

/* Continues every log in a segment of EARLIER_FORMAT, and lowers FORMAT to it. Nothing else may use the graph. */
sluice_status graph_set_earlier_format(st_graph *graph, sluice_error *err);

#endif
