/*
 * The immutable files of a backup: copied, and looked at in the copy (coord/backup/backup_job.h).
 *
 * A file is written in trash/, synced, and renamed to its name: under a name there is a whole file or none. One that is
 * there with the same size is taken as it is: if the state before names it, it was looked at when it was copied, else
 * it is looked at now. All names are synced before anything says that they are there.
 *
 * Object i belongs to share i % shares. What is missing is decided before workers start, so that the report counts a
 * file once, whichever try of a share copied it.
 */
#include "coord/backup/backup_job.h"
#include "coord/backup/survey.h"
#include "coord/recovery/audit.h"
#include "platform/check.h"
#include "platform/failpoint.h"
#include "platform/join.h"
#include "platform/sabotage.h"
#include "platform/volume/donor.h"
#include "platform/volume/free_space.h"
#include "store/bucket/bucket.h"
#include "store/bucket/upload.h"
#include "store/fragment/sealed.h"
#include "store/read/snapshot.h"
#include "store/schema/files.h"
#include "store/state/ledger.h"
#include "store/state/omitted.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define CHUNK       (1024u * 1024u)
#define BATCH_BYTES (UINT64_C(16) << 20) /* ends a batch, whose files are outside the cache's bound */

typedef struct upload_batch { /* objects that are written, but not yet in the store */
    pf_file *files[ST_UPLOADS_MAX];
    size_t count;
    uint64_t bytes;
} upload_batch;

static sluice_status hand_on(const sluice_error *from, sluice_error *err)
{
    if (err)
        *err = *from;
    return from->code;
}

static sluice_status fail_cancelled(sluice_error *err)
{
    return pf_fail(err, SLUICE_CANCELLED, "cancelled; the copy is unchanged");
}

sluice_status co_backup_copy_bytes(pf_file *from, pf_file *to, uint64_t size, sluice_error *err)
{
    sluice_status status = SLUICE_OK;
    uint8_t *bytes = malloc(CHUNK);
    if (!bytes)
        return pf_fail_memory(err);
    for (uint64_t at = 0; at < size && status == SLUICE_OK; at += CHUNK) {
        size_t length = size - at < CHUNK ? (size_t)(size - at) : CHUNK;
        status = pf_read_exact(from, at, bytes, length, err);
        if (status == SLUICE_OK)
            status = pf_write(to, at, bytes, length, err);
        if (status == SLUICE_OK)
            pf_write_behind(to, at, length);
    }
    free(bytes);
    return status;
}

/* Creates the copy under `name`, unsynced. The caller closes *ret_file, also after an error. */
static sluice_status begin_copy(co_backup_job *job, const char *path, const char *name, uint64_t size,
                                pf_file **ret_file, sluice_error *err)
{
    pf_file *from = NULL;
    if (!job->is_increment)                                       /* which has verified the cached copy */
        st_bucket_renew_copy(st_graph_volume(job->source), path); /* a backup is of the store, not of the cache */
    PF_TRY(pf_open(st_graph_volume(job->source), path, PF_READ, &from, err));
    sluice_status status = pf_create(job->to, name, ret_file, err);
    if (status == SLUICE_OK)
        status = co_backup_copy_bytes(from, *ret_file, size, err);
    (void)pf_close(from, NULL); /* only read */
    return status;
}

static sluice_status write_copy(co_backup_job *job, const char *path, const char *name, uint64_t size,
                                sluice_error *err)
{
    pf_file *file = NULL;
    sluice_status status;
    PF_GOTO(status, failed, begin_copy(job, path, name, size, &file, err));
    PF_GOTO(status, failed, pf_sync(file, err));
    return pf_close(file, err);
failed:
    (void)pf_close(file, NULL);
    if (job->hooks.fetches) /* the host's other graphs need the room */
        (void)pf_remove(job->to, name, NULL);
    return status;
}

