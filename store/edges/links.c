/*
 * The edge cursor (links.h).
 *
 * Each lookup that the topology would have saved is charged to it, which decides when it is built. Until then, the lists
 * of a cursor with an owner are cached.
 *
 * Without the topology, an endpoint is identified by its hash if only one node has that (sole_hash.h), and else by its key.
 * Such a far node is remembered with its hash, so that the next hop need not read its key either.
 */
#include "store/edges/links.h"

#include "platform/check.h"
#include "platform/ledger.h"
#include "store/format/mix.h"
#include "store/read/attached_index.h"
#include "store/read/sole_hash.h"

#define WRITE_LOOKUPS 64u /* before a write opens adjacency; its commit needs the runs anyway */
#define OPEN_LOOKUPS  32u /* the cost of opening a fragment for its far endpoints */
#define SOLE_SLOTS    256u

typedef struct sole_node {
    bool is_set;
    uint64_t node, hash;
} sole_node;

/* ---- life cycle ---- */

sluice_status st_links_open(st_snapshot *snapshot, const st_type_def *edge, const st_links_owner *owner,
                            st_links **ret_links, sluice_error *err)
{
    st_links *links;
    st_topology topology;
    PF_ASSERT(edge->edge);
    PF_TRY(st_topology_open(snapshot, edge, &topology, err));
    if (!owner) /* a failure is reported by the read that needs the same file */
        (void)st_topology_prepare(&topology, &(st_topology_demand){0}, NULL);
    PF_TRY(PF_NEW(links, 1, err));
    *links = (st_links){.topology = topology, .edges = topology.edges, .owner = owner ? *owner : (st_links_owner){0}};
    for (uint32_t end = 0; end < 2; end++) {
        links->ends[end] = &snapshot->view->schema->types[end == 0 ? edge->from : edge->to];
        links->exact[end] = st_endpoint_is_exact(links->ends[end]);
    }
    *ret_links = links;
    return SLUICE_OK;
}

void st_links_close(st_links *links)
{
    if (!links)
        return;
    free(links->found.items);
    free(links->in_run.items);
    free(links->words.items);
    free(links->listed.items);
    free(links->soles);
    free(links);
}

void st_links_forget(st_links *links)
{
    links->cached = NULL;
}

static bool is_ready(const st_links *links)
{
    return st_topology_is_ready(&links->topology);
}

sluice_status st_links_charge(st_links *links, uint64_t lookups, sluice_error *err)
{
    const st_links_owner *owner = &links->owner;
    if (is_ready(links))
        return SLUICE_OK;
    st_topology_charge(&links->topology, lookups);
    if (!owner->statement)
        return SLUICE_OK;
    links->statement_lookups = lookups + (links->statement == *owner->statement ? links->statement_lookups : 0);
    links->statement = *owner->statement;
    return st_topology_prepare(&links->topology,
                               &(st_topology_demand){links->statement_lookups, *owner->watch, !owner->writes}, err);
}

static sluice_status step(const st_links *links, uint64_t done, sluice_error *err)
{
    return links->owner.watch && (done + 1) % ST_WATCH_ROWS == 0
               ? st_watch_step(*links->owner.watch, ST_WATCH_ROWS, err)
               : SLUICE_OK;
}

/* ---- keys ---- */

static sluice_status read_key(st_links *links, st_table_reader *reader, st_fragment *fragment, uint64_t place,
                              uint32_t end, st_endpoint_key *ret_key, sluice_error *err)
{
    PF_TRY(st_endpoint_key_at(reader, fragment, place, end, ret_key, err));
    if (links->owner.unpacked)
        *links->owner.unpacked += ret_key->unpacked;
    return SLUICE_OK;
}

sluice_status st_links_key(st_links *links, st_fragment *fragment, const st_nearby_edge *edge, uint32_t end,
                           st_endpoint_key *ret_key, sluice_error *err)
{
    if (links->exact[end] && (end == edge->end || edge->has_far) &&
        st_endpoint_key_of_hash(links->ends[end], end == edge->end ? edge->near : edge->far, ret_key))
        return SLUICE_OK;
    return read_key(links, links->edges, fragment, edge->place, end, ret_key, err);
}

/* ---- the access paths ---- */

