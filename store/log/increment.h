/*
 * Keeps the copy of a log up to date. The cost of these functions depends on the new records, not on the log's length.
 */
#ifndef STORE_LOG_INCREMENT_H
#define STORE_LOG_INCREMENT_H

#include "store/log/log.h"

/* Moves a log that was opened at a cut to a later cut. After an error, the log can only be closed. */
sluice_status st_log_advance(st_log *log, const st_log_cut *until, sluice_error *err);
/* Like st_log_copy, but trusts the copy's contents up to `have`. */
sluice_status st_log_copy_new(st_log *log, pf_volume *to, const st_log_cut *have, st_copied *copied, sluice_error *err);

#endif
