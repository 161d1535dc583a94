/*
 * Committing a thin fragment (worker/load/borrow.h). Besides the rows that it changes, it *carries* the other live rows
 * of its source: the edit deletes them there, and they live on with the same ids, values and commits. So the source
 * leaves the list, and repeated updates add neither fragments nor dead rows, even if each one misses a few rows.
 *
 * Invariants:
 *   1. The write's base lists the source. Its pin therefore keeps the lenders from gc.
 *   2. The plan reads every carried row, so it cannot undo a concurrent update or delete.
 *   3. The plan conflicts with a purge, since lenders hold replaced values (redo.h).
 */
#ifndef ADAPTERS_COMMON_CARRY_H
#define ADAPTERS_COMMON_CARRY_H

#include "coord/write.h"

typedef struct ad_carry { /* all is borrowed */
    const st_type_def *type;
    uint32_t source; /* in the list of the write's base */
    const st_edit_add *thin;
    const st_row_set *removed; /* places in that base of rows that the same edit deletes; may be NULL */
    uint64_t changed;          /* how many of the source's live rows it changes */
} ad_carry;

/* Appends the fragment to edit->adds, which must have room, and adds the ids of the source's live rows to `deleted`.
 * The caller counts and declares the changed rows. If the add has a deletion file, the caller syncs its directory. */
sluice_status ad_carry_add(co_write *write, const ad_carry *carry, st_edit *edit, st_row_set *deleted,
                           sluice_error *err);
/* Writes the deletion file of a thin fragment, at most once in a plan. Its name begins like the fragment's, so that salvage
 * finds it without the log. */
sluice_status ad_carry_write_dead(const co_write *write, uint64_t table, const st_row_set *dead, st_edit_add *add,
                                  sluice_error *err);

#endif