static sluice_status gather_from_topology(st_links *links, uint32_t end, uint64_t hash, uint64_t most,
                                          sluice_error *err)
{
    links->listed.count = 0;
    PF_TRY(st_topology_list_hashes(&links->topology, end, hash, most - links->found.count, &links->listed, err));
    for (size_t i = 0; i < links->listed.count; i++) {
        const st_link link = links->listed.items[i];
        PF_TRY(PF_ARRAY_PUSH(&links->found, err, (st_nearby_edge){link.edge, hash, link.far, end, true}));
    }
    return SLUICE_OK;
}

/* Sets links->found to the edges that the chosen path has for the frontier. If they are too many to hold, it has none and
 * the path becomes the runs. */
static sluice_status gather(st_links *links, const st_frontier *frontier, uint64_t most, sluice_error *err)
{
    for (bool intact = false; !intact;) { /* again without adjacency that is damaged */
        intact = true;
        links->found.count = 0;
        for (uint32_t end = 0; end < 2; end++) {
            const st_reached *nodes = frontier->nodes[end];
            const uint64_t count = frontier->counts[end];
            if (links->gathered == ST_BY_ADJACENCY && count > 0)
                PF_TRY(st_nearby_gather(links->edges, end, nodes, count, &links->found, &intact, err));
            for (uint64_t i = 0; links->gathered == ST_BY_TOPOLOGY && i < count && links->found.count < most; i++)
                PF_TRY(gather_from_topology(links, end, nodes[i].hash, most, err));
        }
    }
    if (links->found.count >= most) {
        links->gathered = ST_BY_RUNS;
        links->found.count = 0;
    }
    return SLUICE_OK;
}

static bool was_gathered(const st_links *links, uint32_t fragment)
{
    return links->gathered == ST_BY_TOPOLOGY ||
           (links->gathered == ST_BY_ADJACENCY && st_nearby_covers(links->edges, fragment));
}

static int by_place(const void *a, const void *b)
{
    const st_nearby_edge *left = a, *right = b;
    if (left->place != right->place)
        return left->place < right->place ? -1 : 1;
    return (int)left->end - (int)right->end;
}

/* ---- one node ---- */

typedef struct near_node {
    uint64_t place;
    bool is_sole; /* no other node has its hash */
    st_endpoint_key key;
    st_column composite;
} near_node;

typedef struct probe {
    st_links *links;
    uint32_t end;
    const st_column *near; /* NULL: not read from `node` yet */
    uint64_t row, hash, limit;
    near_node *node; /* NULL: only the key is known, and no node may have it */
} probe;

static probe probe_of(st_links *links, uint32_t end, const st_column *near, uint64_t row, uint64_t limit)
{
    return (probe){links, end, near, row, st_key_hash_row(&near, 1, row), limit, NULL};
}

static sluice_status read_near_key(probe *at, sluice_error *err)
{
    st_table_reader *nodes = NULL;
    st_endpoint_key *key = &at->node->key;
    PF_TRY(st_table_reader_get(at->links->topology.snapshot, at->links->ends[at->end]->table, &nodes, err));
    PF_TRY(read_key(at->links, nodes, NULL, at->node->place, 0, key, err));
    at->node->composite =
        (st_column){.type = ST_STRUCT, .length = key->row + 1, .children = key->members, .child_count = key->count};
    at->near = key->count > 1 ? &at->node->composite : key->members;
    at->row = key->row;
    return SLUICE_OK;
}

static sluice_status add_match(void *context, uint32_t fragment, uint64_t position, bool *stop, sluice_error *err)
{
    const probe *at = context;
    st_nearby_edges *found = &at->links->found;
    *stop = found->count >= at->limit;
    PF_TRY(step(at->links, found->count, err));
    return PF_ARRAY_PUSH(found, err, (st_nearby_edge){(uint64_t)fragment << 32 | position, at->hash, .end = at->end});
}

static sluice_status match_in_runs(probe *at, sluice_error *err)
{
    st_table_reader *reader = at->links->edges;
    const st_run_use use = at->end == 0 ? ST_RUN_FROM : ST_RUN_TO;
    st_candidates candidates;
    bool stop = false;
    if (at->links->gathered == ST_BY_TOPOLOGY ||
        (at->links->gathered == ST_BY_ADJACENCY && st_nearby_covers_all(reader)))
        return SLUICE_OK;
    if (!at->near)
        PF_TRY(read_near_key(at, err));
    PF_TRY(st_candidates_open(reader, use, 0, at->hash, &candidates, err));
    for (uint32_t i = 0; !stop && st_candidates_next(&candidates, &i);)
        if (!was_gathered(at->links, i) && reader->list.dead_count[i] < reader->list.fragments[i].fragment.rows)
            PF_TRY(st_table_match_in(reader, i, use, 0, &at->near, 1, at->row, add_match, at, &stop, err));
    return SLUICE_OK;
}

