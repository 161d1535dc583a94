/* See platform/hmac.h. */
#include "platform/hmac.h"
#include <string.h>

#define BLOCK_BYTES 64 /* of SHA-256 */

sluice_status pf_hmac(const void *key, size_t length, const char *text, pf_sha256 *ret_mac, sluice_error *err)
{
    uint8_t padded[BLOCK_BYTES] = {0}, outer[BLOCK_BYTES + sizeof *ret_mac];
    pf_sha256_stream *stream = NULL;
    if (length > BLOCK_BYTES)
        memcpy(padded, pf_sha256_of(key, length).bytes, sizeof *ret_mac);
    else
        memcpy(padded, key, length);
    for (size_t i = 0; i < BLOCK_BYTES; i++) {
        outer[i] = padded[i] ^ 0x5c;
        padded[i] ^= 0x36;
    }
    PF_TRY(pf_sha256_begin(&stream, err));
    pf_sha256_add(stream, padded, sizeof padded);
    pf_sha256_add(stream, text, strlen(text));
    memcpy(outer + BLOCK_BYTES, pf_sha256_end(stream).bytes, sizeof *ret_mac);
    *ret_mac = pf_sha256_of(outer, sizeof outer);
    return SLUICE_OK;
}
