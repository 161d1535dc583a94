/* See spill_buffer.h. */
#include "platform/spill_buffer.h"
#include "platform/allowance.h"
#include "platform/memory.h"
#include "platform/user_file.h"
#include <errno.h>
#include <stdlib.h>
#include <sys/mman.h>

#define BLOCK ((size_t)128 << 10) /* written at a time */

static void unmap(pf_spill_buffer *buffer)
{
    if (buffer->map)
        (void)munmap(buffer->map, buffer->mapped);
    buffer->map = NULL;
}

void pf_spill_buffer_free(pf_spill_buffer *buffer)
{
    unmap(buffer);
    pf_scratch_close(buffer->file);
    pf_allowance_release(buffer->spilled);
    pf_buffer_free(&buffer->tail);
    *buffer = (pf_spill_buffer){0};
}

void pf_spill_buffer_expect(pf_spill_buffer *buffer, uint64_t length)
{
    if (length > buffer->limit) {
        buffer->limit = buffer->limit < BLOCK ? buffer->limit : BLOCK;
    } else if (length > 0 && !buffer->tail.data && (buffer->tail.data = malloc(length))) {
        buffer->tail.capacity = length;
        pf_memory_to_fill(buffer->tail.data, length);
    }
}

static sluice_status spill(pf_spill_buffer *buffer, const void *bytes, size_t length, sluice_error *err)
{
    if (!buffer->file)
        PF_TRY(pf_scratch_open(&buffer->file, err));
    if (!pf_allowance_reserve(length)) {
        pf_fail(err, SLUICE_RESOURCE_LIMIT, "the job's temporary files do not fit into the graph's quota");
        pf_hint(err, "give the graph more \"memory\"; %s", PF_QUOTA_HINT);
        return SLUICE_RESOURCE_LIMIT;
    }
    buffer->spilled += length;
    return pf_scratch_append(buffer->file, bytes, length, err);
}

static sluice_status flush(pf_spill_buffer *buffer, sluice_error *err)
{
    PF_TRY(spill(buffer, buffer->tail.data, buffer->tail.length, err));
    buffer->tail.length = 0;
    if (buffer->tail.capacity > 2 * BLOCK)
        pf_buffer_free(&buffer->tail);
    return SLUICE_OK;
}

sluice_status pf_spill_buffer_append(pf_spill_buffer *buffer, const void *bytes, size_t length, sluice_error *err)
{
    const pf_buffer *tail = &buffer->tail;
    size_t room = buffer->file && buffer->limit > BLOCK ? BLOCK : buffer->limit;
    if (length > tail->capacity - tail->length && tail->length + length > room / 2) { /* growing doubles it */
        PF_TRY(flush(buffer, err));
        if (length > tail->capacity)
            return spill(buffer, bytes, length, err);
    }
    return pf_buffer_append(&buffer->tail, bytes, length, err);
}

sluice_status pf_spill_buffer_read(pf_spill_buffer *buffer, const uint8_t **ret_bytes, sluice_error *err)
{
    *ret_bytes = buffer->tail.data;
    if (!buffer->file)
        return SLUICE_OK;
    PF_TRY(flush(buffer, err));
    unmap(buffer);
    void *map = mmap(NULL, buffer->spilled, PROT_READ, MAP_SHARED, pf_scratch_descriptor(buffer->file), 0);
    if (map == MAP_FAILED)
        return pf_fail_errno(err, errno, "a temporary file in TMPDIR");
    *ret_bytes = buffer->map = map;
    buffer->mapped = buffer->spilled;
    return SLUICE_OK;
}
