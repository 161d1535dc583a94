#include "platform/net/connection.h"
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <sys/socket.h>

sluice_status pf_connection_accept(int listener, int *ret_fd, sluice_error *err)
{
    static const int options[][3] = {{IPPROTO_TCP, TCP_NODELAY, 1},
                                     {SOL_SOCKET, SO_KEEPALIVE, 1},
                                     {IPPROTO_TCP, TCP_KEEPIDLE, 120},
                                     {IPPROTO_TCP, TCP_KEEPINTVL, 20}};
    PF_TRY(pf_socket_accept(listener, ret_fd, &(pf_peer){0}, err));
    for (size_t i = 0; *ret_fd >= 0 && i < sizeof options / sizeof *options; i++)
        if (setsockopt(*ret_fd, options[i][0], options[i][1], &options[i][2], sizeof(int)) != 0)
            pf_descriptor_close(ret_fd);
    return SLUICE_OK;
}

bool pf_connection_send(int fd, const void *bytes, size_t length, int stall_ms)
{
    for (size_t at = 0, done = 0; at < length; at += done) {
        struct pollfd room = {fd, POLLOUT, 0};
        if (pf_socket_send(fd, (const char *)bytes + at, length - at, NULL, 0, &done, NULL) != SLUICE_OK)
            return false;
        const int ready = at + done < length ? poll(&room, 1, stall_ms) : 1;
        if (ready == 0 || (ready < 0 && errno != EINTR))
            return false;
    }
    return true;
}

void pf_connection_end_input(int fd)
{
    (void)shutdown(fd, SHUT_RD); /* fails only if the peer is gone */
}

bool pf_connection_thread(void *(*serve)(void *context), void *context)
{
    pthread_attr_t attributes;
    pthread_t thread;
    if (pthread_attr_init(&attributes) != 0)
        return false;
    const bool started = pthread_attr_setstacksize(&attributes, PF_CONNECTION_STACK) == 0 &&
                         pthread_attr_setdetachstate(&attributes, PTHREAD_CREATE_DETACHED) == 0 &&
                         pthread_create(&thread, &attributes, serve, context) == 0;
    (void)pthread_attr_destroy(&attributes);
    return started;
}
