/*
 * The digests that a statement can ask for by name. The product's own data uses platform/digest.h.
 */
#ifndef PLATFORM_MESSAGE_DIGEST_H
#define PLATFORM_MESSAGE_DIGEST_H

#include <stddef.h>
#include <stdint.h>

#define PF_DIGEST_MAX 64 /* bytes */

typedef enum pf_digest_kind {
    PF_DIGEST_MD5,
    PF_DIGEST_SHA1,
    PF_DIGEST_SHA256,
    PF_DIGEST_SHA384,
    PF_DIGEST_SHA512
} pf_digest_kind;

/* Returns the digest's length, or 0 if the system refuses the algorithm. Thread-safe. */
size_t pf_message_digest(pf_digest_kind kind, const void *bytes, uint32_t length, uint8_t ret_digest[PF_DIGEST_MAX]);

#endif
