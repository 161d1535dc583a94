/*
 * A type or property that one side dropped, checked against the rows of the side that kept it. Data written there since
 * the merge base would vanish with the drop, so it is a conflict. With several bases, a difference from any one counts.
 *
 * A statement changes a property's type by replacing the property (store/schema/grow.h). That looks like a drop, but
 * nobody chose to discard values, so no rule resolves it.
 *
 * Undoing the creation of a vector index drops a column, but keeps its values, which are then spilled as before. Without the column
 * they look new, and so reach the rows of the side that kept it. Where that side has removed the value or the row, the ancestors
 * show the value as spilled too (merge_align.h), so that only the removal is a change.
 */
#include "adapters/merge/base/merge_history.h"
#include "adapters/merge/schema/merge_align.h"
#include "adapters/merge/schema/merge_schema.h"
#include "store/feed/row_json.h"
#include "store/labels/element_text.h"
#include "store/labels/extra_scan.h"
#include "store/read/key_text.h"
#include "store/schema/extra.h"
#include "store/schema/grow.h"
#include "store/schema/merge.h"
#include <stdio.h>
#include <string.h>

typedef struct dropped {
    mrg_job *job;
    const st_step *step;
    st_snapshot *side, *base;
    co_merge_side keeper;
    st_row_json row, base_row;
    st_column_builder *fallback; /* the property's default */
    int base_property;
    const st_property *successor; /* NULL unless the property was replaced */
    bool written;
} dropped;

static uint32_t column_of(const st_row_json *row, int property)
{
    return row->count - row->type->property_count + (uint32_t)property;
}

static sluice_status report_value(dropped *drop, const st_row_change *change, const st_column *value, sluice_error *err)
{
    const st_type_def *type = drop->step->before;
    const char *text = drop->keeper == CO_SIDE_OURS ? "written here, but the other branch dropped the property"
                                                    : "the property was dropped here, but the other branch wrote it";
    const st_property *property = &type->properties[drop->step->property_before];
    const uint32_t listed = drop->job->result->conflict_count;
    char replaced[192];
    pf_buffer key = {0};
    st_column before;
    if (drop->successor && drop->successor->type == property->type) {
        text = "one branch removed the property and added it again, the other one wrote it";
    } else if (drop->successor) {
        const st_property *ours = drop->keeper == CO_SIDE_OURS ? property : drop->successor;
        const st_property *theirs = drop->keeper == CO_SIDE_OURS ? drop->successor : property;
        (void)snprintf(replaced, sizeof replaced, "the property has type %s here and %s on the other branch",
                       st_type_name(ours->type), st_type_name(theirs->type));
        text = replaced;
    }
    sluice_status status = change->row_id
                               ? pf_buffer_append_format(&key, err, "%llu", (unsigned long long)change->row_id)
                               : st_key_to_json(change->key, change->key_count, change->key_row, &key, err);
    if (status == SLUICE_OK)
        status = pf_buffer_append(&key, "", 1, err);
    if (status == SLUICE_OK)
        status = mrg_schema_conflict(drop->job, type->name, (const char *)key.data, property->name, text, err);
    pf_buffer_free(&key);
    PF_TRY(status);
    if (drop->successor && drop->job->result->conflict_count > listed)
        drop->job->result->conflicts[listed].remedy =
            "REMOVE these values on their branch, merge, then write them again in the property's new type";
    PF_TRY(mrg_conflict_value(drop->job, drop->keeper, &(st_column_spec){.type = value->type}, value, 0, err));
    if (change->kind == ST_INSERTED)
        return SLUICE_OK;
    PF_TRY(st_row_json_read(&drop->base_row, drop->base, &change->from, err));
    st_builder_view(drop->base_row.builders[column_of(&drop->base_row, drop->base_property)], &before);
    return mrg_conflict_value(drop->job, CO_SIDE_BASE, &(st_column_spec){.type = before.type}, &before, 0, err);
}

static sluice_status compare(dropped *drop, st_row_change_fn *each, sluice_error *err)
{
    const st_diff_options options = {.watch = drop->job->options->watch, .by_id = true};
    return st_diff_table_with(drop->base, drop->side, drop->step->before->table, &options, each, drop, err);
}

/* A null, or the default in a new row, is no data to lose. */
static sluice_status check_value(void *context, const st_row_change *change, sluice_error *err)
{
    dropped *drop = context;
    st_column value, fallback;
    bool written = change->kind == ST_INSERTED;
    for (uint32_t i = 0; i < change->property_count; i++)
        written |= change->properties[i] == (uint32_t)drop->step->property_before;
    if (!written)
        return SLUICE_OK;
    PF_TRY(st_row_json_read(&drop->row, drop->side, &change->to, err));
    st_builder_view(drop->row.builders[column_of(&drop->row, drop->step->property_before)], &value);
    st_builder_view(drop->fallback, &fallback);
    if (st_column_is_null(&value, 0) || (change->kind == ST_INSERTED && st_value_same(&value, 0, &fallback, 0)))
        return SLUICE_OK;
    drop->written = true;
    return report_value(drop, change, &value, err);
}

