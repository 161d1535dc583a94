/*
 * The supervisor's control of the processes that serve the HTTP API and Bolt, and its reload.
 */
#ifndef HOST_CONTROL_CONTROL_H
#define HOST_CONTROL_CONTROL_H

#include "host/base/host.h"

/* Starts, replaces or stops a gateway as `api` says, and swaps `api` with the host's. On failure only the tokens and
 * their rate change. */
sluice_status host_gateway_apply(host_server *host, host_protocol protocol, host_api_config *api, sluice_error *err);
void host_gateway_ended(host_server *host, uint32_t number);
void host_gateway_tick(host_server *host, int64_t now);   /* restarts those that died */
void host_gateway_stop(host_server *host);                /* refuses new connections; requests in progress finish */
void host_gateway_publish(const host_server *host);       /* the role, in each turn before replies are sent */
void host_gateway_close(host_server *host, bool at_once); /* otherwise they may send their last responses */

/* ---- reload.c ---- */

/* Takes the graphs of a configuration over: new ones are opened, changed ones changed, missing ones leave. Never fails
 * as a whole: a graph that cannot be hosted says so in its state. */
void host_graphs_apply(host_server *host, host_config *config);
/* Reads the configuration and the catalog again. `err` is cleared and not NULL. */
sluice_status host_reload(host_server *host, sluice_error *err);

#endif
