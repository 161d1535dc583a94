/*
 * The cache: local copies of immutable objects, shared by all graphs and processes that use the directory.
 *
 *   objects/<hash>  a complete copy. It is not synced: readers verify it, and replace one that a power loss has torn.
 *                   Or, under another hash, a partial copy (partial.c), which counts with the disk space that it takes
 *   incoming/<id>   a file being written, whose writer locks its first byte. Opening and evicting remove unlocked ones
 *   incoming/<id>.<hash>  a copy that one call keeps for itself, for as long as incoming/<id> is locked
 *   attempts/<id>/  a job's scratch files
 *   index           the bytes in objects/, then a table of last uses by hash. Byte 0 locks admission, others fetches
 *
 * The first digits of a hash depend only on the graph's location, so that all files of one graph can be found.
 *
 * Nothing here is authority. An eviction only unlinks, so open files and mappings stay valid; their space is freed when
 * they are closed. The total may be too high after a crash or a removal by hand, and each eviction counts again.
 */
#include "platform/bytes.h"
#include "platform/check.h"
#include "platform/digest.h"
#include "platform/failpoint.h"
#include "platform/ids.h"
#include "platform/reason.h"
#include "platform/s3/cache_directory.h"
#include "platform/s3/s3.h"
#include "platform/s3/store_failure.h"
#include "store/bucket/internal.h"
#include <inttypes.h>
#include <search.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define INDEX         "index"
#define USES_AT       4096u
#define USE_SLOTS     65536u
#define HASH_DIGITS   32u
#define GRAPH_DIGITS  8u
#define LOCK_WAIT_MS  2000
#define FETCH_WAIT_MS 10000
#define CREATES_MAX   8u /* of an incoming file that other processes take for an orphan */
#define FETCHES_MAX   3u /* of one object in one call; the last is kept */

sluice_status bk_cache_failure(sluice_status status, sluice_error *err)
{
    if (status == SLUICE_NOT_FOUND || status == SLUICE_CORRUPT || status == SLUICE_FENCED) {
        pf_error_clear(err);
        status = pf_fail(err, SLUICE_IO, "the cache directory was removed or damaged while in use");
    }
    if (status != SLUICE_OK)
        pf_hint(err, "SLUICE_CACHE_DIR names the cache, which is safe to delete, and SLUICE_CACHE_SIZE bounds it");
    return status;
}

static sluice_status unless_exists(sluice_status status, sluice_error *err)
{
    if (status != SLUICE_ALREADY_EXISTS)
        return status;
    pf_error_clear(err);
    return SLUICE_OK;
}

/* Holds the owner's lock while it removes, so a writer that has not locked its new file yet fails to and makes another. */
static sluice_status remove_orphan(void *context, const char *name, pf_kind kind, sluice_error *err)
{
    pf_volume *local = context;
    char owner[PF_ID_TEXT], path[2 * BK_NAME_BYTES];
    pf_file *file = NULL;
    pf_id id;

    (void)snprintf(owner, sizeof owner, "%.*s", PF_ID_TEXT - 1, name);
    if (kind != PF_KIND_FILE || !pf_id_parse(owner, &id))
        return SLUICE_OK;
    (void)snprintf(path, sizeof path, "incoming/%s", owner);
    sluice_status status = pf_open(local, path, PF_WRITE, &file, NULL);
    bool is_orphan = status == SLUICE_NOT_FOUND ||
                     (status == SLUICE_OK && pf_lock(file, 0, 1, PF_LOCK_EXCLUSIVE, PF_AT_ONCE, NULL) == SLUICE_OK);
    (void)snprintf(path, sizeof path, "incoming/%s", name);
    status = is_orphan ? pf_remove_if_there(local, path, err) : SLUICE_OK;
    (void)pf_close(file, NULL);
    return status;
}

