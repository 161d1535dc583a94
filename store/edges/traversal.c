/*
 * Each level goes through the fragments of the edge tables in order. It follows the edges that the cursor (links.h) finds
 * at the frontier, by position, or scans the fragment where the cursor advises that.
 *
 * A path is searched from both ends, always extending the smaller frontier by a whole level. The first node that both
 * searches reach is then in the other's frontier, so the path through it is a shortest one.
 */
#include "store/edges/traversal.h"
#include "platform/check.h"
#include "store/edges/links.h"
#include "store/edges/node_set.h"
#include <stdlib.h>
#include <string.h>

#define BLOCK 256u /* rows whose cache misses overlap; a multiple of 8 */

typedef struct reached {
    st_node_set set;
    uint32_t first, end; /* the frontier's numbers */
    uint64_t *bits;      /* of the frontier's hashes, made for scans: clear proves absence */
    uint64_t mask;
    PF_ARRAY(uint64_t) places; /* by number: of the edge that reached it, if that has a shared type */
} reached;

typedef struct search {
    st_snapshot *snapshot;
    const st_schema *schema;
    const st_traversal *how;
    st_direction direction;
    reached **types;        /* per type of the schema, once it was needed */
    st_links **links;       /* likewise; both searches of a path share them */
    uint32_t depth;         /* of what this level finds */
    uint64_t found;         /* by this level */
    struct search *other;   /* from the other end of a path */
    const st_type_def *met; /* the type of the first node that both reached, */
    uint32_t met_number;    /* and its number here */
} search;

static sluice_status reached_of(search *search_, const st_type_def *type, reached **ret_reached, sluice_error *err)
{
    reached **slot = &search_->types[type - search_->schema->types];
    *ret_reached = *slot = *slot ? *slot : calloc(1, sizeof **slot);
    return *slot ? SLUICE_OK : pf_fail_memory(err);
}

static st_node_key key_at(const search *search_, const st_type_def *type, uint32_t number)
{
    const st_key_values *keys = &search_->types[type - search_->schema->types]->set.keys;
    return (st_node_key){type, keys->columns, keys->count, number};
}

/* The hop by which a node was reached. The rows of its keys are node numbers. */
static st_hop hop_to(const search *search_, const st_type_def *type, uint32_t number)
{
    const st_type_def *types = search_->schema->types;
    st_reached node = search_->types[type - types]->set.nodes[number];
    st_hop hop = {.node = key_at(search_, type, number), .backward = node.backward, .depth = search_->depth};
    if (node.previous != ST_NO_NODE) {
        hop.edge = &types[node.edge];
        hop.place = hop.edge->shared ? search_->types[type - types]->places.items[number] : 0;
        hop.previous = key_at(search_, &types[node.backward ? hop.edge->to : hop.edge->from], node.previous);
    }
    return hop;
}

static sluice_status reach(search *search_, reached *into, const st_node_key *key, st_reached node, sluice_error *err)
{
    search *other = search_->other;
    uint32_t number = into->set.count;
    PF_TRY(st_node_set_add(&into->set, key, node, err));
    search_->found++;
    if (!other) {
        st_hop hop = hop_to(search_, key->type, number);
        return hop.edge ? search_->how->each(search_->how->context, &hop, err) : SLUICE_OK;
    }
    const reached *theirs = other->types ? other->types[key->type - search_->schema->types] : NULL;
    if (theirs && (other->met_number = st_node_set_find(&theirs->set, key, node.hash)) != ST_NO_NODE) {
        search_->met = other->met = key->type;
        search_->met_number = number;
    }
    return SLUICE_OK;
}

static sluice_status check_in(const search *search_, sluice_error *err)
{
    return search_->how->poll ? search_->how->poll(search_->how->context, err) : SLUICE_OK;
}

/* ---- one edge table, one level ---- */

typedef struct edge_table {
    const st_type_def *edge, *ends[2]; /* from, to */
    reached *at[2];
    bool leaves[2]; /* edges are followed from this end, and the frontier has nodes there */
    st_links *links;
} edge_table;

