/* See host/failover/rewind.h. */
#include "host/failover/rewind.h"
#include "adapters/registry.h"
#include "coord/backup/donor.h"
#include "host/disk/pending.h"
#include "host/failover/uncopied.h"
#include "host/failover/withdraw.h"
#include "platform/check.h"
#include "platform/failpoint.h"
#include "platform/files/path.h"
#include "platform/files/user_tree.h"
#include "platform/join.h"
#include "store/graph/format.h"
#include "store/graph/internal.h"
#include "store/graph/sharing.h"
#include "store/index/files.h"
#include <stdio.h>

#define PATH_BYTES 320u
#define ACCESS_MS  2000 /* a long rewind checks so often for revocations */

typedef struct rewinding {
    host_transfer *transfer;
    const char *key, *path;
    char *directory, *draft_path;
    const char *name, *draft; /* in `parent` */
    pf_volume *parent;
    pf_deadline access_due;
} rewinding;

static sluice_status find_paths(rewinding *job, sluice_error *err)
{
    char *draft = NULL;
    job->name = pf_path_name(job->path);
    PF_TRY(pf_path_folder(job->path, &job->directory, err));
    if (asprintf(&draft, "%s.%.*s" HOST_DRAFT_SUFFIX, job->directory, HOST_STEM_MAX, job->name) < 0)
        return pf_fail_memory(err);
    job->draft_path = draft;
    job->draft = pf_path_name(draft);
    return SLUICE_OK;
}

static void end_job(rewinding *job)
{
    pf_volume_close(job->parent);
    free(job->directory);
    free(job->draft_path);
}

static const char *join_path(const char *directory, const char *name, char path[PATH_BYTES])
{
    PF_ALWAYS(PF_JOIN(path, PATH_BYTES, directory, "/", name));
    return path;
}

/* The copy outranks the directory on a standby, and elsewhere for a key that is pending and not removed. */
static sluice_status read_follows_copy(const host_transfer *transfer, const char *key, bool *ret_follows,
                                       sluice_error *err)
{
    host_standing standing;
    host_pending pending = {0};
    PF_TRY(host_standing_read(transfer->catalog, &transfer->config, &standing, err));
    if (standing.role != HOST_STANDBY)
        PF_TRY(host_pending_read(transfer->catalog, key, &pending, err));
    *ret_follows = standing.role == HOST_STANDBY || (pending.marked && !pending.removed);
    return SLUICE_OK;
}

sluice_status host_check_may_fetch(const host_transfer *transfer, const char *key, sluice_error *err)
{
    host_standing standing;
    bool follows = false;
    PF_TRY(host_standing_read(transfer->catalog, &transfer->config, &standing, err));
    if (standing.role == HOST_STANDBY)
        return SLUICE_OK;
    if (transfer->archive.writer.term) /* only a takeover may fetch a pending key */
        PF_TRY(read_follows_copy(transfer, key, &follows, err));
    return follows ? SLUICE_OK : pf_fail(err, SLUICE_CANCELLED, "the host is no longer a standby");
}

/* ---- the draft ---- */

/* The key's lock keeps every other task from applying a revocation. */
static bool check_access(void *context, const co_backup_report *so_far)
{
    rewinding *job = context;
    sluice_error error = {0};
    (void)so_far;
    if (!job->transfer->call->supervised || !pf_deadline_passed(job->access_due))
        return true;
    if (host_withdraw_tokens(job->transfer, job->key, &error) != SLUICE_OK)
        host_log("warn", "copy-failed", "key=%s code=%s", job->key, sluice_status_name(error.code));
    job->access_due = pf_deadline_in_ms(ACCESS_MS);
    return true;
}

static sluice_status build_draft(rewinding *job, const host_record *record, bool *ret_trusted, sluice_error *err)
{
    const co_backup_hooks hooks = {.progress = check_access,
                                   .context = job,
                                   .compact = !record->listed,
                                   .min_term = record->min_term,
                                   .fetches = true};
    host_backup_report *total = &job->transfer->call->report;
    co_backup_report report = {0};
    char *copy = host_archive_copy(&job->transfer->archive, job->key);
    const sluice_status status =
        copy ? co_backup_with_donor(copy, job->path, job->draft_path, &ad_registry, hooks, &report, ret_trusted, err)
             : pf_fail_memory(err);
    free(copy);
    PF_TRY(status);
    total->files += report.files;
    total->bytes += report.bytes;
    total->reused_files += report.reused_files;
    total->reused_bytes += report.reused_bytes;
    PF_TRY(host_archive_evict(&job->transfer->archive, job->key, err));
    return PF_FAILPOINT(HOST_REWIND_AFTER_DRAFT, err);
}

static sluice_status publish_draft(rewinding *job, sluice_error *err)
{
    PF_TRY(host_writers_fence_at(job->draft_path, true, err));
    PF_TRY(pf_publish(job->parent, job->draft, job->name, err));
    job->transfer->relists = job->transfer->changed = true;
    return pf_sync_dir(job->parent, "", err);
}

