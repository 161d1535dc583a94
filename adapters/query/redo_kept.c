/*
 * The edits of a lost plan, and their way into the next one without the stale rows (adapters/query/redo.h).
 */
#include "adapters/common/carry.h"
#include "adapters/common/commit.h"
#include "adapters/common/deletes.h"
#include "adapters/query/redo.h"
#include "coord/read_set/rule_reads.h"
#include "coord/stages/reserve.h"
#include "platform/check.h"
#include "store/diff/touched.h"
#include "store/fragment/unpacked.h"
#include "store/labels/element_text.h"
#include "store/read/row_cursor.h"
#include "store/schema/row_properties.h"
#include "store/state/codec.h"
#include "store/state/list.h"
#include <inttypes.h>
#include <stdio.h>

#define LONG_ROWS 1024u /* stale ones, for which other writers should not wait */

/* ---- the lost plan ---- */

static bool lists_fragment(const st_delta *delta, const struct st_change_run *run)
{
    for (const struct st_delta_edit *at = delta->edits; at && at < delta->edits + delta->edit_count; at++)
        for (uint32_t i = 0; at->edit.table == run->table && i < at->edit.add_count; i++)
            if (strcmp(at->edit.adds[i].fragment.name, run->fragment.name) == 0)
                return true;
    return false;
}

/* Without the runs of fragments that the delta lacks, since nothing would keep their files. */
static sluice_status copy_changes(const st_changes *from, const st_delta *delta, st_changes *to, sluice_error *err)
{
    for (uint32_t i = 0; i < from->count; i++) {
        const st_change *set = &from->items[i];
        if (set->table >= CO_RULE_TABLE_FIRST) /* the validator adds these to each plan */
            continue;
        PF_TRY(PF_APPEND(to->items, to->count, err,
                         (st_change){set->table, set->space, set->unique, set->property, .whole = set->whole}));
        st_change *copy = &to->items[to->count - 1];
        if (set->hash_count > 0)
            PF_TRY(PF_NEW(copy->hashes, set->hash_count, err));
        for (; copy->hash_count < set->hash_count; copy->hash_count++)
            copy->hashes[copy->hash_count] = set->hashes[copy->hash_count];
        for (uint32_t k = 0; k < set->run_count; k++)
            if (lists_fragment(delta, &set->runs[k]))
                PF_TRY(PF_APPEND(copy->runs, copy->run_count, err, set->runs[k]));
        to->count -= !copy->whole && !copy->hashes && !copy->runs;
    }
    return SLUICE_OK;
}

static sluice_status append_add(st_edit *edit, const st_edit_add *add, sluice_error *err)
{
    PF_TRY(PF_APPEND(edit->adds, edit->add_count, err, (st_edit_add){0}));
    return st_add_copy(add, &edit->adds[edit->add_count - 1], err);
}

static void free_edits(ad_lost *lost)
{
    for (size_t i = 0; i < lost->edits.count; i++)
        st_edit_free(&lost->edits.items[i]);
    PF_ARRAY_FREE(&lost->edits);
    st_changes_free(&lost->changes);
    lost->changes = (st_changes){0};
}

sluice_status ad_lost_copy_plan(ad_lost *lost, const co_write *write, sluice_error *err)
{
    const st_view *view = st_snapshot_view(write->base);
    const st_delta *delta = &write->delta;
    free_edits(lost);
    lost->base = (st_reach){view->incarnation, view->generation, view->index};
    lost->base_digest = view->digest;
    lost->is_staged = write->arms;
    lost->inserted = delta->commit.inserted;
    lost->updated = delta->commit.updated;
    lost->deleted = delta->commit.deleted;
    for (uint32_t t = 0; t < delta->edit_count; t++) {
        const st_edit *edit = &delta->edits[t].edit;
        PF_ASSERT(!edit->replace && edit->out_count == 0);
        PF_TRY(PF_ARRAY_PUSH(&lost->edits, err,
                             (st_edit){.table = edit->table, .deletes = edit->deletes, .carried = edit->carried}));
        st_edit *copy = &lost->edits.items[t];
        for (uint32_t i = 0; i < edit->delete_count; i++)
            PF_TRY(PF_APPEND(copy->delete_rows, copy->delete_count, err, edit->delete_rows[i]));
        for (uint32_t i = 0; lost->is_staged && i < edit->add_count; i++)
            PF_TRY(append_add(copy, &edit->adds[i], err));
    }
    return lost->is_staged ? copy_changes(&delta->changes, delta, &lost->changes, err) : SLUICE_OK;
}

