/*
 * Brings the origin's table files into a replica. They keep their names, since files refer to each other by name.
 *
 * Those names begin with an attempt of the origin, so here nothing but a commit keeps them from gc. A file therefore waits in
 * the directory of the pull's own attempt, and moves only while its commit is planned. If gc is faster even then, stage G
 * notices it, and the pull repeats its round.
 *
 * Crash rule: a file is complete and synced before it has its name. It may not have been verified yet, so each commit verifies
 * the files that its base does not list.
 */
#include "adapters/receive/receive_job.h"
#include "platform/array.h"
#include "platform/check.h"
#include "platform/failpoint.h"
#include "platform/join.h"
#include "store/state/codec.h"
#include "store/verify/verify.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define REQUEST_FILES 128u
#define PATH_BYTES    256u

/* `path` is one of st_edit_objects, so it is made of a number and a checked name. */
static void name_download(const receive_job *job, const char *path, char ret_path[PATH_BYTES])
{
    const int length = snprintf(ret_path, PATH_BYTES, "%s/%s", job->downloads.folder, path);
    PF_ALWAYS(length > 0 && length < (int)PATH_BYTES);
    for (char *at = ret_path + strlen(job->downloads.folder) + 1; (at = strchr(at, '/'));)
        *at = '.';
}

static sluice_status is_downloaded(const receive_job *job, const char *path, bool *ret_is, sluice_error *err)
{
    char download[PATH_BYTES];
    *ret_is = false;
    if (!job->downloads.lock)
        return SLUICE_OK;
    name_download(job, path, download);
    return pf_is_there(st_graph_volume(job->graph), download, ret_is, err);
}

/* ---- downloading ---- */

typedef struct wanted_files {
    receive_job *job;
    st_path_set seen;
    char paths[REQUEST_FILES][PATH_BYTES]; /* of the next request */
    size_t count, complete;
} wanted_files;

static sluice_status create_file(void *context, const st_frame *frame, pf_file **ret_file, sluice_error *err)
{
    const wanted_files *wanted = context;
    char path[PATH_BYTES];
    if (wanted->complete == wanted->count || frame->is_directory ||
        strcmp(frame->name, wanted->paths[wanted->complete]) != 0)
        return receive_fail_order(err);
    name_download(wanted->job, wanted->paths[wanted->complete], path);
    return pf_create(st_graph_volume(wanted->job->graph), path, ret_file, err);
}

static sluice_status count_piece(void *context, pf_file *file, size_t length, bool is_complete, sluice_error *err)
{
    wanted_files *wanted = context;
    wanted->job->report->bytes += length;
    if (is_complete) {
        PF_TRY(pf_sync(file, err));
        wanted->complete++;
        wanted->job->report->files++;
        PF_TRY(PF_FAILPOINT(RECEIVE_AFTER_DOWNLOAD, err));
    }
    return receive_show_progress(wanted->job, err);
}

static sluice_status request_files(wanted_files *wanted, sluice_error *err)
{
    receive_job *job = wanted->job;
    st_frame_writer writer = {.context = wanted, .create = create_file, .wrote = count_piece, .is_durable = true};
    const char *paths[REQUEST_FILES];
    char partial[PATH_BYTES];
    pf_output *out = NULL;
    if (wanted->count == 0)
        return SLUICE_OK;
    if (!job->downloads.lock)
        PF_TRY(co_attempt_make(job->graph, &job->downloads, err));
    for (size_t i = 0; i < wanted->count; i++)
        paths[i] = wanted->paths[i];
    job->report->requests++;
    PF_TRY(st_frame_writer_open(&writer, &out, err));
    sluice_status status = job->origin->send_files(job->origin->context, paths, wanted->count, out, err);
    status = st_frame_writer_close(&writer, out, status, err);
    if (wanted->complete < wanted->count) { /* the next round must not take it for complete */
        name_download(job, paths[wanted->complete], partial);
        PF_TRY(pf_remove_if_there(st_graph_volume(job->graph), partial, err));
        return status == SLUICE_OK ? receive_fail_order(err) : status;
    }
    wanted->count = wanted->complete = 0;
    return status;
}

static sluice_status want_file(void *context, const char *path, sluice_error *err)
{
    wanted_files *wanted = context;
    bool is_new = false, has_file = false;
    PF_TRY(st_path_set_add(&wanted->seen, path, &is_new, err));
    if (!is_new)
        return SLUICE_OK;
    PF_TRY(pf_is_there(st_graph_volume(wanted->job->graph), path, &has_file, err));
    if (!has_file)
        PF_TRY(is_downloaded(wanted->job, path, &has_file, err));
    if (has_file)
        return SLUICE_OK;
    (void)snprintf(wanted->paths[wanted->count++], PATH_BYTES, "%s", path);
    return wanted->count == REQUEST_FILES ? request_files(wanted, err) : SLUICE_OK;
}

static sluice_status want_named_files(wanted_files *wanted, sluice_error *err)
{
    st_sent_table table = {0};
    for (st_frames rest = wanted->job->frames; rest.length > 0;) {
        st_frame frame;
        st_edit_add add = {0};
        PF_TRY(st_frame_next(&rest, &frame, err));
        if (strcmp(frame.name, "table") == 0) {
            table = (st_sent_table){0};
            PF_TRY(st_fields_decode(st_sent_table_fields, frame.bytes, (size_t)frame.size, &table, err));
        }
        if (strcmp(frame.name, "add") != 0)
            continue;
        PF_TRY(st_fields_decode(st_sent_add_fields, frame.bytes, (size_t)frame.size, &add, err));
        const sluice_status status =
            st_edit_objects(&(st_edit){.table = table.table, .adds = &add, .add_count = 1}, want_file, wanted, err);
        st_add_free(&add);
        PF_TRY(status);
    }
    return request_files(wanted, err);
}

