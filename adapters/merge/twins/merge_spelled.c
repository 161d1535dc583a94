/*
 * Twins that two differently spelled MERGEs have made (step 6 of merge_match.h), and the proposals of steps 6 and 7.
 *
 * The pattern of each side's new rows is matched against all rows that the other side has added, as if that MERGE ran
 * there. The pattern of a link counts for its relationship alone, once the nodes are paired.
 *
 * | the pattern matches                                        | the rows                                         |
 * |------------------------------------------------------------|--------------------------------------------------|
 * | one row, which MERGE made                                  | are proposed as twins                            |
 * | one row that a load or CREATE made                         | stay two                                         |
 * | one row, but the rest of its path is not known to match    | stay two                                         |
 * | several rows                                               | stay apart                                       |
 * | a directed MERGE of the source, against the target's arrow | stay two: a twin would lose its                  |
 * |                                                            | direction, because the target is never rewritten |
 */
#include "adapters/merge/twins/merge_match.h"
#include "adapters/merge/twins/merge_sieve.h"
#include "adapters/merge/twins/merge_tally.h"

#define SIFTED_RATIO 4u     /* nodes for each pattern of the other side, from which sifting them saves time */
#define DOUBTS_MAX   16384u /* that wait for a later step to resolve them; further ones are warned of at once */

/* ---- proposals ---- */

static sluice_status read_pattern(mrg_matcher *m, mrg_ref row, mrg_pattern *ret_pattern, sluice_error *err)
{
    mrg_identity identity;
    PF_TRY(mrg_identify(m->all, row, &identity, err));
    return mrg_read_pattern(&m->terms, row, &identity, ret_pattern, err);
}

sluice_status mrg_was_merged(mrg_matcher *m, mrg_ref row, bool *ret_was, sluice_error *err)
{
    const st_row_set *made = m->path_nodes ? m->path_nodes[mrg_side_slot(row.side, row.type)] : NULL;
    mrg_pattern pattern = {.found = made && st_row_set_contains(made, row.place)};
    if (!pattern.found)
        PF_TRY(read_pattern(m, row, &pattern, err));
    *ret_was = pattern.found;
    return SLUICE_OK;
}

/* Notes two rows that may be twins, if the search could not decide it. Any other obstacle shows that they are none. */
static sluice_status add_doubt(mrg_matcher *m, const mrg_proposal *doubt, sluice_error *err)
{
    if (doubt->obstacle != MRG_TOO_WIDE)
        return SLUICE_OK;
    return m->doubts.count < DOUBTS_MAX ? PF_ARRAY_PUSH(&m->doubts, err, *doubt)
                                        : mrg_advise(m, doubt->rows, doubt->obstacle, err);
}

sluice_status mrg_propose(mrg_matcher *m, mrg_ref a, mrg_ref b, mrg_obstacle obstacle, sluice_error *err)
{
    mrg_proposal proposal = {.obstacle = obstacle};
    PF_ASSERT(a.side == mrg_other_side(b.side));
    proposal.rows[a.side] = a;
    proposal.rows[b.side] = b;
    for (uint32_t side = 0; side < MRG_ANCESTORS; side++) {
        mrg_identity identity;
        bool is_new = false;
        PF_TRY(mrg_is_new(m->all, proposal.rows[side], &is_new, err));
        if (!is_new)
            return SLUICE_OK;
        PF_TRY(mrg_identify(m->all, proposal.rows[side], &identity, err));
        proposal.names[side] = identity.name;
    }
    return obstacle == MRG_NO_OBSTACLE ? PF_ARRAY_PUSH(&m->proposals, err, proposal) : add_doubt(m, &proposal, err);
}

/* Marks the proposals that give a row different twins. `first` maps a row's name to its first proposal. */
static sluice_status mark_competing(mrg_matcher *m, pf_number_map *first, sluice_error *err)
{
    mrg_proposal *all = m->proposals.items;
    for (unsigned round = 0; round < 2; round++) /* the second spreads the marks of the first proposals */
        for (size_t i = 0; i < MRG_ANCESTORS * m->proposals.count; i++) {
            mrg_proposal *own = &all[i / MRG_ANCESTORS];
            const uint32_t side = i % MRG_ANCESTORS, other = mrg_other_side(side);
            PF_TRY(pf_number_map_add(first, own->names[side], i / MRG_ANCESTORS, err));
            mrg_proposal *rival = &all[pf_number_map_find(first, own->names[side])];
            if (rival->names[other] != own->names[other] || rival->obstacle != MRG_NO_OBSTACLE)
                own->obstacle = rival->obstacle = MRG_AMBIGUOUS;
        }
    return SLUICE_OK;
}

