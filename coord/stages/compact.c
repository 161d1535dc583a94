/*
 * Incremental compaction, at the end of stage B: a table with many small edits is folded along with the write.
 *
 * A fold is no part of the delta, and stage G drops one that no longer fits or whose files are gone. So a write without
 * an attempt stages its folds under a bare id, which nothing protects from gc.
 *
 * A fold takes some six syncs, and a whole group would wait for them. So the leader of a crowd only writes the files, and
 * lets them *ripen*: each of its next rounds makes one sync, and the round after the last one carries the fold.
 *
 * Crash rule: a fold reaches a delta only when all its files and their names are synced. Until then they are litter.
 */
#include "coord/stages/run.h"
#include "platform/check.h"
#include "platform/sabotage.h"
#include <stdio.h>
#include <stdlib.h>

#define CROWD 3u /* guests */

/* Has somebody folded the table since the base was pinned? Then another fold upon that base would be dropped. */
static bool was_folded(const co_run *run, uint64_t table)
{
    st_view *head = NULL;
    if (st_view_load(run->write.graph, run->log, true, &head, NULL) != SLUICE_OK)
        return false;
    const st_table_entry *now = st_view_table(head, table);
    const st_table_entry *then = st_view_table(st_snapshot_view(run->write.base), table);
    bool same = now && then && now->page_count == then->page_count;
    for (uint32_t i = 0; same && i < now->page_count; i++)
        same = pf_sha256_equal(&now->pages[i].digest, &then->pages[i].digest);
    st_view_free(head);
    return !same;
}

/* Tries the table's compaction lock, without which fragments are not merged. */
static bool take_table(void *context, uint64_t table)
{
    co_run *run = context;
    co_compaction *own = &run->compaction;
    for (uint32_t i = 0; i < own->table_count; i++)
        if (own->tables[i] == table)
            return true;
    if (own->table_count == CO_COMPACTIONS_MAX || (run->target.may_merge && !run->target.may_merge(run)) ||
        lk_take(run->locks, LK_FOLDER + table, PF_LOCK_EXCLUSIVE, PF_AT_ONCE, NULL) != SLUICE_OK)
        return false;
    if (run->write.executor->gates && was_folded(run, table)) {
        lk_release(run->locks, LK_FOLDER + table);
        return false;
    }
    own->tables[own->table_count++] = table;
    return true;
}

static sluice_status add_folds(co_run *run, st_delta *delta, sluice_error *err)
{
    const st_view *base = st_snapshot_view(run->write.base);
    co_compaction *own = &run->compaction;
    char stem[56], id[PF_ID_TEXT];
    PF_ERROR(cause);
    own->only_this_plan = false;
    if (!st_delta_wants_folds(run->write.graph, base, delta, take_table, run))
        return SLUICE_OK;
    if (run->target.lease) /* which only an attempt can have */
        PF_TRY(co_write_need_attempt(&run->write, err));
    bool unprotected = !run->write.attempt;
    if (unprotected && pf_id_is_nil(&own->attempt.id))
        own->attempt = (co_attempt){.id = pf_id_new(), .incarnation = run->incarnation, .since = run->first_base};
    co_attempt *attempt = unprotected ? &own->attempt : run->write.attempt;
    pf_id_text(&attempt->id, id);
    (void)snprintf(stem, sizeof stem, "%s-%uf", id, run->write.plan_number);
    sluice_status status = st_delta_add_folds(run->write.graph, base, delta, stem, take_table, run, &cause);
    own->staged = delta->fold_count;
    own->only_this_plan = unprotected && !attempt->litter && status == SLUICE_OK;
    attempt->litter = true;
    if (status == SLUICE_OK || (status == SLUICE_NOT_FOUND && unprotected)) /* gc was faster */
        return SLUICE_OK;
    if (err)
        *err = cause;
    return status;
}

/* ---- ripening ---- */

