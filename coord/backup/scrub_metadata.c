/* Decides whether a copy is broken, and clears its metadata (coord/backup/scrub.h). */
#include "coord/backup/backup_job.h"
#include "coord/backup/scrub.h"
#include "platform/check.h"
#include "platform/failpoint.h"
#include "platform/reason.h"
#include "platform/s3/s3.h"
#include "store/bucket/bucket.h"
#include "store/bucket/damage.h"
#include "store/graph/format.h"
#include "store/graph/internal.h"
#include "store/verify/verify.h"
#include <string.h>

typedef struct metadata_check {
    co_scrub *scrub;
    pf_volume *copy;
    pf_buffer cut; /* encoded */
    bool has_problem, has_damaged_list;
} metadata_check;

static bool skip_data(void *context, const char *path)
{
    (void)context;
    return strncmp(path, "tables/", strlen("tables/")) == 0;
}

static sluice_status note_problem(void *context, const char *object, const char *type, const char *problem,
                                  sluice_error *err)
{
    metadata_check *check = context;
    (void)type, (void)problem, (void)err;
    check->has_problem = true;
    check->has_damaged_list |= skip_data(NULL, object);
    return SLUICE_OK;
}

/* A damaged list makes its records look damaged too. It can be repaired alone, so the verdict waits for that. */
static sluice_status verify_cut(void *context, const st_cut *cut, sluice_error *err)
{
    metadata_check *check = context;
    st_graph *view = NULL;
    PF_TRY(st_cut_encode(cut, &check->cut, err));
    PF_TRY(st_graph_at(check->copy, cut, &view, err));
    const sluice_status status = st_graph_find_damage(view, skip_data, note_problem, check, err);
    st_graph_close(view);
    check->scrub->is_broken = check->has_problem && !check->has_damaged_list;
    return status;
}

/* A damaged stamp fails every round. A missing one is being replaced, or the next round writes it. */
static sluice_status check_stamp(st_graph *copy, sluice_error *err)
{
    st_cut stamp = {0};
    sluice_status status = st_cut_read(st_graph_volume(copy), ST_BACKUP_FILE, &stamp, err);
    if (status == SLUICE_OK && !pf_id_equal(&stamp.graph, st_graph_id(copy)))
        status = pf_fail(err, SLUICE_CORRUPT, "the copy has two different ids");
    st_cut_free(&stamp);
    if (status != SLUICE_NOT_FOUND)
        return status;
    pf_error_clear(err);
    return SLUICE_OK;
}

static sluice_status open_directory(co_scrub *scrub, pf_volume **ret_copy, st_cut *ret_cut, sluice_error *err)
{
    st_graph *graph = NULL;
    PF_TRY(pf_volume_open(scrub->copy, PF_WRITE, ret_copy, err));
    PF_TRY(st_graph_open(scrub->copy, PF_READ, &graph, err));
    metadata_check check = {.scrub = scrub, .copy = *ret_copy};
    sluice_status status = check_stamp(graph, err);
    if (status == SLUICE_OK)
        status = co_backup_with_cut(graph, verify_cut, &check, err);
    if (status == SLUICE_OK)
        status = st_cut_decode(check.cut.data, check.cut.length, ret_cut, err);
    pf_buffer_free(&check.cut);
    st_graph_close(graph);
    scrub->cost += 1 + pf_volume_counters(*ret_copy)->bytes_read / CO_SCRUB_REQUEST_BYTES;
    return status;
}

static sluice_status open_bucket(const co_scrub *scrub, pf_volume **ret_copy, st_cut *ret_cut, sluice_error *err)
{
    PF_TRY(st_bucket_open(scrub->copy, PF_WRITE, ret_copy, err));
    st_bucket_own(*ret_copy, (st_term){true, scrub->term});
    PF_TRY(st_bucket_check_term(*ret_copy, err));
    PF_TRY(st_bucket_require_term(*ret_copy, scrub->min_term, err));
    return st_cut_read(*ret_copy, ST_BACKUP_FILE, ret_cut, err);
}

sluice_status co_scrub_open_copy(co_scrub *scrub, pf_volume **ret_copy, st_cut *ret_cut, sluice_error *err)
{
    scrub->is_broken = false;
    const sluice_status status = pf_is_s3_url(scrub->copy) ? open_bucket(scrub, ret_copy, ret_cut, err)
                                                           : open_directory(scrub, ret_copy, ret_cut, err);
    if (status != SLUICE_CORRUPT && status != SLUICE_NOT_FOUND && status != SLUICE_UNSUPPORTED_FORMAT &&
        status != SLUICE_SUSPECT)
        return status;
    if (pf_error_is(err, PF_REASON_NEWER_FORMAT))
        return status;
    pf_error_clear(err);
    scrub->is_broken = true;
    return SLUICE_OK;
}

sluice_status co_scrub_open_source(const co_scrub *scrub, st_graph **ret_source, sluice_error *err)
{
    pf_s3_use_profile(scrub->source_profile);
    const sluice_status status = st_graph_open(scrub->source, PF_READ, ret_source, err);
    pf_s3_use_profile(NULL);
    return status;
}

