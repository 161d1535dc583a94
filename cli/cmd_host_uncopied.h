/*
 * host uncopied: lists or deletes the commits that failovers have left on this machine (host/failover/uncopied.h).
 */
#ifndef CLI_CMD_HOST_UNCOPIED_H
#define CLI_CMD_HOST_UNCOPIED_H

#include "cli/render.h"

/* `unwanted`: the value of --remove, or NULL. */
sluice_status cli_host_uncopied(cli_run *run, const char *config_file, const char *unwanted, sluice_error *err);

#endif
