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
#include <stdlib.h>

sluice_status mrg_begin_staging(mrg_job *job, sluice_error *err)
{
    job->write->arms = job->stages = true;
    return co_write_need_attempt(job->write, err);
}

void mrg_stem(const mrg_job *job, char ret_stem[MRG_STEM])
{
    char id[PF_ID_TEXT];
    pf_id_text(&job->write->attempt->id, id);
    (void)snprintf(ret_stem, MRG_STEM, "%s-g%x", id, (unsigned)job->write->plan_number);
}

/* ---- edits ---- */

static bool is_changed(const mrg_table *table)
{
    return st_row_set_count(table->gone) > 0 || st_row_set_count(table->inserted) > 0;
}

/* Lists the fragments that the merged table has beyond the target's. Attached ones become files. */
static sluice_status stage_adds(mrg_job *job, const mrg_table *table, const char *stem, st_edit *edit,
                                sluice_error *err)
{
    const st_table_list *all = &table->merged->list;
    const uint32_t own = table->target->list.count;
    char keys[64];
    if (all->count == own)
        return SLUICE_OK;
    const st_table_list added = {.fragments = all->fragments + own,
                                 .count = all->count - own,
                                 .dead = all->dead + own,
                                 .dead_count = all->dead_count + own};
    (void)snprintf(keys, sizeof keys, "tables/%" PRIu64 "/keys", table->type->table);
    if (table->written.add_count > 0)
        PF_TRY(pf_sync_dir(st_graph_volume(job->graph), keys, err));
    PF_TRY(st_edit_adopt(job->graph, table->type->table, &added, stem, edit, err));
    edit->replace = false;
    return SLUICE_OK;
}

static sluice_status put_edit(mrg_job *job, mrg_table *table, sluice_error *err)
{
    pf_volume *volume = st_graph_volume(job->graph);
    char stem[MRG_STEM] = "", deletions[MRG_STEM + 8];
    st_edit staged = {0}, *edit = job->stages ? &staged : &table->written;
    sluice_status status;
    if (job->stages) {
        mrg_stem(job, stem);
        PF_TRY(stage_adds(job, table, stem, edit, err));
    }
    edit->table = table->type->table;
    (void)snprintf(deletions, sizeof deletions, "%s.dead", stem);
    PF_GOTO(status, done, ad_edit_delete(volume, deletions, table->gone, edit, err));
    status = st_delta_add_edit(volume, &job->write->delta, edit, stem, err);
done:
    st_edit_free(&staged);
    return status;
}

/* ---- change sets ---- */

static sluice_status declare(mrg_job *job, st_table_reader *reader, const st_row_set *places, st_run_use use,
                             st_change set, sluice_error *err)
{
    set.table = set.table ? set.table : reader->table;
    set.whole = st_row_set_count(places) > AD_LISTED_MAX;
    return st_row_set_count(places) > 0 ? ad_declare_change(job->write, reader, places, use, set, err) : SLUICE_OK;
}

static sluice_status declare_keys(mrg_job *job, const mrg_table *table, sluice_error *err)
{
    const st_type_def *type = table->type;
    st_row_set *inserted = NULL, *deleted = NULL;
    sluice_status status;
    PF_GOTO(status, done, mrg_new_rows(table, NULL, 0, &inserted, err));
    PF_GOTO(status, done, mrg_old_rows(table, NULL, 0, &deleted, err));
    if (type->key_count > 0)
        PF_GOTO(status, done,
                declare(job, table->merged, inserted, ST_RUN_KEY, (st_change){.space = ST_SPACE_KEY_INSERTED}, err));
    PF_GOTO(status, done,
            declare(job, table->target, deleted, ST_RUN_KEY, (st_change){.space = ST_SPACE_KEY_DELETED}, err));
    for (uint32_t end = 0; end < table->ends; end++) {
        const st_change used = {.table = job->tables[end == 0 ? type->from : type->to].type->table,
                                .space = ST_SPACE_ENDPOINT_USED};
        PF_GOTO(status, done, declare(job, table->merged, inserted, end == 0 ? ST_RUN_FROM : ST_RUN_TO, used, err));
    }
done:
    st_row_set_free(inserted);
    st_row_set_free(deleted);
    return status;
}

