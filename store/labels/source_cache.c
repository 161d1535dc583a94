/*
 * What passes over a source have found (source_impl.h), kept by the process so that repeated lookups at one commit do not
 * each read the whole table. A commit never changes, so no entry becomes stale.
 *
 * Nobody waits for the lock: whoever finds it taken does without the cache. So a fork cannot cause a deadlock.
 */
#include "store/labels/source_impl.h"
#include "store/read/reader.h"
#include <stdatomic.h>

#define SLOTS       64u
#define ENTRY_BYTES (64u << 10)

static atomic_flag busy = ATOMIC_FLAG_INIT;
static struct slot {
    pf_xxh128 key;
    pf_buffer bytes;
} slots[SLOTS];

static void mix(pf_xxh128 *key, const void *bytes, size_t length)
{
    const pf_xxh128 pair[] = {*key, pf_xxh128_of(bytes, length)};
    *key = pf_xxh128_of(pair, sizeof pair);
}

/* Takes the lock, unless it returns NULL. A write's snapshot may show rows that are not committed. */
static struct slot *enter(const st_source *source, pf_xxh128 *ret_key)
{
    const st_view *view = source->snapshot->view;
    const uint64_t numbers[] = {view->incarnation,    view->generation, (uint64_t)view->head_time_us,
                                source->type != NULL, source->alias,    source->scope.edges,
                                source->scope.any};
    *ret_key = pf_xxh128_of(numbers, sizeof numbers);
    mix(ret_key, st_graph_id(source->snapshot->graph), sizeof(pf_id));
    mix(ret_key, &view->head, sizeof view->head);
    mix(ret_key, source->name, strlen(source->name));
    for (uint32_t i = 0; i < source->scope.count; i++)
        mix(ret_key, source->scope.labels[i], strlen(source->scope.labels[i]));
    if (source->snapshot->recast || source->snapshot->base || atomic_flag_test_and_set(&busy))
        return NULL;
    return &slots[pf_xxh64_of(ret_key, sizeof *ret_key) % SLOTS];
}

bool st_source_recall(const st_source *source, pf_buffer *bytes)
{
    pf_xxh128 key;
    const struct slot *slot = enter(source, &key);
    if (!slot)
        return false;
    const bool found = slot->bytes.length > 0 && memcmp(&slot->key, &key, sizeof key) == 0 &&
                       pf_buffer_append(bytes, slot->bytes.data, slot->bytes.length, NULL) == SLUICE_OK;
    atomic_flag_clear(&busy);
    return found;
}

void st_source_remember(const st_source *source, const void *bytes, size_t length)
{
    pf_xxh128 key;
    struct slot *slot = length <= ENTRY_BYTES ? enter(source, &key) : NULL;
    if (!slot)
        return;
    slot->key = key;
    slot->bytes.length = 0;
    (void)pf_buffer_append(&slot->bytes, bytes, length, NULL); /* without memory, the slot stays empty */
    atomic_flag_clear(&busy);
}
