/*
 * Inputs are opened here, with the user's rights, and passed as descriptors, so a host reads nothing that its client
 * could not. Those beyond the number that one message carries are copied into a bundle. The records of a small mutation travel in the request: one message each way.
 */
#include "cli/hosted.h"
#include "cli/output.h"
#include "host/request/copy.h"
#include "host/request/files.h"
#include "ops/preview.h"
#include "ops/remote/remote.h"
#include "ops/remote/upload.h"
#include "ops/table.h"
#include "platform/files/decode.h"
#include "platform/files/path.h"
#include "platform/files/spill.h"
#include "platform/files/user_tree.h"
#include "platform/net/local_socket.h"
#include "platform/s3/s3.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define HINT_MAX    4096u
#define PATIENCE_MS 2000 /* of a read, which needs no host */
#define SEPARATE_MAX                                                                                                   \
    (PF_SOCKET_DESCRIPTORS_MAX - 4) /* inputs, besides the bundle, the output and "confirm", and one to spare */

typedef struct cli_handover { /* what goes over, and what has to be closed afterwards */
    co_call_job job;
    op_upload upload;
    pf_input *files[SEPARATE_MAX]; /* opened besides the upload's */
    const char *names[PF_SOCKET_DESCRIPTORS_MAX];
    int descriptors[PF_SOCKET_DESCRIPTORS_MAX];
    pf_scratch *scratch; /* a large mutation, or the bundle */
    pf_scratch *output;  /* HOST_OUTPUT */
} cli_handover;

char *cli_read_hint(const char *graph)
{
    pf_buffer path = {0}, hint = {0};
    char *socket = NULL;
    if (graph && pf_buffer_append_format(&path, NULL, "%s/cache/host%c", graph, '\0') == SLUICE_OK &&
        pf_input_read_all((const char *)path.data, HINT_MAX, &hint, NULL) == SLUICE_OK && hint.length > 0 &&
        !memchr(hint.data, '\0', hint.length))
        socket = strndup((const char *)hint.data, hint.length);
    pf_buffer_free(&path);
    pf_buffer_free(&hint);
    return socket;
}

char *cli_find_socket(const char *graph, bool *ret_hinted)
{
    const char *named = getenv("SLUICE_SOCKET");
    *ret_hinted = !(named && *named);
    return *ret_hinted ? cli_read_hint(graph) : strdup(named);
}

sluice_status cli_connect(const cli_run *run, const char *given, const char *graph, co_call **ret_call,
                          sluice_error *err)
{
    bool hinted = false;
    char *socket = given ? strdup(given) : cli_find_socket(graph, &hinted);
    if (!socket) {
        (void)pf_fail(err, SLUICE_USAGE, "%s: no supervisor was specified", run->command->name);
        pf_hint(err, "pass --socket PATH, or set SLUICE_SOCKET");
        return SLUICE_USAGE;
    }
    sluice_status status = co_call_open(socket, hinted, ret_call, err);
    free(socket);
    if (status == SLUICE_NOT_FOUND && !hinted)
        pf_details(err, "{\"connected\":false}");
    return status;
}

static void add_descriptor(cli_handover *handover, const char *name, int descriptor)
{
    handover->names[handover->job.input_count] = name;
    handover->descriptors[handover->job.input_count++] = descriptor;
}

static void add_open_input(cli_handover *handover, const char *path, const pf_input *input)
{
    handover->job.once |= !pf_input_is_regular(input);
    add_descriptor(handover, path, pf_input_descriptor(input));
}

static sluice_status add_input(void *context, const char *path, sluice_error *err)
{
    cli_handover *handover = context;
    pf_input **input = &handover->files[handover->job.input_count];
    PF_TRY(pf_input_open(path, input, err));
    add_open_input(handover, path, *input);
    return SLUICE_OK;
}

static sluice_status add_bundle(cli_handover *handover, uint32_t first, sluice_error *err)
{
    op_upload *upload = &handover->upload;
    pf_input_part *parts;
    IMP_NEW(&upload->job, parts, upload->count - first);
    PF_TRY(pf_scratch_open(&handover->scratch, err));
    for (uint32_t i = first; i < upload->count; i++) {
        uint64_t offset = pf_scratch_bytes(handover->scratch);
        PF_TRY(op_upload_copy(upload->files[i].input, handover->scratch, err));
        parts[i - first] = (pf_input_part){upload->files[i].path, offset, pf_scratch_bytes(handover->scratch) - offset};
    }
    handover->job.parts = parts;
    handover->job.part_count = upload->count - first;
    add_descriptor(handover, HOST_BUNDLE, pf_scratch_descriptor(handover->scratch));
    return SLUICE_OK;
}