/* ST_NO_PLACE if the hash does not identify a node. */
static sluice_status find_sole_node(st_links *links, uint32_t end, uint64_t hash, uint64_t *ret_node, sluice_error *err)
{
    st_table_reader *nodes = NULL;
    PF_TRY(st_table_reader_get(links->topology.snapshot, links->ends[end]->table, &nodes, err));
    return st_table_find_sole_hash(nodes, hash, ret_node, err);
}

static sluice_status drop_other_keys(const probe *at, sluice_error *err)
{
    st_nearby_edges *found = &at->links->found;
    size_t kept = 0;
    if (found->count > 0 && at->node && !at->node->is_sole) {
        uint64_t sole = ST_NO_PLACE;
        PF_TRY(find_sole_node(at->links, at->end, at->hash, &sole, err));
        at->node->is_sole = sole == at->node->place;
    }
    if (at->node && at->node->is_sole)
        return SLUICE_OK;
    PF_ASSERT(at->near);
    for (size_t i = 0; i < found->count; i++) {
        st_endpoint_key key;
        const st_column *endpoint = key.members;
        PF_TRY(st_links_key(at->links, NULL, &found->items[i], at->end, &key, err));
        if (st_key_equal(&endpoint, key.row, &at->near, at->row, 1))
            found->items[kept++] = found->items[i];
        PF_TRY(step(at->links, i, err));
    }
    found->count = kept;
    return SLUICE_OK;
}

/* Sets links->found. Only the runs can stop after the limit. */
static sluice_status match(probe at, sluice_error *err)
{
    PF_ASSERT(at.end < 2);
    st_links *links = at.links;
    const st_reached node = {.hash = at.hash};
    const bool by_runs = at.limit < UINT64_MAX || (links->owner.writes && links->complete_lookups++ < WRITE_LOOKUPS);
    links->gathered = is_ready(links) ? ST_BY_TOPOLOGY : by_runs ? ST_BY_RUNS : ST_BY_ADJACENCY;
    PF_TRY(gather(links, &(st_frontier){{&node, &node}, {at.end == 0, at.end == 1}}, ST_NEARBY_EDGES_MAX, err));
    if (!links->exact[at.end])
        PF_TRY(drop_other_keys(&at, err));
    PF_TRY(match_in_runs(&at, err));
    return st_links_charge(links, links->found.count, err);
}

/* ---- by key ---- */

/* Appends the far keys that adjacency stores to links->words, and sets links->found to the node's other edges. */
static sluice_status match_words(probe at, sluice_error *err)
{
    st_links *links = at.links;
    for (bool intact = false; !intact;) {
        intact = true;
        links->words.count = links->found.count = 0;
        PF_TRY(st_nearby_far_words(links->edges, at.end, at.hash, &links->words, &links->found, &intact, err));
    }
    links->gathered = ST_BY_ADJACENCY;
    return st_nearby_covered(links->edges) > 0 ? match_in_runs(&at, err) : match(at, err);
}

/* Adjacency with far endpoints stores a node's far keys side by side, so here it is faster than the topology. */
sluice_status st_links_words(st_links *links, uint32_t end, const st_column *near, const uint64_t **ret_words,
                             uint64_t *ret_count, sluice_error *err)
{
    const probe at = probe_of(links, end, near, 0, UINT64_MAX);
    PF_ASSERT(links->exact[0] && links->exact[1]);
    links->words.count = 0;
    PF_TRY(st_nearby_follow(links->edges, err));
    PF_TRY(st_nearby_has_far(links->edges) ? match_words(at, err) : match(at, err));
    for (size_t i = 0; i < links->found.count; i++) {
        st_endpoint_key far;
        PF_TRY(st_links_key(links, NULL, &links->found.items[i], !end, &far, err));
        PF_TRY(PF_ARRAY_PUSH(&links->words, err, st_unmix(st_endpoint_hash(&far))));
    }
    *ret_words = links->words.items;
    *ret_count = links->words.count;
    return SLUICE_OK;
}