void ad_lost_free(ad_lost *lost)
{
    if (!lost)
        return;
    free_edits(lost);
    for (size_t i = 0; i < lost->pins.count; i++)
        st_snapshot_close(lost->pins.items[i]);
    PF_ARRAY_FREE(&lost->pins);
    st_schema_free(lost->grown);
    qy_usage_free(lost->usage);
    free(lost);
}

/* ---- the writers that must wait ---- */

typedef PF_ARRAY(co_dependency) dependencies;

static sluice_status add_column(dependencies *all, const st_properties *view, st_named column, sluice_error *err)
{
    const st_property *property = st_named_definition(view, &column);
    return property ? PF_ARRAY_PUSH(all, err, (co_dependency){view->type->table, property->id}) : SLUICE_OK;
}

/* A property with a column rarely spills, so it does not hold back the writers of `_extra`. */
static sluice_status add_dependencies(dependencies *all, const st_type_def *type, const qy_table_usage *use,
                                      sluice_error *err)
{
    const st_properties view = st_properties_of(type);
    const bool ignores_new_rows = use->is_yielded && !use->is_listed && !use->creates && use->searches.count == 0;
    if (use->reads_all || !ignores_new_rows)
        PF_TRY(PF_ARRAY_PUSH(all, err, (co_dependency){type->table, use->reads_all ? 0 : CO_WHICH_ROWS}));
    if (view.label_column >= 0)
        PF_TRY(add_column(all, &view, st_properties_column(&view, (uint32_t)view.label_column), err));
    for (size_t i = 0; i < use->properties.count; i++) {
        const qy_used_property *property = &use->properties.items[i];
        const st_named named = st_properties_find(&view, property->name.text);
        PF_TRY(add_column(all, &view,
                          named.column < 0 && property->uses & QY_USE_READ ? st_properties_holder(&view) : named, err));
    }
    return SLUICE_OK;
}

sluice_status ad_lost_narrow(const ad_lost *lost, co_write *write, sluice_error *err)
{
    const st_schema *schema = st_snapshot_view(write->base)->schema;
    dependencies all = {0};
    sluice_status status = SLUICE_OK;
    if (!lost->is_row_local && !lost->usage)
        return SLUICE_OK;
    for (size_t i = 0; !lost->is_row_local && i < lost->usage->tables.count && status == SLUICE_OK; i++) {
        const st_type_def *type = st_schema_find_table(schema, lost->usage->tables.items[i]->table);
        if (type)
            status = add_dependencies(&all, type, lost->usage->tables.items[i], err);
    }
    if (status == SLUICE_OK)
        status = co_write_narrow_reservation(write, all.items, all.count, err);
    PF_ARRAY_FREE(&all);
    return status;
}

sluice_status ad_redo_narrow_if_long(const ad_redo *redo, sluice_error *err)
{
    uint64_t count = 0;
    for (uint32_t type = 0; type < redo->schema->type_count; type++)
        count += st_row_set_count(redo->stale[type]);
    return count > LONG_ROWS ? ad_lost_narrow(redo->lost, redo->write, err) : SLUICE_OK;
}

/* ---- the stale rows ---- */

static sluice_status add_ids(st_snapshot *view, uint64_t table, const st_row_set *places, st_row_set *ids,
                             sluice_error *err)
{
    st_table_reader *reader = NULL;
    PF_TRY(st_table_reader_get(view, table, &reader, err));
    return ad_row_ids(reader, places, ids, err);
}

sluice_status ad_redo_find_touched(ad_redo *redo, uint32_t type, sluice_error *err)
{
    const uint64_t table = redo->schema->types[type].table;
    st_diff_rows rows = {0};
    sluice_status status;
    if (redo->stale[type])
        return SLUICE_OK;
    if (st_table_is_untouched(redo->old, redo->write->base, table))
        return st_row_set_new(&redo->stale[type], err);
    if ((redo->stale[type] = st_touched_rows(redo->old, redo->write->base, table, UINT64_MAX)))
        return SLUICE_OK;
    /* The log cannot name them across several schemas, but the two lists of fragments can. */
    PF_TRY(st_row_set_new(&redo->stale[type], err));
    PF_GOTO(status, done, st_diff_candidates(redo->views[QY_BEFORE], redo->views[QY_NOW], table, &rows, err));
    PF_GOTO(status, done, add_ids(redo->views[QY_BEFORE], table, rows.from, redo->stale[type], err));
    status = add_ids(redo->views[QY_NOW], table, rows.to, redo->stale[type], err);
done:
    st_diff_rows_free(&rows);
    return status;
}

