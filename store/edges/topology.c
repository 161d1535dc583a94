/*
 * When a topology is made, and reading it (topology_impl.h).
 */
#include "platform/check.h"
#include "platform/test_switch.h"
#include "store/edges/topology_impl.h"

#define LOOKUP_ROWS     32u        /* that are built in the time of one lookup by key */
#define LEAST_ROWS      8192       /* the fixed cost */
#define UNNOTICED_ROWS  (1u << 19) /* any statement may wait for so many, */
#define STATEMENT_SHARE 8u         /* and for this many times its own lookups */
#define PATIENT_ROWS    (1u << 21) /* a read may wait for so many, which take up to 0.2 s, */
#define PATIENT_MS      2000       /* unless its timeout is less than this */
#define PREFETCHED      16u        /* links of one node */
#define IDLE_NS         INT64_C(600000000000)

/* ---- life cycle ---- */

static void release(void *data)
{
    tp_handle *handle = data;
    for (uint32_t i = 0; i < TP_CHAINS; i++)
        for (tp_kept *kept = handle->chains[i], *next; kept; kept = next) {
            next = kept->next;
            tp_discard(kept);
            free(kept);
        }
    free(handle);
}

static void discard_idle(tp_handle *handle, int64_t now)
{
    handle->swept_ns = now;
    for (uint32_t i = 0; i < TP_CHAINS; i++)
        for (tp_kept *kept = handle->chains[i]; kept; kept = kept->next)
            if (kept->base.fragments > 0 && now - kept->used_ns > IDLE_NS)
                tp_discard(kept);
}

static uint64_t rows_of(const st_table_reader *reader)
{
    uint64_t rows = 0;
    for (uint32_t i = 0; i < reader->list.count; i++)
        rows += reader->list.fragments[i].fragment.rows;
    return rows;
}

sluice_status st_topology_open(st_snapshot *snapshot, const st_type_def *edge, st_topology *ret_topology,
                               sluice_error *err)
{
    const int64_t now = pf_monotonic_ns();
    st_topology topology = {.snapshot = snapshot};
    tp_handle *handle = st_graph_keep(snapshot->graph, ST_KEPT_TOPOLOGIES, sizeof *handle, release);
    if (!handle)
        return pf_fail_memory(err);
    PF_TRY(st_table_reader_get(snapshot, edge->table, &topology.edges, err));
    PF_TRY(st_snapshot_count(snapshot, edge, &topology.live_edges, err));
    tp_kept **chain = &handle->chains[edge->table % TP_CHAINS];
    for (topology.kept = *chain; topology.kept && topology.kept->table != edge->table;)
        topology.kept = topology.kept->next;
    if (!topology.kept) {
        PF_TRY(PF_NEW(topology.kept, 1, err));
        *topology.kept = (tp_kept){.next = *chain, .handle = handle, .table = edge->table};
        *chain = topology.kept;
        handle->budget = st_graph_budget(snapshot->graph, PF_FOR_TOPOLOGIES);
    }
    topology.kept->used_ns = now;
    if (now - handle->swept_ns > IDLE_NS / 10)
        discard_idle(handle, now);
    topology.serial = ++handle->serial;
    topology.user = pf_test_without("topology") ? NULL : &topology.kept->user;
    *ret_topology = topology;
    return SLUICE_OK;
}

void st_topology_note_timeout(st_graph *graph, int64_t timeout_ms)
{
    tp_handle *handle = st_graph_keep(graph, ST_KEPT_TOPOLOGIES, sizeof *handle, release);
    if (handle)
        handle->patient = timeout_ms <= 0 || timeout_ms >= PATIENT_MS;
}

void st_topology_charge(const st_topology *topology, uint64_t lookups)
{
    topology->kept->lookups += lookups;
}

