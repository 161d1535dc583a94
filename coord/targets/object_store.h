/*
 * What a write does differently on an object store. Each function requires one (st_graph_in_bucket).
 */
#ifndef COORD_TARGETS_OBJECT_STORE_H
#define COORD_TARGETS_OBJECT_STORE_H

#include "coord/files/lease.h"
#include "coord/stages/run.h"

/* Before stage A: reads ROOT. */
sluice_status co_swap_begin(co_run *run, sluice_error *err);
/* Once the run has both an attempt and a base, and before it stages anything: takes the lease. */
sluice_status co_swap_lease(co_run *run, sluice_error *err);
/* Does no other attempt have a lease? Then no optimize is likely to lose its work to a compaction that merges. */
bool co_swap_is_alone(co_run *run);
/* Stage G with the commit's follow-ups, as one transaction. */
sluice_status co_swap_publish(co_run *run, co_next *ret_next, sluice_error *err);
/* After a failure. If something was missing because gc has expired the run's base, the error becomes retryable. */
sluice_status co_swap_explain(co_run *run, sluice_status failed, sluice_error *err);
/* finalize.c: does what the commit declared would follow it. */
void co_run_follow_up(co_run *run);

#endif