sluice_status bk_cache_prepare(bk_volume *bucket, sluice_error *err)
{
    static const char *const folders[] = {"objects", "incoming", "attempts"};
    pf_volume *local = bucket->base.local;

    for (size_t i = 0; i < sizeof folders / sizeof *folders; i++)
        PF_TRY(bk_cache_failure(unless_exists(pf_make_folder(local, folders[i], err), err), err));
    PF_TRY(bk_cache_failure(pf_list(local, "incoming", remove_orphan, local, err), err));
    PF_TRY(bk_cache_failure(unless_exists(pf_create(local, INDEX, &bucket->cache_index, err), err), err));
    return bucket->cache_index ? SLUICE_OK
                               : bk_cache_failure(pf_open(local, INDEX, PF_WRITE, &bucket->cache_index, err), err);
}

sluice_status bk_cache_restore(bk_volume *bucket, sluice_error *err)
{
    pf_volume *local = bucket->base.local;
    pf_file *deleted = bucket->cache_index;

    if (local->simulated || local->left || pf_file_check_identity(deleted, NULL) == SLUICE_OK)
        return SLUICE_OK;
    st_bucket_release_copies(&bucket->base);
    PF_TRY(bk_cache_failure(pf_cache_directory_renew(local, err), err));
    bucket->cache_index = NULL;
    sluice_status status = bk_cache_prepare(bucket, err);
    if (status == SLUICE_OK)
        (void)pf_close(deleted, NULL);
    else
        bucket->cache_index = deleted;
    return status;
}

void bk_cache_path(const bk_volume *bucket, const char *folder, const char *key, char ret_path[2 * BK_NAME_BYTES])
{
    const pf_xxh128 parts[2] = {pf_xxh128_of(bucket->location, strlen(bucket->location)),
                                pf_xxh128_of(key, strlen(key))};
    char graph[PF_XXH128_TEXT], hash[PF_XXH128_TEXT];

    pf_xxh128_text(pf_xxh128_of(parts, sizeof parts), hash);
    pf_xxh128_text(parts[0], graph);
    memcpy(hash, graph, GRAPH_DIGITS);
    (void)snprintf(ret_path, 2 * (size_t)BK_NAME_BYTES, "%s/%s", folder, hash);
}

void bk_cache_partial_path(const bk_volume *bucket, const char *key, char ret_path[2 * BK_NAME_BYTES])
{
    char name[PF_PATH_MAX + 1];
    (void)snprintf(name, sizeof name, "/%s", key); /* no key begins with a slash */
    bk_cache_path(bucket, "objects", name, ret_path);
}

static bool remove_partial(bk_volume *bucket, const char *key)
{
    char path[2 * BK_NAME_BYTES];
    bk_cache_partial_path(bucket, key, path);
    const bool was_open = bk_partial_forget(bucket, path);
    return pf_remove(bucket->base.local, path, NULL) == SLUICE_OK || was_open;
}

/* ---- the index ---- */

/* What cannot be read counts as 0. */
static uint64_t read_number(bk_volume *bucket, uint64_t offset)
{
    uint8_t bytes[sizeof(uint64_t)] = {0};
    size_t got;
    return pf_read(bucket->cache_index, offset, bytes, sizeof bytes, &got, NULL) == SLUICE_OK ? pf_get_u64(bytes) : 0;
}

static uint64_t use_slot(const char *path)
{
    return USES_AT + pf_xxh64_of(path, strlen(path)) % USE_SLOTS * sizeof(uint64_t);
}

/* Below this total no uses are recorded, so that a small cache has a small index. A copy that has not been used since
 * then is among the least recently used anyway. */
static uint64_t tracking_threshold(const bk_volume *bucket)
{
    return bucket->cache_bytes / 16;
}

/* A use that is not recorded only makes the eviction earlier. */
static void note_use(bk_volume *bucket, const char *path)
{
    int64_t now = pf_wall_us();
    if (read_number(bucket, 0) >= tracking_threshold(bucket))
        (void)pf_write(bucket->cache_index, use_slot(path), &now, sizeof now, NULL);
}

/* ---- eviction ---- */

typedef struct copy {
    char path[sizeof "objects/" + HASH_DIGITS];
    uint64_t size, used;
} copy;

typedef struct census {
    bk_volume *bucket;
    pf_buffer copies;
    uint64_t total;
} census;