/* Counts a file that the copy has already; removes one of another size, unless the source's is the damaged one. */
static sluice_status compare_file(co_backup_job *job, const char *path, uint64_t *ret_size, bool *ret_missing,
                                  sluice_error *err)
{
    pf_stat here, there;
    sluice_error local = {0};
    PF_TRY(pf_stat_path(st_graph_volume(job->source), path, &here, err));
    sluice_status status = pf_stat_path(job->to, path, &there, &local);
    *ret_size = here.size;
    bool lost = false;
    if (status == SLUICE_OK && there.size != here.size)
        PF_TRY(co_backup_is_lost(job, path, &lost, err));
    *ret_missing = !lost && (status != SLUICE_OK || there.kind != PF_KIND_FILE || there.size != here.size);
    PF_ALWAYS(job->to != st_graph_volume(job->source) && (job->held_count > 0 || st_is_bucket(job->to)));
    if (*ret_missing)
        return status == SLUICE_OK          ? pf_remove(job->to, path, err)
               : status == SLUICE_NOT_FOUND ? SLUICE_OK
                                            : hand_on(&local, err);
    job->report->reused_files++;
    job->report->reused_bytes += here.size;
    return SLUICE_OK;
}

static bool is_cancelled(const co_backup_job *job)
{
    return job->hooks.progress && !job->hooks.progress(job->hooks.context, job->report);
}

static sluice_status count_copied(co_backup_job *job, uint64_t files, uint64_t bytes, sluice_error *err)
{
    job->report->files += files;
    job->report->bytes += bytes;
    return is_cancelled(job) ? fail_cancelled(err) : SLUICE_OK;
}

static sluice_status copy_file(co_backup_job *job, const char *path, uint64_t size, sluice_error *err)
{
    char name[40];
    bool there = false;
    if (job->shares > 1) /* by a worker that died */
        PF_TRY(pf_is_there(job->to, path, &there, err));
    if (st_is_bucket(job->to)) { /* a transaction is atomic */
        PF_TRY(write_copy(job, path, path, size, err));
    } else if (!there) {
        (void)snprintf(name, sizeof name, "trash/backup-copy-%u", job->share);
        PF_TRY(pf_remove_if_there(job->to, name, err));
        PF_TRY(write_copy(job, path, name, size, err));
        PF_TRY(pf_publish(job->to, name, path, err));
    }
    return count_copied(job, 1, size, err);
}

/* Uploads the batch unless `status` is an error, and empties it in any case. */
static sluice_status end_batch(co_backup_job *job, upload_batch *batch, sluice_status status, sluice_error *err)
{
    if (status == SLUICE_OK && batch->count > 0 &&
        (status = st_bucket_upload(batch->files, batch->count, err)) == SLUICE_OK)
        status = count_copied(job, batch->count, batch->bytes, err);
    for (size_t i = 0; i < batch->count; i++)
        (void)pf_close(batch->files[i], NULL); /* only its cached copy */
    *batch = (upload_batch){0};
    return status;
}

/* A bad block of a disk fails the read. A file that can be rebuilt is skipped then, and the check omits it. */
static sluice_status skip_if_unreadable(co_backup_job *job, const char *path, uint64_t size, sluice_status status,
                                        sluice_error *err)
{
    pf_volume *source = st_graph_volume(job->source);
    pf_file *file = NULL;
    char block[4096];
    if (status == SLUICE_OK || job->is_increment || !st_may_omit(path) || st_is_bucket(source))
        return status;
    sluice_status reading = pf_open(source, path, PF_READ, &file, NULL);
    for (uint64_t at = 0; at < size && reading == SLUICE_OK; at += sizeof block)
        reading = pf_read(file, at, block, sizeof block, &(size_t){0}, NULL);
    (void)pf_close(file, NULL); /* only read */
    if (reading != SLUICE_IO && reading != SLUICE_CORRUPT)
        return status;
    pf_error_clear(err);
    return SLUICE_OK;
}

