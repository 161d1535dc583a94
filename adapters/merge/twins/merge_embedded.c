/*
 * Twins among the nodes of a path that MERGE made, and of the rows that it would have matched on the other side (step 7 of
 * merge_match.h). An **embedding** assigns a different added edge of that side to each link of the path, so that the
 * links' patterns match and their shared nodes agree. If a path has exactly one, its nodes are proposed with their images.
 *
 * The other side's edges are read once. Those that match some link are indexed by that pattern together with neither, one
 * or both of their endpoints. The search then always continues with the link that has the fewest candidates. A path that
 * begins at a node of another is tried again when that node gets its twin. A path with partial ids
 * (store/schema/pattern_ids.h) has relationships that the search cannot see, so its embedding unites nothing.
 */
#include "adapters/merge/rows/merge_rows.h"
#include "adapters/merge/twins/merge_match.h"

#define ANY_NODE  0u    /* in place of an endpoint's name */
#define TRIES_MAX 4096u /* candidates for one path, after which it counts as ambiguous */

typedef struct candidate { /* an edge, in the direction of the link that it matches */
    mrg_ref row, nodes[2];
    uint64_t ends[2];
} candidate;

typedef struct entry {
    uint64_t key;
    size_t at;
} entry;
typedef PF_ARRAY(entry) entries;

typedef struct embedder {
    mrg_matcher *m;
    bool only_notes;      /* it proposes nothing, and leaves its doubts to step 7 */
    uint64_t (*ends)[2];  /* per link, the names that its endpoints had when this step began; likewise in candidates */
    pf_number_map wanted; /* the keys of the links' patterns */
    bool is_searched[MRG_ANCESTORS], has_undirected, overflowed;
    PF_ARRAY(candidate) candidates;
    entries index;          /* of candidates */
    entries waiting;        /* the first links of paths, by the names of their nodes */
    PF_ARRAY(size_t) queue; /* such first links */
    pf_number_map twins;    /* from the name of a node that this step has fused, to a position in: */
    PF_ARRAY(uint64_t) twin_names;
} embedder;

static int compare_entries(const void *a, const void *b)
{
    return pf_compare_u64(&((const entry *)a)->key, &((const entry *)b)->key);
}

/* The first position with this key or a larger one. */
static size_t seek_key(const entries *sorted, uint64_t key)
{
    const entry sought = {.key = key};
    return PF_ARRAY_LOWER_BOUND(sorted, &sought, compare_entries);
}

/* Keys are even, so that the next one ends a range. */
static uint64_t index_key(uint64_t pattern, uint64_t from, uint64_t to)
{
    return mrg_between(&(mrg_identity){.ends = {from, to}}, pattern) << 1;
}

/* `side` is the link's. */
static uint64_t pattern_key(uint64_t sum, uint32_t side, bool undirected)
{
    return st_mix(sum) + 2 * (uint64_t)side + undirected;
}

static uint64_t key_of_link(const mrg_link *link)
{
    return pattern_key(link->sum, link->row.side, st_id_is_undirected(link->id));
}

/* ---- the paths to search for ---- */

static int compare_paths(const void *a, const void *b)
{
    const size_t one = ((const mrg_link *)a)->path, two = ((const mrg_link *)b)->path;
    return (one > two) - (one < two);
}

static size_t count_links(const mrg_matcher *m, size_t first)
{
    size_t end = first + 1;
    while (end < m->links.count && m->links.items[end].path == m->links.items[first].path)
        end++;
    return end - first;
}

static bool is_unpaired(const embedder *e, size_t at, unsigned end)
{
    const mrg_link *link = &e->m->links.items[at];
    return link->nodes[end].place != ST_NOWHERE && !mrg_is_paired(e->m->all, link->row.side, e->ends[at][end]);
}

/* Links whose nodes all have twins were not kept. If others are missing, they were deleted, and the pattern is unknown. */
static bool needs_search(const embedder *e, size_t first, size_t count)
{
    bool has_unpaired = false, is_complete = count == e->m->links.items[first].shape.count;
    for (size_t at = first; at < first + count; at++) {
        const mrg_link *link = &e->m->links.items[at];
        if (!link->has_pattern)
            return false;
        for (unsigned end = 0; end < 2; end++) {
            has_unpaired |= is_unpaired(e, at, end);
            is_complete |= link->shape.creates[end] && link->nodes[end].place == ST_NOWHERE;
        }
    }
    return has_unpaired && is_complete && count <= ST_LINKS_MAX;
}

