/*
 * Checks the versions of linked nodes without a key that a merge discards (merge_link_starts.c).
 *
 * The merge of the nodes compares only their values. But a side's version of a node may have other edges than an equal one: its
 * load had the link, or found other targets, or a statement has changed them. So each version gets a **signature**, a hash of its
 * values and its edges, and is compared with the versions that its side has removed from the base, or that the other side has added.
 *
 * | Among those, the discarded version has | Meaning                                                 |
 * |----------------------------------------|---------------------------------------------------------|
 * | one with its signature                 | its side has changed no edge, or both have done so alike |
 * | none with its values                   | it has lost a conflict, together with its edges         |
 * | only others with its values            | a change would be lost, so the merge gets a warning     |
 */
#include "adapters/merge/rows/merge_links.h"
#include "adapters/merge/rows/merge_rows.h"
#include "platform/check.h"
#include "store/format/mix.h"

typedef struct comparison {
    mrg_job *job;
    mrg_table nodes, edges;  /* only the types and their columns */
    pf_number_map positions; /* in `sums`, by the row id of a start node */
    PF_ARRAY(uint64_t) sums; /* of the hashes of its edges */
    pf_number_map values, signatures;
    bool loses_change;
    pf_buffer text;
} comparison;

typedef sluice_status row_fn(comparison *all, const st_row_cursor *at, uint64_t place, sluice_error *err);

static sluice_status visit_rows(comparison *all, st_join_side rows, row_fn *each, sluice_error *err)
{
    st_row_cursor at = {.reader = rows.reader};
    st_row_iterator places = {.set = rows.rows};
    sluice_status status = SLUICE_OK;
    for (uint64_t place, step = 0; status == SLUICE_OK && st_row_next(&places, &place); step++) {
        if (place >= at.end)
            st_row_cursor_close(&at);
        PF_GOTO(status, done, st_row_cursor_move(&at, place, err));
        PF_GOTO(status, done, each(all, &at, place, err));
        status = mrg_step(all->job, step, err);
    }
done:
    st_row_cursor_close(&at);
    return status;
}

static sluice_status add_edge(comparison *all, const st_row_cursor *at, uint64_t place, sluice_error *err)
{
    const st_datum start = st_column_datum(&at->columns[0], at->row);
    uint64_t id, hash = 0;
    (void)place;
    PF_ALWAYS(start.length == sizeof id);
    memcpy(&id, start.bytes, sizeof id);
    PF_TRY(mrg_hash_columns(all->job, &all->edges, at, 1, &all->text, &hash, err));
    const size_t position = pf_number_map_find(&all->positions, id);
    if (position != PF_NO_POSITION) {
        all->sums.items[position] += hash;
        return SLUICE_OK;
    }
    PF_TRY(pf_number_map_add(&all->positions, id, all->sums.count, err));
    return PF_ARRAY_PUSH(&all->sums, err, hash);
}

static sluice_status sign_node(comparison *all, const st_row_cursor *at, uint64_t place, uint64_t *ret_values,
                               uint64_t *ret_signature, sluice_error *err)
{
    uint64_t id = 0;
    PF_TRY(st_place_row_id(at->reader, place, &id, err));
    PF_TRY(mrg_hash_values(all->job, &all->nodes, at, &all->text, ret_values, err));
    const size_t position = pf_number_map_find(&all->positions, id);
    *ret_signature = st_mix(*ret_values) + (position == PF_NO_POSITION ? 0 : all->sums.items[position]);
    return SLUICE_OK;
}

static sluice_status note_version(comparison *all, const st_row_cursor *at, uint64_t place, sluice_error *err)
{
    uint64_t values = 0, signature = 0;
    PF_TRY(sign_node(all, at, place, &values, &signature, err));
    PF_TRY(pf_number_map_add(&all->values, values, 0, err));
    return pf_number_map_add(&all->signatures, signature, 0, err);
}

static sluice_status judge_version(comparison *all, const st_row_cursor *at, uint64_t place, sluice_error *err)
{
    uint64_t values = 0, signature = 0;
    PF_TRY(sign_node(all, at, place, &values, &signature, err));
    all->loses_change |= pf_number_map_find(&all->values, values) != PF_NO_POSITION &&
                         pf_number_map_find(&all->signatures, signature) == PF_NO_POSITION;
    return SLUICE_OK;
}

