/*
 * The three-way comparison of one key. A row exists, or does not, with its values: in the source (S), in the target
 * (T), and in the merge base (B), which may be virtual (merge_base.c). A side that equals B has not changed it.
 *
 * | S       | T       | outcome                                                                       |
 * |---------|---------|-------------------------------------------------------------------------------|
 * | as T    | as S    | nothing: both did the same, or neither did anything                           |
 * | changed | as B    | the source's: inserted, updated, deleted                                      |
 * | as B    | changed | nothing: the target's stays                                                   |
 * | changed | changed | in both: property by property, by the same rules; one that both changed to    |
 * |         |         | different values is a conflict. In one: a conflict of delete against update   |
 *
 * `ours` and `theirs` settle such a conflict for the entire row, unless `by_property` is set.
 * Equal numbers are a conflict too if they may be two increments (merge_increments.h).
 * Values are compared typed, properties by their ids.
 *
 * Where columns cannot decide, a row of an open graph, or one with own labels or spilled values, is merged as an element
 * (merge_element.h). If both sides of an open graph made it, `ours` and `theirs` settle only the properties that conflict.
 *
 * Property rules (merge_ruled.h) work on elements too, and come first. They hold even in a row that `ours` or `theirs`
 * takes from one side.
 */
#include "adapters/merge/base/merge_floats.h"
#include "adapters/merge/base/merge_ruled.h"
#include "adapters/merge/rows/merge_rows.h"
#include "adapters/merge/sums/merge_audit.h"
#include "adapters/merge/sums/merge_counters.h"
#include "adapters/merge/sums/merge_increments.h"
#include "platform/check.h"
#include "store/arrow/bits.h"
#include "store/schema/equality.h"
#include "store/schema/scope.h"
#include <stdlib.h>
#include <string.h>

#define AMBIGUOUS_TEXT  "the branches differ, and so do their common ancestors"
#define INCREMENTS_TEXT "both branches changed it by the same amount, and no merge rule says whether both changes count"
#define SUM_REMEDY      "if all changes of the counter are increments, --allow sum-doubtful adds them"

enum { SOURCE, TARGET, ANCESTORS, CURSORS = ANCESTORS + MRG_ANCESTORS_MAX };

typedef struct row {
    bool exists;
    bool ambiguous; /* of a virtual base: some values are, or, without `exists`, the entire row */
    /* Per column, the side that has the value. NULL: the ancestors conflict on it, and it equals nothing. */
    const st_row_cursor **values;
} row;

typedef struct comparing {
    mrg_job *job;
    mrg_block *block;
    const mrg_table *table;
    mrg_change *change;
    st_row_cursor cursors[CURSORS];
    mrg_converted_row converted[CURSORS];
    const st_row_cursor **values; /* of one row for each cursor */
    row source, base, target;
    bool has_extra, has_elements;
    bool has_rules, has_sums; /* for some row of the table */
    bool mixes_floats;
    mrg_floats floats;
    mrg_room room;
    mrg_element elements[CO_SIDES];
    bool clashed; /* these */
} comparing;

static sluice_status read_row(comparing *with, uint32_t side, uint64_t place, row *ret_row, sluice_error *err)
{
    *ret_row = (row){.exists = place != ST_NOWHERE, .values = with->values + (size_t)side * with->table->count};
    if (!ret_row->exists)
        return SLUICE_OK;
    PF_TRY(st_row_cursor_move(&with->cursors[side], place, err));
    return mrg_convert_row(with->job, &with->room.converter, with->table, &with->cursors[side], &with->converted[side],
                           ret_row->values, err);
}

static bool has_value(const row *of, uint32_t column)
{
    return of->exists && of->values[column];
}

static bool same_value(uint32_t column, const row *a, const row *b)
{
    if (!has_value(a, column) || !has_value(b, column))
        return false;
    const st_row_cursor *one = a->values[column], *two = b->values[column];
    const st_column *left = &one->columns[column], *right = &two->columns[column];
    const bool are_comparable = st_type_reads_as(left->type, right->type) || st_type_reads_as(right->type, left->type);
    if (!are_comparable) /* a null, or a value that does not convert */
        return st_column_is_null(left, one->row) && st_column_is_null(right, two->row);
    return st_value_same(left, one->row, right, two->row);
}

static bool same_row(const mrg_table *table, const row *a, const row *b)
{
    if (a->ambiguous || b->ambiguous)
        return false;
    if (!a->exists || !b->exists)
        return a->exists == b->exists;
    for (uint32_t i = 0; i < table->count; i++)
        if (!same_value(i, a, b))
            return false;
    return true;
}

