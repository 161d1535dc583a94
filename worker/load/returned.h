/*
 * Rejections that follow from a rejected update. Its stored row stays unchanged, and so keeps the unique tuples that
 * the update would have released. Any row of the load that took one of those tuples is then rejected too.
 */
#ifndef WORKER_LOAD_RETURNED_H
#define WORKER_LOAD_RETURNED_H

#include "worker/load/probe.h"

typedef struct wk_returned wk_returned;

/* `run`: of a unique tuple, over all hashes. Everything in it must outlive this. */
sluice_status wk_returned_open(const wk_probe_run *run, wk_returned **ret_returned, sluice_error *err);
void wk_returned_close(wk_returned *returned); /* NULL allowed */
/* One row of the base whose tuple is back; reports at once when there are many. */
sluice_status wk_returned_add(wk_returned *returned, uint64_t place, sluice_error *err);
/* Reports the rows of the load that have a tuple of those added, in no order. */
sluice_status wk_returned_flush(wk_returned *returned, sluice_error *err);

#endif
