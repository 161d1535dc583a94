/*
 * Incremental compaction, at the end of stage B: a table with many edits is folded along with the write, whatever
 * its adapter. A fold that lacks memory, disk space or quota is omitted, and the write goes on. A write that has
 * no fold of its own may fold any table whose edits have expired (store/state/expired_edits.h), or the ledger of
 * operation ids (store/state/ledger.h).
 *
 * A fold is no part of the delta, and stage G drops one that no longer fits or whose files are gone. So a write without
 * an attempt stages its folds under a bare id, which nothing protects from gc.
 *
 * A fold takes milliseconds of encoding and some six syncs, and a whole group would wait for them. So the leader of a crowd
 * leaves it to a member, as a *chore* (coord/queue/combine.h). A table that is overdue is folded at once.
 *
 * Crash rule: a fold reaches a delta or an offer only when all its files and their names are synced. Until a generation takes it,
 * they are litter.
 */
#include "coord/base/events.h"
#include "coord/stages/preserve.h"
#include "platform/array.h"
#include "platform/check.h"
#include "platform/sabotage.h"
#include "platform/volume/allowance.h"
#include "store/graph/random_ids.h"
#include "store/schema/grow.h"
#include "store/state/expired_edits.h"
#include "store/state/fold.h"
#include "store/state/folding.h"
#include "store/state/ledger.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define STEM_BYTES 56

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
    if (run->write.executor->gates && table != ST_LEDGER_TABLE && was_folded(run, table)) {
        lk_release(run->locks, LK_FOLDER + table);
        return false;
    }
    own->tables[own->table_count++] = table;
    return true;
}

/* The plan's number is in base 36, which leaves room for the longest suffixes (platform/volume/duplicates.h). */
static void name_stem(const co_run *run, const co_attempt *attempt, char stem[STEM_BYTES])
{
    static const char digits[] = "0123456789abcdefghijklmnopqrstuvwxyz";
    char id[PF_ID_TEXT], plan[8] = "";
    pf_id_text(&attempt->id, id);
    for (uint32_t at = sizeof plan - 1, number = run->write.plan_number; at-- > 0; number /= 36)
        plan[at] = digits[number % 36];
    (void)snprintf(stem, STEM_BYTES, "%s-%sf", id, plan);
}

static co_attempt bare_attempt(const co_run *run)
{
    return (co_attempt){.id = pf_id_new(), .incarnation = run->incarnation, .since = run->first_base};
}

static sluice_status fold_table(co_run *run, st_delta *delta, uint64_t table, bool merge, const char *stem,
                                sluice_error *err)
{
    PF_ASSERT(delta->fold_count == 0);
    PF_TRY(PF_RESIZE(delta->folds, 1, err));
    const st_view *base = st_snapshot_view(run->write.base);
    if (table == ST_LEDGER_TABLE)
        PF_TRY(st_ledger_stage(run->write.graph, run->log, base, merge, stem, delta->folds, err));
    else
        PF_TRY(st_fold_stage(run->write.graph, base, table, merge, stem, delta->folds, err));
    delta->fold_count = 1;
    return SLUICE_OK;
}

