/*
 * An open fragment, for the files that implement it.
 *
 * A thin fragment numbers its own columns first, and then the borrowed ones. It owns its open lenders, which only supply
 * and check bytes: every column that was read, and its decompressed memory, is kept in the thin fragment.
 */
#ifndef STORE_FRAGMENT_FRAGMENT_IMPL_H
#define STORE_FRAGMENT_FRAGMENT_IMPL_H

#include "store/arrow/ipc.h"
#include "store/fragment/bounds.h"
#include "store/fragment/cells.h"
#include "store/fragment/compression.h"
#include "store/fragment/fragment_format.h"
#include "store/fragment/id_ranges.h"
#include "store/fragment/key.h"
#include "store/fragment/key_directory.h"
#include "store/fragment/row_block.h"
#include "store/fragment/sealed.h"
#include "store/fragment/thin_footer.h"
#include "store/pack/pack.h"

#define FG_LARGE_FILE_BYTES (UINT64_C(4) << 20) /* of decoded values, from which on large pages pay */

typedef struct column_state {
    bool ready;
    bool is_sparse;          /* not ready, but cached without its values (cells.h) */
    bool is_owned;           /* it needs memory of `owned` */
    uint8_t evictions;       /* EVICTIONS_MAX: it is read into `spilled` */
    uint8_t cells;           /* rows that were read by their blocks (fragment_blocks.c) */
    bool has_stored_offsets; /* which each of those must check */
} column_state;

typedef struct stored_batch {
    st_arrow_block block; /* in a packed file: its group */
    uint64_t first_row, rows;
    st_arrow_batch layout; /* once it is `decoded` */
    bool decoded;
    bool begins_group;       /* in a packed file */
    uint32_t missed_columns; /* by readers of single rows of a partial copy */
} stored_batch;

typedef struct fg_origin {
    uint32_t lender;
    uint32_t column; /* in the lender, once that is open */
} fg_origin;

typedef struct fg_thin {
    st_thin_footer footer;
    uint64_t table;
    fg_origin *origins;                   /* of each borrowed column */
    st_bounds *bounds;                    /* of each borrowed column of each batch; NULL: the footer has none */
    st_fragment *lenders[ST_LENDERS_MAX]; /* NULL: not open yet */
    uint32_t reserved;                    /* of so many lenders, those that are not open count as mappings */
} fg_thin;

typedef struct fg_pass {   /* over one column of a packed file */
    uint32_t first, end;   /* the last batches that were read in order */
    uint32_t expected_end; /* of those that were announced to the kernel */
} fg_pass;

typedef struct fg_demand { /* how one column has been read */
    uint64_t cost;         /* of its misses, in bytes */
    uint64_t position;     /* of the last row that was read alone */
    uint32_t streak;       /* of such rows that followed each other closely */
    uint32_t next_batch;   /* after the last one that was missed as a whole */
    fg_pass pass;
} fg_demand;

typedef struct fg_coded {
    st_codings codings;
    uint64_t table;
    st_key_directory *directories[2]; /* NULL: not open yet */
    bool is_fetched[2];               /* all of it */
} fg_coded;

typedef struct fg_slices { /* the memory of single rows of packed columns */
    st_ipc_owned owned;
    uint8_t *unused; /* of its last block */
    uint64_t room;
    uint32_t period; /* counts how often they were dropped */
} fg_slices;

struct st_fragment {
    unsigned holds; /* besides the first */
    st_fetch mode;  /* also of its lenders */
    st_ranged map;
    uint8_t *copy; /* of one that is attached: what `map` shows, aligned */
    uint64_t footer_at, rows;
    st_fragment *like; /* not NULL: held, and owns `specs`, `nodes`, `buffers` and `slots` */
    st_column_spec *specs;
    uint32_t *nodes, *buffers; /* the first one of each own column within a batch */
    uint32_t columns, own_columns, buffers_per_batch;
    uint32_t *slots; /* a hash table by property: a column + 1, or 0 (fragment_find.c) */
    size_t slot_mask;
    fg_thin *thin; /* NULL: it borrows nothing */
    stored_batch *batches;
    uint32_t batch_count;
    pf_xxh128 *messages;    /* of the schema, then of each batch */
    pf_xxh128 *checksums;   /* of each buffer of each batch */
    st_column *cache;       /* of each column of each batch, where it is ready */
    st_bounds *bounds;      /* of each own column of each batch; NULL: the footer has none */
    st_id_ranges id_ranges; /* empty: the footer lists none */
    uint32_t id_column;     /* that they describe */
    column_state *states;
    char *block_sums;          /* as in the footer; NULL: it has none */
    bool *checked_blocks;      /* with `block_sums` */
    fg_demand *demands;        /* of each own column, if it is packed or was opened from a partial copy */
    uint8_t **masked;          /* only in tests (fragment_masks.c): values and offsets of each column of each batch */
    struct fg_packed **packed; /* of each own column of each batch, once it is verified; NULL until the first is */
    fg_coded *coded;           /* NULL: it names no key directory */
    fg_slices slices;
    struct st_lease *lease; /* of `owned` and `slices`; NULL: none was asked for since the last drop */
    st_ipc_owned owned, spilled;
    uint32_t owned_first, owned_end; /* the batches that may have columns in `owned` */
    bool is_streamed;                /* its reader frees decompressed columns as it goes */
    st_fragment_form form;           /* as the footer says */
    char path[ST_PATH_MAX];
};

