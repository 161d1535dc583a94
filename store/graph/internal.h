/*
 * What the files of store/graph share. Outside it, only store/state/init.c includes this.
 *
 * layout.c   which folders and files a graph has; making them; graph.json
 * open.c     opening one
 * branch.c   a branch's folder and log; branch_name.c what it may be called
 * refs.c     branch names; ref_check.c their check against the receipts in control/; receipt_index.c a
 *            shortcut for that check
 * control.c  the control state and its log; control_document.c its encoding; boundary.c what collection let go of
 * control_delta.c  records that hold only a change
 * upgrade.c  a graph of an earlier format
 * reserve.c  the reserve file
 * cut.c      a graph as it stood; cut_files.c the files that a backup keeps of it
 */
#ifndef STORE_GRAPH_INTERNAL_H
#define STORE_GRAPH_INTERNAL_H

#include "locks/oslock.h"
#include "platform/number_map.h"
#include "store/format/json.h"
#include "store/graph/caches.h"
#include "store/graph/control_log.h"
#include "store/graph/cut.h"
#include "store/graph/format.h"
#include "store/graph/graph.h"
#include "store/schema/files.h"

#define ST_FORMAT_NEW   "FORMAT.new" /* a graph in the making: becomes FORMAT by its last step */
#define ST_INFO_FILE    "graph.json"
#define ST_RESERVE_FILE "reserve"
#define ST_GRAPH_LOCKS  "locks/graph"
#define ST_RESERVE_SIZE (1024u * 1024u)
#define ST_GRAPH_INIT   62u /* byte of locks/graph: whoever makes the graph */

typedef struct st_open_log {
    uint64_t incarnation;
    st_log *log;
    uint64_t used;  /* the graph's `log_uses` when it was last asked for */
    bool read_only; /* although the handle writes (parent_log.h) */
} st_open_log;

struct st_graph {
    pf_volume *volume;
    pf_access access;
    pf_id id;
    st_write_mode mode;
    bool is_clone;          /* and not known to be detached */
    bool is_writable_clone; /* also once it is detached */
    pf_filesystem filesystem;
    pf_ledger ledger;
    st_log *control; /* opened at first use */
    lk_lockfile *control_locks;
    st_control now; /* control/ as of its generation `now_at`; 0: not read yet */
    uint64_t now_at;
    pf_sha256 now_digest;    /* of that generation */
    struct st_old_receipts { /* of earlier generations of control/, newest first (ref_check.c) */
        st_control_receipt *items;
        size_t count, capacity;
        uint64_t newest, next;                 /* the first generation read, and the next to read; 0: none */
        pf_number_map by_incarnation, by_name; /* the newest item that mentions it */
        uint64_t searches;
        uint64_t first; /* of the log, when they were read */
        bool has_gaps;  /* generations were skipped, so the items serve no other search */
    } old_receipts;
    struct st_receipt_index { /* receipt_index.c */
        uint64_t wanted;      /* the generation for which it was read; 0: it was not */
        pf_buffer entries;    /* oldest first */
    } receipt_index;
    struct st_used_ids { /* of the receipts in old records of control/, oldest first (used_ids.c) */
        struct st_used_id {
            uint64_t hash;
            int64_t time_us; /* in the id */
        } *items;
        size_t count, capacity;
        pf_number_map positions; /* by hash */
        uint64_t first;          /* of the log, when they were read; 0: not read yet */
        uint64_t next;           /* the next generation to read */
    } used_ids;
    st_open_log *logs;
    uint32_t log_count;
    pf_number_map log_positions; /* by incarnation */
    uint64_t log_uses;
    pf_number_map durable_refs; /* incarnations whose ref this handle has synced */
    struct st_kept_ref {        /* the ref that was read last: refs never change, they go */
        char *name;
        pf_file *file;
        uint64_t incarnation;
    } ref;
    struct st_last_schema { /* schemas.c */
        st_schema_text text, base;
        pf_sha256_stream *stream; /* NULL, or it has hashed the text up to the end of its last type */
        bool is_large;
        st_schema *decoded; /* NULL: not yet */
        pf_sha256 fetched;  /* the identity that was read last, whose base probably suits the next patch */
    } last_schema;
    const st_cut *cut; /* the graph is seen as of this; NULL: as it is */
    st_cut *owned_cut; /* the same, when this handle read it */
    bool borrowed;     /* the volume is another handle's */
    const void *writers;
    st_kept kept[ST_KEPT_KINDS];
    pf_id_pool ids;
    bool damaged;      /* st_graph_open_damaged */
    uint64_t seen;     /* ... the newest generation of which a damaged log has a trace; 0: none was opened as damaged */
    bool substitute;   /* ... and a schema was taken for another one */
    pf_buffer offered; /* ... what stands in when none is left: an accepted schema as its document; empty: nothing */
};

