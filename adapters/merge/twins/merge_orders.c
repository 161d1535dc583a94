/*
 * Rows whose MERGEs match in only one order (steps 6 and 7 of merge_match.h).
 *
 * `MERGE (:City {name: 'Paris'})` finds the node of `MERGE (:City {name: 'Paris', state: 'Texas'})`, but not the reverse.
 * In one branch they would give one node or two, depending on their order, and the sides of a merge have none. So such rows
 * stay apart, unless a pattern of the caller says that they are the same.
 */
#include "adapters/merge/twins/merge_match.h"

static uint64_t hash_match(uint64_t pattern, uint64_t matched)
{
    return st_mix(pattern) + matched;
}

sluice_status mrg_note_match(mrg_matcher *m, mrg_ref pattern, mrg_ref matched, sluice_error *err)
{
    mrg_identity own, other;
    PF_TRY(mrg_identify(m->all, pattern, &own, err));
    PF_TRY(mrg_identify(m->all, matched, &other, err));
    return pf_number_map_add(&m->matches, hash_match(own.name, other.name), 0, err);
}

static bool matches_both_ways(const mrg_matcher *m, const mrg_proposal *proposal)
{
    for (uint32_t side = 0; side < MRG_ANCESTORS; side++) {
        const uint64_t hash = hash_match(proposal->names[side], proposal->names[mrg_other_side(side)]);
        if (pf_number_map_find(&m->matches, hash) == PF_NO_POSITION)
            return false;
    }
    return true;
}

/* A node of a path has no pattern of its own, and the path may begin at a node that has no twin yet. */
sluice_status mrg_seek_other_orders(mrg_matcher *m, sluice_error *err)
{
    for (size_t i = 0; i < m->proposals.count && m->links.count > 0 && !m->has_noted_paths; i++)
        if (!matches_both_ways(m, &m->proposals.items[i])) {
            m->has_noted_paths = true;
            PF_TRY(mrg_note_embedded_paths(m, err));
        }
    return SLUICE_OK;
}

sluice_status mrg_judge_order(mrg_matcher *m, const mrg_proposal *proposal, bool *ret_fuses, sluice_error *err)
{
    const mrg_ref rows[MRG_ANCESTORS] = {proposal->rows[0], proposal->rows[1]};
    *ret_fuses = matches_both_ways(m, proposal);
    if (*ret_fuses)
        return SLUICE_OK;
    return mrg_compare_named(m, rows, &(bool){0}, ret_fuses, err); /* step 3 leaves opposite edges to step 6 */
}