typedef struct endpoint {
    const st_column *column;
    uint64_t row, hash;
} endpoint;

static st_node_key key_of(const st_type_def *type, const endpoint *end, const st_column **members)
{
    members[0] = end->column;
    for (uint32_t i = 0; i < end->column->child_count; i++)
        members[i] = &end->column->children[i];
    return (st_node_key){type, members, end->column->child_count ? end->column->child_count : 1, end->row};
}

/* For an edge of a shared type that would reach a new node. */
static sluice_status accept_shared(const search *search_, const edge_table *table, uint64_t place, reached *to,
                                   bool *ret_accepts, sluice_error *err)
{
    const st_traversal *how = search_->how;
    *ret_accepts = !st_table_reader_row_is_dead(table->links->edges, (uint32_t)(place >> 32), (uint32_t)place);
    if (*ret_accepts && how->accepts)
        PF_TRY(how->accepts(how->accepts_context, table->edge, place, ret_accepts, err));
    while (*ret_accepts && to->places.count <= to->set.count)
        PF_TRY(PF_ARRAY_PUSH(&to->places, err, place));
    return SLUICE_OK;
}

/* Follows an edge that may start in the frontier. Most lead to known nodes, so that is asked first. Only a shared type
 * needs `place`. */
static sluice_status follow(search *search_, const edge_table *table, bool backward, endpoint near, endpoint far,
                            uint64_t place, sluice_error *err)
{
    const st_column *members[2][ST_KEY_MEMBERS_MAX];
    reached *from = table->at[backward], *to = table->at[!backward];
    st_node_key there = key_of(table->ends[!backward], &far, members[0]);
    if (search_->met || st_node_set_find(&to->set, &there, far.hash) != ST_NO_NODE)
        return SLUICE_OK;
    st_node_key here = key_of(table->ends[backward], &near, members[1]);
    uint32_t previous = st_node_set_find(&from->set, &here, near.hash);
    bool follows = previous >= from->first && previous < from->end;
    if (follows && table->edge->shared)
        PF_TRY(accept_shared(search_, table, place, to, &follows, err));
    if (!follows)
        return SLUICE_OK;
    return reach(
        search_, to, &there,
        (st_reached){far.hash, previous, (uint32_t)(table->edge - search_->schema->types) & 0x7FFFFFFFu, backward},
        err);
}

static sluice_status make_bits(reached *at, sluice_error *err)
{
    if (at->bits)
        return SLUICE_OK;
    for (at->mask = 0xFFFF; at->mask < (at->end - at->first) * UINT64_C(16);)
        at->mask = at->mask * 2 + 1;
    if (!(at->bits = calloc(at->mask / 64 + 1, sizeof *at->bits)))
        return pf_fail_memory(err);
    for (uint32_t i = at->first; i < at->end; i++)
        at->bits[(at->set.nodes[i].hash & at->mask) / 64] |= UINT64_C(1) << at->set.nodes[i].hash % 64;
    return SLUICE_OK;
}

static void hash_block(const st_column *end, uint64_t first, uint32_t rows, uint64_t *ret_hashes)
{
    st_column slices[ST_KEY_MEMBERS_MAX];
    const st_column *members[ST_KEY_MEMBERS_MAX];
    uint32_t count = key_of(NULL, &(endpoint){.column = end}, members).count;
    for (uint32_t i = 0; i < count; i++) {
        slices[i] = st_column_slice(members[i], first, rows);
        members[i] = &slices[i];
    }
    st_key_hash_rows(members, count, rows, ret_hashes);
}

