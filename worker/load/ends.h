/*
 * Ends at a glance: whether the ends of a range are all there, which nearly always they are.
 *
 * The hashes of the range's nodes go into a table in memory, and those of the ends are looked for in it, run by run, in
 * no order. Where a hash does not prove its key, the table has the keys too (texts.h), and each end is
 * compared with its node's. That all are there says everything; anything else says nothing, and the runs are merged
 * (probe.c), which finds what is missing in the order of the input.
 */
#ifndef WORKER_LOAD_ENDS_H
#define WORKER_LOAD_ENDS_H

#include "worker/load/stream.h"

typedef struct wk_ends {
    wk_side *edges;
    const wk_run_plan *end;
    wk_side *nodes[2]; /* all that may be meant: of the load, and of the base or NULL */
    const wk_run_plan *key;
    bool by_text; /* else a hash proves its key */
    wk_range range;
    uint64_t pieces; /* of the range, each with a table of its own */
} wk_ends;

/* False also where the table would take more memory than there is for it, or is not worth making for so few ends. */
sluice_status wk_ends_are_there(const wk_ends *ends, bool *ret_there, sluice_error *err);

#endif
