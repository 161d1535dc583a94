/*
 * A scratch file (user_file.h) that forked processes fill together. They must agree on who writes where, and pf_scratch_bytes
 * does not count these bytes.
 */
#ifndef PLATFORM_FILES_SHARED_SCRATCH_H
#define PLATFORM_FILES_SHARED_SCRATCH_H

#include "platform/files/user_file.h"

sluice_status pf_scratch_write_at(pf_scratch *scratch, uint64_t offset, const void *bytes, size_t length,
                                  sluice_error *err);

#endif
