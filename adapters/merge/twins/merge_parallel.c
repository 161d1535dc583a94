/*
 * Twins among the parallel relationships that syncs have added (merge_match.h, store/schema/pattern_ids.h).
 *
 * A sync tells such relationships apart by their values, so only equal ones are twins. The first of them may have been alone
 * when it was added, and then has its relationship type as its pattern. That pattern no longer identifies it.
 */
#include "adapters/merge/twins/merge_match.h"

typedef struct parallels {
    mrg_matcher *m;
    mrg_pairing *pairing;
    pf_number_map groups; /* the hashes of a side, endpoints and relationship type that have a parallel id */
    st_row_set *crowded;  /* the places of one table's rows that have such a type as their pattern */
} parallels;

static uint64_t hash_group(mrg_ref row, const mrg_identity *identity, uint32_t fingerprint)
{
    return mrg_between(identity, st_mix((uint64_t)row.side << 32 | fingerprint));
}

/* Sums the terms of the relationship's type and properties. The fingerprint is that of its type alone. */
static sluice_status sum_terms(mrg_twins *all, mrg_ref row, uint64_t *ret_sum, uint32_t *ret_fingerprint,
                               sluice_error *err)
{
    mrg_element element;
    *ret_sum = 0;
    *ret_fingerprint = 0;
    PF_TRY(mrg_twin_element(all, row, &element, err));
    for (const mrg_item *item = element.items; item < element.items + element.count && item->kind != MRG_TWIN; item++) {
        uint64_t term = 0;
        PF_TRY(mrg_item_term(&all->room, item, &term, err));
        *ret_sum += term;
        if (item->kind == MRG_LABEL)
            *ret_fingerprint = (uint32_t)term;
    }
    return SLUICE_OK;
}

static sluice_status visit_relationships(mrg_twins *all, uint32_t side, mrg_visit_fn *each, void *context,
                                         sluice_error *err)
{
    for (uint32_t i = 0; i < all->schema->type_count; i++)
        if (all->schema->types[i].edge && st_has_generated_key(&all->schema->types[i]))
            PF_TRY(mrg_visit(all, side, i, *mrg_added_rows(all, side, i), each, context, err));
    return SLUICE_OK;
}

static sluice_status note_group(void *context, mrg_ref row, const mrg_identity *identity, sluice_error *err)
{
    parallels *found = context;
    uint64_t sum;
    uint32_t fingerprint;
    if (!st_id_is_parallel(identity->id))
        return SLUICE_OK;
    PF_TRY(sum_terms(found->m->all, row, &sum, &fingerprint, err));
    return pf_number_map_add(&found->groups, hash_group(row, identity, fingerprint), 0, err);
}

static sluice_status offer_row(void *context, mrg_ref row, const mrg_identity *identity, sluice_error *err)
{
    const parallels *found = context;
    const bool is_parallel = st_id_is_parallel(identity->id);
    uint64_t sum;
    uint32_t fingerprint;
    if (!is_parallel && !st_id_may_have_pattern(identity->id))
        return SLUICE_OK;
    PF_TRY(sum_terms(found->m->all, row, &sum, &fingerprint, err));
    if (!is_parallel && fingerprint != st_id_fingerprint(identity->id))
        return SLUICE_OK;
    return mrg_offer(found->pairing, row, mrg_between(identity, sum), 0, err);
}

static sluice_status offer_rows(mrg_pairing *pairing, void *context, uint32_t side, sluice_error *err)
{
    parallels *found = context;
    found->pairing = pairing;
    return visit_relationships(found->m->all, side, offer_row, found, err);
}

static sluice_status note_crowded(void *context, mrg_ref row, const mrg_identity *identity, sluice_error *err)
{
    parallels *found = context;
    const uint64_t group = hash_group(row, identity, st_id_fingerprint(identity->id));
    if (!st_id_may_have_pattern(identity->id) || pf_number_map_find(&found->groups, group) == PF_NO_POSITION)
        return SLUICE_OK;
    return st_row_set_add(found->crowded, row.place, err);
}

static sluice_status drop_crowded(parallels *found, uint32_t side, uint32_t type, sluice_error *err)
{
    st_row_set *patterned = found->m->patterned[mrg_side_slot(side, type)];
    if (st_row_set_count(patterned) == 0)
        return SLUICE_OK;
    PF_TRY(st_row_set_new(&found->crowded, err));
    sluice_status status = mrg_visit(found->m->all, side, type, patterned, note_crowded, found, err);
    if (status == SLUICE_OK)
        status = st_row_set_remove_set(patterned, found->crowded, err);
    st_row_set_free(found->crowded);
    return status;
}

static sluice_status match(parallels *found, uint64_t parts, sluice_error *err)
{
    mrg_twins *all = found->m->all;
    for (uint32_t side = 0; side < MRG_ANCESTORS; side++)
        PF_TRY(visit_relationships(all, side, note_group, found, err));
    if (found->groups.count == 0)
        return SLUICE_OK;
    PF_TRY(mrg_pair_up(found->m, parts, offer_rows, found, err));
    for (uint32_t side = 0; side < MRG_ANCESTORS; side++)
        for (uint32_t type = 0; type < all->schema->type_count; type++)
            PF_TRY(drop_crowded(found, side, type, err));
    return SLUICE_OK;
}

sluice_status mrg_match_parallels(mrg_matcher *m, uint64_t parts, sluice_error *err)
{
    parallels found = {.m = m};
    const sluice_status status = match(&found, parts, err);
    pf_number_map_free(&found.groups);
    return status;
}
