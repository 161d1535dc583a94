/*
 * The source's changes of one table: its diff against each merge base, taken a block at a time. For each block the
 * target's rows with the same keys are found, merge_decide.c compares them, and merge_apply.c applies the outcome.
 *
 * A few rows are looked up in the target, unless it still has the base's stored row. For many rows and a single base, the
 * fragment lists first show which rows the target may have changed. Only those are joined with the blocks; every other
 * change of the source is taken unread.
 */
#include "adapters/merge/rows/merge_rows.h"
#include "adapters/common/deletes.h"
#include "adapters/common/schema_check.h"
#include "adapters/merge/base/merge_convert.h"
#include "adapters/merge/base/merge_ruled.h"
#include "platform/check.h"
#include "platform/process/memory.h"
#include "store/arrow/bits.h"
#include "store/fragment/fragment_format.h"
#include <stdlib.h>
#include <string.h>

#define BLOCK_PART     16u                 /* of the process's memory */
#define BLOCK_MOST     (UINT64_C(4) << 20) /* changes */
#define MOSTLY_INSERTS 4u                  /* new rows per old one */

/* SLUICE_TEST_BULK=1 in builds with failpoints: every merge counts as large. */
uint64_t mrg_many_rows(void)
{
#if SLUICE_FAILPOINTS
    if (getenv("SLUICE_TEST_BULK"))
        return 0;
#endif
    return MRG_MANY_ROWS;
}

/* ---- tables ---- */

sluice_status mrg_open_tables(mrg_job *job, sluice_error *err)
{
    st_schema *schema = st_snapshot_view(mrg_target(job))->schema;
    if (!(job->tables = calloc((size_t)schema->type_count + 1, sizeof *job->tables)))
        return pf_fail_memory(err);
    job->table_count = schema->type_count;
    for (uint32_t i = 0; i < schema->type_count; i++)
        job->tables[i].type = &schema->types[i];
    PF_TRY(st_snapshot_recast(mrg_target(job), schema, &job->merged, err));
    return mrg_show_rewritten(job, job->merged, err);
}

void mrg_free_tables(mrg_table *tables, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        mrg_table *table = &tables[i];
        for (uint32_t k = 0; table->updated && k < table->count - table->ends; k++)
            st_row_set_free(table->updated[k]);
        free(table->updated);
        st_row_set_free(table->inserted);
        st_row_set_free(table->deleted);
        st_row_set_free(table->gone);
        st_row_set_free(table->kept);
        st_row_set_free(table->settled);
        st_row_set_free(table->conceded);
        st_row_set_free(table->adopted);
        st_row_set_free(table->copied_ids);
        st_diff_rows_free(&table->copied);
        st_diff_rows_free(&table->theirs);
        st_diff_rows_free(&table->ours);
        st_type_columns_free(table->specs, table->count);
        st_edit_free(&table->written);
        pf_number_map_free(&table->increments);
        pf_number_map_free(&table->counters);
        PF_ARRAY_FREE(&table->findings);
    }
    free(tables);
}

void mrg_drop_tables(mrg_job *job)
{
    mrg_free_tables(job->tables, job->table_count);
    st_snapshot_close(job->merged);
    job->tables = NULL;
    job->table_count = 0;
    job->merged = NULL;
}

sluice_status mrg_copy_specs(const mrg_job *job, const st_type_def *type, st_column_spec **ret_specs,
                             uint32_t *ret_count, sluice_error *err)
{
    static char id_name[] = ST_FRAGMENT_ROW_ID, commit_name[] = ST_FRAGMENT_COMMIT;
    PF_TRY(st_type_columns(mrg_schema(job), type, ret_specs, ret_count, err));
    PF_TRY(PF_RESIZE(*ret_specs, (size_t)*ret_count + 2, err));
    st_column_spec *specs = *ret_specs;
    specs[*ret_count] = (st_column_spec){.name = id_name, .type = ST_ROW_ID};
    specs[*ret_count + 1] = (st_column_spec){.name = commit_name, .type = ST_COMMIT_ID};
    /* Rows are copied before they are checked, and one side may allow a null that the other forbids. */
    for (uint32_t i = 0; i < type->property_count && (job->source.cast || job->cast || job->aligned); i++)
        specs[(type->edge ? 2 : 0) + i].nullable |= !st_type_key_has(type, i);
    return SLUICE_OK;
}