typedef enum choice { EQUAL, KEEP, TAKE, CLASH } choice;

static choice choose(uint32_t column, const row *base, const row *ours, const row *theirs)
{
    if (same_value(column, ours, theirs))
        return EQUAL;
    if (same_value(column, base, theirs))
        return KEEP;
    return same_value(column, base, ours) ? TAKE : CLASH;
}

/* ---- the base ---- */

/* Merges two ancestors' rows into `left`. */
static void merge_ancestors(const mrg_table *table, const row *base, row *left, const row *right)
{
    if (same_row(table, base, right))
        return;
    if (same_row(table, base, left)) {
        *left = *right;
        return;
    }
    left->exists = left->exists && right->exists;
    left->ambiguous = !left->exists;
    for (uint32_t i = 0; left->exists && i < table->count; i++) {
        choice chosen = choose(i, base, left, right);
        if (chosen == TAKE || chosen == CLASH)
            left->values[i] = chosen == TAKE ? right->values[i] : NULL;
        left->ambiguous |= !left->values[i];
    }
}

static sluice_status find_ancestor(comparing *with, uint32_t number, uint64_t *ret_place, sluice_error *err)
{
    st_row_cursor *cursor = &with->cursors[ANCESTORS + number];
    *ret_place = with->change->base;
    if (!cursor->reader)
        PF_TRY(
            st_table_reader_get(mrg_rows(&with->job->bases[number]), with->table->type->table, &cursor->reader, err));
    if (number != with->block->from) {
        const st_join_side keys = mrg_key_side(with->block), ancestor = {.reader = cursor->reader, .use = ST_RUN_KEY};
        PF_TRY(st_join_first(&keys, mrg_key_place(with->change), &ancestor, ret_place, err));
        cursor->end = 0; /* the lookup may have closed its fragment */
    }
    return SLUICE_OK;
}

/* Older ancestors are read only where newer ones differ.
 * The depth is bounded by MRG_ANCESTORS_MAX. NOLINTNEXTLINE(misc-no-recursion) */
static sluice_status read_base(comparing *with, mrg_operand operand, row *ret_row, sluice_error *err)
{
    row base, right;
    *ret_row = (row){.ambiguous = true};
    if (operand == MRG_UNKNOWN)
        return SLUICE_OK;
    if (operand < MRG_VIRTUAL) {
        uint64_t place;
        PF_TRY(find_ancestor(with, operand, &place, err));
        return read_row(with, ANCESTORS + operand, place, ret_row, err);
    }
    const mrg_virtual *merge = &with->job->virtuals[operand - MRG_VIRTUAL];
    PF_TRY(read_base(with, merge->left, ret_row, err));
    PF_TRY(read_base(with, merge->right, &right, err));
    if (same_row(with->table, ret_row, &right))
        return SLUICE_OK;
    PF_TRY(read_base(with, merge->base, &base, err));
    merge_ancestors(with->table, &base, ret_row, &right);
    return SLUICE_OK;
}

static sluice_status read_element(comparing *with, st_table_reader *reader, uint64_t place, mrg_element *ret_element,
                                  sluice_error *err)
{
    PF_TRY(mrg_element_read(&with->room, reader, NULL, place, ret_element, err));
    return with->has_sums ? mrg_element_identify(reader, place, ret_element, err) : SLUICE_OK;
}

static mrg_ruling ruling_of(comparing *with, const mrg_element sides[CO_SIDES])
{
    return (mrg_ruling){
        .job = with->job, .room = &with->room, .type = with->table->type, .heads = with->elements, .sides = sides};
}

static sluice_status settle_ancestors(void *context, const mrg_item *const items[CO_SIDES], bool clashes,
                                      const mrg_item **chosen, sluice_error *err)
{
    const mrg_ruling *ruling = context;
    mrg_verdict verdict;
    mrg_item *unknown;
    PF_TRY(mrg_settle(ruling, items, clashes, &verdict, err));
    *chosen = verdict.is_settled ? verdict.item : *chosen;
    if (!verdict.obstacle || clashes)
        return SLUICE_OK;
    PF_TRY(PF_ARENA_NEW(&ruling->room->arena, unknown, 1, err));
    *unknown = (mrg_item){.kind = MRG_PROPERTY, .name = items[CO_SIDE_OURS]->name, .ambiguous = true};
    *chosen = unknown;
    return SLUICE_OK;
}

