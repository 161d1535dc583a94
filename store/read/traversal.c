/*
 * Each level goes through the fragments of the edge tables in order: those that adjacency covers (nearby.h) by the
 * edges that it names, sorted by position, the others by their endpoint runs, or else by a scan. Where a level begins at
 * so many nodes that looking them up costs more than scanning, it scans.
 *
 * A path is searched from both ends, always extending the smaller frontier by a whole level. The first node that both
 * searches reach is then in the other's frontier, so the path through it is a shortest one.
 */
#include "store/read/traversal.h"
#include "platform/check.h"
#include "store/read/nearby.h"
#include "store/read/node_set.h"
#include <stdlib.h>
#include <string.h>

#define BLOCK 256u /* rows whose cache misses overlap; a multiple of 8 */

typedef struct reached {
    st_node_set set;
    uint32_t first, end; /* the frontier's numbers */
    uint64_t *bits;      /* of the frontier's hashes, made for scans: clear proves absence */
    uint64_t mask;
} reached;

typedef struct search {
    st_snapshot *snapshot;
    const st_schema *schema;
    const st_traversal *how;
    st_direction direction;
    reached **types;        /* per type of the schema, once it was needed */
    st_nearby **nearby;     /* likewise */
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
    st_table_reader *reader;
    st_nearby *nearby; /* NULL: everything is scanned */
    st_nearby_edges edges;
    uint64_t starts; /* nodes of the frontier, once for each end at which they are sought */
    uint64_t next;   /* of `edges`: the first that was not followed yet */
} edge_table;

/* Looking a node up takes as long as scanning about 256 edges; a small table is not worth the distinction. */
static bool scan_is_faster(const edge_table *table, uint64_t rows)
{
    return table->starts > rows / 16 || table->starts > 1024 + rows / 256;
}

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

/* Follows an edge that may start in the frontier. Most lead to known nodes, so that is asked first. */
static sluice_status follow(search *search_, const edge_table *table, bool backward, endpoint near, endpoint far,
                            sluice_error *err)
{
    const st_column *members[2][ST_KEY_MEMBERS_MAX];
    reached *from = table->at[backward], *to = table->at[!backward];
    st_node_key there = key_of(table->ends[!backward], &far, members[0]);
    if (search_->met || st_node_set_find(&to->set, &there, far.hash) != ST_NO_NODE)
        return SLUICE_OK;
    st_node_key here = key_of(table->ends[backward], &near, members[1]);
    uint32_t previous = st_node_set_find(&from->set, &here, near.hash);
    if (previous < from->first || previous >= from->end)
        return SLUICE_OK;
    return reach(
        search_, to, &there,
        (st_reached){far.hash, previous, (uint32_t)(table->edge - search_->schema->types) & 0x7FFFFFFFu, backward},
        err);
}

/* `ends`: from and to. */
static sluice_status follow_row(search *search_, const edge_table *table, const st_column *ends, uint64_t row,
                                sluice_error *err)
{
    endpoint both[2] = {{&ends[0], row, 0}, {&ends[1], row, 0}};
    for (int side = 0; side < 2; side++)
        both[side].hash = st_key_hash_row(&both[side].column, 1, row);
    for (int side = 0; side < 2; side++)
        if (table->leaves[side])
            PF_TRY(follow(search_, table, side, both[side], both[!side], err));
    return SLUICE_OK;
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

static sluice_status scan_block(search *search_, const edge_table *table, const st_column *ends, uint64_t first,
                                uint32_t rows, sluice_error *err)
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
                      (endpoint){&ends[!near], row, chosen[!near][i]}, err));
    }
    return SLUICE_OK;
}

