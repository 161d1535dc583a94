/*
 * The checks of rows that another graph has written (exchange.h).
 *
 * Within one graph, a row id names one row, since control/ hands out the blocks. Clones choose theirs at random, so two may give
 * one id to different rows, and a merge would then take those for the same row. An id that both sides have added *collides* unless
 * they have restored one row: its key is the same, or it has none and the target has a revert.
 */
#include "adapters/common/deletes.h"
#include "adapters/merge/base/merge_history.h"
#include "adapters/merge/exchange.h"
#include "adapters/merge/rows/merge_rows.h"
#include "adapters/merge/undo/undo_job.h"
#include "platform/check.h"
#include "store/graph/remote.h"
#include "store/schema/convert.h"
#include "store/schema/grow.h"
#include "store/transfer/transfer.h"
#include <string.h>

#define CLONE_AGAIN                                                                                                    \
    "clone the origin again into a new directory, and repeat there what this clone has not pushed; "                   \
    "`sluice diff GRAPH origin/main main` lists it"

sluice_status co_fail_row_id_collision(const st_type_def *type, sluice_error *err)
{
    pf_fail_private(err, SLUICE_KEY_CONFLICT, "the clone and its origin have given one row id to different rows",
                    "the clone and its origin have given one row id to different rows of %s", type->name);
    pf_hint(err, CLONE_AGAIN);
    return SLUICE_KEY_CONFLICT;
}

sluice_status co_fail_copied_clone(sluice_error *err)
{
    pf_fail(
        err, SLUICE_KEY_CONFLICT,
        "another copy of this clone's directory has pushed to the origin, so their row ids and commits may collide");
    pf_hint(err, CLONE_AGAIN);
    return SLUICE_KEY_CONFLICT;
}

/* ---- ids that both sides have added ---- */

typedef struct target_search {
    const pf_id *push; /* NULL in a pull */
    bool has_other_push, may_have_reverted;
} target_search;

static sluice_status note_commit(void *context, const st_reach *place, const st_record *record, const st_commit *commit,
                                 bool *stop, sluice_error *err)
{
    target_search *search = context;
    (void)place, (void)record, (void)stop, (void)err;
    search->may_have_reverted |= strcmp(commit->kind, MRG_UNDO_KIND) == 0;
    if (search->push && st_is_same_pusher(search->push, &commit->operation))
        search->has_other_push |= !pf_id_equal(search->push, &commit->operation);
    return SLUICE_OK;
}

typedef struct added_ids {
    st_diff_rows theirs;
    st_row_set *ids;             /* of the source's rows that no base has */
    st_row_set *source, *target; /* the places of those that the target has too */
    st_row_set *same_key;        /* of the latter */
} added_ids;

/* Removes the ids of a base's live rows. `places` may narrow them. */
static sluice_status remove_known(st_snapshot *base, uint64_t table, const st_row_set *places, st_row_set *ids,
                                  sluice_error *err)
{
    st_table_reader *reader = NULL;
    st_row_set *found = NULL, *known = NULL;
    sluice_status status;
    if (!st_schema_find_table(st_snapshot_view(base)->schema, table))
        return SLUICE_OK;
    PF_TRY(st_table_reader_get(base, table, &reader, err));
    PF_GOTO(status, done, st_row_set_new(&found, err));
    PF_GOTO(status, done, st_row_set_new(&known, err));
    if (!places)
        PF_GOTO(status, done, ad_row_places(reader, 0, ids, found, err));
    PF_GOTO(status, done, ad_row_ids(reader, places ? places : found, known, err));
    status = st_row_set_remove_set(ids, known, err);
done:
    st_row_set_free(found);
    st_row_set_free(known);
    return status;
}

