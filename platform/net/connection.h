/*
 * Connections of a server, most of all those over TCP that have a thread each. Their descriptors never wait (local_socket.h).
 */
#ifndef PLATFORM_NET_CONNECTION_H
#define PLATFORM_NET_CONNECTION_H

#include "platform/net/local_socket.h"

#define PF_CONNECTION_STACK ((size_t)4 << 20) /* of a connection's thread, which parses nested statements */

/* As pf_socket_accept. The connection sends small messages at once, and breaks some minutes after its peer has vanished. */
sluice_status pf_connection_accept(int listener, int *ret_fd, sluice_error *err);
/* Sends all bytes. False if the peer is gone, or has taken nothing for `stall_ms`. */
bool pf_connection_send(int fd, const void *bytes, size_t length, int stall_ms);
/* For a local socket: its peer's sends fail from now on, and reading ends after what has arrived. */
void pf_connection_end_input(int fd);
/* Starts a detached thread with a small stack. Only for a process that never forks. */
bool pf_connection_thread(void *(*serve)(void *context), void *context);

#endif
