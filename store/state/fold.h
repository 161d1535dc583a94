/*
 * Inside of folds: how a generation that is being built takes one.
 */
#ifndef STORE_STATE_FOLD_H
#define STORE_STATE_FOLD_H

#include "store/state/list.h"

#define ST_PLACE_PACK 65535u /* as the `index` of a place: `at` is the attachment that holds a pack */
#define ST_PACK_BYTES 32768u /* of the fragments that go into one */

static inline bool st_fold_is_packed(const st_fold *fold)
{
    return fold->made.add_count > 0 && fold->made.adds[0].fragment.attached;
}

/* st_fold_stage without merging, but the fold is a pack if the table allows it and the delta has room for one more. */
sluice_status st_fold_stage_small(st_graph *graph, const st_view *view, const st_delta *delta, uint64_t table,
                                  const char *stem, st_fold *ret_fold, sluice_error *err);
/* Applies the published edits at these places to a list (materialise.c). */
sluice_status st_list_apply_places(st_list *list, const st_edit_place *places, uint32_t count, sluice_error *err);
/* Moves rows of attached fragments, and with `merge` those of small ones at the end, into a fragment of their own that
 * takes their place at the end of the list (fold_rows.c). The mover borrows its arguments until it is freed, and fills
 * made, bytes and merged of the fold. *ret_mover is NULL if nothing has to move. */
typedef struct st_row_mover st_row_mover;
typedef enum st_merging {
    ST_MERGE_NONE,
    ST_MERGE_PACK,          /* none either; but a small table without files becomes a pack (fold.c) */
    ST_MERGE_WITH_ATTACHED, /* the fragments that the attached rows outweigh */
    ST_MERGE_BATCHES        /* also fragments of about equal size */
} st_merging;
sluice_status st_row_mover_new(st_list *list, const st_schema *schema, st_merging merge, const char *stem,
                               st_fold *fold, st_row_mover **ret_mover, sluice_error *err);
/* Works for about `effort` (store/state/folding.h). After an error the mover can only be freed. */
sluice_status st_row_mover_advance(st_row_mover *mover, uint64_t effort, bool *ret_done, sluice_error *err);
void st_row_mover_free(st_row_mover *mover); /* NULL allowed */
/* The pages and edits that it folded still lead the entry. When it merged, no edit behind them may take fragments out,
 * since these may be the merged ones: whoever applies it sees to that. */
bool st_fold_applies(const st_fold *fold, const st_table_entry *entry);
sluice_status st_fold_apply(const st_fold *fold, st_table_entry *entry, sluice_error *err);
/* Has the handle read a large record of many tables for an edit of this entry (commit_edit.c)? */
bool st_entry_needs_wide_record(st_graph *graph, const st_table_entry *entry);

#endif
