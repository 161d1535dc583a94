#include "worker/load/directory.h"

#include "store/fragment/search.h"
#include <stdlib.h>

#define WRITTEN 2048u /* entries at a time */
#define AHEAD   128u  /* entries that are prefetched after a search: the next hash is usually among them */
#define LINE    4u    /* entries in a cache line */

typedef st_run_entry entry; /* its position is a wk_row_code */

static sluice_status append_entries(void *file, const entry *entries, uint64_t count, sluice_error *err)
{
    return wk_spool_append(file, entries, count * sizeof *entries, err);
}

/* For temporary names, which a bad input may repeat more often than wk_stream_drain has memory for. */
static sluice_status append_singly(wk_stream *stream, wk_spool_file *file, sluice_error *err)
{
    entry entries[WRITTEN];
    wk_place place;

    for (size_t count = WRITTEN; count == WRITTEN;) {
        for (count = 0; count < WRITTEN && wk_stream_peek(stream, &entries[count].hash); count++) {
            PF_TRY(wk_stream_next(stream, &place, err));
            entries[count].position = wk_row_code(place.fragment, place.position);
        }
        PF_TRY(append_entries(file, entries, count, err));
    }
    return SLUICE_OK;
}

static sluice_status write_entries(wk_side *side, st_run_use use, wk_spool_file *file, sluice_error *err)
{
    wk_stream *stream = NULL;

    PF_TRY(wk_stream_open(side, use, 0, (wk_range){0, UINT64_MAX}, &stream, err));
    const sluice_status status =
        use == ST_RUN_KEY ? wk_stream_drain(stream, append_entries, file, err) : append_singly(stream, file, err);
    wk_stream_close(stream);
    return status;
}

sluice_status wk_directory_make(const wk_spool *spool, const char *name, wk_side *side, st_run_use use,
                                sluice_error *err)
{
    wk_spool_file file;
    bool there = false;

    PF_TRY(wk_spool_has(spool, name, &there, err));
    if (there)
        return SLUICE_OK;
    PF_TRY(wk_spool_begin(spool, name, &file, err));
    sluice_status status = write_entries(side, use, &file, err);
    if (status == SLUICE_OK)
        return wk_spool_end(&file, NULL, err);
    wk_spool_abandon(&file);
    return status;
}

sluice_status wk_directory_open(const wk_spool *spool, const char *name, wk_side *side, wk_directory *ret_directory,
                                sluice_error *err)
{
    *ret_directory = (wk_directory){.side = side, .fragments = wk_side_count(side)};
    return wk_spool_map(spool, name, &ret_directory->map, err);
}

void wk_directory_close(wk_directory *directory)
{
    pf_unmap(&directory->map);
}

static uint64_t hash_at(const void *entries, uint64_t i)
{
    return ((const entry *)entries)[i].hash;
}

sluice_status wk_directory_find(wk_directory *directory, uint64_t hash, wk_places *places, sluice_error *err)
{
    const entry *entries = (const entry *)(const void *)directory->map.data;
    uint64_t count = directory->map.length / sizeof *entries, at = directory->at;

    if (at > 0 && entries[at - 1].hash >= hash)
        at = 0;
    if (at < count && entries[at].hash < hash)
        at = st_search_hash(hash_at, entries, at, count, entries[at].hash, UINT64_MAX, hash);
    uint64_t fetched = directory->at <= at && at < directory->at + AHEAD ? directory->at + AHEAD : at;
    for (; fetched < at + AHEAD && fetched < count; fetched += LINE)
        __builtin_prefetch(&entries[fetched]);
    for (directory->at = at; at < count && entries[at].hash == hash; at++) {
        wk_place place = {directory->side, (uint32_t)(entries[at].position >> 32), (uint32_t)entries[at].position};
        if (place.fragment >= wk_side_count(place.side))
            return pf_fail(err, SLUICE_CORRUPT, "a task's result is incomplete");
        PF_TRY(wk_places_add(places, &place, err));
    }
    return SLUICE_OK;
}