/* The caller ends the last batch. */
static sluice_status copy_object(co_backup_job *job, upload_batch *batch, const char *path, uint64_t size,
                                 sluice_error *err)
{
    if (!st_is_bucket(job->to))
        return skip_if_unreadable(job, path, size, copy_file(job, path, size, err), err);
    PF_TRY(begin_copy(job, path, path, size, &batch->files[batch->count++], err));
    batch->bytes += size;
    return batch->count < ST_UPLOADS_MAX && batch->bytes < BATCH_BYTES ? SLUICE_OK
                                                                       : end_batch(job, batch, SLUICE_OK, err);
}

static sluice_status run_in_pool(co_backup_job *job, uint64_t bytes, bool *ret_ran, sluice_error *err)
{
    *ret_ran = false;
    if (!job->hooks.pool || st_is_bucket(st_graph_volume(job->source)))
        return SLUICE_OK;
    PF_TRY(job->hooks.pool(job->hooks.context, job, bytes, job->report, ret_ran, err));
    return *ret_ran ? pf_volume_check_identity(job->to, err) : SLUICE_OK; /* workers opened it by its path */
}

/* ---- schemas and audit ---- */

typedef struct folder_copy {
    co_backup_job *job;
    const char *folder;
} folder_copy;

static sluice_status on_document(void *context, const char *name, pf_kind kind, sluice_error *err)
{
    const folder_copy *walk = context;
    char path[320];
    size_t length = strlen(name);
    uint64_t size = 0;
    bool missing = false;
    if (kind != PF_KIND_FILE || length < 5 || strcmp(name + length - 5, ".json") != 0)
        return SLUICE_OK;
    int written = snprintf(path, sizeof path, "%s/%s", walk->folder, name);
    if (written > 0 && (size_t)written < sizeof path)
        PF_TRY(compare_file(walk->job, path, &size, &missing, err));
    return missing ? copy_file(walk->job, path, size, err) : SLUICE_OK;
}

static sluice_status copy_base(co_backup_job *job, const pf_sha256 *digest, sluice_error *err)
{
    char path[ST_SCHEMA_PATH];
    pf_stat stat;
    bool exists = false;
    st_schema_base_path(digest, path);
    PF_TRY(pf_is_there(job->to, path, &exists, err));
    if (!exists) {
        PF_TRY(pf_stat_path(st_graph_volume(job->source), path, &stat, err));
        PF_TRY(copy_file(job, path, stat.size, err));
    }
    return pf_sync_dir(job->to, ST_SCHEMA_FOLDER, err);
}

/* gc may remove an open schema that the cut does not have. If it is stored again, its file may differ from the copy's. */
static sluice_status on_schema(void *context, const char *name, pf_kind kind, sluice_error *err)
{
    co_backup_job *job = ((const folder_copy *)context)->job;
    st_schema_file file = {0}, copied;
    st_schema *intact = NULL;
    if (kind == PF_KIND_FILE)
        PF_TRY(st_schema_file_peek(st_graph_volume(job->source), name, &file, err));
    if (file.kind == ST_SCHEMA_NO_FILE || file.kind == ST_SCHEMA_BASE ||
        (file.kind != ST_SCHEMA_CLOSED && !co_objects_name_schema(&job->objects, &file.digest)))
        return SLUICE_OK;
    PF_TRY(st_schema_file_peek(job->to, name, &copied, err));
    const bool same_base = pf_sha256_equal(&file.base, &copied.base);
    if (!same_base && file.kind != ST_SCHEMA_CLOSED &&
        st_schema_fetch(job->to, &file.digest, &intact, NULL) == SLUICE_OK) {
        st_schema_free(intact);
        return SLUICE_OK;
    }
    if (!same_base && file.kind == ST_SCHEMA_PATCH)
        PF_TRY(copy_base(job, &file.base, err));
    return on_document(context, name, kind, err);
}

static sluice_status copy_documents(co_backup_job *job, const char *folder, pf_list_fn *each, sluice_error *err)
{
    folder_copy walk = {job, folder};
    PF_TRY(pf_list_if_there(st_graph_volume(job->source), folder, each, &walk, err));
    return pf_sync_dir(job->to, folder, err);
}

