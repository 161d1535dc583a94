/*
 * Collection on an object store, where no lock excludes a writer or another collector. The order makes it safe:
 *
 *   1 list the objects
 *   2 one transaction evicts silent leases, removes dead branches, and advances the boundaries up to the leases' pins
 *   3 from one ROOT, read after 1: mark what its logs and summaries retain, and what belongs to an attempt with a lease
 *   4 delete the listed objects that are unmarked
 *   5 one transaction replaces unneeded log segments by their lineage, and removes unneeded schemas
 *   6 delete the listed images that ROOT does not name, and index files (gc_indexes.c)
 *   7 in a versioned bucket, delete the old versions that swaps and deletions have left
 *
 * A commit names only what the ROOT it replaces retains, or uploads under a lease in it. So garbage stays garbage, and
 * a collector may stall or die anywhere, or a DELETE arrive late. An error in marking stops it before any deletion.
 * Only the owner of a copy uploads without a lease (backup_path.c), so step 3 stops every other collector there.
 * That owner defers the deletions of steps 4, 6 and 7 to a sweep (coord/backup/garbage.h).
 */
#include "coord/gc/gc_bucket.h"
#include "coord/files/lease.h"
#include "coord/gc/gc_job.h"
#include "platform/check.h"
#include "platform/failpoint.h"
#include "platform/reason.h"
#include "platform/sabotage.h"
#include "store/bucket/owner.h"
#include "store/index/files.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define BATCH 64u

typedef struct listed { /* what the store says of gc_job.objects, or of an image */
    uint64_t size;
    int64_t modified_us;
} listed;

typedef struct collection {
    gc_job *gc;
    const co_gc_options *options; /* the caller's: gc->options reports no metadata files */
    listed *listed;
    int64_t silent_before_us;
    uint64_t refreshed;  /* the sequence of the first ROOT that was read after step 1 */
    uint64_t marked;     /* the sequence of the ROOT of step 3 */
    co_gc_report before; /* the current transaction */
} collection;

/* ---- 1 ---- */

static sluice_status add_object(void *context, const pf_object_entry *entry, sluice_error *err)
{
    collection *all = context;
    co_objects *objects = &all->gc->objects;
    co_object object = {0};

    if (strlen(entry->key) >= sizeof object.path ||
        (strncmp(entry->key, ST_BUCKET_IMAGES, strlen(ST_BUCKET_IMAGES)) != 0 &&
         !co_attempt_of_path(entry->key, &object.attempt)))
        return SLUICE_OK;
    if (objects->count == objects->room) {
        size_t room = objects->room ? 2 * objects->room : 256;
        co_object *items = reallocarray(objects->items, room, sizeof *items);
        if (!items)
            return pf_fail_memory(err);
        objects->items = items;
        listed *grown = reallocarray(all->listed, room, sizeof *grown);
        if (!grown)
            return pf_fail_memory(err);
        all->listed = grown;
        objects->room = room;
    }
    if (objects->count > 0 && strcmp(objects->items[objects->count - 1].path, entry->key) >= 0)
        return pf_fail_for(err, SLUICE_IO, PF_REASON_STORE_REQUEST,
                           "the object store does not list keys in order"); /* marking searches them */
    (void)snprintf(object.path, sizeof object.path, "%s", entry->key);
    all->listed[objects->count] = (listed){entry->size, entry->modified_us};
    objects->items[objects->count++] = object;
    return SLUICE_OK;
}

static sluice_status list_images(collection *all, sluice_error *err)
{
    if (all->options->deferred) /* the sweep lists them */
        return SLUICE_OK;
    return pf_objects_list(st_bucket_objects(all->gc->volume), ST_BUCKET_IMAGES, add_object, all, err);
}

static bool is_image(const co_object *object)
{
    return pf_id_is_nil(&object->attempt);
}

/* ---- 2 ---- */