/* Folds the table `other`, which the delta need not write. If that is 0, it folds the delta's tables that are due. */
static sluice_status add_folds(co_run *run, st_delta *delta, uint64_t other, sluice_error *err)
{
    const st_view *base = st_snapshot_view(run->write.base);
    co_compaction *own = &run->compaction;
    char stem[STEM_BYTES];
    PF_ERROR(cause);
    if (run->target.lease) /* which only an attempt can have */
        PF_TRY(co_write_need_attempt(&run->write, err));
    bool unprotected = !run->write.attempt;
    if (unprotected && pf_id_is_nil(&own->attempt.id))
        own->attempt = bare_attempt(run);
    co_attempt *attempt = unprotected ? &own->attempt : run->write.attempt;
    name_stem(run, attempt, stem);
    sluice_status status = other ? fold_table(run, delta, other, true, stem, &cause)
                                 : st_delta_add_folds(run->write.graph, base, delta, stem, take_table, run, &cause);
    const bool complete = status == SLUICE_OK;
    if (complete && pf_allowance_spare() == 0)
        co_event_compaction_skipped(run->write.graph, &run->request, SLUICE_QUOTA);
    if (co_is_shortage(status) || status == SLUICE_CORRUPT) {
        /* The write needs none of the merged files. Folding the edits alone bounds them, and postpones the next merge. */
        co_event_compaction_skipped(run->write.graph, &run->request, status);
        pf_error_clear(&cause);
        stem[strlen(stem) - 1] = 'g';
        status = other ? fold_table(run, delta, other, false, stem, &cause)
                       : st_delta_add_folds(run->write.graph, base, delta, stem, NULL, NULL, &cause);
    }
    own->staged = delta->fold_count;
    own->only_this_plan = unprotected && !attempt->litter && complete;
    own->unpublished = !unprotected;
    attempt->litter |= unprotected || !complete;
    if (status == SLUICE_OK || co_is_shortage(status) ||
        (status == SLUICE_NOT_FOUND && (unprotected || other == ST_LEDGER_TABLE))) /* gc was faster */
        return SLUICE_OK;
    if (other && status == SLUICE_CORRUPT) /* it is logged above, and the write does not need that table */
        return SLUICE_OK;
    if (err)
        *err = cause;
    return status;
}

/* The crash rule of store/fragment/table_files.h. */
static sluice_status secure_directories(const co_run *run, uint64_t table, sluice_error *err)
{
    const st_table_entry *entry = st_view_table(st_snapshot_view(run->write.base), table);
    return table < ST_RANDOM_ID_FIRST || (entry && entry->page_count > 0)
               ? SLUICE_OK
               : st_table_make_folders(run->volume, table, err);
}

/* ---- chores ---- */

/* The result is the schema's identity, followed by the fold. */
static sluice_status stage_chore(co_run *run, const co_chore *chore, pf_buffer *result, sluice_error *err)
{
    const st_view *base = st_snapshot_view(run->write.base);
    co_attempt *attempt = &run->compaction.attempt;
    char stem[STEM_BYTES];
    st_fold fold = {0};
    sluice_status status;
    *attempt = bare_attempt(run);
    attempt->since = PF_SABOTAGE(taken_chore_removed) ? INT64_MAX : base->generation;
    attempt->litter = true;
    name_stem(run, attempt, stem);
    PF_TRY(st_fold_stage(run->write.graph, base, chore->table, chore->merges, stem, &fold, err));
    PF_GOTO(status, done, secure_directories(run, chore->table, err));
    PF_GOTO(status, done, pf_buffer_append(result, &base->schema_identity, sizeof base->schema_identity, err));
    status = st_fold_encode(&fold, result, err);
done:
    st_fold_free(&fold);
    return status;
}

sluice_status co_run_do_chore(co_run *run, const co_chore *chore, uint64_t generation, pf_buffer *result,
                              sluice_error *err)
{
    const st_reach place = {run->incarnation, generation, ST_INDEX_LAST};
    PF_ASSERT(!run->write.base);
    if (run->write.attempt || run->target.lease || !pf_id_is_nil(&run->compaction.attempt.id))
        return SLUICE_OK; /* only files under a new bare id can be told from those of the write */
    PF_TRY(st_snapshot_open_commit(run->write.graph, &place, &run->write.base, err));
    const sluice_status status = stage_chore(run, chore, result, err);
    st_snapshot_close(run->write.base);
    run->write.base = NULL;
    return status;
}

static bool applies_to_base(const co_run *run, const st_fold *fold)
{
    const st_table_entry *entry = st_view_table(st_snapshot_view(run->write.base), fold->table);
    return entry && st_fold_applies(fold, entry);
}

/* The member held no compaction lock. If optimize has finished since, stage G finds its edit and drops a fold that merged. */
void co_run_adopt_fold(co_run *leader, co_run *guest, const void *result, size_t length)
{
    const pf_sha256 *schema = &st_snapshot_view(leader->write.base)->schema_identity;
    st_delta *delta = &guest->write.delta;
    PF_ASSERT(delta->fold_count == 0);
    if (length < sizeof *schema || memcmp(result, schema, sizeof *schema) != 0 ||
        PF_RESIZE(delta->folds, 1, NULL) != SLUICE_OK)
        return;
    st_fold *fold = delta->folds;
    if (st_fold_decode((const char *)result + sizeof *schema, length - sizeof *schema, fold, NULL) == SLUICE_OK &&
        applies_to_base(leader, fold) && (!fold->merged || take_table(leader, fold->table)))
        delta->fold_count = 1;
    else
        st_fold_free(fold);
}

