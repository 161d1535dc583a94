/*
 * Stages the fold that adds lasting operation ids to the ledger (store/state/ledger.h).
 *
 * Runs are merged by size. A run's level is the logarithm of its entries to the base FAN, and the FAN-th run of a level
 * absorbs the others. So an id is written once for each level, and a lookup probes fewer than FAN runs of each.
 */
#include "platform/array.h"
#include "platform/check.h"
#include "platform/clock.h"
#include "platform/failpoint.h"
#include "platform/join.h"
#include "store/state/fold.h"
#include "store/state/ledger.h"
#include "store/state/receipt_window.h"
#include <stdlib.h>
#include <string.h>

#define FAN           8u
#define SLICE_ENTRIES 32768u /* that a merge has in memory */

/* ---- when ---- */

typedef struct known_opening { /* the last one that a handle has read for this */
    uint64_t incarnation, segment;
    st_unrecorded unrecorded;
} known_opening;

sluice_status st_ledger_is_due(st_graph *graph, st_log *log, const st_view *base, bool *ret_due, sluice_error *err)
{
    known_opening *known = st_graph_keep(graph, ST_KEPT_UNRECORDED, sizeof *known, free);
    st_opening opening = {0};

    *ret_due = false;
    if (!known)
        return pf_fail_memory(err);
    if (st_log_end(log).segment == 1) /* it has no closed segment */
        return SLUICE_OK;
    if (known->incarnation != st_log_incarnation(log) || known->segment != st_log_end(log).segment) {
        PF_TRY(st_opening_read(log, &opening, NULL, err));
        *known = (known_opening){st_log_incarnation(log), st_log_end(log).segment, opening.unrecorded};
        st_opening_free(&opening);
    }
    if (known->unrecorded.first == 0 || known->unrecorded.due_us > pf_wall_us())
        return SLUICE_OK;
    PF_TRY(st_unrecorded_subtract(&known->unrecorded, log, base, err));
    *ret_due = known->unrecorded.first != 0;
    return SLUICE_OK;
}

/* ---- merging ---- */

typedef PF_ARRAY(st_run_entry) entry_list;

/* A source of entries (store/fragment/run.h) that divides the range of hashes into slices, and sorts one at a time. */
typedef struct run_merge {
    entry_list added; /* sorted */
    PF_ARRAY(st_run *) absorbed;
    uint64_t slice_count, next_slice;
    size_t next_added;
    entry_list slice;
} run_merge;

static void merge_free(run_merge *merge)
{
    for (size_t i = 0; i < merge->absorbed.count; i++)
        st_run_close(merge->absorbed.items[i]);
    PF_ARRAY_FREE(&merge->absorbed);
    PF_ARRAY_FREE(&merge->added);
    PF_ARRAY_FREE(&merge->slice);
}

static sluice_status add_receipt(void *context, const st_receipt *receipt, sluice_error *err)
{
    entry_list *added = context;
    const st_run_entry entries[] = {{st_ledger_hash(&receipt->operation, NULL), receipt->generation},
                                    {st_ledger_hash(&receipt->operation, &receipt->request), receipt->generation}};
    return PF_ARRAY_EXTEND(added, entries, sizeof entries / sizeof *entries, err);
}

/* Sorts the entries, and removes the repeats that come from overlapping receipt tables. */
static sluice_status sort_distinct(entry_list *list, sluice_error *err)
{
    size_t count = 0;

    PF_TRY(st_run_sort(list->items, list->count, err));
    for (size_t i = 0; i < list->count; i++)
        if (count == 0 || memcmp(&list->items[count - 1], &list->items[i], sizeof *list->items) != 0)
            list->items[count++] = list->items[i];
    list->count = count;
    return SLUICE_OK;
}

static sluice_status gather_range(st_run *run, uint64_t low, uint64_t high, entry_list *into, sluice_error *err)
{
    const st_run_entry *entries = NULL;
    uint64_t count = 0;
    st_run_cursor cursor;

    PF_TRY(st_run_seek(run, low, high, &cursor, err));
    for (;;) {
        PF_TRY(st_run_next_many(&cursor, &entries, &count, err));
        if (count == 0)
            return SLUICE_OK;
        PF_TRY(PF_ARRAY_EXTEND(into, entries, count, err));
    }
}

static sluice_status rewind_merge(void *context, sluice_error *err)
{
    run_merge *merge = context;
    (void)err;
    merge->next_slice = merge->next_added = 0;
    return SLUICE_OK;
}

static sluice_status read_slice(void *context, const st_run_entry **ret_entries, uint64_t *ret_count, sluice_error *err)
{
    run_merge *merge = context;
    const uint64_t width = UINT64_MAX / merge->slice_count;

    merge->slice.count = 0;
    while (merge->slice.count == 0 && merge->next_slice < merge->slice_count) {
        const uint64_t low = merge->next_slice++ * width;
        uint64_t high = low + width - 1;
        if (merge->next_slice == merge->slice_count)
            high = UINT64_MAX;
        for (size_t i = 0; i < merge->absorbed.count; i++)
            PF_TRY(gather_range(merge->absorbed.items[i], low, high, &merge->slice, err));
        while (merge->next_added < merge->added.count && merge->added.items[merge->next_added].hash <= high)
            PF_TRY(PF_ARRAY_PUSH(&merge->slice, err, merge->added.items[merge->next_added++]));
    }
    *ret_entries = merge->slice.items;
    *ret_count = merge->slice.count;
    return st_run_sort(merge->slice.items, merge->slice.count, err);
}