sluice_status st_links_each(st_links *links, uint32_t end, const st_column *near, st_link_fn *each, void *context,
                            sluice_error *err)
{
    PF_TRY(match(probe_of(links, end, near, 0, UINT64_MAX), err));
    for (size_t i = 0; i < links->found.count; i++) {
        st_endpoint_key far;
        PF_TRY(st_links_key(links, NULL, &links->found.items[i], !end, &far, err));
        PF_TRY(each(context, far.list[0], far.count, far.row, err));
    }
    return SLUICE_OK;
}

/* ---- by place ---- */

typedef struct link_list {
    uint64_t count;
    const st_link *items; /* NULL: there are at least `count` */
} link_list;

typedef struct cached_list { /* a hash trie, which needs no resizing in an arena */
    struct cached_list *children[4];
    uint64_t key;
    link_list list;
    st_link items[];
} cached_list;

/* An endpoint exists as long as its edge does, so a read set needs no probe for this lookup. */
static sluice_status find_node(st_links *links, uint32_t end, const st_endpoint_key *key, uint64_t *ret_node,
                               sluice_error *err)
{
    if (is_ready(links)) {
        *ret_node = st_topology_endpoint(&links->topology, end, st_endpoint_hash(key));
    } else {
        st_table_reader *nodes = NULL;
        uint64_t position = 0;
        uint32_t fragment = 0;
        bool found = false;
        PF_TRY(st_table_reader_get(links->topology.snapshot, links->ends[end]->table, &nodes, err));
        const unsigned probed = nodes->probed;
        PF_TRY(st_table_find_key(nodes, key->list, key->count, key->row, &found, &fragment, &position, err));
        nodes->probed = probed;
        *ret_node = found ? (uint64_t)fragment << 32 | position : ST_NO_PLACE;
    }
    return *ret_node != ST_NO_PLACE ? SLUICE_OK
                                    : pf_fail(err, SLUICE_CORRUPT, "an edge of table %llu has no endpoint",
                                              (unsigned long long)links->edges->table);
}

sluice_status st_links_endpoint(st_links *links, uint64_t edge, uint32_t end, uint64_t *ret_node, sluice_error *err)
{
    st_endpoint_key key;
    PF_TRY(st_links_charge(links, 1, err));
    PF_TRY(read_key(links, links->edges, NULL, edge, end, &key, err));
    return find_node(links, end, &key, ret_node, err);
}

static sole_node *slot_of(const st_links *links, uint64_t node)
{
    return &links->soles[st_mix(node) % SOLE_SLOTS];
}

static sluice_status match_node(st_links *links, uint32_t end, uint64_t place, uint64_t limit, sluice_error *err)
{
    const sole_node *sole = links->soles ? slot_of(links, place) : NULL;
    near_node node; /* large, so not zeroed */
    probe at = {.links = links, .end = end, .limit = limit, .node = &node};
    node.place = place;
    node.is_sole = sole && sole->is_set && sole->node == place;
    if (node.is_sole) {
        at.hash = sole->hash;
    } else {
        PF_TRY(read_near_key(&at, err));
        at.hash = st_key_hash_row(&at.near, 1, at.row);
    }
    return match(at, err);
}

static sluice_status remember_sole_node(st_links *links, uint64_t node, uint64_t hash, sluice_error *err)
{
    if (links->ends[0] != links->ends[1]) /* the next hop then has another cursor, or goes back */
        return SLUICE_OK;
    if (!links->soles)
        PF_TRY(PF_NEW(links->soles, SOLE_SLOTS, err));
    *slot_of(links, node) = (sole_node){true, node, hash};
    return SLUICE_OK;
}

static sluice_status find_far_node(st_links *links, const st_nearby_edge *edge, uint64_t *ret_node, sluice_error *err)
{
    const uint32_t end = !edge->end;
    st_endpoint_key far;
    *ret_node = ST_NO_PLACE;
    if (edge->has_far && !links->exact[end])
        PF_TRY(find_sole_node(links, end, edge->far, ret_node, err));
    if (*ret_node != ST_NO_PLACE)
        return remember_sole_node(links, *ret_node, edge->far, err);
    PF_TRY(st_links_key(links, NULL, edge, end, &far, err));
    return find_node(links, end, &far, ret_node, err);
}

