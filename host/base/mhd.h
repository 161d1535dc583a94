/*
 * libmicrohttpd, loaded on demand: with the nine libraries behind it, for TLS, it would be a third of every command's
 * start. After host_load_mhd, mhd.NAME is MHD_NAME.
 */
#ifndef HOST_BASE_MHD_H
#define HOST_BASE_MHD_H

#include "platform/fail.h"
#include <microhttpd.h>

#define HOST_MHD_FUNCTIONS(X)                                                                                          \
    X(add_response_header);                                                                                            \
    X(create_response_from_buffer);                                                                                    \
    X(create_response_from_callback);                                                                                  \
    X(destroy_response);                                                                                               \
    X(get_connection_info);                                                                                            \
    X(get_connection_values_n);                                                                                        \
    X(get_daemon_info);                                                                                                \
    X(get_timeout);                                                                                                    \
    X(lookup_connection_value);                                                                                        \
    X(queue_response);                                                                                                 \
    X(quiesce_daemon);                                                                                                 \
    X(resume_connection);                                                                                              \
    X(run);                                                                                                            \
    X(set_connection_option);                                                                                          \
    X(start_daemon);                                                                                                   \
    X(stop_daemon);                                                                                                    \
    X(suspend_connection)
#define HOST_MHD_DECLARE(name) typeof(MHD_##name) *(name)

typedef struct host_mhd {
    HOST_MHD_FUNCTIONS(HOST_MHD_DECLARE);
} host_mhd;
extern host_mhd mhd;

sluice_status host_load_mhd(sluice_error *err);

#endif