/* Each upload is a sign of life. */
static bool is_silent(const collection *all, const pf_id *attempt, int64_t taken_us)
{
    const co_objects *objects = &all->gc->objects;
    for (size_t i = 0; i < objects->count; i++)
        if (pf_id_equal(&objects->items[i].attempt, attempt) && all->listed[i].modified_us > taken_us)
            taken_us = all->listed[i].modified_us;
    return taken_us <= all->silent_before_us;
}

static sluice_status evict_if_silent(void *context, const pf_id *attempt, int64_t taken_us, sluice_error *err)
{
    const collection *all = context;
    if (!is_silent(all, attempt, taken_us))
        return SLUICE_OK;
    all->gc->report.attempts++;
    return all->options->dry_run ? SLUICE_OK : co_lease_redeem(all->gc->graph, attempt, err);
}

static sluice_status expire(void *context, sluice_error *err)
{
    collection *all = context;
    gc_job *gc = all->gc;

    gc->report = all->before;
    st_control_free(&gc->control);
    PF_TRY(co_leases_list(gc->graph, evict_if_silent, all, err));
    PF_TRY(gc_branches(gc, err));
    PF_TRY(gc_let_go(gc, err));
    if (st_bucket_has_changes(gc->volume))
        st_bucket_note_expiry(gc->volume);
    return SLUICE_OK;
}

/* ---- 3 ---- */

static sluice_status keep_leased(void *context, const pf_id *attempt, int64_t taken_us, sluice_error *err)
{
    const collection *all = context;
    const co_objects *objects = &all->gc->objects;
    (void)err;
    if ((all->options->dry_run && is_silent(all, attempt, taken_us)) || PF_SABOTAGE(leases_ignored))
        return SLUICE_OK;
    for (size_t i = 0; i < objects->count; i++)
        objects->items[i].kept |= pf_id_equal(&objects->items[i].attempt, attempt);
    return SLUICE_OK;
}

static sluice_status mark_branch(void *context, uint64_t incarnation, sluice_error *err)
{
    gc_job *gc = context;
    if (gc_is_past(gc, incarnation) || gc_is_removed(gc, incarnation))
        return SLUICE_OK;
    gc_log *logs = reallocarray(gc->logs, (size_t)gc->log_count + 1, sizeof *logs);

    if (!logs)
        return pf_fail_memory(err);
    gc->logs = logs;
    gc_log *log = &logs[gc->log_count++];
    log->incarnation = incarnation;
    PF_TRY(co_objects_mark_shards(gc->graph, &gc->objects, incarnation, err));
    return co_objects_mark_kept(gc->graph, &gc->objects, &gc->records, incarnation,
                                st_control_find_boundary(&gc->control, incarnation), UINT64_MAX, &log->recorded, err);
}

/* Every branch that exists counts, with or without a name: a write that has pinned it may still commit. */
static sluice_status mark(void *context, sluice_error *err)
{
    collection *all = context;
    gc_job *gc = all->gc;
    bool receives_backup = false;

    gc->log_count = 0;
    PF_TRY(pf_is_there(gc->volume, CO_BACKUP_LEASE, &receives_backup, err));
    for (size_t i = 0; i < gc->objects.count; i++)
        gc->objects.items[i].kept = receives_backup;
    PF_TRY(co_leases_list(gc->graph, keep_leased, all, err));
    PF_TRY(gc_mark_past(gc, err));
    all->marked = st_bucket_sequence(gc->volume);
    if (all->options->dry_run) /* its boundaries are only in gc->control */
        return st_branch_list(gc->graph, mark_branch, gc, err);
    PF_TRY(st_bucket_check_term(gc->volume, err));
    st_control_free(&gc->control);
    PF_TRY(st_control_read(gc->graph, &gc->control, err));
    return st_branch_list(gc->graph, mark_branch, gc, err);
}

/* ---- 4 to 6 ---- */

static bool is_garbage(const gc_job *gc, const co_object *object)
{
    return is_image(object) ? st_bucket_image_is_garbage(gc->volume, object->path) : !object->named && !object->kept;
}

