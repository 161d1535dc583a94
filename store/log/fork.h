/*
 * Finds where two copies of a log diverge. After that point both use the same segment numbers for different records.
 */
#ifndef STORE_LOG_FORK_H
#define STORE_LOG_FORK_H

#include "store/log/log.h"

/* The newest segment that has the same opening record in both logs; 0 if there is none. That record's digest covers the
 * history before it, so all earlier segments are sealed and have the same records. It reads as little of `remote` as it can. */
sluice_status st_log_find_fork(st_log *local, st_log *remote, uint64_t *ret_segment, sluice_error *err);

#endif