static sluice_status add_path(embedder *e, size_t first, size_t count, sluice_error *err)
{
    const mrg_link *links = e->m->links.items;
    for (size_t at = first; at < first + count; at++) {
        mrg_identity edge;
        PF_TRY(mrg_identify(e->m->all, links[at].row, &edge, err));
        memcpy(e->ends[at], edge.ends, sizeof edge.ends);
        PF_TRY(mrg_step(e->m->all->job, e->m->all->steps++, err));
    }
    if (!needs_search(e, first, count))
        return SLUICE_OK;
    e->is_searched[mrg_other_side(links[first].row.side)] = true;
    for (size_t at = first; at < first + count; at++) {
        e->has_undirected |= st_id_is_undirected(links[at].id);
        PF_TRY(pf_number_map_add(&e->wanted, key_of_link(&links[at]), 0, err));
        for (unsigned end = 0; end < 2; end++)
            if (links[at].nodes[end].place == ST_NOWHERE)
                PF_TRY(PF_ARRAY_PUSH(&e->waiting, err, (entry){e->ends[at][end], first}));
    }
    return PF_ARRAY_PUSH(&e->queue, err, first);
}

/* ---- the index ---- */

static sluice_status index_candidate(embedder *e, const candidate *edge, uint64_t pattern, sluice_error *err)
{
    if (pf_number_map_find(&e->wanted, pattern) == PF_NO_POSITION)
        return SLUICE_OK;
    for (unsigned known = 0; known < 4; known++) {
        const uint64_t key =
            index_key(pattern, known & 1 ? edge->ends[0] : ANY_NODE, known & 2 ? edge->ends[1] : ANY_NODE);
        PF_TRY(PF_ARRAY_PUSH(&e->index, err, (entry){key, e->candidates.count}));
    }
    PF_TRY(PF_ARRAY_PUSH(&e->candidates, err, *edge));
    if (e->candidates.count % ST_WATCH_ROWS == 0 && e->candidates.count > e->m->links.count)
        e->overflowed = mrg_count_passes(2 * e->candidates.count * (sizeof *edge + 4 * sizeof(entry))) > 1;
    return SLUICE_OK;
}

static sluice_status index_direction(embedder *e, const candidate *edge, bool reversed, sluice_error *err)
{
    mrg_terms *terms = &e->m->terms;
    mrg_shapes *shapes = &e->m->link_shapes;
    const uint32_t side = mrg_other_side(edge->row.side);
    terms->list.count = 0;
    PF_TRY(mrg_add_terms(terms, edge->row, MRG_OWN, err));
    for (unsigned end = 0; end < 2; end++)
        PF_TRY(mrg_add_terms(terms, edge->nodes[end], (int)end, err));
    PF_TRY(mrg_shapes_apply(shapes, terms, err));
    for (size_t i = 0; i < shapes->sums.count; i++) {
        PF_TRY(index_candidate(e, edge, pattern_key(shapes->sums.items[i], side, true), err));
        if (!reversed)
            PF_TRY(index_candidate(e, edge, pattern_key(shapes->sums.items[i], side, false), err));
    }
    return SLUICE_OK;
}

static sluice_status index_edge(void *context, mrg_ref row, const mrg_identity *identity, sluice_error *err)
{
    embedder *e = context;
    candidate edge = {.row = row, .ends = {identity->ends[0], identity->ends[1]}};
    if (e->overflowed)
        return SLUICE_OK;
    for (unsigned end = 0; end < 2; end++)
        PF_TRY(mrg_find_endpoint(e->m->all, row, end, &edge.nodes[end], err));
    PF_TRY(index_direction(e, &edge, false, err));
    if (!e->has_undirected || edge.ends[0] == edge.ends[1])
        return SLUICE_OK;
    return index_direction(e, &(candidate){row, {edge.nodes[1], edge.nodes[0]}, {edge.ends[1], edge.ends[0]}}, true,
                           err);
}

/* An edge between two old nodes would give no node a twin. */
static sluice_status index_side(embedder *e, uint32_t side, sluice_error *err)
{
    mrg_twins *all = e->m->all;
    for (uint32_t i = 0; i < all->schema->type_count; i++) {
        const st_type_def *type = &all->schema->types[i];
        if (type->edge && (st_row_set_count(*mrg_added_rows(all, side, type->from)) > 0 ||
                           st_row_set_count(*mrg_added_rows(all, side, type->to)) > 0))
            PF_TRY(mrg_visit(all, side, i, *mrg_added_rows(all, side, i), index_edge, e, err));
    }
    return SLUICE_OK;
}

/* ---- searching ---- */

typedef struct search {
    const embedder *e;
    size_t first, count;                   /* the path's links */
    const candidate *images[ST_LINKS_MAX]; /* per link; NULL: none yet */
    const candidate *found[ST_LINKS_MAX];  /* the first embedding */
    uint32_t embeddings, tries;
} search;

