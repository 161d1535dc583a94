/* Compares and repairs the data files and images of a copy (coord/backup/scrub.h). */
#include "coord/backup/scrub.h"
#include "coord/backup/backup_job.h"
#include "coord/control/past.h"
#include "platform/array.h"
#include "platform/check.h"
#include "platform/failpoint.h"
#include "store/bucket/bucket.h"
#include "store/bucket/damage.h"
#include "store/fragment/table_files.h"
#include "store/read/snapshot.h"
#include <stdio.h>

#define DRAFT         "trash/scrub-copy"
#define ABSENT        UINT64_MAX
#define HISTORY_BYTES (16 * CO_SCRUB_REQUEST_BYTES) /* of the source cost a request, so long logs are read less often */

typedef struct needed_file {
    char path[ST_PATH_MAX];
    uint64_t size;   /* in the copy, or ABSENT */
    uint64_t offset; /* of a suspect's difference */
    bool is_suspect;
    bool is_reached, is_rejected; /* by the verification of the source */
    bool is_alone;                /* the copy lags, and the source no longer has the file */
    bool is_due, is_damaged;      /* for the verification of a lagging copy, and by it */
} needed_file;

typedef struct scrubbing {
    co_scrub *scrub;
    st_graph *source;
    st_graph *view; /* a lagging copy as of its cut; else NULL */
    pf_volume *from, *to;
    st_path_set paths;
    PF_ARRAY(needed_file) files; /* ordered by path, once complete */
    pf_buffer ours, theirs;
    bool has_problem, lacks_memory;
} scrubbing;

static bool is_data(const char *path)
{
    return strncmp(path, "tables/", strlen("tables/")) == 0;
}

static bool is_list(const char *path)
{
    return strstr(path, "/lists/") != NULL;
}

static int by_path(const void *path, const void *file)
{
    return strcmp(path, ((const needed_file *)file)->path);
}

static needed_file *find_file(const scrubbing *run, const char *path)
{
    return run->files.count ? bsearch(path, run->files.items, run->files.count, sizeof(needed_file), by_path) : NULL;
}

/* ---- the files that the copy needs ---- */

static sluice_status add_file(void *context, const char *path, sluice_error *err)
{
    scrubbing *run = context;
    needed_file file = {.size = ABSENT};
    bool is_new = false;
    (void)snprintf(file.path, sizeof file.path, "%s", path);
    PF_TRY(st_path_set_add(&run->paths, path, &is_new, err));
    return is_new ? PF_ARRAY_PUSH(&run->files, err, file) : SLUICE_OK;
}

/* A name with a space is a check, not a file. Lists are read, since they lead to the other files. */
static bool skip_present(void *context, const char *path)
{
    const scrubbing *run = context;
    return strchr(path, ' ') || (!is_list(path) && st_path_set_has(&run->paths, path));
}

static sluice_status add_lost(void *run, const char *object, const char *type, const char *problem, sluice_error *err)
{
    (void)type, (void)problem;
    return is_data(object) ? add_file(run, object, err) : SLUICE_OK;
}

/* The source's logs have the copy's cut too, and cost no request. Verify adds the files that the source has lost. */
static sluice_status add_data_files(scrubbing *run, const st_cut *cut, sluice_error *err)
{
    st_graph *view = NULL;
    co_objects objects = {0};
    sluice_status status;
    PF_TRY(st_graph_at(run->from, cut, &view, err));
    PF_GOTO(status, done, co_objects_list(run->source, NULL, &objects, err));
    PF_GOTO(status, done, co_backup_mark_named(view, cut, &objects, err));
    for (size_t i = 0; i < objects.count; i++)
        if (objects.items[i].named)
            PF_GOTO(status, done, add_file(run, objects.items[i].path, err));
    status = st_graph_verify_new(view, skip_present, add_lost, run, &(uint64_t){0}, err);
    run->scrub->cost += pf_volume_counters(run->from)->bytes_read / HISTORY_BYTES;
done:
    co_objects_free(&objects);
    st_graph_close(view);
    return status;
}

static bool add_and_skip(void *context, const char *path)
{
    scrubbing *run = context;
    if (is_data(path) && !strchr(path, ' '))
        run->lacks_memory |= add_file(run, path, NULL) != SLUICE_OK;
    return !is_list(path);
}