/* Sets `inputs` to the words for the listed files. */
static sluice_status add_upload(cli_handover *handover, op_value *inputs, sluice_error *err)
{
    op_upload *upload = &handover->upload;
    uint32_t i = 0;
    *inputs = (op_value){.given = true, .number = upload->count};
    IMP_NEW(&upload->job, inputs->items, upload->count);
    for (uint32_t k = 0; k < upload->count; k++) {
        op_upload_file *file = &upload->files[k];
        if (!file->type[0] && !op_is_untyped(file->path))
            file->path = imp_format(&upload->job, "./%s", file->path);
        inputs->items[k] = file->type[0] ? imp_format(&upload->job, "%s=%s", file->type, file->path) : file->path;
    }
    if (upload->job.arena.failed)
        return pf_fail_memory(err);
    if (upload->plan.input)
        add_open_input(handover, upload->plan.path, upload->plan.input);
    for (; i < upload->count && handover->job.input_count < SEPARATE_MAX; i++) {
        if (pf_input_descriptor(upload->files[i].input) < 0) /* parked */
            PF_TRY(add_input(handover, upload->files[i].path, err));
        else
            add_open_input(handover, upload->files[i].path, upload->files[i].input);
    }
    return i < upload->count ? add_bundle(handover, i, err) : SLUICE_OK;
}

static void close_handover(cli_handover *handover)
{
    for (uint32_t i = 0; i < SEPARATE_MAX; i++)
        pf_input_close(handover->files[i]);
    op_upload_close(&handover->upload);
    pf_scratch_close(handover->scratch);
    pf_scratch_close(handover->output);
}

#define HELD_MUTATION  (2u << 20) /* bytes of one that is kept in memory: more than a request holds */
#define SMALL_MUTATION 65536u     /* bytes of one that is answered in a single message, without progress */

static sluice_status add_mutation(cli_run *run, cli_handover *handover, sluice_error *err)
{
    const char *path = op_text(&run->call, "file");
    pf_spill_allow(true); /* a client only passes the text on, so it need not be in memory */
    pf_spill_above(HELD_MUTATION);
    sluice_status status = pf_input_read_text(path, OP_CONTENT_MAX, &run->text, err);
    pf_spill_allow(false);
    PF_TRY(status);
    op_set_content(&run->call, (const char *)run->text.data, run->text.length);
    handover->job.streams = run->text.length > SMALL_MUTATION;
    if (run->text.length <= HELD_MUTATION && co_call_fits(&handover->job))
        return SLUICE_OK;
    *op_set(&run->call, "text") = (op_value){0};
    PF_TRY(pf_scratch_open(&handover->scratch, err));
    PF_TRY(pf_scratch_append(handover->scratch, run->text.data, run->text.length, err));
    add_descriptor(handover, path, pf_scratch_descriptor(handover->scratch));
    return SLUICE_OK;
}

/* Of an operation that can run on a copy of a hosted graph; else NULL. */
static const char *destination_of(const op_call *call)
{
    return call->op == &op_export_def   ? op_text(call, "directory")
           : call->op == &op_backup_def ? op_text(call, "destination")
                                        : NULL;
}

/* Takes `output` over. */
static sluice_status save_output(pf_scratch *written, pf_output *output, sluice_error *err)
{
    char piece[32768];
    size_t got = 1;
    bool unwritten = false;
    sluice_status status = SLUICE_OK;
    for (uint64_t at = 0; got > 0; at += got) {
        PF_GOTO(status, discard, host_output_read(written, at, piece, sizeof piece, &got, &unwritten, err));
        if (unwritten)
            goto discard;
        PF_GOTO(status, discard, pf_output_write(output, piece, got, err));
    }
    return pf_output_close(output, true, err);
discard:
    pf_output_discard(output);
    return status;
}

/* The host writes to a temporary file, and we store that. It may lack our rights, it has another umask, and a path such as
 * /dev/stdout would mean something else there. */
static sluice_status add_output(cli_handover *handover, pf_output **ret_output, sluice_error *err)
{
    const char *path = op_output_path(handover->job.call);
    if (!path)
        return SLUICE_OK;
    if (handover->job.inode != 0 && strcmp(path, "-") != 0 && pf_path_is_inside(path, handover->job.call->path))
        return pf_fail_private(err, SLUICE_USAGE, "an output file is inside the graph",
                               "%s: this is inside the graph's directory", path);
    PF_TRY(host_output_open(&handover->output, err));
    add_descriptor(handover, HOST_OUTPUT, pf_scratch_descriptor(handover->output));
    sluice_error cause = {0};
    if (op_upload_open_output(&handover->upload, ret_output, &cause) == SLUICE_OK)
        return SLUICE_OK;
    /* As without a host: nothing was done yet, and another name helps. */
    const sluice_status code = cause.code == SLUICE_PERMISSION ? SLUICE_PERMISSION : SLUICE_USAGE;
    return pf_fail_private(err, code, "cannot create the output file", "%s",
                           cause.text[0] ? cause.text : cause.message);
}

