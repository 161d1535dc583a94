/*
 * One record of a data file as a tree (tree.h). As in a load of JSON Lines, NaN, Infinity and -Infinity are numbers. So
 * st_node_write may not give valid JSON for such a tree.
 */
#ifndef STORE_FORMAT_RECORD_TREE_H
#define STORE_FORMAT_RECORD_TREE_H

#include "platform/arena.h"
#include "store/format/tree.h"

/* The nodes are in `arena`, also after a failure. Errors are those of st_tree_parse. */
sluice_status st_record_tree_parse(const char *text, size_t length, uint32_t max_nodes, pf_arena *arena,
                                   const st_node **ret_root, const char **ret_problem, sluice_error *err);

#endif