/* No pin protects a row, so gc may drop it after the listing. */
static sluice_status on_audit_row(void *context, const char *name, pf_kind kind, sluice_error *err)
{
    pf_volume *source = st_graph_volume(((const folder_copy *)context)->job->source);
    char path[320];
    const sluice_status status = on_document(context, name, kind, err);
    if (status != SLUICE_NOT_FOUND || !PF_JOIN(path, sizeof path, "audit/", name) ||
        pf_stat_path(source, path, &(pf_stat){0}, NULL) != SLUICE_NOT_FOUND)
        return status;
    pf_error_clear(err);
    return SLUICE_OK;
}

static sluice_status remove_if_dropped(void *context, const char *path, sluice_error *err)
{
    co_backup_job *job = context;
    bool exists = false;
    PF_TRY(pf_is_there(st_graph_volume(job->source), path, &exists, err));
    if (exists)
        return SLUICE_OK;
    PF_ALWAYS(job->held_count > 0 && strncmp(path, "audit/", strlen("audit/")) == 0);
    PF_TRY(pf_remove(job->to, path, err));
    job->report->removed_files++;
    return PF_FAILPOINT(DROP_AFTER_FILE, err);
}

sluice_status co_backup_copy_audit(co_backup_job *job, sluice_error *err)
{
    if (st_is_bucket(job->to)) /* every commit would carry the rows */
        return SLUICE_OK;
    PF_TRY(co_audit_list_expired(job->to, 0, remove_if_dropped, job, err));
    return copy_documents(job, "audit", on_audit_row, err);
}

/* ---- objects ---- */

/* Marks what the cut keeps: what collection has let go of by then may go any time. */
sluice_status co_backup_mark_named(st_graph *view, const st_cut *cut, co_objects *objects, sluice_error *err)
{
    st_control control = {0};
    co_records records = {0};
    sluice_status status = st_control_read(view, &control, err);
    for (uint32_t i = 0; i < cut->log_count && status == SLUICE_OK; i++) {
        uint64_t end = 0, incarnation = cut->logs[i].incarnation;
        if (incarnation)
            status = co_objects_mark_kept(view, objects, &records, incarnation,
                                          st_control_find_boundary(&control, incarnation), UINT64_MAX, &end, err);
    }
    co_records_free(&records);
    st_control_free(&control);
    return status;
}

static sluice_status list_objects(co_backup_job *job, sluice_error *err)
{
    PF_TRY(co_objects_list(job->view, NULL, &job->objects, err));
    PF_TRY(co_backup_mark_named(job->view, &job->cut, &job->objects, err));
    if (!job->there)
        return SLUICE_OK;
    st_graph *before = NULL;
    PF_TRY(co_objects_list(job->there, NULL, &job->old, err));
    PF_TRY(st_graph_at(job->to, &job->before, &before, err));
    sluice_status status = co_backup_mark_named(before, &job->before, &job->old, err);
    st_graph_close(before);
    return status;
}

/* The names of an adjacency file's checks begin with its path and a space. */
static int by_path(const void *name, const void *item)
{
    const char *path = ((const co_object *)item)->path;
    size_t length = strcspn(name, " ");
    int order = strncmp(name, path, length);
    return order ? order : -(path[length] != '\0');
}

static const co_object *find_object(const co_objects *objects, const char *name)
{
    return objects->count ? bsearch(name, objects->items, objects->count, sizeof *objects->items, by_path) : NULL;
}

static bool was_verified(const co_backup_job *job, const char *name)
{
    const co_object *old = find_object(&job->old, name);
    return old && old->named;
}

static sluice_status take_from_donor(co_backup_job *job, const char *path, uint64_t size, bool *ret_missing,
                                     sluice_error *err)
{
    bool linked = false;
    PF_TRY(pf_link_from_donor(st_graph_volume(job->source), path, job->to, &linked, err));
    job->report->reused_files += linked;
    job->report->reused_bytes += linked ? size : 0;
    *ret_missing = !linked;
    return SLUICE_OK;
}

