/*
 * An export shows a spilled value twice: in `_extra`, which has its exact kind, and in its property's column, where other
 * programs look for it. That cell is an *echo* of the member. A load reads an echo as null, so the value keeps its kind.
 * A cell that has been edited replaces the member. If it still has the member's kind, it is the echo of the new one.
 *
 * The *mark* is one more member, which is never loaded. It says how the row's cells were stored:
 *
 *   "_stored": {"price": "_extra", "day": "date"}
 *
 * So `price` was written as an echo, and if its cell is empty now, the value has been removed. Without a mark, a member
 * beside an empty cell is the value. `day` is a date, although its column in Arrow has another type for the sake of other rows.
 * An echo in an Arrow column of strings is marked ST_MARK_AS_TEXT. These two marks still hold after a program has turned the rows
 * into JSON or dicts, where "30" would otherwise be an edit of 30. So a type's scan in Arrow marks the rows with such text too.
 */
#ifndef WORKER_INGEST_ECHO_H
#define WORKER_INGEST_ECHO_H

#include "store/schema/extra.h"
#include "worker/ingest/rows_build.h"

/* The mark among the members, or NULL. */
const st_node *wk_find_mark(const st_extra *extra);
/* Compares a member with its property's cell. In a row with a mark, it also adds the member to `kept`, the row's new `_extra`,
 * unless it is that mark or its echo has been edited to another kind. In an upsert, removing the whole column is no edit. */
sluice_status wk_sift_member(const wk_spelling *spelling, const st_node *member, const st_node *mark, wk_cell cell,
                             bool is_upsert, pf_buffer *kept, bool *ret_is_echo, sluice_error *err);
/* Adds the record's values as its format does, but with echoes as null, and with the members that are kept. */
sluice_status wk_add_without_echoes(wk_rows *rows, wk_record *record, wk_fault *fault, sluice_error *err);

#endif