static sluice_status scan_fragment(search *search_, const edge_table *table, uint32_t fragment, sluice_error *err)
{
    static const uint32_t ends[2] = {0, 1};
    st_scan *scan = NULL;
    const st_batch *batch = NULL;
    sluice_status status;
    for (int side = 0; side < 2; side++)
        if (table->leaves[side])
            PF_TRY(make_bits(table->at[side], err));
    PF_TRY(st_scan_open_kept(search_->snapshot, table->edge, ends, 2, false, &scan, err));
    st_scan_only_fragment(scan, fragment);
    while ((status = st_scan_next(scan, &batch, err)) == SLUICE_OK && batch && !search_->met) {
        PF_GOTO(status, done, check_in(search_, err));
        for (uint64_t row = 0; row < batch->rows; row += BLOCK)
            PF_GOTO(status, done,
                    scan_block(search_, table, batch->columns, row,
                               batch->rows - row < BLOCK ? (uint32_t)(batch->rows - row) : BLOCK, err));
    }
done:
    st_scan_close(scan);
    return status;
}

/* Sets the bit of each row whose end `to` (or from) hashes as a node of the frontier does. False: the fragment has no
 * run of that end, or a damaged one, which decides nothing. */
static bool mark_by_run(const edge_table *table, uint32_t fragment, bool to, uint64_t *marks)
{
    uint64_t rows = table->reader->list.fragments[fragment].fragment.rows;
    st_run *run = NULL;

    if (st_table_reader_run(table->reader, fragment, to ? ST_RUN_TO : ST_RUN_FROM, 0, &run, NULL) != SLUICE_OK || !run)
        return false;
    for (uint32_t i = table->at[to]->first; i < table->at[to]->end; i++) {
        const st_reached *node = &table->at[to]->set.nodes[i];
        const st_run_entry *entry = NULL;
        st_run_cursor cursor;
        if (st_run_seek(run, node->hash, node->hash, &cursor, NULL) != SLUICE_OK)
            return false;
        do {
            if (st_run_next(&cursor, &entry, NULL) != SLUICE_OK || (entry && entry->position >= rows))
                return false;
            if (entry)
                marks[entry->position / 64] |= UINT64_C(1) << entry->position % 64;
        } while (entry);
    }
    return true;
}

/* The fragment is opened for this alone, so that what is unpacked of it goes again. */
static sluice_status follow_marked(search *search_, const edge_table *table, uint32_t number, const uint64_t *marks,
                                   sluice_error *err)
{
    const st_fragment_info *info = &table->reader->list.fragments[number].fragment;
    st_fragment *fragment = NULL;
    sluice_status status = SLUICE_OK;

    for (uint64_t first = 0; first < info->rows; first += 64) {
        for (uint64_t bits = marks[first / 64]; bits != 0; bits &= bits - 1) {
            uint64_t position = first + (uint64_t)__builtin_ctzll(bits), row = 0;
            uint32_t batch = 0;
            st_column ends[2];
            if (st_table_reader_row_is_dead(table->reader, number, position))
                continue;
            if (!fragment)
                PF_TRY(
                    st_fragment_open(st_graph_volume(table->reader->graph), table->edge->table, info, &fragment, err));
            st_fragment_locate(fragment, position, &batch, &row);
            PF_GOTO(status, done, st_table_reader_column(table->reader, fragment, batch, 0, &ends[0], err));
            PF_GOTO(status, done, st_table_reader_column(table->reader, fragment, batch, 1, &ends[1], err));
            PF_GOTO(status, done, follow_row(search_, table, ends, row, err));
        }
    }
done:
    st_fragment_close(fragment);
    return status;
}

/* The edges of a fragment without adjacency that lead on from the frontier, in the order of a scan. */
static sluice_status follow_uncovered(search *search_, const edge_table *table, uint32_t fragment, sluice_error *err)
{
    uint64_t rows = table->reader->list.fragments[fragment].fragment.rows;

    if (scan_is_faster(table, rows))
        return scan_fragment(search_, table, fragment, err);
    uint64_t *marks = calloc(rows / 64 + 1, sizeof(*marks));
    if (!marks)
        return pf_fail_memory(err);
    bool marked = (!table->leaves[0] || mark_by_run(table, fragment, false, marks)) &&
                  (!table->leaves[1] || mark_by_run(table, fragment, true, marks));
    sluice_status status =
        marked ? follow_marked(search_, table, fragment, marks, err) : scan_fragment(search_, table, fragment, err);
    free(marks);
    return status;
}

