/*
 * A job whose processes are on several machines shares no cache directory. These functions supply what that directory
 * gives the processes of one machine: each other's scratch files, and unique names for new objects.
 */
#ifndef STORE_BUCKET_PEERS_H
#define STORE_BUCKET_PEERS_H

#include "platform/volume/volume.h"

/* They may use the volume. */
typedef struct st_bucket_peers {
    void *context;
    /* Is this scratch file one that only another machine has? */
    bool (*is_remote)(void *context, const char *path, uint64_t *ret_size);
    /* Opens such a file for reading. */
    sluice_status (*open)(void *context, const char *path, pf_file **ret_file, sluice_error *err);
    /* Before a file is created below tables/: ALREADY_EXISTS if any process has taken its name. NULL: only this machine's
     * processes can have. */
    sluice_status (*reserve)(void *context, const char *path, sluice_error *err);
    /* Before such files are uploaded: an error if the job has ended. May be NULL. */
    sluice_status (*check_job)(void *context, sluice_error *err);
} st_bucket_peers;

/* Requires a bucket. `peers` is borrowed until the next call; NULL: there are none. */
void st_bucket_set_peers(pf_volume *volume, const st_bucket_peers *peers);

#endif