static sluice_status fuse_proposal(mrg_matcher *m, const mrg_proposal *proposal, sluice_error *err)
{
    mrg_identified rows[MRG_ANCESTORS];
    for (uint32_t side = 0; side < MRG_ANCESTORS; side++) {
        rows[side].row = proposal->rows[side];
        PF_TRY(mrg_identify(m->all, rows[side].row, &rows[side].identity, err));
    }
    return mrg_fuse(m->all, rows, err);
}

sluice_status mrg_settle_proposals(mrg_matcher *m, sluice_error *err)
{
    pf_number_map first = {0};
    size_t fused = 0;
    const sluice_status status = mark_competing(m, &first, err);
    pf_number_map_free(&first);
    PF_TRY(status);
    PF_TRY(mrg_seek_other_orders(m, err));
    for (size_t i = 0; i < m->proposals.count; i++) {
        const mrg_proposal proposal = m->proposals.items[i];
        PF_TRY(mrg_step(m->all->job, m->all->steps++, err));
        if (proposal.obstacle != MRG_NO_OBSTACLE) {
            PF_TRY(add_doubt(m, &proposal, err));
        } else if (!mrg_is_paired(m->all, MRG_TARGET, proposal.names[MRG_TARGET])) { /* both sides may propose it */
            bool fuses = false;
            PF_TRY(mrg_judge_order(m, &proposal, &fuses, err));
            if (!fuses)
                continue;
            PF_TRY(fuse_proposal(m, &proposal, err));
            m->proposals.items[fused++] = proposal;
        }
    }
    m->proposals.count = fused;
    return SLUICE_OK;
}

/* ---- the patterns of one side against the rows of the other ---- */

typedef struct pattern_search {
    mrg_matcher *m;
    uint32_t side; /* of the patterns */
    mrg_shapes shapes;
    bool has_undirected;
} pattern_search;

static uint64_t sum_own_terms(const mrg_terms *terms)
{
    uint64_t sum = 0;
    for (size_t i = 0; i < terms->list.count; i++)
        sum += terms->list.items[i].in_pattern && terms->list.items[i].end == MRG_OWN ? terms->list.items[i].value : 0;
    return sum;
}

static sluice_status claim_pattern(mrg_tally *tally, pattern_search *search, mrg_ref row, const mrg_identity *identity,
                                   sluice_error *err)
{
    mrg_terms *terms = &search->m->terms;
    mrg_pattern pattern;
    if (mrg_is_paired(search->m->all, row.side, identity->name))
        return SLUICE_OK;
    PF_TRY(mrg_read_pattern(terms, row, identity, &pattern, err));
    if (!pattern.found)
        return SLUICE_OK;
    for (size_t i = 0; i < terms->list.count; i++)
        terms->list.items[i].in_pattern &= terms->list.items[i].end == MRG_OWN;
    PF_TRY(mrg_shapes_add(&search->shapes, terms, err));
    search->has_undirected |= pattern.undirected;
    return mrg_claim(tally, (pattern.undirected ? mrg_between_either : mrg_between)(identity, sum_own_terms(terms)),
                     err);
}

static sluice_status claim_matches(mrg_tally *tally, void *context, mrg_ref row, const mrg_identity *identity,
                                   sluice_error *err)
{
    pattern_search *search = context;
    mrg_terms *terms = &search->m->terms;
    if (row.side == search->side)
        return claim_pattern(tally, search, row, identity, err);
    terms->list.count = 0;
    PF_TRY(mrg_add_terms(terms, row, MRG_OWN, err));
    PF_TRY(mrg_shapes_apply(&search->shapes, terms, err));
    for (size_t i = 0; i < search->shapes.sums.count; i++) {
        PF_TRY(mrg_claim(tally, mrg_between(identity, search->shapes.sums.items[i]), err));
        if (search->has_undirected)
            PF_TRY(mrg_claim(tally, mrg_between_either(identity, search->shapes.sums.items[i]), err));
    }
    return SLUICE_OK;
}

