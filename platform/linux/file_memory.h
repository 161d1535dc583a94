/*
 * The start of a file as shared memory with futexes, for processes that share nothing else.
 *
 * Reads and writes mean the same as pf_read and pf_write, and are ordered like those. They go through a mapping wherever that cannot
 * raise a signal for a full disk: the file is allocated without holes, on a filesystem that overwrites in place. Elsewhere, and on
 * simulated volumes and Windows, they are system calls. Both kinds of access can be mixed.
 *
 * The file is allocated again before its first use in each period of 100 ms. So SIGBUS needs a failing disk, or the truncation of a
 * file that is in active use. Deleting or replacing it is harmless.
 */
#ifndef PLATFORM_LINUX_FILE_MEMORY_H
#define PLATFORM_LINUX_FILE_MEMORY_H

#include "platform/volume/volume.h"
#include <string.h>

#define PF_MEMORY_BLOCK  UINT64_C(16384)
#define PF_MEMORY_BLOCKS 129u /* that are mapped */

typedef struct pf_file_memory {
    pf_file *file;      /* borrowed */
    uint8_t *mapping;   /* NULL on a simulated volume */
    int allocation;     /* the mode of fallocate; -1: only the kernel may use the mapping */
    uint64_t allocated; /* bytes, in this period */
    pf_deadline period_end;
} pf_file_memory;

/* `file` is open for writing, and outlives the memory. FENCED if its path now names another file. */
sluice_status pf_file_memory_open(pf_file *file, pf_file_memory *ret_memory, sluice_error *err);
void pf_file_memory_close(pf_file_memory *memory); /* safe on a zeroed one */
/* The bytes must lie within one block. Those past the end of the file read as zeros. A concurrent write may be seen in part. */
sluice_status pf_file_memory_read(pf_file_memory *memory, uint64_t offset, void *bytes, size_t length,
                                  sluice_error *err);
sluice_status pf_file_memory_write(pf_file_memory *memory, uint64_t offset, const void *bytes, size_t length,
                                   sluice_error *err);

/* The same read by a system call, at any offset. */
static inline sluice_status pf_read_padded(pf_file *file, uint64_t offset, void *bytes, size_t length,
                                           sluice_error *err)
{
    size_t got = 0;
    PF_TRY(pf_read(file, offset, bytes, length, &got, err));
    memset((uint8_t *)bytes + got, 0, length - got);
    return SLUICE_OK;
}

/* Sleeps while the word at `offset` equals `value`, until a wake that has one of its `bits`, or the deadline. May return
 * early. */
void pf_file_memory_wait(const pf_file_memory *memory, size_t offset, uint32_t value, uint32_t bits,
                         pf_deadline deadline);
/* Wakes up to `count` sleepers, the longest sleeping first. True if there was one. */
bool pf_file_memory_wake(const pf_file_memory *memory, size_t offset, uint32_t bits, int count);
/* For a caller that polls instead of sleeping: lets other processes run. False if polling is pointless (simulation). */
bool pf_file_memory_yield(const pf_file_memory *memory);

#endif
