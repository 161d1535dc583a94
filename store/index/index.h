/*
 * Index files: sorted, text and vector indexes of one fragment each (docs/internals/format.md, "Index files").
 *
 * A file is a function of one fragment and one definition, and covers deleted rows too. The log does not name it, so
 * building makes no commit, and all branches and past states that have the fragment share it. A missing or damaged file
 * costs time and never changes an answer.
 *
 * A file consists of parts: consecutive ranges of rows, each of which the kind's builder made in bounded memory. The
 * kind defines the bytes of a part. Everything here belongs to the thread that uses the graph.
 */
#ifndef STORE_INDEX_INDEX_H
#define STORE_INDEX_INDEX_H

#include "store/fragment/borrows.h"
#include "store/graph/graph.h"
#include "store/schema/indexes.h"

#define ST_INDEX_PART_MEMORY    ((size_t)16 << 20) /* of a builder, at which its part ends */
#define ST_INDEX_PART_ROWS_MAX  (UINT32_C(1) << 24)
#define ST_INDEX_PART_ALIGNMENT 64u

/* ---- kinds ---- */

typedef struct st_index_methods {
    uint32_t layout;   /* version of the bytes of a part */
    bool reproducible; /* every processor builds the same bytes, so verify compares a file with its fragment */
    /* Does the definition have the next version, whose parts have more at their end? May be NULL. */
    bool (*has_next_layout)(const st_index_def *def);
    /* Hashes whatever else the bytes depend on. Called for every query, so it must be quick. May be NULL. */
    uint64_t (*fingerprint)(const st_index_def *def);
    /* Makes an empty builder. `type` and `def` outlive it. */
    sluice_status (*begin)(const st_type_def *type, const st_index_def *def, void **ret_builder, sluice_error *err);
    /* Adds rows [*row, end) of one column per property and advances *row. It stops early, after at least one row of
     * the part, when the builder takes `memory` bytes; the part then ends. A part's rows are numbered from 0. A column
     * may have a narrower type than its property. */
    sluice_status (*add)(void *builder, const st_column *columns, uint64_t *row, uint64_t end, size_t memory,
                         sluice_error *err);
    /* Writes the part into an empty buffer, and empties the builder for the next one. */
    sluice_status (*finish)(void *builder, pf_buffer *part, sluice_error *err);
    void (*end)(void *builder); /* frees it */
} st_index_methods;

extern const st_index_methods st_sorted_methods, st_text_methods, st_vector_methods;

/* ---- reading ---- */

typedef struct st_index { /* a definition with the identity of its files; borrows its members */
    st_graph *graph;
    const st_type_def *type;
    const st_index_def *def;
    pf_xxh128 digest;      /* of kind, layout, fingerprint, option, and the properties' ids, types and initial values */
    st_lender_file lender; /* st_index_for; without a name: the file is the fragment's own */
} st_index;
st_index st_index_of(st_graph *graph, const st_type_def *type, const st_index_def *def);
/* The index as it applies to one fragment; every function that takes a fragment needs this form. A thin fragment that
 * borrows all indexed properties shares the file of the newest lender among theirs. */
st_index st_index_for(const st_index *index, const st_borrows *borrows);
/* The index with the files of the layout before `has_next_layout`; false if it has only one. Releases up to 0.6.0 stored
 * those. Each serves until its fragment has the current file, and none is built again. */
bool st_index_earlier(const st_index *index, st_index *ret_earlier);

typedef struct st_index_file st_index_file;
typedef struct st_index_part {
    uint64_t first; /* position in the fragment of its row 0 */
    uint32_t rows;
    uint64_t length; /* in bytes */
    uint64_t offset; /* in the file */
    uint64_t block;  /* the number of its first checksum */
    st_index_file *file;
} st_index_part;

/* Opens the file of a fragment, or finds it in the handle's cache. *ret_file is NULL if it is missing or damaged, or if
 * the fragment is too small to get one. A declared index that the handle has often missed is built, as below. */
sluice_status st_index_open(const st_index *index, const st_fragment_info *fragment, st_index_file **ret_file,
                            sluice_error *err);
/* The same, but builds what is missing or damaged, also for rows in the log. The handle keeps the result within a
 * bound. */
sluice_status st_index_open_or_build(const st_index *index, const st_fragment_info *fragment, st_index_file **ret_file,
                                     sluice_error *err);
/* The same, but also accepts a file of the earlier layout. */
sluice_status st_index_open_any_layout(const st_index *index, const st_fragment_info *fragment,
                                       st_index_file **ret_file, sluice_error *err);
void st_index_close(st_index_file *file); /* before the graph is closed; NULL allowed */
/* In order; together they cover all rows of the fragment. Valid, like their bytes, until the file is closed. */
const st_index_part *st_index_parts(const st_index_file *file, uint32_t *ret_count);

/* Bytes [offset, offset + length) of a part, whose byte 0 is aligned. Checks the bounds, and each block on first use. */
sluice_status st_index_read(const st_index_part *part, uint64_t offset, uint64_t length, const uint8_t **ret_bytes,
                            sluice_error *err);
/* Announces a read, so that on an object store it shares the next round of requests. False if it needs no request. */
bool st_index_want(const st_index_part *part, uint64_t offset, uint64_t length);
/* Returns CORRUPT, for bytes that make no sense: valid checksums do not prove a valid structure. */
sluice_status st_index_fail(const st_index_part *part, sluice_error *err);
/* Has a read or st_index_fail given CORRUPT? Then discard what was read from it, close it and open it again: it now counts
 * as missing. False for a file that was built in memory, whose failure is final, and for NULL. */
bool st_index_is_damaged(const st_index_file *file);

#endif
