/* See merge_types.h. */
#include "adapters/merge/schema/merge_types.h"
#include "adapters/merge/base/merge_history.h"
#include "adapters/merge/base/undo_marks.h"
#include "adapters/merge/schema/merge_schema.h"
#include "store/labels/first_value.h"
#include "store/labels/spilled_vectors.h"
#include "store/schema/constant.h"
#include "store/schema/grow.h"
#include "worker/ingest/widen.h"

#define SINGLE_CONSTANTS 4u

/* ---- constants ---- */

/* Clears *is_exact if the constant has no equal in the type. `ret_converted` may be NULL; the caller frees it. */
static sluice_status convert_constant(const st_value *constant, st_type type, bool *is_exact, st_value *ret_converted,
                                      sluice_error *err)
{
    st_converter converter = {0};
    st_datum value = st_value_datum(constant, &(float){0});
    sluice_status status = SLUICE_OK;
    if (value.bytes && constant->type != type) {
        PF_GOTO(status, done, st_datum_convert(&converter, constant->type, value, type, &value, err));
        *is_exact &= value.bytes != NULL;
    }
    if (!ret_converted || !*is_exact)
        goto done;
    *ret_converted = constant->present ? st_constant_view(type, value) : (st_value){0};
    if (!value.bytes || !ret_converted->bytes) /* it borrows none */
        goto done;
    PF_GOTO(status, done, PF_NEW(ret_converted->bytes, value.length + 1, err));
    memcpy(ret_converted->bytes, value.bytes, value.length);
done:
    st_converter_free(&converter);
    return status;
}

static sluice_status replace_constant(st_value *constant, const st_value *by, st_type type, bool *ret_done,
                                      sluice_error *err)
{
    st_value converted = {0};
    *ret_done = true;
    PF_TRY(convert_constant(by, type, ret_done, &converted, err));
    if (*ret_done) {
        st_constant_free(constant);
        *constant = converted;
    }
    return SLUICE_OK;
}

static st_value *constant_of(st_property *property, uint32_t number)
{
    st_value *const single[SINGLE_CONSTANTS] = {&property->default_value, &property->initial, &property->minimum,
                                                &property->maximum};
    return number < SINGLE_CONSTANTS ? single[number] : &property->enumeration[number - SINGLE_CONSTANTS];
}

static sluice_status check_constants(st_property *property, st_type type, bool *are_exact, sluice_error *err)
{
    for (uint32_t i = 0; i < SINGLE_CONSTANTS + property->enumeration_count; i++)
        PF_TRY(convert_constant(constant_of(property, i), type, are_exact, NULL, err));
    return SLUICE_OK;
}

/* After check_constants. */
static sluice_status retype_property(st_property *property, st_type type, sluice_error *err)
{
    for (uint32_t i = 0; i < SINGLE_CONSTANTS + property->enumeration_count; i++)
        PF_TRY(replace_constant(constant_of(property, i), constant_of(property, i), type, &(bool){0}, err));
    property->type = type;
    return SLUICE_OK;
}

sluice_status mrg_take_initial(st_property *to, const st_property *from, bool *ret_done, sluice_error *err)
{
    return replace_constant(&to->initial, &from->initial, to->type, ret_done, err);
}

/* ---- choosing a type ---- */

typedef struct contest { /* one property, with two types */
    mrg_job *job;
    uint64_t table;
    const st_property *sides[MRG_ANCESTORS];
    const st_property *base; /* NULL: both sides have added it */
} contest;

static sluice_status may_grow(st_snapshot *snapshot, uint64_t table, const st_property *property, st_type to,
                              bool *ret_may, sluice_error *err)
{
    *ret_may = wk_type_may_become(property->type, to);
    if (*ret_may || property->type != ST_STRING)
        return SLUICE_OK;
    return st_column_is_provisional(snapshot, table, property->name, false, ret_may, err);
}

static sluice_status has_reverted_growth(const contest *of, uint32_t side, bool *ret_has, sluice_error *err)
{
    PF_TRY(may_grow(mrg_stored_side(of->job, side), of->table, of->sides[side], of->base->type, ret_has, err));
    return *ret_has ? mrg_was_reverted(of->job, side == MRG_SOURCE, of->table, ret_has, err) : SLUICE_OK;
}