static sluice_status count_copy(void *context, const char *name, pf_kind kind, sluice_error *err)
{
    census *all = context;
    copy one = {0};
    pf_stat stat;

    if (kind != PF_KIND_FILE || strlen(name) != HASH_DIGITS)
        return SLUICE_OK;
    (void)snprintf(one.path, sizeof one.path, "objects/%s", name);
    if (pf_stat_path(all->bucket->base.local, one.path, &stat, NULL) != SLUICE_OK) /* removed meanwhile */
        return SLUICE_OK;
    one.size = stat.allocated < stat.size ? stat.allocated : stat.size;
    one.used = read_number(all->bucket, use_slot(one.path));
    all->total += one.size;
    return pf_buffer_append(&all->copies, &one, sizeof one, err);
}

static int by_use(const void *a, const void *b)
{
    const copy *left = a, *right = b;
    return (left->used > right->used) - (left->used < right->used);
}

/* Removes the least recently used copies until `size` more bytes leave an eighth of the cache free. */
static sluice_status evict(bk_volume *bucket, uint64_t size, uint64_t *ret_total, sluice_error *err)
{
    pf_volume *local = bucket->base.local;
    census all = {.bucket = bucket};
    sluice_status status;

    PF_GOTO(status, done, pf_list(local, "incoming", remove_orphan, local, err));
    PF_GOTO(status, done, pf_list(local, "objects", count_copy, &all, err));
    copy *copies = (void *)all.copies.data;
    size_t count = all.copies.length / sizeof *copies;
    if (count > 0)
        qsort(copies, count, sizeof *copies, by_use);
    for (size_t i = 0; i < count && all.total + size > bucket->cache_bytes - bucket->cache_bytes / 8; i++) {
        PF_GOTO(status, done, pf_remove_if_there(local, copies[i].path, err));
        all.total -= copies[i].size;
    }
    *ret_total = all.total;
done:
    pf_buffer_free(&all.copies);
    return status;
}

typedef struct graph_files {
    pf_volume *local;
    char hash[PF_XXH128_TEXT]; /* of the location */
} graph_files;

static sluice_status evict_if_of_graph(void *context, const char *name, pf_kind kind, sluice_error *err)
{
    const graph_files *files = context;
    char path[2 * BK_NAME_BYTES];
    if (kind != PF_KIND_FILE || strlen(name) != HASH_DIGITS || strncmp(name, files->hash, GRAPH_DIGITS) != 0)
        return SLUICE_OK;
    (void)snprintf(path, sizeof path, "objects/%s", name);
    return pf_remove_if_there(files->local, path, err);
}

static sluice_status evict_graph(pf_volume *local, const char *location, sluice_error *err)
{
    graph_files files = {.local = local};
    pf_xxh128_text(pf_xxh128_of(location, strlen(location)), files.hash);
    return bk_cache_failure(pf_list_if_there(local, "objects", evict_if_of_graph, &files, err), err);
}

sluice_status st_bucket_evict_graph(pf_volume *volume, sluice_error *err)
{
    st_bucket_release_copies(volume);
    return evict_graph(volume->local, bk_of(volume)->location, err);
}

sluice_status st_bucket_evict_graph_at(const char *url, sluice_error *err)
{
    pf_objects *objects = NULL;
    pf_volume *local = NULL;
    PF_TRY(pf_s3_open(url, &objects, err));
    sluice_status status = pf_cache_directory_open(&local, err);
    if (status == SLUICE_OK)
        status = evict_graph(local, pf_s3_location(objects), err);
    pf_volume_close(local);
    pf_objects_close(objects);
    return status;
}

/* ---- kept copies ----
 *
 * A step may open a file once for each row. If the cache cannot hold that step's files, each row would cost a download.
 * So a call keeps for itself, beyond the bound, what it has had to fetch repeatedly. */

typedef struct fetched {
    char path[sizeof "objects/" + HASH_DIGITS]; /* first, so that a path is a key of the tree */
    unsigned times;
    bool is_abandoned;                          /* a partial copy that has failed a check */
    char kept[BK_NAME_BYTES + 1 + HASH_DIGITS]; /* or empty */
    pf_volume *local;
} fetched;

static int by_path(const void *a, const void *b)
{
    return strcmp(a, b);
}

static fetched *find_fetched(bk_volume *bucket, const char *path)
{
    fetched **found = tfind(path, &bucket->fetched, by_path);
    return found ? *found : NULL;
}