typedef struct connected_job {
    co_call *connection;
    const co_call_job *job;
} connected_job;

static sluice_status send_job(void *context, sluice_error *err)
{
    const connected_job *own = context;
    return co_call_run(own->connection, own->job, &(bool){true}, err);
}

static sluice_status run_with_upload(cli_run *run, co_call *connection, cli_handover *handover, bool *ret_hosted,
                                     sluice_error *err)
{
    op_value *inputs = &run->call.values[op_field_index(run->call.op, "inputs")], given = *inputs;
    pf_output *output = NULL;
    sluice_status status = co_call_find_graph(connection, &handover->job, err); /* before a pipe is read */
    *ret_hosted = status != SLUICE_NOT_FOUND;
    PF_TRY(status);
    PF_TRY(op_upload_open(&run->call, &handover->upload, err));
    PF_GOTO(status, done, add_upload(handover, inputs, err));
    PF_GOTO(status, done, add_output(handover, &output, err));
    PF_GOTO(status, done, op_upload_send(&run->call, send_job, &(connected_job){connection, &handover->job}, err));
    run->served = true;
    if (output && (status = save_output(handover->output, output, err)) != SLUICE_OK)
        op_upload_explain(&run->call, err);
    output = NULL;
done:
    pf_output_discard(output);
    *inputs = given;
    return status;
}

static sluice_status hand_over(cli_run *run, co_call *connection, cli_handover *handover, bool *ret_hosted,
                               sluice_error *err)
{
    bool mutates = run->call.op == &op_mutate_def && !op_given(&run->call, "text");
    if (destination_of(&run->call))
        return host_run_on_copy(connection, &handover->job, destination_of(&run->call), ret_hosted, err);
    handover->job.streams = run->call.op != &op_mutate_def;
    if (op_field_index(run->call.op, "inputs") >= 0)
        return run_with_upload(run, connection, handover, ret_hosted, err);
    PF_TRY(mutates ? add_mutation(run, handover, err) : op_each_input(&run->call, add_input, handover, err));
    sluice_status status = co_call_run(connection, &handover->job, ret_hosted, err);
    run->served = status == SLUICE_OK;
    if (mutates) /* for a local run: standard input cannot be read again */
        op_set_content(&run->call, (const char *)run->text.data, run->text.length);
    return status;
}

/* A read of a graph whose files are accessible bypasses the host, so it waits for nobody. The preview of an import or of a
 * new schema only reads. */
static bool prefers_files(const op_call *call)
{
    if (call->op == &op_import_def || call->op == &op_schema_apply_def)
        return op_is_preview(call);
    return !(call->op->traits & OP_WRITES);
}

static bool has_file(const char *directory, const char *name)
{
    char path[HINT_MAX];
    return (size_t)snprintf(path, sizeof path, "%s/%s", directory, name) < sizeof path && pf_path_exists(path);
}

static sluice_status fail_ambiguous(const char *name, const char *socket, sluice_error *err)
{
    pf_fail_private(err, SLUICE_USAGE, "the name means both a hosted graph and a local one",
                    "\"%s\" means both the graph of that name on the host at %s and the local graph ./%s", name, socket,
                    name);
    pf_hint(err, "for the local graph, write ./%s; for the hosted one, rename that directory or run this in another",
            name);
    return SLUICE_USAGE;
}

static sluice_status fail_undecided(const char *name, const char *socket, sluice_error *err)
{
    pf_error_clear(err);
    pf_fail_private(err, SLUICE_NOT_FOUND, "no host answers, so the name may mean a hosted graph or a local one",
                    "no host answers at %s, so \"%s\" may mean a graph of that host or the local graph ./%s", socket,
                    name, name);
    pf_hint(err, "start the host; for the local graph, write ./%s or unset SLUICE_SOCKET", name);
    return SLUICE_NOT_FOUND;
}

sluice_status cli_check_name(const char *graph, bool writes, bool *ret_hidden, sluice_error *err)
{
    const char *socket = getenv("SLUICE_SOCKET");
    co_call_job by_name = {.call = &(op_call){.path = graph}}, by_directory = by_name;
    co_call *connection = NULL;
    sluice_error cause = {0};
    bool visible = false;
    *ret_hidden = false;
    if (!socket || !*socket || strchr(graph, '/') || strcmp(graph, ".") == 0 || strcmp(graph, "..") == 0 ||
        pf_folder_identity(graph, &by_directory.device, &by_directory.inode, &visible, NULL) != SLUICE_OK)
        return SLUICE_OK;
    const bool is_graph = !visible || has_file(graph, "FORMAT");
    sluice_status status = co_call_open(socket, false, &connection, &cause);
    if (status == SLUICE_NOT_FOUND && writes && visible && !has_file(graph, "cache/host"))
        return fail_undecided(graph, socket, err);
    if (status == SLUICE_OK && !writes)
        status = co_call_bound(connection, PATIENCE_MS, &cause);
    if (status == SLUICE_OK)
        status = co_call_find_graph(connection, &by_name, &cause);
    const bool has_two_meanings = status == SLUICE_OK && !co_call_names_directory(connection, &by_directory);
    co_call_close(connection);
    if (has_two_meanings && is_graph)
        return fail_ambiguous(graph, socket, err);
    *ret_hidden = has_two_meanings;
    if (!writes || status == SLUICE_OK || status == SLUICE_NOT_FOUND || status == SLUICE_PERMISSION)
        return SLUICE_OK;
    return fail_undecided(graph, socket, err);
}

