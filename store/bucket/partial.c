/*
 * Partial copies (partial.h). The file has the object's bytes at their offsets, then a mark for each page that has been
 * fetched, then one byte that counts the misses of all its readers.
 *
 * Pages are written before their marks, a marked page is not written again, and a mark is a byte of its own. So processes
 * may fill a copy at once and die anywhere; the lock only saves downloads. Room is reserved before it is used, so a kill
 * leaves the cache's total too high.
 *
 * An open copy is only a mapping, because a process may have thousands. The volume holds descriptors for the few that the
 * current call has used last, so these can be filled even if the cache has no room for them.
 *
 * A miss takes as long as downloading a few megabytes. So a file is completed once its misses have cost about as much as
 * its download. The first few are free, so that one lookup never downloads a large file.
 */
#include "store/bucket/partial.h"
#include "platform/array.h"
#include "platform/check.h"
#include "platform/digest.h"
#include "platform/failpoint.h"
#include "store/bucket/heartbeat.h"
#include "store/bucket/internal.h"
#include <stdlib.h>
#include <string.h>

#define GAP_PAGES 2u /* a request also covers a gap of this size, or of a quarter of what follows it */

#define MISS_BYTES (4u << 20) /* beyond the free ones, a miss counts as a download of this size */

typedef struct miss_rule {
    const char *directory;    /* a part of the key */
    uint32_t free_misses;     /* of a file: enough for one lookup */
    uint32_t bulk_misses;     /* a call with so many in one directory gets no free ones there, */
    uint32_t bulk_miss_bytes; /* and each counts as this */
    uint32_t bulk_files;      /* a call that has completed so many files of a directory opens the others whole */
} miss_rule;

/* A search visits all index files, and reads less of each than of the one before. */
static const miss_rule rules[] = {
    {"/fragments/", 16, 48, 2u << 20, 2},
    {"derived/", 16, 64, 512u << 10, UINT32_MAX},
    {"", 8, 32, 2u << 20, 2},
};

#define DESCRIPTORS     (2 * (size_t)ST_PREFETCH_MAX)
#define HELD_BYTES_MIN  (UINT64_C(16) << 20) /* that descriptors may keep alive, or a quarter of the cache's bound */
#define DIRECTORY_SLOTS 1024u

enum { PRESENT = 1 };

struct st_partial {
    char key[3 * BK_NAME_BYTES], path[2 * BK_NAME_BYTES];
    pf_map map;
    uint64_t inode; /* the mapping keeps it from being used again */
    uint64_t bytes, pages, wanted_pages;
    bool wanted[];
};

typedef struct descriptor {
    char path[2 * BK_NAME_BYTES];
    pf_file *file; /* NULL: the slot is free */
    uint64_t inode, used, fetched_bytes;
} descriptor;

typedef struct directory_use {
    uint32_t misses, completed_files;
} directory_use;

typedef struct bk_partials { /* of the current call */
    descriptor descriptors[DESCRIPTORS];
    uint64_t clock;
    directory_use directories[DIRECTORY_SLOTS]; /* by a hash of the path; a collision only makes downloads earlier */
} bk_partials;

/* ---- descriptors ---- */

static void close_descriptor(descriptor *held)
{
    (void)pf_close(held->file, NULL); /* readers verify what was written */
    *held = (descriptor){0};
}

static descriptor *find_descriptor(bk_partials *all, const char *path)
{
    for (size_t i = 0; all && i < DESCRIPTORS; i++)
        if (strcmp(all->descriptors[i].path, path) == 0)
            return &all->descriptors[i];
    return NULL;
}

bool bk_partial_forget(bk_volume *bucket, const char *path)
{
    descriptor *held = find_descriptor(bucket->partials, path);
    if (held)
        close_descriptor(held);
    return held != NULL;
}

void bk_partials_release(bk_volume *bucket)
{
    for (size_t i = 0; bucket->partials && i < DESCRIPTORS; i++)
        close_descriptor(&bucket->partials->descriptors[i]);
    free(bucket->partials);
    bucket->partials = NULL;
}

/* Bounds the disk space of evicted copies. Not during a fetch. */
static void trim_descriptors(bk_volume *bucket)
{
    descriptor *all = bucket->partials->descriptors;

    for (size_t i = 0; i < DESCRIPTORS; i++) {
        uint64_t newer_bytes = 0;
        for (size_t k = 0; all[i].file && k < DESCRIPTORS; k++)
            newer_bytes += all[k].used > all[i].used ? all[k].fetched_bytes : 0;
        if (newer_bytes > HELD_BYTES_MIN && newer_bytes > bucket->cache_bytes / 4)
            close_descriptor(&all[i]);
    }
}