void co_scrub_close_copy(co_scrub *scrub, pf_volume *copy)
{
    scrub->cost += copy && st_is_bucket(copy) ? pf_objects_counts(st_bucket_objects(copy)).tries : 1;
    pf_volume_close(copy);
}

/* ---- clearing ---- */

static sluice_status remove_metadata(void *copy, const char *name, pf_kind kind, sluice_error *err)
{
    static const char *const kept[] = {"tables", "locks", ST_TERMS_FOLDER, ST_BACKUP_NEW};
    for (size_t i = 0; i < sizeof kept / sizeof *kept; i++)
        if (strcmp(name, kept[i]) == 0)
            return SLUICE_OK;
    return kind == PF_KIND_FOLDER ? st_remove_tree(copy, name, err) : pf_remove(copy, name, err);
}

/* A promotion raises the term and then waits for the lock, as it does for a round. */
static sluice_status clear_directory(const co_scrub *scrub, pf_volume *copy, sluice_error *err)
{
    st_graph *source = NULL;
    pf_file *locks = NULL;
    sluice_status status;
    PF_TRY(scrub->owner.run(scrub->owner.context, err));
    PF_TRY(co_scrub_open_source(scrub, &source, err));
    const st_cut nothing = {.graph = *st_graph_id(source)};
    st_graph_close(source);
    PF_TRY(st_backup_make_locks(copy, err));
    PF_TRY(pf_open(copy, ST_GRAPH_LOCKS, PF_WRITE, &locks, err));
    PF_GOTO(status, done, pf_lock(locks, LK_GRAPH_BACKUP, 1, PF_LOCK_EXCLUSIVE, PF_AT_ONCE, err));
    PF_GOTO(status, done, st_term_admit(copy, &(st_term){true, scrub->term}, err));
    PF_GOTO(status, done, st_cut_write(copy, ST_BACKUP_NEW, &nothing, err));
    PF_ALWAYS(scrub->is_broken);
    PF_GOTO(status, done, st_cut_remove(copy, ST_FORMAT_FILE, err));
    PF_GOTO(status, done, PF_FAILPOINT(SCRUB_DURING_CLEAR, err));
    PF_GOTO(status, done, pf_list(copy, "", remove_metadata, copy, err));
    status = pf_sync_dir(copy, "", err);
done:
    (void)pf_close(locks, NULL); /* only locked */
    return status;
}

/* Both swaps replace a ROOT that was read before the check of the owner, so they never undo a successor's work. */
static sluice_status clear_damaged_root(co_scrub *scrub, sluice_error *err)
{
    char etag[PF_ETAG_BYTES];
    pf_objects *objects = NULL;
    sluice_status status;
    PF_TRY(pf_s3_open(scrub->copy, &objects, err));
    PF_GOTO(status, done, st_bucket_find_damaged_root(objects, etag, err));
    PF_GOTO(status, done,
            *etag ? scrub->owner.run(scrub->owner.context, err)
                  : pf_fail(err, SLUICE_IO, "the copy cannot be opened, although its ROOT is not damaged"));
    PF_GOTO(status, done, st_bucket_clear_damaged_root(objects, etag, scrub->term, err));
    status = PF_FAILPOINT(SCRUB_DURING_CLEAR, err);
done:
    scrub->cost += pf_objects_counts(objects).tries;
    pf_objects_close(objects);
    return status;
}

static sluice_status clear_bucket(const co_scrub *scrub, pf_volume *copy, sluice_error *err)
{
    PF_TRY(scrub->owner.run(scrub->owner.context, err));
    PF_ALWAYS(scrub->is_broken);
    PF_TRY(st_bucket_clear(copy, err));
    return PF_FAILPOINT(SCRUB_DURING_CLEAR, err);
}

static sluice_status recheck_image(void *context, const char *key, sluice_error *err)
{
    const metadata_check *check = context;
    pf_buffer frame = {0};
    bool intact = true;
    if (pf_xxh64_of(key, strlen(key)) != check->scrub->unrepaired.path_hash)
        return SLUICE_OK;
    const sluice_status status = st_bucket_read_image(check->copy, key, true, &frame, &intact, err);
    check->scrub->is_broken |= !intact;
    pf_buffer_free(&frame);
    return status;
}

sluice_status co_scrub_clear(co_scrub *scrub, sluice_error *err)
{
    const bool is_bucket = pf_is_s3_url(scrub->copy);
    metadata_check check = {.scrub = scrub};
    st_cut cut = {0};
    sluice_status status;
    PF_GOTO(status, done, co_scrub_open_copy(scrub, &check.copy, &cut, err));
    if (is_bucket && !scrub->is_broken)
        PF_GOTO(status, done, st_bucket_each_image(check.copy, recheck_image, &check, err));
    if (scrub->is_broken && is_bucket)
        status = check.copy ? clear_bucket(scrub, check.copy, err) : clear_damaged_root(scrub, err);
    else if (scrub->is_broken && check.copy)
        status = clear_directory(scrub, check.copy, err);
done:
    st_cut_free(&cut);
    co_scrub_close_copy(scrub, check.copy);
    return status;
}
