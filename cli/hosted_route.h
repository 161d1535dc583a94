/*
 * The way to a graph's host, for the statements of a transaction. It is chosen once, so unlike a single command, a statement
 * never falls back to the graph's files.
 */
#ifndef CLI_HOSTED_ROUTE_H
#define CLI_HOSTED_ROUTE_H

#include "ops/op.h"

typedef struct cli_route {
    char *socket; /* malloc'd; NULL: no running host serves the graph by a socket */
    bool is_hinted;
    uint64_t device, inode; /* as in co_call_job */
} cli_route;

/* Finds the host that a write to `graph` would go through now. `route` is zeroed. Fails like cli_check_name, or if a host
 * cannot tell whether it serves the graph. */
sluice_status cli_route_find(const char *graph, cli_route *route, sluice_error *err);
/* Runs a call of `query` as a job of that host, on a new connection. */
sluice_status cli_route_run(const cli_route *route, op_call *call, sluice_error *err);

#endif
