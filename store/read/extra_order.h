/*
 * Comparisons on spilled values (store/schema/extra.h), which no index file covers: binary searches in a memo (memos.h) of each fragment.
 *
 * A term is a byte for the value's kind, then a number rounded to float64 or the start of a string, padded with zeros. A
 * greater value never has a lesser term, but may have the same, so all bounds are inclusive. Values of other kinds have a
 * term of zeros, and are always candidates.
 */
#ifndef STORE_READ_EXTRA_ORDER_H
#define STORE_READ_EXTRA_ORDER_H

#include "store/format/tree.h"
#include "store/read/memos.h"

/* Appends, in order, a superset of the live rows that pass the filter only because of a spilled value. `members` has
 * the name there for each column that the filter tests, or no bytes. */
sluice_status st_select_extra_where(st_table_reader *reader, const st_filter *filter, const st_datum *members,
                                    st_effort *effort, st_row_places *places, sluice_error *err);

typedef struct st_spilled_kinds {
    bool has_numbers, has_strings;
    bool has_others; /* or numbers beyond int64 */
} st_spilled_kinds;

/* The kinds of the values that live rows have spilled under this name. */
sluice_status st_find_spilled_kinds(st_table_reader *reader, const char *name, st_spilled_kinds *ret_kinds,
                                    sluice_error *err);

/* ---- between extra_order.c and memos.c ---- */

typedef struct st_member_entry {
    uint8_t term[20];
    uint32_t position;
} st_member_entry;

st_member_entry st_member_entry_of(const st_node *member, uint32_t position); /* NULL: its cell cannot be read */
int st_compare_member_entries(const void *a, const void *b);                  /* by term */
/* The entries of fragment `i`, by term and with deleted rows. They are valid until the next call. */
sluice_status st_ordered_members(st_table_reader *reader, uint32_t i, st_datum name, st_effort *effort,
                                 const st_member_entry **ret_entries, size_t *ret_count, sluice_error *err);

#endif