static bool has_rows(const st_snapshot *snapshot, uint64_t table)
{
    const st_table_entry *entry = st_view_table(st_snapshot_view(snapshot), table);
    return entry && entry->rows > 0;
}

/* After a widening that rewrote no row, any file may hold wide values. After another, the reverting side's table is taken
 * with its type, unless the keeper has rows that it lacks. */
static sluice_status may_need_growth(const contest *of, uint32_t keeper, bool *ret_may, sluice_error *err)
{
    const mrg_job *job = of->job;
    const uint32_t reverter = keeper == MRG_TARGET ? MRG_SOURCE : MRG_TARGET;
    st_snapshot *kept = mrg_stored_side(job, keeper);
    bool has_changed = false;
    if (st_type_widens(of->sides[reverter]->type, of->base->type)) {
        *ret_may = has_rows(kept, of->table);
        for (uint32_t i = 0; i < job->base_count; i++)
            *ret_may |= has_rows(job->bases[i].snapshot, of->table);
        return SLUICE_OK;
    }
    *ret_may = job->options->undo && job->options->undo->keeps_growth;
    if (!*ret_may)
        PF_TRY(mrg_has_changed(job, kept, of->table, MRG_ANY_CHANGE, &has_changed, err));
    if (!has_changed)
        return SLUICE_OK;
    *ret_may = of->sides[keeper]->id != of->sides[reverter]->id; /* a diff does not compare joined columns */
    return mrg_seek_change(job, kept, mrg_stored_side(job, reverter), of->table, MRG_ANY_CHANGE, ret_may, err);
}

static sluice_status choose_after_one_change(const contest *of, uint32_t keeper, st_type *ret_type, sluice_error *err)
{
    const uint32_t changer = keeper == MRG_TARGET ? MRG_SOURCE : MRG_TARGET;
    bool stays = false;
    PF_TRY(has_reverted_growth(of, changer, &stays, err));
    if (stays)
        PF_TRY(may_need_growth(of, keeper, &stays, err));
    *ret_type = of->sides[stays ? keeper : changer]->type;
    return SLUICE_OK;
}

/* Was the side's type no choice of its own? */
static sluice_status is_automatic(const contest *of, uint32_t side, bool *ret_is, sluice_error *err)
{
    *ret_is = !of->base;
    if (!*ret_is)
        PF_TRY(may_grow(of->job->bases[0].snapshot, of->table, of->base, of->sides[side]->type, ret_is, err));
    return *ret_is ? SLUICE_OK : has_reverted_growth(of, side, ret_is, err);
}

/* --evolve infers these from the format of a file. It widens no list, but a list<float64> holds both. */
static bool has_added_float_lists(const contest *of)
{
    const st_type ours = of->sides[MRG_TARGET]->type, theirs = of->sides[MRG_SOURCE]->type;
    if (of->base || (ours != ST_EXACT_VECTORS && theirs != ST_EXACT_VECTORS))
        return false;
    const st_type other = ours == ST_EXACT_VECTORS ? theirs : ours;
    return st_type_has_items(other) && st_type_item(other) == ST_FLOAT32;
}

static sluice_status choose_after_two_changes(const contest *of, st_type *ret_type, bool *ret_found, sluice_error *err)
{
    st_property joined = {.type = of->sides[MRG_TARGET]->type};
    *ret_found = has_added_float_lists(of);
    if (*ret_found) {
        *ret_type = ST_EXACT_VECTORS;
        return SLUICE_OK;
    }
    for (uint32_t side = 0; side < MRG_ANCESTORS; side++) {
        PF_TRY(is_automatic(of, side, ret_found, err));
        if (!*ret_found)
            return SLUICE_OK;
    }
    if (joined.type == ST_STRING)
        joined.type = of->sides[MRG_SOURCE]->type;
    wk_loosen(&(st_type_def){.properties = &joined, .property_count = 1}, 0, of->sides[MRG_SOURCE]->type, false);
    *ret_type = joined.type;
    for (uint32_t side = 0; side < MRG_ANCESTORS && *ret_found; side++)
        if (of->sides[side]->type != joined.type)
            PF_TRY(may_grow(mrg_stored_side(of->job, side), of->table, of->sides[side], joined.type, ret_found, err));
    return SLUICE_OK;
}

