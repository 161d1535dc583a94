/*
 * The companions of a job, in its runner (host/scheduler/group.c).
 */
#ifndef HOST_RUNNER_COMPANIONS_H
#define HOST_RUNNER_COMPANIONS_H

#include "host/serve.h"

typedef struct host_companions host_companions;

/* Brings them to the next write on task->graph. `orders` (host_companion_order, each before its request) and `task` must
 * outlive the result. NULL: no memory, and no companion is tried. */
host_companions *host_companions_begin(const co_host_task *task, const void *orders, size_t length);
/* Appends a host_companion_reply and its output for each, as far as memory allows, and frees them. NULL allowed. */
void host_companions_end(host_companions *companions, pf_buffer *replies);

#endif