/* *ret_held is NULL if there is no copy. It stays valid for the next ST_PREFETCH_MAX calls. */
static sluice_status get_descriptor(bk_volume *bucket, const st_partial *partial, bool creates, descriptor **ret_held,
                                    sluice_error *err)
{
    bk_partials *all = bucket->partials;
    descriptor *held = find_descriptor(all, partial->path);
    pf_stat stat;

    *ret_held = NULL;
    if (!held) {
        held = all->descriptors;
        for (size_t i = 1; i < DESCRIPTORS; i++)
            if (all->descriptors[i].used < held->used)
                held = &all->descriptors[i];
        close_descriptor(held);
        PF_TRY(bk_cache_open_partial(bucket, partial->path, creates, &held->file, err));
        if (!held->file)
            return SLUICE_OK;
        PF_TRY(bk_cache_failure(pf_file_stat(held->file, &stat, err), err));
        if (stat.size <= partial->bytes + partial->pages)
            PF_TRY(bk_cache_failure(pf_write(held->file, partial->bytes + partial->pages, "", 1, err), err));
        memcpy(held->path, partial->path, sizeof held->path);
        held->inode = stat.inode;
    }
    held->used = ++all->clock;
    *ret_held = held;
    return SLUICE_OK;
}

/* ---- opening ---- */

static sluice_status prepare_call(bk_volume *bucket, sluice_error *err)
{
    PF_TRY(bk_cache_restore(bucket, err));
    return bucket->partials ? SLUICE_OK : PF_NEW(bucket->partials, 1, err);
}

static directory_use *find_use(bk_volume *bucket, const char *key)
{
    return &bucket->partials->directories[pf_xxh64_of(key, (size_t)(strrchr(key, '/') - key)) % DIRECTORY_SLOTS];
}

static const miss_rule *find_rule(const char *key)
{
    const miss_rule *rule = rules;
    while (!strstr(key, rule->directory))
        rule++;
    return rule;
}

static bool is_read_in_bulk(bk_volume *bucket, const char *key)
{
    return find_use(bucket, key)->completed_files >= find_rule(key)->bulk_files;
}

void st_partial_close(st_partial *partial)
{
    if (partial)
        pf_unmap(&partial->map);
    free(partial);
}

/* Leaves the mapping empty if there is no copy. */
static sluice_status map_copy(bk_volume *bucket, st_partial *partial, st_fetch mode, sluice_error *err)
{
    descriptor *held = NULL;

    PF_TRY(prepare_call(bucket, err));
    trim_descriptors(bucket);
    PF_TRY(get_descriptor(bucket, partial, mode != ST_FETCH_ON_DEMAND || !is_read_in_bulk(bucket, partial->key), &held,
                          err));
    if (!held)
        return SLUICE_OK;
    partial->inode = held->inode;
    return bk_cache_failure(pf_map_file(held->file, &partial->map, err), err);
}

sluice_status st_partial_open(pf_volume *volume, const char *path, uint64_t bytes, st_fetch mode,
                              st_partial **ret_partial, sluice_error *err)
{
    const uint64_t pages = bytes / BK_PAGE + (bytes % BK_PAGE > 0);
    bk_volume *bucket = bk_of(volume);

    *ret_partial = NULL;
    if (mode == ST_FETCH_WHOLE || bytes < ST_PARTIAL_FROM_BYTES || !st_is_bucket(volume) || bucket->distrusts_cache ||
        bk_cache_has(bucket, path))
        return SLUICE_OK;
    st_partial *partial = calloc(1, sizeof *partial + pages * sizeof(bool));
    if (!partial)
        return pf_fail_memory(err);
    partial->bytes = bytes;
    partial->pages = pages;
    PF_ALWAYS(strlen(path) < sizeof partial->key);
    memcpy(partial->key, path, strlen(path) + 1);
    bk_cache_partial_path(bucket, path, partial->path);
    const sluice_status status = map_copy(bucket, partial, mode, err);
    if (status != SLUICE_OK || partial->map.length != bytes + pages + 1) {
        st_partial_close(partial);
        return status;
    }
    bucket->object_opens++;
    *ret_partial = partial;
    return SLUICE_OK;
}

/* ---- pages ---- */

const uint8_t *st_partial_data(const st_partial *partial)
{
    return partial->map.data;
}

static bool has_page(const st_partial *partial, uint64_t page)
{
    return __atomic_load_n(&partial->map.data[partial->bytes + page], __ATOMIC_ACQUIRE) == PRESENT;
}

