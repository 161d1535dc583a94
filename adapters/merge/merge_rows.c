/*
 * What the source did to one table, key by key (LESSONS 4).
 *
 * An object stands, or does not, with its values: in the source (S), in the target (T), and in the merge base (B),
 * which may be virtual (merge_base.c). A side that equals B has not changed it.
 *
 * | S       | T       | what comes of it                                                        |
 * |---------|---------|-------------------------------------------------------------------------|
 * | equals T          | nothing: both did the same, or neither did anything                     |
 * | changed | as B    | the source's: inserted, updated, deleted                                |
 * | as B    | changed | nothing: the target's stays                                             |
 * | changed | changed | both there, B too: property by property by the same rules, a property that both changed to
 * other values is a conflict; both there, no B: divergent insert; one there: delete against update |
 *
 * With `ours` or `theirs` such a conflict is settled for the object as a whole. Values are compared typed, properties
 * by their ids. A row that the source inserted keeps its row id: what has no key is known by it on both sides from then
 * on.
 */
#include "adapters/merge/merge_job.h"
#include "platform/check.h"
#include "store/fragment/fragment_format.h"
#include "store/read/reader.h"
#include <stdlib.h>
#include <string.h>

#define AMBIGUOUS UINT64_MAX /* a value of a virtual base on which its ancestors conflict: it equals nothing */

typedef struct row { /* of one side: rows of the type's pool */
    bool exists;
    bool ambiguous; /* of a virtual base: some values are AMBIGUOUS, or, without `exists`, the entire row */
    uint64_t *values;
    uint64_t id;
    st_row_place place;
} row;

typedef struct comparing {
    mrg_job *job;
    mut_type *type;
    uint32_t from; /* which of the bases the differences are from */
    row source, base, target;
} comparing;

sluice_status mrg_row_commit(st_table_reader *reader, uint32_t fragment, uint64_t position, pf_id *ret_commit,
                             sluice_error *err)
{
    const st_edit_add *add = &st_table_reader_list(reader)->fragments[fragment];
    st_fragment *opened = NULL;
    uint32_t batch = 0;
    uint64_t at_row = 0;
    st_column column = {0};
    *ret_commit = add->commit;
    if (!add->fragment.explicit_ids)
        return SLUICE_OK;
    PF_TRY(st_table_reader_fragment(reader, fragment, &opened, err));
    int at = st_fragment_find_name(opened, ST_FRAGMENT_COMMIT);
    st_fragment_locate(opened, position, &batch, &at_row);
    if (at >= 0)
        PF_TRY(st_fragment_column(opened, batch, (uint32_t)at, &column, err));
    if (at < 0 || column.type != ST_COMMIT_ID || column.nulls > 0)
        return pf_fail(err, SLUICE_CORRUPT, "a fragment lacks the commits of its rows");
    *ret_commit = ((const pf_id *)column.values)[at_row];
    return SLUICE_OK;
}

/* ---- a side's table ---- */

static sluice_status open_side(mrg_side *side, const mut_type *type, sluice_error *err)
{
    return st_table_reader_get(mrg_rows(side), type->def->table, &side->reader, err);
}

/* Takes a row of a side into the type's pool. */
static sluice_status take_row(const mrg_side *side, const mut_type *type, const st_row_place *place, row *ret_row,
                              sluice_error *err)
{
    st_fragment *opened = NULL;
    uint32_t batch = 0;
    uint64_t at = 0;
    ret_row->exists = true;
    ret_row->place = *place;
    ret_row->values = malloc(((size_t)type->count + 1) * sizeof *ret_row->values);
    if (!ret_row->values)
        return pf_fail_memory(err);
    PF_TRY(st_reader_row_id(side->reader, place->fragment, place->position, &ret_row->id, err));
    PF_TRY(st_table_reader_fragment(side->reader, place->fragment, &opened, err));
    st_fragment_locate(opened, place->position, &batch, &at);
    for (uint32_t i = 0; i < type->count; i++) {
        st_column column;
        ret_row->values[i] = st_builder_length(type->pool[i]);
        if (st_layout_find(type->def, opened, i) < 0 && i >= type->ends) {
            PF_TRY(st_value_append(&type->def->properties[i - type->ends].initial, type->pool[i], err));
            continue;
        }
        PF_TRY(st_table_reader_column(side->reader, opened, batch, i, &column, err));
        PF_TRY(st_append_from(type->pool[i], &column, at, err));
    }
    return SLUICE_OK;
}