static sluice_status declare_property(mrg_job *job, const mrg_table *table, uint32_t number, sluice_error *err)
{
    const st_change set = {.space = ST_SPACE_ROW_UPDATED, .property = table->type->properties[number].id};
    st_row_set *places = NULL;
    PF_TRY(st_row_set_new(&places, err));
    sluice_status status = ad_row_places(table->merged, table->target->list.count, table->updated[number], places, err);
    if (status == SLUICE_OK)
        status = declare(job, table->merged, places, ST_RUN_KEY, set, err);
    st_row_set_free(places);
    return status;
}

static sluice_status declare_unique(mrg_job *job, const mrg_table *table, const st_unique *unique, sluice_error *err)
{
    st_change set = {.space = ST_SPACE_UNIQUE_SET, .unique = unique->id};
    st_row_set *taken = NULL, *freed = NULL;
    sluice_status status;
    PF_GOTO(status, done, mrg_new_rows(table, unique->properties, unique->count, &taken, err));
    PF_GOTO(status, done, mrg_old_rows(table, unique->properties, unique->count, &freed, err));
    PF_GOTO(status, done, declare(job, table->merged, taken, ST_RUN_UNIQUE, set, err));
    set.space = ST_SPACE_UNIQUE_FREED;
    status = declare(job, table->target, freed, ST_RUN_UNIQUE, set, err);
done:
    st_row_set_free(taken);
    st_row_set_free(freed);
    return status;
}

static sluice_status put_changes(mrg_job *job, const mrg_table *table, sluice_error *err)
{
    if (table->whole)
        return st_changes_add_whole(&job->write->delta.changes, table->type->table, err);
    PF_TRY(declare_keys(job, table, err));
    for (uint32_t i = 0; i < table->type->property_count; i++)
        PF_TRY(declare_property(job, table, i, err));
    for (uint32_t i = 0; i < table->type->unique_count; i++)
        PF_TRY(declare_unique(job, table, &table->type->uniques[i], err));
    return SLUICE_OK;
}

/* ---- all tables ---- */

static sluice_status put_gates(mrg_job *job, sluice_error *err)
{
    co_write *write = job->write;
    uint64_t incarnation = st_snapshot_view(write->base)->incarnation;
    bool changes_schema = st_delta_changes_schema(&write->delta);
    if (!(write->gates = calloc((size_t)job->table_count + 2, sizeof *write->gates)))
        return pf_fail_memory(err);
    write->gates[write->gate_count++] =
        (lk_gate_key){.kind = LK_GATE_SCHEMA, .incarnation = incarnation, .exclusive = changes_schema};
    write->gates[write->gate_count++] = (lk_gate_key){.kind = LK_GATE_BRANCH, .incarnation = incarnation};
    for (const mrg_table *table = job->tables; table < job->tables + job->table_count; table++)
        if (table->gated || table->whole)
            write->gates[write->gate_count++] = (lk_gate_key){.kind = LK_GATE_TABLE,
                                                              .incarnation = incarnation,
                                                              .table = table->type->table,
                                                              .exclusive = table->whole};
    return SLUICE_OK;
}

sluice_status mrg_put_rows(mrg_job *job, sluice_error *err)
{
    mrg_table *end = job->tables + job->table_count;
    for (const mrg_table *table = job->tables; table < end; table++)
        if (is_changed(table) && (table->whole || !ad_may_attach(0, st_row_set_count(table->gone))))
            PF_TRY(mrg_begin_staging(job, err));
    for (mrg_table *table = job->tables; table < end; table++) {
        if (!is_changed(table))
            continue;
        PF_TRY(put_changes(job, table, err));
        PF_TRY(put_edit(job, table, err));
    }
    return put_gates(job, err);
}