/* ---- refs.c ---- */

#define ST_REF_REPAIR_HINT                                                                                             \
    "restore the file in refs/ from a backup, or correct it: `sluice verify GRAPH` names the branch's directory"

void st_ref_forget(st_graph *graph); /* closes what is kept of a ref */
/* Is this file of refs/ readable, with this incarnation? */
sluice_status st_ref_file_holds(st_graph *graph, const char *file_name, uint64_t incarnation, bool *ret_holds,
                                sluice_error *err);

/* ---- ref_check.c, receipt_index.c ---- */

bool st_receipt_is_of_branch(const st_control_receipt *receipt); /* it creates or deletes one */
/* True if the newest receipt up to this generation of control/ that mentions the name or the incarnation has both.
 * False also if the index is missing or is for another generation. */
bool st_receipt_index_confirms(st_graph *graph, uint64_t generation, const pf_sha256 *name, uint64_t incarnation);
/* The receipts from before the last restart of control/, oldest first: the carried ones, then those of its state. The
 * caller frees them, also after an error. */
sluice_status st_receipts_before_restart(st_graph *graph, st_control_receipt **ret_receipts, uint32_t *ret_count,
                                         sluice_error *err);
/* The receipts that a restart must carry, in the same way. Under control's publish lock. */
sluice_status st_receipts_to_carry(st_graph *graph, st_control_receipt **ret_receipts, uint32_t *ret_count,
                                   sluice_error *err);
sluice_status st_receipt_index_remove(st_graph *graph, sluice_error *err);
/* Brings the index up to graph->now if that is due. Under control's publish lock, with its log acknowledged. */
sluice_status st_receipt_index_extend(st_graph *graph, sluice_error *err);

/* ---- layout.c ---- */

typedef struct st_graph_info { /* graph.json */
    pf_id id;
    int64_t created_us;
    st_write_mode mode;
    bool is_clone, is_writable_clone; /* store/graph/remote.h */
} st_graph_info;

/* Is `name` an entry of a graph's folder that we make? */
bool st_layout_knows(const char *name, pf_kind kind);
/* Removes what an init that was cut short left of files that are made once; folders stay. */
sluice_status st_layout_clear(pf_volume *volume, sluice_error *err);
/* Makes all folders and the preallocated files, everything synced but the root. `compact`: st_graph_init_compact. */
sluice_status st_layout_make(pf_volume *volume, bool compact, sluice_error *err);
sluice_status st_info_write(pf_volume *volume, const st_graph_info *info, sluice_error *err);
sluice_status st_info_read(pf_volume *volume, st_graph_info *ret_info, sluice_error *err);
/* st_reserve_rebuild in any directory. */
sluice_status st_reserve_make(pf_volume *volume, sluice_error *err);
/* Creates a file of `size` zeros, synced. */
sluice_status st_make_zero_file(pf_volume *volume, const char *path, uint64_t size, sluice_error *err);
/* Creates a file with these bytes, synced. */
sluice_status st_make_file(pf_volume *volume, const char *path, const void *bytes, size_t length, sluice_error *err);

/* ---- control.c, control_document.c ---- */

