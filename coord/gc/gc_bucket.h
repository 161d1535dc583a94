/* The steps of a collection on an object store (gc_bucket.c) that a copy runs separately. */
#ifndef COORD_GC_GC_BUCKET_H
#define COORD_GC_GC_BUCKET_H

#include "platform/s3/versions.h"

/* Collects only replaced images, for which it reads no log. */
sluice_status gc_bucket_images(pf_volume *volume, sluice_error *err);
/* Deletes objects, listed as in co_gc_options.deferred, and their cached copies. */
sluice_status gc_bucket_delete(pf_volume *volume, const pf_buffer *keys, sluice_error *err);
pf_key_kind gc_bucket_classify_key(const char *key);

#endif
