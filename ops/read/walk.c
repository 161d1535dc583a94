/* See walk.h. */
#include "ops/read/walk.h"
#include "ops/read/node.h"
#include "query/graph/subgraph.h"
#include "store/labels/element_text.h"
#include "store/labels/rule_values.h"
#include "store/read/endpoint_key.h"

/* ---- nodes ---- */

static sluice_status locate(op_walk *walk, const st_node_key *node, bool *ret_found, uint64_t *ret_place,
                            sluice_error *err)
{
    st_table_reader *reader = NULL;
    uint32_t fragment = 0;
    uint64_t position = 0;
    PF_TRY(st_table_reader_get(walk->snapshot, node->type->table, &reader, err));
    PF_TRY(st_table_find_key(reader, node->members, node->count, node->row, ret_found, &fragment, &position, err));
    *ret_place = ST_PLACE(fragment, position);
    return SLUICE_OK;
}

sluice_status op_walk_locate(op_walk *walk, const st_node_key *node, uint64_t *ret_place, sluice_error *err)
{
    bool found = false;
    PF_TRY(locate(walk, node, &found, ret_place, err));
    return found ? SLUICE_OK : pf_fail(err, SLUICE_CORRUPT, "an edge leads to a node that does not exist");
}

static sluice_status parse_key(op_walk_end *end, const st_type_def *type, const char *text, size_t length, bool json,
                               sluice_error *err)
{
    st_key_values_free(&end->values);
    PF_TRY(json ? st_key_parse_json(type, text, length, &end->values, err)
                : st_key_parse(type, text, &end->values, err));
    end->key = (st_node_key){type, end->values.columns, end->values.count, 0};
    return SLUICE_OK;
}

static sluice_status copy_key(op_walk_end *end, st_element node, sluice_error *err)
{
    st_endpoint_key key;
    pf_buffer text = {0};
    PF_TRY(st_endpoint_key_at(node.reader, NULL, node.place, 0, &key, err));
    sluice_status status = st_key_to_json(key.list, key.count, key.row, &text, err);
    if (status == SLUICE_OK)
        status = parse_key(end, node.reader->type, (const char *)text.data, text.length, true, err);
    pf_buffer_free(&text);
    return status;
}

static void free_end(op_walk_end *end)
{
    st_source_close(end->source);
    st_key_values_free(&end->values);
    *end = (op_walk_end){0};
}

sluice_status op_walk_find(op_walk *walk, op_walk_end *end, const char *type, const char *name, bool json,
                           sluice_error *err)
{
    st_element node = {0};
    end->name = name;
    PF_TRY(st_source_open_given(walk->snapshot, type, ST_WANT_NODES, &end->source, err));
    const bool is_one_type = end->source->part_count == 1 && end->source->parts->whole;
    const st_type_def *named = is_one_type ? end->source->parts->type : NULL;
    if (named && named->edge) /* fails, with the reason */
        return parse_key(end, named, name, strlen(name), json, err);
    if (named && parse_key(end, named, name, strlen(name), json, NULL) == SLUICE_OK) /* this may open no fragment */
        PF_TRY(locate(walk, &end->key, &end->found, &node.place, err));
    if (end->found)
        return SLUICE_OK;
    end->key.type = end->source->part_count > 0 ? end->source->parts[0].type : NULL;
    PF_TRY(
        st_node_find(&(st_naming){walk->snapshot, &end->source->scope, .json = json}, name, strlen(name), &node, err));
    if (node.reader)
        PF_TRY(st_source_has_row(end->source, node.reader->type, node.place, &end->found, err));
    return end->found ? copy_key(end, node, err) : SLUICE_OK;
}

static sluice_status require_node(const op_walk_end *end, sluice_error *err)
{
    if (end->found)
        return SLUICE_OK;
    pf_fail_private(err, SLUICE_NOT_FOUND, "the node does not exist", "%s %s: not found", end->source->name, end->name);
    if (end->key.type)
        st_key_hint(end->key.type, err);
    op_hint_at_unique(end->source, end->name, err);
    return st_source_hint_at_label(end->source, SLUICE_NOT_FOUND, err);
}

