/*
 * The files that an input's path stands for. Every system shares this code, above pf_directory_list.
 */
#ifndef PLATFORM_FILES_EXPAND_H
#define PLATFORM_FILES_EXPAND_H

#include "platform/fail.h"
#include <stdint.h>

typedef struct pf_found {
    const char *path;
    uint64_t id[2]; /* equal for all paths of one regular file or object; zero if unknown */
    bool listed;    /* it is an entry of a directory, and no pattern chose it */
    bool linked;    /* the search followed a symbolic link to it */
    bool repeated;  /* it is a directory, which was skipped: another path leads to it, or it contains its own link */
} pf_found;

/* `found` is valid during the call. An error ends the search. */
typedef sluice_status pf_path_fn(void *context, const pf_found *found, sluice_error *err);

/* Offers the matches of a pattern (pattern.h) in byte order, and for a directory its tree in name order, without hidden
 * names and the directory `except`, which may be NULL. Any other path is offered as it is. A path that exists is no
 * pattern. No path is offered twice. USAGE if nothing matches, or if a directory cannot be read. */
sluice_status pf_path_expand(const char *path, const char *except, pf_path_fn *each, void *context, sluice_error *err);

#endif