/* read_base for an element. NOLINTNEXTLINE(misc-no-recursion) */
static sluice_status read_base_element(comparing *with, mrg_operand operand, mrg_element *ret_base, sluice_error *err)
{
    mrg_element sides[CO_SIDES];
    bool unchanged = false;
    *ret_base = (mrg_element){.ambiguous = true};
    if (operand == MRG_UNKNOWN)
        return SLUICE_OK;
    if (operand < MRG_VIRTUAL) {
        uint64_t place;
        PF_TRY(find_ancestor(with, operand, &place, err));
        return read_element(with, with->cursors[ANCESTORS + operand].reader, place, ret_base, err);
    }
    const mrg_virtual *merge = &with->job->virtuals[operand - MRG_VIRTUAL];
    const mrg_operand operands[CO_SIDES] = {merge->base, merge->left, merge->right};
    for (co_merge_side side = 0; side < CO_SIDES; side++)
        PF_TRY(read_base_element(with, operands[side], &sides[side], err));
    if (sides[CO_SIDE_OURS].exists && sides[CO_SIDE_THEIRS].exists) {
        mrg_ruling ruling = ruling_of(with, sides);
        PF_TRY(mrg_element_merge(&with->room, sides, settle_ancestors, &ruling, ret_base, err));
        if (mrg_element_same_version(&sides[CO_SIDE_OURS], &sides[CO_SIDE_THEIRS]))
            ret_base->commit = sides[CO_SIDE_OURS].commit;
        return SLUICE_OK;
    }
    for (co_merge_side side = 0; side < CO_SIDES && !unchanged; side++) { /* each pair of the three */
        PF_TRY(mrg_element_same(&with->room, &sides[side], &sides[(side + 1) % CO_SIDES], &unchanged, err));
        *ret_base = unchanged ? sides[side == CO_SIDE_BASE ? CO_SIDE_THEIRS : CO_SIDE_OURS] : *ret_base;
    }
    return SLUICE_OK;
}

/* ---- conflicts ---- */

static const row *row_of(const comparing *with, co_merge_side side)
{
    return side == CO_SIDE_BASE ? &with->base : side == CO_SIDE_OURS ? &with->target : &with->source;
}

static sluice_status report(const comparing *with, co_conflict_kind kind, const char *property, const char *text,
                            sluice_error *err)
{
    const mrg_change *change = with->change;
    pf_id ours = {{0}}, theirs = {{0}};
    if (with->target.exists && mrg_lists_conflicts(with->job))
        PF_TRY(mrg_row_commit(with->table->target, change->target, &ours, err));
    if (with->source.exists && mrg_lists_conflicts(with->job))
        PF_TRY(mrg_row_commit(with->table->source, change->source, &theirs, err));
    return mrg_conflict(with->job, kind, mrg_key_side(with->block).reader, mrg_key_place(change), property, &ours,
                        &theirs, text, err);
}

static sluice_status report_deletion(const comparing *with, sluice_error *err)
{
    const char *text = with->base.ambiguous  ? AMBIGUOUS_TEXT
                       : with->source.exists ? "deleted here, changed in the other branch"
                                             : "changed here, deleted in the other branch";
    PF_TRY(report(with, CO_CONFLICT_DELETE, NULL, text, err));
    for (co_merge_side side = 0; side < CO_SIDES; side++) {
        const row *shown = row_of(with, side);
        if (shown->exists && !shown->ambiguous)
            PF_TRY(mrg_conflict_row(with->job, side, with->table, shown->values, err));
    }
    return SLUICE_OK;
}

static const char *describe_clash(bool inserted, bool ambiguous)
{
    return inserted    ? "both branches inserted it, with different values"
           : ambiguous ? AMBIGUOUS_TEXT
                       : "both branches changed it, to different values";
}

static sluice_status report_property(const comparing *with, const char *name, bool inserted, const char *text,
                                     sluice_error *err)
{
    return report(with, inserted ? CO_CONFLICT_INSERT : CO_CONFLICT_UPDATE, name, text, err);
}

/* Absent values are NULL. If the property's rule has failed, only a choice of sides is left to suggest. */
static sluice_status count_dispute(comparing *with, const char *name, const mrg_item *ours, const mrg_item *theirs,
                                   bool has_rule, sluice_error *err)
{
    mrg_settlements suitable = 0;
    PF_TRY(mrg_suitable_rules(&with->room, has_rule ? NULL : ours, theirs, &suitable, err));
    return mrg_count_dispute(with->job, name, suitable, err);
}

