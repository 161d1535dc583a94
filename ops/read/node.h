/*
 * Reads that start at a node's key. The operations get and neighbors share them with the library's typed functions,
 * which are called too often to go through documents.
 */
#ifndef OPS_READ_NODE_H
#define OPS_READ_NODE_H

#include "store/read/key_text.h"
#include "store/read/row_json.h"

sluice_status op_find_node(st_snapshot *snapshot, const st_type_def *type, const st_key_values *key, bool *ret_found,
                           st_row_place *ret_place, sluice_error *err);
/* Adds the node's properties, and the row id of a type without a key, to the open object. */
sluice_status op_get_node(st_snapshot *snapshot, const st_type_def *type, const st_key_values *key, st_json *json,
                          bool *ret_found, sluice_error *err);

typedef struct op_traversal {
    const st_type_def *type;
    st_key_values key;
    const char *key_text; /* for errors */
    const char *edge;     /* NULL: all edge types */
    st_direction direction;
    uint32_t depth;
} op_traversal;
/* NOT_FOUND: the start node does not exist. */
sluice_status op_traverse(st_snapshot *snapshot, const op_traversal *from, st_neighbour_fn *each, void *context,
                          sluice_error *err);

#endif