sluice_status op_walk_caption(op_walk *walk, const st_node_key *node, pf_buffer *scratch, pf_buffer *text,
                              sluice_error *err)
{
    st_element element;
    text->length = 0;
    PF_TRY(op_walk_locate(walk, node, &element.place, err));
    PF_TRY(st_table_reader_get(walk->snapshot, node->type->table, &element.reader, err));
    return st_node_pattern(element, scratch, text, err);
}

sluice_status op_walk_node_type(op_walk *walk, const st_node_key *node, const char **ret_name, sluice_error *err)
{
    uint64_t place = 0;
    *ret_name = node->type->shared ? walk->name : node->type->name;
    if (!node->type->shared)
        return SLUICE_OK;
    PF_TRY(op_walk_locate(walk, node, &place, err));
    return st_row_type_name(walk->snapshot, node->type, place, walk->name, err);
}

/* ---- edges ---- */

sluice_status op_walk_edge_type(op_walk *walk, const st_hop *hop, const char **ret_name, sluice_error *err)
{
    *ret_name = !hop->edge ? NULL : hop->edge->shared ? walk->name : hop->edge->name;
    return *ret_name == walk->name ? st_row_type_name(walk->snapshot, hop->edge, hop->place, walk->name, err)
                                   : SLUICE_OK;
}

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

static sluice_status add_edges(op_walk *walk, const char *name, sluice_error *err)
{
    const st_schema *schema = st_snapshot_view(walk->snapshot)->schema;
    if (walk->edges.count == 0) {
        PF_TRY(PF_NEW(walk->follows, schema->type_count, err));
        PF_TRY(PF_NEW(walk->whole, schema->type_count, err));
    }
    PF_TRY(PF_ARRAY_RESERVE(&walk->edges, 1, err));
    PF_TRY(st_source_open_given(walk->snapshot, name, ST_WANT_EDGES, &walk->edges.items[walk->edges.count], err));
    const st_source *source = walk->edges.items[walk->edges.count++];
    for (uint32_t i = 0; i < source->part_count; i++) {
        const st_part *part = &source->parts[i];
        if (!part->type->edge)
            return refuse_nodes(schema, name, err);
        walk->follows[part->type - schema->types] = true;
        walk->whole[part->type - schema->types] |= part->whole;
    }
    return SLUICE_OK;
}

static sluice_status accepts(void *context, const st_type_def *edge, uint64_t place, bool *ret_accepts,
                             sluice_error *err)
{
    const op_walk *walk = context;
    *ret_accepts = walk->whole[edge - st_snapshot_view(walk->snapshot)->schema->types];
    for (size_t i = 0; i < walk->edges.count && !*ret_accepts; i++)
        PF_TRY(st_source_has_row(walk->edges.items[i], edge, place, ret_accepts, err));
    return SLUICE_OK;
}

/* ---- a cheapest path. In a graph without writes, a reference is a type's index and a place. ---- */

static const st_type_def *types_of(const op_walk *walk)
{
    return st_snapshot_view(walk->snapshot)->schema->types;
}

static sluice_status test_edges(void *context, const qy_ref *edges, size_t count, bool *passes, sluice_error *err)
{
    const op_walk *walk = context;
    for (size_t i = 0; i < count; i++) {
        passes[i] = passes[i] && walk->follows[edges[i].table];
        if (passes[i])
            PF_TRY(accepts(context, &types_of(walk)[edges[i].table], edges[i].id, &passes[i], err));
    }
    return SLUICE_OK;
}

typedef struct poller {
    const st_traversal *how;
    uint64_t steps;
} poller;

static sluice_status poll_sometimes(void *context, uint64_t steps, sluice_error *err)
{
    poller *own = context;
    if ((own->steps += steps) < ST_WATCH_ROWS || !own->how->poll)
        return SLUICE_OK;
    own->steps = 0;
    return own->how->poll(own->how->context, err);
}

/* So that other tables are not read. A shared type has no single name. */
static sluice_status name_types(const op_walk *walk, qy_subgraph *sub)
{
    const st_schema *schema = st_snapshot_view(walk->snapshot)->schema;
    qy_names names = {0};
    PF_TRY(PF_ARENA_NEW(sub->work, names.items, schema->type_count, sub->err));
    for (uint32_t i = 0; i < schema->type_count; i++) {
        if (!walk->follows[i])
            continue;
        if (schema->types[i].shared)
            return SLUICE_OK;
        const char *label = st_type_label(&schema->types[i], 0);
        names.items[names.count++] = (qy_name){.text = label, .length = (uint32_t)strlen(label)};
    }
    sub->types = names;
    return SLUICE_OK;
}

