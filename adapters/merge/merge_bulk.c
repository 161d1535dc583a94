/*
 * The bulk of a large merge: the source's changes that the target's cannot affect. They are applied as sets of rows.
 * The target lists the source's fragments, without their other rows, and deletes the old versions by row id. Nothing is
 * copied, and memory is a few bits per changed row.
 *
 * Each side satisfies the constraints by itself, so only a pair of changes can conflict. Semi-joins of the two sides'
 * changes find every such pair, and hold the source's change back for the model, which decides it (merge_rows.c):
 *
 * | the source                | the target                                           |
 * |---------------------------|------------------------------------------------------|
 * | changed a key             | changed that key                                     |
 * | wrote a unique tuple      | wrote a row with that tuple                          |
 * | inserted an edge          | deleted an endpoint, or wrote an edge at a limited one |
 * | deleted a node            | wrote an edge of it                                  |
 *
 * The model reads the target with the bulk already applied, so its checks cover the complete result.
 */
#include "adapters/common/deletes.h"
#include "adapters/merge/merge_job.h"
#include "platform/check.h"
#include "store/read/semi_join.h"
#include <stdlib.h>
#include <string.h>

struct mrg_bulk {
    st_table_reader *base, *source, *target;
    st_diff_sets ours, theirs;
    st_row_set *held_old, *held_new; /* of theirs */
};

/* SLUICE_TEST_BULK=1 in builds with failpoints: every merge counts as large. */
static uint64_t bulk_rows(void)
{
#if SLUICE_FAILPOINTS
    if (getenv("SLUICE_TEST_BULK"))
        return 0;
#endif
    return MRG_ADOPT_ROWS;
}

void mrg_drop_bulk(mrg_job *job)
{
    for (uint32_t i = 0; job->bulk && i < job->mut.type_count; i++) {
        st_diff_sets_free(&job->bulk[i].ours);
        st_diff_sets_free(&job->bulk[i].theirs);
        st_row_set_free(job->bulk[i].held_old);
        st_row_set_free(job->bulk[i].held_new);
    }
    free(job->bulk);
    job->bulk = NULL;
}

/* ---- whether it applies ---- */

static bool only_relaxes(const st_evolution *changes)
{
    const unsigned strict = 1u << ST_STEP_RETYPE_PROPERTY | 1u << ST_STEP_FORBID_NULL | 1u << ST_STEP_TIGHTEN_CHECKS |
                            1u << ST_STEP_ADD_UNIQUE | 1u << ST_STEP_TIGHTEN_CARDINALITY | 1u << ST_STEP_KEY |
                            1u << ST_STEP_ENDS;
    for (uint32_t i = 0; i < changes->count; i++)
        if (strict & 1u << changes->steps[i].kind)
            return false;
    return true;
}

/* Runs name their unique tuple by its id, which must mean the same in the merged schema, now and later. */
static bool keeps_unique_ids(const st_type_def *source, const st_type_def *merged)
{
    bool same = source->next_unique <= merged->next_unique;
    for (const st_unique *one = merged->uniques; same && one < merged->uniques + merged->unique_count; one++) {
        const st_unique *other = st_type_find_unique(source, one->id);
        same = other && other->count == one->count;
        for (uint32_t i = 0; same && i < one->count; i++)
            same = source->properties[other->properties[i]].id == merged->properties[one->properties[i]].id;
    }
    return same;
}

/* Are the rows of both sides valid under the merged schema as they are? */
static sluice_status check_schemas(const mrg_job *job, bool *ret_valid, sluice_error *err)
{
    const st_schema *source = st_snapshot_view(job->source.snapshot)->schema, *merged = job->mut.schema;
    st_evolution changes = {0};
    PF_TRY(st_schema_compare(source, merged, &changes, err));
    *ret_valid = only_relaxes(&changes) && only_relaxes(&job->changes);
    st_evolution_free(&changes);
    for (uint32_t i = 0; i < merged->type_count; i++) {
        const st_type_def *type = st_schema_find_table(source, merged->types[i].table);
        *ret_valid &= !type || keeps_unique_ids(type, &merged->types[i]);
    }
    return SLUICE_OK;
}

static sluice_status diff_source(mrg_job *job, uint64_t *ret_rows, sluice_error *err)
{
    for (uint32_t i = 0; i < job->mut.type_count; i++) {
        struct mrg_bulk *bulk = &job->bulk[i];
        PF_TRY(st_diff_sets_make(mrg_rows(&job->bases[0]), mrg_rows(&job->source), job->mut.types[i].def->table, false,
                                 job->mut.watch, &bulk->theirs, err));
        *ret_rows += st_row_set_count(bulk->theirs.new_rows) + st_row_set_count(bulk->theirs.deleted);
    }
    return SLUICE_OK;
}

