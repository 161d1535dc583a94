#include "ops/read/node.h"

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

sluice_status op_traverse(st_snapshot *snapshot, const op_node *start, const op_node *goal, const char *edge,
                          st_traversal how, sluice_error *err)
{
    st_node_key from, to;
    PF_TRY(require_node(snapshot, start, &from, err));
    if (edge)
        PF_TRY(st_snapshot_type(snapshot, edge, &how.edge, err));
    if (edge && !how.edge->edge)
        return refuse_nodes(st_snapshot_view(snapshot)->schema, edge, err);
    if (!goal)
        return st_neighbours(snapshot, &how, &from, err);
    PF_TRY(require_node(snapshot, goal, &to, err));
    return st_shortest_path(snapshot, &how, &from, &to, err);
}
