/*
 * Tells the writers in a graph's queue that the job ahead of them waits for an open transaction outside the host.
 *
 * Only a running job can find that transaction, and it repeats its note while it waits. The others get a note of their
 * own, without the branch's name, which their tokens may not cover.
 */
#ifndef HOST_SCHEDULER_WAITING_H
#define HOST_SCHEDULER_WAITING_H

#include "host/base/host.h"

/* Takes a piece of the events of a running job. A note that spans two pieces is skipped, since it will be repeated. */
void host_pass_on_wait(host_server *host, const host_job *running, const uint8_t *events, size_t length);

#endif
