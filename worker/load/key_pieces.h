/*
 * *Pieces* are the temporary, plain form of a key directory (store/fragment/key_directory.h). Each is a file of the spool with the
 * keys of one range of hashes. The directory is written from them, and the tasks that code endpoints map them to find ranks.
 *
 * Invariant: keys are distinct, and ordered by hash and then by text. So a key's rank depends only on the set of keys, and not on
 * the number of pieces or on where the keys came from.
 */
#ifndef WORKER_LOAD_KEY_PIECES_H
#define WORKER_LOAD_KEY_PIECES_H

#include "store/fragment/key_directory.h"
#include "worker/load/side.h"

#define WK_KEY_PIECES_MAX 1024u

/* Is its key one property of the type string or bytes? */
bool wk_has_text_key(const st_type_def *node);

/* The keys are the union of up to three parts. All members are borrowed. */
typedef struct wk_key_source {
    const st_type_def *node;       /* with a text key */
    st_snapshot *base;             /* its live nodes; NULL: none. Its schema has the node's table, with the same key */
    const wk_catalogue *catalogue; /* its live nodes; NULL: none */
    const st_directory_ref *directory; /* its keys; NULL: none */
    uint64_t table;                    /* that has `directory` */
} wk_key_source;

typedef struct wk_key_size {
    uint64_t keys;       /* at most */
    uint64_t text_bytes; /* of all keys, estimated from a sample */
} wk_key_size;
sluice_status wk_keys_measure(const wk_spool *spool, const wk_key_source *source, wk_key_size *ret_size,
                              sluice_error *err);
uint64_t wk_key_pieces_bytes(wk_key_size size);
/* How many pieces suit these keys and this process's memory: a power of two. */
uint32_t wk_key_pieces_choose(wk_key_size size);

/* Writes piece `number` of `count` as the spool's file `name`, also if it has no key. */
sluice_status wk_key_piece_write(const wk_spool *spool, const char *name, const wk_key_source *source, uint32_t number,
                                 uint32_t count, sluice_error *err);

typedef struct wk_key_pieces wk_key_pieces;
sluice_status wk_key_pieces_new(st_type type, uint32_t count, wk_key_pieces **ret_pieces, sluice_error *err);
/* Maps the next piece. The functions below, except for the last, need all of them. */
sluice_status wk_key_pieces_add(wk_key_pieces *pieces, const wk_spool *spool, const char *name, sluice_error *err);
uint64_t wk_key_pieces_keys(const wk_key_pieces *pieces);
/* The coder borrows the pieces. `directory` must have their keys. */
st_key_coder wk_key_pieces_coder(const wk_key_pieces *pieces, const st_directory_ref *directory);
/* Does the directory have exactly these keys, with these ranks? A damaged one has not. */
sluice_status wk_key_pieces_match(const wk_key_pieces *pieces, pf_volume *volume, uint64_t table,
                                  const st_directory_ref *directory, bool *ret_matches, sluice_error *err);
sluice_status wk_key_pieces_append_to(const wk_key_pieces *pieces, st_directory_writer *writer, sluice_error *err);
void wk_key_pieces_close(wk_key_pieces *pieces); /* NULL allowed */

#endif