static sluice_status count_fetch(bk_volume *bucket, const char *path, fetched **ret_object, sluice_error *err)
{
    fetched *object = find_fetched(bucket, path);

    if (!object && (object = calloc(1, sizeof *object))) {
        memcpy(object->path, path, sizeof object->path);
        object->local = bucket->base.local;
        if (!tsearch(object, &bucket->fetched, by_path)) {
            free(object);
            object = NULL;
        }
    }
    *ret_object = object;
    if (!object)
        return pf_fail_memory(err);
    object->times++;
    return SLUICE_OK;
}

static sluice_status keep(bk_volume *bucket, bk_incoming *incoming, fetched *object, sluice_error *err)
{
    if (!bucket->keeper.file)
        PF_TRY(bk_cache_begin(bucket, &bucket->keeper, err));
    (void)snprintf(object->kept, sizeof object->kept, "%s.%.*s", bucket->keeper.path, (int)HASH_DIGITS,
                   object->path + strlen("objects/"));
    return bk_cache_failure(unless_exists(pf_publish(object->local, incoming->path, object->kept, err), err), err);
}

static bool remove_kept(const fetched *object)
{
    return object && object->kept[0] && pf_remove(object->local, object->kept, NULL) == SLUICE_OK;
}

static void forget_fetched(void *object)
{
    (void)remove_kept(object); /* else an eviction does */
    free(object);
}

void st_bucket_release_copies(pf_volume *volume)
{
    if (!st_is_bucket(volume))
        return;
    bk_partials_release(bk_of(volume));
    tdestroy(bk_of(volume)->fetched, forget_fetched);
    bk_of(volume)->fetched = NULL;
    bk_cache_end(bk_of(volume), &bk_of(volume)->keeper);
}

/* ---- distrust ---- */

bool st_bucket_evict(pf_volume *volume, const char *path)
{
    char cached[2 * BK_NAME_BYTES];
    if (!st_is_bucket(volume))
        return false;
    bk_cache_path(bk_of(volume), "objects", path, cached);
    bool was_kept = remove_kept(find_fetched(bk_of(volume), cached));
    bool was_partial = remove_partial(bk_of(volume), path);
    return pf_remove(volume->local, cached, NULL) == SLUICE_OK || was_kept || was_partial;
}

/* Other readers of the copy lose nothing: the bytes that they have verified are written again as they are. */
static bool fetch_in_place(pf_volume *volume, const char *path, unsigned fetches_max)
{
    bk_volume *bucket = bk_of(volume);
    pf_object_request get = {.verb = PF_OBJECT_GET, .key = path};
    char cached[2 * BK_NAME_BYTES];
    fetched *object;
    pf_stat stat;

    if (!volume || !st_is_bucket(volume))
        return false;
    bk_cache_path(bucket, "objects", path, cached);
    object = find_fetched(bucket, cached);
    if ((object && object->times >= fetches_max) ||
        pf_open(volume->local, cached, PF_WRITE, &get.file, NULL) != SLUICE_OK)
        return false;
    bool repaired = count_fetch(bucket, cached, &object, NULL) == SLUICE_OK &&
                    pf_objects_run(bucket->objects, &get, 1, NULL) == SLUICE_OK && get.outcome == PF_OBJECT_DONE &&
                    pf_file_stat(get.file, &stat, NULL) == SLUICE_OK;
    (void)pf_close(get.file, NULL);
    if (!repaired || stat.size != get.size) /* a copy that is too long was never mapped; opening fetches another */
        (void)st_bucket_evict(volume, path);
    return repaired;
}

/* Removes a partial copy, and makes the rest of the call open the file whole. True at most once. */
static bool abandon_partial(bk_volume *bucket, const char *key)
{
    char path[2 * BK_NAME_BYTES];
    fetched *object;

    bk_cache_partial_path(bucket, key, path);
    if (!remove_partial(bucket, key) || count_fetch(bucket, path, &object, NULL) != SLUICE_OK || object->is_abandoned)
        return false;
    object->is_abandoned = true;
    return true;
}