sluice_status mrg_open_table(mrg_job *job, mrg_table *table, sluice_error *err)
{
    const st_type_def *type = table->type;
    table->gated = true;
    table->ends = type->edge ? 2 : 0;
    PF_TRY(mrg_copy_specs(job, type, &table->specs, &table->count, err));
    PF_TRY(PF_NEW(table->updated, (size_t)type->property_count + 1, err));
    for (uint32_t i = 0; i < type->property_count; i++)
        PF_TRY(st_row_set_new(&table->updated[i], err));
    table->may_adopt = job->large && mrg_keeps_unique_ids(job, type) &&
                       !co_schema_outdates(st_snapshot_view(job->source.snapshot), mrg_schema(job), type);
    PF_TRY(st_row_set_new(&table->inserted, err));
    PF_TRY(st_row_set_new(&table->deleted, err));
    PF_TRY(st_row_set_new(&table->gone, err));
    PF_TRY(st_row_set_new(&table->adopted, err));
    PF_TRY(st_row_set_new(&table->copied.from, err));
    PF_TRY(st_row_set_new(&table->copied.to, err));
    PF_TRY(st_row_set_new(&table->copied_ids, err));
    PF_TRY(st_table_reader_get(mrg_rows(&job->source), type->table, &table->source, err));
    return st_table_reader_get(mrg_target(job), type->table, &table->target, err);
}

sluice_status mrg_find_ours(mrg_job *job, mrg_table *table, sluice_error *err)
{
    PF_ASSERT(job->base_count == 1);
    return table->ours.to
               ? SLUICE_OK
               : st_diff_candidates(mrg_rows(&job->bases[0]), mrg_target(job), table->type->table, &table->ours, err);
}

/* ---- the target's rows ---- */

static sluice_status add_match(void *matches, uint32_t fragment, uint64_t position, bool *stop, sluice_error *err)
{
    (void)stop;
    return st_row_set_add(matches, ST_PLACE(fragment, position), err);
}

sluice_status mrg_semi_join(const mrg_job *job, st_join_side probe, st_join_side build, st_row_set *matches,
                            sluice_error *err)
{
    st_row_iterator rows = {.set = build.rows};
    if (!build.rows || st_join_rows(&probe) <= st_join_rows(&build) || !st_join_looks_up(st_join_rows(&build), &probe))
        return st_semi_join(probe, build, job->options->watch, matches, err);
    for (uint64_t place, done = 0; st_row_next(&rows, &place); done++) {
        if (!st_table_reader_row_is_dead(build.reader, (uint32_t)(place >> 32), (uint32_t)place))
            PF_TRY(st_join_row(&build, place, &probe, add_match, matches, err));
        PF_TRY(mrg_step(job, done, err));
    }
    return SLUICE_OK;
}

/* Does a stored row mean the same in the base and in the target? */
static bool may_share_rows(const mrg_job *job)
{
    if (job->base_count != 1 || job->base != 0 || job->cast || job->bases[0].cast)
        return false;
    const st_snapshot *base = job->bases[0].snapshot, *target = mrg_target(job);
    return !base->recast && !target->recast &&
           pf_sha256_equal(&base->view->schema_identity, &target->view->schema_identity);
}

/* The place of the same stored row in another reader, or ST_NOWHERE. A fragment mostly keeps its number. */
static uint64_t find_shared_row(st_element row, const st_table_reader *other)
{
    const uint32_t fragment = (uint32_t)(row.place >> 32), position = (uint32_t)row.place;
    const st_edit_add *own = &row.reader->list.fragments[fragment];
    for (uint32_t step = 0; step < other->list.count; step++) {
        const uint32_t i = (fragment + step) % other->list.count;
        const st_edit_add *add = &other->list.fragments[i];
        if (add->first_row == own->first_row && strcmp(add->fragment.name, own->fragment.name) == 0)
            return st_table_reader_row_is_dead(other, i, position) ? ST_NOWHERE : ST_PLACE(i, position);
    }
    return ST_NOWHERE;
}

