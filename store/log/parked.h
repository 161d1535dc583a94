/*
 * Resumes the use of a log whose files were parked, that is, closed to save descriptors (platform/volume/parking.h).
 */
#ifndef STORE_LOG_PARKED_H
#define STORE_LOG_PARKED_H

#include "store/log/log.h"

/* Refreshes the log if gc has removed the segment that this handle last saw as active. */
sluice_status st_log_unpark(st_log *log, sluice_error *err);

#endif
