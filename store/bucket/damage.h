/*
 * Checks and replaces the metadata objects of a copy, for its owner: ROOT and the images. Both carry checksums.
 */
#ifndef STORE_BUCKET_DAMAGE_H
#define STORE_BUCKET_DAMAGE_H

#include "platform/s3/objects.h"

/* The keys of the images that ROOT names, as last read. A shared image appears more than once. */
typedef sluice_status st_image_fn(void *context, const char *key, sluice_error *err);
sluice_status st_bucket_each_image(pf_volume *volume, st_image_fn *each, void *context, sluice_error *err);
/* Reads an image from the store, or else only from the cache. *ret_intact is false if it is missing or damaged there. */
sluice_status st_bucket_read_image(pf_volume *volume, const char *key, bool from_store, pf_buffer *frame,
                                   bool *ret_intact, sluice_error *err);
/* Reads ROOT. The ETag is "" unless ROOT exists and cannot be decoded. */
sluice_status st_bucket_find_damaged_root(pf_objects *objects, char ret_etag[PF_ETAG_BYTES], sluice_error *err);
/* st_bucket_clear for that ROOT, which no handle can open. It has lost its term, so the caller checks the owner in between. */
sluice_status st_bucket_clear_damaged_root(pf_objects *objects, const char *etag, uint64_t term, sluice_error *err);

#endif
