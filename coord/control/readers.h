/*
 * Readers that hold space back: gc keeps everything from a branch's oldest pinned generation on.
 */
#ifndef COORD_CONTROL_READERS_H
#define COORD_CONTROL_READERS_H

#include "platform/linux/lock_holder.h"
#include "store/graph/graph.h"

typedef struct co_reader {
    const char *branch; /* NULL: it was deleted; valid during the callback */
    uint64_t incarnation;
    uint64_t generation; /* 0: all of them, as backup and verify pin */
    uint64_t head;
    pf_holder process;
} co_reader;
typedef sluice_status co_reader_fn(void *context, const co_reader *reader, sluice_error *err);

/* Reports the oldest reader of each branch, unless it reads the head of a live branch. Takes no lock. Branches that
 * cannot be read are skipped: verify reports those. */
sluice_status co_readers_list(st_graph *graph, co_reader_fn *each, void *context, sluice_error *err);

#endif