static sluice_status find_missing(co_backup_job *job, uint64_t *ret_files, uint64_t *ret_bytes, sluice_error *err)
{
    unsigned long long last_table = 0;
    if (!(job->missing = calloc(job->objects.count + 1, sizeof *job->missing)))
        return pf_fail_memory(err);
    for (size_t i = 0; i < job->objects.count; i++) {
        const char *path = job->objects.items[i].path;
        uint64_t size = 0;
        bool missing = false;
        if (!job->objects.items[i].named)
            continue;
        unsigned long long table = strtoull(path + strlen("tables/"), NULL, 10);
        if (table != last_table)
            PF_TRY(st_table_make_folders(job->to, table, err));
        last_table = table;
        PF_TRY(compare_file(job, path, &size, &missing, err));
        if (missing)
            PF_TRY(take_from_donor(job, path, size, &missing, err));
        job->missing[i] = missing ? 1 + size : 0;
        job->unverified_bytes += was_verified(job, path) ? 0 : size;
        *ret_files += missing;
        *ret_bytes += missing ? size : 0;
    }
    return SLUICE_OK;
}

static sluice_status copy_share(co_backup_job *job, sluice_error *err)
{
    upload_batch batch = {0};
    sluice_status status = SLUICE_OK;
    for (size_t i = job->share; i < job->objects.count && status == SLUICE_OK; i += job->shares)
        if (job->missing[i])
            status = copy_object(job, &batch, job->objects.items[i].path, job->missing[i] - 1, err);
    return end_batch(job, &batch, status, err);
}

static sluice_status sync_folders(co_backup_job *job, sluice_error *err)
{
    char last[160] = "", folder[160];
    for (size_t i = 0; i < job->objects.count; i++) {
        const char *path = job->objects.items[i].path;
        (void)snprintf(folder, sizeof folder, "%.*s", (int)(strrchr(path, '/') - path), path);
        if (!job->objects.items[i].named || strcmp(last, folder) == 0)
            continue;
        PF_TRY(pf_sync_dir(job->to, folder, err));
        memcpy(last, folder, sizeof last);
    }
    return SLUICE_OK;
}

/* A graph that cannot fit must not fill the disk that it shares with the host's other graphs. */
static sluice_status check_room(const co_backup_job *job, uint64_t bytes, sluice_error *err)
{
    const uint64_t free_bytes = job->hooks.fetches && bytes > 0 ? pf_volume_free_bytes(job->to) : UINT64_MAX;
    return co_check_room(bytes, free_bytes, err);
}

static sluice_status copy_objects(co_backup_job *job, sluice_error *err)
{
    uint64_t files = 0, bytes = 0;
    bool ran = false;
    PF_TRY(find_missing(job, &files, &bytes, err));
    PF_TRY(check_room(job, bytes, err));
    PF_TRY(run_in_pool(job, bytes, &ran, err));
    PF_TRY(ran ? count_copied(job, files, bytes, err) : copy_share(job, err));
    return PF_SABOTAGE(backup_names_not_synced) ? SLUICE_OK : sync_folders(job, err);
}

/* Tables of which nothing was ever written have folders too. */
static sluice_status on_table(void *context, const char *name, pf_kind kind, sluice_error *err)
{
    const co_backup_job *job = context;
    char *end = NULL;
    unsigned long long table = strtoull(name, &end, 10);
    return kind == PF_KIND_FOLDER && table >= ST_FIRST_TABLE && *end == '\0'
               ? st_table_make_folders(job->to, table, err)
               : SLUICE_OK;
}

/* An object store lists none for a table without files. Writers make only those of tables that statements add. */
static sluice_status make_declared_folders(const co_backup_job *job, sluice_error *err)
{
    st_control control = {0};
    sluice_status status = st_control_read(job->view, &control, err);
    for (uint64_t table = ST_FIRST_TABLE; table < control.next_table && status == SLUICE_OK; table++)
        status = st_table_make_folders(job->to, table, err);
    st_control_free(&control);
    return status;
}

