/*
 * Key tiers (key_tiers.h). Their number is fixed, so the ratio of their sizes grows with the table: the cube root of
 * its keys over the new ones. A merge rewrites about that many keys for each new one, on average.
 */
#include "store/read/key_tiers.h"
#include "platform/check.h"
#include "store/bucket/bucket.h"
#include "store/fragment/sealed.h"
#include "store/read/reader.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SHARD_ENTRIES (UINT64_C(1) << 19) /* about 4 MB */
#define GONE          UINT32_MAX

typedef struct bound_tier {
    uint32_t *fragments; /* for each merged run, its place in the list or GONE */
    st_run **shards;     /* opened as they are needed */
    uint64_t entries, listed_entries;
    bool dropped;
} bound_tier;

struct st_key_tiers {
    pf_volume *volume;
    uint64_t table;
    const st_table_list *list;
    st_tiers stored;
    bound_tier bound[ST_TIERS_MAX];
    uint32_t count;   /* of the list's fragments when it was bound */
    uint8_t *tier_of; /* for each of those: its tier plus one, or 0 */
    bool *superseded; /* likewise: a later, thin fragment shares its run, and tiers stand for that one */
};

static const st_run_info *key_run(const st_key_tiers *tiers, uint32_t fragment)
{
    const st_run_ref *run = st_named_run(&tiers->list->fragments[fragment], ST_RUN_KEY, 0);
    return run ? &run->info : NULL;
}

static uint32_t shard_of(uint64_t hash, uint32_t shard_count)
{
    return (uint32_t)((hash >> 32) * shard_count >> 32);
}

/* For `shard` equal to the count this wraps to 0, which is one more than the last hash. */
static uint64_t first_hash(uint32_t shard, uint32_t shard_count)
{
    return (((uint64_t)shard << 32) + shard_count - 1) / shard_count << 32;
}

/* ---- binding ---- */

typedef struct listed_run {
    const char *name;
    uint32_t fragment;
} listed_run;

static int by_name(const void *a, const void *b)
{
    return strcmp(((const listed_run *)a)->name, ((const listed_run *)b)->name);
}

static sluice_status bind_tier(st_key_tiers *tiers, uint32_t t, const listed_run *listed, size_t count,
                               sluice_error *err)
{
    const st_tier *tier = &tiers->stored.items[t];
    bound_tier *bound = &tiers->bound[t];

    bound->fragments = calloc((size_t)tier->run_count + 1, sizeof *bound->fragments);
    bound->shards = calloc(tier->shard_count, sizeof(st_run *));
    if (!bound->fragments || !bound->shards)
        return pf_fail_memory(err);
    for (uint32_t i = 0; i < tier->shard_count; i++)
        bound->entries += tier->shards[i].entries;
    for (uint32_t i = 0; i < tier->run_count; i++) {
        const listed_run *found =
            bsearch(&(listed_run){.name = tier->runs[i].text}, listed, count, sizeof *listed, by_name);
        bound->fragments[i] = found && !tiers->tier_of[found->fragment] ? found->fragment : GONE;
        if (bound->fragments[i] == GONE)
            continue;
        tiers->tier_of[found->fragment] = (uint8_t)(t + 1);
        bound->listed_entries += key_run(tiers, found->fragment)->entries;
    }
    bound->dropped = bound->listed_entries == 0;
    return SLUICE_OK;
}

/* Keeps the last fragment of each name in a sorted array, and returns the new count. */
static size_t drop_superseded(st_key_tiers *tiers, listed_run *listed, size_t count)
{
    size_t kept = 0;
    for (size_t i = 0; i < count; i++) {
        if (kept == 0 || by_name(&listed[kept - 1], &listed[i]) != 0) {
            listed[kept++] = listed[i];
        } else if (listed[i].fragment < listed[kept - 1].fragment) {
            tiers->superseded[listed[i].fragment] = true;
        } else {
            tiers->superseded[listed[kept - 1].fragment] = true;
            listed[kept - 1] = listed[i];
        }
    }
    return kept;
}

static sluice_status bind_all(st_key_tiers *tiers, sluice_error *err)
{
    listed_run *listed = calloc((size_t)tiers->count + 1, sizeof *listed);
    sluice_status status = SLUICE_OK;
    size_t count = 0;

    if (!listed)
        return pf_fail_memory(err);
    for (uint32_t i = 0; i < tiers->count; i++)
        if (key_run(tiers, i))
            listed[count++] = (listed_run){key_run(tiers, i)->name, i};
    qsort(listed, count, sizeof *listed, by_name);
    count = drop_superseded(tiers, listed, count);
    for (uint32_t t = 0; t < tiers->stored.count && status == SLUICE_OK; t++)
        status = bind_tier(tiers, t, listed, count, err);
    free(listed);
    return status;
}

