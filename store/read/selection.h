/*
 * Selections: the live rows of one fragment that pass a filter.
 */
#ifndef STORE_READ_SELECTION_H
#define STORE_READ_SELECTION_H

#include "store/read/filter.h"

/* Parses a filter for the layout of a type (st_filter_parse_with). The caller frees it. */
sluice_status st_filter_open(st_snapshot *snapshot, const st_type_def *type, const char *text, const char *parameters,
                             st_filter **ret_filter, sluice_error *err);

/* Sets bit (position % 64) of bits[position / 64] for each live row of fragment i of the reader's list that passes the
 * filter (NULL: each live row), and clears all others. `bits` has (rows + 63) / 64 words. *ret_count: the bits set. */
sluice_status st_select_bitmap(st_table_reader *reader, const st_filter *filter, uint32_t i, uint64_t *bits,
                               uint64_t *ret_count, sluice_error *err);

#endif
