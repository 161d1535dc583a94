/*
 * The order of the steps that find twins, and steps 1 to 4 (merge_match.h).
 *
 * Each of these is a join on hashes, called offers. Those of the smaller side are held in memory, in several passes if
 * necessary. Rows that cannot have a twin are dropped first: those whose labels no added row of the other side has, and
 * edges between nodes that it has added no edge between. Rows that have their twin offer nothing to later steps.
 */
#include "adapters/merge/twins/merge_match.h"
#include "adapters/merge/rows/merge_rows.h"
#include "adapters/merge/twins/merge_sieve.h"
#include "store/labels/rule_values.h"

#define WINDOW_OFFERS 32u /* whose lookups wait for memory together */
#define FEW_IN_MANY   16u /* times as many edges as the other side has added, beyond which those are looked up */

/* ---- joining ---- */

typedef struct offer { /* those with one hash are a list, in the order of their rows */
    mrg_ref row;
    size_t next;
    size_t last, unspent; /* in the first of a list; the rows before `unspent` are no longer new */
} offer;
#define OFFER_BYTES (2 * sizeof(offer) + 64) /* with its slot in the map, while both grow */

typedef struct waiting_offer {
    uint64_t hash, id;
    size_t list;                        /* that has its hash */
    mrg_identified rows[MRG_ANCESTORS]; /* per side: its own, and one of that list */
} waiting_offer;

struct mrg_pairing {
    mrg_matcher *m;
    uint64_t part, parts;
    PF_ARRAY(offer) offers;
    pf_number_map lists; /* by hash */
    uint32_t side;       /* that is offering */
    uint32_t waiting;
    waiting_offer window[WINDOW_OFFERS];
};

static sluice_status add_offer(mrg_pairing *pairing, mrg_ref row, uint64_t hash, sluice_error *err)
{
    const size_t at = pairing->offers.count, list = pf_number_map_find(&pairing->lists, hash);
    PF_TRY(PF_ARRAY_PUSH(&pairing->offers, err, (offer){row, PF_NO_POSITION, at, at}));
    if (list == PF_NO_POSITION)
        return pf_number_map_add(&pairing->lists, hash, at, err);
    offer *first = &pairing->offers.items[list];
    pairing->offers.items[first->last].next = at;
    first->last = at;
    return SLUICE_OK;
}

/* Fuses a row of the larger side with the first of its list that can be its twin. */
static sluice_status take_offer(mrg_pairing *pairing, waiting_offer *own, sluice_error *err)
{
    mrg_matcher *m = pairing->m;
    offer *const offers = pairing->offers.items, *first = &offers[own->list];
    const mrg_ref row = own->rows[pairing->side].row;
    mrg_identified *other = &own->rows[m->smaller];
    bool fits = false;
    PF_TRY(mrg_is_new_as(m->all, &own->rows[pairing->side], &fits, err));
    if (fits && own->id && first->next != PF_NO_POSITION) { /* many rows may have left one pattern */
        PF_TRY(mrg_share_pattern(&m->terms, row, row, own->id, &fits, err));
        if (m->terms.gave_up)
            return mrg_propose(m, row, first->row, MRG_TOO_WIDE, err);
    }
    for (size_t at = first->unspent; fits && at != PF_NO_POSITION; at = offers[at].next) {
        bool twin = false;
        other->row = offers[at].row;
        if (at != own->list) /* else it is identified */
            PF_TRY(mrg_identify(m->all, other->row, &other->identity, err));
        PF_TRY(mrg_is_new_as(m->all, other, &twin, err));
        if (!twin && at == first->unspent)
            first->unspent = offers[at].next;
        if (twin && own->id) {
            PF_TRY(mrg_share_pattern(&m->terms, row, other->row, own->id, &twin, err));
            if (m->terms.gave_up)
                PF_TRY(mrg_propose(m, row, other->row, MRG_TOO_WIDE, err));
        }
        if (twin)
            return mrg_fuse(m->all, own->rows, err);
    }
    return SLUICE_OK;
}

