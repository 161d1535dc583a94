/*
 * The digest of a sequence of texts. Each counts with its terminator, so {"ab", "c"} differs from {"a", "bc"}.
 * Receipts store such digests, so this must not change.
 */
#ifndef PLATFORM_DIGEST_TEXTS_H
#define PLATFORM_DIGEST_TEXTS_H

#include "platform/digest.h"
#include <string.h>

static inline sluice_status pf_sha256_of_texts(const char *const *texts, size_t count, pf_sha256 *ret_digest,
                                               sluice_error *err)
{
    pf_sha256_stream *stream = NULL;
    PF_TRY(pf_sha256_begin(&stream, err));
    for (size_t i = 0; i < count; i++)
        pf_sha256_add(stream, texts[i], strlen(texts[i]) + 1);
    *ret_digest = pf_sha256_end(stream);
    return SLUICE_OK;
}

#endif