static sluice_status find_element(st_snapshot *view, uint64_t table, uint64_t id, st_element *ret, sluice_error *err)
{
    uint32_t fragment = 0;
    uint64_t position = 0;
    bool found = false;
    PF_TRY(st_table_reader_get(view, table, &ret->reader, err));
    PF_TRY(st_reader_find_row(ret->reader, id, &found, &fragment, &position, err));
    found = found && !st_table_reader_row_is_dead(ret->reader, fragment, position);
    ret->place = found ? ST_PLACE(fragment, position) : UINT64_MAX;
    return SLUICE_OK;
}

sluice_status ad_redo_find_row(const ad_redo *redo, qy_version version, uint64_t table, uint64_t id,
                               uint64_t *ret_place, sluice_error *err)
{
    st_element row = {.place = UINT64_MAX};
    if (redo->views[version])
        PF_TRY(find_element(redo->views[version], table, id, &row, err));
    *ret_place = row.place;
    return SLUICE_OK;
}

sluice_status ad_redo_step(const ad_redo *redo, uint64_t table, sluice_error *err)
{
    for (qy_version version = QY_BEFORE; version < QY_VERSIONS && st_unpacked_is_over_budget(); version++) {
        st_table_reader *reader = NULL;
        if (!redo->views[version])
            continue;
        PF_TRY(st_table_reader_get(redo->views[version], table, &reader, err));
        st_reader_drop_unpacked(reader);
    }
    return ad_limits_step(redo->writer->limits, ST_WATCH_ROWS, err);
}

/* ---- the new plan ---- */

/* Takes a row that the lost plan edits out of the counts. A thin fragment also carries unchanged rows. */
static sluice_status discount_row(const ad_redo *redo, st_edit *edit, uint64_t id, sluice_error *err)
{
    const uint64_t table = edit->table;
    st_commit *commit = &redo->write->delta.commit;
    st_element rows[2];
    bool differs = edit->carried == 0;
    PF_TRY(find_element(redo->views[QY_PLANNED], table, id, &rows[0], err));
    if (rows[0].place == UINT64_MAX) {
        commit->deleted--;
        return SLUICE_OK;
    }
    PF_TRY(find_element(redo->views[QY_BEFORE], table, id, &rows[1], err));
    PF_ALWAYS(rows[1].place != UINT64_MAX);
    const st_type_def *type = rows[0].reader->type;
    for (uint32_t i = type->property_count; i-- > 0 && !differs;) {
        st_column cells[2];
        uint64_t at[2];
        for (unsigned k = 0; k < 2; k++)
            PF_TRY(st_element_column(rows[k], i + (type->edge ? 2 : 0), &cells[k], &at[k], err));
        differs = !st_value_same(&cells[0], at[0], &cells[1], at[1]);
    }
    commit->updated -= differs;
    edit->carried -= !differs;
    return SLUICE_OK;
}

static sluice_status discount_rows(const ad_redo *redo, st_edit *edit, const st_row_set *stale,
                                   const st_row_set *edited, sluice_error *err)
{
    st_row_iterator ids = {.set = stale};
    for (uint64_t id, count = 1; st_row_next(&ids, &id); count++) {
        if (st_row_set_contains(edited, id))
            PF_TRY(discount_row(redo, edit, id, err));
        if (count % ST_WATCH_ROWS == 0)
            PF_TRY(ad_redo_step(redo, edit->table, err));
    }
    return SLUICE_OK;
}

/* Adds a fragment of the lost plan to the edit, with its stale rows dead. */
static sluice_status keep_fragment(co_write *write, st_item item, const st_row_set *stale, st_edit *edit,
                                   sluice_error *err)
{
    pf_volume *volume = st_graph_volume(write->graph);
    char stem[AD_STEM], name[AD_STEM + 24];
    st_row_set *dead = NULL;
    sluice_status status;
    if (!item.add.fragment.explicit_ids && !item.add.first_row_given) /* new rows */
        return append_add(edit, &item.add, err);
    ad_redo_read_purges(write);
    ad_commit_stem(write, stem);
    (void)snprintf(name, sizeof name, "%s-%u.dead", stem, edit->add_count);
    PF_TRY(st_row_ids_bounds(volume, edit->table, &item.add, &item.low, &item.high, err));
    PF_TRY(item.add.dead.present ? st_deletion_read(volume, edit->table, &item.add.dead, &dead, err)
                                 : st_row_set_new(&dead, err));
    const uint64_t earlier = st_row_set_count(dead);
    PF_GOTO(status, done, st_row_ids_positions(volume, NULL, edit->table, &item, stale, dead, err));
    if (st_row_set_count(dead) == item.add.fragment.rows)
        goto done;
    if (st_row_set_count(dead) > earlier)
        PF_GOTO(status, done,
                item.add.borrows.count > 0 ? ad_carry_write_dead(write, edit->table, dead, &item.add, err)
                                           : st_deletion_write(volume, edit->table, name, dead, &item.add.dead, err));
    status = append_add(edit, &item.add, err);
done:
    st_row_set_free(dead);
    return status;
}