sluice_status mrg_prefer_base(const mrg_job *job, st_table_reader **reader, st_row_set **places, sluice_error *err)
{
    st_row_iterator rows = {.set = *places};
    st_table_reader *base = NULL;
    st_row_set *shared = NULL;
    sluice_status status = SLUICE_OK;
    if (st_row_set_count(*places) == 0 || !may_share_rows(job))
        return SLUICE_OK;
    PF_TRY(st_table_reader_get(job->bases[0].snapshot, (*reader)->table, &base, err));
    PF_TRY(st_row_set_new(&shared, err));
    for (uint64_t place; st_row_next(&rows, &place);) {
        const uint64_t same = find_shared_row((st_element){*reader, place}, base);
        if (same == ST_NOWHERE)
            goto done;
        PF_GOTO(status, done, st_row_set_add(shared, same, err));
    }
    st_row_set_free(*places);
    *places = shared;
    *reader = base;
    return SLUICE_OK;
done:
    st_row_set_free(shared);
    return status;
}

/* Decides the changes of rows that the target still has as the base had them. Their marks are those of the diff. */
static sluice_status take_uncontested(mrg_block *block, sluice_error *err)
{
    for (mrg_change *change = block->changes; change < block->changes + block->count; change++) {
        if (!block->from_target &&
            (change->base == ST_NOWHERE || st_row_set_contains(block->table->ours.from, change->base) ||
             st_row_set_contains(block->table->kept, change->base)))
            continue;
        change->action = block->deletes ? MRG_DELETE : MRG_TAKE;
        if (change->base != ST_NOWHERE)
            PF_TRY(st_place_row_id(block->base, change->base, &change->id, err));
    }
    return SLUICE_OK;
}

typedef struct comparison {
    mrg_job *job;
    mrg_block block;
    st_key_set targets; /* the keys of table->ours.to, once a block of this kind (deletions or not) has needed them */
    mrg_change *next;   /* of the block: where the join is */
    st_row_set *seen_source, *seen_target; /* for a second pass: places that an earlier one has decided */
} comparison;

static sluice_status set_target(void *context, uint64_t key, uint64_t target, sluice_error *err)
{
    comparison *with = context;
    (void)err;
    while (mrg_key_place(with->next) != key)
        with->next++;
    with->next->target = target;
    return SLUICE_OK;
}

static sluice_status join_targets(comparison *with, st_join_side target, sluice_error *err)
{
    const mrg_block *block = &with->block;
    const st_watch watch = with->job->options->watch;
    st_join_side keys = mrg_key_side(block);
    st_row_set *undecided = NULL;
    sluice_status status;
    keys.rows = block->deletes ? block->table->theirs.from : block->table->theirs.to;
    if (!with->targets.slots)
        PF_TRY(st_join_build(keys, target, watch, &with->targets, err));
    PF_TRY(st_row_set_new(&undecided, err));
    for (uint32_t i = 0; i < block->count; i++)
        if (block->changes[i].action == MRG_UNDECIDED)
            PF_GOTO(status, done, st_row_set_add(undecided, mrg_key_place(&block->changes[i]), err));
    keys.rows = undecided;
    with->next = block->changes;
    status = st_join_probe(keys, &with->targets, watch, set_target, with, err);
done:
    st_row_set_free(undecided);
    return status;
}