static unsigned compute_level(uint64_t entries)
{
    unsigned level = 0;
    for (; entries >= FAN; entries /= FAN)
        level++;
    return level;
}

/* Returns how many of the oldest runs stay when a run with so many entries is added. It absorbs the others, which have
 * at most `room` bytes. */
static uint32_t count_kept_runs(const st_ledger *ledger, uint64_t entries, uint64_t room)
{
    for (uint32_t kept = ledger->run_count;;) {
        uint32_t first = kept;
        while (first > 0 && compute_level(ledger->runs[first - 1].entries) <= compute_level(entries))
            first--;
        if (kept - first + 1 < FAN)
            return kept;
        for (uint32_t i = first; i < kept; i++) {
            if (ledger->runs[i].bytes > room)
                return kept;
            room -= ledger->runs[i].bytes;
            entries += ledger->runs[i].entries;
        }
        kept = first;
    }
}

/* Writes one run with the added entries and those of the ledger's runs after the first `kept`, which it replaces. */
static sluice_status write_run(pf_volume *volume, run_merge *merge, st_ledger *ledger, uint32_t kept, const char *stem,
                               sluice_error *err)
{
    char name[sizeof ledger->runs->name];
    uint64_t entries = merge->added.count;

    PF_TRY(PF_ARRAY_RESERVE(&merge->absorbed, ledger->run_count - kept + 1, err));
    for (uint32_t i = kept; i < ledger->run_count; i++) {
        PF_TRY(st_run_open(volume, ST_LEDGER_TABLE, &ledger->runs[i], &merge->absorbed.items[i - kept], err));
        merge->absorbed.count++;
        entries += ledger->runs[i].entries;
    }
    merge->slice_count = entries / SLICE_ENTRIES + 1;
    PF_ALWAYS(PF_JOIN(name, sizeof name, stem, ".run"));
    if (ledger->run_count == 0) /* the crash rule of store/fragment/table_files.h */
        PF_TRY(st_table_make_folders(volume, ST_LEDGER_TABLE, err));
    PF_TRY(PF_RESIZE(ledger->runs, (size_t)kept + 1, err));
    ledger->run_count = kept + 1;
    PF_TRY(st_run_write_sorted(volume, ST_LEDGER_TABLE, name, &(st_run_source){merge, rewind_merge, read_slice},
                               entries, &ledger->runs[kept], err));
    PF_TRY(pf_sync_dir(volume, ST_LEDGER_FOLDER, err));
    return PF_FAILPOINT(LEDGER_AFTER_RUN, err);
}

/* ---- the fold ---- */

/* Lists the new run in fold->made, so that its file is checked before the append. */
static sluice_status list_new_run(st_fold *fold, const st_run_info *run, sluice_error *err)
{
    PF_TRY(PF_NEW(fold->made.adds, 1, err));
    fold->made.table = ST_LEDGER_TABLE;
    fold->made.add_count = 1;
    st_edit_add *add = &fold->made.adds[0];
    add->fragment.attached = true; /* which has no file */
    PF_TRY(PF_NEW(add->runs, 1, err));
    add->runs[0].info = *run;
    add->run_count = 1;
    return SLUICE_OK;
}

static sluice_status add_ids(st_graph *graph, run_merge *merge, st_ledger *ledger, bool absorbs, const char *stem,
                             st_fold *fold, sluice_error *err)
{
    uint32_t kept = ledger->run_count;

    PF_TRY(sort_distinct(&merge->added, err));
    if (absorbs)
        kept = count_kept_runs(ledger, merge->added.count, st_merge_room(graph));
    PF_TRY(write_run(st_graph_volume(graph), merge, ledger, kept, stem, err));
    return list_new_run(fold, &ledger->runs[kept], err);
}

sluice_status st_ledger_stage(st_graph *graph, st_log *log, const st_view *base, bool merge, const char *stem,
                              st_fold *ret_fold, sluice_error *err)
{
    st_fold fold = {.table = ST_LEDGER_TABLE};
    st_opening opening = {0};
    st_ledger ledger = {0};
    run_merge job = {0};
    pf_buffer text = {0};
    sluice_status status;

    PF_GOTO(status, done, st_ledger_read_at(st_view_table(base, ST_LEDGER_TABLE), base->generation, &ledger, err));
    PF_GOTO(status, done, st_opening_read(log, &opening, NULL, err));
    PF_GOTO(status, done, st_unrecorded_subtract(&opening.unrecorded, log, base, err));
    PF_GOTO(status, done, st_unrecorded_walk(log, &opening.unrecorded, NULL, add_receipt, &job.added, err));
    fold.ledger_base = ledger.through;
    PF_ASSERT(ledger.through <= opening.number);
    ledger.through = opening.number;
    if (job.added.count > 0)
        PF_GOTO(status, done, add_ids(graph, &job, &ledger, merge, stem, &fold, err));
    PF_GOTO(status, done, st_ledger_encode(&ledger, &text, err));
    PF_GOTO(status, done, pf_buffer_append(&text, "", 1, err));
    fold.ledger = (char *)text.data;
    *ret_fold = fold;
    fold = (st_fold){0};
    text = (pf_buffer){0};
done:
    pf_buffer_free(&text);
    merge_free(&job);
    st_ledger_free(&ledger);
    st_opening_free(&opening);
    st_fold_free(&fold);
    return status;
}
