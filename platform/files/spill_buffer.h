/*
 * A byte buffer that is written once from front to back and then read in place. Beyond its limit it moves to an unnamed
 * temporary file (user_file.h), within the process's disk allowance (allowance.h), and is read through a mapping.
 *
 * One thread at a time. After an error it can only be freed.
 */
#ifndef PLATFORM_FILES_SPILL_BUFFER_H
#define PLATFORM_FILES_SPILL_BUFFER_H

#include "platform/buffer.h"

typedef struct pf_spill_buffer { /* zeroed, except for `limit` */
    size_t limit;                /* bytes in memory; half as much again while it grows */
    pf_buffer tail;              /* what is not in the file */
    struct pf_scratch *file;
    uint64_t spilled;
    void *map;
    size_t mapped;
} pf_spill_buffer;

static inline uint64_t pf_spill_buffer_length(const pf_spill_buffer *buffer)
{
    return buffer->spilled + buffer->tail.length;
}

/* Advises an empty buffer of its final length, which saves growing it, or filling it in vain. */
void pf_spill_buffer_expect(pf_spill_buffer *buffer, uint64_t length);
sluice_status pf_spill_buffer_append(pf_spill_buffer *buffer, const void *bytes, size_t length, sluice_error *err);
/* All bytes so far, valid until the next call on the buffer; NULL if there are none. */
sluice_status pf_spill_buffer_read(pf_spill_buffer *buffer, const uint8_t **ret_bytes, sluice_error *err);
void pf_spill_buffer_free(pf_spill_buffer *buffer); /* leaves it zeroed */

#endif
