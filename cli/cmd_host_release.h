/* host release: lets every program write a graph again that a host has kept to itself (store/graph/guard.h). */
#ifndef CLI_CMD_HOST_RELEASE_H
#define CLI_CMD_HOST_RELEASE_H

#include "cli/command.h"

sluice_status cli_host_release(cli_run *run, const char *graph, sluice_error *err);

#endif
