/*
 * The difference between the staged rows of a type and its stored ones (--mode sync), as a partitioned hash join.
 *
 * Each side is numbered through its fragments and split into slices. One task per slice writes the fingerprints of its
 * rows, grouped into buckets (fingerprint.c). One task per range of buckets joins both sides (diff.c). Rows are read once
 * and in order, and a task holds about one slice of fingerprints.
 *
 * A row's identity is its key, or all of its values if the type has no key:
 *
 *   | staged rows with the identity | stored rows | result                                                     |
 *   | 1, keyed                      | 1           | updated if the other values differ                         |
 *   | several, keyed                | any         | all are added and all removed; the key probe refuses them  |
 *   | n, otherwise                  | m           | n - m are added, or the last m - n are removed             |
 *
 * A value that its row keeps, of a property that no record gives, counts as null. The members of `_extra` count in any order.
 *
 * Values are equal as st_value_same has it, and keys as st_key_equal has it. Fingerprints replace them without a
 * second check: 96 bits of XXH3 for an identity, and 64 for the other values of one key. The seed is random for each full pass,
 * so no pair of rows is mistaken twice.
 */
#ifndef WORKER_LOAD_DIFF_H
#define WORKER_LOAD_DIFF_H

#include "store/read/filter.h"
#include "worker/load/events.h"
#include "worker/load/keep.h"

#define WK_DIFF_NO_ROW UINT64_MAX

typedef struct wk_diff_slice {
    uint64_t selected; /* live rows that meet the filter */
    uint64_t outside;  /* staged: the wk_row_code of the first row that does not, or WK_DIFF_NO_ROW */
} wk_diff_slice;

typedef struct wk_diff_side {
    uint64_t *starts; /* the number of each fragment's first row, then that of all rows */
    uint32_t fragments;
    uint32_t first_slice, end_slice;
} wk_diff_side;

typedef struct wk_diff {
    /* Set by the caller, and borrowed: */
    const wk_spool *spool;
    const st_type_def *type;
    const wk_catalogue *catalogue; /* its items are the staged fragments */
    st_table_reader *reader;
    const st_filter *filter;   /* NULL: all rows */
    const st_row_set *covered; /* the places of the stored rows that are compared; NULL: all */
    const wk_keep *keep;
    wk_given given;         /* by any record; this and `kept` are first needed for fingerprints */
    const st_extent *kept;  /* per column: the rows in which it is not compared */
    uint64_t member_quorum; /* a member of `_extra` is compared only if so many records give it; 0: always */
    uint32_t plan;
    uint64_t seed, slice_rows;
    /* Set by wk_diff_open: */
    wk_diff_side staged, stored; /* the slices of the first, then those of the second */
    uint32_t slice_count, buckets;
    wk_diff_slice *slices; /* the caller fills them before any join */
} wk_diff;

/* Call wk_diff_close also if this fails. Without stored rows nothing is joined, and only a filter needs slices. */
sluice_status wk_diff_open(wk_diff *diff, sluice_error *err);
void wk_diff_close(wk_diff *diff); /* safe on a zeroed one */
sluice_status wk_diff_fingerprint(const wk_diff *diff, uint32_t slice, wk_diff_slice *ret_slice, sluice_error *err);
uint64_t wk_diff_selected(const wk_diff *diff, const wk_diff_side *side);
uint32_t wk_diff_joins(const wk_diff *diff);
/* Adds an event for each staged row that is added, or that updates `other`, and the wk_row_code of each removed row. */
sluice_status wk_diff_join(const wk_diff *diff, uint32_t join, wk_events *changes, st_row_set *removed,
                           sluice_error *err);

/* ---- between fingerprint.c and diff.c ---- */

/* A slice's file has buckets + 1 offsets, counted in fingerprints, as uint32_t. The fingerprints follow, in row order
 * within each bucket. Those of a type without a key end before `values`. */
typedef struct wk_fingerprint {
    uint64_t low;
    uint32_t high;
    uint32_t row; /* in the slice */
    uint64_t values;
} wk_fingerprint;

static inline size_t wk_fingerprint_size(const st_type_def *type)
{
    return wk_type_has_key(type) ? sizeof(wk_fingerprint) : offsetof(wk_fingerprint, values);
}
void wk_diff_file(const wk_diff *diff, uint32_t slice, char ret_name[WK_SPOOL_NAME]);
uint64_t wk_diff_place(const wk_diff_side *side, uint64_t row); /* the wk_row_code of a row's number */

/* ---- single rows, for a later plan that keeps the files of this one ---- */

typedef struct wk_diff_row {
    wk_fingerprint print; /* without `row` */
    uint32_t bucket;
    bool selected; /* by the filter */
    uint64_t place;
} wk_diff_row;
typedef sluice_status wk_diff_row_fn(void *context, const wk_diff_row *row, sluice_error *err);
/* Fingerprints the rows at these places of `reader`, or if that is NULL, of `catalogue`. */
sluice_status wk_diff_each_row(const wk_diff *diff, st_table_reader *reader, const wk_catalogue *catalogue,
                               const st_row_set *places, wk_diff_row_fn *each, void *context, sluice_error *err);
/* For distinct identities in order of bucket, sets `place` and `print.values` to those of a staged row, or `place` to
 * WK_DIFF_NO_ROW. Only their buckets are read. */
sluice_status wk_diff_find_staged(const wk_diff *diff, wk_diff_row *rows, size_t count, sluice_error *err);

#endif
