/*
 * Which new rows of the source and the target are twins (merge_twins.h). Neither has a declared key, edges have the same
 * endpoints, and the first of these that applies decides:
 *
 *   1. They have the same value of a unique rule.
 *   2. MERGE made them from the same labels and properties, which both still have (store/schema/pattern_ids.h).
 *   3. They agree in a pattern that the caller has named (merge_named.h).
 *   4. MERGE made them as the same node of equal paths, whose bound nodes are twins or the same.
 *   5. As 2, for edges in opposite directions, if neither pattern had one.
 *
 * Each is a join on hashes, called claims. Those of the smaller side are held in memory, in several passes if necessary.
 *
 * An id does not say which terms were in its pattern, so 2 searches the subsets of those that both rows have, once their
 * fingerprints are equal. With n such terms, a wrong subset fits with a probability of about 2^(min(n, 16) - 32).
 * An id that was made under the names of another side, before or after a rename, is first translated.
 * If the search gives up, or similar rows record no pattern, the rows stay apart and the merge warns.
 */
#include "adapters/merge/merge_named.h"
#include "adapters/merge/merge_twins.h"
#include "store/labels/rule_values.h"
#include "store/schema/merge_renames.h"
#include "store/schema/renames.h"

#define SUBSETS_MAX 32768u /* tried for one row, each also with the labels and as its complement */
#define SIMILAR_MAX 65536u /* rows added to a type; more come from a load, and are not read for a warning */

#define TOO_WIDE                                                                                                       \
    "they have too many properties to tell whether one MERGE pattern made them; a unique constraint or --pair would "  \
    "decide"
#define NO_KEY     "the type has no key, so it does not record whether MERGE made them; --pair unites such rows"
#define NO_PATTERN "they record no common MERGE, and those of 0.3.0 never do; --pair unites such rows"

typedef struct claim {
    uint64_t hash;
    mrg_ref row;
    size_t spent; /* in the first with its hash: so many of them, from this one, are no longer new */
} claim;

typedef struct path_link {
    mrg_ref row;
    mrg_ref nodes[2];     /* its new endpoints; the place of another is ST_NOWHERE */
    uint64_t name, bound; /* of a new endpoint, and of the other one if that is not new */
    uint64_t id, pattern, hash;
    bool gave_up;
    size_t path;
    struct path_link *next; /* in one of the lists of a path */
} path_link;

/* A path can begin at a node of another. Its hash then waits until that one has been matched. */
typedef struct path {
    uint64_t hash; /* the sum of its links' */
    size_t unhashed;
    path_link *hashed;  /* its own links */
    path_link *waiting; /* those of other paths */
} path;

typedef struct renamed_term {
    size_t at;     /* in matcher.terms */
    uint64_t gain; /* under its name in the merged schema */
} renamed_term;

typedef struct matcher {
    mrg_twins *all;
    bool edges;
    uint32_t build; /* the side whose claims are held */
    uint64_t part, parts;
    PF_ARRAY(claim) claims;
    PF_ARRAY(uint64_t) terms;
    PF_ARRAY(const st_schema *) namings; /* of the sides whose names differ from those of the merged schema */
    const st_schema *naming;             /* the one that add_terms uses, or NULL */
    PF_ARRAY(renamed_term) renamed;
    uint64_t labels;        /* the sum of the terms that are labels */
    bool gave_up;           /* the last search for a pattern */
    bool has_undirected[2]; /* per side */
    pf_number_map doubtful; /* from the hash of a link whose search gave up, to its side */
    const char *doubt;      /* if set, rows with equal claims only cause this warning */
    mrg_named named;
    const st_rule *rule; /* being scanned, in the side and type of: */
    mrg_ref row;
    PF_ARRAY(path_link) links;
    mrg_sets nodes;         /* that links connect */
    path *paths;            /* at the positions of their roots */
    PF_ARRAY(size_t) ready; /* paths that have their hash */
    size_t matched;         /* of those */
} matcher;

/* ---- does a row still match its pattern? ---- */

