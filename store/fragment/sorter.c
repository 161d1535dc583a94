#include "store/fragment/sorter.h"

#include "platform/blocks.h"
#include "platform/check.h"
#include "platform/failpoint.h"
#include "platform/files/spill_buffer.h"
#include "platform/process/memory.h"
#include "store/fragment/heap.h"
#include "store/fragment/sealed.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PART        6u    /* of the process's memory goes into entries, all runs and the scratch of one sort together */
#define ENTRIES_MIN 4096u /* of one run in memory: below it merging would read too little at a time */
#define ENTRIES_MAX (UINT64_C(1) << 27)
#define JOB_BYTES   (UINT64_C(128) << 20) /* of a sorter without an attempt directory */
#define BLOCK       1024u                 /* entries merged at a time */

typedef struct segment { /* sorted entries in the spill file */
    uint64_t offset, count;
} segment;

typedef struct gathered { /* one run */
    st_run_entry *entries;
    uint64_t count, room;
    uint64_t spilled; /* entries in segments */
    segment *segments;
    uint32_t segment_count;
} gathered;

struct st_sorter {
    pf_volume *volume;
    const char *folder;
    gathered *runs;
    uint32_t run_count;
    uint64_t most;             /* entries of a run in memory */
    uint64_t first;            /* room made at first */
    pf_file *file;             /* in `folder` */
    pf_spill_buffer temporary; /* without one */
    uint64_t length;
};

static uint64_t most_entries(uint32_t runs, bool in_attempt)
{
#if SLUICE_FAILPOINTS
    const char *value = getenv("SLUICE_TEST_SPILL");
    unsigned long entries = value ? strtoul(value, NULL, 10) : 0;
    if (entries > 0)
        return entries;
#endif
    const uint64_t each = sizeof(st_run_entry) * ((uint64_t)runs + 1);
    return pf_memory_part(PART, ENTRIES_MIN * each, in_attempt ? ENTRIES_MAX * each : JOB_BYTES) / each;
}

uint64_t st_sorter_capacity(uint32_t runs)
{
    return most_entries(runs, true);
}

sluice_status st_sorter_open(pf_volume *volume, const char *folder, uint32_t runs, uint64_t expected,
                             st_sorter **ret_sorter, sluice_error *err)
{
    st_sorter *sorter = calloc(1, sizeof *sorter);

    if (sorter == NULL)
        return pf_fail_memory(err);
    sorter->volume = volume;
    sorter->folder = folder;
    sorter->most = most_entries(runs, folder != NULL);
    sorter->first = expected < sorter->most ? expected : sorter->most;
    if (sorter->first == 0)
        sorter->first = BLOCK;
    sorter->runs = calloc((size_t)runs + 1, sizeof *sorter->runs);
    sorter->run_count = runs;
    if (sorter->runs == NULL) {
        free(sorter);
        return pf_fail_memory(err);
    }
    *ret_sorter = sorter;
    return SLUICE_OK;
}

static void drop_entries(gathered *run)
{
    pf_block_give(run->entries, (size_t)run->room * sizeof *run->entries);
    run->entries = NULL;
    run->count = run->room = 0;
}

void st_sorter_close(st_sorter *sorter)
{
    if (sorter == NULL)
        return;
    for (uint32_t i = 0; i < sorter->run_count; i++) {
        drop_entries(&sorter->runs[i]);
        free(sorter->runs[i].segments);
    }
    free(sorter->runs);
    (void)pf_close(sorter->file, NULL); /* nobody reads it any more */
    pf_spill_buffer_free(&sorter->temporary);
    free(sorter);
}

/* ---- gathering ---- */

/* The file loses its name at once: what a dead worker leaves is freed by the kernel, but for a death between the two
 * calls. */
static sluice_status create_file(st_sorter *sorter, sluice_error *err)
{
    char path[ST_PATH_MAX];
    int length = snprintf(path, sizeof path, "%s/spill-%016" PRIx64, sorter->folder, pf_random_u64());

    PF_ALWAYS(length > 0 && (size_t)length < sizeof path);
    PF_TRY(pf_create(sorter->volume, path, &sorter->file, err));
    return pf_remove(sorter->volume, path, err);
}

static sluice_status spill(st_sorter *sorter, gathered *run, sluice_error *err)
{
    size_t bytes = (size_t)run->count * sizeof *run->entries;
    segment *segments = realloc(run->segments, ((size_t)run->segment_count + 1) * sizeof *segments);

    if (segments == NULL)
        return pf_fail_memory(err);
    run->segments = segments;
    if (sorter->folder && sorter->file == NULL)
        PF_TRY(create_file(sorter, err));
    PF_TRY(st_run_sort(run->entries, run->count, err));
    PF_TRY(sorter->folder ? pf_write(sorter->file, sorter->length, run->entries, bytes, err)
                          : pf_spill_buffer_append(&sorter->temporary, run->entries, bytes, err));
    run->segments[run->segment_count++] = (segment){.offset = sorter->length, .count = run->count};
    sorter->length += bytes;
    run->spilled += run->count;
    run->count = 0;
    return sorter->folder ? PF_FAILPOINT(LOAD_AFTER_SPILL, err) : SLUICE_OK;
}