static sluice_status find_collision(mrg_job *job, uint64_t table, bool may_have_reverted, added_ids *added,
                                    bool *ret_collides, sluice_error *err)
{
    st_table_reader *source = NULL, *target = NULL;
    PF_TRY(st_diff_candidates(job->bases[0].snapshot, job->source.snapshot, table, &added->theirs, err));
    if (st_row_set_count(added->theirs.to) == 0)
        return SLUICE_OK;
    PF_TRY(st_table_reader_get(job->source.snapshot, table, &source, err));
    PF_TRY(st_table_reader_get(job->write->base, table, &target, err));
    PF_TRY(st_row_set_new(&added->ids, err));
    PF_TRY(ad_row_ids(source, added->theirs.to, added->ids, err));
    for (uint32_t i = 0; i < job->base_count; i++)
        PF_TRY(remove_known(job->bases[i].snapshot, table, i == 0 ? added->theirs.from : NULL, added->ids, err));
    PF_TRY(st_row_set_new(&added->target, err));
    PF_TRY(ad_row_places(target, 0, added->ids, added->target, err));
    if (st_row_set_count(added->target) == 0)
        return SLUICE_OK;
    if (mrg_is_keyless(source->type) || !st_type_same_key(source->schema, source->type, target->schema, target->type)) {
        *ret_collides = !may_have_reverted;
        return SLUICE_OK;
    }
    st_row_set_free(added->ids);
    added->ids = NULL;
    PF_TRY(st_row_set_new(&added->ids, err));
    PF_TRY(ad_row_ids(target, added->target, added->ids, err));
    PF_TRY(st_row_set_new(&added->source, err));
    PF_TRY(ad_row_places(source, 0, added->ids, added->source, err));
    PF_TRY(st_row_set_new(&added->same_key, err));
    PF_TRY(mrg_semi_join(job, (st_join_side){target, added->target, ST_RUN_KEY, 0},
                         (st_join_side){source, added->source, ST_RUN_KEY, 0}, added->same_key, err));
    *ret_collides = !st_row_set_equal(added->same_key, added->target);
    return SLUICE_OK;
}

static sluice_status check_row_ids(mrg_job *job, const st_type_def *type, bool may_have_reverted, sluice_error *err)
{
    added_ids added = {0};
    bool collides = false;
    const sluice_status status = find_collision(job, type->table, may_have_reverted, &added, &collides, err);
    st_diff_rows_free(&added.theirs);
    st_row_set_free(added.ids);
    st_row_set_free(added.source);
    st_row_set_free(added.target);
    st_row_set_free(added.same_key);
    return collides ? co_fail_row_id_collision(type, err) : status;
}

/* Two syncs of one file must not double its rows. The origin cannot tell which table a push has replaced, but the clone's pull can. */
static sluice_status check_sync(mrg_job *job, const st_type_def *type, sluice_error *err)
{
    bool have_added = mrg_is_keyless(type);
    for (uint32_t side = 0; have_added && side < MRG_ANCESTORS; side++) {
        st_diff_rows rows = {0};
        const sluice_status status =
            st_diff_candidates(job->bases[0].snapshot, mrg_stored_side(job, side), type->table, &rows, err);
        have_added = st_row_set_count(rows.to) > 0;
        st_diff_rows_free(&rows);
        PF_TRY(status);
    }
    if (!have_added)
        return SLUICE_OK;
    return pf_fail_private(
        err, SLUICE_MERGE_CONFLICT, "the push has a sync, and the origin has meanwhile written a type without a key",
        "the push has a sync, and the origin has meanwhile written %s, which has no key", type->name);
}

sluice_status mrg_check_exchange(mrg_job *job, const st_history *target, sluice_error *err)
{
    const co_merge_options *options = job->options;
    const st_schema *ours = st_snapshot_view(job->write->base)->schema,
                    *theirs = st_snapshot_view(job->source.snapshot)->schema;
    const bool is_push = !pf_id_is_nil(&options->pushed);
    target_search search = {.push = is_push ? &options->operation : NULL};
    if (!is_push && !st_is_tracking_branch(job->graph, options->source))
        return SLUICE_OK;
    PF_TRY(mrg_visit_commits(job, target, &job->source_history, note_commit, &search, &search.may_have_reverted, err));
    if (search.has_other_push) /* a clone merges each of its pushes before the next */
        return co_fail_copied_clone(err);
    for (const st_type_def *type = theirs->types; type < theirs->types + theirs->type_count; type++) {
        if (!st_schema_find_table(ours, type->table))
            continue;
        PF_TRY(check_row_ids(job, type, search.may_have_reverted, err));
        if (options->pushes_sync)
            PF_TRY(check_sync(job, type, err));
    }
    return SLUICE_OK;
}