static void unbind(st_key_tiers *tiers)
{
    for (uint32_t t = 0; t < ST_TIERS_MAX; t++) {
        bound_tier *bound = &tiers->bound[t];
        for (uint32_t i = 0; bound->shards && i < tiers->stored.items[t].shard_count; i++)
            st_run_close(bound->shards[i]);
        free(bound->shards);
        free(bound->fragments);
        *bound = (bound_tier){.dropped = bound->dropped};
    }
}

void st_key_tiers_close(st_key_tiers *tiers)
{
    if (!tiers)
        return;
    unbind(tiers);
    st_tiers_free(&tiers->stored);
    free(tiers->tier_of);
    free(tiers->superseded);
    free(tiers);
}

sluice_status st_key_tiers_open(st_graph *graph, uint64_t incarnation, uint64_t table, const st_table_list *list,
                                st_key_tiers **ret_tiers, sluice_error *err)
{
    st_key_tiers *tiers = malloc(sizeof *tiers);
    sluice_status status;

    if (!tiers)
        return pf_fail_memory(err);
    *tiers = (st_key_tiers){.volume = st_graph_volume(graph),
                            .table = table,
                            .list = list,
                            .count = list->count,
                            .tier_of = calloc((size_t)list->count + 1, 1),
                            .superseded = calloc((size_t)list->count + 1, sizeof(bool))};
    PF_GOTO(status, failed, tiers->tier_of && tiers->superseded ? SLUICE_OK : pf_fail_memory(err));
    PF_GOTO(status, failed, st_summary_read_tiers(graph, incarnation, table, &tiers->stored, err));
    PF_GOTO(status, failed, bind_all(tiers, err));
    *ret_tiers = tiers;
    return SLUICE_OK;
failed:
    st_key_tiers_close(tiers);
    return status;
}

bool st_key_tiers_cover(const st_key_tiers *tiers, uint32_t fragment)
{
    return fragment < tiers->count && tiers->tier_of[fragment] && !tiers->bound[tiers->tier_of[fragment] - 1].dropped;
}

/* ---- probing ---- */

/* Appends the shard's positions for the hash. */
static sluice_status read_positions(st_key_tiers *tiers, uint32_t t, uint64_t hash, pf_buffer *positions,
                                    sluice_error *err)
{
    const st_tier *tier = &tiers->stored.items[t];
    const uint32_t shard = shard_of(hash, tier->shard_count);
    st_run **run = &tiers->bound[t].shards[shard];
    const st_run_entry *entry = NULL;
    st_run_cursor cursor;

    if (!*run)
        PF_TRY(st_run_open(tiers->volume, tiers->table, &tier->shards[shard], run, err));
    PF_TRY(st_run_seek(*run, hash, hash, &cursor, err));
    for (;;) {
        PF_TRY(st_run_next(&cursor, &entry, err));
        if (!entry)
            return SLUICE_OK;
        if (entry->position >> tier->position_bits >= tier->run_count)
            return pf_fail(err, SLUICE_CORRUPT, "a shard names a run that its tier does not have");
        PF_TRY(pf_buffer_append(positions, &entry->position, sizeof entry->position, err));
    }
}

static sluice_status probe_tier(st_key_tiers *tiers, uint32_t t, uint64_t hash, st_match_fn *each, void *context,
                                bool *stop, sluice_error *err)
{
    const uint32_t bits = tiers->stored.items[t].position_bits;
    pf_buffer found = {0};
    sluice_status status = read_positions(tiers, t, hash, &found, err);
    const uint64_t *positions = (const void *)found.data;

    if (status == SLUICE_CORRUPT || status == SLUICE_READ_SET_CHANGED) { /* gc deletes the shards of a replaced tier */
        pf_error_clear(err);
        tiers->bound[t].dropped = true;
        found.length = 0;
        status = SLUICE_OK;
    }
    for (size_t i = 0; i < found.length / sizeof *positions && status == SLUICE_OK && !*stop; i++) {
        const uint32_t fragment = tiers->bound[t].fragments[positions[i] >> bits];
        if (fragment != GONE)
            status = each(context, fragment, positions[i] & ((UINT64_C(1) << bits) - 1), stop, err);
    }
    pf_buffer_free(&found);
    return status;
}