sluice_status gc_bucket_delete(pf_volume *volume, const pf_buffer *keys, sluice_error *err)
{
    PF_ALWAYS(keys->length == 0 || keys->data[keys->length - 1] == '\0');
    for (size_t at = 0; at < keys->length;) {
        pf_object_request batch[BATCH];
        size_t count = 0;
        while (at < keys->length && count < BATCH) {
            const char *key = (const char *)keys->data + at;
            at += strlen(key) + 1;
            PF_ALWAYS(gc_bucket_classify_key(key) == PF_KEY_IMMUTABLE);
            (void)st_bucket_evict(volume, key);
            batch[count++] = (pf_object_request){.verb = PF_OBJECT_DELETE, .key = key};
        }
        PF_TRY(pf_objects_run(st_bucket_objects(volume), batch, count, err));
        PF_TRY(PF_FAILPOINT(GC_AFTER_DELETE, err));
    }
    return SLUICE_OK;
}

static sluice_status list_garbage(const collection *all, bool images, pf_buffer *keys, sluice_error *err)
{
    gc_job *gc = all->gc;
    PF_ALWAYS(!st_bucket_has_changes(gc->volume)); /* only a committed ROOT makes garbage */
    PF_ALWAYS(images || (all->refreshed > 0 && all->marked >= all->refreshed));
    for (size_t i = 0; i < gc->objects.count; i++) {
        const co_object *object = &gc->objects.items[i];
        if (is_image(object) != images || !is_garbage(gc, object))
            continue;
        gc->report.files++;
        gc->report.bytes += all->listed[i].size;
        if (all->options->each)
            PF_TRY(all->options->each(all->options->context, object->path, all->listed[i].size, err));
        if (!all->options->dry_run)
            PF_TRY(pf_buffer_append(keys, object->path, strlen(object->path) + 1, err));
    }
    return SLUICE_OK;
}

static sluice_status delete_garbage(const collection *all, bool images, sluice_error *err)
{
    if (all->options->deferred)
        return list_garbage(all, images, all->options->deferred, err);
    pf_buffer keys = {0};
    sluice_status status = list_garbage(all, images, &keys, err);
    if (status == SLUICE_OK)
        status = gc_bucket_delete(all->gc->volume, &keys, err);
    pf_buffer_free(&keys);
    return status;
}

static sluice_status mark_newer_of(void *context, uint64_t incarnation, sluice_error *err)
{
    gc_job *gc = context;
    if (gc_is_past(gc, incarnation))
        return SLUICE_OK;
    const st_boundary *boundary = st_control_find_boundary(&gc->control, incarnation);
    for (uint32_t i = 0; i < gc->log_count; i++) /* unless another gc has expired some of the newer ones */
        if (gc->logs[i].incarnation == incarnation && (!boundary || boundary->below <= gc->logs[i].recorded + 1))
            return co_objects_mark(gc->graph, &gc->objects, incarnation, gc->logs[i].recorded, &(uint64_t){0}, err);
    return co_objects_mark_kept(gc->graph, &gc->objects, &gc->records, incarnation, boundary, UINT64_MAX,
                                &(uint64_t){0}, err);
}

static sluice_status mark_newer(gc_job *gc, sluice_error *err)
{
    st_control_free(&gc->control);
    PF_TRY(st_control_read(gc->graph, &gc->control, err));
    return st_branch_list(gc->graph, mark_newer_of, gc, err);
}

static sluice_status retire_segments(void *context, sluice_error *err)
{
    const collection *all = context;
    bool receives_backup = false;
    PF_ALWAYS(all->marked > 0 && st_bucket_sequence(all->gc->volume) >= all->marked);
    all->gc->report = all->before;
    PF_TRY(pf_is_there(all->gc->volume, CO_BACKUP_LEASE, &receives_backup, err));
    if (st_bucket_sequence(all->gc->volume) != all->marked)
        PF_TRY(gc_mark_past(all->gc, err));
    if (!receives_backup && !all->options->dry_run)
        PF_TRY(gc_schemas(all->gc, mark_newer, err));
    return gc_segments(all->gc, err);
}