/* If the logs are damaged, the check of their images repairs them, and a later check finds the data files. */
static sluice_status add_files_of_lagging_copy(scrubbing *run, const st_cut *cut, sluice_error *err)
{
    sluice_status status = st_graph_at(run->to, cut, &run->view, err);
    if (status == SLUICE_OK)
        status = st_graph_verify_new(run->view, add_and_skip, add_lost, run, &(uint64_t){0}, err);
    if (status != SLUICE_OK && status != SLUICE_CORRUPT && status != SLUICE_NOT_FOUND)
        return status;
    pf_error_clear(err);
    return run->lacks_memory ? pf_fail_memory(err) : SLUICE_OK;
}

/* ---- comparing ---- */

static sluice_status measure_file(pf_volume *volume, const char *path, uint64_t *ret_size, sluice_error *err)
{
    pf_stat stat;
    const sluice_status status = pf_stat_path(volume, path, &stat, err);
    *ret_size = status == SLUICE_OK ? stat.size : ABSENT;
    if (status != SLUICE_NOT_FOUND)
        return status;
    pf_error_clear(err);
    return SLUICE_OK;
}

static sluice_status note_object(void *context, const pf_object_entry *entry, sluice_error *err)
{
    const scrubbing *run = context;
    needed_file *file = find_file(run, entry->key);
    (void)err;
    run->scrub->lacks_claim &= strcmp(entry->key, ST_BUCKET_CLAIM) != 0;
    if (file)
        file->size = entry->size;
    return SLUICE_OK;
}

static sluice_status compare_sizes(scrubbing *run, sluice_error *err)
{
    run->scrub->lacks_claim = st_is_bucket(run->to);
    if (st_is_bucket(run->to))
        PF_TRY(pf_objects_list(st_bucket_objects(run->to), "", note_object, run, err));
    for (size_t i = 0; i < run->files.count; i++) {
        needed_file *file = &run->files.items[i];
        uint64_t size = file->size;
        if (!st_is_bucket(run->to))
            PF_TRY(measure_file(run->to, file->path, &file->size, err));
        if (is_data(file->path))
            PF_TRY(measure_file(run->from, file->path, &size, err));
        file->is_suspect = file->size == ABSENT || file->size != size;
        file->is_alone = run->view && is_data(file->path) && size == ABSENT;
    }
    return SLUICE_OK;
}

/* Leaves `bytes` empty if the file is missing, short or unreadable. It bypasses a bucket's cache. */
static sluice_status read_piece(pf_volume *volume, const char *path, uint64_t offset, size_t length, pf_buffer *bytes,
                                sluice_error *err)
{
    pf_object_request get = {.verb = PF_OBJECT_GET, .key = path, .buffer = bytes, .offset = offset, .length = length};
    pf_file *file = NULL;
    bytes->length = 0;
    if (st_is_bucket(volume))
        return pf_objects_run(st_bucket_objects(volume), &get, 1, err);
    PF_TRY(pf_buffer_reserve(bytes, length, err));
    sluice_status status = pf_open(volume, path, PF_READ, &file, err);
    if (status == SLUICE_OK)
        status = pf_read_exact(file, offset, bytes->data, length, err);
    (void)pf_close(file, NULL); /* only read */
    bytes->length = status == SLUICE_OK ? length : 0;
    if (status != SLUICE_NOT_FOUND && status != SLUICE_CORRUPT && status != SLUICE_IO)
        return status;
    pf_error_clear(err);
    return SLUICE_OK;
}

/* Advances the offset. An image has no original, so its checksum decides, and it is one piece. */
static sluice_status compare_piece(scrubbing *run, needed_file *file, uint64_t *offset, sluice_error *err)
{
    const uint64_t left = file->size - *offset;
    const size_t length = (size_t)(left < CO_SCRUB_REQUEST_BYTES ? left : CO_SCRUB_REQUEST_BYTES);
    bool intact = length == 0;
    PF_ASSERT(!file->is_suspect && *offset <= file->size);
    if (!is_data(file->path)) {
        PF_TRY(st_bucket_read_image(run->to, file->path, true, &run->theirs, &intact, err));
        run->scrub->cost += file->size / CO_SCRUB_REQUEST_BYTES;
    } else if (length > 0) {
        PF_TRY(read_piece(run->to, file->path, *offset, length, &run->theirs, err));
        PF_TRY(read_piece(run->from, file->path, *offset, length, &run->ours, err));
        intact = run->ours.length == length && run->theirs.length == length &&
                 memcmp(run->ours.data, run->theirs.data, length) == 0;
        run->scrub->cost += !st_is_bucket(run->to);
    }
    file->is_suspect = !intact;
    file->offset = *offset;
    *offset = is_data(file->path) ? *offset + length : file->size;
    return SLUICE_OK;
}

