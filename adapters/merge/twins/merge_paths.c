/*
 * The paths that MERGE has made, and the twins among the nodes of equal ones (step 5 of merge_match.h).
 *
 * Links that share a new node belong to one path. So do the links on both sides of a bound node, which are recognized by
 * their positions and by the ids of their nodes, since a statement's ids count up. Two paths are equal if their links have
 * the same patterns and positions, and their bound nodes are twins or the same.
 *
 * The links are held in memory. If only one side has any, they serve step 7 alone, which gives up when they exceed the
 * share of memory.
 */
#include "adapters/merge/rows/merge_rows.h"
#include "adapters/merge/twins/merge_match.h"
#include "adapters/merge/twins/merge_sieve.h"

#define IDS_PER_PATH_MAX 256u /* that one MERGE is assumed to take between two of its links */

/* A path can begin at a node of another. Its hash then waits until that one has been matched. */
typedef struct path {
    uint64_t hash; /* the sum of its links' */
    size_t unhashed;
    mrg_link *hashed;  /* its own links */
    mrg_link *waiting; /* those of other paths */
} path;

typedef struct path_finder {
    mrg_matcher *m;
    bool is_one_sided, overflowed;
    st_row_set **edges;     /* that may be links, arranged like mrg_twins.added */
    mrg_sets nodes;         /* that links connect */
    path *paths;            /* at the positions of their roots */
    PF_ARRAY(size_t) ready; /* paths that have their hash */
    size_t matched;         /* of those */
    pf_number_map doubtful; /* from the hash of a link whose search gave up, to its position */
} path_finder;

/* ---- reading links ---- */

static sluice_status add_endpoint(mrg_matcher *m, mrg_link *link, unsigned end, mrg_ref node, sluice_error *err)
{
    st_row_set **made = &m->path_nodes[mrg_side_slot(node.side, node.type)];
    mrg_identity identity;
    bool is_new = false;
    if (node.place == ST_NOWHERE || !mrg_may_have_twins(&m->all->schema->types[node.type]))
        return SLUICE_OK;
    PF_TRY(mrg_is_new(m->all, node, &is_new, err));
    if (!is_new)
        return SLUICE_OK;
    PF_TRY(mrg_identify(m->all, node, &identity, err));
    link->nodes[end] = node;
    link->name = identity.name;
    link->order = identity.id > link->order ? identity.id : link->order;
    if (!*made)
        PF_TRY(st_row_set_new(made, err));
    return link->has_pattern ? st_row_set_add(*made, node.place, err) : SLUICE_OK;
}

static sluice_status add_link(void *context, mrg_ref row, const mrg_identity *identity, sluice_error *err)
{
    path_finder *finder = context;
    mrg_matcher *m = finder->m;
    mrg_link link = {.row = row, .nodes = {{.place = ST_NOWHERE}, {.place = ST_NOWHERE}}};
    mrg_pattern pattern;
    if (!st_id_may_be_link(identity->id, &link.shape))
        return SLUICE_OK;
    PF_TRY(mrg_read_pattern(&m->terms, row, identity, &pattern, err));
    link.id = pattern.id;
    link.sum = pattern.sum;
    link.has_pattern = pattern.found;
    link.gave_up = m->terms.gave_up;
    for (unsigned end = 0; end < 2; end++) {
        PF_TRY(add_endpoint(m, &link, end, pattern.nodes[end], err));
        if (link.nodes[end].place == ST_NOWHERE)
            link.bound = identity->ends[end];
    }
    if (!link.name || finder->overflowed)
        return SLUICE_OK;
    for (unsigned end = 0; end < 2; end++)
        if (link.nodes[end].place != ST_NOWHERE)
            PF_TRY(mrg_sets_join(&finder->nodes, link.name, identity->ends[end], err));
    if (pattern.found)
        PF_TRY(mrg_shapes_add(&m->link_shapes, &m->terms, err));
    PF_TRY(PF_ARRAY_PUSH(&m->links, err, link));
    if (finder->is_one_sided && m->links.count % ST_WATCH_ROWS == 0)
        finder->overflowed = mrg_count_passes(2 * m->links.count * sizeof link) > 1;
    return SLUICE_OK;
}

static int compare_creation(const void *a, const void *b)
{
    const mrg_link *one = a, *two = b;
    if (one->row.side != two->row.side)
        return pf_compare_u32(&one->row.side, &two->row.side);
    return one->order != two->order ? pf_compare_u64(&one->order, &two->order)
                                    : pf_compare_u32(&one->shape.position, &two->shape.position);
}

static bool continues_path(const mrg_link *link, const mrg_link *before)
{
    return link->row.side == before->row.side && link->shape.count == before->shape.count &&
           link->shape.position == before->shape.position + 1 && link->order - before->order <= IDS_PER_PATH_MAX;
}