sluice_status co_backup_copy_files(co_backup_job *job, sluice_error *err)
{
    if (job->there)
        PF_TRY(st_graph_restore_directories(job->there, err));
    PF_TRY(list_objects(job, err));
    if (job->there)
        PF_TRY(co_backup_find_losses(job, err));
    for (size_t i = 0; i < job->objects.count; i++)
        job->report->all_files += job->objects.items[i].named;
    PF_TRY(copy_documents(job, ST_SCHEMA_FOLDER, on_schema, err));
    PF_TRY(co_backup_copy_audit(job, err));
    PF_TRY(pf_list_if_there(st_graph_volume(job->source), "tables", on_table, job, err));
    if (st_is_bucket(st_graph_volume(job->source)))
        PF_TRY(make_declared_folders(job, err));
    PF_TRY(copy_objects(job, err));
    return pf_sync_dir(job->to, "trash", err);
}

/* ---- the files of an increment ---- */

static sluice_status copy_new_schema(co_backup_job *job, const pf_sha256 *identity, bool *copied, sluice_error *err)
{
    char digits[PF_SHA256_TEXT], path[ST_SCHEMA_PATH];
    st_schema *schema = NULL;
    bool exists = false;
    pf_sha256_text(identity, digits);
    (void)snprintf(path, sizeof path, ST_SCHEMA_FOLDER "/%s.json", digits);
    PF_TRY(pf_is_there(job->to, path, &exists, err));
    if (exists)
        return SLUICE_OK;
    PF_TRY(st_schema_fetch(st_graph_volume(job->source), identity, &schema, err)); /* verifies it */
    st_schema_free(schema);
    if (!*copied)
        PF_TRY(make_declared_folders(job, err));
    *copied = true;
    return on_schema(&(folder_copy){job, ST_SCHEMA_FOLDER}, path + sizeof ST_SCHEMA_FOLDER, PF_KIND_FILE, err);
}

static uint64_t sum_missing_bytes(const co_backup_job *job, const st_path_set *objects)
{
    uint64_t bytes = 0;
    pf_stat stat;
    for (uint64_t i = 0; i < objects->room; i++) /* copying reports a file that cannot be examined */
        if (objects->paths[i] && pf_stat_path(job->to, objects->paths[i], &stat, NULL) != SLUICE_OK &&
            pf_stat_path(st_graph_volume(job->source), objects->paths[i], &stat, NULL) == SLUICE_OK)
            bytes += stat.size;
    return bytes;
}

static sluice_status copy_new_object(co_backup_job *job, upload_batch *batch, const char *path, sluice_error *err)
{
    char folder[160];
    pf_stat stat;
    bool missing = true;
    (void)snprintf(folder, sizeof folder, "%.*s", (int)(strrchr(path, '/') - path), path);
    if (st_is_bucket(job->to)) {
        PF_TRY(pf_stat_path(st_graph_volume(job->source), path, &stat, err));
    } else {
        PF_TRY(st_table_make_folders(job->to, strtoull(path + strlen("tables/"), NULL, 10), err));
        PF_TRY(compare_file(job, path, &stat.size, &missing, err));
    }
    if (missing)
        PF_TRY(copy_object(job, batch, path, stat.size, err));
    return pf_sync_dir(job->to, folder, err);
}

sluice_status co_backup_copy_listed(co_backup_job *job, const pf_sha256 *schemas, size_t schema_count,
                                    const st_path_set *objects, sluice_error *err)
{
    bool has_new_schema = false;
    job->report->all_files = objects->count;
    if (job->hooks.fetches)
        PF_TRY(check_room(job, sum_missing_bytes(job, objects), err));
    for (size_t i = 0; i < schema_count; i++)
        PF_TRY(copy_new_schema(job, &schemas[i], &has_new_schema, err));
    PF_TRY(pf_sync_dir(job->to, ST_SCHEMA_FOLDER, err)); /* also for the files of a round that died */
    upload_batch batch = {0};
    sluice_status status = SLUICE_OK;
    for (uint64_t i = 0; i < objects->room && status == SLUICE_OK; i++)
        if (objects->paths[i])
            status = copy_new_object(job, &batch, objects->paths[i], err);
    PF_TRY(end_batch(job, &batch, status, err));
    return pf_sync_dir(job->to, "trash", err); /* a rename is durable once both of its directories are */
}