static sluice_status find_targets(comparison *with, sluice_error *err)
{
    mrg_block *block = &with->block;
    const mrg_table *table = block->table;
    const st_join_side keys = mrg_key_side(block), target = {table->target, table->ours.to, ST_RUN_KEY, 0};
    uint32_t undecided = 0;
    if (table->ours.to || block->from_target)
        PF_TRY(take_uncontested(block, err));
    for (uint32_t i = 0; i < block->count; i++)
        undecided += block->changes[i].action == MRG_UNDECIDED;
    if (table->ours.to && (undecided == 0 || st_row_set_count(table->ours.to) == 0))
        return SLUICE_OK;
    if (table->ours.to && !st_join_looks_up(undecided, &target))
        return join_targets(with, target, err);
    const bool may_share = !with->job->large && !block->from_target && !table->ours.to && may_share_rows(with->job);
    for (uint32_t i = 0; i < block->count; i++) {
        mrg_change *change = &block->changes[i];
        if (may_share && change->base != ST_NOWHERE) {
            change->target = find_shared_row((st_element){block->base, change->base}, table->target);
            change->is_shared = change->target != ST_NOWHERE;
        }
        if (change->action == MRG_UNDECIDED && !change->is_shared)
            PF_TRY(st_join_first(&keys, mrg_key_place(change), &target, &change->target, err));
        PF_TRY(mrg_step(with->job, i, err));
    }
    return SLUICE_OK;
}

/* ---- blocks ---- */

/* SLUICE_TEST_RANGE=CHANGES in builds with failpoints makes blocks small. */
static uint64_t block_most(void)
{
#if SLUICE_FAILPOINTS
    const char *value = getenv("SLUICE_TEST_RANGE");
    unsigned long changes = value ? strtoul(value, NULL, 10) : 0;
    if (changes > 0 && changes < BLOCK_MOST)
        return changes;
#endif
    return BLOCK_MOST;
}

static sluice_status skip_seen(comparison *with, sluice_error *err)
{
    mrg_block *block = &with->block;
    st_row_set *seen = block->deletes ? with->seen_target : with->seen_source;
    for (mrg_change *change = block->changes; change < block->changes + block->count; change++) {
        uint64_t place = block->deletes ? change->target : change->source;
        if (place == ST_NOWHERE || st_row_set_contains(seen, place))
            change->action = MRG_KEEP;
        else
            PF_TRY(st_row_set_add(seen, place, err));
    }
    return SLUICE_OK;
}

static sluice_status finish_block(comparison *with, sluice_error *err)
{
    mrg_job *job = with->job;
    if (with->block.count == 0)
        return SLUICE_OK;
    PF_TRY(find_targets(with, err));
    if (with->seen_source && (job->base_count > 1 || (job->doubts && !with->block.deletes)))
        PF_TRY(skip_seen(with, err));
    PF_TRY(mrg_decide(job, &with->block, err));
    if (job->result->conflicts_found == 0)
        PF_TRY(mrg_apply_block(job, &with->block, err));
    with->block.count = 0;
    pf_arena_free(&with->block.blends);
    return SLUICE_OK;
}

static sluice_status add_change(void *context, const st_row_change *row, sluice_error *err)
{
    comparison *with = context;
    mrg_block *block = &with->block;
    bool deletes = row->kind == ST_DELETED;
    if (block->count == block->room || deletes != block->deletes)
        PF_TRY(finish_block(with, err));
    if (deletes != block->deletes)
        st_key_set_free(&with->targets);
    block->deletes = deletes;
    mrg_change *change = &block->changes[block->count];
    *change =
        (mrg_change){.base = row->kind == ST_INSERTED ? ST_NOWHERE : ST_PLACE(row->from.fragment, row->from.position),
                     .source = deletes ? ST_NOWHERE : ST_PLACE(row->to.fragment, row->to.position),
                     .target = ST_NOWHERE,
                     .marks = block->count++};
    memset(mrg_marks(block, change), 0, block->stride);
    for (uint32_t i = 0; i < row->property_count; i++)
        st_bit_set(mrg_marks(block, change), row->properties[i]);
    return SLUICE_OK;
}

/* A virtual base that is a sum differs from all of its ancestors. So a row that the source has written counts as changed
 * even if it equals each of them. The same holds if the base is in doubt (merge_audit.h). */