static inline bool is_row_block(const st_fragment *fragment)
{
    return fragment->copy && fragment->map.length > 0 && fragment->copy[0] == ST_ROW_BLOCK_TAG;
}

static inline uint32_t fg_last_buffer(const st_fragment *file, uint32_t column)
{
    return (column + 1 < file->own_columns ? file->buffers[column + 1] : file->buffers_per_batch) - 1;
}

/* Of a decoded batch. */
static inline st_byte_range fg_buffer_range(const st_fragment *file, uint32_t batch, uint32_t buffer)
{
    const stored_batch *in = &file->batches[batch];
    const st_arrow_buffer *at = &in->layout.buffers[buffer];
    return (st_byte_range){in->block.offset + in->block.metadata_length + at->offset, at->length};
}

/* From an own column of the decoded batch `first` to the end of that column in `last`. */
static inline st_byte_range fg_column_range(const st_fragment *file, uint32_t first, uint32_t last, uint32_t column)
{
    const uint64_t start = fg_buffer_range(file, first, file->buffers[column]).offset;
    const st_byte_range end = fg_buffer_range(file, last, fg_last_buffer(file, column));
    return (st_byte_range){start, end.offset + end.length - start};
}

/* The bytes at the end of a file that probably hold its footer. A packed file has more batches for its size. */
static inline uint64_t fg_guess_footer(const st_fragment_info *info)
{
    const uint64_t for_packing = info->plain_bytes / 1024, most = info->bytes / 2;
    return 8192 + info->bytes / 2048 + (for_packing < most ? for_packing : most);
}

/* The part of a file that has blocks. */
static inline st_byte_range fg_batches_range(const st_fragment *file)
{
    return (st_byte_range){0, file->footer_at - ST_IPC_PREFIX};
}

/* Otherwise its first batch shows whether it is compressed. */
static inline bool fg_records_form(const st_fragment *file)
{
    return file->form.compression != ST_COMPRESSION_UNSET || file->form.is_packed;
}

static inline uint32_t fg_lender_count(const st_fragment *fragment)
{
    return fragment->thin ? fragment->thin->footer.borrows.count : 0;
}

/* ---- fragment_read.c ---- */

sluice_status fg_check_message(st_fragment *fragment, uint32_t number, uint64_t at, uint64_t length, sluice_error *err);
sluice_status fg_decode_batch(st_fragment *fragment, uint32_t number, sluice_error *err);
sluice_status fg_check_buffers(st_fragment *file, uint32_t batch, uint32_t first, uint32_t end, sluice_error *err);
bool fg_has_magic(const uint8_t *bytes); /* of a plain or a packed file */
/* Reads and checks a column of a batch, without keeping it. */
sluice_status fg_read_column(st_fragment *fragment, uint32_t number, uint32_t column, st_ipc_owned *owned,
                             st_column *ret_column, sluice_error *err);
/* Replaces a borrowed column by its lender and its number there. Decodes that file's message of the batch. */
sluice_status fg_resolve_column(st_fragment **file, uint32_t batch, uint32_t *column, sluice_error *err);
/* Reads a column into the cache. Its last `skipped` buffers, which must be plain, are neither fetched nor checked: 1 for
 * the values, and 2 for the offsets too. It is then sparse. */
sluice_status fg_cache_column(st_fragment *fragment, uint32_t batch, uint32_t column, uint32_t skipped,
                              sluice_error *err);
/* Does nothing if the lender is open. */
sluice_status fg_lender_open(st_fragment *fragment, uint32_t lender, sluice_error *err);

/* ---- fragment_layout.c ---- */

/* Sets the batches and checksums, after the own columns and the form are known. */
sluice_status fg_take_batches(st_fragment *fragment, const st_arrow_footer *footer, sluice_error *err);
uint32_t fg_group_end(const st_fragment *file,
                      uint32_t batch); /* of a packed file: the first batch of the next group */

/* ---- fragment_packed.c ---- */

