/*
 * The gateway for Bolt (docs/clients/bolt.md). Like that for HTTP (host/api/server.h), it is a process with a thread for each
 * connection, which touches no graph and decides no access.
 */
#ifndef HOST_BOLT_SERVER_H
#define HOST_BOLT_SERVER_H

#include "host/api/server.h"

/* Once per process. The arguments must stay valid. shared->responses counts by sluice_status. */
sluice_status bolt_start(const host_api_config *config, const char *socket, int listener, api_shared *shared,
                         sluice_error *err);
/* Returns after SIGINT or SIGTERM, once no transaction is open. The process must then exit. */
void bolt_serve(void);

#endif
