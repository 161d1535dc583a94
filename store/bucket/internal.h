/*
 * What the files of store/bucket share.
 *
 * volume.c   the volume's operations, routed by zone
 * tree.c     metadata files in memory
 * root.c     the encoding of ROOT, and images
 * swap.c     refreshing and transactions
 * tables.c   the objects below tables/
 * cache.c    local copies of objects
 * partial.c  local copies of parts of objects
 * damage.c   checking and replacing the metadata objects of a copy
 * prepare.c  checking a prefix and a server before a graph is created
 */
#ifndef STORE_BUCKET_INTERNAL_H
#define STORE_BUCKET_INTERNAL_H

#include "platform/volume/volume_impl.h"
#include "store/bucket/bucket.h"
#include "store/bucket/owner.h"
#include "store/bucket/peers.h"
#include "store/bucket/upload.h"

#define BK_PAGE       4096u
#define BK_NONCES     128u
#define BK_FILE_MAX   (UINT64_C(1) << 30)
#define BK_NAME_BYTES 64u

typedef struct bk_page { /* replaces a page of the image */
    uint32_t index;
    uint32_t length; /* the rest is zeros */
    uint8_t *bytes;
} bk_page;

/* An image is the compressed content of a file, in an object of its own. It is named after the one ROOT that may first
 * refer to it, so it needs no lease: once that ROOT exists, an image that is not named never will be. */
typedef struct bk_image {
    uint64_t sequence; /* 0: none, all zeros */
    uint64_t nonce, size;
} bk_image;

typedef struct bk_node { /* a metadata file or directory */
    char *path;
    pf_kind kind;
    uint64_t inode, size;
    bk_image image;
    uint8_t *loaded; /* the image's bytes, once read while the file is open */
    bk_page *pages;  /* ascending */
    uint32_t page_count;
    uint32_t opens;
    bool linked; /* it is in the tree */
} bk_node;

typedef struct bk_tree {
    bk_node **nodes; /* by path */
    size_t count, room;
} bk_tree;

typedef struct bk_header { /* of ROOT */
    uint64_t origin;       /* random, fixed by the first ROOT */
    uint64_t sequence;
    uint64_t next_inode;
    uint64_t expiries;
    uint64_t turn_ms;           /* its writer keeps losing races and asks the others to wait this long */
    uint64_t nonces[BK_NONCES]; /* of the newest ROOTs, at sequence % BK_NONCES */
    uint64_t fence;             /* 1 + the term of a guarded copy; else 0, and not stored */
} bk_header;

typedef struct bk_root { /* as stored */
    bk_header header;
    pf_buffer body; /* the compressed tree */
    char etag[PF_ETAG_BYTES];
} bk_root;

typedef struct bk_incoming { /* a file on its way into the cache */
    pf_file *file;
    char path[BK_NAME_BYTES];
} bk_incoming;

typedef struct bk_file {
    pf_file base;
    bk_node *node;        /* NULL: a new file below tables/ */
    bk_incoming incoming; /* its bytes */
    bool uploaded;
    uint64_t locked_at, expiries; /* the volume's counts when this handle last took a lock */
    struct bk_file *next;
} bk_file;

typedef struct bk_listed {
    char *key;
    uint64_t size;
} bk_listed;

typedef struct bk_heartbeat { /* store/bucket/heartbeat.h; times are of the monotonic clock */
    char path[128];
    int64_t period_ms, due_ms, end_ms;
    int64_t last_ms, longest_gap_ms;
} bk_heartbeat;

typedef struct bk_volume {
    pf_volume base; /* base.local is the cache directory */
    unsigned owners;
    pf_objects *objects;
    char *location;
    int64_t interrupted_ns; /* when a wait first saw the current interrupt, or 0 */

    bk_root root; /* the last one read or written */
    bk_tree tree; /* its files, with the changes of the current transaction */
    uint64_t next_inode;
    bk_file *files;
    uint64_t lock_count;
    int64_t read_ns;    /* when `root` was last known to be current */
    int64_t latency_ns; /* of the last read of ROOT */
    int64_t pulled_ns;  /* when the last successful bk_pull began */
    bool fresh, holds_root;
    bool is_backup; /* store/bucket/owner.h */
    st_term term;
    uint64_t min_term;
    bool has_turn; /* `root` is this handle's request for a turn */
    bool in_transaction, changed, expires;
    bool missed; /* the transaction did not find an object, perhaps because its ROOT is old */

    uint64_t cache_bytes;
    pf_file *cache_index;
    void *fetched;                /* tsearch tree of the objects that this call has fetched */
    bk_incoming keeper;           /* an empty file whose lock protects the copies that this call keeps */
    struct bk_partials *partials; /* what this call has done with partial copies, or NULL */
    bool distrusts_cache;
    uint64_t object_opens;
    bk_listed *listed; /* all of tables/, by key, while `is_listed` */
    size_t listed_count, listed_room;
    bool is_listed;
    const st_bucket_peers *peers; /* or NULL */
    bk_heartbeat heartbeat;
} bk_volume;

static inline bk_volume *bk_of(pf_volume *volume)
{
    return (bk_volume *)volume;
}

/* ---- volume.c ---- */

/* After an interrupt the store has a second to answer, so that a commit or cleanup under way normally completes.
 * `context` is an int64_t that begins as 0. */
sluice_status bk_keep_waiting(void *context, sluice_error *err);

/* ---- tree.c ---- */

/* The first node whose path is not less than `path`. */
size_t bk_tree_seek(const bk_tree *tree, const char *path);
bk_node *bk_tree_find(const bk_tree *tree, const char *path);
sluice_status bk_tree_add(bk_tree *tree, const char *path, pf_kind kind, uint64_t inode, bk_node **ret_node,
                          sluice_error *err);
