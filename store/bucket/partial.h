/*
 * Partial copies: the parts of an immutable object that readers have asked for, in a sparse file of the cache.
 *
 * A copy shows zeros where nothing was fetched, and may show anything after a power loss. So its reader verifies every
 * byte that it uses, and turns to the whole file when a check fails (store/fragment/ranged.h).
 *
 * A reader marks the ranges that it wants, fetches them, and then asks whether the copy has them. A fetch may succeed and
 * leave them missing: the object is gone, the copy was evicted, or the whole file has become cheaper.
 */
#ifndef STORE_BUCKET_PARTIAL_H
#define STORE_BUCKET_PARTIAL_H

#include "platform/volume/volume.h"

/* Smaller files are downloaded whole: one request then costs less than several rounds of them. */
#define ST_PARTIAL_FROM_BYTES (256u << 10)

typedef enum st_fetch {
    ST_FETCH_WHOLE,     /* the reader needs all of the file */
    ST_FETCH_ON_DEMAND, /* it finds out what it needs as it reads, and waits for each miss */
    ST_FETCH_PLANNED,   /* it names all its ranges in a few rounds */
    ST_FETCH_AHEAD      /* the same for a later reader, so a copy that another process is filling is skipped */
} st_fetch;

typedef struct st_partial st_partial;

/* Opens or creates the partial copy of an object of `bytes` bytes. *ret_partial is NULL if the file should be opened
 * whole: it is small, cached or in a directory, for example. */
sluice_status st_partial_open(pf_volume *volume, const char *path, uint64_t bytes, st_fetch mode,
                              st_partial **ret_partial, sluice_error *err);
/* On any thread, also after the volume was closed. NULL allowed. */
void st_partial_close(st_partial *partial);
/* The mapping, which shows later fetches. */
const uint8_t *st_partial_data(const st_partial *partial);
bool st_partial_has(const st_partial *partial, uint64_t offset, uint64_t length);
/* Adds a range within the file to the next fetch. */
void st_partial_want(st_partial *partial, uint64_t offset, uint64_t length);
/* Downloads, in parallel, what is wanted of at most ST_PREFETCH_MAX copies. NULL is skipped. */
sluice_status st_partials_fetch(pf_volume *volume, st_partial *const *partials, size_t count, st_fetch mode,
                                sluice_error *err);

#endif
