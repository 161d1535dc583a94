/*
 * The log of another branch, for reading the records that a forked or merged state refers to.
 */
#ifndef STORE_GRAPH_PARENT_LOG_H
#define STORE_GRAPH_PARENT_LOG_H

#include "store/graph/graph.h"

/* Like st_graph_log, but a log that is not open yet is opened as a reader would: at its watermark, without the check of
 * its whole active segment that appending needs. The handle owns it, and the next st_graph_log may close it. */
sluice_status st_graph_log_for_reading(st_graph *graph, uint64_t incarnation, st_log **ret_log, sluice_error *err);

#endif
