/*
 * Compares a graph with a copy that is already open, which saves a request to an object store.
 */
#ifndef COORD_BACKUP_UNCOPIED_H
#define COORD_BACKUP_UNCOPIED_H

#include "coord/backup/follower.h"

/* Like co_copy_list_uncopied. */
sluice_status co_graph_list_uncopied(st_graph *graph, st_graph *copy, co_uncopied_fn *each, void *context,
                                     sluice_error *err);

#endif
