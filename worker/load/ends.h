/*
 * A fast check that all edge endpoints in a range of hashes exist, as they nearly always do.
 *
 * It builds an in-memory table of the hashes of the range's nodes, and looks up the endpoints' hashes, run by run and
 * in any order. Where equal hashes do not prove equal keys, the table also has the keys (texts.h), and these are
 * compared.
 *
 * Only success is conclusive. After any other result the runs are merged (probe.c), which finds the missing endpoints
 * in input order.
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
