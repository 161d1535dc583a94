/*
 * A graph's volume on an object store (docs/internals/object-store.md). A path belongs to one of three zones:
 *
 *   tables/...    immutable objects. A new file is uploaded when it is synced; opening one fetches it into the cache
 *   derived/...   the same for index files, which pf_list and pf_stat_path do not cover (store/index/directory.c)
 *   attempts/...  scratch files in the cache directory, which the processes of one machine share
 *   the rest      metadata: a private copy, in memory, of the files that the object ROOT describes
 *
 * Metadata changes only in a transaction, which replaces ROOT by compare-and-swap and so commits all of its changes or
 * none. It commits only if nobody else has since its first read, so transactions need no locks; those on metadata files
 * exclude only the users of one handle. Other handles' commits appear at a refresh or after a lost race.
 */
#ifndef STORE_BUCKET_BUCKET_H
#define STORE_BUCKET_BUCKET_H

#include "platform/s3/objects.h"

#define ST_BUCKET_ROOT   "ROOT"
#define ST_BUCKET_IMAGES "log/" /* the prefix of metadata that has moved out of ROOT */

/* Reads ROOT. Without one the volume is empty, and its first transaction creates it. */
sluice_status st_bucket_open(const char *url, pf_access access, pf_volume **ret_volume, sluice_error *err);
/* The same on any store. Takes over `objects` and the writable volume `cache`, also on failure. `location` tells apart
 * the graphs that share a cache. */
sluice_status st_bucket_open_on(pf_objects *objects, const char *location, pf_volume *cache, uint64_t cache_bytes,
                                pf_access access, pf_volume **ret_volume, sluice_error *err);
/* st_bucket_open for a caller that may create the graph. USAGE if there is none yet, but one at a shorter prefix that
 * these credentials may read. */
sluice_status st_bucket_open_target(const char *url, pf_volume **ret_volume, sluice_error *err);
bool st_is_bucket(const pf_volume *volume);

/* ---- These accept any volume, and do nothing on another kind ---- */

/* Reads ROOT again, except in a transaction. FENCED if the graph was removed or replaced. */
sluice_status st_bucket_refresh(pf_volume *volume, sluice_error *err);
/* While set, the next refresh is skipped: for a caller that has read ROOT since its own request began. */
void st_bucket_set_fresh(pf_volume *volume, bool fresh);
/* While set, files are fetched again although they are cached, which replaces the cached copies. */
void st_bucket_distrust_cache(pf_volume *volume, bool distrust);
/* A call has ended: removes the copies that it kept beyond the bound of the cache. */
void st_bucket_release_copies(pf_volume *volume);
/* After a file has failed a check: downloads it again over its cached copy, which mappings of the copy then show. False
 * if there is no copy, if this call has downloaded the file twice, or if the download fails. `volume` may be NULL. */
bool st_bucket_repair_copy(pf_volume *volume, const char *path);
/* Before a file is copied unchecked: replaces a cached copy that this call has not downloaded. */
void st_bucket_renew_copy(pf_volume *volume, const char *path);
/* Removes the cached copies of a file, complete or partial. True if there was one. */
bool st_bucket_evict(pf_volume *volume, const char *path);

typedef struct st_transaction {
    void *context;
    /* Reads and changes the volume. After a lost race it runs again, on the winner's state. An error undoes it. */
    sluice_status (*run)(void *context, sluice_error *err);
    /* The changes of a run were undone: forget whatever was derived from them. May be NULL. */
    sluice_status (*undone)(void *context, sluice_error *err);
    pf_deadline deadline; /* LIVE_WRITER_CONTENTION once a race is lost after it */
} st_transaction;
/* On another kind of volume, or inside a transaction, only calls `run`. Otherwise an error after changes has
 * `committed` false, or unknown if the store could not tell. A run that changes nothing sends nothing. */
sluice_status st_bucket_transact(pf_volume *volume, const st_transaction *transaction, sluice_error *err);
/* Replaces ROOT with the same content, so that no request that anybody has sent before can still commit. */
sluice_status st_bucket_fence(pf_volume *volume, sluice_error *err);

/* ---- These require a bucket ---- */

pf_objects *st_bucket_objects(pf_volume *volume);
uint64_t st_bucket_sequence(const pf_volume *volume); /* of ROOT as last read; 0: there is none */
bool st_bucket_has_changes(const pf_volume *volume);  /* in the current transaction */
bool st_bucket_distrusts_cache(const pf_volume *volume);
uint64_t st_bucket_object_opens(const pf_volume *volume); /* of files below tables/ so far, cached or not */
/* In a transaction: moves a metadata file's content out of ROOT, into an object of its own. */
sluice_status st_bucket_store_image(pf_volume *volume, const char *path, sluice_error *err);
/* In a transaction: creates `to` with the content of such a file, without copying it. */
sluice_status st_bucket_share_image(pf_volume *volume, const char *from, const char *to, sluice_error *err);
/* Lists tables/ now. Until the next refresh, pf_stat_path answers from that listing and sends nothing. */
sluice_status st_bucket_list_objects(pf_volume *volume, sluice_error *err);

#define ST_PREFETCH_MAX 16u
typedef struct st_wanted_file {
    char path[160]; /* ST_PATH_MAX */
    uint64_t bytes;
} st_wanted_file;
/* Downloads, in parallel, those of the first *ret_taken files that are not cached: as many as fit in a quarter of the
 * cache, and at least one. `count` is at most ST_PREFETCH_MAX. A missing object is left for its reader to report. */
sluice_status st_bucket_prefetch(pf_volume *volume, const st_wanted_file *files, size_t count, size_t *ret_taken,
                                 sluice_error *err);
size_t st_bucket_prefetch_count(const pf_volume *volume, const st_wanted_file *files, size_t count); /* that number */

/* Adds an owner; each calls pf_volume_close once. */
void st_bucket_share(pf_volume *volume);
/* Requires that the prefix holds no graph and no foreign object (ALREADY_EXISTS), and that the server honours
 * conditional writes (UNSUPPORTED_FILESYSTEM). Then claims it, so that the same call accepts the objects of an
 * interrupted creation. */
sluice_status st_bucket_prepare(pf_volume *volume, sluice_error *err);

/* In a transaction that expires history. A reader that began before it, and then misses an object, is told
 * READ_SET_CHANGED instead of NOT_FOUND. */
void st_bucket_note_expiry(pf_volume *volume);
/* Is this key below ST_BUCKET_IMAGES one that no ROOT, from the one last read on, can name? */
bool st_bucket_image_is_garbage(const pf_volume *volume, const char *key);

/* The number of locks taken on metadata files so far. */
uint64_t st_bucket_lock_count(const pf_volume *volume);
/* The pins (locks in a file called "pins") that are held now and were taken after that count. */
typedef sluice_status st_bucket_pin_fn(void *context, const char *path, uint64_t byte, sluice_error *err);
sluice_status st_bucket_pins(pf_volume *volume, uint64_t since, st_bucket_pin_fn *each, void *context,
                             sluice_error *err);

#endif
