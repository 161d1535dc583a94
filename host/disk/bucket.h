/*
 * Hosting a graph on an object store. The supervisor never talks to the store. What it keeps in a graph's directory
 * goes into the graph's home, a directory in the cache, which is also the whole cache of that graph's runners.
 */
#ifndef HOST_DISK_BUCKET_H
#define HOST_DISK_BUCKET_H

#include "platform/ids.h"
#include "platform/volume/volume.h"

/* The directory for the host's own files: `path` itself, or for an s3:// address its home, which is created. The caller
 * frees it. */
sluice_status host_home_of(const char *path, char **ret_home, sluice_error *err);
/* Opens, for reading, the directory in which the graph's runners keep attempts/. */
sluice_status host_attempts_open(const char *path, pf_volume **ret_volume, sluice_error *err);
/* For a graph on an object store: are its settings valid, and could its home be made? Sends and creates nothing. */
sluice_status host_bucket_check(const char *path, const char *aws_profile, sluice_error *err);

/* A runner that has opened the graph leaves its id in the home, where the supervisor finds it. It is only a label, so a
 * failure is ignored, and reading leaves *id as it is. */
void host_home_keep_id(const char *home, const pf_id *id);
void host_home_read_id(pf_volume *home, pf_id *id);

#endif
