/*
 * The command as a client of a host. It submits the operation and renders what comes back, so the output and the exit
 * status are the same as for a local run.
 */
#ifndef CLI_HOSTED_H
#define CLI_HOSTED_H

#include "cli/command.h"
#include "host/request/call.h"
#include "host/serve.h"
#include "store/format/json.h"

char *cli_read_hint(const char *graph); /* the socket of the host that has last served it. Malloc'd; NULL: none */
/* The supervisor that may be asked: SLUICE_SOCKET, else the hint in the graph's folder (*ret_hinted). Malloc'd; NULL:
 * none. */
char *cli_find_socket(const char *graph, bool *ret_hinted);
/* Connects for a command about a supervisor itself: at `socket`, else at the one of `graph` (NULL: SLUICE_SOCKET). */
sluice_status cli_connect(const cli_run *run, const char *socket, const char *graph, co_call **ret_call,
                          sluice_error *err);
/* A table of these members of each object of a list (NULL: empty); columns in [right, right_end) are right-aligned. */
sluice_status cli_print_nodes(cli_run *run, const st_node *list, const char *const *columns, uint32_t count,
                              uint32_t right, uint32_t right_end, sluice_error *err);
/* With SLUICE_SOCKET, a name without a slash can mean a hosted graph or a directory. USAGE if it means two graphs; for a write,
 * NOT_FOUND if the host cannot tell. Else *ret_hidden: a directory that holds no graph has the name of a hosted one. */
sluice_status cli_check_name(const char *graph, bool writes, bool *ret_hidden, sluice_error *err);
/* Runs run->call: through the graph's host if it has one, else in this process. */
sluice_status cli_dispatch(cli_run *run, sluice_error *err);

#endif
