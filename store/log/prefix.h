/*
 * Records how much of the active segment a writer has verified, so that the next writer opens it faster (prefix.c).
 */
#ifndef STORE_LOG_PREFIX_H
#define STORE_LOG_PREFIX_H

#include "store/log/log.h"

/* Before st_log_close. Does nothing unless the handle has advanced the watermark. Needs no lock. */
sluice_status st_log_store_prefix(const st_log *log, sluice_error *err);

#endif