static const mrg_item *read_item(const row *of, uint32_t column, mrg_item *item)
{
    const st_row_cursor *at = of->values[column];
    if (st_column_is_null(&at->columns[column], at->row))
        return NULL;
    *item = (mrg_item){MRG_PROPERTY, .value = st_column_datum(&at->columns[column], at->row),
                       .type = at->columns[column].type};
    return item;
}

static sluice_status report_clash(comparing *with, uint32_t column, sluice_error *err)
{
    const st_column_spec *spec = &with->table->specs[column];
    const bool inserted = !with->base.exists && !with->base.ambiguous;
    mrg_item ours, theirs;
    PF_TRY(report_property(with, spec->name, inserted, describe_clash(inserted, !has_value(&with->base, column)), err));
    pf_arena_reset(&with->room.arena);
    if (!st_property_is_hidden(&with->table->type->properties[column - with->table->ends]))
        PF_TRY(count_dispute(with, spec->name, read_item(&with->target, column, &ours),
                             read_item(&with->source, column, &theirs), false, err));
    for (co_merge_side side = 0; side < CO_SIDES; side++) {
        const row *shown = row_of(with, side);
        if (has_value(shown, column))
            PF_TRY(mrg_conflict_value(with->job, side, spec, &shown->values[column]->columns[column],
                                      shown->values[column]->row, err));
    }
    return SLUICE_OK;
}

/* ---- elements ---- */

static sluice_status read_elements(comparing *with, sluice_error *err)
{
    mrg_element *sides = with->elements;
    const st_element ours = mrg_target_row(with->block, with->change);
    pf_arena_reset(&with->room.arena);
    PF_TRY(read_element(with, ours.reader, ours.place, &sides[CO_SIDE_OURS], err));
    PF_TRY(read_element(with, with->table->source, with->change->source, &sides[CO_SIDE_THEIRS], err));
    return read_base_element(with, with->job->base, &sides[CO_SIDE_BASE], err);
}

/* Lists a conflict of one item. `obstacle` is as in mrg_verdict, or says why equal values conflict. */
static sluice_status report_items(comparing *with, const mrg_item *const items[CO_SIDES], const char *obstacle,
                                  bool has_rule, sluice_error *err)
{
    const mrg_item *any = items[items[CO_SIDE_OURS] ? CO_SIDE_OURS : CO_SIDE_THEIRS];
    const bool ambiguous = items[CO_SIDE_BASE] && items[CO_SIDE_BASE]->ambiguous;
    const bool inserted = !ambiguous && !with->elements[CO_SIDE_BASE].exists;
    PF_TRY(report_property(with, any->kind == MRG_LABEL ? ST_PROPERTY_LABELS : any->name.bytes, inserted,
                           obstacle ? obstacle : describe_clash(inserted, ambiguous), err));
    if (any->kind == MRG_PROPERTY)
        PF_TRY(count_dispute(with, any->name.bytes, items[CO_SIDE_OURS], items[CO_SIDE_THEIRS], has_rule, err));
    for (co_merge_side side = inserted || ambiguous ? CO_SIDE_OURS : CO_SIDE_BASE; side < CO_SIDES; side++) {
        const mrg_item item = items[side] ? *items[side] : (mrg_item){0};
        PF_TRY(item.kind == MRG_LABEL ? mrg_conflict_datum(with->job, side, ST_STRING, item.name, err)
                                      : mrg_conflict_datum(with->job, side, item.type, item.value, err));
    }
    return SLUICE_OK;
}

/* Counts a verdict that has settled the items. If it is a sum of changes that may not be increments, it lists a conflict
 * instead, whatever side wins other conflicts. */
static sluice_status confirm_verdict(comparing *with, const mrg_item *const items[CO_SIDES], const mrg_verdict *verdict,
                                     sluice_error *err)
{
    const char *obstacle = NULL;
    PF_ASSERT(verdict->is_settled);
    if (verdict->is_sum)
        PF_TRY(mrg_check_sum(with->job, with->block->table, verdict->item->name.bytes, with->elements, &obstacle, err));
    if (!obstacle) {
        with->job->result->settled++;
        return SLUICE_OK;
    }
    PF_TRY(report_items(with, items, obstacle, true, err));
    mrg_advise_last(with->job, SUM_REMEDY, SUM_REMEDY "; --rule PROPERTY=ours keeps the current values");
    return SLUICE_OK;
}

