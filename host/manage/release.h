/* Removes the guard (store/graph/guard.h) and the fence of a graph that has left its host. No supervisor takes part. */
#ifndef HOST_MANAGE_RELEASE_H
#define HOST_MANAGE_RELEASE_H

#include "platform/fail.h"

/* `hint` is the socket in the graph's cache/host, or NULL. LIVE_WRITER_CONTENTION while a host serves the graph.
 * *ret_released is false if the graph had neither. */
sluice_status host_release(const char *graph, const char *hint, bool *ret_released, sluice_error *err);

#endif
