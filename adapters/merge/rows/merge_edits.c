/*
 * The commit of a merge: one edit for each changed table, the change sets that other writers are checked against, the
 * gates, and the read set.
 *
 * The plan stays right after a commit that is no merge, which leaves the merge bases as they are, and that changes only
 * tables that the source has not. So it reads the source's changed tables entirely, and what their constraints need of
 * others. A merge that changes the schema, aligns rows, or spans a change of a key or type, may depend on any table, and
 * reads the head.
 */
#include "adapters/common/deletes.h"
#include "adapters/common/record_limits.h"
#include "adapters/merge/rows/merge_rows.h"
#include "adapters/registry.h"
#include "coord/stages/validate.h"
#include "platform/check.h"
#include "store/rules/rule_check.h"
#include "store/schema/large.h"
#include <inttypes.h>
#include <stdio.h>

sluice_status mrg_begin_staging(mrg_job *job, sluice_error *err)
{
    job->write->arms = true;
    job->stages |= !st_schema_is_large(mrg_schema(job));
    return co_write_need_attempt(job->write, err);
}

/* ---- edits ---- */

static bool is_changed(const mrg_job *job, const mrg_table *table)
{
    return st_row_set_count(table->gone) > 0 || st_row_set_count(table->inserted) > 0 ||
           mrg_has_remains(job, MRG_TARGET, table->type);
}

/* Lists the fragments that the merged table has beyond the target's. Attached ones become files. */
static sluice_status stage_adds(mrg_job *job, const mrg_table *table, st_edit *edit, sluice_error *err)
{
    const st_table_list *all = &table->merged->list;
    const uint32_t own = table->target->list.count;
    char keys[64], stem[AD_STEM];
    if (all->count == own)
        return SLUICE_OK;
    const st_table_list added = {.fragments = all->fragments + own,
                                 .count = all->count - own,
                                 .dead = all->dead + own,
                                 .dead_count = all->dead_count + own};
    (void)snprintf(keys, sizeof keys, "tables/%" PRIu64 "/keys", table->type->table);
    bool has_runs = false; /* otherwise the table may have no directories yet */
    for (uint32_t i = 0; i < table->written.add_count; i++)
        has_runs |= table->written.adds[i].run_count > 0;
    if (has_runs)
        PF_TRY(pf_sync_dir(st_graph_volume(job->graph), keys, err));
    ad_commit_stem(job->write, stem);
    return st_edit_adopt(job->graph, table->type->table, &added, stem, edit, err);
}

static sluice_status put_edit(mrg_job *job, mrg_table *table, sluice_error *err)
{
    bool stages = job->stages || table->whole;
    for (uint32_t i = 0; i < table->written.add_count; i++)
        stages |= !table->written.adds[i].fragment.attached;
    st_edit staged = {0}, *edit = stages ? &staged : &table->written;
    if (stages && table->merged)
        PF_TRY(stage_adds(job, table, edit, err));
    edit->table = table->type->table;
    edit->replace = mrg_has_remains(job, MRG_TARGET, table->type);
    return ad_commit_edit(job->write, edit, table->gone, err);
}

/* ---- change sets ---- */

/* Of the rows that gain (AD_ADD) or lose (AD_REMOVE) a value of the key, an endpoint or a unique tuple. */
static sluice_status put_set(mrg_job *job, const mrg_table *table, ad_verb verb, st_run_use use,
                             const st_unique *unique, sluice_error *err)
{
    const st_unique tuple = unique ? *unique : (st_unique){0};
    ad_keys keys = {.type = table->type,
                    .use = use,
                    .unique = tuple.id,
                    .listed_max = AD_LISTED_MAX,
                    .reader = verb == AD_ADD ? table->merged : table->target};
    st_row_set *places = NULL;
    sluice_status status =
        (verb == AD_ADD ? mrg_new_rows : mrg_old_rows)(table, tuple.properties, tuple.count, &places, err);
    if (status == SLUICE_OK && verb == AD_REMOVE && table->source && st_row_set_count(places) <= keys.listed_max) {
        status = mrg_prefer_base(job, &keys.reader, &places, err);
        keys.type = keys.reader->type;
    }
    keys.places = places;
    if (status == SLUICE_OK)
        status = ad_commit_change(job->write, verb, &keys, err);
    st_row_set_free(places);
    return status;
}

static sluice_status put_updates(mrg_job *job, const mrg_table *table, uint32_t property, sluice_error *err)
{
    st_row_set *places = NULL;
    PF_TRY(st_row_set_new(&places, err));
    const ad_keys keys = {.type = table->type,
                          .use = ST_RUN_KEY,
                          .property = table->type->properties[property].id,
                          .listed_max = AD_LISTED_MAX,
                          .reader = table->merged,
                          .places = places};
    sluice_status status =
        ad_row_places(table->merged, table->target->list.count, table->updated[property], places, err);
    if (status == SLUICE_OK)
        status = ad_commit_change(job->write, AD_UPDATE, &keys, err);
    st_row_set_free(places);
    return status;
}

