/*
 * Removing the files of open schemas that no retained generation has (store/schema/files.h). Closed schemas stay: they
 * are few, and `upgrade` reads them all.
 *
 * One hold of the exclusive reclaim lock, or on an object store one transaction, covers these steps:
 *   1 stop if an intent may change a schema, since recovery needs its file
 *   2 mark the generations that were published since the first marking
 *   3 remove the unmarked schemas, and sync the directory
 *   4 remove the bases that no remaining patch has
 * A writer may have stored or found a file that 3 removes. It stores it again, under the same hold of the shared lock in
 * which it arms or appends (store/graph/schemas.h). Readers, backups and merges pin the generations whose schemas they need.
 *
 * Release 0.3.0 does not store it again, but pins its base. So while a graph that it can write has a pin, 3 removes only
 * schemas that were published.
 */
#include "coord/gc/gc_job.h"
#include "locks/held.h"
#include "platform/array.h"
#include "platform/bytes.h"
#include "platform/check.h"
#include "platform/failpoint.h"
#include "platform/sabotage.h"
#include "store/bucket/bucket.h"
#include "store/graph/format.h"
#include "store/log/horizon.h"
#include "store/schema/files.h"
#include "store/state/manifest.h"

typedef struct sweep {
    gc_job *gc;
    PF_ARRAY(st_schema_file) files; /* the unmarked schemas, and all bases */
    pf_number_map bases;            /* of marked patches */
    pf_number_map published;        /* identities */
    bool only_published;
} sweep;

static sluice_status note_published(sweep *all, st_log *log, uint64_t number, uint64_t *ret_identity, sluice_error *err)
{
    st_record record = {0};
    st_generation generation = {0};
    const sluice_status status = st_generation_read(log, number, &record, &generation, err);
    *ret_identity = pf_get_u64(generation.schema_identity.bytes);
    st_generation_free(&generation);
    st_record_free(&record);
    return status == SLUICE_OK ? pf_number_map_add(&all->published, *ret_identity, 0, err) : status;
}

/* Gallops over generations with one schema. It may miss a schema that was reverted, which stays until nothing is pinned. */
static sluice_status find_published(sweep *all, const gc_log *of, sluice_error *err)
{
    st_log *log = NULL;
    PF_TRY(st_graph_log(all->gc->graph, of->incarnation, &log, err));
    for (uint64_t at = st_log_horizon(log) - 1, step = 1, identity = 0, next = 0; at < of->recorded;) {
        step = step < of->recorded - at ? step : of->recorded - at;
        PF_TRY(note_published(all, log, at + step, &next, err));
        const bool same = next == identity;
        if (same || step == 1) {
            at += step;
            identity = next;
        }
        step = same ? 2 * step : 1;
    }
    return SLUICE_OK;
}

static sluice_status spare_older_writers(sweep *all, sluice_error *err)
{
    const gc_job *gc = all->gc;
    uint64_t floor = UINT64_MAX;
    if (st_graph_format(gc->graph) >= ST_FORMAT_FEATURES)
        return SLUICE_OK;
    for (uint32_t i = 0; i < gc->log_count && floor == UINT64_MAX; i++)
        PF_TRY(co_retention_floor(gc->graph, gc->logs[i].incarnation, &floor, err));
    all->only_published = floor != UINT64_MAX;
    return SLUICE_OK;
}

static bool is_spared(const sweep *all, const st_schema_file *file)
{
    return all->only_published && file->kind == ST_SCHEMA_OPEN &&
           pf_number_map_find(&all->published, pf_get_u64(file->digest.bytes)) == PF_NO_POSITION;
}

static sluice_status note_file(void *context, const char *name, pf_kind kind, sluice_error *err)
{
    sweep *all = context;
    st_schema_file file = {0};
    if (kind == PF_KIND_FILE)
        PF_TRY(st_schema_file_peek(all->gc->volume, name, &file, err));
    if (file.kind == ST_SCHEMA_NO_FILE || file.kind == ST_SCHEMA_CLOSED)
        return SLUICE_OK;
    if (file.kind == ST_SCHEMA_BASE || !co_objects_name_schema(&all->gc->objects, &file.digest))
        return PF_ARRAY_PUSH(&all->files, err, file);
    return file.kind == ST_SCHEMA_PATCH ? pf_number_map_add(&all->bases, pf_get_u64(file.base.bytes), 0, err)
                                        : SLUICE_OK;
}

