/*
 * The reads and change sets of a large mutation, put together from those of its batches (mutate_bulk.h).
 *
 * Beyond AD_LISTED_MAX hashes a set is held in runs, so that writers of other rows still pass. A read gets runs of its
 * own, which index no fragment and go with the attempt. A change set can only name the runs of the commit's fragments;
 * one of deleted rows, which have none, counts as the entire table.
 */
#include "adapters/common/record_limits.h"
#include "adapters/mutate/mutate_bulk.h"
#include "platform/check.h"
#include "platform/process/memory.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define CHANGE    CO_READ_KIND_COUNT /* the kind under which a batch returns a change set */
#define HELD_PART 64u                /* of the process's memory, for the hashes of one read */

sluice_status mut_put_sets(co_task *task, sluice_error *err)
{
    const co_read_set *reads = &task->write->reads;
    const st_changes *changes = &task->write->delta.changes;
    for (uint32_t i = 0; i < reads->count + changes->count; i++) {
        const co_read set = i < reads->count ? reads->reads[i] : (co_read){CHANGE, changes->items[i - reads->count]};
        PF_TRY(co_put(&task->result, &set, sizeof set, err));
        PF_TRY(co_put(&task->result, set.set.hashes, set.set.hash_count * sizeof *set.set.hashes, err));
    }
    return SLUICE_OK;
}

/* ---- runs ---- */

static void drop_hashes(st_change *set)
{
    free(set->hashes);
    set->hashes = NULL;
    set->hash_count = 0;
}

static sluice_status write_run(mut_job *job, const st_change *set, st_run_info *ret_info, sluice_error *err)
{
    pf_volume *volume = st_graph_volume(job->graph);
    char id[PF_ID_TEXT], name[64], directory[64];
    st_run_entry *entries = malloc(set->hash_count * sizeof *entries);
    if (!entries)
        return pf_fail_memory(err);
    for (uint64_t i = 0; i < set->hash_count; i++)
        entries[i] = (st_run_entry){set->hashes[i], i};
    pf_id_text(&job->write->attempt->id, id);
    (void)snprintf(name, sizeof name, "%s-r%x-%x.run", id, job->write->plan_number, (unsigned)job->staged++);
    (void)snprintf(directory, sizeof directory, "tables/%" PRIu64 "/keys", set->table);
    job->write->attempt->litter = true;
    sluice_status status = st_run_write(volume, set->table, name, entries, set->hash_count, ret_info, err);
    free(entries);
    return status == SLUICE_OK ? pf_sync_dir(volume, directory, err) : status;
}

/* Moves the hashes of a read into a run. A graph that has no room for it reads the entire table instead. */
static sluice_status store_read(mut_job *job, st_change *set, sluice_error *err)
{
    struct st_change_run run = {.table = set->table, .fragment.name = "none"};
    sluice_status status = write_run(job, set, &run.run.info, err);
    drop_hashes(set);
    if (status != SLUICE_QUOTA)
        return status == SLUICE_OK ? PF_APPEND(set->runs, set->run_count, err, run) : status;
    pf_error_clear(err);
    set->whole = true;
    return SLUICE_OK;
}

static bool covers(const co_write *write, const st_type_def *type, bool changed_rows, const st_run_ref *run,
                   const st_change *set)
{
    const bool updates = changed_rows && run->use != ST_RUN_UNIQUE;
    return ad_change_is(write, set, updates ? AD_UPDATE : AD_ADD,
                        &(ad_keys){.type = type, .use = run->use, .unique = run->unique});
}

static sluice_status name_runs(const mut_bulk *bulk, st_change *set, sluice_error *err)
{
    for (uint32_t t = 0; t < bulk->job->type_count; t++) {
        const mut_type *type = &bulk->job->types[t];
        const st_edit *edit = &bulk->tables[t].edit;
        for (uint32_t i = 0; i < edit->add_count; i++) {
            const st_edit_add *add = &edit->adds[i];
            for (uint32_t k = 0; k < add->run_count; k++)
                if (covers(bulk->job->write, type->def, st_row_set_contains(bulk->tables[t].updating, i), &add->runs[k],
                           set))
                    PF_TRY(PF_APPEND(set->runs, set->run_count, err,
                                     (struct st_change_run){type->def->table, add->runs[k], add->fragment}));
        }
    }
    set->whole = set->run_count == 0;
    return SLUICE_OK;
}