/* Identifying a row prefetches its class, so all rows are identified before the first is fused. */
static sluice_status take_offers(mrg_pairing *pairing, waiting_offer *window, uint32_t count, sluice_error *err)
{
    for (waiting_offer *own = window; own < window + count; own++) {
        own->list = pf_number_map_find(&pairing->lists, own->hash);
        if (own->list == PF_NO_POSITION)
            continue;
        own->rows[pairing->m->smaller].row = pairing->offers.items[own->list].row;
        for (uint32_t side = 0; side < MRG_ANCESTORS; side++)
            PF_TRY(mrg_identify(pairing->m->all, own->rows[side].row, &own->rows[side].identity, err));
    }
    for (waiting_offer *own = window; own < window + count; own++)
        if (own->list != PF_NO_POSITION)
            PF_TRY(take_offer(pairing, own, err));
    return SLUICE_OK;
}

static sluice_status empty_window(mrg_pairing *pairing, sluice_error *err)
{
    const uint32_t count = pairing->waiting;
    pairing->waiting = 0;
    if (pairing->side != pairing->m->smaller)
        return take_offers(pairing, pairing->window, count, err);
    for (const waiting_offer *own = pairing->window; own < pairing->window + count; own++)
        PF_TRY(add_offer(pairing, own->rows[pairing->side].row, own->hash, err));
    return SLUICE_OK;
}

sluice_status mrg_offer(mrg_pairing *pairing, mrg_ref row, uint64_t hash, uint64_t id, sluice_error *err)
{
    PF_ASSERT(row.side == pairing->side);
    if (pairing->parts > 1 && st_mix(hash) % pairing->parts != pairing->part)
        return SLUICE_OK;
    waiting_offer *own = &pairing->window[pairing->waiting++];
    own->hash = hash;
    own->id = id;
    own->rows[row.side].row = row;
    pf_number_map_prefetch(&pairing->lists, hash);
    return pairing->waiting == WINDOW_OFFERS ? empty_window(pairing, err) : SLUICE_OK;
}

static sluice_status offer_side(mrg_pairing *pairing, uint32_t side, mrg_offers_fn *offers, void *context,
                                sluice_error *err)
{
    pairing->side = side;
    PF_TRY(offers(pairing, context, side, err));
    return empty_window(pairing, err);
}

sluice_status mrg_pair_up(mrg_matcher *m, uint64_t parts, mrg_offers_fn *offers, void *context, sluice_error *err)
{
    mrg_pairing pairing = {.m = m, .parts = parts};
    sluice_status status = SLUICE_OK;
    for (; pairing.part < parts && status == SLUICE_OK; pairing.part++) {
        pairing.offers.count = 0;
        pf_number_map_clear(&pairing.lists);
        status = offer_side(&pairing, m->smaller, offers, context, err);
        if (status == SLUICE_OK && pairing.offers.count > 0)
            status = offer_side(&pairing, mrg_other_side(m->smaller), offers, context, err);
    }
    PF_ARRAY_FREE(&pairing.offers);
    pf_number_map_free(&pairing.lists);
    return status;
}

/* ---- unique values ---- */

typedef struct unique_scan {
    const st_rule *rule;
    mrg_ref row;
    mrg_unique_fn *each;
    void *context;
} unique_scan;

static sluice_status hash_value(void *context, st_element row, st_datum value, sluice_error *err)
{
    unique_scan *scan = context;
    scan->row.place = row.place;
    return scan->each(scan->context, scan->row, scan->rule->digest + pf_xxh64_of(value.bytes, value.length), err);
}

sluice_status mrg_visit_unique(const mrg_matcher *m, uint32_t side, mrg_unique_fn *each, void *context,
                               sluice_error *err)
{
    const st_schema *schema = m->all->schema;
    for (uint32_t i = 0; i < schema->type_count; i++) {
        const st_row_set *rows = *mrg_added_rows(m->all, side, i);
        if (schema->types[i].edge != m->edges || st_row_set_count(rows) == 0)
            continue;
        for (uint32_t k = 0; k < schema->rule_count; k++) {
            unique_scan scan = {&schema->rules[k], {.side = side, .type = i}, each, context};
            st_table_reader *reader = NULL;
            if (!st_rule_is_constraint(scan.rule) || st_rule_extent(scan.rule, &schema->types[i]) == ST_NO_ROWS)
                continue;
            PF_TRY(mrg_twin_reader(m->all, scan.row, &reader, err));
            PF_TRY(st_rule_scan(scan.rule, reader, rows, m->all->job->options->watch, hash_value, &scan, err));
        }
    }
    return SLUICE_OK;
}

