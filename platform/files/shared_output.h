/*
 * An output (user_file.h) that forked processes fill together, from scratch files. They must agree on who writes where.
 * The process that opened the output then counts their bytes with pf_output_skip, and may write more or close it.
 */
#ifndef PLATFORM_FILES_SHARED_OUTPUT_H
#define PLATFORM_FILES_SHARED_OUTPUT_H

#include "platform/files/user_file.h"

/* Is it a regular file that pf_output_open has created? The other functions need that. */
bool pf_output_is_shareable(const pf_output *output);
/* Copies the first `length` bytes of `from` to `offset`, starts their write-back, and then empties `from`. An empty `from`
 * counts as moved, so the call can be repeated for a process that died in it. */
sluice_status pf_output_move_in(const pf_output *output, uint64_t offset, pf_scratch *from, uint64_t length,
                                sluice_error *err);
/* Continues after the next `length` bytes, which have been moved in. */
sluice_status pf_output_skip(pf_output *output, uint64_t length, sluice_error *err);

#endif