/* Only objects count as freed: a metadata file's size is mostly zeros that are not stored. */
static sluice_status transact(collection *all, st_transaction_fn *run, sluice_error *err)
{
    gc_job *gc = all->gc;

    all->before = gc->report;
    sluice_status status = st_graph_transact(gc->graph, run, all, pf_deadline_in_ms(CO_WAIT_MS), err);
    if (status != SLUICE_OK)
        gc->report = all->before;
    gc->report.files = all->before.files;
    gc->report.bytes = all->before.bytes;
    return status;
}

/* ---- 7 ---- */

pf_key_kind gc_bucket_classify_key(const char *key)
{
    pf_id attempt;
    if (strcmp(key, ST_BUCKET_ROOT) == 0)
        return PF_KEY_MUTABLE;
    return strncmp(key, ST_BUCKET_IMAGES, strlen(ST_BUCKET_IMAGES)) == 0 || co_attempt_of_path(key, &attempt) ||
                   st_index_is_path(key)
               ? PF_KEY_IMMUTABLE
               : PF_KEY_FOREIGN;
}

static sluice_status delete_versions(const collection *all, sluice_error *err)
{
    gc_job *gc = all->gc;
    const pf_versions_options options = {.prefix = "",
                                         .classify = gc_bucket_classify_key,
                                         .dry_run = all->options->dry_run,
                                         .infers_locks = all->options->files_only};
    pf_versions_report versions = {0};

    if (all->options->deferred)
        return SLUICE_OK;
    PF_TRY(pf_objects_delete_versions(st_bucket_objects(gc->volume), &options, &versions, err));
    gc->report.versions = versions.deleted;
    gc->report.versions_kept = versions.kept;
    gc->report.versions_unlisted = versions.unlisted;
    return SLUICE_OK;
}

sluice_status gc_bucket_images(pf_volume *volume, sluice_error *err)
{
    gc_job gc = {.volume = volume, .options = &(co_gc_options){0}};
    collection all = {.gc = &gc, .options = gc.options};
    sluice_status status;
    PF_GOTO(status, done, list_images(&all, err));
    if (gc.objects.count > 0) /* they may belong to a graph that has replaced this one */
        PF_GOTO(status, done, st_bucket_refresh(volume, err));
    status = delete_garbage(&all, true, err);
done:
    co_objects_free(&gc.objects);
    free(all.listed);
    return status;
}

sluice_status gc_bucket(gc_job *gc, sluice_error *err)
{
    int64_t lease_us = 0;
    co_gc_options quiet = *gc->options;
    collection all = {.gc = gc, .options = gc->options};
    sluice_status status;

    if (!co_lease_get_duration(&lease_us))
        return pf_fail(err, SLUICE_USAGE, "SLUICE_LEASE_SECONDS must be a number of seconds");
    all.silent_before_us = lease_us ? pf_wall_us() - lease_us : INT64_MAX;
    quiet.each = NULL;
    gc->options = &quiet;
    PF_GOTO(status, done, list_images(&all, err));
    PF_GOTO(status, done, pf_objects_list(st_bucket_objects(gc->volume), "tables/", add_object, &all, err));
    st_bucket_set_fresh(gc->volume, false);
    PF_GOTO(status, done, st_bucket_refresh(gc->volume, err));
    all.refreshed = st_bucket_sequence(gc->volume);
    PF_GOTO(status, done, transact(&all, expire, err));
    PF_GOTO(status, done, PF_FAILPOINT(GC_AFTER_EXPIRY, err));
    PF_GOTO(status, done, transact(&all, mark, err));
    PF_GOTO(status, done, delete_garbage(&all, false, err));
    PF_GOTO(status, done, transact(&all, retire_segments, err));
    if (gc->report.segments > 0 && !all.options->dry_run) { /* step 2 may have made an image of such a segment */
        gc->objects.count = 0;
        PF_GOTO(status, done, list_images(&all, err));
    }
    PF_GOTO(status, done, delete_garbage(&all, true, err));
    gc->options = all.options;
    PF_GOTO(status, done, gc_indexes(gc, err));
    status = delete_versions(&all, err);
done:
    gc->options = all.options;
    free(all.listed);
    return status;
}