static sluice_status scan_block(search *search_, const edge_table *table, const st_column *ends, uint64_t place,
                                uint64_t first, uint32_t rows, sluice_error *err)
{
    uint64_t all[2][BLOCK] = {0}, chosen[2][2 * BLOCK]; /* hashes of both ends: by row, and by candidate */
    uint32_t candidates[2 * BLOCK] = {0}, count = 0;    /* 2 * row + the end that may be in the frontier */
    int low = !table->leaves[0], high = table->leaves[1];
    uint8_t passes[2][BLOCK] = {0};
    for (int side = low; side <= high; side++) {
        const uint64_t *bits = table->at[side]->bits, mask = table->at[side]->mask;
        hash_block(&ends[side], first, rows, all[side]);
        for (uint32_t i = 0; i < rows; i++) /* by itself, so that no cache miss waits for another */
            passes[side][i] = bits[(all[side][i] & mask) / 64] >> all[side][i] % 64 & 1;
    }
    for (uint32_t i = low; i < 2 * rows; i += 1 + (low == high)) {
        candidates[count] = i;
        count += passes[i % 2][i / 2];
    }
    for (int side = 0; side < 2; side++) {
        const st_column *end = &ends[side];
        bool whole = table->leaves[side] || count > rows / 4;
        if (whole && !table->leaves[side])
            hash_block(end, first, rows, all[side]);
        for (uint32_t i = 0; i < count; i++)
            chosen[side][i] =
                whole ? all[side][candidates[i] / 2] : st_key_hash_row(&end, 1, first + candidates[i] / 2);
        if (count > 0 && table->leaves[!side])
            st_node_set_prefetch(&table->at[side]->set, chosen[side], count);
    }
    if (low == high) { /* most edges lead to known nodes: only the others need their near end in the cache */
        uint32_t kept = 0;
        for (uint32_t i = 0; i < count; i++) {
            const st_column *members[ST_KEY_MEMBERS_MAX];
            endpoint far = {&ends[!low], first + candidates[i] / 2, chosen[!low][i]};
            st_node_key key = key_of(table->ends[!low], &far, members);
            candidates[kept] = candidates[i];
            chosen[0][kept] = chosen[0][i];
            chosen[1][kept] = chosen[1][i];
            kept += st_node_set_find(&table->at[!low]->set, &key, far.hash) == ST_NO_NODE;
        }
        count = kept;
        st_node_set_prefetch(&table->at[low]->set, chosen[low], count);
    }
    for (uint32_t i = 0; i < count; i++) {
        uint64_t row = first + candidates[i] / 2;
        bool near = candidates[i] % 2;
        PF_TRY(follow(search_, table, near, (endpoint){&ends[near], row, chosen[near][i]},
                      (endpoint){&ends[!near], row, chosen[!near][i]}, place + row, err));
    }
    return SLUICE_OK;
}

/* `place`: of the first row. */
static sluice_status scan_batch(search *search_, const edge_table *table, const st_column *ends, uint64_t place,
                                uint64_t rows, sluice_error *err)
{
    PF_TRY(check_in(search_, err));
    for (int side = 0; side < 2; side++)
        if (table->leaves[side])
            PF_TRY(make_bits(table->at[side], err));
    for (uint64_t row = 0; row < rows; row += BLOCK)
        PF_TRY(scan_block(search_, table, ends, place, row, rows - row < BLOCK ? (uint32_t)(rows - row) : BLOCK, err));
    return SLUICE_OK;
}

/* With the dead rows, so that places are known. */
static sluice_status scan_shared(search *search_, const edge_table *table, st_fragment *fragment, uint64_t place,
                                 sluice_error *err)
{
    for (uint32_t i = 0; i < st_fragment_batches(fragment) && !search_->met;
         place += st_fragment_batch_rows(fragment, i++)) {
        st_column ends[2];
        for (uint32_t end = 0; end < 2; end++)
            PF_TRY(st_table_reader_column(table->links->edges, fragment, i, end, &ends[end], err));
        PF_TRY(scan_batch(search_, table, ends, place, st_fragment_batch_rows(fragment, i), err));
        st_fragment_drop_unpacked(fragment);
    }
    return SLUICE_OK;
}

static sluice_status scan_fragment(search *search_, const edge_table *table, uint32_t fragment, sluice_error *err)
{
    static const uint32_t ends[2] = {0, 1};
    st_scan *scan = NULL;
    const st_batch *batch = NULL;
    sluice_status status;
    PF_TRY(st_scan_open_kept(search_->snapshot, table->edge, ends, 2, false, &scan, err));
    st_scan_only_fragment(scan, fragment);
    while ((status = st_scan_next(scan, &batch, err)) == SLUICE_OK && batch && !search_->met)
        PF_GOTO(status, done, scan_batch(search_, table, batch->columns, 0, batch->rows, err));
done:
    st_scan_close(scan);
    return status;
}

