/*
 * A process-wide bound on the descriptors that graph handles keep between calls.
 *
 * A handle is *warm* from a call until it is trimmed (st_graph_trim). When a handle becomes warm and the warm ones could
 * take half of the process's descriptors, it trims the least recently used of those that are not in a call.
 */
#ifndef LIB_IDLE_H
#define LIB_IDLE_H

#include <sluice/sluice.h>
#include <stdatomic.h>
#include <stdint.h>

typedef struct lib_idle {
    bool warm;             /* changes inside the handle's guard */
    _Atomic uint64_t used; /* orders the last calls of all handles */
    sluice_graph *next;    /* in the list of warm handles */
} lib_idle;

/* Both require the handle's guard. */
void lib_idle_note_call(sluice_graph *graph);
void lib_idle_remove(sluice_graph *graph);

#endif
