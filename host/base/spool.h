/*
 * Bytes that are appended and later read. Beyond 128 KiB, all but their tail is in a temporary file. Zeroed, it is empty.
 */
#ifndef HOST_BASE_SPOOL_H
#define HOST_BASE_SPOOL_H

#include "platform/files/user_file.h"

#define HOST_SPOOL_TAIL ((size_t)64 << 10) /* at least so much stays in memory */

typedef struct host_spool {
    pf_scratch *file;
    pf_buffer tail;
} host_spool;

sluice_status host_spool_add(host_spool *spool, const void *bytes, size_t length, sluice_error *err);
sluice_status host_spool_spill(host_spool *spool, size_t length, sluice_error *err); /* the start of the tail */
uint64_t host_spool_size(const host_spool *spool);
/* The range must exist. */
sluice_status host_spool_read(const host_spool *spool, uint64_t offset, void *bytes, size_t length, sluice_error *err);
void host_spool_clear(host_spool *spool); /* keeps its memory */
void host_spool_free(host_spool *spool);

#endif
