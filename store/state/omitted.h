/*
 * Placeholders for the runs and adjacency that a backup or restore has omitted, because its source had lost or damaged them.
 *
 * Every retained commit names its files with their digests, so a rebuilt file needs a new commit, and earlier commits
 * would still lack theirs. A placeholder has the file's name instead. Readers treat it as a missing file and use the
 * fragments, `index` replaces it at a branch's head, and verify accepts it. Its content tells it from a truncated file.
 */
#ifndef STORE_STATE_OMITTED_H
#define STORE_STATE_OMITTED_H

#include "platform/volume/volume.h"

#define ST_OMITTED_CONTENT "SLUICEO1"
#define ST_OMITTED_BYTES   (sizeof ST_OMITTED_CONTENT - 1)

/* Is this the path of a file that can be rebuilt from fragments? */
bool st_may_omit(const char *path);
/* Is there a placeholder at this path? False also if the file cannot be read. */
bool st_is_omitted(pf_volume *volume, const char *path);

#endif