static sluice_status offer_value(void *context, mrg_ref row, uint64_t hash, sluice_error *err)
{
    mrg_pairing *pairing = context;
    mrg_identity identity = {0};
    if (pairing->m->edges)
        PF_TRY(mrg_identify(pairing->m->all, row, &identity, err));
    return mrg_offer(pairing, row, mrg_between(&identity, hash), 0, err);
}

static sluice_status offer_values(mrg_pairing *pairing, void *context, uint32_t side, sluice_error *err)
{
    (void)context;
    return mrg_visit_unique(pairing->m, side, offer_value, pairing, err);
}

/* ---- equal patterns ---- */

typedef struct pattern_scan {
    mrg_pairing *pairing;
    bool opposite;
    bool has_undirected[MRG_ANCESTORS];
} pattern_scan;

static sluice_status offer_pattern(void *context, mrg_ref row, const mrg_identity *identity, sluice_error *err)
{
    pattern_scan *scan = context;
    mrg_matcher *m = scan->pairing->m;
    uint64_t id;
    PF_TRY(mrg_translate_id(&m->terms, row, identity, &id, err));
    if (!st_id_may_have_pattern(id))
        return m->edges && !scan->opposite && st_id_may_be_link(id, &(st_pattern_link){0})
                   ? mrg_offer(scan->pairing, row, mrg_between(identity, st_link_without_traits(id)), 0, err)
                   : SLUICE_OK;
    const bool undirected = m->edges && st_id_is_undirected(id), reverses = scan->opposite && row.side == MRG_SOURCE;
    const uint64_t hash = (reverses ? mrg_between_reversed : mrg_between)(identity, st_id_fingerprint(id));
    scan->has_undirected[row.side] |= undirected;
    return undirected || !scan->opposite ? mrg_offer(scan->pairing, row, hash, id, err) : SLUICE_OK;
}

static sluice_status offer_patterns(mrg_pairing *pairing, void *context, uint32_t side, sluice_error *err)
{
    pattern_scan *scan = context;
    scan->pairing = pairing;
    return mrg_visit_sets(pairing->m->all, side, pairing->m->patterned, offer_pattern, scan, err);
}

/* ---- named patterns ---- */

typedef struct named_scan {
    mrg_pairing *pairing;
    const mrg_named *given;
    mrg_named named; /* the same, or with all properties */
} named_scan;

static sluice_status hash_named(mrg_matcher *m, const mrg_named *named, mrg_ref row, uint64_t *ret_hash,
                                sluice_error *err)
{
    mrg_element element;
    *ret_hash = 0;
    if (!mrg_named_fits(named, &m->all->schema->types[row.type]))
        return SLUICE_OK;
    PF_TRY(mrg_twin_element(m->all, row, &element, err));
    return mrg_named_hash(named, &m->all->room, &element, ret_hash, err);
}

sluice_status mrg_compare_named(mrg_matcher *m, const mrg_ref rows[MRG_ANCESTORS], bool *ret_named, bool *ret_agree,
                                sluice_error *err)
{
    *ret_named = *ret_agree = false;
    for (size_t i = 0; i < m->named.count; i++) {
        uint64_t ours, theirs;
        PF_TRY(hash_named(m, &m->named.items[i], rows[MRG_TARGET], &ours, err));
        PF_TRY(hash_named(m, &m->named.items[i], rows[MRG_SOURCE], &theirs, err));
        *ret_named |= ours && theirs && !m->named.items[i].all_properties;
        *ret_agree |= ours && ours == theirs;
    }
    return SLUICE_OK;
}

static sluice_status offer_named(void *context, mrg_ref row, const mrg_identity *identity, sluice_error *err)
{
    named_scan *scan = context;
    mrg_matcher *m = scan->pairing->m;
    uint64_t hash = 0;
    if (!mrg_is_paired(m->all, row.side, identity->name))
        PF_TRY(hash_named(m, &scan->named, row, &hash, err));
    return hash ? mrg_offer(scan->pairing, row, mrg_between(identity, hash), 0, err) : SLUICE_OK;
}

