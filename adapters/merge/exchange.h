/*
 * What a clone and its origin need of merges, beyond the merge itself (docs/internals/replicas.md "Push").
 *
 * A push stands for commits that the origin never sees, so it counts as a merged branch that gc has removed. The clone computes
 * the marks that such a merge would have. The origin checks the rows, for which no side of a merge vouches.
 */
#ifndef ADAPTERS_MERGE_EXCHANGE_H
#define ADAPTERS_MERGE_EXCHANGE_H

#include "adapters/merge/merge.h"
#include "store/schema/evolve.h"
#include "store/state/ancestry.h"

/* ---- exchange_history.c ---- */

typedef struct co_lead { /* of one commit over another */
    uint64_t commits;    /* that may have changed something; maintenance and merges of retained branches have not */
    bool may_restore;    /* one is a revert, or is unknown */
    bool may_replace;    /* one is a sync or an overwrite, or is unknown */
    char messages[ST_MESSAGE_MAX]; /* the newest that fit, oldest first */
} co_lead;
sluice_status co_measure_lead(st_snapshot *own, st_snapshot *other, co_lead *ret_lead, sluice_error *err);

#define CO_MERGE_MARK_BYTES 40u
/* The mark of a merge of `source` into `base`, which is in its history (sums/merge_counters.h); empty if it would have none. Of the
 * options, only the rules and the watch count. `replaced` gets the text of that merge's list (store/state/replacements.h). */
sluice_status co_find_merge_marks(st_snapshot *source, st_snapshot *base, const co_merge_options *options,
                                  char ret_mark[CO_MERGE_MARK_BYTES], pf_buffer *replaced, sluice_error *err);
/* Has the text the form of such a mark? */
bool co_is_merge_mark(const char *text, size_t length);

/* ---- exchange_check.c ---- */

typedef struct co_changed_rows { /* what a write does to one table; zeroed: nothing */
    const st_row_set *added;     /* places in the state after it */
    const st_row_set *deleted;   /* places in its base; NULL if the table is new or replaced */
    const st_row_set *suspects;  /* all edges whose endpoints must be checked; NULL: the added ones */
} co_changed_rows;
/* Fails with the code of a key, unique tuple, endpoint or limit that the rows violate. `changed` has an item for each type of `after`. */
sluice_status co_check_changed_rows(co_write *write, st_snapshot *after, const co_changed_rows *changed, st_watch watch,
                                    sluice_error *err);
/* Could statements have made these changes, so that they need no role beyond `write`? */
bool co_statements_may_make(const st_schema *older, const st_schema *newer, const st_evolution *changes);

/* Each names the remedy, and returns KEY_CONFLICT. */
sluice_status co_fail_row_id_collision(const st_type_def *type, sluice_error *err);
sluice_status co_fail_copied_clone(sluice_error *err);

/* For the plan of a push or a pull whose sides have both changed: fails as those two do. It does nothing for other merges. */
struct mrg_job;
sluice_status mrg_check_exchange(struct mrg_job *job, const st_history *target, sluice_error *err);

#endif