static sluice_status diff_target(mrg_job *job, uint32_t number, sluice_error *err)
{
    struct mrg_bulk *bulk = &job->bulk[number];
    uint64_t table = job->mut.types[number].def->table;
    PF_TRY(st_table_reader_get(mrg_rows(&job->bases[0]), table, &bulk->base, err));
    PF_TRY(st_table_reader_get(mrg_rows(&job->source), table, &bulk->source, err));
    PF_TRY(st_table_reader_get(job->cast, table, &bulk->target, err));
    PF_TRY(st_row_set_new(&bulk->held_old, err));
    PF_TRY(st_row_set_new(&bulk->held_new, err));
    return st_diff_sets_make(mrg_rows(&job->bases[0]), job->cast, table, true, job->mut.watch, &bulk->ours, err);
}

/* ---- what is held back ---- */

static st_join_side side(st_table_reader *reader, const st_row_set *rows, st_run_use use)
{
    return (st_join_side){.reader = reader, .rows = rows, .use = use};
}

static sluice_status hold_endpoint(mrg_job *job, struct mrg_bulk *edge, st_run_use end, sluice_error *err)
{
    const st_type_def *type = edge->target->type;
    struct mrg_bulk *node = &job->bulk[end == ST_RUN_FROM ? type->from : type->to];
    st_join_side inserted = side(edge->source, edge->theirs.inserted, end);
    st_join_side written = side(edge->target, edge->ours.new_rows, end);
    st_watch watch = job->mut.watch;
    PF_TRY(st_semi_join(inserted, side(node->base, node->ours.deleted, ST_RUN_KEY), watch, edge->held_new, err));
    if ((end == ST_RUN_FROM ? type->max_out : type->max_in) != ST_NO_LIMIT)
        PF_TRY(st_semi_join(inserted, written, watch, edge->held_new, err));
    return st_semi_join(side(node->base, node->theirs.deleted, ST_RUN_KEY), written, watch, node->held_old, err);
}

static sluice_status hold_pairs(mrg_job *job, struct mrg_bulk *bulk, sluice_error *err)
{
    const st_type_def *type = bulk->target->type;
    st_watch watch = job->mut.watch;
    PF_TRY(st_row_set_add_common(bulk->held_old, bulk->theirs.old_rows, bulk->ours.old_rows, err));
    PF_TRY(st_semi_join(side(bulk->source, bulk->theirs.inserted, ST_RUN_KEY),
                        side(bulk->target, bulk->ours.inserted, ST_RUN_KEY), watch, bulk->held_new, err));
    for (uint32_t i = 0; i < type->unique_count; i++) {
        st_join_side theirs = {bulk->source, bulk->theirs.new_rows, ST_RUN_UNIQUE, type->uniques[i].id};
        st_join_side ours = {bulk->target, bulk->ours.new_rows, ST_RUN_UNIQUE, type->uniques[i].id};
        PF_TRY(st_semi_join(theirs, ours, watch, bulk->held_new, err));
    }
    if (!type->edge)
        return SLUICE_OK;
    PF_TRY(hold_endpoint(job, bulk, ST_RUN_FROM, err));
    return hold_endpoint(job, bulk, ST_RUN_TO, err);
}

static uint64_t count_in(const st_row_set *places, uint32_t fragment)
{
    return st_row_set_count_range(places, ST_PLACE(fragment, 0), ST_PLACE(1, 0));
}

static bool lists(const st_table_list *list, const char *name)
{
    for (uint32_t i = 0; i < list->count; i++)
        if (strcmp(list->fragments[i].fragment.name, name) == 0)
            return true;
    return false;
}

/* A fragment is not adopted for a few rows, nor listed twice. */
static sluice_status hold_fragments(struct mrg_bulk *bulk, sluice_error *err)
{
    const st_table_list *list = &bulk->source->list;
    for (uint32_t i = 0; i < list->count; i++) {
        uint64_t rows = count_in(bulk->theirs.new_rows, i) - count_in(bulk->held_new, i);
        if (rows > 0 && (rows < bulk_rows() / 4 || lists(&bulk->target->list, list->fragments[i].fragment.name)))
            PF_TRY(st_row_set_add_part(bulk->held_new, i, bulk->theirs.new_rows, i, err));
    }
    return SLUICE_OK;
}

/* Holds both versions of an updated row or neither, and leaves the rest in `theirs`. */
static sluice_status split(mrg_job *job, struct mrg_bulk *bulk, sluice_error *err)
{
    st_diff_sets *theirs = &bulk->theirs;
    if (st_row_set_count(theirs->old_rows) > st_row_set_count(theirs->deleted))
        PF_TRY(st_semi_join(side(bulk->source, theirs->new_rows, ST_RUN_KEY),
                            side(bulk->base, bulk->held_old, ST_RUN_KEY), job->mut.watch, bulk->held_new, err));
    PF_TRY(hold_fragments(bulk, err));
    PF_TRY(st_semi_join(side(bulk->base, theirs->old_rows, ST_RUN_KEY), side(bulk->source, bulk->held_new, ST_RUN_KEY),
                        job->mut.watch, bulk->held_old, err));
    PF_TRY(st_row_set_remove_set(theirs->new_rows, bulk->held_new, err));
    PF_TRY(st_row_set_remove_set(theirs->inserted, bulk->held_new, err));
    PF_TRY(st_row_set_remove_set(theirs->old_rows, bulk->held_old, err));
    return st_row_set_remove_set(theirs->deleted, bulk->held_old, err);
}