static co_scrub_spot spot_of(const needed_file *file)
{
    return (co_scrub_spot){pf_xxh64_of(file->path, strlen(file->path)), file->offset};
}

static sluice_status recheck_spot(scrubbing *run, sluice_error *err)
{
    co_scrub_spot spot = run->scrub->recheck;
    for (size_t i = 0; spot.path_hash && i < run->files.count; i++) {
        needed_file *file = &run->files.items[i];
        if (spot_of(file).path_hash != spot.path_hash)
            continue;
        file->is_due = true;
        if (!file->is_suspect && spot.offset <= file->size)
            return compare_piece(run, file, &spot.offset, err);
    }
    return SLUICE_OK;
}

static sluice_status compare_content(scrubbing *run, sluice_error *err)
{
    co_scrub_cursor *cursor = &run->scrub->cursor;
    uint64_t pieces = 0;
    for (size_t i = PF_ARRAY_LOWER_BOUND(&run->files, cursor->path, by_path); i < run->files.count; i++) {
        needed_file *file = &run->files.items[i];
        if (strcmp(cursor->path, file->path) != 0 || cursor->offset > file->size)
            cursor->offset = 0;
        memcpy(cursor->path, file->path, sizeof cursor->path);
        if (file->is_alone && file->size != ABSENT) { /* it is read whole */
            if (pieces >= run->scrub->budget)
                return SLUICE_OK;
            file->is_due = true;
            pieces += 1 + file->size / CO_SCRUB_REQUEST_BYTES;
            run->scrub->cost += !st_is_bucket(run->to) + file->size / CO_SCRUB_REQUEST_BYTES;
        }
        while (!file->is_suspect) {
            if (pieces++ >= run->scrub->budget)
                return SLUICE_OK;
            PF_TRY(compare_piece(run, file, &cursor->offset, err));
            if (cursor->offset == file->size)
                break;
        }
    }
    *cursor = (co_scrub_cursor){0};
    return SLUICE_OK;
}

/* A file without an original is always a suspect, so it waits for its turn in the reading pass. */
static bool needs_verifying(const needed_file *file)
{
    return is_data(file->path) && file->is_suspect && (file->is_due || !file->is_alone || file->size == ABSENT);
}

static bool skip_undue(void *run, const char *path)
{
    const needed_file *file = find_file(run, path);
    return !is_list(path) && !(file && needs_verifying(file));
}

static sluice_status note_damaged(void *run, const char *object, const char *type, const char *problem,
                                  sluice_error *err)
{
    needed_file *file = find_file(run, object);
    (void)type, (void)problem, (void)err;
    if (file)
        file->is_damaged = true;
    return SLUICE_OK;
}

static sluice_status verify_suspects(scrubbing *run, sluice_error *err)
{
    bool is_needed = false;
    for (size_t i = 0; run->view && i < run->files.count; i++) {
        if (!needs_verifying(&run->files.items[i]))
            continue;
        is_needed = true;
        (void)st_bucket_evict(run->to, run->files.items[i].path); /* so the store's bytes are read */
    }
    return is_needed ? st_graph_find_damage(run->view, skip_undue, note_damaged, run, err) : SLUICE_OK;
}

/* ---- repairing ---- */

static bool skip_unsuspected(void *run, const char *path)
{
    needed_file *file = find_file(run, path);
    if (file)
        file->is_reached = true;
    return !is_list(path) && !(file && file->is_suspect);
}

static sluice_status reject_file(void *context, const char *object, const char *type, const char *problem,
                                 sluice_error *err)
{
    scrubbing *run = context;
    needed_file *file = find_file(run, object);
    (void)type, (void)problem, (void)err;
    run->has_problem |= !is_data(object) || is_list(object); /* which may hide other files */
    if (file)
        file->is_rejected = true;
    return SLUICE_OK;
}

