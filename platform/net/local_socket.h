/*
 * Unix stream sockets, pipes and pairs between processes of this machine: the control socket of a supervisor, and its
 * channels to the processes that it starts.
 *
 * Descriptors are close-on-exec and, but for those of pf_socket_connect, never wait: what cannot be done at once is
 * told by *ret_done = 0 or *ret_again. Who is at the other end of a connection is said by the kernel, as of its
 * connect. Descriptors that are sent ride on the first byte of a message; those that are received are the caller's to
 * close.
 */
#ifndef PLATFORM_NET_LOCAL_SOCKET_H
#define PLATFORM_NET_LOCAL_SOCKET_H

#include "platform/fail.h"
#include <stddef.h>
#include <stdint.h>

#define PF_SOCKET_PATH_MAX        107u /* bytes of a socket's path */
#define PF_SOCKET_DESCRIPTORS_MAX 64u  /* that one message carries */
/* A path that begins with this is a name in the abstract namespace. It has no file and no permission bits, and vanishes
 * with its listener. */
#define PF_SOCKET_ABSTRACT "@sluice/"

typedef struct pf_peer {
    uint32_t user, group;
    int64_t pid;
} pf_peer;

/* Listens at the path, whose permission bits are `mode`. A socket that nobody listens at any more is replaced;
 * ALREADY_EXISTS when somebody does, or when the path is something else. */
sluice_status pf_socket_listen(const char *path, uint32_t mode, int *ret_listener, sluice_error *err);
/* Is this a numeric ADDRESS:PORT ("127.0.0.1:9187", "[::]:443")? */
bool pf_address_is_valid(const char *place, bool *ret_loopback);
/* Listens at such an address of this machine (port 0: any). ALREADY_EXISTS when somebody listens there. */
sluice_status pf_socket_listen_local(const char *place, int *ret_listener, sluice_error *err);
uint16_t pf_socket_port(int listener); /* of a TCP socket; 0: unknown */
/* Identifies the peer of a TCP connection: its IPv4 address or IPv6 network. 0: unknown. */
uint64_t pf_socket_origin(int fd);
bool pf_socket_peer_is_loopback(int fd); /* of a TCP connection */
/* Removes the path when it is a socket. */
void pf_socket_remove(const char *path);
/* The next connection; *ret_fd -1 when none waits (or its client is gone again). */
sluice_status pf_socket_accept(int listener, int *ret_fd, pf_peer *ret_peer, sluice_error *err);
/* NOT_FOUND when nobody listens there, PERMISSION when this user may not. The descriptor waits in its calls. *ret_peer:
 * who listens. */
sluice_status pf_socket_connect(const char *path, int *ret_fd, pf_peer *ret_peer, sluice_error *err);

/* Two connected ends; [0] never waits, [1] does. */
sluice_status pf_socket_pair(int ret_ends[2], sluice_error *err);
/* [0]: reads, never waits; [1]: writes, and waits. */
sluice_status pf_pipe_make(int ret_ends[2], sluice_error *err);

/* Sends what can be sent now (all, where the descriptor waits); descriptors go with the first byte. IO when the other
 * end is gone. */
sluice_status pf_socket_send(int fd, const void *bytes, size_t length, const int *descriptors, uint32_t count,
                             size_t *ret_done, sluice_error *err);
/* What is there, up to `room` bytes and `descriptor_room` descriptors (more are closed, and *ret_lost is set).
 * *ret_again: nothing now; *ret_got 0 without that: the other end has closed. */
sluice_status pf_socket_receive(int fd, void *bytes, size_t room, int *ret_descriptors, uint32_t descriptor_room,
                                uint32_t *ret_count, bool *ret_lost, size_t *ret_got, bool *ret_again,
                                sluice_error *err);
/* The same of a pipe. */
sluice_status pf_pipe_read(int fd, void *bytes, size_t room, size_t *ret_got, bool *ret_again, sluice_error *err);
/* No more will be sent. */
void pf_socket_finish(int fd);
/* Ends both directions, which wakes threads that wait for it. The descriptor stays open. */
void pf_socket_break(int fd);
/* Waits until one of two descriptors (-1: none) can be read or has ended, or the peer of `socket` has hung up. Returns
 * false in the last case. A negative timeout is none. */
bool pf_await_input(const int descriptors[2], int socket, int timeout_ms, bool ret_ready[2]);

void pf_descriptor_close(int *fd); /* -1 allowed, and left behind */
sluice_status pf_descriptor_copy(int fd, int *ret_copy, sluice_error *err);
/* `fd` under the number `target`, which is not closed on exec; `fd` stays. */
sluice_status pf_descriptor_become(int fd, int target, sluice_error *err);

/* Copies the bytes that pf_socket_receive would return, without consuming them or waiting. *ret_got is 0 if there are none,
 * for whatever reason. True if descriptors would come with them: the bytes then end within the message that carries those. */
bool pf_socket_peek(int fd, void *bytes, size_t room, size_t *ret_got);
/* pf_socket_receive waits at most so long on this socket, and has got nothing then. */
sluice_status pf_socket_bound(int fd, unsigned milliseconds, sluice_error *err);
/* Effective user of this process. */
uint32_t pf_user(void);
/* Which folder a path names, links not followed at its end, and whether this user may look into it. NOT_FOUND. */
sluice_status pf_folder_identity(const char *path, uint64_t *ret_device, uint64_t *ret_inode, bool *ret_open,
                                 sluice_error *err);

#endif
