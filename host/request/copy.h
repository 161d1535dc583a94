/*
 * export and backup for a client that cannot read the graph's files.
 *
 * The hosted operation "copy" streams the graph as of one cut. The client stores that beside its destination, runs the
 * ordinary operation on it with its own rights, and deletes it. So the host writes no file for anybody, and both
 * commands keep their checks and crash rules.
 *
 * The stream has a frame for each directory and file (store/transfer/frames.h).
 */
#ifndef HOST_REQUEST_COPY_H
#define HOST_REQUEST_COPY_H

#include "host/request/call.h"

extern const op_def host_copy_def;

/* Runs job->call, which writes to the directory `destination`, on a copy. Without a connection, its path is a
 * URL. *ret_hosted: as for co_call_run. */
sluice_status host_run_on_copy(co_call *connection, const co_call_job *job, const char *destination, bool *ret_hosted,
                               sluice_error *err);

#endif