static sluice_status write_into_directory(pf_volume *to, const char *path, pf_file *original, uint64_t size,
                                          sluice_error *err)
{
    char folder[ST_PATH_MAX];
    pf_file *draft = NULL;
    (void)snprintf(folder, sizeof folder, "%.*s", (int)(strrchr(path, '/') - path), path);
    PF_TRY(st_directory_make(to, "tables", err));
    PF_TRY(st_directory_make(to, "trash", err));
    PF_TRY(st_table_make_folders(to, strtoull(path + strlen("tables/"), NULL, 10), err));
    PF_TRY(pf_remove_if_there(to, DRAFT, err));
    PF_TRY(pf_create(to, DRAFT, &draft, err));
    sluice_status status = co_backup_copy_bytes(original, draft, size, err);
    if (status == SLUICE_OK)
        status = pf_sync(draft, err);
    if (status == SLUICE_OK) /* a replaced owner may be using the name too */
        status = pf_file_check_identity(draft, err);
    (void)pf_close(draft, NULL); /* synced, or abandoned */
    PF_TRY(status);
    PF_ALWAYS(is_data(path));
    PF_TRY(pf_remove_if_there(to, path, err));
    PF_TRY(pf_publish(to, DRAFT, path, err));
    PF_TRY(pf_sync_dir(to, folder, err));
    return pf_sync_dir(to, "trash", err);
}

/* The original is opened last, so that gc has the least time to erase it unnoticed. */
static sluice_status rewrite_data(scrubbing *run, const needed_file *file, sluice_error *err)
{
    pf_object_request put = {.verb = PF_OBJECT_PUT, .key = file->path};
    PF_ALWAYS(file->is_suspect && !file->is_rejected);
    PF_TRY(PF_FAILPOINT(SCRUB_BEFORE_REWRITE, err));
    PF_TRY(run->scrub->owner.run(run->scrub->owner.context, err));
    PF_TRY(measure_file(run->from, file->path, &put.length, err));
    if (put.length == ABSENT)
        return SLUICE_OK;
    PF_TRY(pf_open(run->from, file->path, PF_READ, &put.file, err));
    const sluice_status status = st_is_bucket(run->to)
                                     ? pf_objects_run(st_bucket_objects(run->to), &put, 1, err)
                                     : write_into_directory(run->to, file->path, put.file, put.length, err);
    (void)pf_close(put.file, NULL); /* only read */
    run->scrub->cost += put.length / CO_SCRUB_REQUEST_BYTES;
    if (status == SLUICE_OK)
        run->scrub->report(run->scrub->owner.context, file->path, NULL);
    return status;
}

static sluice_status repair_data(scrubbing *run, const needed_file *file, sluice_error *err)
{
    if (file->is_rejected || (run->has_problem && !file->is_reached))
        return pf_fail(err, SLUICE_CORRUPT, "the graph's own file is lost or damaged");
    if (file->is_damaged && !file->is_reached)
        return pf_fail(err, SLUICE_CORRUPT, "the graph no longer has this file, so only a new backup replaces it");
    return file->is_reached || is_list(file->path) ? rewrite_data(run, file, err) : SLUICE_OK;
}

static sluice_status repair_image(scrubbing *run, const needed_file *file, sluice_error *err)
{
    co_scrub *scrub = run->scrub;
    bool is_cached = false;
    PF_TRY(st_bucket_read_image(run->to, file->path, false, &run->ours, &is_cached, err));
    PF_TRY(st_bucket_refresh(run->to, err));
    if (st_bucket_image_is_garbage(run->to, file->path)) /* a round has replaced it, and a sweep has deleted it */
        return SLUICE_OK;
    if (!is_cached) {
        scrub->is_broken = true;
        scrub->unrepaired = spot_of(file);
        return SLUICE_OK;
    }
    PF_TRY(PF_FAILPOINT(SCRUB_BEFORE_REWRITE, err));
    PF_TRY(scrub->owner.run(scrub->owner.context, err));
    PF_TRY(pf_objects_put(st_bucket_objects(run->to), file->path, run->ours.data, run->ours.length, err));
    scrub->report(scrub->owner.context, file->path, NULL);
    return SLUICE_OK;
}

