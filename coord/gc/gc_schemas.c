/*
 * Removing the files of open schemas that no retained generation has (store/schema/files.h). Closed schemas stay: they
 * are few.
 *
 * One hold of the exclusive reclaim lock, or on an object store one transaction, covers these steps:
 *   1 stop if an intent may change a schema, since recovery needs its file
 *   2 mark the generations that were published since the first marking
 *   3 remove the unmarked schemas, and sync the directory
 *   4 remove the bases that no remaining patch has
 * A writer may have stored or found a file that 3 removes. It stores it again, under the same hold of the shared lock in
 * which it arms or appends (store/graph/schemas.h). Readers, backups and merges pin the generations whose schemas they need.
 */
#include "coord/gc/gc_job.h"
#include "locks/held.h"
#include "platform/array.h"
#include "platform/bytes.h"
#include "platform/check.h"
#include "platform/failpoint.h"
#include "platform/sabotage.h"
#include "store/bucket/bucket.h"
#include "store/schema/files.h"

typedef struct sweep {
    gc_job *gc;
    PF_ARRAY(st_schema_file) files; /* the unmarked schemas, and all bases */
    pf_number_map bases;            /* of marked patches */
} sweep;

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
        if ((file->kind == ST_SCHEMA_BASE) != bases)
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
    PF_TRY(remove_files(all, false, err));
    return remove_files(all, true, err);
}

sluice_status gc_schemas(gc_job *gc, sluice_status (*mark_newer)(gc_job *, sluice_error *), sluice_error *err)
{
    sweep all = {.gc = gc};
    sluice_status status = find_garbage(&all, err); /* most runs find none, and need not stop the writers */
    if (status == SLUICE_OK && all.files.count > 0) {
        gc->deadline = pf_deadline_in_ms(CO_WAIT_MS);
        PF_GOTO(status, done, lk_take(gc->graph_locks, LK_GRAPH_RECLAIM, PF_LOCK_EXCLUSIVE, gc->deadline, err));
        status = run_steps(&all, mark_newer, err);
        lk_release(gc->graph_locks, LK_GRAPH_RECLAIM);
    }
done:
    PF_ARRAY_FREE(&all.files);
    pf_number_map_free(&all.bases);
    return status;
}
