/*
 * Splits: the scan of one type, divided among several readers.
 *
 * A split is a range of the table's fragment list at one commit. The list at a commit is the same in every process, so
 * the splits of one call hold each row once and share no fragment. A split is a JSON text that pins nothing: its reader
 * pins the commit again.
 */
#ifndef STORE_READ_SPLIT_H
#define STORE_READ_SPLIT_H

#include "store/read/snapshot.h"

#define ST_SPLIT_BYTES (UINT64_C(64) << 20) /* of fragments in a split, unless the caller gives a count */

typedef struct st_split {
    pf_id graph, commit;
    uint64_t incarnation, generation;
    uint32_t index;
    uint64_t table;
    uint32_t first, end;  /* of the fragments */
    uint64_t rows, bytes; /* live rows, and the size of the fragments that have any */
} st_split;

/* Appends at least one split and at most `count`, of about equal bytes, one a line. 0: one for each ST_SPLIT_BYTES. */
sluice_status st_splits_write(st_snapshot *snapshot, const st_type_def *type, uint32_t count, pf_buffer *lines,
                              sluice_error *err);
/* USAGE: the text is not a split of the graph with this id. */
sluice_status st_split_read(const pf_id *graph, const char *text, st_split *ret_split, sluice_error *err);
bool st_split_is_at(const st_split *split, const st_snapshot *snapshot);
/* Pins the split's commit. READ_SET_CHANGED: gc has expired it. */
sluice_status st_split_open(st_graph *graph, const st_split *split, st_snapshot **ret_snapshot, sluice_error *err);
/* USAGE unless the split, whose commit the snapshot is at, is one of this type. */
sluice_status st_split_check(const st_split *split, st_snapshot *snapshot, const st_type_def *type, sluice_error *err);

/* Before the first batch: restricts a scan to a checked split. */
void st_scan_only_split(st_scan *scan, const st_split *split);
/* st_scan_stream of a checked split; NULL: of all rows. */
sluice_status st_scan_stream_split(st_snapshot *snapshot, const st_type_def *type, const st_split *split,
                                   const st_stream_options *options, struct ArrowArrayStream *ret_stream,
                                   sluice_error *err);

#endif
