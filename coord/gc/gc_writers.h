/*
 * Finds the branches whose history a writer may give up (coord/gc/gc_fit.h).
 *
 * A writer has the branches that its limits allow. For a deleted branch, they apply to the name that it had. If that was not
 * noted, only writers without limits have it.
 */
#ifndef COORD_GC_GC_WRITERS_H
#define COORD_GC_GC_WRITERS_H

#include "coord/gc/gc_fit.h"
#include "platform/array.h"

typedef struct gc_head {
    uint64_t incarnation;
    char *name; /* NULL: it is deleted, and its name is unknown */
} gc_head;

typedef PF_ARRAY(gc_head) gc_heads;

/* Free the list also after a failure. */
sluice_status gc_heads_list(st_graph *graph, gc_heads *heads, sluice_error *err);
void gc_heads_free(gc_heads *heads);
bool gc_writer_has_branch(const co_gc_fit *fit, const co_fit_writer *writer, const gc_head *head);

#endif