/* Under the id of either side. */
static const st_property *find_contested(const contest *of, const st_schema *base)
{
    const st_property *found = mrg_find_property(base, of->table, of->sides[MRG_TARGET]->id);
    return found ? found : mrg_find_property(base, of->table, of->sides[MRG_SOURCE]->id);
}

static sluice_status choose_type(contest *of, const st_schema_sides *sides, st_type *ret_type, bool *ret_found,
                                 sluice_error *err)
{
    of->base = find_contested(of, sides->bases[0]);
    *ret_found = false;
    for (uint32_t i = 1; i < sides->base_count; i++) {
        const st_property *other = find_contested(of, sides->bases[i]);
        const bool agree = other && of->base ? other->type == of->base->type : other == of->base;
        if (!agree)
            return SLUICE_OK;
    }
    for (uint32_t side = 0; side < MRG_ANCESTORS && of->base; side++)
        if (of->sides[side]->type == of->base->type) {
            *ret_found = true;
            return choose_after_one_change(of, side, ret_type, err);
        }
    return choose_after_two_changes(of, ret_type, ret_found, err);
}

/* ---- all properties ---- */

typedef struct typed_sides {
    const st_schema_sides *given;
    st_schema *copies[MRG_ANCESTORS + MRG_BASES_MAX]; /* ours, theirs and the bases; NULL until one must change */
    uint32_t count;
} typed_sides;

static const st_schema *given_schema(const st_schema_sides *sides, uint32_t side)
{
    if (side >= MRG_ANCESTORS)
        return sides->bases[side - MRG_ANCESTORS];
    return side == MRG_TARGET ? sides->ours : sides->theirs;
}

static sluice_status copy_sides(typed_sides *all, sluice_error *err)
{
    for (uint32_t i = 0; i < all->count; i++)
        if (!all->copies[i])
            PF_TRY(st_schema_copy(given_schema(all->given, i), &all->copies[i], err));
    return SLUICE_OK;
}

/* With one type on all sides, their defaults and checks are compared by value. */
static sluice_status impose_type(typed_sides *all, uint64_t table, uint64_t id, st_type type, sluice_error *err)
{
    bool is_exact = true;
    PF_TRY(copy_sides(all, err));
    for (uint32_t i = 0; i < all->count; i++) {
        st_property *property = mrg_find_property(all->copies[i], table, id);
        if (property)
            PF_TRY(check_constants(property, type, &is_exact, err));
    }
    for (uint32_t i = 0; i < all->count && is_exact; i++) {
        st_property *property = mrg_find_property(all->copies[i], table, id);
        if (property)
            PF_TRY(retype_property(property, type, err));
    }
    return SLUICE_OK;
}

static sluice_status unify_properties(mrg_job *job, typed_sides *all, const st_type_def *ours, sluice_error *err)
{
    const st_type_def *theirs = st_schema_find_table(all->given->theirs, ours->table);
    for (uint32_t i = 0; theirs && i < ours->property_count; i++) {
        const int at = st_type_find_property_id(theirs, ours->properties[i].id);
        if (at < 0 || theirs->properties[at].type == ours->properties[i].type)
            continue;
        if (st_type_key_has(ours, i) || st_type_key_has(theirs, (uint32_t)at))
            continue;
        contest of = {job, ours->table, .sides = {&ours->properties[i], &theirs->properties[at]}};
        st_type type = ours->properties[i].type;
        bool found = false;
        PF_TRY(choose_type(&of, all->given, &type, &found, err));
        if (found)
            PF_TRY(impose_type(all, ours->table, ours->properties[i].id, type, err));
    }
    return SLUICE_OK;
}

/* ---- one column under two ids ---- */

static sluice_status give_way(typed_sides *all, uint64_t table, uint64_t loser, uint64_t winner, sluice_error *err)
{
    PF_TRY(copy_sides(all, err));
    for (uint32_t i = 0; i < all->count; i++) {
        st_property *property = mrg_find_property(all->copies[i], table, loser);
        if (property && !mrg_find_property(all->copies[i], table, winner))
            property->id = winner;
    }
    return st_schema_retire_rival(all->copies[MRG_TARGET], loser, err);
}

