/*
 * The control socket: connections, requests and the rights of their senders.
 */
#ifndef HOST_SOCKET_SOCKET_H
#define HOST_SOCKET_SOCKET_H

#include "host/base/host.h"

#define HOST_READ_STEP 65536u /* the most bytes that one read takes from a client */

/* ---- client.c ---- */

sluice_status host_clients_accept(host_server *host, sluice_error *err);
void host_client_event(host_server *host, uint32_t slot, bool readable, bool writable);
/* Before a drained host exits: answers the requests that have arrived, and makes later ones fail as they are sent. A
 * request that is dropped in silence would leave its client in doubt whether it was committed. */
void host_clients_end_input(host_server *host);
/* The end of a turn: sends what can be sent, and closes who is done or broken. */
void host_clients_flush(host_server *host);
void host_client_close(host_server *host, host_client *client);
void host_clients_tick(host_server *host, int64_t now);
/* Has some client lines left that could be taken now? A turn of the next such one. */
bool host_clients_wait(const host_server *host);
void host_clients_go_on(host_server *host);

/* ---- descriptors.c ---- */

/* Closes the `count` oldest, or all if the client has fewer. */
void host_client_close_descriptors(host_client *client, uint32_t count);
/* Appends up to HOST_READ_STEP bytes to client->in, and sets `closed` at the end of input. RESOURCE_LIMIT if the current line
 * has brought too many descriptors. After any other failure the client is unusable. */
sluice_status host_client_receive(host_client *client, bool *ret_again);

/* ---- grant.c ---- */

/* The rights of a request with "token" (its SHA-256) and "graph". PERMISSION, or QUEUE_FULL beyond the token's rate.
 * WRITER_BUSY for an invalid token that the takeover of a deferred graph may make valid, or that only the primary can check. */
sluice_status host_access_grant(host_server *host, const char *method, const st_node *params, host_grant *ret_grant,
                                sluice_error *err);

/* Whether the request has a token that neither a graph nor an operator has. */
bool host_token_is_unknown(const host_server *host, const st_node *params);

/* ---- parse.c ---- */

/* One line or frame without its newline. The client may be broken afterwards, never gone. If it is parked, the line is not consumed.
 * Otherwise its descriptors are taken or closed. */
void host_rpc(host_server *host, host_client *client, const char *line, size_t length);
/* Answers a request that exceeds a limit with RESOURCE_LIMIT. `line` may be only its beginning. */
void host_rpc_refuse(host_server *host, host_client *client, const char *line, size_t length);

#endif
