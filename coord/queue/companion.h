/*
 * Companions: requests that a process holds besides the write that it is about to run, as a host's runner does.
 *
 * If that write leads its branch's commit queue (coord/queue/combine.h), it takes them along like offers, each as a commit
 * of its own in one generation. As for a member, the only result is an acknowledged commit. The caller runs any other
 * companion again, under the same operation id.
 */
#ifndef COORD_QUEUE_COMPANION_H
#define COORD_QUEUE_COMPANION_H

#include "coord/base/request.h"
#include "store/graph/graph.h"

typedef struct co_companion {
    /* With its text, digest and a given operation id; on the write's branch and for its adapter; neither a dry run nor
     * conditional. */
    co_request request;
    co_receipt receipt; /* set if it was committed */
    bool in_doubt;      /* its record may have been appended, but was not acknowledged */
    bool declined;      /* another group would not take it either */
    bool was_planned;   /* by a write that led, on a base that was still of use */
} co_companion;

/* Commits a request as a companion, in place of co_write_run. After an error the caller runs it again, without a carrier. */
typedef struct co_carrier {
    sluice_status (*carry)(struct co_carrier *carrier, const co_request *request, co_receipt *ret_receipt,
                           sluice_error *err);
} co_carrier;

/* For the handle's next write. `companions` is borrowed until the next call, with a count of 0 at the latest. */
void co_combine_bring(st_graph *graph, co_companion *companions, uint32_t count);

#endif
