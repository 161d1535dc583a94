/*
 * The output of a change feed. It is written only when it can take bytes, so that a signal or the reader's exit is an
 * event that ends the feed in order, however slow the reader is.
 */
#ifndef OPS_OUTPUT_OUTLET_H
#define OPS_OUTPUT_OUTLET_H

#include "ops/op.h"
#include "platform/process/watch.h"
#include "platform/volume/notify.h"

typedef struct op_outlet {
    op_call *call;
    pf_watch *watch;   /* NULL: the call does not own its process */
    pf_notify *notify; /* owned; or NULL */
    uint64_t notices;  /* that it has given */
    bool waits;        /* the output can be waited for: it is no regular file */
    bool interrupted;  /* bytes are still written if that needs no waiting */
    bool cut;          /* the output takes no more */
} op_outlet;

/* Close it after a failure too. */
sluice_status op_outlet_open(op_call *call, op_outlet *ret_outlet, sluice_error *err);
void op_outlet_close(op_outlet *outlet);
/* Makes the notices of outlet->notify events. */
sluice_status op_outlet_watch_notices(op_outlet *outlet, sluice_error *err);
/* Takes one event, or none by the deadline. */
sluice_status op_outlet_wait(op_outlet *outlet, pf_deadline deadline, sluice_error *err);
/* Writes all bytes, unless the outlet is cut afterwards. */
sluice_status op_outlet_write(op_outlet *outlet, const uint8_t *bytes, size_t length, sluice_error *err);

static inline bool op_outlet_ends(const op_outlet *outlet)
{
    return outlet->interrupted || outlet->cut;
}

#endif
