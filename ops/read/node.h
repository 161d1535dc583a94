/*
 * Reads that start at a node's key. The operation get shares them with the library's typed functions,
 * which are called too often to go through documents.
 */
#ifndef OPS_READ_NODE_H
#define OPS_READ_NODE_H

#include "store/read/key_text.h"
#include "store/read/row_json.h"

sluice_status op_find_node(st_snapshot *snapshot, const st_type_def *type, const st_key_values *key, bool *ret_found,
                           st_row_place *ret_place, sluice_error *err);
/* Adds the node's properties, and the row id of a type without a key, to the open object. *ret_in_extra (NULL allowed)
 * is set to a property whose value is in `_extra`, if there is one. */
sluice_status op_get_node(st_snapshot *snapshot, const st_type_def *type, const st_key_values *key, st_json *json,
                          bool *ret_found, const char **ret_in_extra, sluice_error *err);

#endif
