/*
 * Differences between two snapshots of one graph, table by table: any two, of one branch or of two.
 *
 * Rows are the same row when they have the same key (nodes with key, keyed edges), else when they have the same row id.
 * What is compared is values: a row that was rewritten and says the same has not changed. A property that only `to` has
 * counts as its initial value in `from`, so adding one changes no row, and restoring one updates the rows that get a
 * value back. A property that only `from` has is ignored, unless another has replaced it (store/schema/renames.h): then
 * the two are compared, in all rows. With `removals`, one that values brought into an open graph counts as null in `to`.
 *
 * If the two have different keys (st_type_same_key), rows are the same when they have the same row id, which a change of
 * the key keeps. A value whose property has another type in `to` is compared after its conversion.
 *
 * Cost: fragments that both sides list, with the same deletions, are not opened unless the properties differ. Where fragments were rewritten, the log
 * tells which of their rows to compare (touched.h). Of these only keys are read, and the values of rows that both have.
 * Memory: a key set (store/fragment/key_set.h) of such rows of `from`, which spills; a few bits for each row of either
 * side; and decompressed columns up to an eighth of the process's share (platform/process/memory.h) on each side.
 */
#ifndef STORE_DIFF_DIFF_H
#define STORE_DIFF_DIFF_H

#include "platform/array.h"
#include "store/read/snapshot.h"
#include "store/read/watch.h"

typedef enum st_difference { ST_INSERTED, ST_UPDATED, ST_DELETED } st_difference;

typedef struct st_row_place { /* in the table reader of its snapshot */
    uint32_t fragment;
    uint64_t position;
} st_row_place;

typedef struct st_row_change {
    st_difference kind;
    st_row_place from, to;      /* unset where the row is not there */
    const uint32_t *properties; /* updated: indexes into the properties of the type in `to`; see st_changed_property */
    uint32_t property_count;
    /* What the row is known by, at key_row of each: nodes their key, edges both ends and their own key; and its row id
     * (0 where that is not what it is known by). */
    const st_column *const *key;
    uint32_t key_count;
    uint64_t key_row, row_id;
    const st_type_def *older, *newer; /* NULL where the table is absent */
} st_row_change;

/* With `removals`, the properties of the older type are numbered after those of the newer. */
static inline const st_property *st_changed_property(const st_row_change *change, uint32_t i)
{
    const uint32_t at = change->properties[i], kept = change->newer->property_count;
    return at < kept ? &change->newer->properties[at] : &change->older->properties[at - kept];
}

struct st_row_key; /* store/read/key_pass.h */
/* Sets the members of `change` that name a row, as a diff would. They point into `key` and into the reader's fragment. */
sluice_status st_change_read_key(st_table_reader *reader, st_row_place place, struct st_row_key *key,
                                 st_row_change *change, sluice_error *err);

/* `change` is valid during the call. */
typedef sluice_status st_row_change_fn(void *context, const st_row_change *change, sluice_error *err);

/* What leads from one to the other: first inserted and updated rows in the order of `to`, then deleted ones in the
 * order of `from`. A table that one of them lacks has no rows there, and neither has a snapshot that is NULL. */
sluice_status st_diff_table(st_snapshot *from, st_snapshot *to, uint64_t table, st_row_change_fn *each, void *context,
                            sluice_error *err);

typedef struct st_diff_pair { /* rows that are the same although their keys differ */
    uint64_t table;           /* first, to sort by */
    uint64_t from, to;        /* places; if one is ST_NOWHERE, the other row is not reported */
} st_diff_pair;
typedef PF_ARRAY(st_diff_pair) st_diff_pairs;

typedef sluice_status st_same_row_fn(st_table_reader *from, st_table_reader *to, const st_row_change *change,
                                     bool *ret_same, sluice_error *err);

typedef struct st_diff_options {
    st_diff_pairs pairs;                   /* sorted by table, and reported first; not together with from_rows */
    const st_row_set *from_rows, *to_rows; /* places (key_pass.h) of the only rows to compare; both or neither */
    st_watch watch;
    bool conversions;   /* a converted value counts as updated */
    bool without_twins; /* `_twins`, which only merges use, is not compared */
    bool by_id;         /* a replaced property is one that was dropped and one that was added */
    bool removals;
    bool without_keys;    /* a change's `key` is not read, and its `key_count` is 0 */
    st_same_row_fn *same; /* optional: finds the updates that only store the same values in other columns */
} st_diff_options;
sluice_status st_diff_table_with(st_snapshot *from, st_snapshot *to, uint64_t table, const st_diff_options *options,
                                 st_row_change_fn *each, void *context, sluice_error *err);

/* The next type of a diff of whole graphs, or NULL; *at is 0 at first. Dropped types come last, except that one whose
 * name is in use again comes first: its deletions must not be taken for those of the other type's rows. */
const st_type_def *st_diff_next_type(const st_snapshot *from, const st_snapshot *to, uint32_t *at);

typedef struct st_diff_rows {
    st_row_set *from, *to; /* places */
} st_diff_rows;
/* The rows that a diff would compare. All others are in both snapshots, with the same values and row id. Reads no
 * values. The caller frees the sets, also on failure. */
sluice_status st_diff_candidates(st_snapshot *from, st_snapshot *to, uint64_t table, st_diff_rows *ret_rows,
                                 sluice_error *err);
void st_diff_rows_free(st_diff_rows *rows); /* safe on a zeroed one */

#endif
