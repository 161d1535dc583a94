/*
 * Files that an earlier backup copied and that the source has since lost: they are missing there, or damaged and of
 * another size (coord/backup/backup_job.h). The copy keeps its own, and the backup completes.
 *
 * gc removes files too, and a file of another size may be damaged in the copy. So verify decides, but it runs only once
 * there is such a file, and reads only those that differ.
 */
#include "coord/backup/backup_job.h"
#include "store/bucket/bucket.h"
#include "store/read/snapshot.h"
#include "store/state/omitted.h"
#include <stdio.h>
#include <string.h>

typedef char file_path[sizeof((co_backup_report *)0)->lost];

/* The names of an adjacency file's checks begin with its path and a space. */
static const char *path_of(const char *name, file_path path)
{
    (void)snprintf(path, sizeof(file_path), "%.*s", (int)strcspn(name, " "), name);
    return path;
}

/* Also true if a file cannot be examined, so that verify decides. */
static bool differs(const co_backup_job *job, const char *path)
{
    pf_stat source, copy;
    if (strncmp(path, "tables/", strlen("tables/")) != 0 && strncmp(path, "schema/", strlen("schema/")) != 0)
        return false;
    sluice_status status = pf_stat_path(job->to, path, &copy, NULL);
    if (status != SLUICE_OK)
        return status != SLUICE_NOT_FOUND;
    return pf_stat_path(st_graph_volume(job->source), path, &source, NULL) != SLUICE_OK || source.size != copy.size;
}

static bool is_skipped(void *context, const char *name)
{
    const co_backup_job *job = context;
    file_path path;
    if (!differs(job, path_of(name, path)))
        return !strstr(path, "/lists/"); /* they lead to the other files */
    (void)st_bucket_evict(st_graph_volume(job->source), path);
    return false;
}

static bool is_listed(const co_backup_job *job, const char *path)
{
    for (size_t at = 0; at < job->lost.length; at += sizeof(file_path))
        if (strcmp((const char *)job->lost.data + at, path) == 0)
            return true;
    return false;
}

static sluice_status note_loss(void *context, const char *object, const char *type, const char *problem,
                               sluice_error *err)
{
    co_backup_job *job = context;
    file_path path = "";
    (void)type, (void)problem;
    if (!differs(job, path_of(object, path)) || is_listed(job, path))
        return SLUICE_OK;
    const bool is_dispensable = job->hooks.restores && st_may_omit(path); /* an earlier attempt has copied it */
    if (st_is_omitted(job->to, path))
        job->report->omitted_files++;
    else if (!is_dispensable && job->report->lost_files++ == 0)
        memcpy(job->report->lost, path, sizeof path);
    return pf_buffer_append(&job->lost, path, sizeof path, err);
}

sluice_status co_backup_is_lost(co_backup_job *job, const char *path, bool *ret_lost, sluice_error *err)
{
    uint64_t checked = 0;
    if (job->there && !job->losses_known)
        PF_TRY(st_graph_verify_new(job->view, is_skipped, note_loss, job, &checked, err));
    job->losses_known = true;
    *ret_lost = is_listed(job, path);
    return SLUICE_OK;
}

static sluice_status check_schema(void *context, const char *name, pf_kind kind, sluice_error *err)
{
    file_path path;
    bool lost = false;
    (void)snprintf(path, sizeof path, "schema/%.128s", name);
    return kind == PF_KIND_FILE && differs(context, path) ? co_backup_is_lost(context, path, &lost, err) : SLUICE_OK;
}

sluice_status co_backup_find_losses(co_backup_job *job, sluice_error *err)
{
    const co_objects *old = &job->old, *now = &job->objects;
    bool lost = false;
    for (size_t i = 0, k = 0; i < old->count; i++) {
        while (k < now->count && strcmp(now->items[k].path, old->items[i].path) < 0)
            k++;
        if (k == now->count || strcmp(now->items[k].path, old->items[i].path) != 0)
            return co_backup_is_lost(job, old->items[i].path, &lost, err);
    }
    return pf_list_if_there(job->to, "schema", check_schema, job, err);
}
