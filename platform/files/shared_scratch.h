/*
 * A scratch file (user_file.h) that forked processes fill together. They must agree on who writes where, and pf_scratch_bytes
 * does not count these bytes.
 */
#ifndef PLATFORM_FILES_SHARED_SCRATCH_H
#define PLATFORM_FILES_SHARED_SCRATCH_H

#include "platform/files/user_file.h"

sluice_status pf_scratch_write_at(pf_scratch *scratch, uint64_t offset, const void *bytes, size_t length,
                                  sluice_error *err);
/* Maps its first bytes, which must have been written, for reading and writing. pf_spill_unmap releases them. */
sluice_status pf_scratch_map(const pf_scratch *scratch, size_t bytes, void **ret_memory, sluice_error *err);

#endif
