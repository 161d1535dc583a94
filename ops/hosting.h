/*
 * What a host's runner gives to an operation, beyond its request.
 */
#ifndef OPS_HOSTING_H
#define OPS_HOSTING_H

#include "coord/queue/companion.h"
#include "ops/op.h"

#define OP_HOSTED_SECONDS 60u /* the longest timeout */

typedef struct op_hosting {
    co_carrier *carrier;   /* of a companion; else NULL */
    bool carries;          /* companions wait for this write */
    bool on_trial;         /* the statement may return to the queue, so it prints nothing before its end */
    bool crowded;          /* earlier jobs have left caches, so a lack of memory may not be its own fault */
    bool reads_all;        /* the client may read every branch */
    bool admin;            /* the client may change the schema */
    pf_deadline deadline;  /* of a statement, whose timeout includes its time in the queue */
    struct op_kept *kept;  /* the open transactions on call->graph (ops/cypher/kept.h); NULL: none are kept */
    bool has_turn;         /* its transaction is kept however cheap it is, so that the client reports its end */
    bool lacks_retention;  /* status warns that the graph grows */
    bool keeps_merged;     /* a gc that no setting asks for must not change what `log --all` lists */
    bool fits_quota;       /* the host's own gc expires history early (coord/gc/gc_fit.h) */
    bool after_refusal;    /* its round is for a write that has lacked room */
    bool in_final_round;   /* that write fails unless this round makes room, and other writes are paused */
    bool keeps_refused;    /* a kept transaction stays after QUOTA, because its request will run again */
    struct co_gc_fit *fit; /* for that gc; NULL for any other job */
    /* Applies the quota to a statement that writes, or again to a part. `frees`: it adds no rows. */
    sluice_status (*admit)(op_call *call, bool frees, sluice_error *err);
} op_hosting;

#endif
