/*
 * The files below tables/, as objects with the same names. Directories exist implicitly.
 *
 * A task that runs again finds an unused name by exclusive creation. The store cannot decide that while an earlier
 * upload may still be under way, so a marker in the attempt's scratch directory does, or one among the job's peers
 * (peers.h).
 *
 * Listing any directory lists all of tables/ once. Until the next refresh that listing also answers for sizes and
 * existence, which otherwise come from the cache.
 */
#include "platform/array.h"
#include "platform/check.h"
#include "platform/failpoint.h"
#include "platform/ids.h"
#include "store/bucket/internal.h"
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---- the listing ---- */

void bk_listing_forget(bk_volume *bucket)
{
    for (size_t i = 0; i < bucket->listed_count; i++)
        free(bucket->listed[i].key);
    free(bucket->listed);
    bucket->listed = NULL;
    bucket->listed_count = bucket->listed_room = 0;
    bucket->is_listed = false;
}

void st_bucket_forget_objects(pf_volume *volume)
{
    bk_listing_forget(bk_of(volume));
}

static int compare_key(const void *key, const void *item)
{
    const bk_listed *listed = item;
    return strcmp(key, listed->key);
}

static size_t seek(const bk_volume *bucket, const char *key)
{
    return pf_items_lower_bound(bucket->listed, bucket->listed_count, sizeof(bk_listed), key, compare_key);
}

static bk_listed *find(const bk_volume *bucket, const char *key)
{
    size_t at = seek(bucket, key);
    return at < bucket->listed_count && strcmp(bucket->listed[at].key, key) == 0 ? &bucket->listed[at] : NULL;
}

static sluice_status add(void *context, const pf_object_entry *entry, sluice_error *err)
{
    bk_volume *bucket = context;

    if (bucket->listed_count == bucket->listed_room) {
        size_t room = bucket->listed_room ? 2 * bucket->listed_room : 256;
        bk_listed *grown = reallocarray(bucket->listed, room, sizeof *grown);
        if (!grown)
            return pf_fail_memory(err);
        bucket->listed = grown;
        bucket->listed_room = room;
    }
    char *key = strdup(entry->key);
    if (!key)
        return pf_fail_memory(err);
    size_t at = seek(bucket, key);
    memmove(bucket->listed + at + 1, bucket->listed + at, (bucket->listed_count++ - at) * sizeof *bucket->listed);
    bucket->listed[at] = (bk_listed){.key = key, .size = entry->size};
    return SLUICE_OK;
}

sluice_status st_bucket_list_objects(pf_volume *volume, sluice_error *err)
{
    bk_volume *bucket = bk_of(volume);
    sluice_status status =
        bucket->is_listed ? SLUICE_OK : pf_objects_list(bucket->objects, "tables/", add, bucket, err);
    if (status != SLUICE_OK)
        bk_listing_forget(bucket);
    bucket->is_listed = status == SLUICE_OK;
    return status;
}

/* `each` may refresh the volume, so every step seeks anew. */
sluice_status bk_table_list(bk_volume *bucket, const char *path, pf_list_fn *each, void *context, sluice_error *err)
{
    char from[PF_PATH_MAX + PF_COMPONENT_MAX + 3], name[PF_COMPONENT_MAX + 1];
    size_t prefix = (size_t)snprintf(from, sizeof from, "%s/", path);

    for (;;) {
        PF_TRY(st_bucket_list_objects(&bucket->base, err));
        size_t at = seek(bucket, from), length = 0;
        for (; at < bucket->listed_count && strncmp(bucket->listed[at].key, from, prefix) == 0; at++) {
            length = strcspn(bucket->listed[at].key + prefix, "/");
            if (length > 0 && length < sizeof name)
                break;
            length = 0; /* not a name of ours */
        }
        if (length == 0)
            return SLUICE_OK;
        bool is_folder = bucket->listed[at].key[prefix + length] == '/';
        memcpy(name, bucket->listed[at].key + prefix, length);
        name[length] = '\0';
        (void)snprintf(from + prefix, sizeof from - prefix, "%s%c", name, is_folder ? '/' + 1 : 1);
        PF_TRY(each(context, name, is_folder ? PF_KIND_FOLDER : PF_KIND_FILE, err));
    }
}

/* ---- reading ---- */

sluice_status bk_table_open(bk_volume *bucket, const char *path, pf_file **ret_file, sluice_error *err)
{
    bucket->object_opens++;
    PF_TRY(bk_cache_open(bucket, path, ret_file, err));
    if (*ret_file)
        return SLUICE_OK;
    PF_TRY(bk_missed(bucket, err));
    return pf_volume_fail(err, ENOENT, "opening", path);
}

