/*
 * The twins (merge_twins.h) that earlier merges have recorded, and that two snapshots store under different keys.
 */
#ifndef ADAPTERS_MERGE_MERGE_PAIRS_H
#define ADAPTERS_MERGE_MERGE_PAIRS_H

#include "store/diff/diff.h"

/* Fills an empty array for st_diff_options. It stays empty only if there are no such twins in the types of `to`. The
 * caller frees it, also on failure. */
sluice_status co_pair_twins(st_snapshot *from, st_snapshot *to, st_watch watch, st_diff_pairs *pairs,
                            sluice_error *err);

/* The members of st_diff_options with which the columns of an open graph do not affect which rows are reported. */
#define CO_DIFF_ELEMENTS .removals = true, .same = co_same_element
st_same_row_fn co_same_element;

#endif