static const char *name_in(const matcher *m, const st_type_def *type, const mrg_item *item)
{
    const st_type_def *other = st_schema_find_table(m->naming, type->table);
    const char *name = item->name.bytes;
    if (other && item->kind == MRG_LABEL) {
        const char *own = st_type_only_label(type, other), *former = st_type_only_label(other, type);
        return own && former && strcmp(name, own) == 0 ? former : name;
    }
    return mrg_name_in(m->all->schema, type, name, m->naming);
}

/* Replaces the next term by that under the item's name in m->naming. */
static sluice_status rename_term(matcher *m, const st_type_def *type, mrg_item item, int end, uint64_t *term,
                                 sluice_error *err)
{
    const char *name = name_in(m, type, &item);
    const uint64_t merged = *term;
    if (strcmp(name, item.name.bytes) == 0)
        return SLUICE_OK;
    item.name = (st_datum){name, strlen(name)};
    PF_TRY(mrg_item_term(&m->all->room, &item, term, err));
    const uint64_t gain = end < 0 ? merged - *term : st_endpoint_term(merged - *term, (unsigned)end);
    return PF_ARRAY_PUSH(&m->renamed, err, (renamed_term){m->terms.count, gain});
}

/* `end`: of a link that the row is, or -1. */
static sluice_status add_terms(matcher *m, mrg_ref row, int end, sluice_error *err)
{
    mrg_room *room = &m->all->room;
    mrg_element element;
    PF_TRY(mrg_twin_element(m->all, row, &element, err));
    for (size_t i = 0; i < element.count && element.items[i].kind != MRG_TWIN; i++) {
        uint64_t term;
        PF_TRY(mrg_item_term(room, &element.items[i], &term, err));
        if (m->naming)
            PF_TRY(rename_term(m, &m->all->schema->types[row.type], element.items[i], end, &term, err));
        term = end < 0 ? term : st_endpoint_term(term, (unsigned)end);
        m->labels += element.items[i].kind == MRG_LABEL ? term : 0;
        PF_TRY(PF_ARRAY_PUSH(&m->terms, err, term));
    }
    return SLUICE_OK;
}

typedef struct subsets {
    const uint64_t *terms;
    uint64_t total, labels, found;
    uint32_t fingerprint, tried;
} subsets;

/* Adds `size` of the first `count` terms. SUBSETS_MAX bounds the depth. NOLINTNEXTLINE(misc-no-recursion) */
static bool try_subsets(subsets *search, size_t count, size_t size, uint64_t sum)
{
    if (size == 0) {
        search->tried++;
        search->found = (uint32_t)sum == search->fingerprint ? sum : search->total - sum;
        if ((uint32_t)(sum + search->labels) == search->fingerprint)
            search->found = sum + search->labels;
        return (uint32_t)search->found == search->fingerprint;
    }
    for (size_t last = size - 1; last < count && search->tried < SUBSETS_MAX; last++)
        if (try_subsets(search, last, size - 1, sum + search->terms[last]))
            return true;
    return false;
}

/* An odd hash of the terms that have the id's fingerprint, or 0. A pattern usually has few of them, or nearly all. */
static uint64_t find_pattern(matcher *m, uint64_t id)
{
    subsets search = {.terms = m->terms.items, .labels = m->labels, .fingerprint = st_id_fingerprint(id)};
    for (size_t i = 0; i < m->terms.count; i++)
        search.total += m->terms.items[i];
    for (size_t size = 0; 2 * size <= m->terms.count; size++)
        if (try_subsets(&search, m->terms.count, size, 0))
            return search.found | 1;
    m->gave_up = search.tried == SUBSETS_MAX;
    return 0;
}

