/* See host/base/spool.h. */
#include "host/base/spool.h"
#include "platform/check.h"
#include <string.h>

sluice_status host_spool_spill(host_spool *spool, size_t length, sluice_error *err)
{
    if (!spool->file)
        PF_TRY(pf_scratch_open(&spool->file, err));
    PF_TRY(pf_scratch_append(spool->file, spool->tail.data, length, err));
    spool->tail.length -= length;
    memmove(spool->tail.data, spool->tail.data + length, spool->tail.length);
    return SLUICE_OK;
}

sluice_status host_spool_add(host_spool *spool, const void *bytes, size_t length, sluice_error *err)
{
    for (size_t at = 0, piece; at < length; at += piece) {
        piece = length - at < HOST_SPOOL_TAIL ? length - at : HOST_SPOOL_TAIL;
        PF_TRY(pf_buffer_append(&spool->tail, (const char *)bytes + at, piece, err));
        if (spool->tail.length > 2 * HOST_SPOOL_TAIL)
            PF_TRY(host_spool_spill(spool, spool->tail.length - HOST_SPOOL_TAIL, err));
    }
    return SLUICE_OK;
}

uint64_t host_spool_size(const host_spool *spool)
{
    return (spool->file ? pf_scratch_bytes(spool->file) : 0) + spool->tail.length;
}

sluice_status host_spool_read(const host_spool *spool, uint64_t offset, void *bytes, size_t length, sluice_error *err)
{
    const uint64_t spilled = host_spool_size(spool) - spool->tail.length;
    size_t got = 0;
    PF_ASSERT(offset + length <= host_spool_size(spool));
    if (offset < spilled)
        PF_TRY(pf_scratch_read_at(spool->file, offset, bytes, length, &got, err));
    if (got == length)
        return SLUICE_OK;
    if (offset + got < spilled)
        return pf_fail(err, SLUICE_IO, "a temporary file is truncated");
    memcpy((char *)bytes + got, spool->tail.data + (offset + got - spilled), length - got);
    return SLUICE_OK;
}

void host_spool_clear(host_spool *spool)
{
    pf_scratch_close(spool->file);
    spool->file = NULL;
    spool->tail.length = 0;
}

void host_spool_free(host_spool *spool)
{
    host_spool_clear(spool);
    pf_buffer_free(&spool->tail);
}
