/*
 * All stored edges of a table by their node at one end, as compressed sparse rows in memory (query/graph/graph_impl.h).
 *
 * Building them is a hash join of the edges with their nodes, which costs far less for each edge than probing indexes.
 * Each endpoint is a live node. So if no two of those have the same hash, it identifies the node, whatever the key's type.
 */
#include "platform/check.h"
#include "platform/process/memory.h"
#include "query/graph/graph_impl.h"

#define JOIN_ROWS 256u /* whose slots are prefetched together */

typedef struct slot {
    uint64_t hash, place; /* place + 1; 0: free */
} slot;

typedef struct join {
    qy_graph *graph;
    qy_table *edges;
    slot *slots; /* of one table of nodes: linear probing, at most half full */
    size_t mask;
    bool ambiguous; /* two nodes have the same hash */
    qy_refs rows;
    uint64_t places[JOIN_ROWS];
} join;

static slot *find_slot(const join *j, uint64_t hash)
{
    size_t at = hash & j->mask;
    while (j->slots[at].place && j->slots[at].hash != hash)
        at = (at + 1) & j->mask;
    return &j->slots[at];
}

static sluice_status enter_node(qy_graph *graph, qy_ref node, void *context, bool *stop, sluice_error *err)
{
    join *j = context;
    qy_key key;
    key.count = 0;
    PF_TRY(qy_key_add_row(graph, &key, node, err));
    const uint64_t hash = qy_key_hash(&key);
    slot *found = find_slot(j, hash);
    *stop = j->ambiguous = found->place != 0;
    *found = (slot){hash, node.id + 1};
    return SLUICE_OK;
}

static sluice_status enter_nodes(join *j, qy_table *nodes, sluice_error *err)
{
    free(j->slots);
    j->slots = NULL;
    for (j->mask = 1; j->mask < 2 * nodes->rows;)
        j->mask = 2 * j->mask + 1;
    PF_TRY(PF_NEW(j->slots, j->mask + 1, err));
    pf_memory_to_fill(j->slots, (j->mask + 1) * sizeof(slot));
    return qy_table_each(j->graph, nodes, enter_node, j, err);
}

/* Sets j->rows to the next edges, and j->places to their nodes at `end`. */
static sluice_status next_edges(join *j, uint32_t end, qy_scan *scan, sluice_error *err)
{
    j->rows.count = 0;
    PF_TRY(qy_table_next_rows(j->graph, j->edges, scan, JOIN_ROWS, &j->rows, &scan->done, err));
    for (size_t i = 0; i < j->rows.count; i++) {
        PF_TRY(qy_hash_end(j->graph, j->rows.items[i], end, &j->places[i], err));
        __builtin_prefetch(&j->slots[j->places[i] & j->mask]);
    }
    for (size_t i = 0; i < j->rows.count; i++) {
        j->places[i] = find_slot(j, j->places[i])->place - 1;
        if (j->places[i] == QY_NO_ROW)
            return qy_fail_endpoint(j->edges, err);
    }
    return st_watch_step(j->graph->watch, j->rows.count, err);
}

/* A counting sort. `order` has the number of each edge's near node, and then the edge's index in the result. */
static sluice_status sort_edges(join *j, uint32_t end, qy_sparse *sparse, size_t nodes, uint32_t *order,
                                sluice_error *err)
{
    const qy_end *ends = j->edges->ends;
    uint32_t *starts = sparse->starts;
    size_t count = 0;
    PF_TRY(enter_nodes(j, ends[end].nodes, err));
    for (qy_scan scan = {0}; !scan.done && !j->ambiguous;) {
        PF_TRY(next_edges(j, end, &scan, err));
        if (j->rows.count > j->edges->rows - count)
            return pf_fail(err, SLUICE_CORRUPT, "table %llu has more rows than it lists",
                           (unsigned long long)j->edges->id);
        for (size_t i = 0; i < j->rows.count; i++)
            starts[order[count++] = qy_sparse_number(sparse, j->places[i])]++;
    }
    for (size_t i = 0; i < nodes; i++)
        starts[i + 1] += starts[i];
    for (; count > 0; count--)
        order[count - 1] = --starts[order[count - 1]];
    if (ends[!end].nodes != ends[end].nodes && !j->ambiguous)
        PF_TRY(enter_nodes(j, ends[!end].nodes, err));
    for (qy_scan scan = {0}; !scan.done && !j->ambiguous;) {
        PF_TRY(next_edges(j, !end, &scan, err));
        for (size_t i = 0; i < j->rows.count; i++)
            sparse->links[order[count++]] = (qy_link){j->rows.items[i].id, j->places[i]};
    }
    return SLUICE_OK;
}

sluice_status qy_sparse_build(qy_graph *graph, qy_table *edges, uint32_t end, sluice_error *err)
{
    qy_table *near = edges->ends[end].nodes;
    PF_ASSERT(!graph->writable);
    PF_TRY(qy_table_open(graph, near, err));
    const st_table_list *list = st_table_reader_list(near->reader);
    const uint64_t far_rows = edges->ends[!end].nodes->rows;
    uint64_t nodes = 0; /* dead ones too */
    for (uint32_t i = 0; i < list->count; i++)
        nodes += list->fragments[i].fragment.rows;
    if (nodes >= UINT32_MAX || far_rows >= UINT32_MAX || edges->rows >= UINT32_MAX ||
        !qy_may_cache(graph, edges->rows * (sizeof(qy_link) + sizeof(uint32_t)) + nodes * sizeof(uint32_t) +
                                 4 * sizeof(slot) * (near->rows > far_rows ? near->rows : far_rows)))
        return SLUICE_OK;
    qy_sparse sparse = {0};
    uint32_t *order = NULL;
    join j = {.graph = graph, .edges = edges};
    sluice_status status;
    PF_TRY(PF_ARENA_NEW(&graph->cache, sparse.firsts, (size_t)list->count + 1, err));
    PF_TRY(PF_ARENA_NEW(&graph->cache, sparse.starts, nodes + 1, err));
    for (uint32_t i = 0; i < list->count; i++)
        sparse.firsts[i + 1] = sparse.firsts[i] + (uint32_t)list->fragments[i].fragment.rows;
    PF_GOTO(status, done, PF_NEW(order, edges->rows, err));
    PF_GOTO(status, done, PF_NEW(sparse.links, edges->rows, err));
    pf_memory_to_fill(sparse.links, edges->rows * sizeof(qy_link));
    PF_GOTO(status, done, sort_edges(&j, end, &sparse, nodes, order, err));
    if (!j.ambiguous) {
        edges->ends[end].sparse = sparse;
        graph->link_bytes += edges->rows * sizeof(qy_link);
        sparse.links = NULL;
    }
done:
    free(sparse.links);
    free(order);
    free(j.slots);
    PF_ARRAY_FREE(&j.rows);
    return status;
}
