/*
 * Key tiers (key_tiers.h). Their number is fixed, so the ratio of their sizes grows with the table: the cube root of
 * its keys over the new ones. A merge rewrites about that many keys for each new one, on average.
 */
#include "store/read/key_tiers.h"
#include "platform/array.h"
#include "platform/check.h"
#include "store/bucket/bucket.h"
#include "store/fragment/sealed.h"
#include "store/read/reader.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SHARD_ENTRIES (UINT64_C(1) << 19) /* about 4 MB */
#define GONE          UINT32_MAX

/* A run of a fragment. Thin fragments share runs, so several may have one name. */
typedef struct listed_run {
    st_run_ref ref;
    uint32_t fragment;
    uint8_t tier; /* plus one; 0: none */
    bool repeats; /* it has the name of the one before it in `by_name` */
} listed_run;

typedef struct bound_tier {
    uint32_t *runs;  /* for each merged run, its first place in `by_name` or GONE */
    st_run **shards; /* opened as they are needed */
    uint64_t entries, listed_entries;
    bool dropped;
} bound_tier;

struct st_key_tiers {
    pf_volume *volume;
    uint64_t table;
    const st_table_list *list;
    st_tiers stored;
    bound_tier bound[ST_TIERS_MAX];
    uint32_t count;              /* of the list's fragments when it was bound */
    PF_ARRAY(listed_run) listed; /* by fragment */
    uint32_t *starts;            /* in `listed`, of each fragment and of the end */
    listed_run **by_name;
};

static bool is_covered(const st_key_tiers *tiers, const listed_run *run)
{
    return run->tier && !tiers->bound[run->tier - 1].dropped;
}

