/*
 * Finds the branches whose history a writer may give up (coord/gc/gc_fit.h), and the writer of a graph's last change.
 *
 * A writer has the branches that its limits allow. A deleted branch has no name, so it belongs to the actor of its last commit.
 * So does any branch for an actor whose limits are unknown, such as a revoked token.
 */
#ifndef COORD_GC_GC_WRITERS_H
#define COORD_GC_GC_WRITERS_H

#include "coord/gc/gc_fit.h"
#include "platform/array.h"

typedef struct gc_head { /* a branch, and the last commit of its own log, not counting compactions */
    uint64_t incarnation;
    char *name;               /* NULL: it is deleted */
    char actor[ST_ACTOR_MAX]; /* empty: it has no such commit */
    int64_t time_us;
    bool is_purge;
} gc_head;

typedef PF_ARRAY(gc_head) gc_heads;

/* Free the list also after a failure. */
sluice_status gc_heads_list(st_graph *graph, gc_heads *heads, sluice_error *err);
void gc_heads_free(gc_heads *heads);
bool gc_writer_has_branch(const co_gc_fit *fit, const co_fit_writer *writer, const gc_head *head);
/* Sets `has_committed` only if the last change is a commit: not a change of a branch or checkpoint, nor a purge,
 * which a refused write may have caused. The result borrows from `fit` and `heads`. */
sluice_status gc_find_last_writer(st_graph *graph, const co_gc_fit *fit, const gc_heads *heads,
                                  co_fit_writer *ret_writer, sluice_error *err);

#endif