static sluice_status read_key(const op_walk *walk, qy_value node, st_endpoint_key *room, st_node_key *ret_key,
                              sluice_error *err)
{
    const st_type_def *type = &types_of(walk)[node.table];
    st_table_reader *reader = NULL;
    PF_TRY(st_table_reader_get(walk->snapshot, type->table, &reader, err));
    PF_TRY(st_endpoint_key_at(reader, NULL, node.id, 0, room, err));
    *ret_key = (st_node_key){type, room->list, room->count, room->row};
    return SLUICE_OK;
}

static sluice_status report_cheapest(op_walk *walk, const st_traversal *how, qy_subgraph *sub, sluice_error *err)
{
    qy_ref ends[2];
    qy_value path;
    double *costs = NULL;
    for (uint32_t i = 0; i < 2; i++) {
        const st_node_key *key = i == 0 ? &walk->start.key : &walk->goal.key;
        uint64_t place = 0;
        PF_TRY(op_walk_locate(walk, key, &place, err));
        PF_TRY(qy_stored_ref(sub->graph, (uint32_t)(key->type - types_of(walk)), place, &ends[i], err));
    }
    if (walk->follows) {
        PF_TRY(name_types(walk, sub));
        sub->relationship_filter = (qy_row_filter){test_edges, walk};
    }
    PF_TRY(qy_cheapest_path(sub, ends, sub->work, &path, &costs));
    for (uint32_t i = 0; i < path.length; i += 2) {
        st_hop hop = {.depth = i / 2};
        st_endpoint_key keys[2];
        if (i > 0) {
            qy_ref from, to;
            PF_TRY(qy_graph_endpoints(sub->graph, qy_ref_of(path.items[i - 1]), &from, &to, err));
            hop.backward = from.id == path.items[i].id && from.table == path.items[i].table;
            hop.edge = &types_of(walk)[path.items[i - 1].table];
            hop.place = path.items[i - 1].id;
            PF_TRY(read_key(walk, path.items[i - 2], &keys[1], &hop.previous, err));
        }
        PF_TRY(read_key(walk, path.items[i], &keys[0], &hop.node, err));
        walk->cost = costs[hop.depth];
        PF_TRY(how->each(how->context, &hop, err));
    }
    return SLUICE_OK;
}

static sluice_status cheapest_path(op_walk *walk, const st_traversal *how, sluice_error *err)
{
    pf_arena work = {0};
    poller polls = {how, ST_WATCH_ROWS};
    qy_subgraph sub = {.direction = how->direction,
                       .weight = {.text = walk->weight, .length = (uint32_t)strlen(walk->weight)},
                       .work = &work,
                       .err = err};
    PF_TRY(qy_graph_open(walk->snapshot, NULL, &sub.graph, err));
    qy_graph_begin(sub.graph, (st_watch){poll_sometimes, &polls});
    const sluice_status status = report_cheapest(walk, how, &sub, err);
    qy_graph_close(sub.graph);
    pf_arena_free(&work);
    return status;
}

/* ---- the walk ---- */

sluice_status op_walk_run(op_walk *walk, const char *const *edges, size_t edge_count, st_traversal how,
                          sluice_error *err)
{
    PF_TRY(require_node(&walk->start, err));
    for (size_t i = 0; i < edge_count; i++)
        PF_TRY(add_edges(walk, edges[i], err));
    how.follows = walk->follows;
    how.accepts = edge_count > 0 ? accepts : NULL;
    how.accepts_context = walk;
    if (!walk->goal.source)
        return st_neighbours(walk->snapshot, &how, &walk->start.key, err);
    PF_TRY(require_node(&walk->goal, err));
    if (walk->weight)
        return cheapest_path(walk, &how, err);
    return st_shortest_path(walk->snapshot, &how, &walk->start.key, &walk->goal.key, err);
}

void op_walk_free(op_walk *walk)
{
    free_end(&walk->start);
    free_end(&walk->goal);
    for (size_t i = 0; i < walk->edges.count; i++)
        st_source_close(walk->edges.items[i]);
    free(walk->edges.items);
    free(walk->follows);
    free(walk->whole);
}