/* Has one commit written the row of both sides? Then they share its changes. */
static sluice_status have_same_version(const comparing *with, bool *ret_same, sluice_error *err)
{
    pf_id ours, theirs;
    PF_TRY(mrg_row_commit(with->table->target, with->change->target, &ours, err));
    PF_TRY(mrg_row_commit(with->table->source, with->change->source, &theirs, err));
    *ret_same = !pf_id_is_nil(&ours) && pf_id_equal(&ours, &theirs);
    return SLUICE_OK;
}

/* Asks the sides' commits whether an equal change of the property may be an increment. */
static sluice_status seek_increment(comparing *with, const char *property, bool is_number, bool is_new, bool *ret_may,
                                    sluice_error *err)
{
    mrg_equal_change change = is_number ? MRG_STORED_NUMBER : MRG_STORED_OTHER;
    *ret_may = false;
    if (is_new && !is_number)
        return SLUICE_OK;
    if (is_new)
        change = MRG_FIRST_NUMBER;
    return mrg_may_be_incremented(with->job, with->block->table, property, change, ret_may, err);
}

/* Of an item that does not clash: may it be a value that both sides have changed by equal increments, without a rule? */
static sluice_status may_hide_increment(comparing *with, const mrg_item *const items[CO_SIDES], bool *ret_may,
                                        sluice_error *err)
{
    const mrg_item *ours = items[CO_SIDE_OURS];
    const st_type_def *type = with->table->type;
    bool is_one_change = false;
    qy_value value;
    *ret_may = false;
    if (!ours || !items[CO_SIDE_THEIRS] || ours->kind != MRG_PROPERTY)
        return SLUICE_OK;
    const bool is_new = !with->elements[CO_SIDE_BASE].exists;
    if (is_new && !ours->tagged && !st_type_is_number(ours->type))
        return SLUICE_OK;
    for (co_merge_side side = CO_SIDE_OURS; side < CO_SIDES && !is_one_change; side++)
        PF_TRY(mrg_item_same(&with->room, items[CO_SIDE_BASE], items[side], &is_one_change, err));
    const char *name = ours->name.bytes;
    const int column = st_type_find_property(type, name);
    const bool is_key = column >= 0 && st_type_key_has(type, (uint32_t)column);
    if (is_one_change || is_key || mrg_rules_of(with->job, type, with->elements, name) ||
        mrg_is_unique(with->job, type, with->elements, name))
        return SLUICE_OK;
    PF_TRY(mrg_item_value(&with->room, ours, &value, err));
    const bool stays_zero = !items[CO_SIDE_BASE] && value.kind == QY_INTEGER && value.integer == 0;
    if (stays_zero)
        return SLUICE_OK;
    const bool is_number = ours->tagged ? qy_has_kind(value, QY_NUMBERS) : st_type_is_number(ours->type);
    PF_TRY(seek_increment(with, name, is_number, is_new, ret_may, err));
    if (*ret_may)
        PF_TRY(have_same_version(with, &is_one_change, err));
    *ret_may &= !is_one_change;
    return SLUICE_OK;
}

/* Has the undone commit recorded this twin? It goes with the commit, so that undo_kept.c counts only those that remain. */
static bool is_undone_twin(const comparing *with, const mrg_item *const items[CO_SIDES])
{
    const mrg_item *ours = items[CO_SIDE_OURS];
    return with->job->options->undo && ours && ours->kind == MRG_TWIN && !items[CO_SIDE_THEIRS] &&
           mrg_element_has(&with->elements[CO_SIDE_BASE], ours);
}

static sluice_status settle_item(void *context, const mrg_item *const items[CO_SIDES], bool clashes,
                                 const mrg_item **chosen, sluice_error *err)
{
    comparing *with = context;
    const co_merge_rule rule = with->job->options->rule;
    const mrg_ruling ruling = ruling_of(with, with->elements);
    mrg_verdict verdict;
    if (is_undone_twin(with, items)) {
        *chosen = NULL;
        return SLUICE_OK;
    }
    PF_TRY(mrg_floats_choose(&with->floats, items, &clashes, chosen, err));
    PF_TRY(mrg_settle(&ruling, items, clashes, &verdict, err));
    if (verdict.is_settled) {
        *chosen = verdict.item;
        return confirm_verdict(with, items, &verdict, err);
    }
    const bool has_rule = verdict.obstacle != NULL;
    if (!clashes && !has_rule) {
        PF_TRY(may_hide_increment(with, items, &clashes, err));
        if (!clashes)
            return SLUICE_OK;
        verdict.obstacle = INCREMENTS_TEXT;
    }
    with->clashed = true;
    *chosen = items[rule == CO_MERGE_THEIRS ? CO_SIDE_THEIRS : CO_SIDE_OURS];
    return rule == CO_MERGE_FAIL ? report_items(with, items, verdict.obstacle, has_rule, err) : SLUICE_OK;
}