static sluice_status add_rewritten(comparison *with, const st_row_set *rows, sluice_error *err)
{
    const st_join_side source = {.reader = with->block.table->source, .use = ST_RUN_KEY};
    const st_join_side base = {.reader = with->block.base, .use = ST_RUN_KEY};
    const st_row_set *ours = with->block.table->ours.from;
    st_row_iterator written = {.set = rows};
    for (uint64_t place, before; st_row_next(&written, &place);) {
        if (st_row_set_contains(with->seen_source, place))
            continue;
        PF_TRY(st_join_first(&source, place, &base, &before, err));
        if (with->job->base_count == 1 && ours && !st_row_set_contains(ours, before))
            continue; /* the target has not written it */
        const st_row_change change = {.kind = before == ST_NOWHERE ? ST_INSERTED : ST_UPDATED,
                                      .from = {(uint32_t)(before >> 32), (uint32_t)before},
                                      .to = {(uint32_t)(place >> 32), (uint32_t)place}};
        PF_TRY(add_change(with, &change, err));
    }
    return finish_block(with, err);
}

static sluice_status compare(comparison *with, st_snapshot *base, const st_diff_rows *theirs, sluice_error *err)
{
    mrg_job *job = with->job;
    mrg_block *block = &with->block;
    const st_diff_options options = {
        .from_rows = theirs->from, .to_rows = theirs->to, .watch = job->options->watch, .without_keys = true};
    uint64_t rows = st_row_set_count(theirs->from) + st_row_set_count(theirs->to);
    block->stride = block->table->type->property_count / 8 + 1;
    size_t each = sizeof *block->changes + block->stride;
    uint64_t room = pf_memory_part(BLOCK_PART, each, block_most() * each) / each;
    block->room = (uint32_t)(rows < room ? rows + 1 : room);
    block->changes = malloc(block->room * each);
    if (!block->changes)
        return pf_fail_memory(err);
    block->marks = (uint8_t *)(block->changes + block->room);
    sluice_status status =
        st_diff_table_with(base, mrg_rows(&job->source), block->table->type->table, &options, add_change, with, err);
    if (status == SLUICE_OK)
        status = finish_block(with, err);
    if (status == SLUICE_OK && (job->base_count > 1 || job->doubts) && !block->from_target &&
        mrg_has_rule(job, block->table->type, ST_SETTLE_SUM))
        status = add_rewritten(with, theirs->to, err);
    st_key_set_free(&with->targets);
    pf_arena_free(&block->blends);
    free(block->changes);
    return status;
}

/* ---- appended fragments ---- */

/* Adopts the rows whose keys neither the base nor the target has, and takes them out of `theirs`. */
static sluice_status adopt_inserts(mrg_job *job, const mrg_block *block, st_diff_rows *theirs, sluice_error *err)
{
    mrg_table *table = block->table;
    const st_join_side source = {table->source, theirs->to, ST_RUN_KEY, 0};
    const st_join_side others[] = {{block->base, theirs->from, ST_RUN_KEY, 0},
                                   {table->target, table->ours.to, ST_RUN_KEY, 0}};
    st_row_set *known = NULL;
    sluice_status status;
    PF_TRY(st_row_set_new(&known, err));
    for (unsigned i = 0; i < 2; i++)
        PF_GOTO(status, done, st_semi_join(source, others[i], job->options->watch, known, err));
    for (uint32_t i = 0; i < table->source->list.count; i++) {
        uint64_t first = ST_PLACE(i, 0), span = ST_PLACE(1, 0);
        uint64_t rows = st_row_set_count_range(theirs->to, first, span) - st_row_set_count_range(known, first, span);
        if (mrg_adopts(table, i, rows))
            PF_GOTO(status, done, st_row_set_add_part(table->adopted, i, theirs->to, i, err));
    }
    PF_GOTO(status, done, st_row_set_remove_set(table->adopted, known, err));
    PF_GOTO(status, done, st_row_set_remove_set(theirs->to, table->adopted, err));
    job->result->inserted += st_row_set_count(table->adopted);
    status = ad_row_ids(table->source, table->adopted, table->inserted, err);
done:
    st_row_set_free(known);
    return status;
}