/* The property that a statement put in the dropped one's place: it has the name or, if renamed since, a constraint. */
static const st_property *find_successor(const st_step *step)
{
    const st_property *old = &step->before->properties[step->property_before];
    const bool constrained = st_property_has_rule(step->before, (uint32_t)step->property_before);
    const st_property *found = NULL;
    for (uint32_t i = 0; old->id >= ST_DERIVED_ID_FIRST && i < step->after->property_count; i++) {
        const st_property *added = &step->after->properties[i];
        if (added->id < ST_DERIVED_ID_FIRST || st_type_find_property_id(step->before, added->id) >= 0)
            continue;
        if (strcmp(added->name, old->name) == 0)
            return added;
        if (constrained && old->type == ST_STRING && added->type != ST_STRING && st_property_has_rule(step->after, i))
            found = added;
    }
    return found;
}

/* ---- values that outlive their column ---- */

typedef struct removals { /* of one column of an ancestor */
    mrg_job *job;
    st_snapshot *base_side, *keeper_side, *dropper_side;
    st_table_reader *base, *keeper, *dropper;
    int base_property, keeper_property;
    st_row_set *places;    /* in the base: the rows whose value the keeper has removed, alone or with the row */
    st_row_set *returning; /* those in which the dropper has it spilled; borrowed */
    pf_buffer text;
} removals;

static sluice_status is_null_at(st_table_reader *reader, st_row_place place, int property, bool *ret_is,
                                sluice_error *err)
{
    st_row_key cell;
    const uint32_t column = (uint32_t)property + (reader->type->edge ? 2 : 0);
    PF_TRY(mrg_read_cell(reader, ST_PLACE(place.fragment, place.position), column, &cell, err));
    *ret_is = st_column_is_null(cell.columns[0], cell.row);
    return SLUICE_OK;
}

static sluice_status note_removal(void *context, const st_row_change *change, sluice_error *err)
{
    removals *all = context;
    bool was_null = true, is_null = true;
    if (change->kind != ST_INSERTED)
        PF_TRY(is_null_at(all->base, change->from, all->base_property, &was_null, err));
    if (change->kind == ST_UPDATED)
        PF_TRY(is_null_at(all->keeper, change->to, all->keeper_property, &is_null, err));
    if (was_null || !is_null)
        return SLUICE_OK;
    return st_row_set_add(all->places, ST_PLACE(change->from.fragment, change->from.position), err);
}

static sluice_status note_return(void *context, const st_row_change *change, sluice_error *err)
{
    removals *all = context;
    const uint64_t place = ST_PLACE(change->from.fragment, change->from.position);
    st_type kind = ST_KINDS;
    if (change->kind != ST_UPDATED || !st_row_set_contains(all->places, place))
        return SLUICE_OK;
    const st_element row = {all->dropper, ST_PLACE(change->to.fragment, change->to.position)};
    all->text.length = 0;
    PF_TRY(st_element_spilled(row, all->base->type->properties[all->base_property].name, true, &all->text, &kind, err));
    return kind == ST_KINDS ? SLUICE_OK : st_row_set_add(all->returning, place, err);
}

/* Fills all->returning. */
static sluice_status find_returning(removals *all, const st_type_def *type, sluice_error *err)
{
    const st_diff_options options = {.watch = all->job->options->watch, .by_id = true};
    PF_TRY(st_table_reader_get(all->keeper_side, type->table, &all->keeper, err));
    PF_TRY(st_table_reader_get(all->dropper_side, type->table, &all->dropper, err));
    PF_TRY(st_row_set_new(&all->places, err));
    sluice_status status =
        st_diff_table_with(all->base_side, all->keeper_side, type->table, &options, note_removal, all, err);
    if (status == SLUICE_OK && st_row_set_count(all->places) > 0)
        status = st_diff_table_with(all->base_side, all->dropper_side, type->table, &options, note_return, all, err);
    st_row_set_free(all->places);
    pf_buffer_free(&all->text);
    return status;
}

/* Has one side kept the column, and may a revert on the other have kept its values? After a deliberate drop, spilled values are
 * new ones. Sets the keeper and the dropper. */