/* Room for one more entry. */
static sluice_status make_room(st_sorter *sorter, gathered *run, sluice_error *err)
{
    uint64_t room = run->room ? run->room * 2 : sorter->first;

    if (run->room >= sorter->most)
        return spill(sorter, run, err);
    if (room > sorter->most)
        room = sorter->most;
    st_run_entry *entries = pf_block_take((size_t)room * sizeof *entries);
    if (entries == NULL)
        return pf_fail_memory(err);
    if (run->count > 0)
        memcpy(entries, run->entries, (size_t)run->count * sizeof *entries);
    pf_block_give(run->entries, (size_t)run->room * sizeof *entries);
    run->entries = entries;
    run->room = room;
    return SLUICE_OK;
}

sluice_status st_sorter_add(st_sorter *sorter, uint32_t which, const uint64_t *hashes, uint64_t count,
                            uint64_t position, sluice_error *err)
{
    gathered *run = &sorter->runs[which];

    while (count > 0) {
        if (run->count == run->room)
            PF_TRY(make_room(sorter, run, err));
        uint64_t here = run->room - run->count < count ? run->room - run->count : count;
        st_run_entry *to = run->entries + run->count;
        for (uint64_t i = 0; i < here; i++)
            to[i] = (st_run_entry){.hash = hashes[i], .position = position + i};
        run->count += here;
        hashes += here;
        position += here;
        count -= here;
    }
    return SLUICE_OK;
}

sluice_status st_sorter_add_entries(st_sorter *sorter, uint32_t which, const st_run_entry *entries, uint64_t count,
                                    sluice_error *err)
{
    gathered *run = &sorter->runs[which];

    for (uint64_t here; count > 0; entries += here, count -= here) {
        if (run->count == run->room)
            PF_TRY(make_room(sorter, run, err));
        here = run->room - run->count < count ? run->room - run->count : count;
        memcpy(run->entries + run->count, entries, (size_t)here * sizeof *entries);
        run->count += here;
    }
    return SLUICE_OK;
}

/* ---- merging ---- */

typedef struct cursor {
    const st_run_entry *at, *end;
} cursor;

typedef struct merge {
    const gathered *run;
    const uint8_t *spilled;
    cursor *cursors; /* a heap, the least first */
    uint32_t count;
    st_run_entry block[BLOCK];
} merge;

static bool is_before(const cursor *a, const cursor *b)
{
    return a->at->hash != b->at->hash ? a->at->hash < b->at->hash : a->at->position < b->at->position;
}

ST_DEFINE_HEAP(heap, cursor, is_before)

static sluice_status rewind_merge(void *context, sluice_error *err)
{
    merge *m = context;

    (void)err;
    m->count = 0;
    for (uint32_t i = 0; i < m->run->segment_count; i++) {
        const segment *s = &m->run->segments[i];
        const st_run_entry *at = (const st_run_entry *)(const void *)(m->spilled + s->offset);
        m->cursors[m->count++] = (cursor){at, at + s->count};
    }
    heap_build(m->cursors, m->count);
    return SLUICE_OK;
}

static sluice_status next_of_merge(void *context, const st_run_entry **ret_entries, uint64_t *ret_count,
                                   sluice_error *err)
{
    merge *m = context;
    uint64_t made = 0;

    (void)err;
    while (made < BLOCK && m->count > 0) {
        cursor *least = &m->cursors[0];
        m->block[made++] = *least->at++;
        if (least->at == least->end)
            *least = m->cursors[--m->count];
        if (m->count > 0)
            heap_sift(m->cursors, m->count, 0);
    }
    *ret_entries = m->block;
    *ret_count = made;
    return SLUICE_OK;
}

static sluice_status read_merged(st_sorter *sorter, const gathered *run, st_sorted_fn *use, void *context,
                                 sluice_error *err)
{
    sluice_status status;
    pf_map map = {0};
    merge *m = calloc(1, sizeof *m);
    st_run_source source = {.context = m, .rewind = rewind_merge, .next = next_of_merge};

    if (m == NULL)
        return pf_fail_memory(err);
    m->run = run;
    m->cursors = calloc((size_t)run->segment_count + 1, sizeof *m->cursors);
    PF_GOTO(status, done, m->cursors ? SLUICE_OK : pf_fail_memory(err));
    if (sorter->file) {
        PF_GOTO(status, done, pf_map_file(sorter->file, &map, err));
        m->spilled = map.data;
    } else {
        PF_GOTO(status, done, pf_spill_buffer_read(&sorter->temporary, &m->spilled, err));
    }
    PF_GOTO(status, done, rewind_merge(m, err));
    status = use(context, &source, run->spilled, err);
done:
    pf_unmap(&map);
    free(m->cursors);
    free(m);
    return status;
}

sluice_status st_sorter_read(st_sorter *sorter, uint32_t which, st_sorted_fn *use, void *context, sluice_error *err)
{
    gathered *run = &sorter->runs[which];
    st_run_array array = {.entries = run->entries, .count = run->count};
    st_run_source source = st_run_source_of(&array);

    if (run->spilled > 0) {
        if (run->count > 0)
            PF_TRY(spill(sorter, run, err));
        drop_entries(run);
        return read_merged(sorter, run, use, context, err);
    }
    PF_TRY(st_run_sort(run->entries, run->count, err));
    sluice_status status = use(context, &source, run->count, err);
    drop_entries(run);
    return status;
}