static sluice_status read_links(path_finder *finder, sluice_error *err)
{
    mrg_matcher *m = finder->m;
    const uint32_t first =
        mrg_count_added(m->all, MRG_TARGET, true) < mrg_count_added(m->all, MRG_SOURCE, true) ? MRG_TARGET : MRG_SOURCE;
    PF_TRY(PF_NEW(m->path_nodes, mrg_side_slot(0, m->all->schema->type_count), err));
    finder->overflowed = mrg_count_added(m->all, first, true) == 0; /* no path can match, so no link is kept */
    PF_TRY(mrg_sift_links(m->all, &finder->edges, err));
    PF_TRY(mrg_visit_sets(m->all, first, finder->edges, add_link, finder, err));
    finder->is_one_sided = m->links.count == 0;
    PF_TRY(mrg_visit_sets(m->all, mrg_other_side(first), finder->edges, add_link, finder, err));
    if (finder->overflowed && m->links.count > 0) {
        mrg_doubt(m->all, m->links.items[0].row.type, MRG_TOO_MANY_PATHS);
        PF_ARRAY_FREE(&m->links);
    }
    PF_ARRAY_SORT(&m->links, compare_creation);
    mrg_link *links = m->links.items;
    for (size_t i = 1; i < m->links.count; i++)
        if (continues_path(&links[i], &links[i - 1]))
            PF_TRY(mrg_sets_join(&finder->nodes, links[i - 1].name, links[i].name, err));
    for (size_t i = 0; i < m->links.count; i++)
        links[i].path = mrg_sets_find(&finder->nodes, links[i].name)->parent;
    return SLUICE_OK;
}

/* ---- equal paths ---- */

/* The search for its pattern gave up. If it did so for an equal link of the other side too, their nodes may be twins. */
static sluice_status doubt_link(path_finder *finder, const mrg_link *link, uint64_t hash, sluice_error *err)
{
    const mrg_link *links = finder->m->links.items;
    const size_t other = pf_number_map_find(&finder->doubtful, hash);
    if (other == PF_NO_POSITION)
        return pf_number_map_add(&finder->doubtful, hash, (size_t)(link - links), err);
    for (unsigned end = 0; end < 2 && links[other].row.side != link->row.side; end++)
        if (link->nodes[end].place != ST_NOWHERE && links[other].nodes[end].place != ST_NOWHERE)
            PF_TRY(mrg_propose(finder->m, link->nodes[end], links[other].nodes[end], MRG_TOO_WIDE, err));
    return SLUICE_OK;
}

/* Once its bound endpoint has its leader. A link that has left its pattern makes its path equal to no other. */
static sluice_status hash_link(path_finder *finder, mrg_link *link, sluice_error *err)
{
    mrg_twins *all = finder->m->all;
    path *own = &finder->paths[link->path];
    const uint64_t id = st_link_without_traits(link->id);
    mrg_identity edge;
    PF_TRY(mrg_step(all->job, all->steps++, err));
    PF_TRY(mrg_identify(all, link->row, &edge, err));
    for (unsigned end = 0; end < 2; end++)
        edge.ends[end] = link->nodes[end].place == ST_NOWHERE ? edge.ends[end] : 0;
    if (link->gave_up)
        PF_TRY(doubt_link(finder, link, mrg_between(&edge, id), err));
    link->hash = st_mix(link->has_pattern ? mrg_between(&edge, st_mix(link->sum) + id) : edge.name);
    link->next = own->hashed;
    own->hashed = link;
    own->hash += link->hash;
    return --own->unhashed == 0 ? PF_ARRAY_PUSH(&finder->ready, err, link->path) : SLUICE_OK;
}

static sluice_status hash_first_level(path_finder *finder, sluice_error *err)
{
    mrg_link *links = finder->m->links.items;
    const size_t count = finder->m->links.count;
    PF_TRY(PF_NEW(finder->paths, finder->nodes.all.count, err));
    for (size_t i = 0; i < count; i++)
        finder->paths[links[i].path].unhashed++;
    for (size_t i = 0; i < count; i++) {
        const mrg_set *start = mrg_sets_find(&finder->nodes, links[i].bound);
        if (start) {
            links[i].next = finder->paths[start->parent].waiting;
            finder->paths[start->parent].waiting = &links[i];
        } else {
            PF_TRY(hash_link(finder, &links[i], err));
        }
    }
    return SLUICE_OK;
}

static sluice_status offer_paths(mrg_pairing *pairing, void *context, uint32_t side, sluice_error *err)
{
    const path_finder *finder = context;
    mrg_twins *all = finder->m->all;
    for (size_t i = finder->matched; i < finder->ready.count; i++) {
        const path *own = &finder->paths[finder->ready.items[i]];
        for (const mrg_link *link = own->hashed; link && link->row.side == side; link = link->next)
            for (unsigned end = 0; end < 2; end++)
                if (link->nodes[end].place != ST_NOWHERE)
                    PF_TRY(mrg_offer(pairing, link->nodes[end], st_mix(own->hash) + link->hash + end, 0, err));
        PF_TRY(mrg_step(all->job, all->steps++, err));
    }
    return SLUICE_OK;
}

/* In topological order, a level at a time. Equal paths are on the same level. */
static sluice_status match_levels(path_finder *finder, sluice_error *err)
{
    PF_TRY(hash_first_level(finder, err));
    while (finder->matched < finder->ready.count) {
        PF_TRY(mrg_pair_up(finder->m, 1, offer_paths, finder, err));
        for (const size_t end = finder->ready.count; finder->matched < end; finder->matched++)
            for (mrg_link *link = finder->paths[finder->ready.items[finder->matched]].waiting, *next; link;
                 link = next) {
                next = link->next;
                PF_TRY(hash_link(finder, link, err));
            }
    }
    return SLUICE_OK;
}

sluice_status mrg_match_equal_paths(mrg_matcher *m, sluice_error *err)
{
    path_finder finder = {.m = m};
    sluice_status status = read_links(&finder, err);
    if (status == SLUICE_OK && !finder.is_one_sided)
        status = match_levels(&finder, err);
    mrg_free_side_sets(m->all, finder.edges);
    mrg_sets_free(&finder.nodes);
    free(finder.paths);
    PF_ARRAY_FREE(&finder.ready);
    pf_number_map_free(&finder.doubtful);
    return status;
}