/* Has the other side dropped this column of a base for good, rather than undone it or joined it with its own? */
static bool was_dropped(const st_schema_sides *sides, uint64_t table, uint64_t id, const st_schema *other)
{
    bool is_old = false;
    for (uint32_t i = 0; i < sides->base_count; i++)
        is_old |= mrg_find_property(sides->bases[i], table, id) != NULL;
    return is_old && !st_schema_is_undone(other, id) && !st_merge_revives(sides, id);
}

static sluice_status join_rivals(contest *of, typed_sides *all, sluice_error *err)
{
    const st_property *ours = of->sides[MRG_TARGET], *theirs = of->sides[MRG_SOURCE];
    st_type type = ours->type;
    bool found = ours->type == theirs->type;
    if (was_dropped(all->given, of->table, ours->id, all->given->theirs) ||
        was_dropped(all->given, of->table, theirs->id, all->given->ours))
        return SLUICE_OK;
    if (!found)
        PF_TRY(choose_type(of, all->given, &type, &found, err));
    if (!found)
        return SLUICE_OK;
    PF_TRY(give_way(all, of->table, theirs->id, ours->id, err));
    return impose_type(all, of->table, ours->id, type, err);
}

/* The target's files may still hold the values that it has undone, so the column needs a new id. */
static sluice_status revive_column(typed_sides *all, uint64_t table, const st_property *kept, sluice_error *err)
{
    uint32_t index = 0;
    PF_TRY(copy_sides(all, err));
    PF_TRY(st_schema_add_property(all->copies[MRG_TARGET], table, kept->name, kept->type, &index, err));
    const uint64_t id = st_schema_find_table(all->copies[MRG_TARGET], table)->properties[index].id;
    return give_way(all, table, kept->id, id, err);
}

/* An open schema does this in store/schema/merge_rules.c, and spills the values of another type. */
static sluice_status join_columns(mrg_job *job, typed_sides *all, const st_type_def *ours, sluice_error *err)
{
    const st_schema_sides *sides = all->given;
    const st_type_def *theirs = st_schema_find_table(sides->theirs, ours->table);
    for (uint32_t i = 0; theirs && i < theirs->property_count; i++) {
        const st_property *property = &theirs->properties[i];
        if (st_type_key_has(theirs, i))
            continue;
        const int rival = st_property_rival(sides->theirs, theirs, i, sides->ours);
        const bool is_revived = st_merge_revives(sides, property->id) && st_property_has_remains(property, sides->ours);
        if (rival >= 0 && !st_type_key_has(ours, (uint32_t)rival))
            PF_TRY(join_rivals(&(contest){job, ours->table, .sides = {&ours->properties[rival], property}}, all, err));
        else if (is_revived && st_type_find_property(ours, property->name) < 0)
            PF_TRY(revive_column(all, ours->table, property, err));
    }
    return SLUICE_OK;
}

sluice_status mrg_merge_typed(mrg_job *job, const st_schema_sides *sides, st_schema_clash_fn *clash,
                              st_schema **ret_merged, sluice_error *err)
{
    typed_sides all = {.given = sides, .count = MRG_ANCESTORS + sides->base_count};
    st_schema_sides typed = *sides;
    sluice_status status = SLUICE_OK;
    for (uint32_t i = 0; i < sides->ours->type_count; i++)
        PF_GOTO(status, done, unify_properties(job, &all, &sides->ours->types[i], err));
    for (uint32_t i = 0; i < sides->ours->type_count && !sides->ours->open && !sides->theirs->open; i++)
        PF_GOTO(status, done, join_columns(job, &all, &sides->ours->types[i], err));
    if (all.copies[MRG_TARGET]) {
        typed.ours = all.copies[MRG_TARGET];
        typed.theirs = all.copies[MRG_SOURCE];
        typed.bases = (const st_schema *const *)all.copies + MRG_ANCESTORS;
    }
    status = st_schema_merge(&typed, clash, job, ret_merged, err);
done:
    for (uint32_t i = 0; i < all.count; i++)
        st_schema_free(all.copies[i]);
    return status;
}