void co_ripening_drop(co_ripening *ripening)
{
    for (uint32_t i = 0; i < ripening->count; i++)
        st_fold_free(&ripening->folds[i]);
    free(ripening->folds);
    pf_postponed_end(&ripening->syncs, true);
    *ripening = (co_ripening){0};
}

/* Only folds under a bare id can pass from one run to the next. */
static bool has_no_attempt(const co_run *run)
{
    return !run->write.attempt && !run->target.lease && pf_id_is_nil(&run->compaction.attempt.id);
}

static sluice_status add_unripe_folds(co_run *run, st_delta *all, sluice_error *err)
{
    co_ripening *ripening = &run->group->ripening;
    pf_postpone_syncs(run->volume, &ripening->syncs);
    sluice_status status = add_folds(run, all, err);
    pf_postpone_syncs(run->volume, NULL);
    ripening->folds = all->folds;
    ripening->count = all->fold_count;
    ripening->schema = st_snapshot_view(run->write.base)->schema_identity;
    ripening->attempt = run->compaction.attempt;
    all->folds = NULL;
    all->fold_count = run->compaction.staged = 0;
    if (run->compaction.only_this_plan)
        run->compaction.attempt = (co_attempt){0};
    else /* none was due, or one failed: then this run removes the files */
        co_ripening_drop(ripening);
    run->compaction.only_this_plan = false;
    return status;
}

static bool can_be_carried(co_run *run, const co_ripening *ripening)
{
    if (!has_no_attempt(run) ||
        !pf_sha256_equal(&ripening->schema, &st_snapshot_view(run->write.base)->schema_identity))
        return false;
    for (uint32_t i = 0; i < ripening->count; i++)
        if (ripening->folds[i].merged && !take_table(run, ripening->folds[i].table))
            return false;
    return true;
}

/* Makes one sync, or adds the folds to the run's delta. */
static sluice_status ripen(co_run *run, co_ripening *ripening, sluice_error *err)
{
    st_delta *own = &run->write.delta;
    if (ripening->syncs.synced < ripening->syncs.count && !PF_SABOTAGE(fold_not_ripened))
        return pf_postponed_sync(&ripening->syncs, err);
    PF_ASSERT(own->fold_count == 0 && !own->folds);
    if (!can_be_carried(run, ripening)) {
        co_ripening_drop(ripening);
        return SLUICE_OK;
    }
    own->folds = ripening->folds;
    own->fold_count = run->compaction.staged = ripening->count;
    run->compaction.attempt = ripening->attempt;
    run->compaction.only_this_plan = true;
    pf_postponed_end(&ripening->syncs, false);
    *ripening = (co_ripening){0};
    return SLUICE_OK;
}

/* ---- the stage ---- */

sluice_status co_run_compact(co_run *run, sluice_error *err)
{
    st_delta *own = &run->write.delta;
    if (!run->group)
        return add_folds(run, own, err);
    if (run->group->ripening.count > 0) {
        sluice_status status = ripen(run, &run->group->ripening, err);
        if (status != SLUICE_OK) /* a failed sync is never repeated */
            co_ripening_drop(&run->group->ripening);
        return status;
    }
    st_delta all = {.edit_count = own->edit_count, .in_rows = own->in_rows}; /* with shallow copies of the edits */
    for (uint32_t i = 0; i < run->group->guest_count; i++)
        all.edit_count += run->group->guests[i]->write.delta.edit_count;
    PF_TRY(PF_ARENA_NEW(&run->write.arena, all.edits, all.edit_count, err));
    for (uint32_t i = 0, at = 0; i <= run->group->guest_count; i++) {
        const st_delta *delta = i == 0 ? own : &run->group->guests[i - 1]->write.delta;
        for (uint32_t k = 0; k < delta->edit_count; k++)
            all.edits[at++] = delta->edits[k];
    }
    const bool ripens = run->group->guest_count >= CROWD && has_no_attempt(run);
    sluice_status status = ripens ? add_unripe_folds(run, &all, err) : add_folds(run, &all, err);
    own->folds = all.folds;
    own->fold_count = all.fold_count;
    return status;
}
