/*
 * Bytes that are appended and later read. Beyond 128 KiB, all but their tail is in a temporary file. Zeroed, it is empty.
 */
#ifndef HOST_BOLT_SPOOL_H
#define HOST_BOLT_SPOOL_H

#include "platform/files/user_file.h"

#define BOLT_SPOOL_TAIL ((size_t)64 << 10) /* at least so much stays in memory */

typedef struct bolt_spool {
    pf_scratch *file;
    pf_buffer tail;
} bolt_spool;

sluice_status bolt_spool_add(bolt_spool *spool, const void *bytes, size_t length, sluice_error *err);
sluice_status bolt_spool_spill(bolt_spool *spool, size_t length, sluice_error *err); /* the start of the tail */
uint64_t bolt_spool_size(const bolt_spool *spool);
/* The range must exist. */
sluice_status bolt_spool_read(const bolt_spool *spool, uint64_t offset, void *bytes, size_t length, sluice_error *err);
void bolt_spool_clear(bolt_spool *spool); /* keeps its memory */
void bolt_spool_free(bolt_spool *spool);

#endif