static sluice_status may_have_kept_values(removals *all, uint64_t table, const st_property *property, bool *ret_may,
                                          sluice_error *err)
{
    const char *spilled = NULL;
    *ret_may = false;
    for (uint32_t side = 0; side < MRG_ANCESTORS && !spilled; side++) {
        all->keeper_side = mrg_stored_side(all->job, side);
        all->dropper_side = mrg_stored_side(all->job, side == MRG_TARGET ? MRG_SOURCE : MRG_TARGET);
        const st_type_def *kept = st_schema_find_table(st_snapshot_view(all->keeper_side)->schema, table);
        const st_type_def *left = st_schema_find_table(st_snapshot_view(all->dropper_side)->schema, table);
        all->keeper_property = kept ? st_type_find_property_id(kept, property->id) : -1;
        if (all->keeper_property >= 0 && left)
            PF_TRY(st_extra_search(all->dropper_side, left, property->name, &spilled, NULL, err));
    }
    return spilled ? mrg_drops_by_revert(all->job, ret_may, err) : SLUICE_OK;
}

sluice_status mrg_find_respills(mrg_job *job, uint32_t ancestor, const st_type_def *type, mrg_respills *respills,
                                sluice_error *err)
{
    removals all = {job, .base_side = mrg_stored_side(job, ancestor)};
    const st_schema *schema = st_snapshot_view(all.base_side)->schema;
    const st_type_def *own = st_schema_find_table(schema, type->table);
    for (uint32_t i = 0; own && i < own->property_count; i++) {
        const st_property *property = &own->properties[i];
        st_table_reader *shown = NULL;
        bool may_have_kept = false;
        if (st_type_find_property_id(type, property->id) >= 0 || st_property_is_hidden(property) ||
            st_property_rival(schema, own, i, mrg_schema(job)) >= 0)
            continue;
        PF_TRY(may_have_kept_values(&all, type->table, property, &may_have_kept, err));
        if (!may_have_kept)
            continue;
        PF_TRY(st_table_reader_get(all.base_side, type->table, &all.base, err));
        PF_TRY(st_table_reader_get(mrg_shown_side(job, ancestor), type->table, &shown, err));
        if (job->retyped && !st_table_list_same(&all.base->list, &shown->list)) /* it shows another side's table */
            break;
        PF_TRY(PF_ARRAY_PUSH(respills, err, ((mrg_respill){.property = i})));
        PF_TRY(st_row_set_new(&respills->items[respills->count - 1].places, err));
        all.returning = respills->items[respills->count - 1].places;
        all.base_property = (int)i;
        PF_TRY(find_returning(&all, type, err));
    }
    return SLUICE_OK;
}

/* ---- steps ---- */

static sluice_status check_property(dropped *drop, const st_type_def *base_type, sluice_error *err)
{
    const st_type_def *type = drop->step->before;
    const st_property *property = &type->properties[drop->step->property_before];
    const st_column_spec spec = {.name = property->name, .type = property->type, .nullable = true};
    const co_merge_rule drop_wins = drop->keeper == CO_SIDE_OURS ? CO_MERGE_THEIRS : CO_MERGE_OURS;
    sluice_status status;
    drop->base_property = st_type_find_property_id(base_type, property->id);
    drop->successor = find_successor(drop->step);
    const bool is_resolved =
        drop->job->options->rule == drop_wins && !drop->job->options->by_property && !drop->successor;
    if (drop->base_property < 0 || is_resolved)
        return SLUICE_OK;
    PF_GOTO(status, done, st_column_builder_new(&spec, &drop->fallback, err));
    PF_GOTO(status, done, st_value_append(&property->default_value, drop->fallback, err));
    PF_GOTO(status, done, st_row_json_begin(st_snapshot_view(drop->side)->schema, type, &drop->row, err));
    PF_GOTO(status, done, st_row_json_begin(st_snapshot_view(drop->base)->schema, base_type, &drop->base_row, err));
    status = compare(drop, check_value, err);
done:
    st_row_json_free(&drop->base_row);
    st_row_json_free(&drop->row);
    st_column_builder_free(drop->fallback);
    return status;
}

static sluice_status note_change(void *context, const st_row_change *change, sluice_error *err)
{
    dropped *drop = context;
    (void)change;
    if (drop->written)
        return SLUICE_OK;
    drop->written = true;
    return mrg_schema_conflict(drop->job, drop->step->before->name, NULL, NULL,
                               "one branch dropped it, the other one changed its rows", err);
}

sluice_status mrg_check_dropped(mrg_job *job, st_snapshot *side, const st_step *step, sluice_error *err)
{
    for (uint32_t i = 0; i < job->base_count; i++) {
        dropped drop = {.job = job,
                        .step = step,
                        .side = side,
                        .base = job->bases[i].snapshot,
                        .keeper = side == job->source.snapshot ? CO_SIDE_THEIRS : CO_SIDE_OURS};
        const st_type_def *type = st_schema_find_table(st_snapshot_view(drop.base)->schema, step->before->table);
        if (!type)
            continue;
        PF_TRY(step->kind == ST_STEP_DROP_TYPE ? compare(&drop, note_change, err) : check_property(&drop, type, err));
        if (drop.written)
            break;
    }
    return SLUICE_OK;
}
