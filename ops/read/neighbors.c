/*
 * neighbors: the nodes reached from one node, breadth first, one document each.
 */
#include "ops/operation.h"
#include "ops/read/node.h"

static const op_field fields[] = {
    OP_TYPE_FIELD(OP_REQUIRED),
    {"key", 0, OP_TEXT, "KEY", "the key of the start node", OP_OPERAND | OP_REQUIRED},
    {"edge", 0, OP_TEXT, "E", "follow edges of this type only", 0},
    {"direction", 0, OP_CHOICE, "out|in|both", "the direction to follow edges in (default: out)", 0},
    {"depth", 0, OP_NUMBER, "N", "the maximum number of hops (default: 1)", 0},
    OP_SNAPSHOT_FIELDS,
    {0},
};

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

sluice_status op_traverse(st_snapshot *snapshot, const op_traversal *from, st_neighbour_fn *each, void *context,
                          sluice_error *err)
{
    const st_type_def *edge = NULL;
    st_row_place place;
    bool found;
    PF_TRY(op_find_node(snapshot, from->type, &from->key, &found, &place, err));
    if (!found) {
        pf_fail_private(err, SLUICE_NOT_FOUND, "the node does not exist", "%s %s: not found", from->type->name,
                        from->key_text);
        st_key_hint(from->type, err);
        return SLUICE_NOT_FOUND;
    }
    if (from->edge)
        PF_TRY(st_snapshot_type(snapshot, from->edge, &edge, err));
    if (edge && !edge->edge)
        return refuse_nodes(st_snapshot_view(snapshot)->schema, edge->name, err);
    return st_neighbours(snapshot, from->type, from->key.columns, from->key.count, edge, from->direction, from->depth,
                         each, context, err);
}

typedef struct neighbor_list {
    op_call *call;
    pf_buffer key;
} neighbor_list;

static sluice_status report_neighbor(void *context, const st_type_def *type, const st_column *const *key,
                                     uint32_t key_count, uint64_t row, uint32_t depth, sluice_error *err)
{
    neighbor_list *list = context;
    st_json *json = op_begin(list->call);
    list->key.length = 0;
    op_put_text(json, "type", type->name);
    if (list->call->detail) {
        PF_TRY(st_key_to_text(key, key_count, row, &list->key, err));
        op_put_buffer(json, "key", &list->key);
    } else {
        PF_TRY(st_key_to_json(key, key_count, row, &list->key, err));
        st_json_name(json, "key");
        st_json_raw(json, (const char *)list->key.data, list->key.length);
    }
    op_put_number(json, "depth", depth);
    return op_end(list->call, err);
}

static sluice_status run_neighbors(op_call *call, sluice_error *err)
{
    static const st_direction directions[] = {ST_OUT, ST_IN, ST_BOTH};
    uint64_t depth = op_given(call, "depth") ? op_number(call, "depth") : 1;
    op_traversal from = {.key_text = op_text(call, "key"),
                         .edge = op_text(call, "edge"),
                         .direction = directions[op_number(call, "direction")],
                         .depth = (uint32_t)depth};
    neighbor_list list = {.call = call};
    if (depth > UINT32_MAX)
        return pf_fail(err, SLUICE_USAGE, "--depth is too large");
    PF_TRY(op_pin_type(call, &from.type, err));
    sluice_status status = st_key_parse(from.type, from.key_text, &from.key, err);
    if (status == SLUICE_OK)
        status = op_traverse(call->snapshot, &from, report_neighbor, &list, err);
    st_key_values_free(&from.key);
    pf_buffer_free(&list.key);
    return status;
}

const op_def op_neighbors_def = {.name = "neighbors", .fields = fields, .run = run_neighbors};
