/*
 * Read-ahead for a pass over the fragments of a list. On an object store it downloads the next files in parallel; in a
 * directory it does nothing. The window starts at one file and grows, so that a pass that stops early wastes little.
 */
#ifndef STORE_READ_READ_AHEAD_H
#define STORE_READ_READ_AHEAD_H

#include "store/state/state.h"

typedef struct st_read_ahead { /* zeroed before the pass */
    uint32_t until;            /* the fragments before this one have been requested */
    uint32_t window;
} st_read_ahead;

typedef struct st_pass {
    st_graph *graph;
    uint64_t table;
    const st_table_list *list;
    uint32_t end; /* of the fragments that the pass may reach */
    bool runs;    /* it reads these runs instead of the fragments */
    st_run_use use;
    uint32_t unique;
    const struct st_column_choice *columns; /* NULL: it reads whole fragments */
    const struct st_key_tiers *tiers;       /* it reads no run that these cover; may be NULL */
} st_pass;

/* Call before reading fragment i. Skips fragments without a live row. */
sluice_status st_read_ahead_at(st_read_ahead *ahead, const st_pass *pass, uint32_t i, sluice_error *err);

#endif
