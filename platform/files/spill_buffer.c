/* See spill_buffer.h. */
#include "platform/files/spill_buffer.h"
#include "platform/files/spill.h"
#include "platform/files/user_file.h"
#include "platform/process/memory.h"
#include "platform/reason.h"
#include "platform/volume/allowance.h"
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

/* Never IO, which callers take for a fault of the graph's files. */
static sluice_status blame_scratch(sluice_status status, const sluice_error *inner, sluice_error *err)
{
    if (status == SLUICE_OK)
        return SLUICE_OK;
    status = pf_fail_for(err, status == SLUICE_IO ? SLUICE_RESOURCE_LIMIT : status, PF_REASON_MEMORY_LIMIT, "%s",
                         inner->message);
    pf_hint(err, PF_SPILL_HINT);
    return status;
}

/* Opens the file, if the buffer is to have so many bytes. Without a directory for temporary files it may do without, up
 * to a quarter of the process's share. */
static sluice_status open_file(pf_spill_buffer *buffer, uint64_t length, sluice_error *err)
{
    PF_ERROR(inner);
    sluice_status status = buffer->file ? SLUICE_OK : pf_scratch_open(&buffer->file, &inner);
    return length <= pf_memory_part(4, 0, SIZE_MAX) ? SLUICE_OK : blame_scratch(status, &inner, err);
}

void pf_spill_buffer_expect(pf_spill_buffer *buffer, uint64_t length)
{
    if (length > buffer->limit && (open_file(buffer, length, NULL) != SLUICE_OK || buffer->file))
        return; /* an append meets the same failure */
    if (length > 0 && !buffer->tail.data && (buffer->tail.data = malloc(length))) {
        buffer->tail.capacity = length;
        pf_memory_to_fill(buffer->tail.data, length);
    }
}

static sluice_status spill(pf_spill_buffer *buffer, const void *bytes, size_t length, sluice_error *err)
{
    if (!pf_allowance_reserve(length)) {
        pf_fail(err, SLUICE_RESOURCE_LIMIT, "the job's temporary files do not fit into the graph's quota");
        pf_hint(err, "give the graph more \"memory\"; %s", PF_QUOTA_HINT);
        return SLUICE_RESOURCE_LIMIT;
    }
    buffer->spilled += length;
    PF_ERROR(inner);
    return blame_scratch(pf_scratch_append(buffer->file, bytes, length, &inner), &inner, err);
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
    pf_buffer *tail = &buffer->tail;
    if (length <= tail->capacity - tail->length)
        return pf_buffer_append(tail, bytes, length, err);
    if (tail->length + length > buffer->limit / 2) /* growing doubles it */
        PF_TRY(open_file(buffer, tail->length + length, err));
    if (buffer->file && tail->length + length > BLOCK) {
        PF_TRY(flush(buffer, err));
        if (length > BLOCK)
            return spill(buffer, bytes, length, err);
    }
    return pf_buffer_append(tail, bytes, length, err);
}

sluice_status pf_spill_buffer_read(pf_spill_buffer *buffer, const uint8_t **ret_bytes, sluice_error *err)
{
    *ret_bytes = buffer->tail.data;
    if (!buffer->file || pf_spill_buffer_length(buffer) == 0)
        return SLUICE_OK;
    PF_TRY(flush(buffer, err));
    unmap(buffer);
    void *map = mmap(NULL, buffer->spilled, PROT_READ, MAP_SHARED, pf_scratch_descriptor(buffer->file), 0);
    if (map == MAP_FAILED)
        return pf_fail_memory(err);
    *ret_bytes = buffer->map = map;
    buffer->mapped = buffer->spilled;
    return SLUICE_OK;
}