sluice_status fg_codings_parse(st_fragment *file, const st_arrow_pairs *metadata, uint64_t table, sluice_error *err);
void fg_packed_free(st_fragment *file);
/* These three take an own column, and the first a decoded batch. */
bool fg_is_packed(const st_fragment *file, uint32_t batch, uint32_t column);
/* Fetches and verifies it. *ret_packed is valid until the file is closed, or NULL if the column is not packed. */
sluice_status fg_open_packed(st_fragment *file, uint32_t batch, uint32_t column, const st_packed **ret_packed,
                             sluice_error *err);
sluice_status fg_decode_packed(st_fragment *file, uint32_t batch, uint32_t column, st_ipc_owned *owned,
                               st_column *ret_column, sluice_error *err);

typedef struct fg_cells {
    uint32_t batch, column;
    const uint32_t *rows;
    uint64_t count;
    st_cell_room *room; /* or NULL */
} fg_cells;
typedef enum fg_outcome { FG_NOT_PACKED, FG_SLICED, FG_READ_WHOLE } fg_outcome;
/* Sets *ret_column only with FG_SLICED. */
sluice_status fg_read_slice(st_fragment *fragment, const fg_cells *wanted, st_column *ret_column,
                            fg_outcome *ret_outcome, sluice_error *err);
void fg_drop_slices(st_fragment *fragment);
/* Opens the directory of a coded endpoint, and makes all of it present. */
sluice_status fg_fetch_directory(st_fragment *file, pf_volume *volume, uint32_t end, sluice_error *err);

/* ---- fragment_lease.c ---- */

/* Frees the memory, or leaves it to the fragment's lease. */
void fg_release_memory(st_fragment *fragment, st_ipc_owned *memory);
void fg_end_lease(st_fragment *fragment); /* once all memory is released */

/* ---- fragment_find.c ---- */

sluice_status fg_index_properties(st_fragment *fragment, sluice_error *err); /* once all columns are known */

/* ---- fragment_blocks.c ---- */

/* After the batches are known. */
sluice_status fg_blocks_prepare(st_fragment *file, const st_arrow_pairs *metadata, sluice_error *err);
/* Checks the blocks of a range that are not checked yet. */
sluice_status fg_check_blocks(st_fragment *file, st_byte_range range, sluice_error *err);
bool fg_blocks_are_checked(const st_fragment *file, st_byte_range range);
sluice_status fg_verify_blocks(st_fragment *file, sluice_error *err);
/* Makes some rows of a column that is not ready readable in the cache. *ret_done is false if it must be read whole. */
sluice_status fg_read_by_blocks(st_fragment *fragment, uint32_t batch, uint32_t column, const uint32_t *rows,
                                uint64_t count, bool *ret_done, sluice_error *err);

/* ---- fragment_ranges.c ---- */

/* Fills an empty buffer with the batch's message if that follows from its rows. Else nothing is allocated. */
sluice_status fg_compute_message(const st_fragment *file, uint32_t batch, pf_buffer *message, sluice_error *err);
/* Adds a batch's message to the next fetch, unless it is known. */
sluice_status fg_want_message(st_fragment *file, uint32_t batch, sluice_error *err);
/* Adds a small batch of a compressed Arrow file with all its columns, so that neighbours share one request. */
void fg_want_small_batch(st_fragment *file, uint32_t batch);
/* Announces that an own column of a batch of a packed file is about to be read (st_ranged_expect). */
void fg_expect_column(st_fragment *file, uint32_t batch, uint32_t column);
/* Makes an own column of a batch present. */
sluice_status fg_fetch_column(st_fragment *file, uint32_t batch, uint32_t column, sluice_error *err);

/* ---- fragment_lenders.c ---- */

/* Adds the borrowed columns to a fragment that has its own. */
sluice_status fg_thin_parse(st_fragment *fragment, const st_arrow_pairs *metadata, uint64_t table, sluice_error *err);
void fg_thin_free(fg_thin *thin); /* but not its lenders; NULL allowed */
st_fragment_info fg_lender_info(const st_fragment *fragment, uint32_t lender);
/* Takes over the file only on success. */
sluice_status fg_lender_bind(st_fragment *fragment, uint32_t lender, st_fragment *file, sluice_error *err);

/* ---- fragment_masks.c ---- */

sluice_status fg_masks_prepare(st_fragment *fragment, sluice_error *err);
void fg_masks_free(st_fragment *fragment);
/* st_fragment_cells for a fragment that has `masked`. */
sluice_status fg_read_masked(st_fragment *fragment, uint32_t batch, uint32_t column, const uint32_t *rows,
                             uint64_t count, st_column *ret_column, sluice_error *err);

#endif