/* The object's row on a side, by its key. */
static sluice_status find_row(const mrg_side *side, const mut_type *type, const mut_object *object, row *ret_row,
                              sluice_error *err)
{
    st_column storage[ST_RUN_COLUMNS_MAX];
    const st_column *key[ST_RUN_COLUMNS_MAX];
    st_row_place place = {0};
    bool found = false;
    mut_key_views(type, storage, key);
    PF_TRY(st_table_find_key(side->reader, key, type->key_members, object->key, &found, &place.fragment,
                             &place.position, err));
    return found ? take_row(side, type, &place, ret_row, err) : SLUICE_OK;
}

/* ---- comparing ---- */

static bool same_row(const mut_type *type, const row *a, const row *b)
{
    if (a->ambiguous || b->ambiguous)
        return false;
    if (!a->exists || !b->exists)
        return a->exists == b->exists;
    for (uint32_t i = 0; i < type->count; i++)
        if (!mut_same(type, i, a->values[i], b->values[i]))
            return false;
    return true;
}

static bool has_value(const row *of, uint32_t column)
{
    return of->exists && of->values[column] != AMBIGUOUS;
}

static bool same_value(const mut_type *type, uint32_t column, const row *a, const row *b)
{
    return has_value(a, column) && has_value(b, column) && mut_same(type, column, a->values[column], b->values[column]);
}

typedef enum choice { KEEP, TAKE, CLASH } choice;

static choice choose_value(const mut_type *type, uint32_t column, const row *base, const row *ours, const row *theirs)
{
    if (same_value(type, column, ours, theirs) || same_value(type, column, base, theirs))
        return KEEP;
    return same_value(type, column, base, ours) ? TAKE : CLASH;
}

/* ---- the base ---- */

/* Merges two ancestors' rows into `left`. */
static void merge_ancestors(const mut_type *type, const row *base, row *left, row *right)
{
    if (same_row(type, base, right))
        return;
    if (same_row(type, base, left)) {
        row unchanged = *left;
        *left = *right;
        *right = unchanged;
        return;
    }
    left->exists = left->exists && right->exists;
    left->ambiguous = !left->exists;
    for (uint32_t i = 0; left->exists && i < type->count; i++) {
        choice chosen = choose_value(type, i, base, left, right);
        if (chosen != KEEP)
            left->values[i] = chosen == TAKE ? right->values[i] : AMBIGUOUS;
        left->ambiguous |= left->values[i] == AMBIGUOUS;
    }
}

/* Fills a zeroed row, whose values the caller frees. Older ancestors are read only where newer ones differ.
 * The depth is bounded by MRG_ANCESTORS_MAX. NOLINTNEXTLINE(misc-no-recursion) */
static sluice_status base_row(const comparing *with, mrg_operand operand, const mut_object *object,
                              const st_row_change *change, row *ret_row, sluice_error *err)
{
    if (operand == MRG_UNKNOWN) {
        ret_row->ambiguous = true;
        return SLUICE_OK;
    }
    if (operand < MRG_VIRTUAL) {
        mrg_side *side = &with->job->bases[operand];
        if (!side->reader)
            PF_TRY(open_side(side, with->type, err));
        if (operand != with->from)
            return find_row(side, with->type, object, ret_row, err);
        return change->kind == ST_INSERTED ? SLUICE_OK : take_row(side, with->type, &change->from, ret_row, err);
    }
    const mrg_virtual *merge = &with->job->virtuals[operand - MRG_VIRTUAL];
    row base = {0}, right = {0};
    sluice_status status;
    PF_GOTO(status, done, base_row(with, merge->left, object, change, ret_row, err));
    PF_GOTO(status, done, base_row(with, merge->right, object, change, &right, err));
    if (!same_row(with->type, ret_row, &right)) {
        PF_GOTO(status, done, base_row(with, merge->base, object, change, &base, err));
        merge_ancestors(with->type, &base, ret_row, &right);
    }
done:
    free(base.values);
    free(right.values);
    return status;
}

/* ---- taking the source's ---- */

/* A number for what is done to the object: faults come back under it. */
static sluice_status number_object(mrg_job *job, mut_object *object, sluice_error *err)
{
    if (job->record_count + 1 >= job->record_room) {
        uint32_t room = job->record_room ? job->record_room * 2 : 64;
        mut_object **objects = realloc(job->by_record, room * sizeof(mut_object *));
        if (!objects)
            return pf_fail_memory(err);
        job->by_record = objects;
        uint64_t *lines = realloc(job->mut.lines, ((size_t)room + 1) * sizeof *lines);
        if (!lines)
            return pf_fail_memory(err);
        job->mut.lines = lines;
        for (uint32_t i = 0; i <= room; i++)
            lines[i] = i;
        job->mut.line_room = room + 1;
        job->record_room = room;
    }
    job->by_record[job->record_count++] = object;
    object->record = job->mut.record = job->record_count;
    return SLUICE_OK;
}