sluice_status st_control_encode(const st_control *control, pf_buffer *buffer, sluice_error *err);
sluice_status st_control_decode(const void *bytes, size_t length, st_control *ret_control, sluice_error *err);
typedef struct st_control_check { /* of successive states; begin with zeros, and free `receipts` */
    pf_buffer receipts;           /* of the last one, as text between the brackets */
    uint32_t count;               /* of them */
    uint64_t documents, decoded;  /* valid states, and the receipts that were decoded for them */
} st_control_check;
/* Fails as st_control_decode would, but does not decode again the receipts that the state before had. */
sluice_status st_control_check_next(st_control_check *check, const char *text, size_t length, sluice_error *err);
/* Makes control/'s log with generation 1, this state. */
sluice_status st_control_make(pf_volume *volume, const st_control *first, sluice_error *err);
sluice_status st_control_refresh(st_graph *graph, sluice_error *err); /* graph->now */

typedef struct st_control_notes { /* the attachment of an opening record */
    bool permits_deltas;          /* stored by 0.5.0 and 0.6.0; it has no effect */
    st_control_receipt *carried;  /* by a restart, oldest first; only `kind`, `ref`, `incarnation` and `generation` */
    uint32_t carried_count;
    const uint8_t *digests, *writers; /* fingerprints.h; borrowed from the record or the caller */
    uint32_t digest_bytes, writer_bytes;
    const uint8_t *used_ids; /* hashes (used_ids.h); borrowed likewise */
    uint32_t used_id_bytes;
} st_control_notes;
sluice_status st_control_notes_encode(const st_control_notes *notes, pf_buffer *buffer, sluice_error *err);
/* The caller frees `carried`. */
sluice_status st_control_notes_decode(const st_record *opening, st_control_notes *ret_notes, sluice_error *err);

/* ---- control_delta.c ---- */

sluice_status st_control_copy(const st_control *control, st_control *ret_copy, sluice_error *err);
void st_control_copy_counters(const st_control *from, st_control *to);
bool st_control_equal(const st_control *a, const st_control *b);
bool st_control_is_delta(const st_record *record);
/* Without `control`, it only checks the record's form. After an error the state is undefined. */
sluice_status st_control_apply_delta(const st_record *record, st_control *control, sluice_error *err);
/* Leaves the buffers empty if a delta cannot express the change. */
sluice_status st_control_encode_delta(const st_control *before, const st_control *after, pf_buffer *manifest,
                                      pf_buffer *attachment, sluice_error *err);

/* ---- cut.c, cut_files.c ---- */

/* Reads backup.before, which has no checksum, and checks it against the graph's id, logs and receipts. NOT_FOUND if
 * there is none. */
sluice_status st_cut_read_before(st_graph *graph, st_cut *ret_cut, sluice_error *err);

/* The ref with this file name; NULL if there is none. */
const st_cut_ref *st_cut_find_ref_file(const st_cut *cut, const char *file_name);

/* Removes a folder with its files and folders; one that is not there is gone already. */
sluice_status st_remove_tree(pf_volume *volume, const char *folder, sluice_error *err);

/* ---- branch.c ---- */

void st_graph_close_log(st_graph *graph, st_log *log); /* NULL is allowed */
/* Closes all logs but the first `count`, which the caller may have reordered. */
void st_graph_keep_logs(st_graph *graph, uint32_t count);
/* Opens a log as it is, or as of the graph's cut. */
sluice_status st_graph_open_log(st_graph *graph, const char *folder, uint64_t incarnation, st_log **ret_log,
                                sluice_error *err);

sluice_status st_branch_make_on(pf_volume *volume, uint64_t incarnation, uint64_t number, const pf_sha256 *digest,
                                const pf_buffer *opening_manifest, const pf_buffer *opening_attachments,
                                sluice_error *err);

/* ---- refs.c ---- */

void st_ref_file_name(const char *name, char ret_name[80]);
sluice_status st_ref_encode(const char *name, uint64_t incarnation, pf_buffer *buffer, sluice_error *err);

#endif
