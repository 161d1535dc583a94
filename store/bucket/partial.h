/*
 * Partial copies: the parts of an immutable object that readers have asked for, in a sparse file of the cache.
 *
 * A copy shows zeros where nothing was fetched, and may show anything after a power loss. So its reader verifies every
 * byte that it uses, and turns to the whole file when a check fails.
 */
#ifndef STORE_BUCKET_PARTIAL_H
#define STORE_BUCKET_PARTIAL_H

#include "platform/volume/volume.h"

typedef struct st_partial st_partial;

/* Opens or creates the partial copy of a file of `bytes` bytes below tables/, and keeps other processes from fetching
 * into it. *ret_partial is NULL if the file should be opened whole: it is cached, for example. It is also NULL if
 * another process is at work on it and `waits` is false. */
sluice_status st_partial_open(pf_volume *volume, const char *path, uint64_t bytes, bool waits, st_partial **ret_partial,
                              sluice_error *err);
/* Adds a range within the file to the next fetch. */
void st_partial_want(st_partial *partial, uint64_t offset, uint64_t length);
/* Stores bytes that the caller has verified to be the object's, which saves fetching them. */
sluice_status st_partial_put(st_partial *partial, uint64_t offset, const void *bytes, size_t length, sluice_error *err);
/* Downloads, in parallel, what is wanted of these copies and missing. They are of one volume; NULL is skipped. A
 * missing or short object leaves its ranges missing. */
sluice_status st_partials_fetch(st_partial *const *partials, size_t count, sluice_error *err);
/* The mapping is longer than the file, shows later fetches, and outlives the copy. */
sluice_status st_partial_map(st_partial *partial, pf_map *ret_map, sluice_error *err);
void st_partial_close(st_partial *partial); /* NULL allowed */

#endif