static sluice_status take_value(const comparing *with, mut_object *object, uint32_t column)
{
    object->values[column] = with->source.values[column];
    object->records[column] = object->record;
    return SLUICE_OK;
}

static sluice_status take_object(const comparing *with, mut_object *object, sluice_error *err)
{
    mrg_job *job = with->job;
    mut_type *type = with->type;
    PF_TRY(number_object(job, object, err));
    object->reads_row = object->existed;
    if (!with->source.exists) {
        object->exists = false;
        object->replaced = object->existed;
        object->reads_object = false;
        return SLUICE_OK;
    }
    for (uint32_t i = 0; i < type->count; i++)
        if (!object->exists || !mut_same(type, i, object->values[i], with->source.values[i]))
            (void)take_value(with, object, i);
    if (object->exists)
        return SLUICE_OK;
    object->exists = true;
    object->keeps_id = true;
    object->row_id = with->source.id;
    object->reads_absent = object->named && !object->existed;
    return type->def->edge ? mut_join_ends(&job->mut, object, err) : SLUICE_OK;
}

/* ---- conflicts ---- */

static sluice_status commits_of(const comparing *with, const mut_object *object, pf_id *ours, pf_id *theirs,
                                sluice_error *err)
{
    st_column storage[ST_RUN_COLUMNS_MAX];
    const st_column *key[ST_RUN_COLUMNS_MAX];
    st_row_place place = {0};
    st_table_reader *reader = NULL;
    bool found = false;
    *ours = *theirs = (pf_id){{0}};
    if (with->source.exists)
        PF_TRY(mrg_row_commit(with->job->source.reader, with->source.place.fragment, with->source.place.position,
                              theirs, err));
    PF_TRY(mut_reader(&with->job->mut, with->type, &reader, err));
    mut_key_views(with->type, storage, key);
    PF_TRY(st_table_find_key(reader, key, with->type->key_members, object->key, &found, &place.fragment,
                             &place.position, err));
    return found ? mrg_row_commit(reader, place.fragment, place.position, ours, err) : SLUICE_OK;
}

#define AMBIGUOUS_TEXT "the branches differ, and so do their common ancestors"

static const row *row_of(const comparing *with, co_merge_side side)
{
    return side == CO_SIDE_BASE ? &with->base : side == CO_SIDE_OURS ? &with->target : &with->source;
}

/* Notes a conflict of the whole object, or settles it as the user said. */
static sluice_status settle(const comparing *with, mut_object *object, co_conflict_kind kind, const char *text,
                            sluice_error *err)
{
    pf_id ours, theirs;
    switch (with->job->options->rule) {
    case CO_MERGE_OURS:
        return SLUICE_OK;
    case CO_MERGE_THEIRS:
        return take_object(with, object, err);
    case CO_MERGE_FAIL:
        break;
    }
    PF_TRY(commits_of(with, object, &ours, &theirs, err));
    PF_TRY(
        mrg_conflict(with->job, kind, object, NULL, &ours, &theirs, with->base.ambiguous ? AMBIGUOUS_TEXT : text, err));
    for (co_merge_side side = 0; side < CO_SIDES; side++) {
        const row *shown = row_of(with, side);
        if (shown->exists && !shown->ambiguous)
            PF_TRY(mrg_conflict_row(with->job, side, with->type, shown->values, err));
    }
    return SLUICE_OK;
}

/* One property of an object that both sides changed. */
static choice choose(const comparing *with, uint32_t column)
{
    return choose_value(with->type, column, &with->base, &with->target, &with->source);
}