/* Of edges that an undirected pattern has matched. Step 3 pairs no opposite edges, so the caller's patterns count here. */
static sluice_status check_direction(mrg_matcher *m, const mrg_ref rows[MRG_ANCESTORS], mrg_obstacle *obstacle,
                                     sluice_error *err)
{
    mrg_identity ours, theirs;
    bool named, agree;
    PF_TRY(mrg_identify(m->all, rows[MRG_TARGET], &ours, err));
    PF_TRY(mrg_identify(m->all, rows[MRG_SOURCE], &theirs, err));
    if (ours.ends[0] == theirs.ends[0])
        return SLUICE_OK;
    if (*obstacle == MRG_NO_OBSTACLE && !st_id_is_undirected(theirs.id))
        *obstacle = MRG_OPPOSITE;
    PF_TRY(mrg_compare_named(m, rows, &named, &agree, err));
    *obstacle = agree ? MRG_NO_OBSTACLE : *obstacle;
    return SLUICE_OK;
}

/* Do the endpoints of `other` have the terms that the pattern of a link gives its new nodes? The list has the link's. */
static sluice_status match_endpoints(mrg_matcher *m, mrg_ref link, mrg_ref other, bool *ret_match, sluice_error *err)
{
    const size_t count = m->terms.list.count;
    mrg_identity own, matched;
    PF_TRY(mrg_identify(m->all, link, &own, err));
    PF_TRY(mrg_identify(m->all, other, &matched, err));
    for (unsigned end = 0; end < 2; end++) {
        mrg_ref node;
        PF_TRY(mrg_find_endpoint(m->all, other, own.ends[0] == matched.ends[0] ? end : !end, &node, err));
        PF_TRY(mrg_add_terms(&m->terms, node, (int)end, err));
    }
    const mrg_term *terms = m->terms.list.items;
    *ret_match = true;
    for (size_t i = 0; i < count && *ret_match; i++) {
        *ret_match = !terms[i].in_pattern || terms[i].end == MRG_OWN;
        for (size_t k = count; k < m->terms.list.count && !*ret_match; k++)
            *ret_match = terms[k].value == terms[i].value;
    }
    return SLUICE_OK;
}

/* The pattern of `edge` has matched `other`. Has the rest of its path? Two MERGEs that give a relationship the same pattern
 * need not agree in the patterns of its endpoints, if those are twins anyway. */
static sluice_status match_rest(mrg_matcher *m, mrg_ref edge, mrg_ref other, bool *ret_match, sluice_error *err)
{
    const st_row_set *unmatched = m->all->unmatched ? m->all->unmatched[mrg_side_slot(edge.side, edge.type)] : NULL;
    mrg_pattern pattern;
    PF_TRY(read_pattern(m, other, &pattern, err));
    const uint64_t other_sum = sum_own_terms(&m->terms);
    PF_TRY(read_pattern(m, edge, &pattern, err));
    *ret_match = !st_id_is_partial(pattern.id) && !(unmatched && st_row_set_contains(unmatched, edge.place));
    if (!*ret_match || !pattern.is_link || sum_own_terms(&m->terms) == other_sum)
        return SLUICE_OK;
    return match_endpoints(m, edge, other, ret_match, err);
}

static sluice_status judge_match(void *context, const mrg_meeting *meeting, sluice_error *err)
{
    const pattern_search *search = context;
    const uint32_t matched = mrg_other_side(search->side);
    bool was_merged = false, is_complete = true;
    if (meeting->paired[matched])
        return SLUICE_OK;
    PF_TRY(mrg_was_merged(search->m, meeting->rows[matched], &was_merged, err));
    if (was_merged && search->m->edges)
        PF_TRY(match_rest(search->m, meeting->rows[search->side], meeting->rows[matched], &is_complete, err));
    mrg_obstacle obstacle = !was_merged ? MRG_NO_PATTERN : is_complete ? MRG_NO_OBSTACLE : MRG_PARTIAL;
    if (meeting->counts[MRG_TARGET] > 1 || meeting->counts[MRG_SOURCE] > 1)
        obstacle = MRG_AMBIGUOUS;
    if (search->has_undirected)
        PF_TRY(check_direction(search->m, meeting->rows, &obstacle, err));
    if (obstacle == MRG_NO_OBSTACLE)
        PF_TRY(mrg_note_match(search->m, meeting->rows[search->side], meeting->rows[matched], err));
    return mrg_propose(search->m, meeting->rows[MRG_TARGET], meeting->rows[MRG_SOURCE], obstacle, err);
}