static sluice_status keep_ruled(void *context, const mrg_item *const items[CO_SIDES], bool clashes,
                                const mrg_item **chosen, sluice_error *err)
{
    const comparing *with = context;
    const mrg_item *any = items[items[CO_SIDE_OURS] ? CO_SIDE_OURS : CO_SIDE_THEIRS];
    const bool is_ruled =
        any->kind == MRG_PROPERTY && mrg_rules_of(with->job, with->table->type, with->elements, any->name.bytes);
    (void)clashes, (void)err;
    *chosen = items[is_ruled ? CO_SIDE_OURS : CO_SIDE_THEIRS];
    return SLUICE_OK;
}

/* Replaces the merged element by that of the side which wins conflicts, except for the properties with a rule. */
static sluice_status take_side(comparing *with, mrg_element *merged, sluice_error *err)
{
    const co_merge_side winner = with->job->options->rule == CO_MERGE_THEIRS ? CO_SIDE_THEIRS : CO_SIDE_OURS;
    const mrg_element both[CO_SIDES] = {[CO_SIDE_OURS] = *merged, [CO_SIDE_THEIRS] = with->elements[winner]};
    return mrg_element_merge(&with->room, both, keep_ruled, with, merged, err);
}

/* Gives the target's row the cells of this element. */
static sluice_status blend(comparing *with, const mrg_element *merged, sluice_error *err)
{
    const mrg_table *table = with->table;
    const st_row_cursor *old = &with->cursors[with->change->is_shared ? ANCESTORS : TARGET];
    st_datum *cells = NULL;
    PF_TRY(mrg_element_cells(&with->room, merged, table->type, &cells, err));
    with->change->action = MRG_COMBINE;
    for (uint32_t i = 0; i < table->type->property_count; i++) {
        const st_column *column = &old->columns[table->ends + i];
        const bool same = st_column_is_null(column, old->row)
                              ? !cells[i].bytes
                              : cells[i].bytes && st_canonical_equal(cells[i], st_column_datum(column, old->row));
        mrg_blend *made;
        if (same || st_type_key_has(table->type, i))
            continue;
        PF_TRY(PF_ARENA_NEW(&with->block->blends, made, 1, err));
        *made = (mrg_blend){with->change->blends, table->ends + i, cells[i]};
        with->change->blends = made;
        if (cells[i].bytes &&
            !(made->value.bytes = pf_arena_copy(&with->block->blends, cells[i].bytes, cells[i].length)))
            return pf_fail_memory(err);
        st_bit_set(mrg_marks(with->block, with->change), i);
    }
    return SLUICE_OK;
}

static bool has_twin(const mrg_element *element)
{
    return element->count > 0 && element->items[element->count - 1].kind == MRG_TWIN;
}

static sluice_status decide_elements(comparing *with, sluice_error *err)
{
    const mrg_element *sides = with->elements;
    mrg_element merged;
    bool same = false;
    with->clashed = false;
    memset(mrg_marks(with->block, with->change), 0, with->block->stride);
    PF_TRY(read_elements(with, err));
    PF_TRY(mrg_doubt_base(with->job, &with->room, with->table, with->change, with->elements, err));
    PF_TRY(mrg_element_merge(&with->room, sides, settle_item, with, &merged, err));
    const bool both_made =
        (mrg_schema(with->job)->open && !sides[CO_SIDE_BASE].exists && !sides[CO_SIDE_BASE].ambiguous) ||
        has_twin(&sides[CO_SIDE_OURS]) || has_twin(&sides[CO_SIDE_THEIRS]);
    if (with->clashed && !both_made && !with->job->options->by_property)
        PF_TRY(take_side(with, &merged, err));
    PF_TRY(mrg_element_same(&with->room, &merged, &sides[CO_SIDE_OURS], &same, err));
    return same && merged.count == sides[CO_SIDE_OURS].count ? SLUICE_OK : blend(with, &merged, err);
}