bool st_partial_has(const st_partial *partial, uint64_t offset, uint64_t length)
{
    PF_ASSERT(offset <= partial->bytes && length <= partial->bytes - offset);
    for (uint64_t page = offset / BK_PAGE; length > 0 && page * BK_PAGE < offset + length; page++)
        if (!has_page(partial, page))
            return false;
    return true;
}

void st_partial_want(st_partial *partial, uint64_t offset, uint64_t length)
{
    PF_ASSERT(offset <= partial->bytes && length <= partial->bytes - offset);
    for (uint64_t page = offset / BK_PAGE; length > 0 && page * BK_PAGE < offset + length; page++) {
        if (!partial->wanted[page] && !has_page(partial, page)) {
            partial->wanted[page] = true;
            partial->wanted_pages++;
        }
    }
}

/* Drops the wanted pages that another process has fetched meanwhile, and returns the number of present ones. */
static uint64_t review_pages(st_partial *partial)
{
    uint64_t present = 0;

    for (uint64_t page = 0; page < partial->pages; page++) {
        if (has_page(partial, page)) {
            present++;
            partial->wanted_pages -= partial->wanted[page];
            partial->wanted[page] = false;
        }
    }
    return present;
}

static void want_nothing(st_partial *partial)
{
    if (partial->wanted_pages > 0)
        memset(partial->wanted, 0, partial->pages * sizeof(bool));
    partial->wanted_pages = 0;
}

/* ---- ranges or the whole file ---- */

static bool is_whole_cheaper(bk_volume *bucket, const st_partial *partial, uint8_t misses)
{
    const miss_rule *rule = find_rule(partial->key);

    if (misses == UINT8_MAX || misses >= rule->free_misses + partial->bytes / MISS_BYTES)
        return true;
    if (find_use(bucket, partial->key)->misses >= rule->bulk_misses && misses >= partial->bytes / rule->bulk_miss_bytes)
        return true;
    return partial->wanted_pages > partial->pages / 3 * 2 || is_read_in_bulk(bucket, partial->key);
}

/* Counts a miss. If the whole file is cheaper, a copy that has much of it wants the rest. Another wants nothing, so its
 * reader downloads a complete copy, which serves every kind of reader. */
static sluice_status weigh_miss(bk_volume *bucket, st_partial *partial, pf_file *file, uint64_t present,
                                sluice_error *err)
{
    const uint64_t at = partial->bytes + partial->pages;
    const uint8_t misses = partial->map.data[at];

    find_use(bucket, partial->key)->misses++;
    if (!is_whole_cheaper(bucket, partial, misses))
        return bk_cache_failure(pf_write(file, at, &(uint8_t){(uint8_t)(misses + 1)}, 1, err), err);
    find_use(bucket, partial->key)->completed_files++;
    if (present > partial->pages / 8)
        st_partial_want(partial, 0, partial->bytes);
    else
        want_nothing(partial);
    return SLUICE_OK;
}

/* ---- fetching ---- */

typedef struct extent {
    st_partial *partial;
    descriptor *held;
    uint64_t first, end; /* pages */
    pf_object_stream stream;
} extent;

typedef struct fetch_plan {
    PF_ARRAY(extent) extents;
    uint64_t pages; /* of disk space */
} fetch_plan;

static uint64_t measure_extent(const extent *one)
{
    return (one->end == one->partial->pages ? one->partial->bytes : one->end * BK_PAGE) - one->first * BK_PAGE;
}

/* Skips the pages that are present: a reader may have verified them, and this reply may be damaged. */
static sluice_status write_extent(void *context, uint64_t offset, const void *bytes, size_t length, sluice_error *err)
{
    const extent *to = context;
    const uint64_t start = to->first * BK_PAGE + offset, end = start + length;

    if (offset + length > measure_extent(to))
        return pf_fail(err, SLUICE_IO, "the object store sent more than the requested range");
    for (uint64_t at = start, next; at < end; at = next) {
        const bool is_present = has_page(to->partial, at / BK_PAGE);
        next = (at / BK_PAGE + 1) * BK_PAGE;
        while (next < end && has_page(to->partial, next / BK_PAGE) == is_present)
            next += BK_PAGE;
        next = next < end ? next : end;
        if (!is_present)
            PF_TRY(bk_cache_failure(pf_write(to->held->file, at, (const uint8_t *)bytes + (at - start), next - at, err),
                                    err));
    }
    return SLUICE_OK;
}