static sluice_status follow_edge(search *search_, const edge_table *table, st_fragment *fragment,
                                 const st_nearby_edge *edge, sluice_error *err)
{
    st_endpoint_key near, far;
    PF_TRY(st_links_key(table->links, fragment, edge, edge->end, &near, err));
    PF_TRY(st_links_key(table->links, fragment, edge, !edge->end, &far, err));
    return follow(search_, table, edge->end, (endpoint){near.members, near.row, edge->near},
                  (endpoint){far.members, far.row, edge->has_far ? edge->far : st_endpoint_hash(&far)}, edge->place,
                  err);
}

/* The nodes move when their set grows. */
static st_frontier frontier_of(const edge_table *table)
{
    st_frontier frontier = {0};
    for (int side = 0; side < 2; side++)
        if (table->leaves[side]) {
            frontier.nodes[side] = table->at[side]->set.nodes + table->at[side]->first;
            frontier.counts[side] = table->at[side]->end - table->at[side]->first;
        }
    return frontier;
}

static sluice_status follow_fragment(search *search_, const edge_table *table, uint32_t number, sluice_error *err)
{
    const st_table_reader *reader = table->links->edges;
    const st_frontier frontier = frontier_of(table);
    const st_nearby_edge *edges = NULL;
    st_fragment *own = NULL; /* for endpoints, so that nothing decompressed stays */
    size_t count = 0;
    bool scans = false;
    sluice_status status = SLUICE_OK;
    PF_TRY(st_links_next(table->links, &frontier, number, &edges, &count, &scans, err));
    if (scans && !table->edge->shared)
        return scan_fragment(search_, table, number, err);
    if (scans || (count > 0 && !edges->has_far))
        PF_TRY(st_fragment_open(st_graph_volume(reader->graph), reader->table, &reader->list.fragments[number].fragment,
                                &own, err));
    if (scans)
        status = scan_shared(search_, table, own, (uint64_t)number << 32, err);
    for (size_t i = 0; !scans && i < count && status == SLUICE_OK; i++)
        status = follow_edge(search_, table, own, &edges[i], err);
    st_fragment_close(own);
    return status;
}

static sluice_status follow_edges(search *search_, const st_type_def *edge, sluice_error *err)
{
    edge_table table = {.edge = edge, .ends = {&search_->schema->types[edge->from], &search_->schema->types[edge->to]}};
    st_links **links = &search_->links[edge - search_->schema->types];
    for (int side = 0; side < 2; side++) {
        PF_TRY(reached_of(search_, table.ends[side], &table.at[side], err));
        table.leaves[side] =
            search_->direction != (side ? ST_OUT : ST_IN) && table.at[side]->end > table.at[side]->first;
    }
    if (!table.leaves[0] && !table.leaves[1])
        return SLUICE_OK;
    if (!*links)
        PF_TRY(st_links_open(search_->snapshot, edge, NULL, links, err));
    table.links = *links;
    const st_frontier frontier = frontier_of(&table);
    PF_TRY(st_links_seek(table.links, &frontier, err));
    for (uint32_t i = 0; i < table.links->edges->list.count && !search_->met; i++)
        PF_TRY(follow_fragment(search_, &table, i, err));
    return SLUICE_OK;
}

/* ---- searches ---- */

/* What the last level found becomes the frontier. */
static sluice_status next_level(search *search_, sluice_error *err)
{
    const st_schema *schema = search_->schema;
    search_->depth++;
    search_->found = 0;
    for (uint32_t i = 0; i < schema->type_count; i++) {
        reached *at = search_->types[i];
        if (!at)
            continue;
        at->first = at->end;
        at->end = at->set.count;
        free(at->bits);
        at->bits = NULL;
    }
    for (uint32_t i = 0; i < schema->type_count && !search_->met; i++)
        if (schema->types[i].edge && (!search_->how->follows || search_->how->follows[i]))
            PF_TRY(follow_edges(search_, &schema->types[i], err));
    return check_in(search_, err);
}

