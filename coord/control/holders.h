/*
 * What keeps the history before a generation, whatever the limits of gc: after a purge, these still hold the erased data.
 */
#ifndef COORD_CONTROL_HOLDERS_H
#define COORD_CONTROL_HOLDERS_H

#include "coord/control/readers.h"
#include "store/state/state.h"

typedef struct co_holder { /* valid during the callback */
    const char *kind;      /* "branch", "checkpoint", "reader" or "lease" */
    const char *name;      /* a reader has its branch's; NULL: that is deleted, or the name is unreadable */
    const co_reader *reader;
    int64_t expires_us; /* of a lease: gc evicts it from then on, unless its write uploads more; else 0 */
} co_holder;
typedef sluice_status co_holder_fn(void *context, const co_holder *holder, sluice_error *err);

/* Reports each branch that began, and each checkpoint, oldest reader and lease that stands, anywhere but at `clean` or
 * after it. Main has no beginning to keep, so it counts unless `clean` is its own. Takes no lock. */
sluice_status co_holders_list(st_graph *graph, const st_reach *clean, co_holder_fn *each, void *context,
                              sluice_error *err);
/* Only the leases, named by their attempts; all of them if `clean` is NULL. If there are any, it lists the table files. */
sluice_status co_holders_list_leases(st_graph *graph, const st_reach *clean, co_holder_fn *each, void *context,
                                     sluice_error *err);

#endif