uint64_t st_bucket_object_opens(const pf_volume *volume)
{
    return ((const bk_volume *)volume)->object_opens;
}

static bool is_folder(const char *path)
{
    unsigned slashes = 0;
    for (; *path; path++)
        slashes += *path == '/';
    return slashes < 3; /* tables/ID/KIND */
}

sluice_status bk_table_stat(bk_volume *bucket, const char *path, pf_stat *ret_stat, sluice_error *err)
{
    const bk_listed *listed = find(bucket, path);
    pf_file *file = NULL;

    *ret_stat = (pf_stat){.kind = is_folder(path) ? PF_KIND_FOLDER : PF_KIND_FILE, .links = 1};
    if (listed)
        ret_stat->size = ret_stat->allocated = listed->size;
    if (listed || is_folder(path))
        return SLUICE_OK;
    if (bucket->is_listed)
        return pf_volume_fail(err, ENOENT, "examining", path);
    PF_TRY(bk_table_open(bucket, path, &file, err)); /* it is opened next, so this saves a request */
    sluice_status status = pf_file_stat(file, ret_stat, err);
    (void)pf_close(file, NULL);
    return status;
}

/* ---- writing ---- */

/* A name of no attempt on this machine is the caller's to keep unique. */
static sluice_status reserve_name(bk_volume *bucket, const char *path, sluice_error *err)
{
    char folder[BK_NAME_BYTES], marker[2 * BK_NAME_BYTES];
    pf_file *file = NULL;

    if (bucket->peers && bucket->peers->reserve)
        return bucket->peers->reserve(bucket->peers->context, path, err);
    (void)snprintf(folder, sizeof folder, "attempts/%.*s", PF_ID_TEXT - 1, strrchr(path, '/') + 1);
    bk_cache_path(bucket, folder, path, marker);
    sluice_status status = pf_create(bucket->base.local, marker, &file, err);
    if (status != SLUICE_NOT_FOUND)
        return status == SLUICE_OK ? pf_close(file, err) : status;
    pf_error_clear(err);
    return SLUICE_OK;
}

sluice_status bk_table_create(bk_volume *bucket, const char *path, bk_file *file, sluice_error *err)
{
    if (find(bucket, path))
        return pf_volume_fail(err, EEXIST, "creating", path);
    PF_TRY(reserve_name(bucket, path, err));
    return bk_cache_begin(bucket, &file->incoming, err);
}

sluice_status st_bucket_upload(pf_file *const *files, size_t count, sluice_error *err)
{
    PF_ALWAYS(count > 0 && count <= ST_UPLOADS_MAX);
    bk_volume *bucket = bk_of(files[0]->volume);
    pf_object_request requests[ST_UPLOADS_MAX];

    if (bucket->peers && bucket->peers->check_job)
        PF_TRY(bucket->peers->check_job(bucket->peers->context, err));
    for (size_t i = 0; i < count; i++) {
        bk_file *file = (bk_file *)files[i];
        pf_stat stat;
        PF_ASSERT(files[i]->volume == &bucket->base && !file->node && !file->uploaded);
        file->uploaded = true;
        PF_TRY(pf_file_stat(file->incoming.file, &stat, err));
        requests[i] = (pf_object_request){
            .verb = PF_OBJECT_PUT, .key = file->base.path, .file = file->incoming.file, .length = stat.size};
    }
    PF_TRY(pf_objects_run(bucket->objects, requests, count, err));
    for (size_t i = 0; i < count; i++) {
        PF_TRY(PF_FAILPOINT(BUCKET_AFTER_UPLOAD, err));
        if (bucket->is_listed)
            PF_TRY(add(bucket, &(pf_object_entry){.key = requests[i].key, .size = requests[i].length}, err));
        PF_TRY(bk_cache_admit(bucket, &((bk_file *)files[i])->incoming, requests[i].key, err));
    }
    return SLUICE_OK;
}

sluice_status bk_table_remove(bk_volume *bucket, const char *path, sluice_error *err)
{
    bk_listed *listed = find(bucket, path);

    (void)st_bucket_evict(&bucket->base, path);
    PF_TRY(pf_objects_delete(bucket->objects, path, err));
    if (listed) {
        free(listed->key);
        memmove(listed, listed + 1, (size_t)(bucket->listed + --bucket->listed_count - listed) * sizeof *listed);
    }
    return SLUICE_OK;
}
