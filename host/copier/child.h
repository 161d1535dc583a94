/*
 * Starts the supervisor's children that work on the copy. Each has the supervisor's state as of its fork, but none of its
 * descriptors and no graph's shared memory. They are not confined, and no tenant's request reaches them.
 */
#ifndef HOST_COPIER_CHILD_H
#define HOST_COPIER_CHILD_H

#include "coord/backup/background.h"
#include "host/base/host.h"

typedef void host_child_fn(host_server *host, void *context, void *results);

/* Starts a child that does one piece of work. The caller awaits and ends it (coord/backup/background.h). */
sluice_status host_child_start(host_server *host, co_background *child, host_child_fn *run, void *context,
                               size_t result_bytes, sluice_error *err);
/* Forks a child that exchanges messages. It returns in both processes, and gives each its end of a socket. */
sluice_status host_child_fork(host_server *host, pf_child *ret_child, int *ret_channel, bool *ret_in_child,
                              sluice_error *err);
/* Kills such a child unless it exits by the deadline, and zeroes it. It does nothing if the pid is 0. */
void host_child_stop(pf_child *child, pf_deadline deadline);

#endif