static sluice_status offer_all_named(mrg_pairing *pairing, void *context, uint32_t side, sluice_error *err)
{
    named_scan *scan = context;
    mrg_twins *all = pairing->m->all;
    scan->pairing = pairing;
    for (uint32_t i = 0; i < all->schema->type_count; i++)
        if (all->schema->types[i].edge == pairing->m->edges && mrg_named_fits(scan->given, &all->schema->types[i]))
            PF_TRY(mrg_visit(all, side, i, *mrg_added_rows(all, side, i), offer_named, scan, err));
    return SLUICE_OK;
}

/* Where several rows agree in a pattern, those that are equal in all properties go together. */
static sluice_status match_named(mrg_matcher *m, uint64_t parts, sluice_error *err)
{
    for (size_t i = 0; i < m->named.count; i++) {
        named_scan scan = {.given = &m->named.items[i], .named = m->named.items[i]};
        scan.named.all_properties = true;
        PF_TRY(mrg_pair_up(m, parts, offer_all_named, &scan, err));
        scan.named.all_properties = false;
        if (!scan.given->all_properties)
            PF_TRY(mrg_pair_up(m, parts, offer_all_named, &scan, err));
    }
    return SLUICE_OK;
}

/* ---- rows that cannot have a twin ---- */

static bool has_fixed_labels(const st_type_def *type)
{
    return !type->shared && !st_type_stores_labels(type) && st_type_label_count(type) > 0;
}

static uint64_t hash_label(const st_type_def *type, uint32_t index)
{
    return pf_xxh64_of(st_type_label(type, index), strlen(st_type_label(type, index)));
}

/* Only a pattern without a label matches a row whose labels all differ from those of its own row. */
static sluice_status drop_other_labels(mrg_twins *all, uint32_t side, bool edges, pf_number_map *labels,
                                       sluice_error *err)
{
    const st_type_def *types = all->schema->types;
    pf_number_map_clear(labels);
    for (uint32_t i = 0; i < all->schema->type_count; i++) {
        if (types[i].edge != edges || st_row_set_count(*mrg_added_rows(all, mrg_other_side(side), i)) == 0)
            continue;
        if (!has_fixed_labels(&types[i]))
            return SLUICE_OK;
        for (uint32_t k = 0; k < st_type_label_count(&types[i]); k++)
            PF_TRY(pf_number_map_add(labels, hash_label(&types[i], k), 0, err));
    }
    for (uint32_t i = 0; i < all->schema->type_count; i++) {
        bool may_match = types[i].edge != edges || !has_fixed_labels(&types[i]);
        for (uint32_t k = 0; !may_match && k < st_type_label_count(&types[i]); k++)
            may_match = pf_number_map_find(labels, hash_label(&types[i], k)) != PF_NO_POSITION;
        if (!may_match) {
            st_row_set_free(*mrg_added_rows(all, side, i));
            *mrg_added_rows(all, side, i) = NULL;
        }
    }
    return SLUICE_OK;
}

/* Can edges of this type meet only those of the same type and direction, whose start nodes have the same keys? */
static bool meets_only_own_type(const mrg_twins *all, uint32_t side, uint32_t index)
{
    const st_type_def *types = all->schema->types, *own = &types[index];
    if (!mrg_is_keyless(own) || own->shared || mrg_may_have_twins(&types[own->from]) || all->job->retyped)
        return false;
    for (uint32_t i = 0; i < all->schema->type_count; i++)
        if (i != index && types[i].edge && st_row_set_count(*mrg_added_rows(all, mrg_other_side(side), i)) > 0 &&
            st_type_may_have_label(&types[i], st_type_label(own, 0)))
            return false;
    return true;
}

/* Spares reading a large load of edges: the other side's few start nodes are looked up in it. */
static sluice_status drop_other_starts(mrg_twins *all, uint32_t side, uint32_t type, sluice_error *err)
{
    st_row_set **rows = mrg_added_rows(all, side, type), *kept = NULL;
    st_join_side many = {.rows = *rows, .use = ST_RUN_FROM};
    st_join_side few = {.rows = *mrg_added_rows(all, mrg_other_side(side), type), .use = ST_RUN_FROM};
    if (st_row_set_count(few.rows) == 0 || st_row_set_count(many.rows) <= FEW_IN_MANY * st_row_set_count(few.rows) ||
        !meets_only_own_type(all, side, type))
        return SLUICE_OK;
    PF_TRY(mrg_twin_reader(all, (mrg_ref){.side = side, .type = type}, &many.reader, err));
    PF_TRY(mrg_twin_reader(all, (mrg_ref){.side = mrg_other_side(side), .type = type}, &few.reader, err));
    PF_TRY(st_row_set_new(&kept, err));
    const sluice_status status = mrg_semi_join(all->job, many, few, kept, err);
    st_row_set_free(*rows);
    *rows = kept;
    return status;
}

