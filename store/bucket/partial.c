/*
 * Partial copies (partial.h). The file has the object's bytes at their offsets, then a mark for each page that has been
 * fetched, then one byte that gives the file its length.
 *
 * Pages are written before their marks, always with the same bytes, and a mark is a byte of its own. So processes may
 * fill a copy at once and die anywhere; the lock only saves downloads. Room is reserved before it is used, so a kill
 * leaves the cache's total too high.
 */
#include "store/bucket/partial.h"
#include "platform/check.h"
#include "platform/failpoint.h"
#include "store/bucket/internal.h"
#include <stdlib.h>
#include <string.h>

#define GAP_PAGES 2u /* a request also covers a gap of this size, or of a quarter of what follows it */

enum { MISSING, PRESENT, WANTED };

struct st_partial {
    bk_volume *bucket;
    char key[sizeof((st_wanted_file *)0)->path], path[2 * BK_NAME_BYTES];
    pf_file *file;
    bool locked;
    uint64_t bytes, pages;
    uint8_t marks[]; /* WANTED only in memory */
};

void st_partial_close(st_partial *partial)
{
    if (!partial)
        return;
    if (partial->locked)
        bk_cache_unlock(partial->bucket, partial->path);
    (void)pf_close(partial->file, NULL);
    free(partial);
}

static sluice_status read_marks(st_partial *partial, sluice_error *err)
{
    size_t got;

    PF_TRY(pf_read(partial->file, partial->bytes, partial->marks, partial->pages + 1, &got, err));
    for (uint64_t page = 0; page < partial->pages; page++)
        partial->marks[page] = partial->marks[page] == PRESENT;
    return got > partial->pages ? SLUICE_OK : pf_write(partial->file, partial->bytes + partial->pages, "", 1, err);
}

sluice_status st_partial_open(pf_volume *volume, const char *path, uint64_t bytes, bool waits, st_partial **ret_partial,
                              sluice_error *err)
{
    const uint64_t pages = bytes / BK_PAGE + (bytes % BK_PAGE > 0);
    bk_volume *bucket = bk_of(volume);

    *ret_partial = NULL;
    if (!st_is_bucket(volume) || bucket->distrusts_cache || bk_cache_has(bucket, path))
        return SLUICE_OK;
    PF_TRY(bk_cache_restore(bucket, err));
    st_partial *partial = calloc(1, sizeof *partial + pages + 1);
    if (!partial)
        return pf_fail_memory(err);
    partial->bucket = bucket;
    partial->bytes = bytes;
    partial->pages = pages;
    PF_ASSERT(strlen(path) < sizeof partial->key);
    memcpy(partial->key, path, strlen(path) + 1);
    bk_cache_partial_path(bucket, path, partial->path);
    partial->locked = bk_cache_lock(bucket, partial->path, waits);
    sluice_status status =
        partial->locked || waits ? bk_cache_open_partial(bucket, partial->path, &partial->file, err) : SLUICE_OK;
    if (partial->file)
        status = bk_cache_failure(read_marks(partial, err), err);
    if (status == SLUICE_OK && partial->file)
        *ret_partial = partial;
    else
        st_partial_close(partial);
    return status;
}

sluice_status st_partial_map(st_partial *partial, pf_map *ret_map, sluice_error *err)
{
    PF_TRY(bk_cache_failure(pf_map_file(partial->file, ret_map, err), err));
    if (ret_map->length >= partial->bytes)
        return SLUICE_OK;
    pf_unmap(ret_map);
    return bk_cache_failure(SLUICE_CORRUPT, err);
}

void st_partial_want(st_partial *partial, uint64_t offset, uint64_t length)
{
    PF_ASSERT(offset <= partial->bytes && length <= partial->bytes - offset);
    for (uint64_t page = offset / BK_PAGE; length > 0 && page * BK_PAGE < offset + length; page++)
        if (partial->marks[page] == MISSING)
            partial->marks[page] = WANTED;
}

sluice_status st_partial_put(st_partial *partial, uint64_t offset, const void *bytes, size_t length, sluice_error *err)
{
    PF_ASSERT(offset <= partial->bytes && length <= partial->bytes - offset);
    return bk_cache_failure(pf_write(partial->file, offset, bytes, length, err), err);
}

