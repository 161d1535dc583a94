/*
 * The commit of a merge: one edit for each changed table, the change sets that other writers are checked against, and
 * the gates. It declares no reads but the target's head.
 */
#include "adapters/common/deletes.h"
#include "adapters/common/record_limits.h"
#include "adapters/merge/merge_job.h"
#include "platform/check.h"
#include <inttypes.h>
#include <stdio.h>

sluice_status mrg_begin_staging(mrg_job *job, sluice_error *err)
{
    job->write->arms = job->stages = true;
    return co_write_need_attempt(job->write, err);
}

/* ---- edits ---- */

static bool is_changed(const mrg_table *table)
{
    return st_row_set_count(table->gone) > 0 || st_row_set_count(table->inserted) > 0;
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
    if (table->written.add_count > 0)
        PF_TRY(pf_sync_dir(st_graph_volume(job->graph), keys, err));
    ad_commit_stem(job->write, stem);
    PF_TRY(st_edit_adopt(job->graph, table->type->table, &added, stem, edit, err));
    edit->replace = false;
    return SLUICE_OK;
}

static sluice_status put_edit(mrg_job *job, mrg_table *table, sluice_error *err)
{
    st_edit staged = {0}, *edit = job->stages ? &staged : &table->written;
    if (job->stages)
        PF_TRY(stage_adds(job, table, edit, err));
    edit->table = table->type->table;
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
    for (const mrg_table *table = job->tables; table < end; table++)
        if (is_changed(table) && (table->whole || !ad_may_attach(0, st_row_set_count(table->gone))))
            PF_TRY(mrg_begin_staging(job, err));
    PF_TRY(ad_gate_branch(job->write, err));
    for (mrg_table *table = job->tables; table < end; table++) {
        if (table->gated || table->whole)
            PF_TRY(ad_gate_table(job->write, table->type->table, table->whole, err));
        if (!is_changed(table))
            continue;
        PF_TRY(put_changes(job, table, err));
        PF_TRY(put_edit(job, table, err));
    }
    return SLUICE_OK;
}