void bk_tree_remove(bk_tree *tree, bk_node *node);
/* Renames a node and all below it. `to` must be unused. */
sluice_status bk_tree_move(bk_tree *tree, const char *from, const char *to, sluice_error *err);
/* Moves the content of `next` into `tree`. Open files follow if their path and inode are still there. */
void bk_tree_replace(bk_tree *tree, bk_tree *next);
void bk_tree_free(bk_tree *tree);
/* `intents` and `claims`: each handle has its own content, which needs no transaction and is never stored. */
bool bk_node_is_private(const bk_node *node);
void bk_node_close(bk_node *node);
void bk_node_drop_pages(bk_node *node);
size_t bk_node_page_bytes(const bk_node *node);
/* Both require that the image, if any, is loaded, except to write entire pages. */
void bk_node_read(const bk_node *node, uint64_t offset, uint8_t *bytes, size_t length);
sluice_status bk_node_write(bk_node *node, uint64_t offset, const uint8_t *bytes, size_t length, sluice_error *err);

/* ---- root.c ---- */

sluice_status bk_root_encode(const bk_header *header, const pf_buffer *body, pf_buffer *ret_bytes, sluice_error *err);
/* Fills all but the ETag. */
sluice_status bk_root_decode(const pf_buffer *bytes, bk_root *ret_root, sluice_error *err);
/* First moves the largest files to images if the body would be too large. */
sluice_status bk_body_encode(bk_volume *bucket, pf_buffer *ret_body, sluice_error *err);
sluice_status bk_body_decode(const pf_buffer *body, bk_tree *ret_tree, sluice_error *err);
void bk_image_key(const bk_image *image, char ret_key[BK_NAME_BYTES]);
/* CORRUPT unless the bytes are an intact image. */
sluice_status bk_image_check(const char *key, const pf_buffer *frame, sluice_error *err);
/* May refresh the volume. */
sluice_status bk_image_load(bk_volume *bucket, bk_node *node, sluice_error *err);
/* In a transaction: uploads the file's content as its new image. */
sluice_status bk_image_store(bk_volume *bucket, bk_node *node, sluice_error *err);

/* ---- swap.c ---- */

sluice_status bk_pull(bk_volume *bucket, sluice_error *err);
/* After the store has not found an object: refreshes, or notes it for the transaction. READ_SET_CHANGED if history has
 * expired under a reader, else OK. */
sluice_status bk_missed(bk_volume *bucket, sluice_error *err);

/* ---- tables.c ---- */

sluice_status bk_table_create(bk_volume *bucket, const char *path, bk_file *file, sluice_error *err);
sluice_status bk_table_open(bk_volume *bucket, const char *path, pf_file **ret_file, sluice_error *err);
sluice_status bk_table_stat(bk_volume *bucket, const char *path, pf_stat *ret_stat, sluice_error *err);
sluice_status bk_table_list(bk_volume *bucket, const char *path, pf_list_fn *each, void *context, sluice_error *err);
sluice_status bk_table_remove(bk_volume *bucket, const char *path, sluice_error *err);
void bk_listing_forget(bk_volume *bucket);

/* ---- cache.c ---- */

sluice_status bk_cache_prepare(bk_volume *bucket, sluice_error *err);
/* Creates the cache directory again if it was deleted. */
sluice_status bk_cache_restore(bk_volume *bucket, sluice_error *err);
/* The object's name in the cache directory, below `folder`. */
void bk_cache_path(const bk_volume *bucket, const char *folder, const char *key, char ret_path[2 * BK_NAME_BYTES]);
/* Opens the cached copy, fetching it if need be. *ret_file is NULL if the store has no such object. */
sluice_status bk_cache_open(bk_volume *bucket, const char *key, pf_file **ret_file, sluice_error *err);
sluice_status bk_cache_begin(bk_volume *bucket, bk_incoming *ret_incoming, sluice_error *err);
/* Makes a complete file the copy of `key`, evicting others for it. The file stays open. */
sluice_status bk_cache_admit(bk_volume *bucket, bk_incoming *incoming, const char *key, sluice_error *err);
/* Closes the file, and removes it unless it was admitted. Safe on a zeroed one. */
void bk_cache_end(bk_volume *bucket, bk_incoming *incoming);
/* A failure of the cache must not pass for a missing or damaged file of the graph. */
sluice_status bk_cache_failure(sluice_status status, sluice_error *err);
/* pf_objects_run, where a missing bucket does not pass for a missing file. */
sluice_status bk_cache_download(bk_volume *bucket, pf_object_request *gets, size_t count, sluice_error *err);
/* The workers of a job want the same files at the same time, so one fetches and the others wait, but not for ever. */
bool bk_cache_lock(bk_volume *bucket, const char *path, bool waits);
void bk_cache_unlock(bk_volume *bucket, const char *path);

bool bk_cache_has(bk_volume *bucket, const char *key); /* a complete copy */
void bk_cache_partial_path(const bk_volume *bucket, const char *key, char ret_path[2 * BK_NAME_BYTES]);
/* *ret_file is NULL if there is none. None is created if this call keeps losing it to eviction, or found it damaged. */
sluice_status bk_cache_open_partial(bk_volume *bucket, const char *path, bool creates, pf_file **ret_file,
                                    sluice_error *err);
/* Counts `size` more bytes against the bound, evicting copies for them. */
sluice_status bk_cache_reserve(bk_volume *bucket, uint64_t size, bool *ret_reserved, sluice_error *err);

/* ---- partial.c ---- */

/* Closes this call's descriptor of a partial copy. False if it had none. */
bool bk_partial_forget(bk_volume *bucket, const char *path);
void bk_partials_release(bk_volume *bucket);

#endif
