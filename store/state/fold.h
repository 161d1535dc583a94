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

/* Is it a small table without list pages, under a large schema? `entry` may be NULL. */
bool st_entry_is_small(const st_view *view, const st_table_entry *entry);
/* st_fold_stage without merging, but the fold is a pack if the table allows it and the delta has room for one more. */
sluice_status st_fold_stage_small(st_graph *graph, const st_view *view, const st_delta *delta, uint64_t table,
                                  const char *stem, st_fold *ret_fold, sluice_error *err);
/* Applies the published edits at these places to a list (materialise.c). */
sluice_status st_list_apply_places(st_list *list, const st_edit_place *places, uint32_t count, sluice_error *err);

typedef struct st_fold_size {
    uint64_t rows, bytes; /* live rows, and about the bytes of a fragment and its runs for them */
} st_fold_size;
#define ST_SMALL_MERGE ((st_fold_size){65536, UINT64_C(8) << 20}) /* of a group, in a small write */

typedef struct st_merge_limits { /* zeroed: only attached fragments move */
    bool packs;                  /* a small table without files becomes a pack (fold.c) */
    bool merges;                 /* files may leave the list */
    uint32_t fan_in;             /* of the tiered rule, which frees no space; 0: it is off */
    uint64_t incarnation;        /* of the branch whose history keeps the replaced files */
    bool whole_list;             /* all pages are read */
    st_fold_size group, total;
    const st_edit *borrower; /* NULL, or the write's edit: the sources of its thin fragments are not merged */
} st_merge_limits;

/* The bytes that the merges of one table may write. */
uint64_t st_merge_room(st_graph *graph);

#define ST_GROUPS_MAX    16u
#define ST_GROUP_DROPPED UINT32_MAX
typedef struct st_fold_groups {
    uint32_t count;           /* they are numbered from 1, and the first has all attached fragments */
    uint32_t attached, files; /* fragments that leave the list */
    bool is_rationed;         /* the copies that history retains are near their bound */
} st_fold_groups;
/* Sets `group` in the items that leave the list (fold_choose.c). */
sluice_status st_fold_choose(st_list *list, const st_schema *schema, const st_merge_limits *limits,
                             st_fold_groups *ret_groups, sluice_error *err);
/* Does the fragment have the column of a property that its type has dropped? */
bool st_fragment_has_dropped_column(const st_fragment *fragment, const st_type_def *type);
/* The same for the table's rows in the log. True also if they cannot be read. */
bool st_entry_has_dropped_values(st_graph *graph, const st_view *view, const st_table_entry *entry);
uint64_t st_item_live_rows(const st_item *item);

/* Chooses groups, replaces each by one fragment, and fills made, bytes and merged of the fold (fold_rows.c). */
sluice_status st_fold_move_rows(st_list *list, const st_schema *schema, const st_merge_limits *limits, const char *stem,
                                st_fold *fold, sluice_error *err);
/* The pages and edits that it folded still lead the entry. When it merged, no edit behind them may take fragments out,
 * since these may be the merged ones: whoever applies it sees to that. */
bool st_fold_applies(const st_fold *fold, const st_table_entry *entry);
sluice_status st_fold_apply(const st_fold *fold, st_table_entry *entry, sluice_error *err);
/* Has the handle read a large record of many tables for an edit of this entry (commit_edit.c)? */
bool st_entry_needs_wide_record(st_graph *graph, const st_table_entry *entry);

#endif
