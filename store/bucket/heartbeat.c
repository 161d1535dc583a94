/* See heartbeat.h. A renewal is a transaction of a second, temporary volume, which borrows the connection and the cache. */
#include "store/bucket/heartbeat.h"
#include "platform/bytes.h"
#include "platform/check.h"
#include "store/bucket/internal.h"
#include <string.h>

#define NS_PER_MS INT64_C(1000000)

static sluice_status store_time(void *context, sluice_error *err)
{
    bk_volume *twin = context;
    bk_node *node = bk_tree_find(&twin->tree, twin->heartbeat.path);
    uint8_t now[sizeof(uint64_t)];
    if (!node || node->size < sizeof now)
        return SLUICE_OK;
    pf_put_u64(now, (uint64_t)pf_wall_us());
    PF_TRY(bk_image_load(twin, node, err));
    twin->changed = true;
    return bk_node_write(node, 0, now, sizeof now, err);
}

static void renew(bk_volume *bucket)
{
    const pf_volume *base = &bucket->base;
    bk_volume twin = {.base = {.ops = base->ops,
                               .access = base->access,
                               .allowed = base->allowed,
                               .allowed_context = base->allowed_context,
                               .local = base->local},
                      .objects = bucket->objects,
                      .location = bucket->location,
                      .cache_bytes = bucket->cache_bytes,
                      .cache_index = bucket->cache_index,
                      .heartbeat = bucket->heartbeat};
    const st_transaction transaction = {
        .context = &twin, .run = store_time, .deadline = pf_deadline_in_ms(bucket->heartbeat.period_ms)};
    if (bk_pull(&twin, NULL) == SLUICE_OK)
        (void)st_bucket_transact(&twin.base, &transaction, NULL); /* invariant 2 */
    st_bucket_release_copies(&twin.base);
    if (twin.cache_index != bucket->cache_index) { /* it has restored a deleted cache, and closed the old index */
        st_bucket_release_copies(&bucket->base);
        bucket->cache_index = twin.cache_index;
    }
    bk_tree_free(&twin.tree);
    pf_buffer_free(&twin.root.body);
}

static int64_t note_gap(bk_heartbeat *beat)
{
    const int64_t now_ms = pf_monotonic_ns() / NS_PER_MS;
    if (now_ms - beat->last_ms > beat->longest_gap_ms)
        beat->longest_gap_ms = now_ms - beat->last_ms;
    return beat->last_ms = now_ms;
}

void st_bucket_heartbeat(pf_volume *volume)
{
    if (!volume || !st_is_bucket(volume))
        return;
    bk_volume *bucket = bk_of(volume);
    bk_heartbeat *beat = &bucket->heartbeat;
    const int64_t now_ms = note_gap(beat);
    /* A transaction would lose its race to the renewal, and a forked child must not use its parent's connection. */
    if (now_ms < beat->due_ms || now_ms >= beat->end_ms || bucket->in_transaction || pf_volume_is_left(volume->local))
        return;
    renew(bucket);
    beat->due_ms = note_gap(beat) + beat->period_ms;
}

void st_bucket_heartbeat_reset(pf_volume *volume)
{
    PF_ASSERT(st_is_bucket(volume));
    bk_of(volume)->heartbeat = (bk_heartbeat){.last_ms = pf_monotonic_ns() / NS_PER_MS};
}

int64_t st_bucket_longest_gap_ms(pf_volume *volume)
{
    (void)note_gap(&bk_of(volume)->heartbeat);
    return bk_of(volume)->heartbeat.longest_gap_ms;
}

void st_bucket_keep_alive(pf_volume *volume, const char *path, int64_t period_ms, int64_t duration_ms)
{
    bk_heartbeat *beat = &bk_of(volume)->heartbeat;
    const int64_t now_ms = note_gap(beat);
    PF_ALWAYS(strlen(path) < sizeof beat->path);
    memcpy(beat->path, path, strlen(path) + 1);
    beat->period_ms = period_ms;
    beat->due_ms = now_ms + period_ms;
    beat->end_ms = now_ms + duration_ms;
}