/* Do the terms that both rows have include a pattern with this id's fingerprint? */
static sluice_status share_pattern(matcher *m, mrg_ref a, mrg_ref b, uint64_t id, bool *ret_share, sluice_error *err)
{
    size_t count = 0;
    m->terms.count = m->labels = 0;
    PF_TRY(add_terms(m, a, -1, err));
    const uint64_t labels = m->labels;
    PF_TRY(add_terms(m, b, -1, err));
    m->labels = m->labels == 2 * labels ? labels : 0;
    PF_ARRAY_SORT(&m->terms, pf_compare_u64);
    for (size_t i = 1; i < m->terms.count; i++)
        if (m->terms.items[i] == m->terms.items[i - 1])
            m->terms.items[count++] = m->terms.items[i];
    m->terms.count = count;
    *ret_share = find_pattern(m, id) != 0;
    if (!*ret_share && m->gave_up)
        mrg_doubt(m->all, a.type, TOO_WIDE);
    return SLUICE_OK;
}

/* Adds the terms of an endpoint that was made with its link. */
static sluice_status read_endpoint(matcher *m, mrg_ref row, st_table_reader *edges, unsigned end, mrg_ref *ret_new,
                                   sluice_error *err)
{
    const st_join_side link = {.reader = edges, .use = end ? ST_RUN_TO : ST_RUN_FROM};
    mrg_ref node = {.side = row.side, .type = end ? edges->type->to : edges->type->from};
    st_join_side nodes = {.use = ST_RUN_KEY};
    bool is_new = false;
    PF_TRY(mrg_twin_reader(m->all, node, &nodes.reader, err));
    PF_TRY(st_join_first(&link, row.place, &nodes, &node.place, err));
    if (node.place == ST_NOWHERE)
        return pf_fail(err, SLUICE_CORRUPT, "an edge lacks an endpoint");
    if (mrg_may_have_twins(nodes.reader->type))
        PF_TRY(mrg_is_new(m->all, node, &is_new, err));
    *ret_new = is_new ? node : *ret_new;
    return add_terms(m, node, (int)end, err);
}

/* ---- renames ---- */

static sluice_status find_namings(matcher *m, sluice_error *err)
{
    sluice_status status = SLUICE_OK;
    for (uint32_t side = 0; side < m->all->side_count && status == SLUICE_OK; side++) {
        const st_schema *schema = st_snapshot_view(mrg_stored_side(m->all->job, side))->schema;
        pf_buffer renames = {0};
        status = st_schema_renames(schema, m->all->schema, &renames, err);
        if (status == SLUICE_OK && renames.length > 0)
            status = PF_ARRAY_PUSH(&m->namings, err, schema);
        pf_buffer_free(&renames);
    }
    return status;
}

/* A term is in the pattern if the pattern is still found once both have changed by the same amount. */
static uint64_t rename_pattern(matcher *m, uint64_t id)
{
    for (size_t i = 0; i < m->renamed.count; i++) {
        const renamed_term term = m->renamed.items[i];
        const uint64_t sum = st_id_fingerprint(id);
        const uint64_t renamed = id ^ st_pattern_id(sum, 0) ^ st_pattern_id(sum + term.gain, 0);
        m->terms.items[term.at] += term.gain;
        id = find_pattern(m, renamed) ? renamed : id;
    }
    return id;
}

/* The id that the row's MERGE would give it under the names of the merged schema. */
static sluice_status translate_id(matcher *m, mrg_ref row, const mrg_identity *identity, uint64_t *ret_id,
                                  sluice_error *err)
{
    st_pattern_link shape = {0};
    const bool is_link = identity->reader->type->edge && st_id_may_be_link(identity->id, &shape);
    *ret_id = identity->id;
    for (size_t i = 0; i < m->namings.count && *ret_id == identity->id && (is_link || st_id_may_have_pattern(*ret_id));
         i++) {
        m->naming = m->namings.items[i];
        m->terms.count = m->renamed.count = m->labels = 0;
        PF_TRY(add_terms(m, row, -1, err));
        for (unsigned end = 0; end < 2; end++)
            if (is_link && shape.creates[end])
                PF_TRY(read_endpoint(m, row, identity->reader, end, &(mrg_ref){0}, err));
        if (m->renamed.count > 0 && find_pattern(m, identity->id))
            *ret_id = rename_pattern(m, identity->id);
    }
    m->naming = NULL;
    return SLUICE_OK;
}

