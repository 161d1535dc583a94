/*
 * The control socket: connections, requests and the rights of their senders.
 */
#ifndef HOST_SOCKET_SOCKET_H
#define HOST_SOCKET_SOCKET_H

#include "host/host.h"

/* ---- client.c ---- */

sluice_status host_clients_accept(host_server *host, sluice_error *err);
void host_client_event(host_server *host, uint32_t slot, bool readable, bool writable);
void host_client_touch(host_server *host, host_client *client); /* something was put into `out`, or it is broken */
/* Before a drained host exits: answers the requests that have arrived, and makes later ones fail as they are sent. A
 * request that is dropped in silence would leave its client in doubt whether it was committed. */
void host_clients_end_input(host_server *host);
/* The end of a turn: sends what can be sent, and closes who is done or broken. */
void host_clients_flush(host_server *host);
bool host_client_is_slow(const host_client *client); /* more than HOST_UNSENT_SLOW is unsent */
void host_client_close(host_server *host, host_client *client);
void host_clients_tick(host_server *host, int64_t now);
/* Has some client lines left that could be taken now? A turn of the next such one. */
bool host_clients_wait(const host_server *host);
void host_clients_go_on(host_server *host);

/* ---- rpc.c, methods.c, replies.c ---- */

/* One line without its end. The client may be broken afterwards, never gone. */
void host_rpc(host_server *host, host_client *client, const char *line, size_t length);
/* The answer of a job that has ended, to everyone who waits for it; they are its waiters no more. */
void host_rpc_ended(host_server *host, host_job *job);
/* Sends output to the waiters that stream. The others get an error once a read's result exceeds what is kept. */
void host_rpc_output(host_server *host, host_job *job, unsigned stream, const uint8_t *bytes, size_t length);

/* The hosted operation that the parameters of `submit` ask for, by "operation" or by `command` and "words"; or NULL. */
const op_def *host_find_operation(const char *command, const st_node *params);
bool host_may_use(const host_client *client, const host_graph *graph);

/* ---- access.c ---- */

/* The rights of a request with "token" (its SHA-256) and "graph". PERMISSION, or QUEUE_FULL beyond the token's rate. */
sluice_status host_access_grant(host_server *host, const char *method, const st_node *params, host_grant *ret_grant,
                                sluice_error *err);
/* host_authorize for the parameters of `submit`. */
sluice_status host_access_check(const host_token *token, const op_def *op, const st_node *params, sluice_error *err);
/* Does the job's submitter have the rights of the role admin now? A local user who may write has them. */
bool host_access_is_admin(const host_job *job);
/* After tokens have changed: cancels the jobs that their tokens no longer allow. */
void host_access_revoke(host_server *host);
void host_access_tick(host_server *host); /* the same for tokens that have expired */

#endif