sluice_status st_key_tiers_probe(st_key_tiers *tiers, uint64_t hash, st_match_fn *each, void *context,
                                 sluice_error *err)
{
    bool stop = false;
    for (uint32_t t = 0; t < tiers->stored.count && !stop; t++)
        if (!tiers->bound[t].dropped)
            PF_TRY(probe_tier(tiers, t, hash, each, context, &stop, err));
    return SLUICE_OK;
}

/* ---- choosing what to merge ---- */

static bool is_uncovered(const st_key_tiers *tiers, uint32_t fragment)
{
    return key_run(tiers, fragment) && !tiers->superseded[fragment] && !st_key_tiers_cover(tiers, fragment);
}

static bool is_wasteful(const bound_tier *bound)
{
    return !bound->dropped && bound->listed_entries < bound->entries / 2;
}

bool st_key_tiers_drop_stale(st_key_tiers *tiers)
{
    bool any = false;
    for (bound_tier *bound = tiers->bound; bound < tiers->bound + tiers->stored.count; bound++)
        if (bound->listed_entries < bound->entries)
            any = bound->dropped = true;
    return any;
}

uint32_t st_key_tiers_sources(const st_key_tiers *tiers)
{
    uint32_t sources = 0;
    for (uint32_t t = 0; t < tiers->stored.count; t++)
        sources += !tiers->bound[t].dropped;
    for (uint32_t i = 0; i < tiers->count; i++)
        sources += is_uncovered(tiers, i);
    return sources;
}

bool st_key_tiers_need_shards(const st_key_tiers *tiers)
{
    for (uint32_t t = 0; t < tiers->stored.count; t++)
        if (is_wasteful(&tiers->bound[t]))
            return true;
    return st_key_tiers_sources(tiers) > ST_TIERS_MAX;
}

static uint64_t uncovered_entries(const st_key_tiers *tiers)
{
    uint64_t entries = 0;
    for (uint32_t i = 0; i < tiers->count; i++)
        entries += is_uncovered(tiers, i) ? key_run(tiers, i)->entries : 0;
    return entries;
}

/* Drops the tiers that the new one absorbs. */
static void choose_absorbed(st_key_tiers *tiers)
{
    uint64_t kept_entries = 0, ratio = 2;
    uint32_t kept = 0;

    for (uint32_t t = 0; t < tiers->stored.count; t++) {
        bound_tier *bound = &tiers->bound[t];
        bound->dropped |= is_wasteful(bound);
        kept += !bound->dropped;
        kept_entries += bound->dropped ? 0 : bound->listed_entries;
    }
    uint64_t merged = uncovered_entries(tiers);
    while (ratio * ratio * ratio < kept_entries / (merged + 1))
        ratio++;
    for (uint32_t t = tiers->stored.count; t-- > 0;) {
        bound_tier *bound = &tiers->bound[t];
        if (bound->dropped)
            continue;
        if (kept < ST_TIERS_MAX && bound->listed_entries / ratio >= merged)
            return;
        bound->dropped = true;
        merged += bound->listed_entries;
        kept--;
    }
}

/* ---- merging ---- */

typedef struct merge {
    const st_key_tiers *tiers;
    st_tier made;
    const st_run_info **infos; /* of made.runs */
    st_run **runs;
    pf_buffer entries; /* of one shard */
} merge;

static sluice_status choose_runs(merge *job, sluice_error *err)
{
    const st_key_tiers *tiers = job->tiers;
    st_tier *made = &job->made;

    made->shard_count = (uint32_t)(uncovered_entries(tiers) / SHARD_ENTRIES + 1);
    made->shards = calloc(made->shard_count, sizeof *made->shards);
    made->runs = calloc(tiers->count, sizeof *made->runs);
    job->infos = calloc(tiers->count, sizeof(st_run_info *));
    job->runs = calloc(tiers->count, sizeof(st_run *));
    if (!made->shards || !made->runs || !job->infos || !job->runs)
        return pf_fail_memory(err);
    for (uint32_t i = 0; i < tiers->count; i++) {
        if (!is_uncovered(tiers, i))
            continue;
        while ((tiers->list->fragments[i].fragment.rows - 1) >> made->position_bits)
            made->position_bits++;
        job->infos[made->run_count] = key_run(tiers, i);
        memcpy(made->runs[made->run_count++].text, key_run(tiers, i)->name, sizeof made->runs->text);
    }
    return SLUICE_OK;
}