bool st_bucket_repair_copy(pf_volume *volume, const char *path)
{
    return fetch_in_place(volume, path, 2) || (volume && st_is_bucket(volume) && abandon_partial(bk_of(volume), path));
}

void st_bucket_renew_copy(pf_volume *volume, const char *path)
{
    (void)fetch_in_place(volume, path, 1); /* after a failure, opening the file fetches it or says why not */
}

void st_bucket_distrust_cache(pf_volume *volume, bool distrust)
{
    if (st_is_bucket(volume))
        bk_of(volume)->distrusts_cache = distrust;
}

bool st_bucket_distrusts_cache(const pf_volume *volume)
{
    return ((const bk_volume *)volume)->distrusts_cache;
}

/* ---- admission ---- */

static sluice_status create_incoming(bk_volume *bucket, bk_incoming *ret_incoming, sluice_error *err)
{
    char name[PF_ID_TEXT];
    pf_id id = pf_id_new();

    pf_id_text(&id, name);
    *ret_incoming = (bk_incoming){0};
    (void)snprintf(ret_incoming->path, sizeof ret_incoming->path, "incoming/%s", name);
    sluice_status status = pf_create(bucket->base.local, ret_incoming->path, &ret_incoming->file, err);
    if (status == SLUICE_OK)
        status = pf_lock(ret_incoming->file, 0, 1, PF_LOCK_SHARED, PF_AT_ONCE, err);
    if (status != SLUICE_OK)
        bk_cache_end(bucket, ret_incoming);
    return status;
}

sluice_status bk_cache_begin(bk_volume *bucket, bk_incoming *ret_incoming, sluice_error *err)
{
    for (unsigned tries = 1;; tries++) {
        sluice_status status = create_incoming(bucket, ret_incoming, err);
        bool was_taken = status == SLUICE_LIVE_WRITER_CONTENTION || status == SLUICE_FENCED || status == SLUICE_CORRUPT;
        if (!was_taken || tries == CREATES_MAX)
            return bk_cache_failure(status, err);
        pf_error_clear(err);
    }
}

void bk_cache_end(bk_volume *bucket, bk_incoming *incoming)
{
    (void)pf_close(incoming->file, NULL);
    if (incoming->path[0])
        (void)pf_remove(bucket->base.local, incoming->path, NULL); /* else an eviction does */
    *incoming = (bk_incoming){0};
}

/* Under the lock. The total rises first, so that a crash leaves it too high. */
static sluice_status make_room(bk_volume *bucket, uint64_t size, sluice_error *err)
{
    uint64_t total = read_number(bucket, 0);
    const uint64_t threshold = tracking_threshold(bucket);
    const bool reaches_threshold = total < threshold && size >= threshold - total; /* it may count removed copies */

    if (total == 0 || reaches_threshold || total > bucket->cache_bytes - size)
        PF_TRY(evict(bucket, size, &total, err));
    total += size;
    if (reaches_threshold && total > threshold / 2 && total < threshold) /* else it would soon count again */
        total = threshold;
    return pf_write(bucket->cache_index, 0, &total, sizeof total, err);
}

/* False for more than the cache can hold, and behind a stopped process. The file is then simply not kept. */
static bool begin_admission(bk_volume *bucket, uint64_t size)
{
    return size <= bucket->cache_bytes &&
           pf_lock(bucket->cache_index, 0, 1, PF_LOCK_EXCLUSIVE, pf_deadline_in_ms(LOCK_WAIT_MS), NULL) == SLUICE_OK;
}

sluice_status bk_cache_reserve(bk_volume *bucket, uint64_t size, bool *ret_reserved, sluice_error *err)
{
    *ret_reserved = begin_admission(bucket, size);
    if (!*ret_reserved)
        return SLUICE_OK;
    sluice_status status = make_room(bucket, size, err);
    (void)pf_unlock(bucket->cache_index, 0, 1, NULL);
    return bk_cache_failure(status, err);
}

static sluice_status enter(bk_volume *bucket, bk_incoming *incoming, const char *path, uint64_t size, sluice_error *err)
{
    PF_TRY(make_room(bucket, size, err));
    note_use(bucket, path);
    PF_TRY(PF_FAILPOINT(CACHE_BEFORE_ADMIT, err));
    sluice_status status = pf_publish(bucket->base.local, incoming->path, path, err);
    if (status == SLUICE_OK)
        incoming->path[0] = '\0';
    return unless_exists(status, err);
}

