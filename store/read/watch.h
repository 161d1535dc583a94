/*
 * Progress and cancellation of passes over many rows.
 */
#ifndef STORE_READ_WATCH_H
#define STORE_READ_WATCH_H

#include "platform/fail.h"

#define ST_WATCH_ROWS 1024u /* between steps of work that goes row by row */

typedef struct st_watch {
    /* `rows` more have been read. A failure, such as CANCELLED, ends the pass. NULL: no observer. */
    sluice_status (*step)(void *context, uint64_t rows, sluice_error *err);
    void *context;
} st_watch;

static inline sluice_status st_watch_step(st_watch watch, uint64_t rows, sluice_error *err)
{
    return watch.step ? watch.step(watch.context, rows, err) : SLUICE_OK;
}

#endif
