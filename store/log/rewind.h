/*
 * On a volume with transactions, a rollback removes the records that the transaction appended. Rewinding makes the
 * log's handle forget them too.
 */
#ifndef STORE_LOG_REWIND_H
#define STORE_LOG_REWIND_H

#include "store/log/log.h"

/* Forgets the records above the stored watermark, which on such a volume is always the committed tail. */
sluice_status st_log_rewind(st_log *log, sluice_error *err);

#endif