/* ---- applying the rest ---- */

static sluice_status adopt_fragment(struct mrg_bulk *bulk, uint32_t fragment, sluice_error *err)
{
    const st_edit_add *add = &bulk->source->list.fragments[fragment];
    st_row_set *taken = NULL, *dead = NULL;
    sluice_status status;
    PF_GOTO(status, done, st_row_set_new(&taken, err));
    PF_GOTO(status, done, st_row_set_new(&dead, err));
    PF_GOTO(status, done, st_row_set_add_part(taken, 0, bulk->theirs.new_rows, fragment, err));
    PF_GOTO(status, done, st_row_set_add_range(dead, 0, add->fragment.rows, err));
    PF_GOTO(status, done, st_row_set_remove_set(dead, taken, err));
    status = st_reader_append(bulk->target, add, dead, err);
done:
    st_row_set_free(taken);
    st_row_set_free(dead);
    return status;
}

static sluice_status apply(mrg_job *job, uint32_t number, sluice_error *err)
{
    struct mrg_bulk *bulk = &job->bulk[number];
    const st_diff_sets *theirs = &bulk->theirs;
    mut_type *type = &job->mut.types[number];
    uint64_t inserted = st_row_set_count(theirs->inserted), deleted = st_row_set_count(theirs->deleted);
    uint64_t updated = st_row_set_count(theirs->new_rows) - inserted;
    uint32_t own = bulk->target->list.count;
    job->adopted[number] = inserted + updated + deleted > 0;
    job->mut.inserted += inserted;
    job->mut.updated += updated;
    job->mut.deleted += deleted;
    PF_TRY(st_row_set_new(&type->deleted_ids, err));
    PF_TRY(ad_row_ids(bulk->base, theirs->old_rows, type->deleted_ids, err));
    PF_TRY(st_reader_hide(bulk->target, type->deleted_ids, err));
    for (uint32_t i = 0; i < bulk->source->list.count; i++)
        if (count_in(theirs->new_rows, i) > 0)
            PF_TRY(adopt_fragment(bulk, i, err));
    const st_table_list *list = &bulk->target->list;
    if (list->count > own)
        type->adopted = (st_table_list){.fragments = list->fragments + own,
                                        .count = list->count - own,
                                        .dead = list->dead + own,
                                        .dead_count = list->dead_count + own};
    job->mut.stages |= job->adopted[number];
    return job->adopted[number] ? st_changes_add_whole(&job->mut.write->delta.changes, type->def->table, err)
                                : SLUICE_OK;
}

static sluice_status merge_large(mrg_job *job, sluice_error *err)
{
    st_snapshot *target = job->mut.write->base;
    if (!job->cast) /* readers of its own, to apply the bulk to */
        PF_TRY(st_snapshot_recast(target, st_snapshot_view(target)->schema, &job->cast, err));
    job->mut.rows = job->cast;
    for (uint32_t i = 0; i < job->mut.type_count; i++)
        PF_TRY(diff_target(job, i, err));
    for (uint32_t i = 0; i < job->mut.type_count; i++)
        PF_TRY(hold_pairs(job, &job->bulk[i], err));
    for (uint32_t i = 0; i < job->mut.type_count; i++) {
        PF_TRY(split(job, &job->bulk[i], err));
        PF_TRY(apply(job, i, err));
    }
    for (uint32_t i = 0; i < job->mut.type_count; i++)
        PF_TRY(mrg_compare_table(job, i, job->bulk[i].held_old, job->bulk[i].held_new, err));
    return SLUICE_OK;
}

sluice_status mrg_merge_rows(mrg_job *job, sluice_error *err)
{
    bool possible = job->base_count == 1;
    uint64_t rows = 0;
    job->adopted = calloc((size_t)job->mut.type_count + 1, sizeof *job->adopted);
    job->bulk = calloc((size_t)job->mut.type_count + 1, sizeof *job->bulk);
    if (!job->adopted || !job->bulk)
        return pf_fail_memory(err);
    if (possible && (job->source.cast || job->schema))
        PF_TRY(check_schemas(job, &possible, err));
    if (possible)
        PF_TRY(diff_source(job, &rows, err));
    if (rows > bulk_rows())
        return merge_large(job, err);
    for (uint32_t i = 0; i < job->mut.type_count; i++)
        PF_TRY(mrg_compare_table(job, i, job->bulk[i].theirs.old_rows, job->bulk[i].theirs.new_rows, err));
    return SLUICE_OK;
}