/* ---- fetching ---- */

typedef struct extent {
    st_partial *partial;
    uint64_t first, end; /* pages */
    pf_object_stream stream;
} extent;

static sluice_status write_extent(void *context, uint64_t offset, const void *bytes, size_t length, sluice_error *err)
{
    const extent *to = context;
    return bk_cache_failure(pf_write(to->partial->file, to->first * BK_PAGE + offset, bytes, length, err), err);
}

/* Appends the wanted pages as extents, which are then no longer wanted. */
static sluice_status plan(st_partial *partial, pf_buffer *extents, uint64_t *pages, sluice_error *err)
{
    extent *last = NULL;

    for (uint64_t first = 0, end = 0; first < partial->pages; first = ++end) {
        for (; end < partial->pages && partial->marks[end] == WANTED; end++)
            partial->marks[end] = MISSING;
        if (end == first)
            continue;
        if (!last || (first - last->end > GAP_PAGES && first - last->end > (end - first) / 4)) {
            PF_TRY(pf_buffer_append(extents, &(extent){partial, first, first, {0}}, sizeof *last, err));
            last = (extent *)(void *)(extents->data + extents->length) - 1;
        }
        *pages += end - last->end;
        last->end = end;
    }
    return SLUICE_OK;
}

static sluice_status download(extent *extents, pf_object_request *gets, size_t count, sluice_error *err)
{
    for (size_t i = 0; i < count; i++) {
        extent *one = &extents[i];
        uint64_t end = one->end == one->partial->pages ? one->partial->bytes : one->end * BK_PAGE;
        one->stream = (pf_object_stream){.context = one, .write = write_extent};
        gets[i] = (pf_object_request){.verb = PF_OBJECT_GET,
                                      .key = one->partial->key,
                                      .stream = &one->stream,
                                      .offset = one->first * BK_PAGE,
                                      .length = end - one->first * BK_PAGE};
    }
    PF_TRY(bk_cache_download(extents->partial->bucket, gets, count, err));
    PF_TRY(PF_FAILPOINT(CACHE_BEFORE_ADMIT, err));
    for (size_t i = 0; i < count; i++) {
        st_partial *partial = extents[i].partial;
        const uint64_t first = extents[i].first, pages = extents[i].end - first;
        if (gets[i].outcome != PF_OBJECT_DONE || gets[i].size != gets[i].length)
            continue;
        memset(partial->marks + first, PRESENT, pages);
        PF_TRY(
            bk_cache_failure(pf_write(partial->file, partial->bytes + first, partial->marks + first, pages, err), err));
    }
    return SLUICE_OK;
}

sluice_status st_partials_fetch(st_partial *const *partials, size_t count, sluice_error *err)
{
    pf_buffer planned = {0};
    pf_object_request *gets = NULL;
    uint64_t pages = 0;
    bool has_room = true;
    sluice_status status = SLUICE_OK;

    for (size_t i = 0; i < count; i++) {
        if (!partials[i])
            continue;
        uint64_t before = pages;
        PF_GOTO(status, done, plan(partials[i], &planned, &pages, err));
        pages += pages > before ? partials[i]->pages / BK_PAGE + 4 : 0; /* the marks, and what was put */
    }
    extent *extents = (void *)planned.data;
    size_t extent_count = planned.length / sizeof *extents;
    if (extent_count == 0)
        goto done;
    bk_volume *bucket = extents->partial->bucket;
    PF_GOTO(status, done, bk_cache_reserve(bucket, pages * BK_PAGE, &has_room, err));
    for (size_t i = 0; i < count && !has_room; i++) /* they are used and not kept */
        if (partials[i])
            PF_GOTO(status, done,
                    bk_cache_failure(pf_remove_if_there(bucket->base.local, partials[i]->path, err), err));
    gets = calloc(extent_count, sizeof *gets);
    status = gets ? download(extents, gets, extent_count, err) : pf_fail_memory(err);
done:
    free(gets);
    pf_buffer_free(&planned);
    return status;
}