static sluice_status recover_draft(rewinding *job, sluice_error *err)
{
    char format[PATH_BYTES];
    bool follows = false, has_draft = false, has_graph = false, is_complete = false;
    PF_TRY(pf_is_there(job->parent, job->draft, &has_draft, err));
    if (!has_draft)
        return SLUICE_OK;
    PF_TRY(read_follows_copy(job->transfer, job->key, &follows, err));
    PF_TRY(pf_is_there(job->parent, job->name, &has_graph, err));
    PF_TRY(pf_is_there(job->parent, join_path(job->draft, ST_FORMAT_FILE, format), &is_complete, err));
    if (is_complete && !has_graph && follows) {
        PF_TRY(pf_sync_dir(job->parent, "", err)); /* the graph's new name comes first */
        return publish_draft(job, err);
    }
    PF_ALWAYS(job->draft[0] == '.' && strcmp(job->draft, job->name) != 0);
    PF_TRY(pf_remove_if_there(job->parent, format, err));
    PF_TRY(pf_sync_dir(job->parent, job->draft, err));
    PF_TRY(st_remove_tree(job->parent, job->draft, err));
    return pf_sync_dir(job->parent, "", err);
}

sluice_status host_rewind_recover(host_transfer *transfer, const char *key, const char *path, sluice_error *err)
{
    rewinding job = {.transfer = transfer, .key = key, .path = path};
    sluice_status status;
    PF_GOTO(status, done, find_paths(&job, err));
    if (!pf_path_exists(job.draft_path))
        goto done;
    PF_GOTO(status, done, pf_volume_open(job.directory, PF_WRITE, &job.parent, err));
    status = recover_draft(&job, err);
done:
    end_job(&job);
    return status;
}

/* ---- the graph ---- */

/* An index file is named after its fragment, and gc deletes those whose fragment the draft lacks. */
static sluice_status move_indexes(const rewinding *job, sluice_error *err)
{
    char from[PATH_BYTES], to[PATH_BYTES];
    bool exists = false;
    PF_TRY(pf_is_there(job->parent, join_path(job->name, ST_INDEX_FOLDER, from), &exists, err));
    if (!exists)
        return SLUICE_OK;
    PF_TRY(pf_publish(job->parent, from, join_path(job->draft, ST_INDEX_FOLDER, to), err));
    PF_TRY(pf_sync_dir(job->parent, job->draft, err));
    return pf_sync_dir(job->parent, job->name, err);
}

static sluice_status rename_graph(const rewinding *job, sluice_error *err)
{
    char name[256];
    sluice_error warning = {0};
    PF_TRY(host_check_may_fetch(job->transfer, job->key, err));
    (void)snprintf(name, sizeof name, ".%.*s" HOST_UNCOPIED_INFIX "%lld", HOST_STEM_MAX, job->name,
                   (long long)(pf_wall_us() / 1000));
    PF_TRY(pf_publish(job->parent, job->name, name, err));
    job->transfer->relists = true;
    job->transfer->call->set_aside++;
    pf_fail_private(&warning, SLUICE_FENCED, "the graph has changes that the backup lacks, and is set aside",
                    "it has changes that the backup lacks, and is kept as %s%s", job->directory, name);
    job->transfer->call->failed(job->key, job->path, &warning);
    PF_TRY(pf_sync_dir(job->parent, "", err));
    return PF_FAILPOINT(HOST_STANDBY_AFTER_SET_ASIDE, err);
}

static sluice_status begin_job(rewinding *job, sluice_error *err)
{
    PF_TRY(host_check_may_fetch(job->transfer, job->key, err));
    PF_TRY(find_paths(job, err));
    PF_TRY(pf_volume_open(job->directory, PF_WRITE, &job->parent, err));
    return recover_draft(job, err);
}

/* The draft may have filled the disk, and a graph that shares nothing needs no marks. */
static sluice_status abandon_job(rewinding *job, sluice_error *err)
{
    pf_volume *graph = NULL;
    PF_TRY(recover_draft(job, err));
    PF_TRY(pf_volume_open(job->path, PF_WRITE, &graph, err));
    const sluice_status status = st_sharing_end(graph, err);
    pf_volume_close(graph);
    return status;
}

sluice_status host_rewind(host_transfer *transfer, const host_record *record, const char *path, sluice_error *err)
{
    rewinding job = {
        .transfer = transfer, .key = record->key, .path = path, .access_due = pf_deadline_in_ms(ACCESS_MS)};
    bool is_trusted = false;
    sluice_status status;
    PF_ALWAYS(!transfer->link->follower);
    PF_GOTO(status, done, begin_job(&job, err));
    PF_GOTO(status, done, build_draft(&job, record, &is_trusted, err));
    PF_GOTO(status, done, host_uncopied_write_note(transfer, job.key, path, job.draft_path, err));
    if (is_trusted)
        PF_GOTO(status, done, move_indexes(&job, err));
    PF_GOTO(status, done, rename_graph(&job, err));
    status = publish_draft(&job, err);
done:
    if (status != SLUICE_OK && job.parent)
        (void)abandon_job(&job, &(sluice_error){0}); /* the next try repeats it */
    end_job(&job);
    return status;
}

sluice_status host_set_aside(host_transfer *transfer, const char *key, const char *path, sluice_error *err)
{
    rewinding job = {.transfer = transfer, .key = key, .path = path};
    char *copy = host_archive_copy(&transfer->archive, key);
    sluice_status status;
    PF_GOTO(status, done, copy ? begin_job(&job, err) : pf_fail_memory(err));
    PF_GOTO(status, done, host_uncopied_write_note(transfer, key, path, copy, err));
    status = rename_graph(&job, err);
done:
    end_job(&job);
    free(copy);
    return status;
}
