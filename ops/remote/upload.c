/* See ops/remote/upload.h. */
#include "ops/remote/upload.h"
#include "ops/input/import/survey.h"
#include "ops/remote/protocol.h"
#include <errno.h>
#include <string.h>

/* The plan has been read already, perhaps from a pipe. */
static sluice_status open_plan(op_upload *upload, sluice_error *err)
{
    pf_scratch *copy = NULL;
    upload->plan = (op_upload_file){.type = OP_PART_PLAN, .path = op_text(upload->job.call, "plan")};
    PF_TRY(pf_scratch_open(&copy, err));
    sluice_status status = pf_scratch_append(copy, upload->job.plan.data, upload->job.plan.length, err);
    if (status == SLUICE_OK)
        status = pf_scratch_input(copy, upload->plan.path, &upload->plan.input, err);
    pf_scratch_close(copy);
    return status;
}

static sluice_status open_file(op_upload *upload, const co_load_input *given, sluice_error *err)
{
    op_upload_file *file = &upload->files[upload->count];
    *file = (op_upload_file){.type = given->type, .path = imp_marked_path(&upload->job, given)};
    if (!given->scratch)
        file->path = imp_mark_pipe(&upload->job, file->path);
    if (upload->job.arena.failed)
        return pf_fail_memory(err);
    PF_TRY(given->scratch
               ? pf_scratch_input(given->scratch, given->format ? "stream.arrows" : file->path, &file->input, err)
               : pf_input_open(file->path, &file->input, err));
    if (upload->count++ >= OP_UPLOAD_OPEN)
        pf_input_park(file->input);
    for (const op_upload_file *other = upload->files; !pf_input_is_regular(file->input) && other < file; other++)
        if (pf_input_is_same_stream(other->input, file->input))
            return pf_fail_private(err, SLUICE_USAGE, "a stream is given as two inputs",
                                   "%s: a stream can be one input only: it cannot be read twice",
                                   pf_input_name(file->input));
    return SLUICE_OK;
}

/* The host never learns how the files were found. Only it knows whether an earlier attempt has committed. */
static sluice_status check_warnings(const op_call *call, sluice_error *err)
{
    const sluice_status status = op_warnings_check(call, err);
    const bool has_id = op_field_index(call->op, "op-id") >= 0 && op_given(call, "op-id"); /* a part has none */

    if (status != SLUICE_OK && err && has_id && !call->has_generated_id) {
        pf_id_text(&op_arg(call, "op-id")->id, err->operation_id);
        err->committed = err->acknowledged = SLUICE_UNKNOWN;
    }
    return status;
}

sluice_status op_upload_open(op_call *call, op_upload *upload, sluice_error *err)
{
    imp_job *job = &upload->job;
    job->call = call;
    op_warnings_open(call, &upload->warnings);
    PF_TRY(imp_list_inputs(job, true, op_takes_untyped(call), err));
    if (imp_option(job, "plan")->given) {
        PF_TRY(imp_plan_inputs(job, err));
        PF_TRY(open_plan(upload, err));
    }
    PF_TRY(imp_add_mark_declarations(job, err));
    const co_load_input *inputs = (const void *)job->inputs.data;
    size_t count = job->inputs.length / sizeof *inputs;
    if (count == 0) {
        pf_fail(err, SLUICE_USAGE, "there is no input to load");
        pf_hint(err, "usage: name each input as TYPE=FILE, or give --plan");
        return SLUICE_USAGE;
    }
    if (count > OP_UPLOADS_MAX) {
        pf_fail(err, SLUICE_RESOURCE_LIMIT, "a request to a host has at most %u inputs", OP_UPLOADS_MAX);
        pf_hint(err, "combine the files, or load them in several commands");
        return SLUICE_RESOURCE_LIMIT;
    }
    PF_TRY(check_warnings(call, err));
    IMP_NEW(job, upload->files, count);
    for (size_t i = 0; i < count; i++)
        PF_TRY(open_file(upload, &inputs[i], err));
    return SLUICE_OK;
}

