/*
 * Deletes the relationships of many detached nodes together (graph_bulk.h). Looking them up node by node probes every
 * fragment for each node, whereas a join reads each edge table once.
 *
 * Invariants:
 *   1. A table has `detached` nodes only while graph->defers_detach is set, and so never under a savepoint.
 *   2. The recorded reads are those of the lookups: the edges of each node, and each of those edges as present.
 */
#include "query/graph/graph_bulk.h"
#include "query/graph/graph_impl.h"
#include "query/graph/graph_undo.h"
#include "store/read/semi_join.h"

void qy_graph_begin_detaching(qy_graph *graph)
{
    graph->defers_detach = !qy_graph_has_savepoint(graph);
}

static sluice_status delete_by_lookups(qy_graph *graph, qy_table *edges, uint32_t end, sluice_error *err)
{
    st_row_iterator nodes = {.set = edges->ends[end].nodes->detached};
    for (uint64_t node; st_row_next(&nodes, &node);) {
        PF_TRY(qy_links_list(graph, edges, &(st_link_range){end, node, ST_NO_PLACE, 0, UINT64_MAX}, err));
        for (size_t i = 0; i < graph->links.count; i++)
            PF_TRY(qy_graph_delete(graph, qy_row(edges, graph->links.items[i].edge), false, err));
        PF_TRY(qy_graph_step(graph, err));
    }
    return SLUICE_OK;
}

static sluice_status delete_matches(qy_graph *graph, const qy_table *edges, const st_row_set *matches,
                                    sluice_error *err)
{
    st_row_iterator places = {.set = matches};
    for (uint64_t place; st_row_next(&places, &place);) {
        PF_TRY(qy_note_row(graph, qy_row(edges, place), QY_PROBE_PRESENT, err));
        PF_TRY(qy_graph_delete(graph, qy_row(edges, place), false, err));
        PF_TRY(qy_graph_step(graph, err));
    }
    return SLUICE_OK;
}

static sluice_status delete_stored_edges(qy_graph *graph, qy_table *edges, uint32_t end, sluice_error *err)
{
    qy_table *nodes = edges->ends[end].nodes;
    st_row_set *matches = NULL;
    qy_use_table(graph, edges, QY_LISTS);
    if (edges->rows == 0)
        return SLUICE_OK;
    PF_TRY(qy_table_open(graph, nodes, err));
    PF_TRY(qy_table_open(graph, edges, err));
    const st_join_side endpoints = {edges->reader, .use = end == 0 ? ST_RUN_FROM : ST_RUN_TO};
    const st_join_side keys = {nodes->reader, nodes->detached, .use = ST_RUN_KEY};
    if (!graph->forces_bulk && st_join_looks_up(st_join_rows(&keys), &endpoints))
        return delete_by_lookups(graph, edges, end, err);
    PF_TRY(st_row_set_new(&matches, err));
    sluice_status status = st_semi_join(endpoints, keys, graph->watch, matches, err);
    if (status == SLUICE_OK)
        status = delete_matches(graph, edges, matches, err);
    st_row_set_free(matches);
    return status;
}

static sluice_status delete_new_edges(qy_graph *graph, const qy_table *edges, uint32_t end, sluice_error *err)
{
    for (size_t i = 0; edges->pending.count > edges->pending.stored_count && i < edges->pending.count; i++) {
        const qy_pending *edge = qy_pending_at(&edges->pending, i);
        if (edge->id & QY_NEW_ROW && st_row_set_contains(edges->ends[end].nodes->detached, qy_new_ends(edge)[end].node))
            PF_TRY(qy_graph_delete(graph, qy_pending_ref(edge), false, err));
        PF_TRY(qy_graph_step(graph, err));
    }
    return SLUICE_OK;
}

static sluice_status detach_nodes(qy_graph *graph, qy_table *nodes, sluice_error *err)
{
    bool has_stored_type = false;
    for (uint32_t end = 0; end < 2; end++)
        for (qy_table *edges = qy_edges_at(graph, nodes, end); edges; edges = edges->ends[end].next) {
            PF_TRY(delete_new_edges(graph, edges, end, err));
            PF_TRY(delete_stored_edges(graph, edges, end, err));
            has_stored_type = has_stored_type || edges->stored;
        }
    st_row_iterator places = {.set = nodes->detached};
    for (uint64_t place; has_stored_type && st_row_next(&places, &place);) {
        PF_TRY(qy_note_row(graph, qy_row(nodes, place), QY_PROBE_EDGES, err));
        PF_TRY(qy_graph_step(graph, err));
    }
    return SLUICE_OK;
}

sluice_status qy_graph_end_detaching(qy_graph *graph, sluice_error *err)
{
    for (size_t i = 0; graph->defers_detach && i < graph->tables.count; i++) {
        qy_table *nodes = graph->tables.items[i];
        if (!nodes->detached)
            continue;
        PF_ASSERT(!qy_graph_has_savepoint(graph));
        PF_TRY(detach_nodes(graph, nodes, err));
        st_row_set_free(nodes->detached);
        nodes->detached = NULL;
    }
    graph->defers_detach = false;
    return SLUICE_OK;
}