/* An end of an edge that adjacency names: the key that its hash stands for, or as it stands in the fragment. */
static sluice_status take_end(const edge_table *table, const st_nearby_edge *edge, bool to, uint64_t hash,
                              uint64_t *word, st_column *ret_column, uint64_t *ret_row, sluice_error *err)
{
    const st_type_def *type = table->ends[to];
    st_fragment *fragment = NULL;
    uint32_t batch = 0;
    *ret_row = 0;
    if (type->key_count == 0 && st_key_of_hash(ST_ROW_ID, hash, word, ret_column))
        return SLUICE_OK;
    if (type->key_count == 1 && st_key_of_hash(type->properties[type->key[0]].type, hash, word, ret_column))
        return SLUICE_OK;
    PF_TRY(st_table_reader_fragment(table->reader, edge->fragment, &fragment, err));
    int at = st_layout_find(table->edge, fragment, to);
    if (at < 0)
        return pf_fail(err, SLUICE_CORRUPT, "a fragment of table %llu lacks an endpoint",
                       (unsigned long long)table->edge->table);
    st_fragment_locate(fragment, edge->position, &batch, ret_row);
    return st_fragment_column(fragment, batch, (uint32_t)at, ret_column, err);
}

/* The edges of a covered fragment that lead on from the frontier. */
static sluice_status follow_named(search *search_, edge_table *table, uint32_t fragment, sluice_error *err)
{
    for (; table->next < table->edges.count && table->edges.items[table->next].fragment == fragment; table->next++) {
        const st_nearby_edge *edge = &table->edges.items[table->next];
        st_column near, far;
        uint64_t near_word, far_word, near_row, far_row;
        PF_TRY(take_end(table, edge, edge->in, edge->near, &near_word, &near, &near_row, err));
        PF_TRY(take_end(table, edge, !edge->in, edge->far, &far_word, &far, &far_row, err));
        PF_TRY(follow(search_, table, edge->in, (endpoint){&near, near_row, edge->near},
                      (endpoint){&far, far_row, edge->far}, err));
    }
    return SLUICE_OK;
}

/* ---- the edges at the frontier, by adjacency ---- */

static int by_value(const void *a, const void *b)
{
    const uint64_t *left = a, *right = b;
    return (*left > *right) - (*left < *right);
}

/* In the order in which a scan would meet them. */
static int by_place(const void *a, const void *b)
{
    const st_nearby_edge *left = a, *right = b;
    if (left->fragment != right->fragment)
        return left->fragment < right->fragment ? -1 : 1;
    if (left->position != right->position)
        return left->position < right->position ? -1 : 1;
    return (int)left->in - (int)right->in;
}

static sluice_status gather_at(edge_table *table, st_adjacency_direction direction, bool *ret_all, sluice_error *err)
{
    const reached *at = table->at[direction == ST_ADJACENCY_IN];
    uint64_t count = at->end - at->first, distinct = 0, *hashes = malloc((count + 1) * sizeof(*hashes));
    if (!hashes)
        return pf_fail_memory(err);
    for (uint64_t i = 0; i < count; i++)
        hashes[i] = at->set.nodes[at->first + i].hash;
    qsort(hashes, count, sizeof(*hashes), by_value);
    for (uint64_t i = 0; i < count; i++)
        if (i == 0 || hashes[i] != hashes[distinct - 1])
            hashes[distinct++] = hashes[i];
    sluice_status status = st_nearby_gather(table->nearby, direction, hashes, distinct, &table->edges, ret_all, err);
    free(hashes);
    return status;
}

