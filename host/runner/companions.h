/*
 * The companions of a job, in its runner (host/scheduler/group.c).
 */
#ifndef HOST_RUNNER_COMPANIONS_H
#define HOST_RUNNER_COMPANIONS_H

#include "host/runner/task.h"

/* As host_task_serve, but the task's write also commits the requests of `orders` (host_companion_order, each before its
 * request). Appends a host_companion_reply and its output for each, as far as memory allows. */
int host_companions_serve(co_host_task *task, const char *orders, size_t length, pf_buffer *replies);

#endif