/* Moves the delta's edit of the table, if it has one, to `edit`. */
static void take_edit(st_delta *delta, uint64_t table, st_edit *edit)
{
    for (uint32_t i = 0; i < delta->edit_count; i++) {
        if (delta->edits[i].edit.table != table)
            continue;
        *edit = delta->edits[i].edit;
        memmove(&delta->edits[i], &delta->edits[i + 1], (--delta->edit_count - i) * sizeof *delta->edits);
    }
}

/* Joins an edit of the lost plan with the delta's edit of the same table. The caller frees `edit` and `gone`. */
static sluice_status keep_edit(const ad_redo *redo, const st_edit *lost, st_edit *edit, st_row_set *gone,
                               sluice_error *err)
{
    const uint32_t type = ad_redo_type_of(redo, lost->table);
    const st_row_set *stale = redo->stale[type];
    co_write *write = redo->write;
    char directory[64];
    PF_ALWAYS(stale);
    take_edit(&write->delta, lost->table, edit);
    PF_TRY(st_deleted_rows(write->graph, lost, gone, err));
    edit->carried += lost->carried;
    PF_TRY(discount_rows(redo, edit, stale, gone, err));
    PF_TRY(st_row_set_remove_set(gone, stale, err));
    const uint64_t sum = st_row_set_count(gone) + edit->deletes.rows + edit->delete_count;
    PF_TRY(st_deleted_rows(write->graph, edit, gone, err));
    /* Both edits may delete the edges of a stale node. A node in both would be stored twice. */
    if (sum != st_row_set_count(gone) && !redo->schema->types[type].edge)
        return ad_redo_give_up(err);
    write->delta.commit.deleted -= sum - st_row_set_count(gone);
    free(edit->delete_rows);
    *edit = (st_edit){.table = lost->table, .adds = edit->adds, .add_count = edit->add_count, .carried = edit->carried};
    for (uint32_t i = 0; i < lost->add_count; i++)
        PF_TRY(keep_fragment(write, (st_item){.add = lost->adds[i]}, stale, edit, err));
    (void)snprintf(directory, sizeof directory, "tables/%" PRIu64 "/deletions", lost->table);
    if (lost->add_count > 0 && st_row_set_count(stale) > 0) /* otherwise the table may have no directories */
        PF_TRY(pf_sync_dir(st_graph_volume(write->graph), directory, err));
    PF_TRY(ad_gate_table(write, lost->table, false, err));
    return st_row_set_count(gone) > 0 || edit->add_count > 0 ? ad_commit_edit(write, edit, gone, err) : SLUICE_OK;
}

sluice_status ad_redo_read_tables(const ad_redo *redo, sluice_error *err)
{
    for (uint32_t type = 0; type < redo->schema->type_count; type++)
        if (redo->stale[type])
            PF_TRY(ad_commit_read_table(redo->write, CO_READ_WHOLE_TABLE, redo->schema->types[type].table, err));
    return SLUICE_OK;
}

sluice_status ad_redo_keep_edits(const ad_redo *redo, sluice_error *err)
{
    const ad_lost *lost = redo->lost;
    co_write *write = redo->write;
    write->plan_number++; /* the joined edits need other file names than those that they replace */
    write->delta.commit.inserted += lost->inserted;
    write->delta.commit.updated += lost->updated;
    write->delta.commit.deleted += lost->deleted;
    for (size_t i = 0; i < lost->edits.count; i++) {
        st_edit edit = {.table = lost->edits.items[i].table};
        st_row_set *gone = NULL;
        PF_TRY(st_row_set_new(&gone, err));
        const sluice_status status = keep_edit(redo, &lost->edits.items[i], &edit, gone, err);
        st_edit_free(&edit);
        st_row_set_free(gone);
        PF_TRY(status);
    }
    PF_TRY(copy_changes(&lost->changes, &write->delta, &write->delta.changes, err));
    PF_TRY(ad_redo_read_tables(redo, err));
    return ad_gate_branch(write, err);
}
