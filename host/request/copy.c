/*
 * See host/request/copy.h. The cut pins every branch, so what it names stays while the files are read. Files that come or go
 * meanwhile are not part of it, and the copy gets the cut as its backup.before, which hides them from readers.
 */
#include "host/request/copy.h"
#include "coord/backup/backup.h"
#include "ops/operation.h"
#include "platform/files/temporary.h"
#include "platform/s3/s3.h"
#include "store/graph/internal.h"
#include "store/transfer/frames.h"
#include <stdio.h>
#include <string.h>

/* ---- sending ---- */

typedef struct sender {
    pf_volume *volume;
    pf_output *out;
    const char *directory;
} sender;

static sluice_status send_entry(void *context, const char *name, pf_kind kind, sluice_error *err);

static sluice_status send_directory(const sender *to, const char *path, sluice_error *err)
{
    sender below = {to->volume, to->out, path};
    PF_TRY(st_frame_put_directory(to->out, path, err));
    return pf_list_if_there(to->volume, path, send_entry, &below, err);
}

static sluice_status send_entry(void *context, const char *name, pf_kind kind, sluice_error *err)
{
    const sender *to = context;
    char path[ST_FRAME_NAME_BYTES];
    if (kind == PF_KIND_OTHER || strchr(name, '\n') ||
        (size_t)snprintf(path, sizeof path, "%s/%s", to->directory, name) >= sizeof path)
        return SLUICE_OK; /* not a graph's */
    sluice_status status =
        kind == PF_KIND_FOLDER ? send_directory(to, path, err) : st_frame_put_file(to->out, to->volume, path, err);
    if (status != SLUICE_NOT_FOUND)
        return status;
    pf_error_clear(err);
    return SLUICE_OK;
}

/* Sends FORMAT without the marks, which belong to the directory and are never copied. */
static sluice_status send_format(const sender *to, sluice_error *err)
{
    char text[ST_FORMAT_BYTES];
    unsigned version = 0;
    PF_TRY(st_format_read(to->volume, &version, err));
    st_format_text(version, text);
    return st_frame_put(to->out, ST_FORMAT_FILE, text, sizeof text, err);
}

static sluice_status send_cut(void *context, const st_cut *cut, sluice_error *err)
{
    static const char *const directories[] = {"control", "branches", "schema", "audit", "tables"};
    const sender *to = context;
    pf_buffer text = {0};
    sluice_status status;
    PF_TRY(send_format(to, err));
    PF_TRY(st_frame_put_file(to->out, to->volume, ST_INFO_FILE, err));
    for (size_t i = 0; i < sizeof directories / sizeof *directories; i++)
        PF_TRY(send_directory(to, directories[i], err));
    PF_GOTO(status, done, st_cut_encode(cut, &text, err));
    status = st_frame_put(to->out, ST_BACKUP_BEFORE, text.data, text.length, err);
done:
    pf_buffer_free(&text);
    return status;
}

static sluice_status run_copy(op_call *call, sluice_error *err)
{
    PF_TRY(op_open(call, PF_WRITE, err)); /* so that what is copied is durable */
    sender to = {.volume = st_graph_volume(call->graph), .out = call->out};
    return co_backup_with_cut(call->graph, send_cut, &to, err);
}

const op_def host_copy_def = {.name = "copy", .fields = op_no_fields, .run = run_copy};

/* ---- receiving ---- */

static sluice_status create_entry(void *volume, const st_frame *frame, pf_file **ret_file, sluice_error *err)
{
    bool exists = false;
    if (!frame->is_directory)
        return pf_create(volume, frame->name, ret_file, err);
    PF_TRY(pf_is_there(volume, frame->name, &exists, err));
    return exists ? SLUICE_OK : pf_make_folder(volume, frame->name, err);
}

static sluice_status fetch(co_call *connection, co_call_job job, const char *path, bool *ret_hosted, sluice_error *err)
{
    st_frame_writer writer = {.create = create_entry};
    op_call call = {.op = &host_copy_def, .path = job.call->path};
    pf_volume *volume = NULL;
    sluice_status status;
    job.call = &call;
    job.streams = true;
    PF_TRY(pf_volume_make(path, &volume, err));
    writer.context = volume;
    PF_GOTO(status, done, st_layout_make(volume, true, err));
    PF_GOTO(status, done, st_frame_writer_open(&writer, &call.out, err));
    status = connection ? co_call_run(connection, &job, ret_hosted, err) : op_run(&call, err);
done:
    status = st_frame_writer_close(&writer, call.out, status, err);
    pf_volume_close(volume);
    return status;
}

sluice_status host_run_on_copy(co_call *connection, const co_call_job *job, const char *destination, bool *ret_hosted,
                               sluice_error *err)
{
    op_call *call = job->call;
    const char *name = call->path;
    pf_draft *draft = NULL;
    sluice_status status;
    *ret_hosted = true;
    if (pf_is_s3_url(destination) || strcmp(destination, "-") == 0) /* the copy cannot lie beside it */
        PF_TRY(pf_draft_open_temporary(&draft, err));
    else
        PF_TRY(pf_draft_open(destination, &draft, err));
    PF_GOTO(status, done, fetch(connection, *job, pf_draft_path(draft), ret_hosted, err));
    call->path = pf_draft_path(draft);
    PF_GOTO(status, done, op_graph_open(call->path, PF_READ, &call->graph, err));
    status = op_run(call, err);
done:
    st_graph_close(call->graph);
    call->graph = NULL;
    call->path = name;
    pf_draft_close(draft);
    return status;
}