/* From links->found into links->listed. */
static sluice_status find_far_nodes(st_links *links, sluice_error *err)
{
    PF_ARRAY_SORT(&links->found, by_place);
    PF_TRY(PF_ARRAY_RESERVE(&links->listed, links->found.count + 1, err));
    for (size_t i = 0; i < links->found.count; i++) {
        st_link *link = &links->listed.items[links->listed.count++];
        link->edge = links->found.items[i].place;
        PF_TRY(find_far_node(links, &links->found.items[i], &link->far, err));
        PF_TRY(step(links, i, err));
    }
    return SLUICE_OK;
}

/* Either the topology is ready afterwards, or the list is set. It has no items only if there are more than the limit. */
static __attribute__((noinline)) sluice_status look_up(st_links *links, uint32_t end, uint64_t node, uint64_t limit,
                                                       link_list *ret_list, sluice_error *err)
{
    const uint64_t key = 2 * node + end;
    cached_list **slot = &links->cached;
    PF_ASSERT(links->owner.cache);
    for (uint64_t path = st_mix(key); *slot && (*slot)->key != key; path <<= 2)
        slot = &(*slot)->children[path >> 62];
    *ret_list = *slot ? (*slot)->list : (link_list){0};
    PF_TRY(st_links_charge(links, 1, err));
    if (is_ready(links) || ret_list->items || ret_list->count > limit)
        return SLUICE_OK;
    PF_TRY(match_node(links, end, node, limit, err));
    if (is_ready(links))
        return SLUICE_OK;
    const size_t count = links->found.count;
    links->listed.count = 0;
    if (count <= limit)
        PF_TRY(find_far_nodes(links, err));
    *ret_list = (link_list){count, count <= limit ? links->listed.items : NULL};
    const size_t bytes = links->listed.count * sizeof(st_link);
    cached_list *entry = pf_budget_has_room(links->owner.cache->budget, bytes)
                             ? pf_arena_alloc(links->owner.cache, 1, sizeof *entry + bytes)
                             : NULL;
    if (entry) {
        *entry = *slot ? **slot : (cached_list){.key = key};
        entry->list = (link_list){count, ret_list->items ? memcpy(entry->items, ret_list->items, bytes) : NULL};
        *slot = entry;
    }
    return SLUICE_OK;
}

/* A list that is not from the cache is returned to its end, since the next call might look it up again. */
static sluice_status list_by_key(st_links *links, const st_link_range *range, st_link_array *listed, sluice_error *err)
{
    link_list list;
    PF_TRY(look_up(links, range->end, range->node, UINT64_MAX, &list, err));
    if (is_ready(links))
        return st_topology_list(&links->topology, range, listed, err);
    const uint64_t limit = list.items == links->listed.items ? UINT64_MAX : range->limit, before = listed->count;
    size_t at =
        range->first ? pf_items_lower_bound(list.items, list.count, sizeof(st_link), &range->first, pf_compare_u64) : 0;
    for (; at < list.count && listed->count - before < limit; at++)
        if (range->far == ST_NO_PLACE || list.items[at].far == range->far)
            PF_TRY(PF_ARRAY_PUSH(listed, err, list.items[at]));
    return SLUICE_OK;
}

sluice_status st_links_list(st_links *links, const st_link_range *range, st_link_array *listed, sluice_error *err)
{
    return is_ready(links) ? st_topology_list(&links->topology, range, listed, err)
                           : list_by_key(links, range, listed, err);
}

sluice_status st_links_list_edges(st_links *links, uint32_t end, uint64_t node, st_link_array *listed,
                                  sluice_error *err)
{
    return is_ready(links) ? st_topology_list_edges(&links->topology, end, node, listed, err)
                           : list_by_key(links, &(st_link_range){end, node, ST_NO_PLACE, 0, UINT64_MAX}, listed, err);
}

sluice_status st_links_degree(st_links *links, uint32_t end, uint64_t node, uint64_t limit, uint64_t *ret_count,
                              sluice_error *err)
{
    link_list list = {0};
    if (!is_ready(links))
        PF_TRY(look_up(links, end, node, limit, &list, err));
    *ret_count = is_ready(links) ? st_topology_degree(&links->topology, end, node, limit) : list.count;
    return SLUICE_OK;
}