/* Leaves the unneeded files in all->files. */
static sluice_status find_garbage(sweep *all, sluice_error *err)
{
    size_t count = all->files.count = 0;
    PF_TRY(pf_list(all->gc->volume, ST_SCHEMA_FOLDER, note_file, all, err));
    for (size_t i = 0; i < all->files.count; i++) {
        const st_schema_file file = all->files.items[i];
        if (file.kind != ST_SCHEMA_BASE ||
            pf_number_map_find(&all->bases, pf_get_u64(file.digest.bytes)) == PF_NO_POSITION)
            all->files.items[count++] = file;
    }
    all->files.count = count;
    return SLUICE_OK;
}

static sluice_status remove_files(const sweep *all, bool bases, sluice_error *err)
{
    PF_ALWAYS(lk_holds(all->gc->graph_locks, LK_GRAPH_RECLAIM));
    for (size_t i = 0; i < all->files.count; i++) {
        const st_schema_file *file = &all->files.items[i];
        if ((file->kind == ST_SCHEMA_BASE) != bases || is_spared(all, file))
            continue;
        PF_ALWAYS(bases ? pf_number_map_find(&all->bases, pf_get_u64(file->digest.bytes)) == PF_NO_POSITION
                        : file->kind != ST_SCHEMA_CLOSED && !co_objects_name_schema(&all->gc->objects, &file->digest));
        PF_TRY(gc_delete(all->gc, file->path, err));
    }
    if (all->gc->options->dry_run)
        return SLUICE_OK;
    PF_TRY(pf_sync_dir(all->gc->volume, ST_SCHEMA_FOLDER, err));
    return PF_FAILPOINT(GC_AFTER_SCHEMAS, err);
}

static sluice_status note_intent(void *found, const co_scope *scope, sluice_error *err)
{
    (void)err;
    *(bool *)found |= scope->all;
    return SLUICE_OK;
}

static sluice_status run_steps(sweep *all, sluice_status (*mark_newer)(gc_job *, sluice_error *), sluice_error *err)
{
    bool armed = false, unknown = false;
    if (!st_is_bucket(all->gc->volume))
        PF_TRY(co_recovery_scopes(all->gc->graph, note_intent, &armed, &unknown, err));
    if ((armed && !PF_SABOTAGE(schema_of_intent_collected)) || unknown)
        return SLUICE_OK;
    PF_TRY(mark_newer(all->gc, err));
    PF_TRY(find_garbage(all, err));
    PF_TRY(spare_older_writers(all, err)); /* the writer of a listed file has its pin by now */
    PF_TRY(remove_files(all, false, err));
    return remove_files(all, true, err);
}

sluice_status gc_schemas(gc_job *gc, sluice_status (*mark_newer)(gc_job *, sluice_error *), sluice_error *err)
{
    sweep all = {.gc = gc};
    sluice_status status = find_garbage(&all, err); /* most runs find none, and need not stop the writers */
    if (status == SLUICE_OK && all.files.count > 0) {
        PF_GOTO(status, done, spare_older_writers(&all, err));
        for (uint32_t i = 0; all.only_published && i < gc->log_count; i++)
            PF_GOTO(status, done, find_published(&all, &gc->logs[i], err));
        gc->deadline = pf_deadline_in_ms(CO_WAIT_MS);
        PF_GOTO(status, done, lk_take(gc->graph_locks, LK_GRAPH_RECLAIM, PF_LOCK_EXCLUSIVE, gc->deadline, err));
        status = run_steps(&all, mark_newer, err);
        lk_release(gc->graph_locks, LK_GRAPH_RECLAIM);
    }
done:
    PF_ARRAY_FREE(&all.files);
    pf_number_map_free(&all.bases);
    pf_number_map_free(&all.published);
    return status;
}
