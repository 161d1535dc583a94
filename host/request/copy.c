/*
 * See host/request/copy.h. The cut pins every branch, so what it names stays while the files are read. Files that come or go
 * meanwhile are not part of it, and the copy gets the cut as its backup.before, which hides them from readers.
 */
#include "host/request/copy.h"
#include "coord/backup/backup.h"
#include "ops/operation.h"
#include "platform/files/temporary.h"
#include "platform/s3/s3.h"
#include "store/bucket/bucket.h"
#include "store/graph/internal.h"
#include "store/value/scalar.h"
#include <errno.h>
#include <stdio.h>
#include <string.h>

#define PATH_BYTES 320u
#define PIECE      65536u

/* ---- sending ---- */

typedef struct sender {
    pf_volume *volume;
    pf_output *out;
    const char *directory;
} sender;

static sluice_status send_header(const sender *to, const char *path, const uint64_t *size, sluice_error *err)
{
    char line[PATH_BYTES + 32];
    int length = size ? snprintf(line, sizeof line, "%llu %s\n", (unsigned long long)*size, path)
                      : snprintf(line, sizeof line, "- %s\n", path);
    return pf_output_write(to->out, line, (size_t)length, err);
}

static sluice_status send_file(const sender *to, const char *path, sluice_error *err)
{
    static uint8_t piece[PIECE]; /* a runner has one thread here */
    pf_file *file = NULL;
    pf_stat stat;
    sluice_status status;
    st_bucket_renew_copy(to->volume, path); /* the receiver cannot fetch a damaged copy again */
    PF_TRY(pf_open(to->volume, path, PF_READ, &file, err));
    PF_GOTO(status, done, pf_file_stat(file, &stat, err));
    PF_GOTO(status, done, send_header(to, path, &stat.size, err));
    for (uint64_t at = 0; at < stat.size; at += PIECE) {
        size_t length = stat.size - at < PIECE ? (size_t)(stat.size - at) : PIECE;
        PF_GOTO(status, done, pf_read_exact(file, at, piece, length, err));
        PF_GOTO(status, done, pf_output_write(to->out, piece, length, err));
    }
done:
    (void)pf_close(file, NULL); /* only read */
    return status;
}

static sluice_status send_entry(void *context, const char *name, pf_kind kind, sluice_error *err);

static sluice_status send_directory(const sender *to, const char *path, sluice_error *err)
{
    sender below = {to->volume, to->out, path};
    PF_TRY(send_header(to, path, NULL, err));
    return pf_list_if_there(to->volume, path, send_entry, &below, err);
}

static sluice_status send_entry(void *context, const char *name, pf_kind kind, sluice_error *err)
{
    const sender *to = context;
    char path[PATH_BYTES];
    if (kind == PF_KIND_OTHER || strchr(name, '\n') ||
        (size_t)snprintf(path, sizeof path, "%s/%s", to->directory, name) >= sizeof path)
        return SLUICE_OK; /* not a graph's */
    sluice_status status = kind == PF_KIND_FOLDER ? send_directory(to, path, err) : send_file(to, path, err);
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
    PF_TRY(send_header(to, ST_FORMAT_FILE, &(uint64_t){sizeof text}, err));
    return pf_output_write(to->out, text, sizeof text, err);
}

static sluice_status send_cut(void *context, const st_cut *cut, sluice_error *err)
{
    static const char *const directories[] = {"control", "branches", "schema", "audit", "tables"};
    const sender *to = context;
    pf_buffer text = {0};
    sluice_status status;
    PF_TRY(send_format(to, err));
    PF_TRY(send_file(to, ST_INFO_FILE, err));
    for (size_t i = 0; i < sizeof directories / sizeof *directories; i++)
        PF_TRY(send_directory(to, directories[i], err));
    PF_GOTO(status, done, st_cut_encode(cut, &text, err));
    uint64_t size = text.length;
    PF_GOTO(status, done, send_header(to, ST_BACKUP_BEFORE, &size, err));
    status = pf_output_write(to->out, text.data, text.length, err);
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

typedef struct receiver {
    pf_volume *volume;
    char line[PATH_BYTES + 32];
    size_t line_length;
    pf_file *file; /* NULL: a header is next */
    uint64_t at, size;
    sluice_error failure;
} receiver;

static sluice_status begin_entry(receiver *into, sluice_error *err)
{
    const char *space = strchr(into->line, ' ');
    bool there = false;
    into->at = into->line_length = 0;
    if (space && into->line[0] == '-') {
        PF_TRY(pf_is_there(into->volume, space + 1, &there, err));
        return there ? SLUICE_OK : pf_make_folder(into->volume, space + 1, err);
    }
    if (!space || st_parse_u64(into->line, (size_t)(space - into->line), &into->size) != ST_PARSE_OK)
        return pf_fail(err, SLUICE_IO, "the supervisor's copy of the graph is invalid");
    return pf_create(into->volume, space + 1, &into->file, err);
}

static sluice_status receive(receiver *into, const char *bytes, size_t length, sluice_error *err)
{
    while (length > 0) {
        size_t taken = 1;
        if (into->file) {
            taken = into->size - into->at < length ? (size_t)(into->size - into->at) : length;
            PF_TRY(pf_write(into->file, into->at, bytes, taken, err));
            into->at += taken;
        } else if (*bytes == '\n') {
            into->line[into->line_length] = '\0';
            PF_TRY(begin_entry(into, err));
        } else if (into->line_length + 1 < sizeof into->line) {
            into->line[into->line_length++] = *bytes;
        }
        bytes += taken;
        length -= taken;
        if (into->file && into->at == into->size) {
            pf_file *complete = into->file;
            into->file = NULL;
            PF_TRY(pf_close(complete, err));
        }
    }
    return SLUICE_OK;
}

static int put(void *context, const void *bytes, size_t length)
{
    receiver *into = context;
    return receive(into, bytes, length, &into->failure) == SLUICE_OK ? 0 : ECANCELED;
}

static sluice_status fetch(co_call *connection, co_call_job job, const char *path, bool *ret_hosted, sluice_error *err)
{
    receiver into = {0};
    op_call call = {.op = &host_copy_def, .path = job.call->path};
    sluice_status status;
    job.call = &call;
    job.streams = true;
    PF_TRY(pf_volume_make(path, &into.volume, err));
    PF_GOTO(status, done, st_layout_make(into.volume, true, err));
    PF_GOTO(status, done, pf_output_open_sink(put, &into, &call.out, err));
    PF_GOTO(status, done, connection ? co_call_run(connection, &job, ret_hosted, err) : op_run(&call, err));
    status = pf_output_flush(call.out, err);
done:
    if (into.failure.code != SLUICE_OK) {
        *err = into.failure;
        status = err->code;
    }
    pf_output_discard(call.out);
    (void)pf_close(into.file, NULL);
    pf_volume_close(into.volume);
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