/* ---- looking at the copy ---- */

typedef struct checking {
    co_backup_job *job;
    st_path_set *omitted; /* collects the damaged files that can be rebuilt; NULL: they are problems */
    uint64_t problems;
    sluice_error first;
    bool cancelled;
} checking;

static bool is_known(void *context, const char *path)
{
    checking *check = context;
    const co_backup_job *job = check->job;
    check->cancelled = check->cancelled || is_cancelled(job);
    if (check->cancelled || was_verified(job, path)) /* skipping the rest ends the check */
        return true;
    /* Every share reads the lists, which lead to its files. */
    const co_object *object = strstr(path, "/lists/") ? NULL : find_object(&job->objects, path);
    return object && (size_t)(object - job->objects.items) % job->shares != job->share;
}

static sluice_status on_problem(void *context, const char *object, const char *type, const char *problem,
                                sluice_error *err)
{
    (void)type;
    checking *check = context;
    if (st_may_omit(object) && check->omitted && !was_verified(check->job, object))
        return st_path_set_add(check->omitted, object, &(bool){false}, err);
    if (check->problems++ == 0) {
        pf_fail(&check->first, SLUICE_CORRUPT, "%s: %s", object, problem);
        pf_hint(&check->first, "no backup was made; `sluice verify GRAPH` shows all damage, sluice salvage rebuilds a "
                               "table from its intact data");
        if (strstr(object, ST_LEDGER_FOLDER))
            pf_hint(&check->first, ST_LEDGER_REPAIR_HINT);
    }
    /* No term fences a deletion, and an old owner that wakes may take a failed request for damage. */
    if (check->job->hooks.term > 0 && st_is_bucket(check->job->to) && was_verified(check->job, object))
        return SLUICE_OK;
    PF_ALWAYS(check->job->verifying && !check->job->is_increment);
    if (check->job->shares == 1 && strncmp(object, "tables/", strlen("tables/")) == 0 && !strchr(object, ' '))
        (void)pf_remove(check->job->to, object, NULL); /* the next backup copies it anew */
    return SLUICE_OK;
}

static sluice_status check_share(co_backup_job *job, st_path_set *omitted, sluice_error *err)
{
    checking check = {.job = job, .omitted = omitted};
    st_graph *copy = NULL;
    uint64_t checked = 0;
    PF_TRY(st_graph_at(job->to, &job->cut, &copy, err));
    sluice_status status = st_graph_verify_new(copy, is_known, on_problem, &check, &checked, err);
    st_graph_close(copy);
    if (check.cancelled)
        return fail_cancelled(err);
    return status == SLUICE_OK && check.problems ? hand_on(&check.first, err) : status;
}

/* A placeholder that a crash has left incomplete is a damaged file, which the next attempt omits again. */
static sluice_status omit_file(co_backup_job *job, const char *path, sluice_error *err)
{
    char folder[ST_PATH_MAX];
    pf_file *file = NULL;
    sluice_status status;
    PF_ALWAYS(st_may_omit(path) && !was_verified(job, path));
    (void)snprintf(folder, sizeof folder, "%.*s", (int)(strrchr(path, '/') - path), path);
    PF_TRY(st_table_make_folders(job->to, strtoull(path + strlen("tables/"), NULL, 10), err));
    PF_TRY(pf_remove_if_there(job->to, path, err));
    PF_TRY(pf_create(job->to, path, &file, err));
    PF_GOTO(status, failed, PF_FAILPOINT(RESTORE_DURING_OMIT, err));
    PF_GOTO(status, failed, pf_write(file, 0, ST_OMITTED_CONTENT, ST_OMITTED_BYTES, err));
    PF_GOTO(status, failed, pf_sync(file, err));
    PF_TRY(pf_close(file, err));
    job->report->omitted_files++;
    return pf_sync_dir(job->to, folder, err);
failed:
    (void)pf_close(file, NULL);
    return status;
}