static uint32_t find_smaller(const mrg_twins *all, bool edges)
{
    return mrg_count_added(all, MRG_TARGET, edges) < mrg_count_added(all, MRG_SOURCE, edges) ? MRG_TARGET : MRG_SOURCE;
}

static sluice_status drop_unrelated(mrg_twins *all, bool edges, sluice_error *err)
{
    pf_number_map labels = {0};
    sluice_status status = SLUICE_OK;
    for (uint32_t side = 0; side < MRG_ANCESTORS && status == SLUICE_OK; side++)
        status = drop_other_labels(all, side, edges, &labels, err);
    pf_number_map_free(&labels);
    PF_TRY(status);
    for (uint32_t i = 0; edges && i < all->schema->type_count; i++)
        for (uint32_t side = 0; side < MRG_ANCESTORS && all->schema->types[i].edge; side++)
            PF_TRY(drop_other_starts(all, side, i, err));
    const uint32_t smaller = find_smaller(all, true);
    return edges && mrg_count_added(all, smaller, true) > 0 ? mrg_sift_endpoints(all, smaller, err) : SLUICE_OK;
}

/* ---- all steps ---- */

static sluice_status match(mrg_matcher *m, sluice_error *err)
{
    const co_merge_options *options = m->all->job->options;
    const uint64_t parts = mrg_count_passes(mrg_count_added(m->all, m->smaller, m->edges) * OFFER_BYTES);
    pattern_scan patterns = {0};
    PF_TRY(mrg_terms_begin(&m->terms, m->all, err));
    PF_TRY(PF_ARRAY_RESERVE(&m->named, options->pair_count, err));
    for (; m->named.count < options->pair_count; m->named.count++)
        PF_TRY(mrg_named_parse(m->all->schema, options->pairs[m->named.count], &m->named.items[m->named.count], err));
    PF_TRY(mrg_sift_patterned(m->all, m->edges, &m->patterned, err));
    if (m->all->schema->open)
        PF_TRY(mrg_pair_up(m, parts, offer_values, NULL, err));
    if (m->edges)
        PF_TRY(mrg_match_parallels(m, parts, err));
    PF_TRY(mrg_drop_paired(m->all, m->patterned, err));
    PF_TRY(mrg_pair_up(m, parts, offer_patterns, &patterns, err));
    PF_TRY(match_named(m, parts, err));
    PF_TRY(mrg_drop_paired(m->all, m->patterned, err));
    patterns.opposite = patterns.has_undirected[MRG_TARGET] && patterns.has_undirected[MRG_SOURCE];
    if (patterns.opposite)
        PF_TRY(mrg_pair_up(m, parts, offer_patterns, &patterns, err));
    if (!m->edges)
        PF_TRY(mrg_match_equal_paths(m, err));
    PF_TRY(mrg_match_patterns(m, err));
    if (!m->edges)
        PF_TRY(mrg_match_embedded_paths(m, err));
    PF_TRY(mrg_drop_paired(m->all, m->all->added, err));
    return options->keeps_apart ? SLUICE_OK : mrg_report_alike(m, err);
}

sluice_status mrg_match(mrg_twins *all, bool edges, sluice_error *err)
{
    PF_TRY(drop_unrelated(all, edges, err));
    mrg_matcher m = {.all = all, .edges = edges, .smaller = find_smaller(all, edges)};
    if (mrg_count_added(all, m.smaller, edges) == 0)
        return SLUICE_OK;
    const sluice_status status = match(&m, err);
    mrg_terms_free(&m.terms);
    mrg_shapes_free(&m.link_shapes);
    mrg_free_side_sets(all, m.path_nodes);
    mrg_free_side_sets(all, m.patterned);
    mrg_advice_free(m.advice);
    pf_number_map_free(&m.matches);
    PF_ARRAY_FREE(&m.named);
    PF_ARRAY_FREE(&m.links);
    PF_ARRAY_FREE(&m.proposals);
    PF_ARRAY_FREE(&m.doubts);
    return status;
}