/* ---- joining ---- */

static int compare_claims(const void *a, const void *b)
{
    return pf_compare_u64(&((const claim *)a)->hash, &((const claim *)b)->hash);
}

/* `id`: the row's, if its pattern is to be verified; else 0. */
static sluice_status put_claim(matcher *m, mrg_ref row, uint64_t hash, uint64_t id, sluice_error *err)
{
    const claim own = {.hash = hash, .row = row};
    bool fits = false;
    if (st_mix(hash) % m->parts != m->part)
        return SLUICE_OK;
    if (row.side == m->build)
        return PF_ARRAY_PUSH(&m->claims, err, own);
    claim *first = m->claims.items + PF_ARRAY_LOWER_BOUND(&m->claims, &own, compare_claims);
    const claim *end = m->claims.items + m->claims.count;
    if (first == end || first->hash != hash)
        return SLUICE_OK;
    PF_TRY(mrg_is_new(m->all, row, &fits, err));
    if (fits && id && first + 1 < end && first[1].hash == hash) /* many rows may have left one pattern */
        PF_TRY(share_pattern(m, row, row, id, &fits, err));
    for (const claim *other = first + first->spent; fits && other < end && other->hash == hash; other++) {
        bool twin = false;
        PF_TRY(mrg_is_new(m->all, other->row, &twin, err));
        first->spent += !twin && other == first + first->spent;
        if (twin && id)
            PF_TRY(share_pattern(m, row, other->row, id, &twin, err));
        if (twin && m->doubt)
            mrg_doubt(m->all, row.type, m->doubt);
        if (twin)
            return m->doubt ? SLUICE_OK : mrg_fuse(m->all, row, other->row, err);
    }
    return SLUICE_OK;
}

static uint64_t count_rows(const matcher *m, uint32_t side, uint32_t index, bool edges)
{
    return m->all->schema->types[index].edge == edges ? st_row_set_count(*mrg_added_rows(m->all, side, index)) : 0;
}

static sluice_status visit_type(matcher *m, uint32_t side, uint32_t type, mrg_visit_fn *each, sluice_error *err)
{
    return mrg_visit(m->all, side, type, *mrg_added_rows(m->all, side, type), each, m, err);
}

/* The rows whose keys can record a pattern. */
static sluice_status visit_side(matcher *m, uint32_t side, bool edges, mrg_visit_fn *each, sluice_error *err)
{
    for (uint32_t i = 0; i < m->all->schema->type_count; i++)
        if (count_rows(m, side, i, edges) > 0 && st_has_generated_key(&m->all->schema->types[i]))
            PF_TRY(visit_type(m, side, i, each, err));
    return SLUICE_OK;
}

static sluice_status join(matcher *m, sluice_status (*put_claims)(matcher *, uint32_t, sluice_error *),
                          sluice_error *err)
{
    for (m->part = 0; m->part < m->parts; m->part++) {
        m->claims.count = 0;
        PF_TRY(put_claims(m, m->build, err));
        PF_ARRAY_SORT(&m->claims, compare_claims);
        if (m->claims.count > 0)
            PF_TRY(put_claims(m, m->build == MRG_TARGET ? MRG_SOURCE : MRG_TARGET, err));
    }
    return SLUICE_OK;
}

/* ---- unique values ---- */

static sluice_status claim_value(void *context, st_element row, st_datum value, sluice_error *err)
{
    matcher *m = context;
    const uint64_t hash = m->rule->digest + pf_xxh64_of(value.bytes, value.length);
    mrg_identity identity = {0};
    m->row.place = row.place;
    if (m->edges)
        PF_TRY(mrg_identify(m->all, m->row, &identity, err));
    return put_claim(m, m->row, mrg_between(&identity, hash), 0, err);
}

