/*
 * The supervisor's control of the processes that serve the HTTP API and Bolt.
 */
#ifndef HOST_API_GATEWAY_H
#define HOST_API_GATEWAY_H

#include "host/host.h"

/* Starts, replaces or stops a gateway as `api` says, and swaps `api` with the host's. On failure only the tokens and
 * their rate change. */
sluice_status host_gateway_apply(host_server *host, host_protocol protocol, host_api_config *api, sluice_error *err);
void host_gateway_ended(host_server *host, uint32_t number);
void host_gateway_tick(host_server *host, int64_t now); /* restarts those that died */
void host_gateway_stop(host_server *host);              /* refuses new connections; requests in progress finish */
void host_gateway_close(host_server *host);

#endif
