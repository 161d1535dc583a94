/*
 * Marks a graph that shares immutable files with another one by hard links (platform/volume/donor.h).
 *
 * There are two marks. PF_LINKS_FILE lets the volume read such files. The last byte of FORMAT is the other.
 * Both belong to the directory, so a backup has neither.
 *
 * Crash rule: a graph has both marks durably before its first link, and until after its last. PF_LINKS_FILE comes first and
 * goes last. Both calls can be repeated, and must not overlap.
 */
#ifndef STORE_GRAPH_SHARING_H
#define STORE_GRAPH_SHARING_H

#include "platform/volume/donor.h"

/* For a directory without FORMAT, call it again once that exists. */
sluice_status st_sharing_begin(pf_volume *volume, sluice_error *err);
/* Removes the marks, unless a file still has another link. */
sluice_status st_sharing_end(pf_volume *volume, sluice_error *err);

typedef struct st_sharing_usage {
    uint64_t own_bytes; /* of disk, which deleting the directory would free */
    uint64_t shared_bytes, shared_files;
} st_sharing_usage;
sluice_status st_sharing_measure(pf_volume *volume, st_sharing_usage *ret_usage, sluice_error *err);

#endif