/* The name that a link's endpoint must have on the other side, or ANY_NODE. */
static uint64_t image_of(const search *s, size_t link, unsigned end)
{
    const embedder *e = s->e;
    const uint64_t name = e->ends[s->first + link][end];
    if (!is_unpaired(e, s->first + link, end)) {
        const size_t twin = pf_number_map_find(&e->twins, name);
        return twin == PF_NO_POSITION ? name : e->twin_names.items[twin];
    }
    for (size_t i = 0; i < 2 * s->count; i++)
        if (s->images[i / 2] && e->ends[s->first + i / 2][i % 2] == name)
            return s->images[i / 2]->ends[i % 2];
    return ANY_NODE;
}

static bool may_assign(const search *s, size_t link, const candidate *edge)
{
    const uint64_t *ends = s->e->ends[s->first + link];
    for (size_t i = 0; i < s->count; i++)
        if (s->images[i] && s->images[i]->row.type == edge->row.type && s->images[i]->row.place == edge->row.place)
            return false;
    return ends[0] != ends[1] || edge->ends[0] == edge->ends[1];
}

/* Stops at the second embedding. The depth is at most ST_LINKS_MAX. NOLINTNEXTLINE(misc-no-recursion) */
static void extend(search *s)
{
    const embedder *e = s->e;
    size_t link = SIZE_MAX, begin = 0, end = SIZE_MAX;
    for (size_t i = 0; i < s->count; i++) {
        if (s->images[i])
            continue;
        const uint64_t key =
            index_key(key_of_link(&e->m->links.items[s->first + i]), image_of(s, i, 0), image_of(s, i, 1));
        const size_t from = seek_key(&e->index, key), to = seek_key(&e->index, key + 1);
        if (to - from < end - begin) {
            link = i;
            begin = from;
            end = to;
        }
    }
    if (link == SIZE_MAX) {
        if (s->embeddings++ == 0)
            memcpy(s->found, s->images, sizeof s->found);
        return;
    }
    for (size_t at = begin; at < end && s->embeddings < 2 && s->tries < TRIES_MAX; at++) {
        const candidate *edge = &e->candidates.items[e->index.items[at].at];
        s->tries++;
        if (!may_assign(s, link, edge))
            continue;
        s->images[link] = edge;
        extend(s);
        s->images[link] = NULL;
    }
}

/* Records a fused node's twin, and queues the paths that begin at the node. */
static sluice_status wake_paths(embedder *e, uint64_t name, uint64_t twin, sluice_error *err)
{
    PF_TRY(pf_number_map_add(&e->twins, name, e->twin_names.count, err));
    PF_TRY(PF_ARRAY_PUSH(&e->twin_names, err, twin));
    for (size_t at = seek_key(&e->waiting, name); at < e->waiting.count && e->waiting.items[at].key == name; at++)
        PF_TRY(PF_ARRAY_PUSH(&e->queue, err, e->waiting.items[at].at));
    return SLUICE_OK;
}

/* Of a search that only notes: it goes on as if these nodes were fused. */
static sluice_status assume_twins(embedder *e, uint64_t name, uint64_t twin, sluice_error *err)
{
    if (pf_number_map_find(&e->twins, name) != PF_NO_POSITION)
        return SLUICE_OK;
    PF_TRY(wake_paths(e, name, twin, err));
    return wake_paths(e, twin, name, err);
}

static sluice_status embed_path(embedder *e, size_t first, sluice_error *err)
{
    mrg_matcher *m = e->m;
    search s = {.e = e, .first = first, .count = count_links(m, first)};
    if (!needs_search(e, first, s.count))
        return SLUICE_OK;
    extend(&s);
    if (s.embeddings == 0 && s.tries == TRIES_MAX && !e->only_notes)
        mrg_doubt(m->all, m->links.items[first].row.type, "a path that MERGE made could match in too many ways");
    for (size_t i = 0; i < 2 * s.count && s.embeddings > 0; i++) {
        const unsigned end = i % 2;
        const mrg_ref image = s.found[i / 2]->nodes[end];
        bool was_merged = false;
        if (!is_unpaired(e, first + i / 2, end) || !mrg_may_have_twins(&m->all->schema->types[image.type]))
            continue;
        PF_TRY(mrg_was_merged(m, image, &was_merged, err));
        const mrg_obstacle obstacle = s.embeddings > 1 || s.tries == TRIES_MAX     ? MRG_AMBIGUOUS
                                      : st_id_is_partial(m->links.items[first].id) ? MRG_PARTIAL
                                      : was_merged                                 ? MRG_NO_OBSTACLE
                                                                                   : MRG_NO_PATTERN;
        const mrg_ref node = m->links.items[first + i / 2].nodes[end];
        if (obstacle == MRG_NO_OBSTACLE)
            PF_TRY(mrg_note_match(m, node, image, err));
        if (!e->only_notes)
            PF_TRY(mrg_propose(m, node, image, obstacle, err));
        else if (obstacle == MRG_NO_OBSTACLE)
            PF_TRY(assume_twins(e, e->ends[first + i / 2][end], s.found[i / 2]->ends[end], err));
    }
    return mrg_step(m->all->job, m->all->steps++, err);
}

