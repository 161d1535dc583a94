/*
 * Finds the branches whose history a writer may give up (coord/gc/gc_fit.h), and the branch of a graph's last commit.
 *
 * A writer has the branches that its limits allow. A deleted branch has no name, so it belongs to the actor of its last commit.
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
/* The result is NULL unless the graph's last change is a commit: not a change of a branch or checkpoint, nor a purge, which a
 * refused write may have caused. */
sluice_status gc_find_last_commit(st_graph *graph, const gc_heads *heads, const gc_head **ret_head, sluice_error *err);

#endif
