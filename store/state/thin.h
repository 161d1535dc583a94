/*
 * Writes a thin fragment (store/fragment/borrows.h) in the place of a listed fragment of a node type.
 *
 * Order of calls: st_thin_plan, st_thin_create, st_thin_write for each batch of the source, st_thin_finish. st_thin_free
 * may follow any of them; an unfinished file is then an orphan.
 *
 * The caller's edit must delete the row ids that are alive in the result. The source must belong to its pinned base, which
 * keeps the lenders until the edit names them.
 */
#ifndef STORE_STATE_THIN_H
#define STORE_STATE_THIN_H

#include "platform/test_switch.h"
#include "store/state/state.h"

/* SLUICE_TEST_BORROW=1 makes writers borrow wherever they may, whether or not it pays. */
static inline bool st_thin_is_forced(void)
{
    return pf_test_switch("SLUICE_TEST_BORROW", 0) != 0;
}

/* Does it add a fragment with rows that are deleted from the start? Like a lender, that keeps values from a purge. */
static inline bool st_edit_adds_dead_rows(const st_edit *edit)
{
    for (uint32_t i = 0; edit->out_count == 0 && i < edit->add_count; i++)
        if (edit->adds[i].dead.name[0])
            return true;
    return false;
}

typedef struct st_thin_setup { /* its members outlive the writer */
    pf_volume *volume;
    const st_schema *schema;
    const st_type_def *type;
    const st_edit_add *source; /* a file of a materialised list; it may be thin */
    const bool *changed;       /* for each property of the type: does the caller supply its column? */
} st_thin_setup;

typedef struct st_thin_writer st_thin_writer;

/* Reads the source's metadata and chooses the lenders. Beyond ST_LENDERS_MAX, the writer itself copies the columns of one.
 * Columns of dropped properties are left out, as in any update. Writes nothing. */
sluice_status st_thin_plan(const st_thin_setup *setup, st_thin_writer **ret_writer, sluice_error *err);
/* The stored size of the source's properties that stay, and of those that change. */
void st_thin_measure(const st_thin_writer *writer, uint64_t *ret_kept, uint64_t *ret_replaced);
/* Starts the file, with the source's compression. `with_commits`: some rows will keep an older commit. */
sluice_status st_thin_create(st_thin_writer *writer, const char *name, bool with_commits, sluice_error *err);
/* Writes the next batch. `columns` has an entry for each property, of which only the changed ones are read. They have the
 * property's type and all rows of the source's batch, deleted ones too. `commits` has an id for each row, nil for the
 * commit that lists the fragment; NULL: all are nil. */
sluice_status st_thin_write(st_thin_writer *writer, const st_column *columns, const pf_id *commits, sluice_error *err);
/* Syncs the file, but not its directory. The add has the source's row ids, `given` or in a column, and those of the source's
 * runs that cover no changed property. The caller adds the other runs and `dead`, and calls st_add_free. */
sluice_status st_thin_finish(st_thin_writer *writer, st_edit_add *ret_add, sluice_error *err);
void st_thin_free(st_thin_writer *writer); /* NULL allowed */

#endif