/* ---- the stage ---- */

/* Adds a fold of the ledger if that is due and no other writer is staging one. */
static sluice_status fold_ledger(co_run *run, st_delta *all, sluice_error *err)
{
    const st_view *base = st_snapshot_view(run->write.base);
    bool is_due = false;
    if (run->request.creates || all->edit_count == 0 || all->fold_count > 0)
        return SLUICE_OK;
    PF_TRY(st_ledger_is_due(run->write.graph, run->log, base, &is_due, err));
    if (!is_due || !take_table(run, ST_LEDGER_TABLE))
        return SLUICE_OK;
    return add_folds(run, all, ST_LEDGER_TABLE, err);
}

/* `all` has the edits of the run and its guests, and receives the folds that are not left to a member. */
static sluice_status compact(co_run *run, st_delta *all, sluice_error *err)
{
    uint64_t table = 0;
    bool merge = false;
    const st_table_entry *expired = NULL;
    const bool is_stream = run->group && run->group->is_stream;
    st_fold_need need = st_delta_fold_need(run->write.graph, st_snapshot_view(run->write.base), all, is_stream,
                                           take_table, run, &table, &merge);
    if (need == ST_FOLD_NOT_DUE && !run->request.creates)
        PF_TRY(
            st_find_expired_edits(run->write.graph, run->log, st_snapshot_view(run->write.base), all, &expired, err));
    if (expired && take_table(run, expired->id)) {
        need = ST_FOLD_CAN_WAIT;
        table = expired->id;
        merge = true;
    }
    if (need == ST_FOLD_NOT_DUE)
        return fold_ledger(run, all, err);
    if (need == ST_FOLD_CAN_WAIT && run->group && run->group->assign(run, &(co_chore){table, merge}))
        return SLUICE_OK;
    return add_folds(run, all, expired ? expired->id : 0, err);
}

static sluice_status add_compaction(co_run *run, sluice_error *err)
{
    st_delta *own = &run->write.delta;
    run->compaction.only_this_plan = false;
    run->compaction.planned = own->fold_count;
    if (!run->group)
        return compact(run, own, err);
    for (uint32_t i = 0; i < run->group->guest_count; i++)
        if (run->group->guests[i]->write.delta.fold_count > 0)
            return SLUICE_OK;
    /* With shallow copies of the edits. */
    st_delta all = {.edit_count = own->edit_count, .in_rows = own->in_rows};
    for (uint32_t i = 0; i < run->group->guest_count; i++)
        all.edit_count += run->group->guests[i]->write.delta.edit_count;
    PF_TRY(PF_ARENA_NEW(&run->write.arena, all.edits, all.edit_count, err));
    for (uint32_t i = 0, at = 0; i <= run->group->guest_count; i++) {
        const st_delta *delta = i == 0 ? own : &run->group->guests[i - 1]->write.delta;
        for (uint32_t k = 0; k < delta->edit_count; k++)
            all.edits[at++] = delta->edits[k];
    }
    sluice_status status = compact(run, &all, err);
    own->folds = all.folds;
    own->fold_count = all.fold_count;
    return status;
}

static sluice_status note_file(void *found, const char *path, sluice_error *err)
{
    (void)path, (void)err;
    *(bool *)found = true;
    return SLUICE_OK;
}

sluice_status co_run_compact(co_run *run, sluice_error *err)
{
    const st_delta *delta = &run->write.delta;
    PF_TRY(add_compaction(run, err));
    for (uint32_t i = 0; i < delta->edit_count && !delta->in_rows; i++) {
        bool has_files = delta->edits[i].staged;
        PF_TRY(st_edit_objects(&delta->edits[i].edit, note_file, &has_files, err));
        if (has_files)
            PF_TRY(secure_directories(run, delta->edits[i].edit.table, err));
    }
    for (uint32_t i = 0; i < delta->fold_count; i++)
        if (delta->folds[i].page_count > 0)
            PF_TRY(secure_directories(run, delta->folds[i].table, err));
    return SLUICE_OK;
}
