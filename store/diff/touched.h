/*
 * The rows that the commits between two snapshots wrote or deleted, from the log alone. Optimize and incremental
 * compaction move rows without touching them, so this stays small where the fragment lists have nothing in common.
 */
#ifndef STORE_DIFF_TOUCHED_H
#define STORE_DIFF_TOUCHED_H

#include "store/read/snapshot.h"

/* Do the snapshots have the same list for the table? It reads nothing. */
bool st_table_is_untouched(const st_snapshot *one, const st_snapshot *two, uint64_t table);
/* The ids of those rows of a table, on both paths from the snapshots' last common first parent. The caller frees them.
 * NULL if the log cannot tell: history has expired, a list was replaced, or it takes over `generations_max`. */
st_row_set *st_touched_rows(st_snapshot *one, st_snapshot *two, uint64_t table, uint64_t generations_max);
/* The same for one commit of a record, into the caller's sets. An updated row is in both. False if the log cannot tell. */
bool st_commit_touched_rows(st_graph *graph, const st_record *record, const st_commit *commit, uint64_t table,
                            st_row_set *written, st_row_set *deleted);
/* Adds the ids of the rows that one edit deletes or updates. */
sluice_status st_deleted_rows(st_graph *graph, const st_edit *edit, st_row_set *ids, sluice_error *err);

#endif
