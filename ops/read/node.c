#include "ops/read/node.h"
#include <stdlib.h>

static sluice_status refuse_nodes(const st_schema *schema, const char *name, sluice_error *err)
{
    pf_buffer list = {0};
    sluice_status status = SLUICE_OK;
    for (uint32_t i = 0; i < schema->type_count && status == SLUICE_OK; i++)
        if (schema->types[i].edge)
            status = pf_buffer_append_format(&list, err, "%s%s", list.length ? ", " : "", schema->types[i].name);
    if (status == SLUICE_OK) {
        status = pf_fail_private(err, SLUICE_USAGE, "--edge names a node type", "--edge: %s is a node type", name);
        if (list.length)
            pf_hint(err, "edge types: %.*s", (int)(list.length < 200 ? list.length : 200), (const char *)list.data);
        else
            pf_hint(err, "the graph has no edge types");
    }
    pf_buffer_free(&list);
    return status;
}

static sluice_status require_node(st_snapshot *snapshot, const op_node *node, st_node_key *ret_key, sluice_error *err)
{
    st_row_place place;
    bool found;
    *ret_key = (st_node_key){node->type, node->key.columns, node->key.count, 0};
    PF_TRY(op_find_node(snapshot, node->type, &node->key, &found, &place, err));
    if (found)
        return SLUICE_OK;
    pf_fail_private(err, SLUICE_NOT_FOUND, "the node does not exist", "%s %s: not found", node->type->name, node->text);
    st_key_hint(node->type, err);
    return SLUICE_NOT_FOUND;
}

static sluice_status mark_edge(st_snapshot *snapshot, const char *name, bool *follows, sluice_error *err)
{
    const st_schema *schema = st_snapshot_view(snapshot)->schema;
    const st_type_def *type;
    PF_TRY(st_snapshot_type(snapshot, name, &type, err));
    follows[type - schema->types] = true;
    return type->edge ? SLUICE_OK : refuse_nodes(schema, name, err);
}

sluice_status op_traverse(st_snapshot *snapshot, const op_node *start, const op_node *goal, const char *const *edges,
                          size_t edge_count, st_traversal how, sluice_error *err)
{
    st_node_key from, to;
    bool *follows = NULL;
    sluice_status status = SLUICE_OK;
    PF_TRY(require_node(snapshot, start, &from, err));
    if (edge_count > 0 && !(follows = calloc(st_snapshot_view(snapshot)->schema->type_count, sizeof *follows)))
        return pf_fail_memory(err);
    for (size_t i = 0; i < edge_count && status == SLUICE_OK; i++)
        status = mark_edge(snapshot, edges[i], follows, err);
    how.follows = follows;
    if (status == SLUICE_OK && goal)
        status = require_node(snapshot, goal, &to, err);
    if (status == SLUICE_OK)
        status = goal ? st_shortest_path(snapshot, &how, &from, &to, err) : st_neighbours(snapshot, &how, &from, err);
    free(follows);
    return status;
}