/* ---- few patterns against many nodes ---- */

typedef struct sought_terms {
    mrg_matcher *m;
    mrg_filter values;   /* the terms of the patterns' properties */
    pf_number_map names; /* of those */
    bool has_bare;       /* some pattern has no property */
} sought_terms;

static sluice_status add_sought(void *context, mrg_ref row, const mrg_identity *identity, sluice_error *err)
{
    sought_terms *sought = context;
    const mrg_terms *terms = &sought->m->terms;
    mrg_pattern pattern;
    PF_TRY(mrg_read_pattern(&sought->m->terms, row, identity, &pattern, err));
    bool is_bare = pattern.found;
    for (size_t i = 0; pattern.found && i < terms->list.count; i++) {
        const mrg_term *term = &terms->list.items[i];
        if (!term->in_pattern || term->is_label)
            continue;
        is_bare = false;
        mrg_filter_add(&sought->values, term->value);
        PF_TRY(pf_number_map_add(&sought->names, term->name, 0, err));
    }
    sought->has_bare |= is_bare;
    return SLUICE_OK;
}

static bool is_sought(const void *names, const char *property)
{
    return pf_number_map_find(names, mrg_term_name(MRG_PROPERTY, (st_datum){property, strlen(property)})) !=
           PF_NO_POSITION;
}

/* Those of the other side's nodes that this side's patterns may match. *ret_sets stays NULL if all are to be read. */
static sluice_status sift_matches(mrg_matcher *m, uint32_t side, st_row_set *const *among, st_row_set ***ret_sets,
                                  sluice_error *err)
{
    sought_terms sought = {.m = m};
    const mrg_value_sieve sieve = {.is_compared = is_sought, .context = &sought.names};
    const uint64_t patterns = mrg_count_sets(m->all, side, m->patterned);
    sluice_status status;
    if (m->edges || patterns == 0 || patterns * SIFTED_RATIO > mrg_count_sets(m->all, mrg_other_side(side), among))
        return SLUICE_OK;
    PF_GOTO(status, done, mrg_filter_begin(&sought.values, patterns * SIFTED_RATIO, err));
    PF_GOTO(status, done, mrg_visit_sets(m->all, side, m->patterned, add_sought, &sought, err));
    if (sought.has_bare)
        goto done;
    PF_GOTO(status, done, PF_NEW(*ret_sets, mrg_side_slot(0, m->all->schema->type_count), err));
    status = mrg_sift_by_terms(m->all, &sieve, mrg_other_side(side), &sought.values, among, *ret_sets, err);
done:
    free(sought.values.words);
    pf_number_map_free(&sought.names);
    return status;
}

/* ---- step 6 ---- */

static sluice_status match_side(mrg_matcher *m, uint32_t side, st_row_set *const *among, mrg_judge_fn *judge,
                                sluice_error *err)
{
    pattern_search search = {.m = m, .side = side};
    mrg_tally_plan plan = {m->edges, side, .claim = claim_matches, .judge = judge, .context = &search};
    st_row_set **sifted = NULL;
    sluice_status status = sift_matches(m, side, among, &sifted, err);
    plan.rows[side] = m->patterned;
    plan.rows[mrg_other_side(side)] = sifted ? sifted : among;
    if (status == SLUICE_OK)
        status = mrg_tally_run(m->all, &plan, err);
    mrg_free_side_sets(m->all, sifted);
    mrg_shapes_free(&search.shapes);
    return status;
}

sluice_status mrg_match_patterns(mrg_matcher *m, sluice_error *err)
{
    for (uint32_t side = 0; side < MRG_ANCESTORS; side++)
        PF_TRY(match_side(m, side, m->all->added, judge_match, err));
    PF_TRY(mrg_settle_proposals(m, err));
    PF_ARRAY_FREE(&m->proposals);
    return SLUICE_OK;
}
