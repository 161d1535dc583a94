/*
 * Reading one node. The operation get shares it with sluice_get, which is called too often to go through documents.
 */
#ifndef OPS_READ_NODE_H
#define OPS_READ_NODE_H

#include "store/feed/row_json.h"
#include "store/labels/rule_values.h"
#include "store/labels/source.h"
#include "store/read/key_text.h"

/* The node with this key or unique value, a text or JSON. ret_node->reader is NULL if the source has none. */
sluice_status op_find_node(st_source *source, const char *name, bool is_json, st_element *ret_node, sluice_error *err);
/* For a text that has found no node. Sets the hint if the text means the key, but another unique property could hold it. */
void op_hint_at_unique(const st_source *source, const char *name, sluice_error *err);
/* Adds the properties of that node to the open object. */
sluice_status op_get_node(st_source *source, const char *name, bool is_json, st_json *json, bool *ret_found,
                          sluice_error *err);

#endif
