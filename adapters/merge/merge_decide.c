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
 */
#include "adapters/merge/merge_job.h"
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
    const mrg_block *block;
    const mrg_table *table;
    mrg_change *change;
    st_row_cursor cursors[CURSORS];
    const st_row_cursor **values; /* of one row for each cursor */
    row source, base, target;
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
        if (has_value(shown, column))
            PF_TRY(mrg_conflict_value(with->job, side, &with->table->specs[column],
                                      &shown->values[column]->columns[column], shown->values[column]->row, err));
    }
    return SLUICE_OK;
}

/* ---- deciding ---- */

static sluice_status decide_properties(const comparing *with, sluice_error *err)
{
    const mrg_table *table = with->table;
    const co_merge_rule rule = with->job->options->rule;
    uint8_t *marks = mrg_marks(with->block, with->change);
    bool met[CLASH + 1] = {0};
    memset(marks, 0, with->block->stride);
    for (uint32_t i = table->ends; i < table->count; i++) {
        choice chosen = choose(i, &with->base, &with->target, &with->source);
        met[chosen] = true;
        if (chosen == TAKE)
            st_bit_set(marks, i - table->ends);
        if (chosen == CLASH && rule == CO_MERGE_FAIL)
            PF_TRY(report_clash(with, i, err));
    }
    if (!met[CLASH] && met[TAKE])
        with->change->action = met[KEEP] ? MRG_COMBINE : MRG_TAKE;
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
    free(with.values);
    return status;
}