static bool pays(const tp_kept *kept, const st_topology_demand *demand, uint64_t rows)
{
    const uint64_t tolerated = demand->read_only && kept->handle->patient ? PATIENT_ROWS : UNNOTICED_ROWS;
    return pf_test_switch("SLUICE_TEST_TOPOLOGY", 0) ||
           (kept->lookups * LOOKUP_ROWS >= LEAST_ROWS + rows &&
            rows <= tolerated + demand->statement_lookups * LOOKUP_ROWS * STATEMENT_SHARE);
}

sluice_status st_topology_prepare(st_topology *topology, const st_topology_demand *demand, sluice_error *err)
{
    tp_kept *kept = topology->kept;
    const st_type_def *edge = topology->edges->type, *types = topology->edges->schema->types;
    const uint64_t live = topology->live_edges;
    /* Following costs at least this difference, which short reads on alternating branches must not pay each time. */
    const uint64_t distance = live > kept->live_edges ? live - kept->live_edges : kept->live_edges - live;
    if (!topology->user ||
        (kept->base.fragments > 0 ? distance > LEAST_ROWS && !pays(kept, demand, distance) : !pays(kept, demand, live)))
        return SLUICE_OK;
    PF_TRY(st_table_reader_get(topology->snapshot, types[edge->from].table, &topology->nodes[0], err));
    PF_TRY(st_table_reader_get(topology->snapshot, types[edge->to].table, &topology->nodes[1], err));
    if (kept->base.fragments > 0)
        return tp_show(topology, demand, err);
    if (topology->edge_rows == 0) {
        topology->edge_rows = rows_of(topology->edges);
        topology->node_rows =
            rows_of(topology->nodes[0]) + (topology->nodes[1] == topology->nodes[0] ? 0 : rows_of(topology->nodes[1]));
    }
    if (topology->edge_rows == 0 || topology->edge_rows + topology->node_rows >= TP_ROWS_MAX)
        return SLUICE_OK;
    if (!pays(kept, demand, topology->node_rows + topology->edge_rows))
        return SLUICE_OK;
    return tp_show(topology, demand, err);
}

/* ---- reading ---- */

static inline bool is_dead(const st_table_reader *reader, uint64_t place)
{
    return reader->list.dead_count[place >> 32] > 0 &&
           st_row_set_contains(reader->list.dead[place >> 32], (uint32_t)place);
}

static inline uint64_t place_of(const tp_list *list, uint32_t row)
{
    const tp_fragment *fragments = list->fragments.items;
    uint64_t i = list->pages[row / TP_PAGE_ROWS];
    while (i + 1 < list->fragments.count && fragments[i + 1].first <= row)
        i++;
    return i << 32 | (row - fragments[i].first);
}

static inline bool is_plain(const tp_nodes *nodes, uint32_t i)
{
    return nodes->plain[i / 64] >> i % 64 & 1;
}

static inline uint32_t number_of(const tp_nodes *nodes, uint64_t place)
{
    const uint32_t row = tp_row_number(&nodes->list, place);
    return is_plain(nodes, row) ? row : nodes->numbers[row];
}

/* One of the versions is live, so the first one needs no test. */
static inline uint64_t node_place(const tp_nodes *nodes, const st_table_reader *reader, uint32_t number)
{
    if (is_plain(nodes, number))
        return place_of(&nodes->list, number);
    for (uint64_t version = nodes->last[number];;) {
        const uint64_t place = (version & ~TP_HAS_EARLIER) - 1;
        if (!(version & TP_HAS_EARLIER) || !is_dead(reader, place))
            return place;
        version = nodes->earlier[tp_row_number(&nodes->list, place)];
    }
}

static int by_edge(const void *row, const void *link)
{
    return pf_compare_u32(row, &((const tp_link *)link)->edge);
}

typedef struct node_edges {
    const tp_link *next, *end; /* in the base */
    uint32_t marks;            /* of those */
    uint32_t added;
} node_edges;

static const tp_link *first_from(const node_edges *edges, uint32_t row)
{
    return edges->next +
           pf_items_lower_bound(edges->next, (size_t)(edges->end - edges->next), sizeof(tp_link), &row, by_edge);
}