sluice_status bk_cache_admit(bk_volume *bucket, bk_incoming *incoming, const char *key, sluice_error *err)
{
    char path[2 * BK_NAME_BYTES];
    pf_stat stat;

    PF_TRY(bk_cache_failure(pf_file_stat(incoming->file, &stat, err), err));
    if (!begin_admission(bucket, stat.size))
        return SLUICE_OK;
    bk_cache_path(bucket, "objects", key, path);
    sluice_status status = enter(bucket, incoming, path, stat.size, err);
    (void)pf_unlock(bucket->cache_index, 0, 1, NULL);
    return bk_cache_failure(status, err);
}

/* ---- downloads ---- */

typedef struct download {
    const char *key;
    char path[2 * BK_NAME_BYTES];
    bk_incoming incoming;
    bool locked, found;
} download;

static uint64_t fetch_lock(const char *path)
{
    return 1 + (pf_xxh64_of(path, strlen(path)) >> 2);
}

bool bk_cache_lock(bk_volume *bucket, const char *path, bool waits)
{
    return pf_lock(bucket->cache_index, fetch_lock(path), 1, PF_LOCK_EXCLUSIVE,
                   waits ? pf_deadline_in_ms(FETCH_WAIT_MS) : PF_AT_ONCE, NULL) == SLUICE_OK;
}

void bk_cache_unlock(bk_volume *bucket, const char *path)
{
    (void)pf_unlock(bucket->cache_index, fetch_lock(path), 1, NULL);
}

static download begin_download(bk_volume *bucket, const char *key, bool waits)
{
    download one = {.key = key};
    bk_cache_path(bucket, "objects", key, one.path);
    one.locked = bk_cache_lock(bucket, one.path, waits);
    return one;
}

static void end_download(bk_volume *bucket, download *one)
{
    bk_cache_end(bucket, &one->incoming);
    if (one->locked)
        bk_cache_unlock(bucket, one->path);
}

sluice_status bk_cache_download(bk_volume *bucket, pf_object_request *gets, size_t count, sluice_error *err)
{
    sluice_status status = pf_objects_run(bucket->objects, gets, count, err);
    return status == SLUICE_NOT_FOUND
               ? pf_blame_store(pf_fail(err, SLUICE_IO, "the bucket no longer exists"), PF_REASON_STORE_SETUP, err)
               : status;
}

/* The files of the objects that were found stay open. */
static sluice_status fetch(bk_volume *bucket, download *all, size_t count, sluice_error *err)
{
    pf_object_request gets[ST_PREFETCH_MAX];

    for (size_t i = 0; i < count; i++) {
        PF_TRY(bk_cache_begin(bucket, &all[i].incoming, err));
        gets[i] = (pf_object_request){.verb = PF_OBJECT_GET, .key = all[i].key, .file = all[i].incoming.file};
    }
    PF_TRY(bk_cache_download(bucket, gets, count, err));
    for (size_t i = 0; i < count; i++) {
        fetched *object;
        all[i].found = gets[i].outcome == PF_OBJECT_DONE;
        if (!all[i].found)
            continue;
        (void)remove_partial(bucket, all[i].key);
        PF_TRY(count_fetch(bucket, all[i].path, &object, err));
        PF_TRY(object->times < FETCHES_MAX ? bk_cache_admit(bucket, &all[i].incoming, all[i].key, err)
                                           : keep(bucket, &all[i].incoming, object, err));
    }
    return SLUICE_OK;
}

static sluice_status fetch_one(bk_volume *bucket, const char *key, pf_file **ret_file, sluice_error *err)
{
    download one = begin_download(bucket, key, true);
    sluice_status status = pf_open(bucket->base.local, one.path, PF_READ, ret_file, NULL);

    if (status != SLUICE_OK && (status = fetch(bucket, &one, 1, err)) == SLUICE_OK && one.found) {
        *ret_file = one.incoming.file;
        one.incoming.file = NULL;
    }
    end_download(bucket, &one);
    return status;
}

