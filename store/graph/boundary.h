/*
 * One branch's part of the control state, for walks over all branches.
 */
#ifndef STORE_GRAPH_BOUNDARY_H
#define STORE_GRAPH_BOUNDARY_H

#include "store/graph/graph.h"

/* A control state that has nothing but a copy of the branch's current boundary; not even that if control/ cannot be read.
 * Free it with st_control_free. */
sluice_status st_control_read_boundary(st_graph *graph, uint64_t incarnation, st_control *ret_control,
                                       sluice_error *err);
/* The position of the first kept range that does not end before the generation; `kept_count` if there is none. */
uint32_t st_boundary_seek(const st_boundary *boundary, uint64_t generation);

#endif