static inline node_edges edges_of(const st_topology *topology, uint32_t end, uint32_t number)
{
    PF_ASSERT(st_topology_is_ready(topology));
    const tp_kept *kept = topology->kept;
    const tp_base *base = &kept->base;
    node_edges edges = {base->links[end], base->links[end], kept->mark_count > 0 ? kept->marks[end][number] : 0,
                        kept->added_count > 0 ? kept->heads[end][number] : 0};
    if (number < base->nodes[end]) {
        edges.next += base->starts[end][number];
        edges.end += base->starts[end][number + 1];
    }
    if (kept->cut < base->edges && edges.next < edges.end && edges.end[-1].edge >= kept->cut)
        edges.end = first_from(&edges, kept->cut);
    return edges;
}

void st_topology_prefetch(const st_topology *topology, uint32_t end, uint64_t *nodes, size_t count)
{
    PF_ASSERT(st_topology_is_ready(topology));
    const tp_kept *kept = topology->kept;
    const uint32_t *starts = kept->base.starts[end];
    const tp_link *links = kept->base.links[end];
    for (size_t i = 0; i < count; i++)
        nodes[i] = number_of(kept->nodes[end], nodes[i]);
    for (size_t i = 0; i < count; i++)
        if (nodes[i] < kept->base.nodes[end]) {
            __builtin_prefetch(&links[starts[nodes[i]]]);
            __builtin_prefetch(&links[starts[nodes[i] + 1]]);
        }
    for (size_t i = 0; i < count; i++)
        if (nodes[i] < kept->base.nodes[end])
            for (uint32_t first = starts[nodes[i]], k = first; k < starts[nodes[i] + 1] && k - first < PREFETCHED; k++)
                if (!is_plain(kept->nodes[!end], links[k].far))
                    __builtin_prefetch(&kept->nodes[!end]->last[links[k].far]);
}

uint64_t st_topology_degree(const st_topology *topology, uint32_t end, uint64_t node, uint64_t limit)
{
    const tp_kept *kept = topology->kept;
    const node_edges edges = edges_of(topology, end, number_of(kept->nodes[end], node));
    uint64_t count = (uint64_t)(edges.end - edges.next) - edges.marks;
    for (uint32_t i = edges.added; i > 0 && count <= limit; i = kept->added[i - 1].previous[end])
        count += !is_dead(topology->edges, kept->added[i - 1].place);
    return count;
}

static sluice_status list_added(const st_topology *topology, const st_link_range *range, uint32_t last, uint32_t far,
                                st_link_array *links, sluice_error *err)
{
    size_t low = links->count;
    for (const tp_added *edge; last > 0 && (edge = &topology->kept->added[last - 1])->place >= range->first;
         last = edge->previous[range->end])
        if ((far == UINT32_MAX || edge->nodes[!range->end] == far) && !is_dead(topology->edges, edge->place))
            PF_TRY(PF_ARRAY_PUSH(links, err, (st_link){edge->place, edge->nodes[!range->end]}));
    for (size_t high = links->count; low + 1 < high; low++) {
        const st_link link = links->items[low];
        links->items[low] = links->items[--high];
        links->items[high] = link;
    }
    return SLUICE_OK;
}

/* With node numbers for the far nodes. `far` UINT32_MAX: any. */
static inline __attribute__((always_inline)) sluice_status list_numbers(const st_topology *topology,
                                                                        const st_link_range *range, uint32_t node,
                                                                        uint32_t far, st_link_array *links,
                                                                        sluice_error *err)
{
    const tp_kept *kept = topology->kept;
    const size_t first = links->count;
    node_edges edges = edges_of(topology, range->end, node);
    if (range->first > 0)
        edges.next = first_from(&edges, tp_row_number(&kept->edges, range->first));
    const uint64_t most =
        (uint64_t)(edges.end - edges.next) < range->limit ? (uint64_t)(edges.end - edges.next) : range->limit;
    PF_TRY(PF_ARRAY_RESERVE(links, most, err));
    size_t count = first;
    for (; edges.next < edges.end && count - first < most; edges.next++) {
        if (far != UINT32_MAX && edges.next->far != far)
            continue;
        const uint64_t place = place_of(&kept->edges, edges.next->edge);
        links->items[count] = (st_link){place, edges.next->far};
        count += edges.marks == 0 || !tp_is_marked(kept, edges.next->edge);
    }
    links->count = count;
    if (edges.added > 0 && count - first < range->limit)
        PF_TRY(list_added(topology, range, edges.added, far, links, err));
    return SLUICE_OK;
}

