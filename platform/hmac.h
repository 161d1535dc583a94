/*
 * HMAC-SHA-256 (RFC 2104), on platform/digest.h, which does not start OpenSSL's providers.
 */
#ifndef PLATFORM_HMAC_H
#define PLATFORM_HMAC_H

#include "platform/digest.h"

/* `ret_mac` may be the key. */
sluice_status pf_hmac(const void *key, size_t length, const char *text, pf_sha256 *ret_mac, sluice_error *err);

#endif
