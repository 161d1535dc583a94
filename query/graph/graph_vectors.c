/*
 * The relationships that a step matches, without expanding nodes (graph_vectors.h).
 */
#include "query/graph/graph_vectors.h"

#include "platform/check.h"
#include "query/graph/graph_impl.h"

static qy_table *end_table(const qy_table *edges, const qy_step *step, bool far)
{
    return edges->ends[(step->direction == ST_IN) != far].nodes;
}

static bool may_hold(const qy_table *table, const qy_names *labels, const qy_step *step)
{
    return qy_table_may_match(end_table(table, step, false), labels) &&
           qy_table_may_match(end_table(table, step, true), &step->far_labels);
}

bool qy_graph_can_scan_step(qy_graph *graph, const qy_names *labels, const qy_step *step)
{
    QY_EACH_TABLE (table, graph, true, &step->types) {
        if (may_hold(table, labels, step) &&
            ((labels->count && qy_table_stores_labels(end_table(table, step, false))) ||
             (step->far_labels.count && qy_table_stores_labels(end_table(table, step, true)))))
            return false;
    }
    return step->direction != ST_BOTH && graph->undetached.count == 0;
}

sluice_status qy_graph_scan_step(qy_graph *graph, const qy_names *labels, const qy_step *step, qy_scan *scan,
                                 size_t limit, qy_refs *relationships, uint64_t *unlisted, sluice_error *err)
{
    const size_t first = relationships->count;
    bool finished = true;
    PF_ASSERT(step->direction != ST_BOTH && !scan->done);
    qy_table *table = qy_next_table(graph, true, &step->types, scan->table_);
    while (table && !may_hold(table, labels, step))
        table = qy_next_table(graph, true, &step->types, table->ordinal + 1);
    scan->done = !table;
    if (!table)
        return SLUICE_OK;
    scan->table_ = table->ordinal;
    PF_TRY(qy_note_scan(graph, table, err));
    if (unlisted && table->pending.count == 0 && !qy_tests_rows(table, &step->types))
        *unlisted += table->rows;
    else
        PF_TRY(qy_table_next_rows(graph, table, scan, limit, relationships, &finished, err));
    scan->table_ += finished;
    return qy_keep_matching(graph, table, &step->types, relationships, first, err);
}

static bool implies_labels(const qy_table *nodes, const qy_names *labels)
{
    return !nodes->has_deleted && !(labels->count && qy_table_stores_labels(nodes)) &&
           qy_table_may_match(nodes, labels);
}

bool qy_graph_implies_endpoints(qy_graph *graph, qy_ref relationship, const qy_names *start, const qy_names *end)
{
    const qy_table *edges = qy_table_of(graph, relationship);
    return implies_labels(edges->ends[0].nodes, start) && implies_labels(edges->ends[1].nodes, end);
}

sluice_status qy_graph_follows(qy_graph *graph, qy_ref node, const qy_step *step, qy_hop hop, bool oriented,
                               bool *ret_follows, sluice_error *err)
{
    *ret_follows = qy_table_may_match(qy_table_of(graph, hop.relationship), &step->types) &&
                   qy_table_may_match(qy_table_of(graph, hop.node), &step->far_labels);
    if (*ret_follows)
        PF_TRY(qy_row_matches(graph, hop.relationship, &step->types, ret_follows, err));
    if (*ret_follows && !oriented && step->direction != ST_BOTH) {
        qy_ref ends[2];
        PF_TRY(qy_graph_endpoints(graph, hop.relationship, &ends[0], &ends[1], err));
        const qy_ref near = ends[step->direction == ST_IN];
        *ret_follows = near.id == node.id && near.table == node.table;
    }
    return *ret_follows ? qy_row_matches(graph, hop.node, &step->far_labels, ret_follows, err) : SLUICE_OK;
}

void qy_graph_prefetch(qy_graph *graph, const qy_step *step, const qy_value *nodes, size_t count)
{
    PF_ASSERT(count > 0 && count <= QY_PREFETCH_NODES);
    for (uint32_t end = 0; end < 2 && nodes->kind == QY_NODE; end++)
        for (const qy_table *edges = qy_edges_at(graph, qy_table_of(graph, qy_ref_of(*nodes)), end); edges;
             edges = edges->ends[end].next) {
            uint64_t places[QY_PREFETCH_NODES];
            size_t stored = 0;
            if (!qy_follows(step->direction, end) || !edges->links || !qy_table_may_match(edges, &step->types))
                continue;
            for (size_t i = 0; i < count; i++)
                if (nodes[i].kind == QY_NODE && nodes[i].table == nodes->table && !(nodes[i].id & QY_NEW_ROW))
                    places[stored++] = nodes[i].id;
            st_links_prefetch(edges->links, end, places, stored);
        }
}
