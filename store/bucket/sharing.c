/*
 * See store/bucket/sharing.h. A shared file lies in the cache's incoming/ directory (cache.c).
 *
 * Lock rule: each user holds its first byte shared, and it is removed only under the exclusive lock of that byte.
 * Locking fails on a removed file, so all users have the same one.
 */
#include "store/bucket/sharing.h"
#include "platform/digest.h"
#include "platform/ids.h"
#include "platform/process/process.h"
#include "platform/s3/s3.h"
#include "store/bucket/internal.h"
#include <stdio.h>
#include <string.h>

#define OPENS_MAX 8u /* of a file that its last user removes meanwhile */

/* The store checks only the rights of the handle that swaps, so handles with different credentials must not meet. */
static void name_file(const bk_volume *bucket, uint64_t number, char ret_path[ST_SHARED_PATH_BYTES])
{
    const uint64_t parts[] = {pf_xxh64_of(bucket->location, strlen(bucket->location)), bucket->root.header.origin,
                              (uint64_t)pf_pid(), pf_s3_credentials_hash(bucket->objects), number};
    const pf_xxh128 hash = pf_xxh128_of(parts, sizeof parts);
    char name[PF_ID_TEXT];
    pf_id id;

    memcpy(&id, &hash, sizeof id);
    pf_id_text(&id, name);
    (void)snprintf(ret_path, ST_SHARED_PATH_BYTES, "incoming/%s", name);
}

static sluice_status open_and_lock(st_shared_file *shared, sluice_error *err)
{
    if (pf_create(shared->cache, shared->path, &shared->file, NULL) != SLUICE_OK)
        PF_TRY(pf_open(shared->cache, shared->path, PF_WRITE, &shared->file, err));
    const sluice_status status = pf_lock(shared->file, 0, 1, PF_LOCK_SHARED, PF_AT_ONCE, err);
    if (status != SLUICE_OK) {
        (void)pf_close(shared->file, NULL); /* nothing was written */
        shared->file = NULL;
    }
    return status;
}

sluice_status st_shared_file_open(pf_volume *volume, uint64_t number, st_shared_file *ret_shared, sluice_error *err)
{
    *ret_shared = (st_shared_file){.cache = volume->local};
    name_file(bk_of(volume), number, ret_shared->path);
    for (unsigned tries = 1; tries < OPENS_MAX; tries++) {
        if (open_and_lock(ret_shared, NULL) == SLUICE_OK)
            return SLUICE_OK;
        pf_backoff(tries, PF_FOREVER);
    }
    return open_and_lock(ret_shared, err);
}

void st_shared_file_close(st_shared_file *shared)
{
    if (pf_unlock(shared->file, 0, 1, NULL) == SLUICE_OK &&
        pf_lock(shared->file, 0, 1, PF_LOCK_EXCLUSIVE, PF_AT_ONCE, NULL) == SLUICE_OK)
        (void)pf_remove(shared->cache, shared->path, NULL); /* else it is an orphan */
    (void)pf_close(shared->file, NULL);                     /* nothing in it has to be durable */
    shared->file = NULL;
}

int64_t st_bucket_latency_ns(const pf_volume *volume)
{
    return ((const bk_volume *)volume)->latency_ns;
}

void st_bucket_hold_root(pf_volume *volume, bool hold)
{
    if (st_is_bucket(volume))
        bk_of(volume)->holds_root = hold;
}

void st_bucket_accept_root_since(pf_volume *volume, int64_t since_ns)
{
    if (st_is_bucket(volume))
        bk_of(volume)->fresh = bk_of(volume)->pulled_ns > since_ns;
}
