/*
 * One side of a join: the fragments of one table, with their runs and keys. They are either those that this load has
 * staged, or those of the base.
 *
 * A side numbers its fragments from 0: staged ones in input order (argument, then chunk), and stored ones in the order
 * of the base's list. It hides dead rows, which are deleted in the base or were skipped by an earlier phase of the
 * load. It keeps as many fragments open as memory allows.
 */
#ifndef WORKER_LOAD_SIDE_H
#define WORKER_LOAD_SIDE_H

#include "store/fragment/key.h"
#include "store/read/snapshot.h"
#include "worker/ingest/staged.h"
#include "worker/sink/sink.h"
#include "worker/sink/spool.h"

/* Everything that a load has staged, in order of the input; what was left out later. */
typedef struct wk_catalogue {
    wk_staged *items; /* ascending by (argument, chunk) */
    uint32_t count;
    st_row_set **dead;     /* per item: positions left out by a phase behind the rows; NULL, or entries NULL: none */
    const wk_spool *spool; /* where items have files of their order; NULL: all are in order of the input */
    struct wk_hidden {     /* rows of the base that items replace, as wk_row_code has them */
        uint64_t table;
        st_row_set *rows;
    } *hidden;
    uint32_t hidden_count;
    /* The rows of a thin item come from any of these items. Its file of order has the wk_row_code of each.
     * NULL: it has their records, like that of any other item. */
    const struct wk_catalogue *chunks;
} wk_catalogue;

static inline bool wk_is_thin(const wk_staged *item)
{
    return item->add.borrows.count > 0;
}

typedef struct wk_origin {  /* of a row */
    const wk_staged *chunk; /* an item with its input and numbering */
    uint64_t record;
} wk_origin;

static inline bool wk_type_has_key(const st_type_def *type)
{
    return type->edge ? type->identity == ST_EDGE_KEYED : type->key_count > 0;
}

/* The record in which a row of an item began. */
sluice_status wk_catalogue_origin(const wk_catalogue *catalogue, uint32_t item, uint64_t position,
                                  wk_origin *ret_origin, sluice_error *err);

typedef struct wk_origin_cursor { /* for many rows of one item after another. Zeroed at first; unmap `order` last */
    const wk_staged *item;
    pf_map order;
} wk_origin_cursor;
/* `code` is the wk_row_code of an item and a position. */
sluice_status wk_origin_cursor_find(wk_origin_cursor *cursor, const wk_catalogue *catalogue, uint64_t code,
                                    wk_origin *ret_origin, sluice_error *err);

typedef struct wk_side wk_side;

sluice_status wk_side_of_load(pf_volume *volume, const st_type_def *type, const wk_catalogue *catalogue,
                              wk_side **ret_side, sluice_error *err);
/* Without the rows that stand in the base and are written anew. */
sluice_status wk_side_of_added(pf_volume *volume, const st_type_def *type, const wk_catalogue *catalogue,
                               wk_side **ret_side, sluice_error *err);
sluice_status wk_side_of_base(st_snapshot *base, const st_type_def *type, wk_side **ret_side, sluice_error *err);
/* Where plain copies of compressed fragments go (worker/load/plain.h); without it they are unpacked in memory. */
void wk_side_set_spool(wk_side *side, const wk_spool *spool);
/* Makes no plain copies. They have only the columns of runs, so a side of the load needs this to read any other. */
void wk_side_read_in_place(wk_side *side);
void wk_side_close(wk_side *side); /* NULL allowed */
/* Rows of the base that are to be passed over, by wk_row_code; NULL: none. They must outlive the side. */
void wk_side_hide(wk_side *side, const st_row_set *rows);
/* Rows of a load that are to be passed over, too: positions per item of the catalogue, entries NULL where there are
 * none; NULL: none. They must outlive the side. */
void wk_side_except(wk_side *side, st_row_set *const *rows);
static inline uint64_t wk_row_code(uint32_t fragment, uint64_t position)
{
    PF_ALWAYS(position <= UINT32_MAX);
    return (uint64_t)fragment << 32 | position;
}
/* As wk_catalogue_origin, of a side of the load; what it had to read is kept. */
sluice_status wk_side_origin(wk_side *side, uint32_t fragment, uint64_t position, wk_origin *ret_origin,
                             sluice_error *err);
bool wk_side_is_base(const wk_side *side);
uint32_t wk_side_count(const wk_side *side);
uint64_t wk_side_rows(const wk_side *side, uint32_t fragment); /* dead ones too */
/* The item of the catalogue that a staged fragment is. */
uint32_t wk_side_item(const wk_side *side, uint32_t fragment);
bool wk_side_may_have_dead(const wk_side *side, uint32_t fragment);
bool wk_side_is_dead(const wk_side *side, uint32_t fragment, uint64_t position);
/* The sorted entries of a fragment for a use: its run, or, where a fragment of the base has none, the entries
 * themselves. */
typedef struct wk_entries {
    st_run *run;
    bool own;                    /* the holder closes the run (the base keeps its own open) */
    const st_run_entry *entries; /* where there is no run */
    uint64_t count;
} wk_entries;
sluice_status wk_side_entries(wk_side *side, uint32_t fragment, st_run_use use, uint32_t unique,
                              wk_entries *ret_entries, sluice_error *err);

/* The members of a key at one row, structs flattened. */
typedef struct wk_key {
    const st_column *columns[ST_KEY_LEAVES_MAX];
    uint32_t count;
    uint64_t row;
    bool is_sparse; /* no other row of the columns may be read (store/fragment/cells.h) */
    st_column storage[ST_KEY_LEAVES_MAX];
} wk_key;
/* The key that `plan` reads at a row. Valid until the side is closed or WK_SIDE_KEPT other fragments were read. */
#define WK_SIDE_KEPT 8u
sluice_status wk_side_key(wk_side *side, const wk_run_plan *plan, uint32_t fragment, uint64_t position, wk_key *ret_key,
                          sluice_error *err);
/* The same, but never sparse: all rows of that batch may be read. */
sluice_status wk_side_batch_keys(wk_side *side, const wk_run_plan *plan, uint32_t fragment, uint64_t position,
                                 wk_key *ret_key, sluice_error *err);

/* Reads the keys of one fragment by ascending position, so a compressed batch is decompressed once and needs no copy.
 * Nothing else may read the side meanwhile, and no key that was read before stays valid. */
typedef struct wk_scan {
    wk_side *side;
    const wk_run_plan *plan;
    uint32_t fragment;
    bool keeps;          /* decompressed batches of the base stay, within the process's budget; at first false */
    bool reads_few;      /* rows of each batch, so `key` may be sparse; at first false */
    uint64_t first, end; /* the positions of the batch in `key` */
    wk_key key;
} wk_scan;
/* `repeated_reads`: how many rows many scans of the job will read of it, or 0. If these would decompress each batch
 * several times, it reads a plain copy. Call wk_scan_end also if this fails. */
sluice_status wk_scan_begin(wk_side *side, const wk_run_plan *plan, uint32_t fragment, uint64_t repeated_reads,
                            wk_scan *ret_scan, sluice_error *err);
sluice_status wk_scan_seek(wk_scan *scan, uint64_t position, sluice_error *err); /* sets scan->key */
void wk_scan_end(wk_scan *scan);

#endif