/* Fills the edges that adjacency names; where it is found damaged, once more without what is. */
static sluice_status gather(edge_table *table, sluice_error *err)
{
    for (bool all = false; !all;) {
        table->edges.count = 0;
        all = true;
        if (table->leaves[0])
            PF_TRY(gather_at(table, ST_ADJACENCY_OUT, &all, err));
        if (table->leaves[1] && all)
            PF_TRY(gather_at(table, ST_ADJACENCY_IN, &all, err));
        if (!all && table->edges.count >= ST_NEARBY_EDGES_MAX) { /* too many to keep */
            table->nearby = NULL;
            table->edges.count = 0;
            return SLUICE_OK;
        }
    }
    if (table->edges.count > 1)
        qsort(table->edges.items, table->edges.count, sizeof(*table->edges.items), by_place);
    return SLUICE_OK;
}

static sluice_status find_nearby(search *search_, const st_type_def *edge, st_nearby **ret_nearby, sluice_error *err)
{
    size_t type = (size_t)(edge - search_->snapshot->view->schema->types);
    if (!search_->nearby[type])
        PF_TRY(st_nearby_open(search_->snapshot, edge, &search_->nearby[type], err));
    *ret_nearby = search_->nearby[type];
    return SLUICE_OK;
}

static sluice_status follow_edges(search *search_, const st_type_def *edge, sluice_error *err)
{
    edge_table table = {.edge = edge, .ends = {&search_->schema->types[edge->from], &search_->schema->types[edge->to]}};
    for (int side = 0; side < 2; side++) {
        PF_TRY(reached_of(search_, table.ends[side], &table.at[side], err));
        uint32_t count =
            search_->direction == (side ? ST_OUT : ST_IN) ? 0 : table.at[side]->end - table.at[side]->first;
        table.leaves[side] = count > 0;
        table.starts += count;
    }
    if (table.starts == 0)
        return SLUICE_OK;
    PF_TRY(st_table_reader_get(search_->snapshot, edge->table, &table.reader, err));
    PF_TRY(find_nearby(search_, edge, &table.nearby, err));
    if (scan_is_faster(&table, st_nearby_covered(table.nearby)))
        table.nearby = NULL;
    sluice_status status = table.nearby ? gather(&table, err) : SLUICE_OK;
    for (uint32_t i = 0; i < st_table_reader_fragments(table.reader) && status == SLUICE_OK && !search_->met; i++)
        status = table.nearby && st_nearby_covers(table.nearby, i) ? follow_named(search_, &table, i, err)
                                                                   : follow_uncovered(search_, &table, i, err);
    free(table.edges.items);
    return status;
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
    search_->nearby = calloc(search_->schema->type_count, sizeof(st_nearby *));
    if (!search_->types || !search_->nearby)
        return pf_fail_memory(err);
    PF_TRY(reached_of(search_, start->type, &into, err));
    return reach(search_, into, start,
                 (st_reached){st_key_hash_row(start->members, start->count, start->row), .previous = ST_NO_NODE}, err);
}

static void finish(search *search_)
{
    for (uint32_t i = 0; search_->types && search_->nearby && i < search_->schema->type_count; i++) {
        st_nearby_close(search_->nearby[i]);
        if (!search_->types[i])
            continue;
        st_node_set_free(&search_->types[i]->set);
        free(search_->types[i]->bits);
        free(search_->types[i]);
    }
    free(search_->nearby);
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
        hops[i] = (st_hop){reversed.previous, reversed.node, reversed.edge, .backward = !reversed.backward};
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
    PF_GOTO(status, done, begin(&back, goal, err));
    while (!ahead.met && ahead.found > 0 && back.found > 0 && ahead.depth + back.depth < how->depth)
        PF_GOTO(status, done, next_level(ahead.found <= back.found ? &ahead : &back, err));
    if (ahead.met)
        status = report_path(&ahead, &back, err);
done:
    finish(&ahead);
    finish(&back);
    return status;
}
