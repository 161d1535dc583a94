/*
 * Internal to the store: a snapshot and its table readers.
 */
#ifndef STORE_READ_READER_H
#define STORE_READ_READER_H

#include "store/fragment/key.h"
#include "store/read/read_ahead.h"
#include "store/read/snapshot.h"
#include "store/state/layout.h"

struct st_snapshot {
    st_graph *graph;
    st_view *view;
    bool recast;     /* `view` is a shallow copy of another snapshot's, under a schema of somebody else's */
    bool is_empty;   /* empty_snapshot.h */
    bool rewritten;  /* a recast one whose readers show rows that the log does not explain */
    pf_file *pins;   /* holds the shared lock on the generation's byte; NULL: not pinned */
    st_reach pinned; /* that byte: of the generation itself, or for a base of one shortly before it */
    bool base;       /* of a write */
    uint64_t branch; /* the incarnation by whose name it was opened; 0: none */
    struct st_table_reader **readers;
    uint32_t reader_count;
    bool is_as_stored;      /* its readers make no tails, and are not kept */
    st_snapshot *as_stored; /* owned; NULL until st_snapshot_as_stored is called */
};

typedef struct st_opened_run { /* a run of one fragment, as it is at hand */
    st_run_use use;
    uint32_t unique;
    st_run *run;           /* NULL: none on disk */
    st_run_entry *rebuilt; /* sorted, made from the fragment; NULL: not yet */
    uint64_t rebuilt_count;
    uint64_t rebuilt_rows; /* of the fragment, which may have grown since */
    struct st_opened_run *next;
} st_opened_run;

typedef struct st_opened { /* one fragment of the table */
    st_fragment *fragment; /* NULL: not opened yet */
    /* A compressed one, opened again for detached scans. While one holds it, other threads may only close it. */
    st_fragment *detached;
    st_opened_run *runs;
    struct st_memo *memos;
    uint64_t unpacked; /* of the fragment, when that was counted last */
    uint64_t used;     /* the reader's clock when it was last asked for */
    bool stands_in;    /* it is a copy */
} st_opened;

typedef struct st_attached_index st_attached_index; /* attached_index.h */

struct st_table_reader {
    st_graph *graph;
    uint64_t serial;   /* unique in the process */
    uint64_t unpacked; /* the sum of what is opened */
    uint64_t entries;  /* and of what is rebuilt */
    const st_schema *schema;
    const st_type_def *type;
    uint64_t incarnation, table;
    st_table_list list;
    struct st_tail *tail;       /* of the list (store/state/tail.h) */
    struct st_key_tiers *tiers; /* on an object store, once a key was sought */
    /* For keeping it: of the first `counted` fragments, the size of the attached ones and the end of the others. */
    uint32_t counted, staged_end;
    uint64_t attached_bytes;
    unsigned probed;               /* for which uses it was asked: 1 << st_run_use */
    st_opened *opened;             /* per fragment of the list */
    st_attached_index *attached;   /* one for each use that was probed */
    struct st_block_views *blocks; /* once an attached fragment was hashed */
    st_column_builder **initials;  /* per property, once a fragment lacked it */
    uint32_t initial_count;        /* `type` may be gone when the reader is freed */
    /* Fragments that were opened beyond the budget for mappings. The least recently used makes room for the next. */
    uint32_t transient[ST_READER_KEPT + 1], transient_count;
    uint64_t clock;
    struct st_memo *memos; /* of the rows in the log */
    struct st_nearby *nearby;
    struct st_merged_keys *merged; /* one for each use that was probed */
    st_read_ahead ahead;           /* of the detached scans */
};

/* The same commit, with the fragments of the stored lists instead of tails (store/state/tail.h). `snapshot` owns it. */
sluice_status st_snapshot_as_stored(st_snapshot *snapshot, st_snapshot **ret_stored, sluice_error *err);

/* NULL if the fragment has no such run. */
const st_run_ref *st_named_run(const st_edit_add *add, st_run_use use, uint32_t unique);
/* Release 0.2.0's `index` wrote an empty run for a unique tuple with a property that the fragment lacks, even if the
 * property's initial value is not null. Could this run of fragment i be one? It is if any row has a tuple without a null. */
sluice_status st_run_may_omit_rows(st_table_reader *reader, uint32_t i, const st_run_ref *run, bool *ret_may,
                                   sluice_error *err);
/* The entries that a run of fragment i must have, by position. Only `use` and `unique` of the run are read. The caller
 * frees them, also on failure. */
sluice_status st_reader_hash_rows(st_table_reader *reader, uint32_t i, const st_run_ref *run,
                                  st_run_entry **ret_entries, uint64_t *ret_count, sluice_error *err);
/* The same for the rows from position `first` on. */
sluice_status st_reader_hash_from(st_table_reader *reader, uint32_t i, uint64_t first, const st_run_ref *run,
                                  st_run_entry **ret_entries, uint64_t *ret_count, sluice_error *err);
/* Does the open run have exactly those entries? Release 0.2.0 could write a unique run that is incomplete, or leave one
 * whose id a later constraint took. */
sluice_status st_run_matches(st_table_reader *reader, uint32_t i, const st_run_ref *named, st_run *run, bool *ret_same,
                             sluice_error *err);
/* A column of the layout as fragments that lack it show it, in as many rows as the largest fragment has. */
sluice_status st_reader_absent(st_table_reader *reader, uint32_t column, st_column *ret_column, sluice_error *err);
/* The columns of a run in one batch (st_table_reader_column). */
sluice_status st_run_key(st_table_reader *reader, st_fragment *fragment, uint32_t batch, const uint32_t *columns,
                         uint32_t count, st_column *ret_columns, const st_column **ret_key, sluice_error *err);
void st_table_reader_free(st_table_reader *reader);
void st_table_reader_free_initials(st_table_reader *reader);

/* ---- row.c ---- */

/* Adds the positions at which fragment i has these row ids, dead or alive. */
sluice_status st_reader_positions(st_table_reader *reader, uint32_t i, const st_row_set *ids, st_row_set *positions,
                                  sluice_error *err);
/* These make a reader show a state that is not committed yet: without the rows of these ids, or with a copy of one more
 * fragment. Only for a recast snapshot, whose readers are never kept. No column that was read stays valid. */
sluice_status st_reader_hide(st_table_reader *reader, const st_row_set *ids, sluice_error *err);
sluice_status st_reader_append(st_table_reader *reader, const st_edit_add *add, const st_row_set *dead,
                               sluice_error *err);

/* ---- kept_readers.c ---- */

/* A snapshot's reader at its end: kept with the handle, or freed. */
void st_reader_keep(st_snapshot *snapshot, st_table_reader *reader);
/* The kept reader of a table, brought up to the snapshot's state; NULL: there is none that can be. */
st_table_reader *st_reader_kept(st_snapshot *snapshot, uint64_t table, const st_type_def *type);
/* A new reader takes over what the kept one has opened of fragments that both list. */
void st_reader_inherit(st_snapshot *snapshot, st_table_reader *reader);
/* Finds a row by its id: where the fragment has it, dead or alive. */
sluice_status st_reader_find_row(st_table_reader *reader, uint64_t row, bool *ret_found, uint32_t *ret_fragment,
                                 uint64_t *ret_position, sluice_error *err);

#endif