static sluice_status add_extents(st_partial *partial, descriptor *held, fetch_plan *plan, sluice_error *err)
{
    extent *last = NULL;

    for (uint64_t first = 0, end = 0; first < partial->pages; first = ++end) {
        while (end < partial->pages && partial->wanted[end])
            end++;
        if (end == first)
            continue;
        if (!last || (first - last->end > GAP_PAGES && first - last->end > (end - first) / 4)) {
            PF_TRY(PF_ARRAY_PUSH(&plan->extents, err, (extent){partial, held, first, first, {0}}));
            last = &plan->extents.items[plan->extents.count - 1];
        }
        plan->pages += end - last->end;
        last->end = end;
    }
    return SLUICE_OK;
}

static sluice_status plan_copy(bk_volume *bucket, st_partial *partial, st_fetch mode, fetch_plan *plan,
                               sluice_error *err)
{
    const uint64_t present = review_pages(partial);
    descriptor *held = NULL;

    if (partial->wanted_pages == 0 || bk_cache_has(bucket, partial->key))
        return SLUICE_OK;
    PF_TRY(get_descriptor(bucket, partial, false, &held, err));
    if (!held || held->inode != partial->inode) /* evicted */
        return SLUICE_OK;
    if (mode == ST_FETCH_ON_DEMAND)
        PF_TRY(weigh_miss(bucket, partial, held->file, present, err));
    plan->pages += partial->pages / BK_PAGE + 2; /* the marks */
    return add_extents(partial, held, plan, err);
}

static sluice_status mark_extent(const extent *one, sluice_error *err)
{
    uint8_t marks[BK_PAGE];

    memset(marks, PRESENT, sizeof marks);
    one->held->fetched_bytes += measure_extent(one);
    for (uint64_t page = one->first; page < one->end; page += sizeof marks) {
        const size_t count = one->end - page < sizeof marks ? one->end - page : sizeof marks;
        PF_TRY(bk_cache_failure(pf_write(one->held->file, one->partial->bytes + page, marks, count, err), err));
    }
    return SLUICE_OK;
}

static sluice_status download(bk_volume *bucket, fetch_plan *plan, pf_object_request *gets, sluice_error *err)
{
    bool has_room = true;

    PF_TRY(bk_cache_reserve(bucket, plan->pages * BK_PAGE, &has_room, err));
    for (size_t i = 0; i < plan->extents.count; i++) {
        extent *one = &plan->extents.items[i];
        if (!has_room) /* it is used and not kept */
            PF_TRY(bk_cache_failure(pf_remove_if_there(bucket->base.local, one->partial->path, err), err));
        one->stream = (pf_object_stream){.context = one, .write = write_extent};
        gets[i] = (pf_object_request){.verb = PF_OBJECT_GET,
                                      .key = one->partial->key,
                                      .stream = &one->stream,
                                      .offset = one->first * BK_PAGE,
                                      .length = measure_extent(one)};
    }
    PF_TRY(bk_cache_download(bucket, gets, plan->extents.count, err));
    PF_TRY(PF_FAILPOINT(CACHE_BEFORE_ADMIT, err));
    for (size_t i = 0; i < plan->extents.count; i++)
        if (gets[i].outcome == PF_OBJECT_DONE && gets[i].size == gets[i].length)
            PF_TRY(mark_extent(&plan->extents.items[i], err));
    return SLUICE_OK;
}

sluice_status st_partials_fetch(pf_volume *volume, st_partial *const *partials, size_t count, st_fetch mode,
                                sluice_error *err)
{
    bk_volume *bucket = bk_of(volume);
    const bool waits = mode != ST_FETCH_AHEAD;
    bool locked[ST_PREFETCH_MAX] = {0};
    pf_object_request *gets = NULL;
    fetch_plan plan = {0};
    sluice_status status;

    PF_ASSERT(count <= (waits ? 1 : ST_PREFETCH_MAX)); /* nobody waits for a lock while holding another */
    st_bucket_heartbeat(volume);                       /* as when a file is opened */
    PF_GOTO(status, done, prepare_call(bucket, err));
    for (size_t i = 0; i < count; i++) {
        if (!partials[i] || partials[i]->wanted_pages == 0)
            continue;
        locked[i] = bk_cache_lock(bucket, partials[i]->path, waits);
        if (locked[i] || waits)
            PF_GOTO(status, done, plan_copy(bucket, partials[i], mode, &plan, err));
    }
    if (plan.extents.count > 0) {
        PF_GOTO(status, done, PF_NEW(gets, plan.extents.count, err));
        status = download(bucket, &plan, gets, err);
    }
done:
    for (size_t i = 0; i < count; i++) {
        if (!partials[i])
            continue;
        want_nothing(partials[i]);
        if (locked[i])
            bk_cache_unlock(bucket, partials[i]->path);
    }
    free(gets);
    PF_ARRAY_FREE(&plan.extents);
    return status;
}
