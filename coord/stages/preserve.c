/* See coord/stages/preserve.h. */
#include "coord/stages/preserve.h"
#include "coord/base/events.h"
#include "platform/array.h"
#include "store/graph/schemas.h"
#include "store/read/table_compression.h"
#include "store/state/fold.h"
#include <stdio.h>

/* One commit may change thousands of such tables, whose rows stay in the log (store/state/fold.c). */
static bool is_packed(const co_write *write, const st_table_entry *entry)
{
    return st_entry_is_small(st_snapshot_view(write->base), entry);
}

/* ---- compression ---- */

static bool leaves_no_file(const st_edit *edit)
{
    for (uint32_t i = 0; edit->replace && i < edit->add_count; i++)
        if (!edit->adds[i].fragment.attached)
            return false;
    return edit->replace;
}

static sluice_status note_compression(const co_write *write, uint64_t table, sluice_error *err)
{
    const st_table_entry *entry = st_view_table(st_snapshot_view(write->base), table);
    st_compression compression = ST_COMPRESSION_UNSET;
    if (!entry || !entry->live || entry->bytes == 0 || is_packed(write, entry))
        return SLUICE_OK;
    PF_TRY(st_table_compression(write->base, table, &compression, err));
    return st_compression_write_note(st_graph_volume(write->graph), table, compression, err);
}

/* ---- values of dropped properties ---- */

static bool drops_property(const st_type_def *before, const st_type_def *after)
{
    for (uint32_t i = 0; i < before->property_count; i++)
        if (st_type_find_property_id(after, before->properties[i].id) < 0)
            return true;
    return false;
}

/* A file of the old schema would lack its run. */
static bool adds_unique(const st_type_def *before, const st_type_def *after)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < after->unique_count; i++)
        for (uint32_t k = 0; k < before->unique_count; k++)
            kept += after->uniques[i].id == before->uniques[k].id;
    return kept < after->unique_count;
}

static bool changes_table(const st_delta *delta, uint64_t table)
{
    for (uint32_t i = 0; i < delta->edit_count; i++)
        if (delta->edits[i].edit.table == table)
            return true;
    for (uint32_t i = 0; i < delta->fold_count; i++)
        if (delta->folds[i].table == table)
            return true;
    return false;
}

/* A file of the type `before` has all columns that `after` drops, and none that was dropped earlier. Has this fragment? */
static bool has_same_remains(const st_fragment *fragment, const st_type_def *before, const st_type_def *after)
{
    for (uint32_t i = 0; i < before->property_count; i++) {
        const uint64_t property = before->properties[i].id;
        if (st_type_find_property_id(after, property) < 0 && st_fragment_find_property(fragment, property) < 0)
            return false;
    }
    return !st_fragment_has_dropped_column(fragment, before);
}

/* Are there live rows in the log, and would a merge find the same dropped columns after their move? */
static sluice_status can_move_rows(st_snapshot *base, const st_type_def *before, const st_type_def *after,
                                   bool *ret_can, sluice_error *err)
{
    st_table_reader *reader = NULL;
    bool has_live_rows = false;
    *ret_can = false;
    PF_TRY(st_table_reader_get(base, before->table, &reader, err));
    const st_table_list *list = st_table_reader_list(reader);
    for (uint32_t i = 0; i < list->count; i++) {
        st_fragment *fragment = NULL;
        if (!list->fragments[i].fragment.attached)
            continue;
        PF_TRY(st_table_reader_fragment(reader, i, &fragment, err));
        if (!has_same_remains(fragment, before, after))
            return SLUICE_OK;
        has_live_rows |= list->dead_count[i] < list->fragments[i].fragment.rows;
    }
    *ret_can = has_live_rows;
    return SLUICE_OK;
}

static sluice_status fold_logged_rows(co_write *write, const st_type_def *before, const st_type_def *after,
                                      sluice_error *err)
{
    st_delta *delta = &write->delta;
    char id[PF_ID_TEXT], stem[56];
    bool can_move = false;
    PF_TRY(can_move_rows(write->base, before, after, &can_move, err));
    if (!can_move)
        return SLUICE_OK;
    PF_TRY(co_write_need_attempt(write, err));
    write->attempt->litter = true; /* another writer's fold may be faster */
    pf_id_text(&write->attempt->id, id);
    (void)snprintf(stem, sizeof stem, "%s-%uv", id, write->plan_number);
    PF_TRY(PF_RESIZE(delta->folds, (size_t)delta->fold_count + 1, err));
    PF_TRY(st_fold_stage(write->graph, st_snapshot_view(write->base), before->table, false, stem,
                         &delta->folds[delta->fold_count], err));
    delta->fold_count++;
    return SLUICE_OK;
}

static sluice_status keep_dropped_values(co_run *run, const st_schema *schema, sluice_error *err)
{
    co_write *write = &run->write;
    const st_view *base = st_snapshot_view(write->base);
    for (uint32_t i = 0; i < base->table_count; i++) {
        const st_table_entry *entry = &base->tables[i];
        if (entry->edit_count == 0 || is_packed(write, entry))
            continue;
        const st_type_def *before = st_schema_find_table(base->schema, entry->id);
        const st_type_def *after = st_schema_find_table(schema, entry->id);
        if (!before || !after || !drops_property(before, after) || adds_unique(before, after) ||
            changes_table(&write->delta, entry->id))
            continue;
        const sluice_status status = fold_logged_rows(write, before, after, err);
        if (co_is_shortage(status) || status == SLUICE_CORRUPT) { /* the commit needs none of these rows */
            co_event_compaction_skipped(write->graph, &run->request, status);
            pf_error_clear(err);
        } else if (status != SLUICE_OK) {
            return status;
        }
    }
    return SLUICE_OK;
}

sluice_status co_run_preserve(co_run *run, sluice_error *err)
{
    const st_delta *delta = &run->write.delta;
    st_schema *schema = NULL;
    for (uint32_t i = 0; i < delta->edit_count; i++)
        if (leaves_no_file(&delta->edits[i].edit))
            PF_TRY(note_compression(&run->write, delta->edits[i].edit.table, err));
    if (run->group || !st_delta_changes_schema(delta)) /* the writers of a group only add to a schema */
        return SLUICE_OK;
    PF_TRY(st_graph_fetch_new_schema(run->write.graph, &delta->new_schema, &schema, err));
    const sluice_status status = keep_dropped_values(run, schema, err);
    st_schema_free(schema);
    return status;
}
