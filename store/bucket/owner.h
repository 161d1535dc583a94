/* For the owner of a copy and its standbys: the term in ROOT (store/graph/term.h), and clearing up. All of these require a bucket. */
#ifndef STORE_BUCKET_OWNER_H
#define STORE_BUCKET_OWNER_H

#include "platform/volume/volume.h"

#define ST_BUCKET_CLAIM "CLAIM" /* precedes the files of a graph; no swap brings it back */

typedef struct st_term {
    bool guarded; /* only backups may write; true if `number` is not 0 */
    uint64_t number;
} st_term;

/* FENCED unless `writer` may write into a copy with that term. NULL: a writer that is no backup. */
sluice_status st_term_check(st_term copy, const st_term *writer, sluice_error *err);
st_term st_bucket_term(const pf_volume *volume); /* of ROOT as last read */
/* Makes this the handle of a backup. Its swaps store the term, and it expects no other writer. */
void st_bucket_own(pf_volume *volume, st_term term);
sluice_status st_bucket_check_term(const pf_volume *volume, sluice_error *err); /* st_term_check for this handle */
/* Swaps ROOT, or creates an empty one, until it has the handle's term. */
sluice_status st_bucket_store_term(pf_volume *volume, pf_deadline deadline, sluice_error *err);
/* Some stores let a late swap recreate a lost ROOT. NOT_FOUND, now and at each later read, for one of an owner before
 * `min_term`. Accepts any volume. */
sluice_status st_bucket_require_term(pf_volume *volume, uint64_t min_term, sluice_error *err);
/* Replaces ROOT as last read with an empty one that has the handle's term, or fails. Other handles become FENCED. The
 * caller can then only close this one. */
sluice_status st_bucket_clear(pf_volume *volume, sluice_error *err);

/* Frees the memory of open metadata files that are large or removed. The next read loads the image again. */
void st_bucket_unload_images(pf_volume *volume);
void st_bucket_forget_objects(pf_volume *volume);   /* the listing of st_bucket_list_objects */
uint64_t st_bucket_origin(const pf_volume *volume); /* of ROOT as last read; it changes when the graph is replaced */
/* Both remove all of one graph's files from the cache. They send no request. */
sluice_status st_bucket_evict_graph(pf_volume *volume, sluice_error *err);
sluice_status st_bucket_evict_graph_at(const char *url, sluice_error *err);

#endif
