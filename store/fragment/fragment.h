/*
 * Fragments: immutable files (.arrow) that hold the rows of one table. A *plain* one is an Arrow IPC file, which other programs can
 * open. A *packed* one has a similar container, but its columns have smaller forms of their own (fragment_format.h).
 *
 * The footer has a checksum of every message and buffer. The *footer digest* is the SHA-256 of the footer, and is in the table's
 * edit. So it covers every byte.
 *
 * Reading: mapped; a buffer is checked against its XXH3-128 when it is first touched, once per process and open handle
 * (cells.h checks less for a few rows); damage is CORRUPT and names the file by its relative path (made of ids only).
 */
#ifndef STORE_FRAGMENT_FRAGMENT_H
#define STORE_FRAGMENT_FRAGMENT_H

#include "platform/buffer.h"
#include "platform/digest.h"
#include "platform/volume/volume.h"
#include "store/arrow/column.h"

/* What an edit records about a fragment. */
typedef struct st_fragment_info {
    char name[64]; /* file name below tables/<id>/fragments/: "<attempt id>-<n>.arrow" */
    uint64_t rows;
    uint64_t bytes; /* of the file */
    uint64_t
        plain_bytes;   /* about its size as a plain file, if it is packed; else 0. It only guides how work is divided */
    pf_sha256 footer;  /* digest of the footer */
    bool explicit_ids; /* has columns _row_id and _commit (else ids are bound: first id + position) */
    bool attached;     /* no file: it is an attachment of the record that publishes it */
    bool as_lender;    /* never stored: only the columns in this file are shown, and `explicit_ids` is unknown */
    uint8_t *content;  /* attached: its bytes, the st_edit_add's that this stands in; NULL while not at hand */
} st_fragment_info;
void st_fragment_drop_content(st_fragment_info *info);

/* How a fragment is written (compression.h). Each setting but the first is recorded in the footer, and compresses _row_id
 * and _commit. */
typedef enum st_compression {
    ST_COMPRESSION_UNSET, /* packed, unless it is small */
    ST_COMPRESSION_ON,    /* each column is packed or compressed with zstd, whichever is smaller */
    ST_COMPRESSION_OFF,   /* plain by the user's choice */
    ST_COMPRESSION_EAGER, /* packed, unless it is tiny. It is how optimize writes a table without a setting */
} st_compression;

typedef struct st_fragment_writer st_fragment_writer;

/* Starts tables/<table>/fragments/<name> (created exclusively; the folder exists). `specs` are copied. `volume` NULL:
 * one in memory, to be attached; st_fragment_finish then gives its bytes to info.content (malloc'd). */
sluice_status st_fragment_create(pf_volume *volume, uint64_t table, const char *name, const st_column_spec *specs,
                                 uint32_t count, st_compression compression, st_fragment_writer **ret_writer,
                                 sluice_error *err);
/* The same, plain, at a path of the caller's own: for a copy that no edit names. */
sluice_status st_fragment_create_at(pf_volume *volume, const char *path, uint64_t table, const st_column_spec *specs,
                                    uint32_t count, st_fragment_writer **ret_writer, sluice_error *err);
/* Before the first row: every column that has a packed form gets it, and each st_fragment_write makes exactly one batch. */
void st_fragment_pack_as_given(st_fragment_writer *writer);
/* Writes one record batch, or several if it packs; columns in the order of specs, each of so many rows (0: nothing is
 * written). A type without properties has rows without a column. */
sluice_status st_fragment_write(st_fragment_writer *writer, const st_column *columns, uint64_t rows, sluice_error *err);
/* What its type was when it was written (st_schema_encode_type): for whoever finds it alone. Longer ones are left out.
 */
#define ST_FRAGMENT_TYPE_MAX 65536u
sluice_status st_fragment_describe(st_fragment_writer *writer, const void *type, size_t length, sluice_error *err);
/* Writes the footer and syncs the file (not the folder); the writer is freed in any case, also in memory. */
sluice_status st_fragment_finish(st_fragment_writer *writer, st_fragment_info *ret_info, sluice_error *err);
void st_fragment_abandon(st_fragment_writer *writer); /* closes; the file stays as litter. NULL allowed */