/* ---- constraints ---- */

static sluice_status fail_by_conflict(const co_conflict *conflict, sluice_error *err)
{
    static const sluice_status codes[] = {[CO_CONFLICT_INSERT] = SLUICE_KEY_CONFLICT,
                                          [CO_CONFLICT_EDGE] = SLUICE_CONSTRAINT_ENDPOINT,
                                          [CO_CONFLICT_UNIQUE] = SLUICE_CONSTRAINT_UNIQUE,
                                          [CO_CONFLICT_CARDINALITY] = SLUICE_CONSTRAINT_CARDINALITY};
    PF_ALWAYS(conflict->kind <= CO_CONFLICT_CARDINALITY && codes[conflict->kind] != SLUICE_OK);
    return pf_fail_private(err, codes[conflict->kind], "a pushed row violates a constraint",
                           "the pushed row %s %.300s: %s", conflict->type, conflict->key ? conflict->key : "",
                           conflict->text);
}

static sluice_status check_changed_table(mrg_job *job, mrg_table *table, const co_changed_rows *rows, sluice_error *err)
{
    if (st_row_set_count(rows->added) + st_row_set_count(rows->deleted) + st_row_set_count(rows->suspects) == 0)
        return SLUICE_OK;
    PF_TRY(mrg_copy_specs(job, table->type, &table->specs, &table->count, err));
    PF_TRY(st_table_reader_get(job->merged, table->type->table, &table->merged, err));
    if (rows->deleted)
        PF_TRY(st_table_reader_get(job->write->base, table->type->table, &table->target, err));
    PF_TRY(mrg_check_places(job, table, rows, err));
    return job->result->conflict_count > 0 ? fail_by_conflict(&job->result->conflicts[0], err) : SLUICE_OK;
}

sluice_status co_check_changed_rows(co_write *write, st_snapshot *after, const co_changed_rows *changed, st_watch watch,
                                    sluice_error *err)
{
    const st_schema *schema = st_snapshot_view(after)->schema;
    co_merge_result result = {0};
    mrg_job job = {.graph = write->graph,
                   .options = &(co_merge_options){.watch = watch},
                   .result = &result,
                   .source.snapshot = after,
                   .write = write,
                   .table_count = schema->type_count,
                   .cast = after,
                   .merged = after};
    sluice_status status = SLUICE_OK;
    PF_TRY(PF_NEW(job.tables, (size_t)job.table_count + 1, err));
    for (uint32_t i = 0; i < job.table_count; i++)
        job.tables[i].type = &schema->types[i];
    for (uint32_t i = 0; i < job.table_count && status == SLUICE_OK; i++)
        status = check_changed_table(&job, &job.tables[i], &changed[i], err);
    mrg_free_tables(job.tables, job.table_count);
    co_merge_result_free(&result);
    return status;
}

/* ---- the role ---- */

/* A statement gives a column without values the type of its first one, under another id. */
static bool is_replaced_column(const st_step *step)
{
    if (step->kind != ST_STEP_DROP_PROPERTY || !step->after)
        return false;
    const st_property *dropped = &step->before->properties[step->property_before];
    return st_property_is_inferred(dropped) && st_type_find_property(step->after, dropped->name) >= 0;
}

bool co_statements_may_make(const st_schema *older, const st_schema *newer, const st_evolution *changes)
{
    bool may = older->open && mrg_keeps_row_labels(older, newer);
    for (uint32_t i = 0; may && i < changes->count; i++)
        may = is_replaced_column(&changes->steps[i]) || mrg_is_growth(older, newer, &changes->steps[i]);
    return may;
}