static sluice_status put_changes(mrg_job *job, const mrg_table *table, sluice_error *err)
{
    const st_type_def *type = table->type;
    if (table->whole)
        return ad_commit_change_table(job->write, type->table, err);
    if (type->key_count > 0)
        PF_TRY(put_set(job, table, AD_ADD, ST_RUN_KEY, NULL, err));
    PF_TRY(put_set(job, table, AD_REMOVE, ST_RUN_KEY, NULL, err));
    for (st_run_use end = ST_RUN_FROM; type->edge && end <= ST_RUN_TO; end++)
        PF_TRY(put_set(job, table, AD_ADD, end, NULL, err));
    for (uint32_t i = 0; i < type->property_count; i++)
        PF_TRY(put_updates(job, table, i, err));
    for (uint32_t i = 0; i < type->unique_count; i++) {
        PF_TRY(put_set(job, table, AD_ADD, ST_RUN_UNIQUE, &type->uniques[i], err));
        PF_TRY(put_set(job, table, AD_REMOVE, ST_RUN_UNIQUE, &type->uniques[i], err));
    }
    return SLUICE_OK;
}

/* ---- all tables ---- */

sluice_status mrg_put_rows(mrg_job *job, sluice_error *err)
{
    mrg_table *end = job->tables + job->table_count;
    for (uint32_t i = 0; i < job->rewrite_count; i++) {
        const st_type_def *type = st_schema_find_table(mrg_schema(job), job->write->delta.edits[i].edit.table);
        job->tables[type - mrg_schema(job)->types].whole = true;
    }
    for (mrg_table *table = job->tables; table < end; table++) {
        table->whole |= mrg_has_remains(job, MRG_TARGET, table->type);
        if (is_changed(job, table) && (table->whole || !ad_may_attach(0, st_row_set_count(table->gone))))
            PF_TRY(mrg_begin_staging(job, err));
    }
    PF_TRY(ad_gate_branch(job->write, err));
    for (mrg_table *table = job->tables; table < end; table++) {
        if (table->gated || table->whole)
            PF_TRY(ad_gate_table(job->write, table->type->table, table->whole, err));
        if (!is_changed(job, table))
            continue;
        PF_TRY(put_changes(job, table, err));
        PF_TRY(put_edit(job, table, err));
    }
    return SLUICE_OK;
}

/* ---- reads ---- */

static sluice_status read_all_keys(co_write *write, uint64_t table, sluice_error *err)
{
    if (co_read_set_has(&write->reads, CO_READ_KEY_PRESENT, table))
        return SLUICE_OK;
    return co_read_set_add(&write->reads, &(co_read){CO_READ_KEY_PRESENT, {.table = table, .whole = true}}, err);
}

/* A read of all nodes also meets new edges at them, except those of a replaced table. */
static sluice_status read_table(mrg_job *job, const mrg_table *table, sluice_error *err)
{
    const st_type_def *type = table->type;
    PF_TRY(ad_commit_read_table(job->write, CO_READ_WHOLE_TABLE, type->table, err));
    if (type->edge) {
        PF_TRY(read_all_keys(job->write, job->tables[type->from].type->table, err));
        return read_all_keys(job->write, job->tables[type->to].type->table, err);
    }
    return table->whole || st_row_set_count(table->deleted) > 0
               ? ad_commit_read_table(job->write, CO_READ_EDGES_EMPTY, type->table, err)
               : SLUICE_OK;
}

/* A fast-forward restores a committed state. It is not validated, so it must read the head instead. */
static bool skips_validation(const mrg_job *job)
{
    bool skips = job->takes_schema;
    for (uint32_t i = 0; i < job->table_count && job->result->outcome == CO_MERGE_FAST_FORWARD && !skips; i++)
        skips = (job->tables[i].source || job->tables[i].whole) &&
                st_type_needs_validation(mrg_schema(job), job->tables[i].type);
    return skips;
}

/* Could a concurrent MERGE put a twin of an inserted row into another table (store/schema/placement.h)? */
static bool may_get_twins(const mrg_job *job)
{
    for (const mrg_table *table = job->tables; table < job->tables + job->table_count; table++)
        if ((table->whole || st_row_set_count(table->inserted) > 0) && mrg_may_have_twins(table->type) &&
            (st_type_label_count(table->type) != 1 || st_type_stores_labels(table->type)))
            return mrg_schema(job)->open;
    return false;
}

sluice_status mrg_put_reads(mrg_job *job, sluice_error *err)
{
    co_read_set *reads = &job->write->reads;
    const st_view *base = st_snapshot_view(job->write->base);
    /* The source may have merged the target between the pin and its capture. */
    const bool is_stale = st_history_has(&job->source_history, &(st_reach){base->incarnation, base->generation + 1, 0});
    const bool is_conditional = reads->reads_head;
    if (skips_validation(job))
        co_write_restores(job->write);
    else if (!is_conditional && !is_stale && !job->retyped && !job->aligned && !may_get_twins(job) &&
             !st_delta_changes_schema(&job->write->delta))
        reads->moved_by = ad_merge.kind;
    reads->reads_head = true;
    reads->head = base->head;
    for (uint32_t i = 0; i < job->table_count && reads->moved_by; i++)
        if (job->tables[i].source || job->tables[i].whole)
            PF_TRY(read_table(job, &job->tables[i], err));
    return SLUICE_OK;
}
