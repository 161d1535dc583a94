/*
 * A *key directory* is an immutable file with text keys in the order of their hashes (key.h), which are all distinct. A *coded* endpoint column of
 * an edge fragment stores each key as its *rank* there. The edge still means its key: a directory refers to no node.
 *
 * The file is a packed fragment of one column, in the edge table's fragments/. It has no rows of the table, so its name ends with
 * ST_DIRECTORY_EXTENSION. The footer and the edit of a coded fragment both name it. Readers follow the footer, and gc the edit.
 *
 * All fragments and adjacency files of a volume share one open directory, so each of its batches is verified once.
 * Any thread may use it. Where a function takes a volume, NULL means that nothing can be fetched or repaired.
 */
#ifndef STORE_FRAGMENT_KEY_DIRECTORY_H
#define STORE_FRAGMENT_KEY_DIRECTORY_H

#include "store/bucket/partial.h"
#include "store/format/fields.h"
#include "store/fragment/fragment.h"
#include "store/pack/texts.h"

#define ST_DIRECTORY_EXTENSION ".keys"
#define ST_DIRECTORY_BATCH     2048u /* keys of each batch but the last. A cold hop reads one for each neighbour */

typedef struct st_directory_ref {
    char name[64]; /* "": there is none */
    uint64_t keys, bytes;
    pf_sha256 footer;
} st_directory_ref;
extern const st_field st_directory_ref_fields[];
bool st_directory_refs_equal(const st_directory_ref *a, const st_directory_ref *b);

typedef struct st_coding { /* of one endpoint of a fragment */
    st_directory_ref directory;
    bool is_partial; /* a batch had a key that the directory lacks, and so stores its keys as text */
} st_coding;

typedef struct st_codings {
    st_coding ends[2]; /* `from` and `to` */
} st_codings;
extern const st_field st_codings_fields[];
bool st_codings_equal(const st_codings *a, const st_codings *b);

/* ---- writing (key_directory_write.c) ---- */

typedef struct st_directory_writer st_directory_writer;
/* Creates the file exclusively. `type` is ST_STRING or ST_BYTES. */
sluice_status st_directory_create(pf_volume *volume, uint64_t table, const char *name, st_type type,
                                  st_directory_writer **ret_writer, sluice_error *err);
/* Appends keys of that type. Their hashes ascend. */
sluice_status st_directory_append(st_directory_writer *writer, const st_column *keys, sluice_error *err);
/* After at least one key. Syncs the file, and not its directory. Frees the writer in any case. */
sluice_status st_directory_finish(st_directory_writer *writer, st_directory_ref *ret_ref, sluice_error *err);
void st_directory_abandon(st_directory_writer *writer); /* the file stays as an orphan. NULL allowed */

typedef struct st_key_coder {
    st_directory_ref directory;
    const void *context;
    /* Gives each key its rank. False if the directory lacks one of them. */
    bool (*rank)(const void *context, const st_column *keys, uint32_t *ret_ranks);
} st_key_coder;
/* Before the first row of a file of edges, whose columns begin with the endpoints. The coder outlives the writer.
 * A fragment that is not packed stores its keys as text. */
void st_fragment_code_endpoint(st_fragment_writer *writer, uint32_t end, const st_key_coder *coder);
st_codings st_fragment_writer_codings(const st_fragment_writer *writer); /* after the last row */

/* ---- reading ---- */

typedef struct st_key_directory st_key_directory;
/* CORRUPT if the file is missing, or is not what the reference says. */
sluice_status st_directory_open(pf_volume *volume, uint64_t table, const st_directory_ref *ref, st_fetch mode,
                                st_key_directory **ret_directory, sluice_error *err);
void st_directory_close(st_key_directory *directory); /* NULL allowed */
/* A directory stays open after its last user, for the next fragment of a pass. This closes those of a volume. */
void st_directories_trim(const pf_volume *volume);
/* Before the volume is closed. Those that are in use are closed with their last user. */
void st_directories_forget(const pf_volume *volume);

sluice_status st_directory_fetch(st_key_directory *directory, pf_volume *volume, sluice_error *err); /* all of it */
/* Fetches and verifies the keys with the ranks [first, end). */
sluice_status st_directory_load(st_key_directory *directory, pf_volume *volume, uint64_t first, uint64_t end,
                                sluice_error *err);
/* Of a key that is loaded. A malformed one counts as empty here; reading it is CORRUPT. */
uint64_t st_directory_hash(const st_key_directory *directory, uint64_t rank);
/* Finds the rank of the first key whose hash is at least this one, or else the number of keys. */
sluice_status st_directory_find(st_key_directory *directory, pf_volume *volume, uint64_t hash, uint64_t *ret_rank,
                                bool *ret_is_equal, sluice_error *err);
/* Like that, these two load what they need. A rank past the end is CORRUPT, and so are keys that do not fit into `out`. */
sluice_status st_directory_measure(st_key_directory *directory, pf_volume *volume, const uint64_t *ranks,
                                   uint64_t count, uint64_t *ret_bytes, sluice_error *err);
sluice_status st_directory_gather(st_key_directory *directory, pf_volume *volume, const uint64_t *ranks, uint64_t count,
                                  st_text_output *out, sluice_error *err);
/* For a pass over the keys in their order: opens the file as a fragment of its own. */
st_fragment_info st_directory_info(const st_directory_ref *ref);
/* Checks every byte of the file, and the order of the keys. */
sluice_status st_directory_verify(pf_volume *volume, uint64_t table, const st_directory_ref *ref, sluice_error *err);

/* ---- coded fragments (fragment_packed.c) ---- */

/* As the footer says; valid until the fragment is closed. A directory is opened when its first key is read. */
const st_codings *st_fragment_codings(const st_fragment *fragment);
/* Gives the ranks of a batch's endpoints, which are below the number of keys, unless the batch stores them as text. It reads no
 * directory. */
sluice_status st_fragment_ranks(st_fragment *fragment, uint32_t batch, uint32_t end, uint64_t *ret_ranks,
                                bool *ret_is_coded, sluice_error *err);

#endif