sluice_status st_topology_list_hashes(const st_topology *topology, uint32_t end, uint64_t hash, uint64_t limit,
                                      st_link_array *links, sluice_error *err)
{
    const uint32_t slot = *tp_slot(topology->kept->nodes[end], hash);
    const size_t first = links->count;
    if (slot)
        PF_TRY(list_numbers(topology, &(st_link_range){.end = end, .limit = limit}, slot - 1, UINT32_MAX, links, err));
    for (size_t i = first; i < links->count; i++)
        links->items[i].far = topology->kept->nodes[!end]->hashes[links->items[i].far];
    return SLUICE_OK;
}

sluice_status st_topology_list_edges(const st_topology *topology, uint32_t end, uint64_t node, st_link_array *links,
                                     sluice_error *err)
{
    return list_numbers(topology, &(st_link_range){.end = end, .limit = UINT64_MAX},
                        number_of(topology->kept->nodes[end], node), UINT32_MAX, links, err);
}

sluice_status st_topology_list(const st_topology *topology, const st_link_range *range, st_link_array *links,
                               sluice_error *err)
{
    const tp_kept *kept = topology->kept;
    const tp_nodes *far_nodes = kept->nodes[!range->end];
    const size_t first = links->count;
    PF_TRY(list_numbers(topology, range, number_of(kept->nodes[range->end], range->node),
                        range->far == ST_NO_PLACE ? UINT32_MAX : number_of(far_nodes, range->far), links, err));
    for (size_t i = first; i < links->count; i++) { /* by itself, so that its cache misses overlap */
        links->items[i].far = node_place(far_nodes, topology->nodes[!range->end], (uint32_t)links->items[i].far);
        if (links->items[i].far == ST_NO_PLACE)
            return pf_fail(err, SLUICE_CORRUPT, "an edge of table %llu has no endpoint",
                           (unsigned long long)kept->table);
    }
    return SLUICE_OK;
}

uint64_t st_topology_endpoint(const st_topology *topology, uint32_t end, uint64_t hash)
{
    PF_ASSERT(st_topology_is_ready(topology));
    const uint32_t slot = *tp_slot(topology->kept->nodes[end], hash);
    return slot ? node_place(topology->kept->nodes[end], topology->nodes[end], slot - 1) : ST_NO_PLACE;
}

st_base_arrays st_topology_base_of(const st_topology *topology)
{
    PF_ASSERT(st_topology_is_ready(topology));
    const tp_kept *kept = topology->kept;
    st_base_arrays base = {
        .edges = kept->base.edges, .rows = kept->cut, .dead = kept->mark_count > 0 ? kept->marked : NULL};
    for (uint32_t end = 0; end < 2; end++) {
        base.nodes[end] = kept->base.nodes[end];
        base.starts[end] = kept->base.starts[end];
        base.links[end] = kept->base.links[end];
        base.dead_counts[end] = kept->marks[end];
        base.numbers[end] = kept->nodes[end]->numbers;
        base.number_count[end] = kept->nodes[end]->count;
    }
    return base;
}

const uint32_t *st_topology_overlay_ends(const st_topology *topology, uint64_t edge)
{
    const uint32_t index = tp_row_number(&topology->kept->edges, edge) - topology->kept->cut;
    PF_ASSERT(st_topology_is_ready(topology) && index < topology->kept->added_count);
    return topology->kept->added[index].nodes;
}