/* ---- putting them together ---- */

static bool is_same_set(const st_change *a, const st_change *b)
{
    return a->table == b->table && a->space == b->space && a->unique == b->unique && a->property == b->property;
}

/* The write's own set of that kind, which is added if it is new. */
static sluice_status find_set(co_write *write, co_read like, st_change **ret_set, sluice_error *err)
{
    st_changes *changes = &write->delta.changes;
    uint32_t at = 0;
    like.set.hashes = NULL;
    like.set.hash_count = 0;
    if (like.kind != CHANGE) {
        while (at < write->reads.count &&
               (write->reads.reads[at].kind != like.kind || !is_same_set(&write->reads.reads[at].set, &like.set)))
            at++;
        if (at == write->reads.count)
            PF_TRY(co_read_set_add(&write->reads, &like, err));
        *ret_set = &write->reads.reads[at].set;
        return SLUICE_OK;
    }
    while (at < changes->count && !is_same_set(&changes->items[at], &like.set))
        at++;
    if (at == changes->count)
        PF_TRY(PF_APPEND(changes->items, changes->count, err, like.set));
    *ret_set = &changes->items[at];
    return SLUICE_OK;
}

/* SLUICE_TEST_RANGE=N in builds with failpoints: N. */
uint64_t mut_listed_max(void)
{
#if SLUICE_FAILPOINTS
    const char *value = getenv("SLUICE_TEST_RANGE");
    if (value)
        return strtoul(value, NULL, 10);
#endif
    return AD_LISTED_MAX;
}

sluice_status mut_take_sets(mut_job *job, co_result *result, sluice_error *err)
{
    const uint64_t held_max =
        pf_memory_part(HELD_PART, mut_listed_max() * sizeof(uint64_t), UINT64_MAX) / sizeof(uint64_t);
    while (result->length > 0) {
        const co_read *more = (const void *)co_take(result).data;
        const co_result hashes = co_take(result);
        st_change *set = NULL;
        PF_TRY(find_set(job->write, *more, &set, err));
        const uint64_t count = set->hash_count + more->set.hash_count;
        set->whole |= more->set.whole || (more->kind == CHANGE && count > mut_listed_max());
        if (set->whole) {
            drop_hashes(set);
            continue;
        }
        PF_TRY(PF_RESIZE(set->hashes, count, err));
        memcpy(set->hashes + set->hash_count, hashes.data, hashes.length);
        set->hash_count = count;
        if (count > held_max)
            PF_TRY(store_read(job, set, err));
    }
    return SLUICE_OK;
}

/* As in mutate_reads.c, what ends the write comes first. */
static int ends_first(const void *a, const void *b)
{
    return co_read_kind_ends(((const co_read *)b)->kind) - co_read_kind_ends(((const co_read *)a)->kind);
}

sluice_status mut_finish_sets(const mut_bulk *bulk, sluice_error *err)
{
    co_read_set *reads = &bulk->job->write->reads;
    const st_changes *changes = &bulk->job->write->delta.changes;
    for (uint32_t i = 0; i < reads->count; i++) {
        st_change *set = &reads->reads[i].set;
        if (set->hash_count > (set->run_count > 0 ? 0 : mut_listed_max()))
            PF_TRY(store_read(bulk->job, set, err));
        ad_sort_hashes(set);
    }
    pf_items_sort(reads->reads, reads->count, sizeof *reads->reads, ends_first);
    for (uint32_t i = 0; i < changes->count; i++) {
        if (changes->items[i].whole)
            PF_TRY(name_runs(bulk, &changes->items[i], err));
        ad_sort_hashes(&changes->items[i]);
    }
    return SLUICE_OK;
}
