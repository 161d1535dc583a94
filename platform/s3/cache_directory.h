/*
 * The directory for local copies of objects: SLUICE_CACHE_DIR, else sluice/ in XDG_CACHE_HOME or in ~/.cache.
 */
#ifndef PLATFORM_S3_CACHE_DIRECTORY_H
#define PLATFORM_S3_CACHE_DIRECTORY_H

#include "platform/volume/volume.h"

#define PF_CACHE_LAYOUT "sluice-cache-1" /* the subdirectory that has the files */

/* Creates it if need be, for this user only, and returns its absolute path without links. The caller frees it. */
sluice_status pf_cache_directory(char **ret_path, sluice_error *err);
/* USAGE if this user could not create or write it. Creates nothing, because root may be checking for another user. */
sluice_status pf_cache_directory_check(sluice_error *err);
/* pf_cache_directory, opened for writing. */
sluice_status pf_cache_directory_open(pf_volume **ret_volume, sluice_error *err);
/* From here on this process and its children keep their cache below `folder`. */
sluice_status pf_cache_directory_move(const char *folder, sluice_error *err);

/* Creates the directory of an open cache again after it was deleted. Files that are open stay valid. */
sluice_status pf_cache_directory_renew(pf_volume *cache, sluice_error *err);

#endif