typedef struct source_check {
    const st_path_set *suspects; /* damaged in the copy */
    st_path_set damaged;         /* in the source too */
} source_check;

/* The names of an adjacency file's checks begin with its path and a space, and the lists lead to the files. */
static bool is_above_suspicion(void *context, const char *name)
{
    const source_check *check = context;
    char path[ST_PATH_MAX];
    (void)snprintf(path, sizeof path, "%.*s", (int)strcspn(name, " "), name);
    return !st_path_set_has(check->suspects, path) && !strstr(path, "/lists/");
}

static sluice_status confirm_damage(void *context, const char *object, const char *type, const char *problem,
                                    sluice_error *err)
{
    source_check *check = context;
    (void)type, (void)problem;
    if (!st_path_set_has(check->suspects, object))
        return SLUICE_OK;
    return st_path_set_add(&check->damaged, object, &(bool){false}, err);
}

/* A file that is intact in the source is never omitted, since the destination is at fault then. */
static sluice_status omit_damaged_files(co_backup_job *job, const st_path_set *suspects, sluice_error *err)
{
    source_check check = {.suspects = suspects};
    uint64_t checked = 0;
    sluice_status status = st_graph_verify_new(job->view, is_above_suspicion, confirm_damage, &check, &checked, err);
    for (uint64_t i = 0; i < check.damaged.room && status == SLUICE_OK; i++)
        if (check.damaged.paths[i])
            status = omit_file(job, check.damaged.paths[i], err);
    st_path_set_free(&check.damaged);
    return status;
}

/* The second check shows that nothing else was wrong with the commits that name those files. */
static sluice_status check_and_omit(co_backup_job *job, sluice_error *err)
{
    st_path_set suspects = {0};
    sluice_status status = check_share(job, &suspects, err);
    if (status == SLUICE_OK && suspects.count > 0)
        status = omit_damaged_files(job, &suspects, err);
    if (status == SLUICE_OK && suspects.count > 0)
        status = check_share(job, NULL, err);
    st_path_set_free(&suspects);
    return status;
}

/* The check would accept the placeholders of an interrupted attempt. Without them, it omits and counts those files again. */
static sluice_status remove_earlier_placeholders(co_backup_job *job, sluice_error *err)
{
    st_graph *copy = NULL;
    co_objects found = {0};
    PF_TRY(st_graph_at(job->to, &job->cut, &copy, err));
    sluice_status status = co_objects_list(copy, NULL, &found, err);
    for (size_t i = 0; i < found.count && status == SLUICE_OK; i++) {
        const char *path = found.items[i].path;
        if (st_is_omitted(job->to, path) && !st_is_omitted(st_graph_volume(job->source), path))
            status = pf_remove(job->to, path, err);
    }
    co_objects_free(&found);
    st_graph_close(copy);
    return status;
}

sluice_status co_backup_check(co_backup_job *job, sluice_error *err)
{
    bool ran = false;
    if (job->is_resumed)
        PF_TRY(remove_earlier_placeholders(job, err));
    job->verifying = true;
    sluice_status status = run_in_pool(job, job->unverified_bytes, &ran, err);
    if (status != SLUICE_OK && status != SLUICE_CORRUPT)
        return status;
    pf_error_clear(err); /* one process reports the first damage, and removes all that is damaged */
    return ran && status == SLUICE_OK ? SLUICE_OK : check_and_omit(job, err);
}

sluice_status co_backup_run_share(const co_backup_job *job, const co_backup_share *share, sluice_error *err)
{
    co_backup_job own = *job; /* its lists are inherited, its descriptors are not */
    own.source = share->source;
    own.share = share->index;
    own.shares = share->count;
    own.hooks = (co_backup_hooks){.progress = share->progress, .context = share->context};
    own.report = &(co_backup_report){0};
    PF_TRY(pf_volume_open(job->destination, job->verifying ? PF_READ : PF_WRITE, &own.to, err));
    sluice_status status = job->verifying ? check_share(&own, NULL, err) : copy_share(&own, err);
    pf_volume_close(own.to);
    return status;
}