sluice_status receive_download(receive_job *job, sluice_error *err)
{
    wanted_files *wanted = NULL;
    PF_TRY(PF_NEW(wanted, 1, err));
    wanted->job = job;
    const sluice_status status = want_named_files(wanted, err);
    st_path_set_free(&wanted->seen);
    free(wanted);
    return status;
}

/* ---- placing ---- */

typedef struct placement {
    receive_job *job;
    st_path_set placed;
    bool reuses; /* a file that the replica had before */
    st_verify verify;
} placement;

static sluice_status place_file(void *context, const char *path, sluice_error *err)
{
    placement *files = context;
    pf_volume *volume = st_graph_volume(files->job->graph);
    char download[PATH_BYTES];
    bool exists = false;
    PF_TRY(pf_is_there(volume, path, &exists, err));
    if (exists) {
        files->reuses |= !st_path_set_has(&files->placed, path);
        return SLUICE_OK;
    }
    PF_TRY(is_downloaded(files->job, path, &exists, err));
    if (!exists)
        return pf_fail(err, SLUICE_READ_SET_CHANGED,
                       "the replica's gc has removed a file that a received commit needs");
    name_download(files->job, path, download);
    PF_TRY(st_path_set_add(&files->placed, path, &(bool){false}, err));
    return pf_publish(volume, download, path, err);
}

static sluice_status trust_file(void *context, const char *path, sluice_error *err)
{
    placement *files = context;
    if (st_path_set_has(&files->placed, path)) /* the replica had lost it */
        return SLUICE_OK;
    return st_path_set_add(&files->verify.seen, path, &(bool){false}, err);
}

static sluice_status trust_listed_files(placement *files, co_write *write, uint64_t table, sluice_error *err)
{
    const st_view *base = st_snapshot_view(write->base);
    st_table_list list = {0};
    if (!st_view_table(base, table))
        return SLUICE_OK;
    PF_TRY(st_table_materialise(write->graph, base, table, &list, err));
    const sluice_status status = st_edit_objects(
        &(st_edit){.table = table, .adds = list.fragments, .add_count = list.count}, trust_file, files, err);
    st_table_list_free(&list);
    return status;
}

/* A file that has just arrived is removed, so that the next round downloads it again. */
static sluice_status refuse_file(void *context, const char *path, const char *type, const char *problem,
                                 sluice_error *err)
{
    const placement *files = context;
    const bool has_arrived = st_path_set_has(&files->placed, path);
    (void)type;
    if (has_arrived)
        PF_TRY(pf_remove_if_there(st_graph_volume(files->job->graph), path, err));
    pf_fail(err, SLUICE_CORRUPT, "a file of a received commit is damaged: %s: %s", path, problem);
    pf_hint(err, has_arrived ? "verify the origin, and repair it" : "run `sluice gc GRAPH`, and pull again");
    return SLUICE_CORRUPT;
}

static sluice_status sync_attempt(void *volume, const char *name, pf_kind kind, sluice_error *err)
{
    char path[PATH_BYTES];
    if (kind != PF_KIND_FOLDER || !PF_JOIN(path, sizeof path, "attempts/", name))
        return SLUICE_OK;
    const sluice_status status = pf_sync_dir(volume, path, err);
    if (status != SLUICE_NOT_FOUND) /* else gc has removed it meanwhile */
        return status;
    pf_error_clear(err);
    return SLUICE_OK;
}

/* A rename is durable only with both of its directories, and a file may have come from the attempt of a pull that died. */
static sluice_status sync_directories(pf_volume *volume, uint64_t table, sluice_error *err)
{
    static const char *const names[] = {"fragments", "keys", "indexes"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        char path[64];
        (void)snprintf(path, sizeof path, "tables/%llu/%s", (unsigned long long)table, names[i]);
        PF_TRY(pf_sync_dir(volume, path, err));
    }
    return pf_list(volume, "attempts", sync_attempt, volume, err);
}

sluice_status receive_place_files(receive_job *job, co_write *write, uint64_t table, const st_table_list *list,
                                  sluice_error *err)
{
    placement files = {.job = job, .verify = {.graph = job->graph, .fails_on_io = true, .each = refuse_file}};
    const st_edit named = {.table = table, .adds = list->fragments, .add_count = list->count};
    sluice_status status;
    files.verify.context = &files;
    PF_GOTO(status, done, st_edit_objects(&named, place_file, &files, err));
    PF_GOTO(status, done, sync_directories(st_graph_volume(job->graph), table, err));
    PF_GOTO(status, done, PF_FAILPOINT(RECEIVE_AFTER_PLACE, err));
    if (files.reuses)
        PF_GOTO(status, done, trust_listed_files(&files, write, table, err));
    for (uint32_t i = 0; i < list->count; i++) {
        PF_GOTO(status, done, st_verify_add(&files.verify, table, &list->fragments[i], err));
        PF_GOTO(status, done, receive_show_progress(job, err));
    }
done:
    st_verify_free(&files.verify);
    st_path_set_free(&files.placed);
    return status;
}
