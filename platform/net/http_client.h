/*
 * HTTP requests through libcurl, which is loaded at the first one.
 *
 * Certificates are verified, against SSL_CERT_FILE if it is set. Redirects are not followed. The usual proxy variables
 * apply, except to loopback addresses.
 */
#ifndef PLATFORM_NET_HTTP_CLIENT_H
#define PLATFORM_NET_HTTP_CLIENT_H

#include "platform/files/user_file.h"

typedef struct pf_http_part { /* of multipart/form-data */
    const char *name, *file;
    pf_input *input; /* regular; INPUT_CHANGED breaks the request off if it changes meanwhile */
} pf_http_part;

typedef struct pf_http_post {
    const char *url;
    const char *verb;           /* NULL: POST */
    const char *const *headers; /* "Name: value"; ends with NULL */
    const void *body;           /* unless there are parts */
    size_t length;
    const pf_http_part *parts;
    uint32_t part_count;
    bool is_direct;              /* it uses no proxy */
    bool trusts_any_certificate; /* only if the request has no secret, and the caller authenticates the response */
    void *context;
    sluice_status (*receive)(void *context, const void *bytes, size_t length, sluice_error *err);
    bool (*cancelled)(void *context); /* polled at least once a second; true fails with CANCELLED */

    /* Set by the call; the last two before the first `receive` */
    bool sent; /* some of the request has left */
    long status;
    char content_type[128];
} pf_http_post;

/* USAGE on a system without this client, so that a caller can refuse before it asks the user for anything else. */
sluice_status pf_http_require(sluice_error *err);
/* Any status is success. IO if the server cannot be reached or the response is truncated. */
sluice_status pf_http_run(pf_http_post *post, sluice_error *err);

#endif