static sluice_status begin(search *search_, const st_node_key *start, sluice_error *err)
{
    reached *into;
    search_->types = calloc(search_->schema->type_count, sizeof(reached *));
    if (!search_->links)
        search_->links = calloc(search_->schema->type_count, sizeof(st_links *));
    if (!search_->types || !search_->links)
        return pf_fail_memory(err);
    PF_TRY(reached_of(search_, start->type, &into, err));
    return reach(search_, into, start,
                 (st_reached){st_key_hash_row(start->members, start->count, start->row), .previous = ST_NO_NODE}, err);
}

static void finish(search *search_)
{
    for (uint32_t i = 0; search_->types && i < search_->schema->type_count; i++) {
        if (!search_->types[i])
            continue;
        st_node_set_free(&search_->types[i]->set);
        free(search_->types[i]->bits);
        free(search_->types[i]->places.items);
        free(search_->types[i]);
    }
    for (uint32_t i = 0; search_->links && i < search_->schema->type_count; i++)
        st_links_close(search_->links[i]);
    free(search_->links);
    free(search_->types);
}

sluice_status st_neighbours(st_snapshot *snapshot, const st_traversal *how, const st_node_key *start, sluice_error *err)
{
    search one = {snapshot, snapshot->view->schema, how, .direction = how->direction};
    sluice_status status = begin(&one, start, err);
    while (status == SLUICE_OK && one.found > 0 && one.depth < how->depth)
        status = next_level(&one, err);
    finish(&one);
    return status;
}

static sluice_status report_path(const search *ahead, const search *back, sluice_error *err)
{
    uint32_t middle = ahead->depth, length = middle + back->depth;
    st_hop *hops = calloc((size_t)length + 1, sizeof *hops);
    sluice_status status = SLUICE_OK;
    if (!hops)
        return pf_fail_memory(err);
    st_node_key at = key_at(ahead, ahead->met, ahead->met_number);
    for (uint32_t i = middle + 1; i-- > 0; at = hops[i].previous)
        hops[i] = hop_to(ahead, at.type, (uint32_t)at.row);
    at = key_at(back, back->met, back->met_number);
    for (uint32_t i = middle + 1; i <= length; at = hops[i++].node) {
        st_hop reversed = hop_to(back, at.type, (uint32_t)at.row);
        hops[i] = (st_hop){reversed.previous, reversed.node, reversed.edge, .backward = !reversed.backward,
                           .place = reversed.place};
    }
    for (uint32_t i = 0; i <= length && status == SLUICE_OK; i++) {
        hops[i].depth = i;
        status = ahead->how->each(ahead->how->context, &hops[i], err);
    }
    free(hops);
    return status;
}

sluice_status st_shortest_path(st_snapshot *snapshot, const st_traversal *how, const st_node_key *start,
                               const st_node_key *goal, sluice_error *err)
{
    static const st_direction reversed[] = {[ST_OUT] = ST_IN, [ST_IN] = ST_OUT, [ST_BOTH] = ST_BOTH};
    search ahead = {snapshot, snapshot->view->schema, how, .direction = how->direction};
    search back = {snapshot, ahead.schema, how, reversed[how->direction], .other = &ahead};
    sluice_status status;
    ahead.other = &back;
    PF_GOTO(status, done, begin(&ahead, start, err));
    back.links = ahead.links;
    PF_GOTO(status, done, begin(&back, goal, err));
    while (!ahead.met && ahead.found > 0 && back.found > 0 && ahead.depth + back.depth < how->depth)
        PF_GOTO(status, done, next_level(ahead.found <= back.found ? &ahead : &back, err));
    if (ahead.met)
        status = report_path(&ahead, &back, err);
done:
    back.links = NULL;
    finish(&ahead);
    finish(&back);
    return status;
}