/* An operation that no host runs. A tenant may have given it a hosted graph's name, as for other commands. */
static sluice_status run_local(op_call *call, sluice_error *err)
{
    const char *socket = getenv("SLUICE_SOCKET");
    sluice_status status = op_run(call, err);
    if (status == SLUICE_NOT_FOUND && socket && *socket && pf_folder_is_missing(call->path))
        pf_hint(err,
                "%s does not run through a host: it needs the path of the graph's directory and access to its files",
                call->op->name);
    return status;
}

/* The graph's directory is closed to this user, and with it the address of its host. */
static sluice_status run_without_access(op_call *call, sluice_error *err)
{
    sluice_status status = op_run(call, err);
    if (status == SLUICE_PERMISSION)
        pf_hint(
            err,
            "run it as the owner of the graph and the files; or, if a host serves the graph to you, set SLUICE_SOCKET");
    return status;
}

static sluice_status dispatch_once(cli_run *run, sluice_error *err)
{
    op_call *call = &run->call;
    cli_handover handover = {.job = {.call = call, .inputs = handover.names, .descriptors = handover.descriptors}};
    co_call *connection = NULL;
    bool hinted = false, visible = false, hidden = false;
    if (op_is_url(call->path) && destination_of(call))
        return host_run_on_copy(NULL, &handover.job, destination_of(call), &(bool){true}, err);
    if (op_is_url(call->path) || call->op->traits & OP_NO_GRAPH || pf_is_s3_url(call->path))
        return op_run(call, err);
    if (call->op != &op_init_def && call->op != &op_clone_def)
        PF_TRY(cli_check_name(call->path, call->op->traits & OP_WRITES && !op_is_preview(call), &hidden, err));
    if (call->op->traits & OP_LOCAL && !destination_of(call))
        return run_local(call, err);
    if (!hidden)
        (void)pf_folder_identity(call->path, &handover.job.device, &handover.job.inode, &visible, NULL);
    char *socket = visible && prefers_files(call) ? NULL : cli_find_socket(visible ? call->path : NULL, &hinted);
    if (!socket)
        return visible ? op_run(call, err) : run_without_access(call, err);
    sluice_status status = co_call_open(socket, hinted, &connection, err);
    bool hosted = status != SLUICE_NOT_FOUND && status != SLUICE_PERMISSION;
    if (status == SLUICE_OK)
        status = hand_over(run, connection, &handover, &hosted, err);
    free(socket);
    co_call_close(connection);
    bool creates = !hosted && !visible && call->op == &op_import_def;
    if (creates &&
        pf_path_name(call->path) == call->path) { /* a new directory would hide the hosted graph of that name */
        pf_hint(err, "check the name and the host at SLUICE_SOCKET; to create a local graph, write ./%s", call->path);
    } else if (creates || (!hosted && visible)) {
        pf_error_clear(err);
        status = op_run(call, err);
    }
    close_handover(&handover); /* not earlier: the writer of a named pipe would lose its reader */
    return status;
}

sluice_status cli_dispatch(cli_run *run, sluice_error *err)
{
    const sluice_status status = dispatch_once(run, err);
    if (op_retries_by_time(&run->call, status, err))
        return dispatch_once(run, err);
    return status;
}

sluice_status cli_print_nodes(cli_run *run, const st_node *list, const char *const *columns, uint32_t count,
                              uint32_t right, uint32_t right_end, sluice_error *err)
{
    op_table table = {0};
    sluice_status status;
    PF_GOTO(status, done, op_table_begin(run->out, count, &table, err));
    for (uint32_t i = right; i < right_end; i++)
        op_table_right(&table, i);
    for (uint32_t i = 0; i < count; i++)
        PF_GOTO(status, done, op_table_text(&table, columns[i], err));
    for (const st_node *object = list ? list->first : NULL; object; object = object->next) {
        for (uint32_t i = 0; i < count; i++)
            PF_GOTO(status, done, op_table_text(&table, cli_node_text(object, columns[i]), err));
    }
    status = op_table_end(&table, err);
done:
    op_table_free(&table);
    return status;
}