static sluice_status subtract_share(void *context, const mrg_item *const items[CO_SIDES], bool clashes,
                                    const mrg_item **chosen, sluice_error *err)
{
    comparing *with = context;
    const mrg_item *base = items[CO_SIDE_BASE], *ours = items[CO_SIDE_OURS];
    const mrg_ruling ruling = ruling_of(with, with->elements);
    mrg_verdict verdict;
    (void)clashes;
    if (!base || !ours || ours->kind != MRG_PROPERTY ||
        mrg_rules_of(with->job, with->table->type, with->elements, ours->name.bytes) != MRG_SETTLEMENT(ST_SETTLE_SUM))
        return SLUICE_OK;
    PF_TRY(mrg_settle(&ruling, (const mrg_item *[CO_SIDES]){base, ours, NULL}, true, &verdict, err));
    if (!verdict.is_settled) /* it is unique or no number, and so counts nothing */
        return SLUICE_OK;
    *chosen = verdict.item;
    return confirm_verdict(with, (const mrg_item *[CO_SIDES]){base, ours, NULL}, &verdict, err);
}

/* Of a row that stays although the undone commit added it. Nothing records which values the other commit brought, so all
 * stay. Only a counter is known to hold the shares of both. */
static sluice_status decide_kept(comparing *with, sluice_error *err)
{
    const mrg_element *ours = &with->elements[CO_SIDE_OURS];
    mrg_element merged;
    bool same = false;
    if (!with->has_sums)
        return SLUICE_OK;
    PF_TRY(read_elements(with, err));
    const mrg_element sides[CO_SIDES] = {with->elements[CO_SIDE_BASE], *ours, *ours};
    PF_TRY(mrg_element_merge(&with->room, sides, subtract_share, with, &merged, err));
    PF_TRY(mrg_element_same(&with->room, &merged, ours, &same, err));
    return same ? SLUICE_OK : blend(with, &merged, err);
}

/* ---- deciding ---- */

/* Columns cannot show a virtual base that rules have settled, nor a doubtful one, nor equal changes that must be added. */
static bool may_need_rules(const comparing *with)
{
    return with->job->base_count > 1
               ? with->has_rules
               : with->has_sums && (with->job->doubts || !same_row(with->table, &with->base, &with->target));
}

/* Sets *found if both sides have changed a column to one value, which may be the result of increments. */
static sluice_status seek_equal_increments(comparing *with, bool *found, sluice_error *err)
{
    const mrg_table *table = with->table;
    for (uint32_t i = table->ends; i < table->count && !*found; i++) {
        const st_property *property = &table->type->properties[i - table->ends];
        mrg_item item;
        const bool is_number = st_type_is_number(property->type);
        if ((!is_number && !with->base.exists) || st_property_is_hidden(property) ||
            st_type_key_has(table->type, i - table->ends))
            continue;
        if (same_value(i, &with->base, &with->target) || !same_value(i, &with->source, &with->target) ||
            !read_item(&with->target, i, &item))
            continue;
        PF_TRY(seek_increment(with, property->name, is_number, !with->base.exists, found, err));
    }
    return SLUICE_OK;
}

static sluice_status decide_properties(comparing *with, sluice_error *err)
{
    const mrg_table *table = with->table;
    const co_merge_rule rule = with->job->options->rule;
    uint8_t *marks = mrg_marks(with->block, with->change);
    const bool is_paired =
        with->base.exists || mrg_pairs_rows(with->job, table->type) || with->job->options->by_property;
    const bool as_element = with->has_rules || with->mixes_floats || (with->has_elements && is_paired);
    bool met[CLASH + 1] = {0};
    memset(marks, 0, with->block->stride);
    for (uint32_t i = table->ends; i < table->count; i++) {
        choice chosen = choose(i, &with->base, &with->target, &with->source);
        if (chosen == CLASH && with->job->options->by_property && !as_element)
            chosen = rule == CO_MERGE_THEIRS ? TAKE : KEEP;
        met[chosen] = true;
        if (chosen == TAKE)
            st_bit_set(marks, i - table->ends);
    }
    /* A property's column and its spilled value are one value. */
    bool needs_elements = as_element && (met[CLASH] || with->has_extra || may_need_rules(with));
    PF_TRY(seek_equal_increments(with, &needs_elements, err));
    if (needs_elements)
        return decide_elements(with, err);
    if (!met[CLASH] && met[TAKE])
        with->change->action = met[KEEP] ? MRG_COMBINE : MRG_TAKE;
    if (met[CLASH] && rule == CO_MERGE_THEIRS)
        with->change->action = MRG_TAKE;
    for (uint32_t i = table->ends; i < table->count && met[CLASH]; i++) {
        const choice chosen = choose(i, &with->base, &with->target, &with->source);
        if (chosen != EQUAL)
            st_bit_set(marks, i - table->ends);
        if (chosen == CLASH && rule == CO_MERGE_FAIL)
            PF_TRY(report_clash(with, i, err));
    }
    return SLUICE_OK;
}

