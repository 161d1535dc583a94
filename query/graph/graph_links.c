/*
 * The stored edges of one table at a node (query/graph/graph_impl.h): the store's edge cursor, and the read set.
 *
 * The read set has the node's edges, and each of them as present. That covers the far nodes, which cannot go without them.
 */
#include "platform/sabotage.h"
#include "query/graph/graph_reads.h"

static sluice_status open_links(qy_graph *graph, qy_table *edges, sluice_error *err)
{
    const st_links_owner owner = {&graph->statement, &graph->watch, &graph->lookups, &graph->unpacked, graph->writable};
    PF_TRY(qy_table_open(graph, edges, err));
    PF_TRY(qy_table_open(graph, edges->ends[0].nodes, err));
    PF_TRY(qy_table_open(graph, edges->ends[1].nodes, err));
    return st_links_open(graph->snapshot, edges->stored, &owner, &edges->links, err);
}

/* Recording costs more than listing, and a transaction that only reads never needs it. */
static sluice_status record_later(qy_end *side, uint64_t node, sluice_error *err)
{
    if (!side->unrecorded)
        PF_TRY(st_row_set_new(&side->unrecorded, err));
    return PF_SABOTAGE(expansion_not_recorded) ? SLUICE_OK : st_row_set_add(side->unrecorded, node, err);
}

sluice_status qy_links_list(qy_graph *graph, qy_table *edges, const st_link_range *range, sluice_error *err)
{
    if (!edges->links)
        PF_TRY(open_links(graph, edges, err));
    if (graph->writable)
        PF_TRY(record_later(&edges->ends[range->end], range->node, err));
    graph->links.count = 0;
    return st_links_list(edges->links, range, &graph->links, err);
}

sluice_status qy_links_count(qy_graph *graph, qy_table *edges, uint32_t end, uint64_t node, uint64_t limit,
                             uint64_t *ret_count, sluice_error *err)
{
    if (!edges->links)
        PF_TRY(open_links(graph, edges, err));
    PF_TRY(st_links_degree(edges->links, end, node, limit, ret_count, err));
    if (!graph->writable)
        return SLUICE_OK;
    return *ret_count <= limit ? record_later(&edges->ends[end], node, err)
                               : qy_note(graph, edges->ends[end].nodes, QY_PROBE_EDGES, 0, NULL, err);
}

sluice_status qy_links_endpoint(qy_graph *graph, qy_ref edge, uint32_t end, uint64_t *ret_place, sluice_error *err)
{
    qy_table *edges = qy_table_of(graph, edge);
    if (!edges->links)
        PF_TRY(open_links(graph, edges, err));
    return st_links_endpoint(edges->links, edge.id, end, ret_place, err);
}

sluice_status qy_links_expect(qy_graph *graph, qy_table *edges, uint64_t lookups, sluice_error *err)
{
    if (!edges->links)
        PF_TRY(open_links(graph, edges, err));
    return st_links_charge(edges->links, lookups, err);
}

static sluice_status record_present(qy_graph *graph, qy_table *edges, uint32_t end, const uint64_t *nodes, size_t count,
                                    sluice_error *err)
{
    uint64_t places[QY_NOTED_MAX];
    size_t held = 0;
    for (size_t i = 0; i < count && qy_probe_needs_keys(graph, edges, QY_PROBE_PRESENT); i++) {
        graph->links.count = 0;
        PF_TRY(st_links_list_edges(edges->links, end, nodes[i], &graph->links, err));
        for (size_t k = 0; k < graph->links.count; k++) {
            places[held++] = graph->links.items[k].edge;
            if (held == QY_NOTED_MAX) {
                PF_TRY(qy_note_rows(graph, edges, QY_PROBE_PRESENT, places, held, err));
                held = 0;
            }
        }
        PF_TRY(qy_graph_step(graph, err));
    }
    return qy_note_rows(graph, edges, QY_PROBE_PRESENT, places, held, err);
}

/* Counting edges is much faster than listing and hashing them. */
static sluice_status expect_edges(qy_graph *graph, qy_table *edges, uint32_t end, uint64_t next, sluice_error *err)
{
    uint64_t nodes[QY_NOTED_MAX], total = 0;
    while (qy_probe_needs_keys(graph, edges, QY_PROBE_PRESENT)) {
        const uint64_t count = st_row_set_read(edges->ends[end].unrecorded, next, nodes, QY_NOTED_MAX);
        if (count == 0)
            break;
        for (uint64_t i = 0; i < count; i++) {
            uint64_t degree = 0;
            PF_TRY(st_links_degree(edges->links, end, nodes[i], UINT64_MAX, &degree, err));
            PF_TRY(qy_graph_step(graph, err));
            total += degree;
        }
        qy_expect_rows(graph, edges, QY_PROBE_PRESENT, total);
        next = nodes[count - 1] + 1;
    }
    return SLUICE_OK;
}

static sluice_status record_end(qy_graph *graph, qy_table *edges, uint32_t end, sluice_error *err)
{
    uint64_t nodes[QY_NOTED_MAX];
    for (uint64_t next = 0, count;
         (count = st_row_set_read(edges->ends[end].unrecorded, next, nodes, QY_NOTED_MAX)) > 0;
         next = nodes[count - 1] + 1) {
        PF_TRY(record_present(graph, edges, end, nodes, count, err));
        if (next == 0 && count == QY_NOTED_MAX)
            PF_TRY(expect_edges(graph, edges, end, nodes[count - 1] + 1, err));
        if (!PF_SABOTAGE(new_edges_not_watched))
            PF_TRY(qy_note_rows(graph, edges->ends[end].nodes, QY_PROBE_EDGES, nodes, count, err));
    }
    return SLUICE_OK;
}

sluice_status qy_links_record(qy_graph *graph, sluice_error *err)
{
    for (size_t i = 0; i < graph->tables.count; i++)
        for (uint32_t end = 0; end < 2; end++)
            if (graph->tables.items[i]->ends[end].unrecorded)
                PF_TRY(record_end(graph, graph->tables.items[i], end, err));
    return SLUICE_OK;
}
