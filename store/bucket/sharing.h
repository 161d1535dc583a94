/*
 * Support for writes that share a swap (coord/queue/combine.h): a file in which the handles of one process meet, and one
 * read of ROOT for several calls.
 */
#ifndef STORE_BUCKET_SHARING_H
#define STORE_BUCKET_SHARING_H

#include "platform/volume/volume.h"

#define ST_SHARED_PATH_BYTES 64u
#define ST_SHARED_FIRST_LOCK 1u /* the bytes from here on are the caller's to lock */

/* A file in the cache directory that exists while any handle has it open. If its process dies, the cache removes it
 * like any other orphan. */
typedef struct st_shared_file {
    pf_volume *cache;
    pf_file *file; /* NULL: closed */
    char path[ST_SHARED_PATH_BYTES];
} st_shared_file;

/* Opens or creates the file that this process has for the graph and the handle's credentials under `number`.
 * Requires a bucket. */
sluice_status st_shared_file_open(pf_volume *volume, uint64_t number, st_shared_file *ret_shared, sluice_error *err);
void st_shared_file_close(st_shared_file *shared);

/* The duration of the handle's last read of ROOT. Requires a bucket. */
int64_t st_bucket_latency_ns(const pf_volume *volume);
/* While set, st_bucket_refresh does not read ROOT. It is for calls that all began before the last read, and that wait
 * for no other writer. Accepts any volume. */
void st_bucket_hold_root(pf_volume *volume, bool hold);
/* Skips the next refresh if the handle has asked for ROOT after this monotonic time. Accepts any volume. */
void st_bucket_accept_root_since(pf_volume *volume, int64_t since_ns);

#endif