static sluice_status claim_values(matcher *m, uint32_t side, sluice_error *err)
{
    const st_schema *schema = m->all->schema;
    for (uint32_t i = 0; i < schema->type_count; i++) {
        const uint32_t rules = count_rows(m, side, i, m->edges) > 0 ? schema->rule_count : 0;
        m->row = (mrg_ref){.side = side, .type = i};
        for (uint32_t k = 0; k < rules; k++) {
            st_table_reader *reader = NULL;
            m->rule = &schema->rules[k];
            if (!st_rule_is_constraint(m->rule) || st_rule_extent(m->rule, &schema->types[i]) == ST_NO_ROWS)
                continue;
            PF_TRY(mrg_twin_reader(m->all, m->row, &reader, err));
            PF_TRY(st_rule_scan(m->rule, reader, *mrg_added_rows(m->all, side, i), m->all->job->options->watch,
                                claim_value, m, err));
        }
    }
    return SLUICE_OK;
}

/* ---- patterns ---- */

static bool is_undirected(uint64_t id)
{
    return st_id_may_have_pattern(id) && (id & ST_ID_UNDIRECTED) != 0;
}

static sluice_status claim_pattern(void *context, mrg_ref row, const mrg_identity *identity, sluice_error *err)
{
    matcher *m = context;
    uint64_t id;
    PF_TRY(translate_id(m, row, identity, &id, err));
    m->has_undirected[row.side] |= m->edges && is_undirected(id);
    if (st_id_may_have_pattern(id))
        return put_claim(m, row, mrg_between(identity, st_id_fingerprint(id)), id, err);
    return m->edges && st_id_may_be_link(id, &(st_pattern_link){0})
               ? put_claim(m, row, mrg_between(identity, id), 0, err)
               : SLUICE_OK;
}

static sluice_status claim_patterns(matcher *m, uint32_t side, sluice_error *err)
{
    return visit_side(m, side, m->edges, claim_pattern, err);
}

static sluice_status claim_opposite(void *context, mrg_ref row, const mrg_identity *identity, sluice_error *err)
{
    uint64_t id;
    PF_TRY(translate_id(context, row, identity, &id, err));
    const uint64_t hash =
        (row.side == MRG_TARGET ? mrg_between : mrg_between_reversed)(identity, st_id_fingerprint(id));
    return is_undirected(id) ? put_claim(context, row, hash, id, err) : SLUICE_OK;
}

static sluice_status claim_opposites(matcher *m, uint32_t side, sluice_error *err)
{
    return visit_side(m, side, true, claim_opposite, err);
}

/* ---- rows that record no pattern ---- */

static sluice_status claim_named(void *context, mrg_ref row, const mrg_identity *identity, sluice_error *err)
{
    matcher *m = context;
    mrg_element element;
    uint64_t hash;
    PF_TRY(mrg_twin_element(m->all, row, &element, err));
    PF_TRY(mrg_named_hash(&m->named, &m->all->room, &element, &hash, err));
    return hash ? put_claim(m, row, mrg_between(identity, hash), 0, err) : SLUICE_OK;
}

static sluice_status claim_all_named(matcher *m, uint32_t side, sluice_error *err)
{
    for (uint32_t i = 0; i < m->all->schema->type_count; i++)
        if (count_rows(m, side, i, m->edges) > 0 && mrg_named_fits(&m->named, &m->all->schema->types[i]))
            PF_TRY(visit_type(m, side, i, claim_named, err));
    return SLUICE_OK;
}

/* Edges without a key are similar if they have the same endpoints, unless patterns are named; other rows need the same values too. */
static sluice_status claim_similar(void *context, mrg_ref row, const mrg_identity *identity, sluice_error *err)
{
    matcher *m = context;
    const mrg_set *known = mrg_sets_find(&m->all->classes, identity->name);
    uint64_t sum = 0;
    m->terms.count = 0;
    if (m->all->job->result->warning[0] || (known && known->value != UINT64_C(1) << row.side))
        return SLUICE_OK;
    if (!m->edges || !mrg_is_keyless(identity->reader->type) || m->all->job->options->pair_count > 0)
        PF_TRY(add_terms(m, row, -1, err));
    for (size_t i = 0; i < m->terms.count; i++)
        sum += m->terms.items[i];
    return put_claim(m, row, mrg_between(identity, sum), 0, err);
}