/* What a file says of itself, for when no edit does (salvage): enough to open it, and its type as it was described,
 * appended to `type` (nothing when it was not). CORRUPT when it is no fragment of this table. */
sluice_status st_fragment_look(pf_volume *volume, uint64_t table, const char *name, st_fragment_info *ret_info,
                               pf_buffer *type, sluice_error *err);

typedef struct st_fragment st_fragment;

/* Opens by the footer: checks its digest and what it says (CORRUPT on any mismatch, NOT_FOUND never: a missing file is
 * CORRUPT). */
sluice_status st_fragment_open(pf_volume *volume, uint64_t table, const st_fragment_info *info,
                               st_fragment **ret_fragment, sluice_error *err);
/* The same for one that st_fragment_create_at made. */
sluice_status st_fragment_open_at(pf_volume *volume, const char *path, uint64_t table, const st_fragment_info *info,
                                  st_fragment **ret_fragment, sluice_error *err);
void st_fragment_close(st_fragment *fragment); /* NULL allowed */
/* One more close is needed to end it. Any thread may do that last one, whatever became of the volume: for columns that
 * are handed out as they lie in it. */
void st_fragment_hold(st_fragment *fragment);
/* Reading a column replaces a damaged cached copy through the volume that opened the fragment. Set NULL while that volume
 * may not be used. A column whose lender is not open yet is then CORRUPT (st_fragment_open_lenders). */
void st_fragment_set_volume(st_fragment *fragment, pf_volume *volume);
/* About the bytes that it holds in memory of compressed columns that were read. */
uint64_t st_fragment_unpacked(const st_fragment *fragment);
/* Frees those, unless somebody else holds it too: no column that was read is valid any more. */
void st_fragment_drop_unpacked(st_fragment *fragment);
/* The same, but only for the single rows that were decoded (cells.h). Between requests, they are not worth keeping. */
void st_fragment_drop_slices(st_fragment *fragment);
/* As st_fragment_drop_unpacked, for a reader that may come back to the columns. One that it decompresses a fourth time goes to a mapped
 * temporary file, if there can be one, and stays until the fragment is closed. */
void st_fragment_evict_unpacked(st_fragment *fragment);
/* About how much memory it takes while it is open, beside what it unpacked. */
uint64_t st_fragment_memory(const st_fragment *fragment);
uint32_t st_fragment_batches(const st_fragment *fragment);
uint64_t st_fragment_batch_rows(const st_fragment *fragment, uint32_t batch);
uint32_t st_fragment_columns(const st_fragment *fragment);
const st_column_spec *st_fragment_spec(const st_fragment *fragment, uint32_t column);
/* Are its values packed or compressed, and not only its ids? */
sluice_status st_fragment_is_compressed(st_fragment *fragment, bool *ret_compressed, sluice_error *err);
/* Column index by stable property id, or by name for the ones of ours; -1 when the fragment does not have it. */
int st_fragment_find_property(const st_fragment *fragment, uint64_t property);
int st_fragment_find_name(const st_fragment *fragment, const char *name);
/* The column of one batch; message and buffers checked on first touch; valid until st_fragment_close. */
sluice_status st_fragment_column(st_fragment *fragment, uint32_t batch, uint32_t column, st_column *ret_column,
                                 sluice_error *err);
/* Which batch and row within it a position is. Positions come from runs and deletions, so they may be anything: one
 * beyond the last row gives a batch for which st_fragment_column answers CORRUPT. */
void st_fragment_locate(const st_fragment *fragment, uint64_t position, uint32_t *ret_batch, uint64_t *ret_row);
/* Checks every byte of its own file, and none of a lender (borrows.h). */
sluice_status st_fragment_verify(st_fragment *fragment, sluice_error *err);

#endif