/* ---- for many nodes ---- */

/* Looking a node up takes as long as scanning about 256 edges; a small table is not worth the distinction. */
static bool scan_is_faster(const st_frontier *frontier, uint64_t rows)
{
    const uint64_t nodes = frontier->counts[0] + frontier->counts[1];
    return nodes > rows / 16 || nodes > 1024 + rows / 256;
}

/* Sorting more edges than these takes longer than a scan. */
static uint64_t most_edges(uint64_t rows)
{
    return rows / 16 < ST_NEARBY_EDGES_MAX ? 4096 + rows / 16 : ST_NEARBY_EDGES_MAX;
}

sluice_status st_links_seek(st_links *links, const st_frontier *frontier, sluice_error *err)
{
    const bool ready = is_ready(links);
    if (!ready)
        PF_TRY(st_nearby_follow(links->edges, err));
    const uint64_t rows = ready ? links->topology.live_edges : st_nearby_covered(links->edges);
    links->gathered = scan_is_faster(frontier, rows) ? ST_BY_RUNS : ready ? ST_BY_TOPOLOGY : ST_BY_ADJACENCY;
    links->next = 0;
    const bool may_scan = ready || !st_nearby_has_far(links->edges);
    PF_TRY(gather(links, frontier, may_scan ? most_edges(rows) : ST_NEARBY_EDGES_MAX, err));
    PF_ARRAY_SORT(&links->found, by_place);
    return SLUICE_OK;
}

/* Appends to links->in_run. False if the run is missing or damaged, or the edges are too many. */
static bool gather_from_run(st_links *links, const st_frontier *frontier, uint32_t fragment, uint32_t end)
{
    const uint64_t rows = links->edges->list.fragments[fragment].fragment.rows;
    st_run *run = NULL;
    if (frontier->counts[end] > 0 &&
        (st_table_reader_run(links->edges, fragment, end == 0 ? ST_RUN_FROM : ST_RUN_TO, 0, &run, NULL) != SLUICE_OK ||
         !run))
        return false;
    for (uint64_t i = 0; i < frontier->counts[end]; i++) {
        const uint64_t hash = frontier->nodes[end][i].hash;
        const st_run_entry *entry = NULL;
        st_run_cursor cursor;
        sluice_status status = st_run_seek(run, hash, hash, &cursor, NULL);
        while (status == SLUICE_OK && (status = st_run_next(&cursor, &entry, NULL)) == SLUICE_OK && entry) {
            if (entry->position >= rows || links->in_run.count >= most_edges(rows))
                return false;
            if (!st_table_reader_row_is_dead(links->edges, fragment, entry->position))
                status = PF_ARRAY_PUSH(&links->in_run, NULL,
                                       (st_nearby_edge){(uint64_t)fragment << 32 | entry->position, hash, .end = end});
        }
        if (status != SLUICE_OK)
            return false;
    }
    return true;
}

sluice_status st_links_next(st_links *links, const st_frontier *frontier, uint32_t fragment,
                            const st_nearby_edge **ret_edges, size_t *ret_count, bool *ret_scans, sluice_error *err)
{
    const size_t first = links->next;
    while (links->next < links->found.count && links->found.items[links->next].place >> 32 == fragment)
        links->next++;
    *ret_count = links->next - first;
    *ret_edges = *ret_count > 0 ? &links->found.items[first] : NULL;
    *ret_scans = false;
    if (*ret_count > 0 && !(*ret_edges)->has_far)
        return st_links_charge(links, frontier->counts[0] + frontier->counts[1] + OPEN_LOOKUPS, err);
    if (was_gathered(links, fragment))
        return SLUICE_OK;
    links->in_run.count = 0;
    *ret_scans = scan_is_faster(frontier, links->edges->list.fragments[fragment].fragment.rows) ||
                 !gather_from_run(links, frontier, fragment, 0) || !gather_from_run(links, frontier, fragment, 1);
    if (*ret_scans)
        return st_links_charge(links, 1, err);
    PF_ARRAY_SORT(&links->in_run, by_place);
    *ret_edges = links->in_run.items;
    *ret_count = links->in_run.count;
    return st_links_charge(links, frontier->counts[0] + frontier->counts[1] + (*ret_count > 0 ? OPEN_LOOKUPS : 0), err);
}
