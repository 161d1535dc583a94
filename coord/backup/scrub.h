/*
 * Scrubbing checks the copy of one graph, and writes its lost or damaged files again. It runs concurrently with rounds.
 *
 * Each check reads the copy's cut, and then compares the names and sizes of the files that this cut needs with the
 * source's. With a budget it also compares their content, in the order of their paths, from a cursor.
 *
 *   1. A file that differs is only a suspect. It is written again if the source's newest state still needs it, and
 *      verify accepts the source's file. So neither damage nor erased data reaches the copy.
 *   2. Files are immutable and their names are unique, so even a replaced owner's late write harms nothing.
 *   3. The source's logs have moved on, so they cannot replace single files of metadata. Unless the cache has the
 *      object, such a copy is *broken*: its owner clears the metadata, and the next round is a first backup that
 *      reuses the data files.
 *
 * A backup *lags*: the source may have dropped the logs of its cut, and some of its files. So its own logs name the files
 * that it needs, and a file that the source no longer has is verified by its checksums. Nothing can repair that file.
 *
 * Crash rule: a killed check leaves each file as it was, missing or repaired, and a cleared copy is an unfinished first
 * backup. The next check or round continues.
 */
#ifndef COORD_BACKUP_SCRUB_H
#define COORD_BACKUP_SCRUB_H

#include "coord/backup/backup.h"
#include "store/fragment/sealed.h"

#define CO_SCRUB_REQUEST_BYTES (UINT64_C(1) << 20) /* cost as much as a request */

typedef struct co_scrub_cursor { /* zero: before the first file */
    char path[ST_PATH_MAX];
    uint64_t offset;
} co_scrub_cursor;

typedef struct co_scrub_spot { /* zero: none */
    uint64_t path_hash, offset;
} co_scrub_spot;

typedef struct co_scrub {
    const char *source, *copy;  /* their paths */
    const char *source_profile; /* of AWS; may be NULL */
    bool lags;
    uint64_t term, min_term; /* as in co_backup_hooks */
    co_owner_check owner;    /* precedes each write */
    /* Reports a file that was repaired, or with a cause one that was not. It gets the owner's context. */
    void (*report)(void *context, const char *path, const sluice_error *cause);
    uint64_t budget;        /* for reading; 0: none */
    co_scrub_cursor cursor; /* is advanced, and zeroed after the last file */
    co_scrub_spot recheck;  /* is compared in any case */

    /* Results */
    uint64_t cost;
    co_scrub_spot unrepaired; /* the first such difference */
    bool is_broken;           /* perhaps: a concurrent round can make it seem so */
    bool lacks_claim;
} co_scrub;

sluice_status co_scrub_check(co_scrub *scrub, sluice_error *err);

/* ---- scrub_metadata.c ---- */

/* Sets is_broken, or else reads the cut. The caller closes the volume and frees the cut, also on failure. */
sluice_status co_scrub_open_copy(co_scrub *scrub, pf_volume **ret_copy, st_cut *ret_cut, sluice_error *err);
sluice_status co_scrub_open_source(const co_scrub *scrub, st_graph **ret_source, sluice_error *err);
/* Clears the metadata if the copy is still broken, and sets is_broken accordingly. The caller excludes rounds, and has
 * verified the source. The copy's earlier states are lost. */
sluice_status co_scrub_clear(co_scrub *scrub, sluice_error *err);
void co_scrub_close_copy(co_scrub *scrub, pf_volume *copy); /* counts its requests; NULL allowed */

#endif
