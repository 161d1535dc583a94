/*
 * The spool holds the results of tasks, as small files in the attempt's directory.
 *
 * Crash rules: a result is written under a temporary name and then renamed, so it is complete or absent even if its
 * worker dies. Nothing is synced. After a power loss the attempt is dead, so no process reads its results, and its
 * staged files are orphaned.
 */
#ifndef WORKER_SINK_SPOOL_H
#define WORKER_SINK_SPOOL_H

#include "platform/buffer.h"
#include "platform/ids.h"
#include "platform/volume/volume.h"

#define WK_SPOOL_NAME 64u        /* room for a name */
#define WK_SPOOL_PATH 160u       /* room for "attempts/<id>/<name>" */
#define WK_SCRATCH    ".scratch" /* in the name of a file that only the tasks and leaders of its job read */

typedef struct wk_spool {
    pf_volume *volume;
    char folder[64]; /* "attempts/<id>" */
    pf_id attempt;
} wk_spool;

/* A file that is made piece by piece, whole or absent like any other. */
typedef struct wk_spool_file {
    const wk_spool *spool;
    pf_file *file;
    uint64_t length;
    char path[WK_SPOOL_PATH], temporary[WK_SPOOL_PATH + 32];
} wk_spool_file;
sluice_status wk_spool_begin(const wk_spool *spool, const char *name, wk_spool_file *ret_file, sluice_error *err);
sluice_status wk_spool_append(wk_spool_file *file, const void *bytes, size_t length, sluice_error *err);
/* Publishes it; like wk_spool_put. The file is gone in any case. */
sluice_status wk_spool_end(wk_spool_file *file, bool *ret_first, sluice_error *err);
void wk_spool_abandon(wk_spool_file *file); /* gives its space back */
/* Gives back the space of files of this name that were begun and never ended. Whoever still writes one fails to end it.
 */
sluice_status wk_spool_clean(const wk_spool *spool, const char *name, sluice_error *err);

/* Removes the files that have WK_SCRATCH in their name. Several processes may do so at once, and then share the work. */
sluice_status wk_spool_drop_scratch(const wk_spool *spool, sluice_error *err);

/* Publishes a result. Somebody else's equal work may have been faster: *ret_first tells (NULL allowed); theirs stands.
 */
sluice_status wk_spool_put(const wk_spool *spool, const char *name, const void *bytes, size_t length, bool *ret_first,
                           sluice_error *err);
/* Reads one, whole; *ret_found false when there is none. The buffer is emptied first. */
sluice_status wk_spool_get(const wk_spool *spool, const char *name, pf_buffer *ret_bytes, bool *ret_found,
                           sluice_error *err);
/* A part of one that there must be. The buffer is emptied first. */
sluice_status wk_spool_get_range(const wk_spool *spool, const char *name, uint64_t offset, size_t length,
                                 pf_buffer *ret_bytes, sluice_error *err);
/* Maps one that there must be. */
sluice_status wk_spool_map(const wk_spool *spool, const char *name, pf_map *ret_map, sluice_error *err);
/* Is there one? */
sluice_status wk_spool_has(const wk_spool *spool, const char *name, bool *ret_found, sluice_error *err);
void wk_spool_path(const wk_spool *spool, const char *name, char ret_path[WK_SPOOL_PATH]);

#endif