static sluice_status list_clashes(const comparing *with, const mut_object *object, sluice_error *err)
{
    pf_id ours, theirs;
    const mut_type *type = with->type;
    bool inserted = !with->base.exists && !with->base.ambiguous;
    PF_TRY(commits_of(with, object, &ours, &theirs, err));
    for (uint32_t i = 0; i < type->count; i++) {
        st_column column;
        if (choose(with, i) != CLASH)
            continue;
        const char *text = inserted                    ? "both branches inserted it, with different values"
                           : has_value(&with->base, i) ? "both branches changed it, to different values"
                                                       : AMBIGUOUS_TEXT;
        PF_TRY(mrg_conflict(with->job, inserted ? CO_CONFLICT_INSERT : CO_CONFLICT_UPDATE, object, type->specs[i].name,
                            &ours, &theirs, text, err));
        st_builder_view(type->pool[i], &column);
        for (co_merge_side side = 0; side < CO_SIDES; side++)
            if (has_value(row_of(with, side), i))
                PF_TRY(mrg_conflict_value(with->job, side, &column, row_of(with, side)->values[i], err));
    }
    return SLUICE_OK;
}

/* Both sides changed an object that both have. */
static sluice_status merge_properties(const comparing *with, mut_object *object, sluice_error *err)
{
    bool clash = false, any = false;
    for (uint32_t i = 0; i < with->type->count; i++) {
        choice chosen = choose(with, i);
        clash |= chosen == CLASH;
        any |= chosen == TAKE;
    }
    if (clash && with->job->options->rule == CO_MERGE_FAIL)
        return list_clashes(with, object, err);
    if (clash)
        return settle(with, object, CO_CONFLICT_UPDATE, "", err);
    if (!any)
        return SLUICE_OK;
    PF_TRY(number_object(with->job, object, err));
    object->reads_row = true;
    for (uint32_t i = 0; i < with->type->count; i++)
        if (choose(with, i) == TAKE)
            (void)take_value(with, object, i);
    return SLUICE_OK;
}

static sluice_status decide(const comparing *with, mut_object *object, sluice_error *err)
{
    if (same_row(with->type, &with->source, &with->base))
        return SLUICE_OK;
    if (same_row(with->type, &with->target, &with->base))
        return take_object(with, object, err);
    if (with->source.exists && with->target.exists)
        return merge_properties(with, object, err);
    return settle(with, object, CO_CONFLICT_DELETE,
                  with->source.exists ? "deleted here, changed in the other branch"
                                      : "changed here, deleted in the other branch",
                  err);
}

static void free_rows(comparing *with)
{
    free(with->source.values);
    free(with->base.values);
    with->source = with->base = (row){0};
}

static sluice_status compare_object(comparing *with, mut_object *object, const st_row_change *change, sluice_error *err)
{
    mrg_job *job = with->job;
    if (change->kind != ST_DELETED)
        PF_TRY(take_row(&job->source, with->type, &change->to, &with->source, err));
    with->target = (row){.exists = object->exists, .values = object->values};
    if (same_row(with->type, &with->source, &with->target))
        return SLUICE_OK;
    PF_TRY(base_row(with, job->base, object, change, &with->base, err));
    return decide(with, object, err);
}

static sluice_status on_change(void *context, const st_row_change *change, sluice_error *err)
{
    comparing *with = context;
    mut_object *object = NULL;
    st_column_builder *id = NULL;
    st_column storage;
    const st_column *key[1] = {&storage};
    sluice_status status = SLUICE_OK;
    if (with->type->key_count > 0) {
        status = mut_of_key(&with->job->mut, with->type, change->key, change->key_row, &object, err);
    } else {
        PF_GOTO(status, done, st_column_builder_new(&with->type->key_specs[0], &id, err));
        PF_GOTO(status, done, st_append_u64(id, change->row_id, err));
        st_builder_view(id, &storage);
        status = mut_of_key(&with->job->mut, with->type, key, 0, &object, err);
    }
    if (status != SLUICE_OK || object->merged)
        goto done;
    object->merged = true;
    status = compare_object(with, object, change, err);
    free_rows(with);
done:
    st_column_builder_free(id);
    return status;
}

sluice_status mrg_compare_table(mrg_job *job, uint32_t number, const st_row_set *old_rows, const st_row_set *new_rows,
                                sluice_error *err)
{
    const st_diff_options options = {.from_rows = old_rows, .to_rows = new_rows, .watch = job->mut.watch};
    mut_type *type = &job->mut.types[number];
    comparing with = {.job = job, .type = type};
    PF_TRY(mut_type_need(&job->mut, type, err));
    PF_TRY(open_side(&job->source, type, err));
    for (uint32_t i = 0; i < job->ancestor_count; i++)
        job->bases[i].reader = NULL;
    for (with.from = 0; with.from < job->base_count; with.from++)
        PF_TRY(st_diff_table_with(mrg_rows(&job->bases[with.from]), mrg_rows(&job->source), type->def->table, &options,
                                  on_change, &with, err));
    return SLUICE_OK;
}