static sluice_status open_runs(merge *job, sluice_error *err)
{
    const st_key_tiers *tiers = job->tiers;

    for (uint32_t i = 0; i < job->made.run_count;) {
        st_wanted_file files[ST_PREFETCH_MAX];
        size_t count = 0, taken = 0;
        for (; count < ST_PREFETCH_MAX && i + count < job->made.run_count; count++) {
            files[count].bytes = job->infos[i + count]->bytes;
            PF_TRY(st_sealed_path(tiers->table, "keys", job->infos[i + count]->name, files[count].path, err));
        }
        PF_TRY(st_bucket_prefetch(tiers->volume, files, count, &taken, err));
        for (; taken > 0; taken--, i++)
            PF_TRY(st_run_open(tiers->volume, tiers->table, job->infos[i], &job->runs[i], err));
    }
    return SLUICE_OK;
}

static sluice_status gather(merge *job, uint32_t run, uint32_t shard, sluice_error *err)
{
    const st_tier *made = &job->made;
    const st_run_entry *entries = NULL;
    uint64_t count = 0;
    st_run_cursor cursor;

    PF_TRY(st_run_seek(job->runs[run], first_hash(shard, made->shard_count),
                       first_hash(shard + 1, made->shard_count) - 1, &cursor, err));
    do {
        PF_TRY(st_run_next_many(&cursor, &entries, &count, err));
        for (uint64_t i = 0; i < count; i++) {
            if (entries[i].position >> made->position_bits)
                return pf_fail(err, SLUICE_CORRUPT, "a run names a row that its fragment does not have");
            const st_run_entry entry = {entries[i].hash, (uint64_t)run << made->position_bits | entries[i].position};
            PF_TRY(pf_buffer_append(&job->entries, &entry, sizeof entry, err));
        }
    } while (count > 0);
    return SLUICE_OK;
}

static sluice_status write_shard(merge *job, const char *stem, uint32_t shard, sluice_error *err)
{
    st_run_name name;

    job->entries.length = 0;
    for (uint32_t run = 0; run < job->made.run_count; run++)
        PF_TRY(gather(job, run, shard, err));
    (void)snprintf(name.text, sizeof name.text, "%s-%u" ST_SHARD_SUFFIX, stem, (unsigned)shard);
    return st_run_write(job->tiers->volume, job->tiers->table, name.text, (void *)job->entries.data,
                        job->entries.length / sizeof(st_run_entry), &job->made.shards[shard], err);
}

/* Of all uncovered fragments. */
static sluice_status write_tier(const st_key_tiers *tiers, const char *stem, st_tier *ret_tier, sluice_error *err)
{
    merge job = {.tiers = tiers};
    sluice_status status;

    PF_GOTO(status, done, choose_runs(&job, err));
    PF_GOTO(status, done, open_runs(&job, err));
    for (uint32_t shard = 0; shard < job.made.shard_count; shard++)
        PF_GOTO(status, done, write_shard(&job, stem, shard, err));
done:
    for (uint32_t i = 0; i < job.made.run_count; i++)
        st_run_close(job.runs[i]);
    free(job.runs);
    free(job.infos);
    pf_buffer_free(&job.entries);
    if (status == SLUICE_OK)
        *ret_tier = job.made;
    else
        st_tier_free(&job.made);
    return status;
}

sluice_status st_key_tiers_merge(st_key_tiers *tiers, const char *stem, const st_tiers **ret_merged, sluice_error *err)
{
    st_tiers merged = {0};
    st_tier made = {0};

    if (st_key_tiers_need_shards(tiers)) {
        choose_absorbed(tiers);
        PF_TRY(write_tier(tiers, stem, &made, err));
    }
    unbind(tiers);
    for (uint32_t t = 0; t < tiers->stored.count; t++) {
        if (tiers->bound[t].dropped)
            st_tier_free(&tiers->stored.items[t]);
        else
            merged.items[merged.count++] = tiers->stored.items[t];
    }
    PF_ASSERT(merged.count + (made.shard_count > 0) <= ST_TIERS_MAX);
    if (made.shard_count > 0)
        merged.items[merged.count++] = made;
    tiers->stored = merged;
    *ret_merged = &tiers->stored;
    return SLUICE_OK;
}