static sluice_status wake_proposed(embedder *e, sluice_error *err)
{
    const mrg_matcher *m = e->m;
    for (size_t i = 0; i < m->proposals.count; i++)
        for (uint32_t side = 0; side < MRG_ANCESTORS; side++) {
            const uint64_t *names = m->proposals.items[i].names;
            PF_TRY(wake_paths(e, names[side], names[mrg_other_side(side)], err));
        }
    return SLUICE_OK;
}

static sluice_status embed_queued(embedder *e, sluice_error *err)
{
    for (size_t i = 0; i < e->queue.count; i++)
        PF_TRY(embed_path(e, e->queue.items[i], err));
    e->queue.count = 0;
    if (e->only_notes)
        return SLUICE_OK;
    PF_TRY(mrg_settle_proposals(e->m, err));
    PF_TRY(wake_proposed(e, err));
    e->m->proposals.count = 0;
    return SLUICE_OK;
}

static sluice_status embed_all(embedder *e, sluice_error *err)
{
    mrg_matcher *m = e->m;
    if (!m->are_links_sorted) /* a search that only notes may run within another */
        PF_ARRAY_SORT(&m->links, compare_paths);
    m->are_links_sorted = true;
    PF_TRY(PF_NEW(e->ends, m->links.count, err));
    for (size_t first = 0, count = 0; first < m->links.count; first += count) {
        count = count_links(m, first);
        PF_TRY(add_path(e, first, count, err));
    }
    for (uint32_t side = 0; side < MRG_ANCESTORS; side++)
        if (e->is_searched[side])
            PF_TRY(index_side(e, side, err));
    if (e->overflowed) {
        if (!e->only_notes)
            mrg_doubt(m->all, e->candidates.items[0].row.type, MRG_TOO_MANY_PATHS);
        return SLUICE_OK;
    }
    PF_ARRAY_SORT(&e->index, compare_entries);
    PF_ARRAY_SORT(&e->waiting, compare_entries);
    while (e->queue.count > 0 && e->index.count > 0)
        PF_TRY(embed_queued(e, err));
    return SLUICE_OK;
}

static bool has_unpaired_node(const embedder *e, size_t first, size_t count)
{
    for (size_t i = 0; i < 2 * count; i++)
        if (is_unpaired(e, first + i / 2, i % 2))
            return true;
    return false;
}

/* A MERGE matches its path as a whole, so the other links of such a path have not matched either. */
static sluice_status note_unmatched(embedder *e, sluice_error *err)
{
    const mrg_link *links = e->m->links.items;
    mrg_twins *all = e->m->all;
    PF_TRY(PF_NEW(all->unmatched, mrg_side_slot(0, all->schema->type_count), err));
    for (size_t first = 0, count = 0; first < e->m->links.count; first += count) {
        count = count_links(e->m, first);
        if (!has_unpaired_node(e, first, count))
            continue;
        for (const mrg_link *link = links + first; link < links + first + count; link++) {
            st_row_set **places = &all->unmatched[mrg_side_slot(link->row.side, link->row.type)];
            if (!*places)
                PF_TRY(st_row_set_new(places, err));
            PF_TRY(st_row_set_add(*places, link->row.place, err));
        }
    }
    return SLUICE_OK;
}

static void free_embedder(embedder *e)
{
    free(e->ends);
    pf_number_map_free(&e->wanted);
    pf_number_map_free(&e->twins);
    PF_ARRAY_FREE(&e->candidates);
    PF_ARRAY_FREE(&e->index);
    PF_ARRAY_FREE(&e->waiting);
    PF_ARRAY_FREE(&e->queue);
    PF_ARRAY_FREE(&e->twin_names);
}

sluice_status mrg_note_embedded_paths(mrg_matcher *m, sluice_error *err)
{
    embedder e = {.m = m, .only_notes = true};
    sluice_status status = wake_proposed(&e, err);
    if (status == SLUICE_OK)
        status = embed_all(&e, err);
    free_embedder(&e);
    return status;
}

sluice_status mrg_match_embedded_paths(mrg_matcher *m, sluice_error *err)
{
    embedder e = {.m = m};
    sluice_status status = m->links.count > 0 ? embed_all(&e, err) : SLUICE_OK;
    if (status == SLUICE_OK && m->links.count > 0)
        status = note_unmatched(&e, err);
    free_embedder(&e);
    PF_ARRAY_FREE(&m->links);
    return status;
}
