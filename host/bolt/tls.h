/*
 * The server's side of TLS 1.2 and 1.3, on buffers. libssl is loaded on demand, since few processes need it.
 */
#ifndef HOST_BOLT_TLS_H
#define HOST_BOLT_TLS_H

#include "host/base/config.h"

typedef struct ssl_st bolt_tls; /* of one connection, and one thread */

/* Once per process, before it has threads. USAGE if the certificate or the key cannot be used. */
sluice_status bolt_tls_load(const host_api_config *config, sluice_error *err);
bolt_tls *bolt_tls_open(void);      /* NULL: no memory */
void bolt_tls_close(bolt_tls *tls); /* NULL allowed */
/* These append to their last buffer, and return false once the connection is broken or closed. */
bool bolt_tls_decrypt(bolt_tls *tls, const void *bytes, size_t length, pf_buffer *plain);
bool bolt_tls_encrypt(bolt_tls *tls, const pf_buffer *plain,
                      pf_buffer *cipher); /* with what the handshake has to send */

#endif