/* After a failed write the other suspects get its error, since each try could take as long to fail. */
static sluice_status repair_suspects(scrubbing *run, sluice_error *err)
{
    co_scrub *scrub = run->scrub;
    sluice_error cause = {0};
    bool is_verified = false;
    for (size_t i = 0; i < run->files.count; i++) {
        const needed_file *file = &run->files.items[i];
        if (!file->is_suspect)
            continue;
        if (is_data(file->path) && !is_verified)
            PF_TRY(st_graph_verify_new(run->source, skip_unsuspected, reject_file, run, &(uint64_t){0}, err));
        is_verified |= is_data(file->path);
        if (cause.code == SLUICE_OK || cause.code == SLUICE_CORRUPT) {
            pf_error_clear(&cause);
            cause.code = is_data(file->path) ? repair_data(run, file, &cause) : repair_image(run, file, &cause);
        }
        if (cause.code == SLUICE_OK)
            continue;
        scrub->report(scrub->owner.context, file->path, &cause);
        if (!scrub->unrepaired.path_hash)
            scrub->unrepaired = spot_of(file);
    }
    return SLUICE_OK;
}

/* An owner's round writes it after verifying the copy. No backup without a term does. */
static sluice_status rewrite_claim(scrubbing *run, sluice_error *err)
{
    co_scrub *scrub = run->scrub;
    if (!scrub->lacks_claim || scrub->term > 0)
        return SLUICE_OK;
    PF_TRY(scrub->owner.run(scrub->owner.context, err));
    PF_TRY(pf_objects_put(st_bucket_objects(run->to), ST_BUCKET_CLAIM, "\n", 1, err));
    scrub->lacks_claim = false;
    scrub->report(scrub->owner.context, ST_BUCKET_CLAIM, NULL);
    return SLUICE_OK;
}

/* Nothing can repair the file of a period. On S3 these files are in the images, which are checked anyway. */
static sluice_status check_periods(scrubbing *run, sluice_error *err)
{
    const needed_file folder = {.path = "past"};
    co_scrub *scrub = run->scrub;
    if (st_is_bucket(run->to) || (scrub->budget == 0 && scrub->recheck.path_hash != spot_of(&folder).path_hash))
        return SLUICE_OK;
    const sluice_status status = co_past_check(run->to, err);
    if (status != SLUICE_CORRUPT)
        return status;
    scrub->report(scrub->owner.context, folder.path, err);
    pf_error_clear(err);
    if (!scrub->unrepaired.path_hash)
        scrub->unrepaired = spot_of(&folder);
    return SLUICE_OK;
}

static sluice_status check_files(scrubbing *run, const st_cut *cut, sluice_error *err)
{
    PF_TRY(co_scrub_open_source(run->scrub, &run->source, err));
    run->from = st_graph_volume(run->source);
    if (!pf_id_equal(&cut->graph, st_graph_id(run->source)))
        return pf_fail(err, SLUICE_ALREADY_EXISTS, "the copy is of another graph");
    PF_TRY(run->scrub->lags ? add_files_of_lagging_copy(run, cut, err) : add_data_files(run, cut, err));
    if (st_is_bucket(run->to))
        PF_TRY(st_bucket_each_image(run->to, add_file, run, err));
    PF_ARRAY_SORT(&run->files, by_path); /* a file begins with its path */
    PF_TRY(compare_sizes(run, err));
    PF_TRY(recheck_spot(run, err));
    if (run->scrub->budget > 0)
        PF_TRY(compare_content(run, err));
    PF_TRY(verify_suspects(run, err));
    PF_TRY(rewrite_claim(run, err));
    PF_TRY(repair_suspects(run, err));
    return check_periods(run, err);
}

sluice_status co_scrub_check(co_scrub *scrub, sluice_error *err)
{
    scrubbing run = {.scrub = scrub};
    st_cut cut = {0};
    sluice_status status = co_scrub_open_copy(scrub, &run.to, &cut, err);
    if (status == SLUICE_OK && !scrub->is_broken)
        status = check_files(&run, &cut, err);
    st_graph_close(run.view);
    co_scrub_close_copy(scrub, run.to);
    st_graph_close(run.source);
    st_cut_free(&cut);
    st_path_set_free(&run.paths);
    PF_ARRAY_FREE(&run.files);
    pf_buffer_free(&run.ours);
    pf_buffer_free(&run.theirs);
    return status;
}