/* Of a row that only one side has. */
static sluice_status decide_presence(comparing *with, sluice_error *err)
{
    const co_merge_rule rule = with->job->options->rule;
    const mrg_element *sides = with->elements;
    bool keeps = same_row(with->table, &with->source, &with->base);
    bool takes = same_row(with->table, &with->target, &with->base);
    const bool may_be_equal = with->has_elements || with->mixes_floats;
    if ((!keeps && !takes && may_be_equal) || (with->has_rules && with->job->base_count > 1)) {
        PF_TRY(read_elements(with, err));
        PF_TRY(mrg_element_same(&with->room, &sides[CO_SIDE_BASE], &sides[CO_SIDE_THEIRS], &keeps, err));
        PF_TRY(mrg_element_same(&with->room, &sides[CO_SIDE_BASE], &sides[CO_SIDE_OURS], &takes, err));
        if (!keeps && !takes)
            PF_TRY(mrg_floats_same_element(&with->floats, &sides[CO_SIDE_BASE],
                                           &sides[with->source.exists ? CO_SIDE_THEIRS : CO_SIDE_OURS],
                                           with->source.exists ? &keeps : &takes, err));
        PF_TRY(read_base(with, with->job->base, &with->base, err)); /* its fragments may have been closed */
    }
    if (!keeps && (takes || rule == CO_MERGE_THEIRS))
        with->change->action = with->source.exists ? MRG_TAKE : MRG_DELETE;
    return !keeps && !takes && rule == CO_MERGE_FAIL ? report_deletion(with, err) : SLUICE_OK;
}

static sluice_status decide(comparing *with, mrg_change *change, sluice_error *err)
{
    with->change = change;
    change->action = MRG_KEEP;
    if (change->source == ST_NOWHERE && change->target == ST_NOWHERE)
        return SLUICE_OK;
    PF_TRY(read_base(with, with->job->base, &with->base, err));
    PF_TRY(read_row(with, SOURCE, change->source, &with->source, err));
    if (change->is_shared)
        with->target = with->base;
    else
        PF_TRY(read_row(with, TARGET, change->target, &with->target, err));
    const st_element ours = mrg_target_row(with->block, change);
    if (with->target.exists)
        PF_TRY(st_place_row_id(ours.reader, ours.place, &change->id, err));
    if (!with->source.exists && st_row_set_contains(with->table->kept, change->base))
        return decide_kept(with, err);
    if (!with->source.exists || !with->target.exists)
        return decide_presence(with, err);
    return decide_properties(with, err);
}

sluice_status mrg_decide(mrg_job *job, mrg_block *block, sluice_error *err)
{
    const mrg_table *table = block->table;
    comparing with = {
        .job = job, .block = block, .table = table, .cursors = {{.reader = table->source}, {.reader = table->target}}};
    with.room.job = job;
    with.has_extra = st_type_spills(table->type);
    with.has_elements = mrg_pairs_rows(job, table->type) || with.has_extra ||
                        (!table->type->edge && st_type_stores_labels(table->type));
    with.mixes_floats = mrg_mixes_floats(job, table->type);
    with.floats = (mrg_floats){job, &with.room, table->type};
    with.has_rules = mrg_has_rule(job, table->type, ST_SETTLE_NONE);
    with.has_sums = mrg_has_rule(job, table->type, ST_SETTLE_SUM);
    with.values = calloc((size_t)(ANCESTORS + job->ancestor_count) * table->count + 1, sizeof(st_row_cursor *));
    if (!with.values)
        return pf_fail_memory(err);
    sluice_status status = SLUICE_OK;
    for (uint32_t i = 0; i < block->count; i++) {
        if (block->changes[i].action == MRG_UNDECIDED)
            PF_GOTO(status, done, decide(&with, &block->changes[i], err));
        PF_GOTO(status, done, mrg_step(job, i, err));
    }
done:
    for (uint32_t i = 0; i < CURSORS; i++) {
        st_row_cursor_close(&with.cursors[i]);
        mrg_converted_row_free(&with.converted[i]);
    }
    mrg_room_free(&with.room);
    free(with.values);
    return status;
}
