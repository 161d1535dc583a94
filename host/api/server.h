/*
 * The gateway: the process that serves the HTTP API (docs/clients/http.md).
 *
 * It never forks, so each connection has a thread, which may block. It touches no graph and decides no access: it turns
 * a request into one for the control socket, always with the digest of the caller's token. A body is received completely
 * before its job is submitted, so a slow upload holds no worker and a broken one commits nothing.
 */
#ifndef HOST_API_SERVER_H
#define HOST_API_SERVER_H

#include "host/base/config.h"
#include "host/base/host.h"

/* Once per process. The arguments must stay valid. */
sluice_status api_start(const host_api_config *config, const char *socket, int listener, api_shared *shared,
                        sluice_error *err);
/* Returns after SIGINT or SIGTERM, once no request is in progress. The process must then exit. */
void api_serve(void);
/* Would it start with this certificate and key? For a process that does not serve. */
sluice_status api_check_tls(const host_api_config *config, sluice_error *err);

#endif