static sluice_status claim_all_similar(matcher *m, uint32_t side, sluice_error *err)
{
    return visit_type(m, side, m->row.type, claim_similar, err);
}

/* Equal nodes with generated keys are common, as the new nodes of different paths. */
static sluice_status doubt_similar(matcher *m, sluice_error *err)
{
    m->parts = 1;
    for (m->row.type = 0; m->row.type < m->all->schema->type_count; m->row.type++) {
        const bool keyless = mrg_is_keyless(&m->all->schema->types[m->row.type]);
        const uint64_t ours = count_rows(m, MRG_TARGET, m->row.type, m->edges);
        const uint64_t theirs = count_rows(m, MRG_SOURCE, m->row.type, m->edges);
        m->doubt = keyless ? NO_KEY : NO_PATTERN;
        if ((keyless || m->edges) && ours > 0 && theirs > 0 && ours <= SIMILAR_MAX && theirs <= SIMILAR_MAX)
            PF_TRY(join(m, claim_all_similar, err));
    }
    return SLUICE_OK;
}

/* ---- paths ---- */

/* Warns if the search gave up for a link of each side with this hash. */
static sluice_status doubt_link(matcher *m, mrg_ref row, uint64_t hash, sluice_error *err)
{
    const size_t side = pf_number_map_find(&m->doubtful, hash);
    if (side == PF_NO_POSITION)
        return pf_number_map_add(&m->doubtful, hash, row.side, err);
    if (side != row.side)
        mrg_doubt(m->all, row.type, TOO_WIDE);
    return SLUICE_OK;
}

static sluice_status add_link(void *context, mrg_ref row, const mrg_identity *identity, sluice_error *err)
{
    matcher *m = context;
    path_link link = {.row = row, .nodes = {{.place = ST_NOWHERE}, {.place = ST_NOWHERE}}};
    st_pattern_link shape;
    if (!st_id_may_be_link(identity->id, &shape))
        return SLUICE_OK;
    PF_TRY(translate_id(m, row, identity, &link.id, err));
    m->terms.count = m->labels = 0;
    PF_TRY(add_terms(m, row, -1, err));
    for (unsigned end = 0; end < 2; end++) {
        if (shape.creates[end])
            PF_TRY(read_endpoint(m, row, identity->reader, end, &link.nodes[end], err));
        if (link.nodes[end].place == ST_NOWHERE) {
            link.bound = identity->ends[end];
            continue;
        }
        link.name = link.name ? link.name : identity->ends[end];
        PF_TRY(mrg_sets_join(&m->nodes, link.name, identity->ends[end], err));
    }
    if (!link.name)
        return SLUICE_OK;
    link.pattern = find_pattern(m, link.id);
    link.gave_up = !link.pattern && m->gave_up;
    return PF_ARRAY_PUSH(&m->links, err, link);
}

/* Once its bound endpoint has its leader. A link that has left its pattern makes its path equal to no other. */
static sluice_status hash_link(matcher *m, path_link *link, sluice_error *err)
{
    path *own = &m->paths[link->path];
    mrg_identity edge;
    PF_TRY(mrg_step(m->all->job, m->all->steps++, err));
    PF_TRY(mrg_identify(m->all, link->row, &edge, err));
    for (unsigned end = 0; end < 2; end++)
        edge.ends[end] = link->nodes[end].place == ST_NOWHERE ? edge.ends[end] : 0;
    if (link->gave_up)
        PF_TRY(doubt_link(m, link->row, mrg_between(&edge, link->id), err));
    link->hash = st_mix(link->pattern ? mrg_between(&edge, st_mix(link->pattern) + link->id) : edge.name);
    link->next = own->hashed;
    own->hashed = link;
    own->hash += link->hash;
    return --own->unhashed == 0 ? PF_ARRAY_PUSH(&m->ready, err, link->path) : SLUICE_OK;
}

