/*
 * Splits: the scan of one source, divided among several readers.
 *
 * A split is a range of the source's stored fragments at one commit. Their list is the same in every process and release, so
 * the splits of one call hold each row once and share no fragment. A split is a JSON text that pins nothing: its reader
 * pins the commit again.
 */
#ifndef STORE_LABELS_SPLIT_H
#define STORE_LABELS_SPLIT_H

#include "store/labels/source.h"

#define ST_SPLIT_BYTES (UINT64_C(64) << 20) /* of plain rows in a split, unless the caller gives a count */

typedef struct st_split {
    pf_id graph, commit;
    uint64_t incarnation, generation;
    uint32_t index;
    uint64_t table;       /* or the hash of a name that is not a type's */
    uint32_t first, end;  /* of the fragments */
    uint64_t rows, bytes; /* live rows, also of other labels, and the plain size of the fragments that have any */
} st_split;

/* st_source_open_given for the source whose splits are made or read. Its fragments are the stored ones. */
sluice_status st_split_source_open(st_snapshot *snapshot, const char *name, st_source **ret_source, sluice_error *err);
/* Appends at least one split and at most `count`, of about equal bytes, one a line. 0: one for each ST_SPLIT_BYTES. */
sluice_status st_splits_write(st_source *source, uint32_t count, pf_buffer *lines, sluice_error *err);
/* USAGE: the text is not a split of the graph with this id. */
sluice_status st_split_read(const pf_id *graph, const char *text, st_split *ret_split, sluice_error *err);
bool st_split_is_at(const st_split *split, const st_snapshot *snapshot);
/* Pins the split's commit. READ_SET_CHANGED: gc has expired it. */
sluice_status st_split_open(st_graph *graph, const st_split *split, st_snapshot **ret_snapshot, sluice_error *err);
/* The same for a reader whose rights cover only `branch`, which must have the commit in its history. */
sluice_status st_split_open_on(st_graph *graph, const char *branch, const st_split *split, st_snapshot **ret_snapshot,
                               sluice_error *err);
/* USAGE unless the split, whose commit the snapshot is at, is one of this source. */
sluice_status st_split_check(const st_split *split, st_source *source, sluice_error *err);

/* st_scan_stream of a checked split; NULL: of all rows. It takes the source over, also on failure. */
sluice_status st_source_stream(st_source *source, const st_split *split, const st_stream_options *options,
                               struct ArrowArrayStream *ret_stream, sluice_error *err);

#endif