static bool has_use(const listed_run *run, st_run_use use, uint32_t unique)
{
    return run->ref.use == use && (use != ST_RUN_UNIQUE || run->ref.unique == unique);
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

static int compare_names(const void *a, const void *b)
{
    return strcmp((*(listed_run *const *)a)->ref.info.name, (*(listed_run *const *)b)->ref.info.name);
}

static uint32_t find_name(const st_key_tiers *tiers, const char *name)
{
    size_t low = 0;
    for (size_t high = tiers->listed.count; low < high;) {
        const size_t middle = low + (high - low) / 2;
        if (strcmp(tiers->by_name[middle]->ref.info.name, name) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low < tiers->listed.count && strcmp(tiers->by_name[low]->ref.info.name, name) == 0 ? (uint32_t)low : GONE;
}

/* The next place in `by_name` with the same name, or GONE. */
static uint32_t find_repeat(const st_key_tiers *tiers, uint32_t at)
{
    return at + 1 < tiers->listed.count && tiers->by_name[at + 1]->repeats ? at + 1 : GONE;
}

static sluice_status bind_tier(st_key_tiers *tiers, uint32_t t, sluice_error *err)
{
    const st_tier *tier = &tiers->stored.items[t];
    bound_tier *bound = &tiers->bound[t];

    bound->runs = calloc((size_t)tier->run_count + 1, sizeof *bound->runs);
    bound->shards = calloc(tier->shard_count, sizeof(st_run *));
    if (!bound->runs || !bound->shards)
        return pf_fail_memory(err);
    for (uint32_t i = 0; i < tier->shard_count; i++)
        bound->entries += tier->shards[i].entries;
    for (uint32_t i = 0; i < tier->run_count; i++) {
        const uint32_t found = find_name(tiers, tier->runs[i].text);
        bound->runs[i] = found != GONE && !tiers->by_name[found]->tier ? found : GONE;
        if (bound->runs[i] == GONE)
            continue;
        bound->listed_entries += tiers->by_name[found]->ref.info.entries;
        for (uint32_t at = found; at != GONE; at = find_repeat(tiers, at))
            tiers->by_name[at]->tier = (uint8_t)(t + 1);
    }
    bound->dropped = bound->listed_entries == 0;
    return SLUICE_OK;
}

/* An empty run of a unique tuple is left out, because it may be incomplete (st_run_may_omit_rows). */
static sluice_status list_runs(st_key_tiers *tiers, sluice_error *err)
{
    PF_TRY(PF_NEW(tiers->starts, (size_t)tiers->count + 1, err));
    for (uint32_t i = 0; i < tiers->count; i++) {
        const st_edit_add *add = &tiers->list->fragments[i];
        for (uint32_t k = 0; k < add->run_count; k++)
            if (add->runs[k].use == ST_RUN_KEY || (add->runs[k].use == ST_RUN_UNIQUE && add->runs[k].info.entries > 0))
                PF_TRY(PF_ARRAY_PUSH(&tiers->listed, err, (listed_run){.ref = add->runs[k], .fragment = i}));
        tiers->starts[i + 1] = (uint32_t)tiers->listed.count;
    }
    return SLUICE_OK;
}

static sluice_status bind_all(st_key_tiers *tiers, sluice_error *err)
{
    PF_TRY(list_runs(tiers, err));
    tiers->by_name = calloc(tiers->listed.count + 1, sizeof(listed_run *));
    if (!tiers->by_name)
        return pf_fail_memory(err);
    for (size_t i = 0; i < tiers->listed.count; i++)
        tiers->by_name[i] = &tiers->listed.items[i];
    qsort(tiers->by_name, tiers->listed.count, sizeof(listed_run *), compare_names);
    for (size_t i = 1; i < tiers->listed.count; i++)
        tiers->by_name[i]->repeats = compare_names(&tiers->by_name[i - 1], &tiers->by_name[i]) == 0;
    for (uint32_t t = 0; t < tiers->stored.count; t++)
        PF_TRY(bind_tier(tiers, t, err));
    return SLUICE_OK;
}

static void unbind(st_key_tiers *tiers)
{
    for (uint32_t t = 0; t < ST_TIERS_MAX; t++) {
        bound_tier *bound = &tiers->bound[t];
        for (uint32_t i = 0; bound->shards && i < tiers->stored.items[t].shard_count; i++)
            st_run_close(bound->shards[i]);
        free(bound->shards);
        free(bound->runs);
        *bound = (bound_tier){.dropped = bound->dropped};
    }
}

void st_key_tiers_close(st_key_tiers *tiers)
{
    if (!tiers)
        return;
    unbind(tiers);
    st_tiers_free(&tiers->stored);
    PF_ARRAY_FREE(&tiers->listed);
    free(tiers->starts);
    free(tiers->by_name);
    free(tiers);
}

sluice_status st_key_tiers_open(st_graph *graph, uint64_t incarnation, uint64_t table, const st_table_list *list,
                                st_key_tiers **ret_tiers, sluice_error *err)
{
    st_key_tiers *tiers = malloc(sizeof *tiers);
    sluice_status status;

    if (!tiers)
        return pf_fail_memory(err);
    *tiers = (st_key_tiers){.volume = st_graph_volume(graph), .table = table, .list = list, .count = list->count};
    PF_GOTO(status, failed, st_summary_read_tiers(graph, incarnation, table, &tiers->stored, err));
    PF_GOTO(status, failed, bind_all(tiers, err));
    *ret_tiers = tiers;
    return SLUICE_OK;
failed:
    st_key_tiers_close(tiers);
    return status;
}

sluice_status st_reader_tiers(st_table_reader *reader, st_run_use use, st_key_tiers **ret_tiers, sluice_error *err)
{
    *ret_tiers = NULL;
    if (reader->type->edge || (use != ST_RUN_KEY && use != ST_RUN_UNIQUE))
        return SLUICE_OK;
    if (!reader->tiers && st_summary_version(reader->graph, reader->incarnation, reader->table))
        PF_TRY(
            st_key_tiers_open(reader->graph, reader->incarnation, reader->table, &reader->list, &reader->tiers, err));
    *ret_tiers = reader->tiers;
    return SLUICE_OK;
}

bool st_key_tiers_cover(const st_key_tiers *tiers, uint32_t fragment, st_run_use use, uint32_t unique)
{
    if (!tiers || fragment >= tiers->count)
        return false;
    for (uint32_t i = tiers->starts[fragment]; i < tiers->starts[fragment + 1]; i++)
        if (has_use(&tiers->listed.items[i], use, unique))
            return is_covered(tiers, &tiers->listed.items[i]);
    return false;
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
        PF_TRY(st_run_open_on_demand(tiers->volume, tiers->table, &tier->shards[shard], run, err));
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

static sluice_status probe_tier(st_key_tiers *tiers, uint32_t t, st_run_use use, uint32_t unique, uint64_t hash,
                                st_match_fn *each, void *context, bool *stop, sluice_error *err)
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
        const uint64_t position = positions[i] & ((UINT64_C(1) << bits) - 1);
        for (uint32_t at = tiers->bound[t].runs[positions[i] >> bits]; at != GONE && status == SLUICE_OK && !*stop;
             at = find_repeat(tiers, at))
            if (has_use(tiers->by_name[at], use, unique))
                status = each(context, tiers->by_name[at]->fragment, position, stop, err);
    }
    pf_buffer_free(&found);
    return status;
}

sluice_status st_key_tiers_probe(st_key_tiers *tiers, st_run_use use, uint32_t unique, uint64_t hash, st_match_fn *each,
                                 void *context, sluice_error *err)
{
    bool stop = false;
    for (uint32_t t = 0; t < tiers->stored.count && !stop; t++) {
        PF_ASSERT(t < ST_TIERS_MAX);
        if (!tiers->bound[t].dropped)
            PF_TRY(probe_tier(tiers, t, use, unique, hash, each, context, &stop, err));
    }
    return SLUICE_OK;
}

/* ---- choosing what to merge ---- */

/* True for only one of the listed runs of a name. */
static bool is_uncovered(const st_key_tiers *tiers, size_t i)
{
    return !tiers->listed.items[i].repeats && !is_covered(tiers, &tiers->listed.items[i]);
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
    for (uint32_t i = 0, counted = GONE; i < tiers->listed.count; i++) {
        if (is_uncovered(tiers, i) && tiers->listed.items[i].fragment != counted) {
            counted = tiers->listed.items[i].fragment;
            sources++;
        }
    }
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
    for (uint32_t i = 0; i < tiers->listed.count; i++)
        entries += is_uncovered(tiers, i) ? tiers->listed.items[i].ref.info.entries : 0;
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
    made->runs = calloc(tiers->listed.count, sizeof *made->runs);
    job->infos = calloc(tiers->listed.count, sizeof(st_run_info *));
    job->runs = calloc(tiers->listed.count, sizeof(st_run *));
    if (!made->shards || !made->runs || !job->infos || !job->runs)
        return pf_fail_memory(err);
    for (uint32_t i = 0; i < tiers->listed.count; i++) {
        if (!is_uncovered(tiers, i))
            continue;
        while ((tiers->list->fragments[tiers->listed.items[i].fragment].fragment.rows - 1) >> made->position_bits)
            made->position_bits++;
        job->infos[made->run_count] = &tiers->listed.items[i].ref.info;
        memcpy(made->runs[made->run_count++].text, tiers->listed.items[i].ref.info.name, sizeof made->runs->text);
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

/* Of all uncovered runs. */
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