/* An object that this call has fetched before was evicted since. Fetching it early again would only evict others. */
static bool is_worth_prefetching(bk_volume *bucket, const download *one)
{
    pf_stat stat;
    if (!one->locked || find_fetched(bucket, one->path))
        return false;
    if (pf_stat_path(bucket->base.local, one->path, &stat, NULL) != SLUICE_OK)
        return true;
    note_use(bucket, one->path); /* so that the others do not evict it */
    return false;
}

size_t st_bucket_prefetch_count(const pf_volume *volume, const st_wanted_file *files, size_t count)
{
    size_t fitting = 0;
    for (uint64_t room = ((const bk_volume *)volume)->cache_bytes / 4; fitting < count && files[fitting].bytes <= room;
         fitting++)
        room -= files[fitting].bytes;
    return fitting == 0 && count > 0 ? 1 : fitting;
}

sluice_status st_bucket_prefetch(pf_volume *volume, const st_wanted_file *files, size_t count, size_t *ret_taken,
                                 sluice_error *err)
{
    bk_volume *bucket = bk_of(volume);
    download all[ST_PREFETCH_MAX];
    size_t fitting = st_bucket_prefetch_count(volume, files, count), wanted = 0;

    PF_ASSERT(count <= ST_PREFETCH_MAX);
    *ret_taken = fitting;
    if (fitting < 2 || bucket->distrusts_cache) /* opening the file will fetch it */
        return SLUICE_OK;
    PF_TRY(bk_cache_restore(bucket, err));
    for (size_t i = 0; i < fitting; i++) {
        all[wanted] = begin_download(bucket, files[i].path, false);
        if (is_worth_prefetching(bucket, &all[wanted]))
            wanted++;
        else
            end_download(bucket, &all[wanted]);
    }
    sluice_status status = fetch(bucket, all, wanted, err);
    for (size_t i = 0; i < wanted; i++)
        end_download(bucket, &all[i]);
    return status;
}

sluice_status bk_cache_open(bk_volume *bucket, const char *key, pf_file **ret_file, sluice_error *err)
{
    char path[2 * BK_NAME_BYTES];

    *ret_file = NULL;
    bk_cache_path(bucket, "objects", key, path);
    const fetched *object = find_fetched(bucket, path);
    if (bucket->distrusts_cache && !object)
        (void)st_bucket_evict(&bucket->base, key);
    if (object && object->kept[0] && pf_open(object->local, object->kept, PF_READ, ret_file, NULL) == SLUICE_OK)
        return SLUICE_OK;
    if (pf_open(bucket->base.local, path, PF_READ, ret_file, NULL) != SLUICE_OK) {
        PF_TRY(bk_cache_restore(bucket, err));
        return fetch_one(bucket, key, ret_file, err);
    }
    note_use(bucket, path);
    return SLUICE_OK;
}

bool bk_cache_has(bk_volume *bucket, const char *key)
{
    char path[2 * BK_NAME_BYTES];
    pf_stat stat;

    bk_cache_path(bucket, "objects", key, path);
    const fetched *object = find_fetched(bucket, path);
    return (object && object->kept[0]) || pf_stat_path(bucket->base.local, path, &stat, NULL) == SLUICE_OK;
}

sluice_status bk_cache_open_partial(bk_volume *bucket, const char *path, bool creates, pf_file **ret_file,
                                    sluice_error *err)
{
    fetched *object = find_fetched(bucket, path);

    *ret_file = NULL;
    if (object && object->is_abandoned)
        return SLUICE_OK;
    note_use(bucket, path);
    if (pf_open(bucket->base.local, path, PF_WRITE, ret_file, NULL) == SLUICE_OK || !creates)
        return SLUICE_OK;
    PF_TRY(count_fetch(bucket, path, &object, err));
    if (object->times >= FETCHES_MAX)
        return SLUICE_OK;
    PF_TRY(bk_cache_failure(unless_exists(pf_create(bucket->base.local, path, ret_file, err), err), err));
    if (!*ret_file) /* another process was first; if its copy is gone again, there is none */
        (void)pf_open(bucket->base.local, path, PF_WRITE, ret_file, NULL);
    return SLUICE_OK;
}
