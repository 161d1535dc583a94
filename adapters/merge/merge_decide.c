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
 * `ours` and `theirs` settle such a conflict for the entire row. Values are compared typed, properties by their ids.
 * A property's column and its member of `_extra` are one value. The other members, and labels, are merged one by one.
 */
#include "adapters/merge/merge_members.h"
#include "platform/check.h"
#include "store/arrow/bits.h"
#include <stdlib.h>
#include <string.h>

#define AMBIGUOUS_TEXT "the branches differ, and so do their common ancestors"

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
    const st_row_cursor **values; /* of one row for each cursor */
    row source, base, target;
    int labels_column, extra_column; /* -1: none */
    st_extra extras[CO_SIDES];       /* of these rows, if the base's is known */
    pf_buffer blend;
} comparing;

static sluice_status read_row(comparing *with, uint32_t side, uint64_t place, row *ret_row, sluice_error *err)
{
    *ret_row = (row){.exists = place != ST_NOWHERE, .values = with->values + (size_t)side * with->table->count};
    if (!ret_row->exists)
        return SLUICE_OK;
    for (uint32_t i = 0; i < with->table->count; i++)
        ret_row->values[i] = &with->cursors[side];
    return st_row_cursor_move(&with->cursors[side], place, err);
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
    return st_value_same(&one->columns[column], one->row, &two->columns[column], two->row);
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

typedef enum choice { EQUAL, KEEP, TAKE, BLEND, CLASH } choice;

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

static sluice_status read_ancestor(comparing *with, uint32_t number, row *ret_row, sluice_error *err)
{
    st_row_cursor *cursor = &with->cursors[ANCESTORS + number];
    uint64_t place = with->change->base;
    if (!cursor->reader)
        PF_TRY(
            st_table_reader_get(mrg_rows(&with->job->bases[number]), with->table->type->table, &cursor->reader, err));
    if (number != with->block->from) {
        const st_join_side keys = mrg_key_side(with->block), ancestor = {.reader = cursor->reader, .use = ST_RUN_KEY};
        PF_TRY(st_join_first(&keys, mrg_key_place(with->change), &ancestor, &place, err));
        cursor->end = 0; /* the lookup may have closed its fragment */
    }
    return read_row(with, ANCESTORS + number, place, ret_row, err);
}

/* Older ancestors are read only where newer ones differ.
 * The depth is bounded by MRG_ANCESTORS_MAX. NOLINTNEXTLINE(misc-no-recursion) */
static sluice_status read_base(comparing *with, mrg_operand operand, row *ret_row, sluice_error *err)
{
    row base, right;
    *ret_row = (row){.ambiguous = true};
    if (operand == MRG_UNKNOWN)
        return SLUICE_OK;
    if (operand < MRG_VIRTUAL)
        return read_ancestor(with, operand, ret_row, err);
    const mrg_virtual *merge = &with->job->virtuals[operand - MRG_VIRTUAL];
    PF_TRY(read_base(with, merge->left, ret_row, err));
    PF_TRY(read_base(with, merge->right, &right, err));
    if (same_row(with->table, ret_row, &right))
        return SLUICE_OK;
    PF_TRY(read_base(with, merge->base, &base, err));
    merge_ancestors(with->table, &base, ret_row, &right);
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

static sluice_status report_clash(const comparing *with, uint32_t column, sluice_error *err)
{
    bool inserted = !with->base.exists && !with->base.ambiguous;
    const char *text = inserted                         ? "both branches inserted it, with different values"
                       : has_value(&with->base, column) ? "both branches changed it, to different values"
                                                        : AMBIGUOUS_TEXT;
    PF_TRY(
        report(with, inserted ? CO_CONFLICT_INSERT : CO_CONFLICT_UPDATE, with->table->specs[column].name, text, err));
    for (co_merge_side side = 0; side < CO_SIDES; side++) {
        const row *shown = row_of(with, side);
        const char *name = with->table->specs[column].name;
        const bool outside = name[0] != '_' && st_extra_find(&with->extras[side], name, strlen(name));
        const uint32_t at = outside ? (uint32_t)with->extra_column : column;
        if (has_value(shown, at))
            PF_TRY(mrg_conflict_value(with->job, side, &with->table->specs[at], &shown->values[at]->columns[at],
                                      shown->values[at]->row, err));
    }
    return SLUICE_OK;
}

/* ---- deciding ---- */

static void drop_extras(comparing *with)
{
    for (co_merge_side side = 0; side < CO_SIDES; side++) {
        st_tree_free(with->extras[side].tree);
        with->extras[side] = (st_extra){0};
    }
}

static sluice_status read_extras(comparing *with, sluice_error *err)
{
    const int column = with->extra_column;
    drop_extras(with);
    for (co_merge_side side = 0; side < CO_SIDES && column >= 0 && has_value(&with->base, (uint32_t)column); side++) {
        const st_row_cursor *cursor = row_of(with, side)->values[column];
        PF_TRY(st_extra_read(&cursor->columns[column], cursor->row, &with->extras[side], err));
    }
    return SLUICE_OK;
}

/* Of `_labels` or `_extra`, which both sides have changed. */
static sluice_status blend(comparing *with, uint32_t column, choice *ret_choice, sluice_error *err)
{
    const bool labels = (int)column == with->labels_column;
    const st_row_cursor *rows[CO_SIDES];
    pf_arena *arena = &with->block->blends;
    mrg_blend *made;
    bool clashes = false;
    for (co_merge_side side = 0; side < CO_SIDES; side++)
        rows[side] = row_of(with, side)->values[column];
    with->blend.length = 0;
    PF_TRY(labels ? mrg_blend_labels(with->table->type, rows, column, &with->blend, err)
                  : mrg_blend_extra(with->table->type, with->extras, &with->blend, &clashes, err));
    *ret_choice = clashes ? CLASH : BLEND;
    PF_TRY(PF_ARENA_NEW(arena, made, 1, err));
    *made = (mrg_blend){with->change->blends, column, {labels ? "" : NULL, with->blend.length}};
    with->change->blends = made;
    if (made->value.length > 0 && !(made->value.bytes = pf_arena_copy(arena, with->blend.data, made->value.length)))
        return pf_fail_memory(err);
    return SLUICE_OK;
}

static sluice_status choose_property(comparing *with, uint32_t column, choice *ret_choice, sluice_error *err)
{
    const char *name = with->table->specs[column].name;
    mrg_likeness member;
    *ret_choice = choose(column, &with->base, &with->target, &with->source);
    if ((int)column == with->labels_column || (int)column == with->extra_column)
        return *ret_choice == CLASH && has_value(&with->base, column) ? blend(with, column, ret_choice, err)
                                                                      : SLUICE_OK;
    if (with->extra_column < 0 || name[0] == '_')
        return SLUICE_OK;
    PF_TRY(mrg_compare_member(with->extras, name, strlen(name), &member, err));
    if (!(member.sides && *ret_choice == EQUAL) && !(member.ours && same_value(column, &with->base, &with->target)) &&
        !(member.theirs && same_value(column, &with->base, &with->source)))
        *ret_choice = CLASH;
    return SLUICE_OK;
}

static sluice_status decide_properties(comparing *with, sluice_error *err)
{
    const mrg_table *table = with->table;
    const co_merge_rule rule = with->job->options->rule;
    uint8_t *marks = mrg_marks(with->block, with->change);
    bool met[CLASH + 1] = {0};
    memset(marks, 0, with->block->stride);
    PF_TRY(read_extras(with, err));
    for (uint32_t i = table->ends; i < table->count; i++) {
        choice chosen = EQUAL;
        PF_TRY(choose_property(with, i, &chosen, err));
        met[chosen] = true;
        if (chosen == TAKE || chosen == BLEND)
            st_bit_set(marks, i - table->ends);
        if (chosen == CLASH && rule == CO_MERGE_FAIL)
            PF_TRY(report_clash(with, i, err));
    }
    if (!met[CLASH] && (met[TAKE] || met[BLEND]))
        with->change->action = met[KEEP] || met[BLEND] ? MRG_COMBINE : MRG_TAKE;
    if (!met[CLASH] || rule != CO_MERGE_THEIRS)
        return SLUICE_OK;
    with->change->action = MRG_TAKE;
    for (uint32_t i = table->ends; i < table->count; i++)
        if (!same_value(i, &with->target, &with->source))
            st_bit_set(marks, i - table->ends);
    return SLUICE_OK;
}

static sluice_status decide(comparing *with, mrg_change *change, sluice_error *err)
{
    const co_merge_rule rule = with->job->options->rule;
    with->change = change;
    change->action = MRG_KEEP;
    if (change->source == ST_NOWHERE && change->target == ST_NOWHERE)
        return SLUICE_OK;
    PF_TRY(read_base(with, with->job->base, &with->base, err));
    PF_TRY(read_row(with, SOURCE, change->source, &with->source, err));
    PF_TRY(read_row(with, TARGET, change->target, &with->target, err));
    if (with->target.exists)
        PF_TRY(st_place_row_id(with->table->target, change->target, &change->id, err));
    if (with->source.exists && with->target.exists)
        return decide_properties(with, err);
    if (same_row(with->table, &with->source, &with->base))
        return SLUICE_OK;
    if (rule == CO_MERGE_THEIRS || same_row(with->table, &with->target, &with->base))
        change->action = with->source.exists ? MRG_TAKE : MRG_DELETE;
    else if (rule == CO_MERGE_FAIL)
        return report_deletion(with, err);
    return SLUICE_OK;
}

sluice_status mrg_decide(mrg_job *job, mrg_block *block, sluice_error *err)
{
    const mrg_table *table = block->table;
    comparing with = {
        .job = job, .block = block, .table = table, .cursors = {{.reader = table->source}, {.reader = table->target}}};
    with.labels_column = st_hidden_column(table->type, ST_PROPERTY_LABELS);
    with.extra_column = st_hidden_column(table->type, ST_PROPERTY_EXTRA);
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
    for (uint32_t i = 0; i < CURSORS; i++)
        st_row_cursor_close(&with.cursors[i]);
    drop_extras(&with);
    pf_buffer_free(&with.blend);
    free(with.values);
    return status;
}
