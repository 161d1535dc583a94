/*
 * Keeping the outcome of statements whose usage (query/graph/usage.h) no other commit has changed (adapters/query/redo.h).
 *
 * A staged row is a copy of the old one with the plan's changes. If another commit has touched it, the same changes are made to
 * its new version, so both writes last. A plan that has staged nothing is small, and its effect is simply planned again.
 */
#include "adapters/query/redo.h"
#include "coord/commit/arbitrate.h"
#include "coord/read_set/read_join.h"
#include "query/graph/graph_memory.h"
#include "store/diff/touched.h"
#include "store/read/row_cursor.h"

/* ---- constraints on the kept rows ---- */

/* Has no other commit taken a key or a unique value of the lost plan? Endpoints and edge counts are part of the usage, and
 * the validator checks the rules of labels for each plan. */
static sluice_status check_claims(const ad_redo *redo, bool *ret_hold, sluice_error *err)
{
    const ad_lost *lost = redo->lost;
    co_read_set reads = {.schema_identity = redo->write->reads.schema_identity}; /* it borrows the sets */
    co_claim claim = {.graph = redo->write->graph,
                      .reads = &reads,
                      .any_schema = true,
                      .verdict = lost->base.generation,
                      .seen = lost->base.generation};
    co_finding finding = CO_HOLDS;
    PF_TRY(PF_ARENA_NEW(&redo->write->arena, reads.reads, lost->changes.count, err));
    for (uint32_t i = 0; i < lost->changes.count; i++)
        if (ad_redo_find_claim(redo->schema, &lost->changes.items[i], &reads.reads[reads.count]))
            reads.count++;
    PF_TRY(st_graph_log(claim.graph, lost->base.incarnation, &claim.log, err));
    const sluice_status status = reads.count > 0 ? co_arbitrate(&claim, 0, &finding, &(co_found){0}, err) : SLUICE_OK;
    co_open_runs_free(reads.open);
    *ret_hold = finding == CO_HOLDS;
    return status;
}

/* ---- the touched rows ---- */

static sluice_status compare_rows(const ad_redo *redo, qy_usage_check *all, qy_table_usage *use, st_row_set *edited,
                                  sluice_error *err)
{
    const uint32_t type = ad_redo_type_of(redo, use->table);
    st_row_iterator ids = {.set = redo->stale[type]};
    for (size_t i = 0; redo->keeps_edits && st_row_set_count(ids.set) > 0 && i < redo->lost->edits.count; i++)
        if (redo->lost->edits.items[i].table == use->table)
            PF_TRY(st_deleted_rows(redo->write->graph, &redo->lost->edits.items[i], edited, err));
    for (uint64_t id, count = 1; !all->differs && st_row_next(&ids, &id); count++) {
        qy_touched_row row = {id, .is_edited = st_row_set_contains(edited, id)};
        for (qy_version version = QY_BEFORE; version < QY_VERSIONS; version++)
            PF_TRY(ad_redo_find_row(redo, version, use->table, id, &row.places[version], err));
        PF_TRY(qy_compare_row(all, use, type, &row, err));
        if (count % ST_WATCH_ROWS == 0)
            PF_TRY(ad_redo_step(redo, use->table, err));
    }
    return SLUICE_OK;
}

static sluice_status open_graph(const ad_redo *redo, qy_version version, const pf_id *seed, qy_graph **ret_graph,
                                sluice_error *err)
{
    PF_TRY(qy_graph_open(redo->views[version], seed, ret_graph, err));
    qy_graph_begin(*ret_graph, (st_watch){ad_limits_step, redo->writer->limits});
    qy_graph_limit_memory(*ret_graph, redo->lost->usage->memory_limit);
    return SLUICE_OK;
}

static sluice_status compare_tables(ad_redo *redo, qy_usage_check *all, sluice_error *err)
{
    for (size_t i = 0; i < all->usage->tables.count; i++)
        PF_TRY(ad_redo_find_touched(redo, ad_redo_type_of(redo, all->usage->tables.items[i]->table), err));
    for (size_t i = 0; redo->keeps_edits && i < redo->lost->edits.count; i++) /* a new type has no usage */
        PF_TRY(ad_redo_find_touched(redo, ad_redo_type_of(redo, redo->lost->edits.items[i].table), err));
    PF_TRY(ad_redo_narrow_if_long(redo, err));
    for (qy_version version = QY_BEFORE; version < QY_VERSIONS; version++)
        if (redo->views[version])
            PF_TRY(open_graph(redo, version, NULL, &all->graphs[version], err));
    if (redo->keeps_edits)
        PF_TRY(open_graph(redo, QY_NOW, &(pf_id){0}, &all->completed, err));
    for (size_t i = 0; i < all->usage->tables.count; i++) {
        st_row_set *edited = NULL;
        PF_TRY(st_row_set_new(&edited, err));
        const sluice_status status = compare_rows(redo, all, all->usage->tables.items[i], edited, err);
        st_row_set_free(edited);
        PF_TRY(status);
    }
    qy_compare_sought(all);
    return SLUICE_OK;
}

/* ---- the new plan ---- */

static sluice_status complete_rows(ad_redo *redo, qy_usage_check *all, bool *ret_done, sluice_error *err)
{
    ad_writer *writer = redo->writer;
    PF_TRY(compare_tables(redo, all, err));
    writer->repeats_algorithm |= all->differs && all->usage->has_algorithm;
    if (!all->differs)
        PF_TRY(check_claims(redo, ret_done, err));
    if (!*ret_done)
        return SLUICE_OK;
    if (pf_id_is_nil(&writer->replay.base)) /* updates have moved rows, and a retry must meet them in their old order */
        writer->replay.base = redo->lost->first_head;
    if (redo->keeps_edits)
        return ad_redo_plan_graph(redo, all->completed, err);
    PF_TRY(ad_stamp_commit(writer, redo->write, err));
    redo->effect.schema = writer->effect.schema ? st_schema_share(writer->effect.schema) : NULL;
    PF_TRY(ad_plan_effect(writer, redo->write, &writer->effect, NULL, err));
    return ad_redo_read_tables(redo, err);
}

sluice_status ad_redo_complete(ad_redo *redo, bool *ret_done, sluice_error *err)
{
    qy_usage_check all = {.usage = redo->lost->usage, .only_updates = redo->lost->inserted + redo->lost->deleted == 0};
    *ret_done = false;
    if (redo->others_grew && (all.usage->reads_schema || (!redo->keeps_edits && redo->lost->grown)))
        return SLUICE_OK;
    const sluice_status status = complete_rows(redo, &all, ret_done, err);
    qy_graph_close(all.completed);
    for (qy_version version = QY_BEFORE; version < QY_VERSIONS; version++)
        qy_graph_close(all.graphs[version]);
    qy_usage_check_free(&all);
    return status;
}
