/*
 * Borrowed columns let an update of most rows store only the columns that it changes.
 *
 * A *thin* fragment has the rows, positions and batches of an older fragment, its *source*. It stores some columns, and
 * *borrows* the others from older files, its *lenders*. Once open, it shows all of them as if they were its own.
 *
 * Invariants:
 *   1. A lender is the file that holds the bytes. It may be thin itself, but its own lenders are never consulted.
 *   2. Lenders are listed oldest first. The first is the *base*, which is not thin.
 *   3. A property is in at most one list. One that is in no list is as the base has it, or absent from both.
 *   4. _row_id and _commit are never borrowed.
 *   5. The footer and the edit have the same st_borrows. Readers of rows follow the footer; gc follows the edit.
 */
#ifndef STORE_FRAGMENT_BORROWS_H
#define STORE_FRAGMENT_BORROWS_H

#include "store/fragment/fragment.h"

#define ST_LENDERS_MAX 8u

typedef struct st_lender_file { /* below tables/<id>/fragments/ */
    char name[64];
    uint64_t bytes;
    pf_sha256 footer;
} st_lender_file;

typedef struct st_lender {
    st_lender_file file;
    uint64_t used;        /* bytes of the borrowed columns, as they are stored */
    uint64_t *properties; /* their ids, ascending; none for the base */
    uint32_t property_count;
} st_lender;

typedef struct st_borrows { /* owns its lists; zeroed: the fragment is not thin */
    st_lender *lenders;
    uint64_t *own; /* ascending: the properties that it stores, and dropped ones that it hides */
    uint32_t count, own_count;
} st_borrows;

void st_borrows_free(st_borrows *borrows); /* its lists; safe on a zeroed one */
sluice_status st_borrows_copy(const st_borrows *from, st_borrows *ret_to, sluice_error *err); /* zeroed on failure */
bool st_borrows_equal(const st_borrows *a, const st_borrows *b);
/* The index of the lender that decides the property's values, or `count` for the fragment itself. */
uint32_t st_borrows_find(const st_borrows *borrows, uint64_t property);
uint64_t st_borrows_used(const st_borrows *borrows); /* the sum of `used` */

/* Opens and verifies a lender of `thin` as a file of its own. */
st_fragment_info st_lender_info(const st_fragment_info *thin, const st_lender *lender);
/* What the footer says; valid until the fragment is closed. Opening a thin fragment opens no lender, and
 * st_fragment_verify checks only its own file. */
const st_borrows *st_fragment_borrows(const st_fragment *fragment);
/* Opens all lenders, and checks that they have its batches and columns. CORRUPT names the file at fault. */
sluice_status st_fragment_check_lenders(st_fragment *fragment, sluice_error *err);

#endif