/* Calls `each` for the nodes at these places, once their edges are summed. */
static sluice_status visit_versions(comparison *all, st_snapshot *state, const st_row_set *places, row_fn *each,
                                    sluice_error *err)
{
    st_join_side nodes = {.rows = places, .use = ST_RUN_KEY}, edges = {.use = ST_RUN_FROM};
    st_row_set *outgoing = NULL;
    sluice_status status;
    if (st_row_set_count(places) == 0)
        return SLUICE_OK;
    pf_number_map_clear(&all->positions);
    all->sums.count = 0;
    PF_TRY(st_table_reader_get(state, all->nodes.type->table, &nodes.reader, err));
    PF_TRY(st_table_reader_get(state, all->edges.type->table, &edges.reader, err));
    PF_TRY(st_row_set_new(&outgoing, err));
    PF_GOTO(status, done, mrg_semi_join(all->job, edges, nodes, outgoing, err));
    edges.rows = outgoing;
    PF_GOTO(status, done, visit_rows(all, edges, add_edge, err));
    status = visit_rows(all, nodes, each, err);
done:
    st_row_set_free(outgoing);
    return status;
}

/* Removes from `places`, which are nodes of `side`, those that `other` has too. */
static sluice_status remove_shared(const comparison *all, st_snapshot *side, st_row_set *places, st_snapshot *other,
                                   sluice_error *err)
{
    st_join_side own = {.rows = places, .use = ST_RUN_KEY}, others = {.use = ST_RUN_KEY};
    st_row_set *shared = NULL;
    if (st_row_set_count(places) == 0)
        return SLUICE_OK;
    PF_TRY(st_table_reader_get(side, all->nodes.type->table, &own.reader, err));
    PF_TRY(st_table_reader_get(other, all->nodes.type->table, &others.reader, err));
    PF_TRY(st_row_set_new(&shared, err));
    sluice_status status = mrg_semi_join(all->job, own, others, shared, err);
    if (status == SLUICE_OK)
        status = st_row_set_remove_set(places, shared, err);
    st_row_set_free(shared);
    return status;
}

static sluice_status compare_versions(comparison *all, st_snapshot *side, st_snapshot *other, sluice_error *err)
{
    st_snapshot *base = mrg_rows(&all->job->bases[0]);
    st_diff_rows own = {0}, others = {0};
    sluice_status status;
    PF_GOTO(status, done, st_diff_candidates(base, side, all->nodes.type->table, &own, err));
    PF_GOTO(status, done, remove_shared(all, side, own.to, all->job->merged, err));
    for (uint32_t i = 0; i < all->job->base_count; i++)
        PF_GOTO(status, done, remove_shared(all, side, own.to, mrg_rows(&all->job->bases[i]), err));
    if (st_row_set_count(own.to) == 0)
        goto done;
    PF_GOTO(status, done, st_diff_candidates(base, other, all->nodes.type->table, &others, err));
    PF_GOTO(status, done, visit_versions(all, base, own.from, note_version, err));
    PF_GOTO(status, done, visit_versions(all, other, others.to, note_version, err));
    status = visit_versions(all, side, own.to, judge_version, err);
done:
    st_diff_rows_free(&own);
    st_diff_rows_free(&others);
    return status;
}

sluice_status mrg_check_discarded_copies(mrg_job *job, const mrg_link *link, uint32_t side, sluice_error *err)
{
    comparison all = {.job = job, .nodes.type = link->node, .edges = {.type = link->edges, .ends = 2}};
    const uint32_t other = side == MRG_TARGET ? MRG_SOURCE : MRG_TARGET;
    sluice_status status;
    PF_GOTO(status, done, mrg_copy_specs(job, link->node, &all.nodes.specs, &all.nodes.count, err));
    PF_GOTO(status, done, mrg_copy_specs(job, link->edges, &all.edges.specs, &all.edges.count, err));
    PF_GOTO(status, done, compare_versions(&all, mrg_shown_side(job, side), mrg_shown_side(job, other), err));
    if (all.loses_change)
        status = ad_warn(&job->result->remaining, AD_WARN_LINK_MIXED, err,
                         "one side has other edges %s for rows of %s that have no key, and the merge would discard "
                         "that change; afterwards, sync %s again, and repeat any statements on those edges",
                         link->edges->name, link->node->name, link->node->name);
done:
    st_type_columns_free(all.nodes.specs, all.nodes.count);
    st_type_columns_free(all.edges.specs, all.edges.count);
    pf_number_map_free(&all.positions);
    pf_number_map_free(&all.values);
    pf_number_map_free(&all.signatures);
    PF_ARRAY_FREE(&all.sums);
    pf_buffer_free(&all.text);
    return status;
}