sluice_status op_upload_open_output(const op_upload *upload, pf_output **ret_output, sluice_error *err)
{
    const char *path = op_output_path(upload->job.call);
    *ret_output = NULL;
    if (!path)
        return SLUICE_OK;
    if (strcmp(path, "-") == 0 && imp_option(&upload->job, "rejects")->given)
        return pf_fail(err, SLUICE_USAGE,
                       "--rejects needs a file; without it, bad rows are reported on standard error");
    bool is_input = upload->plan.input && pf_path_is_input(path, upload->plan.path);
    for (uint32_t i = 0; i < upload->count; i++)
        is_input |= pf_input_is_file(upload->files[i].input, path);
    if (is_input)
        return pf_fail_private(err, SLUICE_USAGE, "an output file is also an input", "%s: this file is also an input",
                               path);
    return pf_output_open(path, PF_OUTPUT_SWAP, ret_output, err);
}

static int hold_result(void *held, const void *bytes, size_t length)
{
    return pf_buffer_append(held, bytes, length, NULL) == SLUICE_OK ? 0 : ENOMEM;
}

/* Our warnings precede the host's. A result without a list of warnings passes unchanged. */
static sluice_status write_result(const op_call *call, const pf_buffer *result, sluice_error *err)
{
    static const char list[] = "\"" OP_WARNINGS_MEMBER "\":[";
    const uint8_t *found = memmem(result->data, result->length, list, strlen(list));
    const size_t head = found ? (size_t)(found - result->data) + strlen(list) : result->length;
    pf_buffer items = {0};
    st_json json;
    sluice_status status;

    PF_TRY(pf_output_write(call->out, result->data, head, err));
    if (head == result->length)
        return SLUICE_OK;
    st_json_begin(&json, &items);
    op_put_warning_items(call, &json);
    PF_GOTO(status, done, st_json_end(&json, false, err));
    if (result->data[head] != ']')
        PF_GOTO(status, done, pf_buffer_append_text(&items, ",", err));
    PF_GOTO(status, done, pf_output_write(call->out, items.data, items.length, err));
    status = pf_output_write(call->out, result->data + head, result->length - head, err);
done:
    pf_buffer_free(&items);
    return status;
}

sluice_status op_upload_send(op_call *call, op_upload_send_fn *transmit, void *context, sluice_error *err)
{
    pf_output *out = call->out, *holder = NULL;
    pf_buffer result = {0};

    if (op_warnings_mark(call) == 0 || call->each || !out)
        return transmit(context, err);
    PF_TRY(pf_output_open_sink(hold_result, &result, &holder, err));
    call->out = holder;
    sluice_status status = transmit(context, err);
    call->out = out;
    if (status == SLUICE_OK)
        status = pf_output_close(holder, false, err);
    else
        pf_output_discard(holder);
    if (status == SLUICE_OK && result.length > 0)
        status = write_result(call, &result, err);
    pf_buffer_free(&result);
    return status;
}

void op_upload_explain(const op_call *call, sluice_error *err)
{
    op_mark_committed(call, err);
    if (call->receipt.committed && err && op_given(call, "rejects"))
        pf_hint(err, "the load is committed; the same command with --op-id %s reports the skipped rows again",
                err->operation_id);
}

void op_upload_close(op_upload *upload)
{
    for (uint32_t i = 0; i < upload->count; i++)
        pf_input_close(upload->files[i].input);
    pf_input_close(upload->plan.input);
    if (upload->job.call)
        op_warnings_close(upload->job.call);
    imp_close(&upload->job);
}

sluice_status op_upload_copy(pf_input *input, pf_scratch *scratch, sluice_error *err)
{
    char block[65536];
    pf_input_identity identity;
    PF_TRY(pf_input_identify(input, &identity, err));
    for (size_t got = 1; got > 0;) {
        PF_TRY(pf_input_read(input, block, sizeof block, &got, err));
        PF_TRY(pf_scratch_append(scratch, block, got, err));
    }
    return pf_input_check(input, &identity, err);
}