static sluice_status find_paths(matcher *m, sluice_error *err)
{
    PF_TRY(visit_side(m, m->build, true, add_link, err));
    if (m->links.count == 0)
        return SLUICE_OK;
    PF_TRY(visit_side(m, m->build == MRG_TARGET ? MRG_SOURCE : MRG_TARGET, true, add_link, err));
    PF_TRY(PF_NEW(m->paths, m->nodes.all.count, err));
    for (path_link *link = m->links.items; link < m->links.items + m->links.count; link++) {
        link->path = mrg_sets_find(&m->nodes, link->name)->parent;
        m->paths[link->path].unhashed++;
    }
    for (path_link *link = m->links.items; link < m->links.items + m->links.count; link++) {
        const mrg_set *start = mrg_sets_find(&m->nodes, link->bound);
        if (start) {
            link->next = m->paths[start->parent].waiting;
            m->paths[start->parent].waiting = link;
        } else {
            PF_TRY(hash_link(m, link, err));
        }
    }
    return SLUICE_OK;
}

static sluice_status claim_paths(matcher *m, uint32_t side, sluice_error *err)
{
    for (size_t i = m->matched; i < m->ready.count; i++) {
        const path *own = &m->paths[m->ready.items[i]];
        for (const path_link *link = own->hashed; link && link->row.side == side; link = link->next)
            for (unsigned end = 0; end < 2; end++)
                if (link->nodes[end].place != ST_NOWHERE)
                    PF_TRY(put_claim(m, link->nodes[end], st_mix(own->hash) + link->hash + end, 0, err));
        PF_TRY(mrg_step(m->all->job, m->all->steps++, err));
    }
    return SLUICE_OK;
}

/* In topological order, a level at a time. Equal paths are on the same level. */
static sluice_status match_paths(matcher *m, sluice_error *err)
{
    m->parts = 1;
    PF_TRY(find_paths(m, err));
    while (m->matched < m->ready.count) {
        PF_TRY(join(m, claim_paths, err));
        for (const size_t end = m->ready.count; m->matched < end; m->matched++)
            for (path_link *link = m->paths[m->ready.items[m->matched]].waiting, *next; link; link = next) {
                next = link->next;
                PF_TRY(hash_link(m, link, err));
            }
    }
    return SLUICE_OK;
}

static sluice_status match(matcher *m, sluice_error *err)
{
    uint64_t rows[2] = {0};
    for (uint32_t i = 0; i < 2 * m->all->schema->type_count; i++)
        rows[i % 2] += count_rows(m, i % 2, i / 2, m->edges);
    m->build = rows[MRG_TARGET] < rows[MRG_SOURCE] ? MRG_TARGET : MRG_SOURCE;
    if (rows[m->build] == 0)
        return SLUICE_OK;
    m->parts = mrg_count_passes(2 * rows[m->build] * sizeof(claim));
    PF_TRY(find_namings(m, err));
    PF_TRY(join(m, claim_values, err));
    PF_TRY(join(m, claim_patterns, err));
    for (size_t i = 0; i < m->all->job->options->pair_count; i++) {
        PF_TRY(mrg_named_parse(m->all->schema, m->all->job->options->pairs[i], &m->named, err));
        PF_TRY(join(m, claim_all_named, err));
    }
    if (m->has_undirected[MRG_TARGET] && m->has_undirected[MRG_SOURCE])
        PF_TRY(join(m, claim_opposites, err));
    if (!m->edges)
        PF_TRY(match_paths(m, err));
    return doubt_similar(m, err);
}

sluice_status mrg_match(mrg_twins *all, bool edges, sluice_error *err)
{
    matcher m = {.all = all, .edges = edges};
    const sluice_status status = match(&m, err);
    pf_number_map_free(&m.doubtful);
    PF_ARRAY_FREE(&m.claims);
    PF_ARRAY_FREE(&m.terms);
    PF_ARRAY_FREE(&m.namings);
    PF_ARRAY_FREE(&m.renamed);
    PF_ARRAY_FREE(&m.links);
    PF_ARRAY_FREE(&m.ready);
    mrg_sets_free(&m.nodes);
    free(m.paths);
    return status;
}