/* The places of these row ids in two readers. The caller frees the sets, also on failure. */
static sluice_status find_places(st_table_reader *from, st_table_reader *to, const st_row_set *ids,
                                 st_diff_rows *ret_rows, sluice_error *err)
{
    PF_TRY(st_row_set_new(&ret_rows->from, err));
    PF_TRY(st_row_set_new(&ret_rows->to, err));
    PF_TRY(ad_row_places(from, 0, ids, ret_rows->from, err));
    return ad_row_places(to, 0, ids, ret_rows->to, err);
}

static sluice_status skip_settled(const mrg_block *block, st_diff_rows *theirs, sluice_error *err)
{
    st_diff_rows rows = {0};
    sluice_status status;
    PF_GOTO(status, done, find_places(block->base, block->table->source, block->table->settled, &rows, err));
    PF_GOTO(status, done, st_row_set_remove_set(theirs->from, rows.from, err));
    status = st_row_set_remove_set(theirs->to, rows.to, err);
done:
    st_diff_rows_free(&rows);
    return status;
}

static sluice_status merge_changes(comparison *with, st_diff_rows *theirs, sluice_error *err)
{
    mrg_job *job = with->job;
    mrg_block *block = &with->block;
    mrg_table *table = block->table;
    uint64_t old_rows = st_row_set_count(theirs->from), new_rows = st_row_set_count(theirs->to);
    if (old_rows + new_rows == 0)
        return SLUICE_OK;
    if (!table->source)
        PF_TRY(mrg_open_table(job, table, err));
    PF_TRY(st_table_reader_get(mrg_rows(&job->bases[block->from]), table->type->table, &block->base, err));
    if (table->settled)
        PF_TRY(skip_settled(block, theirs, err));
    if (job->large && job->base_count == 1 && !table->kept) { /* a kept row need not be among the target's changes */
        PF_TRY(mrg_find_ours(job, table, err));
        if (table->may_adopt && st_row_set_count(table->adopted) == 0 && old_rows <= new_rows / MOSTLY_INSERTS)
            PF_TRY(adopt_inserts(job, block, theirs, err));
    }
    return compare(with, mrg_rows(&job->bases[block->from]), theirs, err);
}

sluice_status mrg_find_theirs(mrg_job *job, mrg_table *table, uint32_t base, sluice_error *err)
{
    st_diff_rows_free(&table->theirs);
    return st_diff_candidates(mrg_rows(&job->bases[base]), mrg_rows(&job->source), table->type->table, &table->theirs,
                              err);
}

sluice_status mrg_compare_table(mrg_job *job, mrg_table *table, sluice_error *err)
{
    comparison with = {.job = job, .block.table = table};
    sluice_status status;
    PF_GOTO(status, done, st_row_set_new(&with.seen_source, err));
    PF_GOTO(status, done, st_row_set_new(&with.seen_target, err));
    for (; with.block.from < job->base_count; with.block.from++) {
        if (with.block.from > 0 || !table->theirs.to)
            PF_GOTO(status, done, mrg_find_theirs(job, table, with.block.from, err));
        PF_GOTO(status, done, merge_changes(&with, &table->theirs, err));
    }
done:
    st_row_set_free(with.seen_source);
    st_row_set_free(with.seen_target);
    return status;
}

sluice_status mrg_take_rows(mrg_job *job, mrg_table *table, const st_diff_rows *rows, sluice_error *err)
{
    comparison with = {.job = job, .block = {.table = table, .base = table->target, .from_target = true}};
    PF_TRY(compare(&with, mrg_target(job), rows, err));
    return mrg_apply_table(job, table, err);
}

sluice_status mrg_merge_table(mrg_job *job, mrg_table *table, sluice_error *err)
{
    st_diff_rows conceded = {0};
    PF_TRY(mrg_compare_table(job, table, err));
    if (!table->source || job->result->conflicts_found > 0)
        return SLUICE_OK;
    if (!table->settled)
        return mrg_apply_table(job, table, err);
    sluice_status status = find_places(table->target, table->source, table->conceded, &conceded, err);
    if (status == SLUICE_OK)
        status = mrg_take_rows(job, table, &conceded, err);
    st_diff_rows_free(&conceded);
    return status;
}
