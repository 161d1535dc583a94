#include "ops/write/parts.h"
#include "adapters/cluster_worker.h"
#include "ops/write/part_inputs.h"
#include "ops/write/part_steps.h"
#include "ops/write/review.h"

static const op_field begin_fields[] = {
    OP_WRITE_BRANCH_FIELD,
    {"op-id", 0, OP_ID, "UUID", "the operation id of the commit", 0},
    {"parts", 0, OP_NUMBER, "N", "the number of parts", 0},
    {0},
};

static sluice_status run_begin(op_call *call, sluice_error *err)
{
    op_parts_begun *begun = call->context;
    return co_parts_begin(call->graph, op_text(call, "branch"), &op_arg(call, "op-id")->id, op_number(call, "parts"),
                          &begun->attempt, &begun->ticket, err);
}

const op_def op_load_begin_def = {
    .name = "load", .verb = "begin", .traits = OP_WRITES | OP_LOCAL, .fields = begin_fields, .run = run_begin};

void op_parts_end(st_graph *graph, co_attempt *attempt, bool maybe_committed)
{
    co_parts_end(graph, attempt, maybe_committed);
}

static sluice_status read_mode(const op_call *call, co_load_options *options, sluice_error *err)
{
    options->mode = (co_load_mode)op_number(call, "mode");
    PF_TRY(op_read_compression(call, &options->compression, err));
    options->skip_bad_rows = op_number(call, "on-error") == 1;
    options->max_errors = op_given(call, "max-errors") ? op_number(call, "max-errors") : UINT64_MAX;
    if (op_given(call, "max-errors") && !options->skip_bad_rows)
        return pf_fail(err, SLUICE_USAGE, "--max-errors requires --on-error skip");
    if (options->detach && options->mode != CO_LOAD_DELETE && options->mode != CO_LOAD_SYNC)
        return pf_fail(err, SLUICE_USAGE, "--detach requires --mode delete or --mode sync");
    if (options->skip_bad_rows && options->mode == CO_LOAD_SYNC)
        return pf_fail(err, SLUICE_USAGE, "--mode sync takes no --on-error skip: it would delete the skipped rows");
    if (options->mode == CO_LOAD_DELETE && (options->index || options->compression == ST_COMPRESSION_ON))
        return pf_fail(err, SLUICE_USAGE, "--mode delete stores no rows, so it takes no --index or --compress");
    return SLUICE_OK;
}

static const op_field stage_fields[] = {
    {"ticket", 0, OP_TEXT, "TICKET", "the ticket of the load", OP_REQUIRED},
    OP_PARTS_STAGE_FIELDS,
    {0},
};

sluice_status op_parts_stage(op_call *call, const char *ticket, bool is_repeated, pf_buffer *result, sluice_error *err)
{
    imp_job job = {.call = call, .options = {.graph_path = call->path, .points = op_given(call, "points")}};
    op_part part = {0};
    sluice_status status;
    PF_TRY(read_mode(call, &job.options, err));
    if (job.options.mode == CO_LOAD_OVERWRITE)
        job.options.mode = CO_LOAD_INSERT;
    status = op_part_open(&job, ticket, &part, err);
    if (status == SLUICE_OK && !is_repeated)
        status = op_warnings_check(call, err);
    if (is_repeated && !job.options.skip_bad_rows) /* only stored rows can be reported as skipped again */
        part.kind = CO_PART_REPEATED;
    if (status == SLUICE_OK)
        status = co_parts_stage(call->graph, ticket, op_number(call, "part"), part.kind, &job.options, result, err);
    else
        co_parts_not_staged(call->graph, ticket, status, err);
    imp_close(&job);
    op_part_close(&part);
    return status;
}

static sluice_status run_stage(op_call *call, sluice_error *err)
{
    PF_TRY(op_parts_stage(call, op_text(call, "ticket"), false, &call->document, err));
    return pf_output_write(call->out, call->document.data, call->document.length, err);
}

const op_def op_load_stage_def = {
    .name = "load", .verb = "stage", .traits = OP_WRITES | OP_LOCAL, .fields = stage_fields, .run = run_stage};

static const op_field commit_fields[] = {
    {"ticket", 0, OP_TEXT, "TICKET", "the ticket of the load", OP_REQUIRED},
    OP_PARTS_COMMIT_FIELDS,
    {0},
};

/* A co_parts_loader, whose context is an imp_job. */
static sluice_status load_by_name(void *context, const co_load_options *options, co_load_result *ret_result,
                                  sluice_error *err)
{
    imp_job *job = context;

    PF_TRY(pf_buffer_append(&job->inputs, options->inputs, options->input_count * sizeof *options->inputs, err));
    job->options = *options;
    job->options.inputs = (const void *)job->inputs.data;
    job->options.progress = op_on_progress;
    return op_load_listed(job, ret_result, err);
}

sluice_status op_parts_commit(op_call *call, const op_staged_parts *parts, bool *ret_is_unbound, sluice_error *err)
{
    co_load_options options = {.graph_path = call->path,
                               .branch = op_branch(call),
                               .actor = call->actor,
                               .stopped_seconds = call->stopped_seconds,
                               .detach = op_given(call, "detach"),
                               .workers = (unsigned)op_number(call, "workers"),
                               .memory = op_number(call, "memory"),
                               .reject_context = call,
                               .reject = op_on_reject,
                               .index = op_given(call, "index"),
                               .if_head = op_arg(call, "if-head")->id,
                               .message = op_text(call, "message"),
                               .review = op_load_review(call),
                               .progress_context = call,
                               .cancelled = call->cancelled ? op_on_cancelled : NULL};
    imp_job job = {.call = call};
    co_load_result result = {0};
    pf_buffer names = {0};
    PF_TRY(read_mode(call, &options, err));
    PF_TRY(op_load_sync_options(call, &options, err));
    PF_TRY(op_open(call, PF_WRITE, err));
    const uint64_t count = op_given(call, "parts") ? op_number(call, "parts") : CO_PARTS_UNKNOWN;
    sluice_status status =
        co_parts_commit(call->graph, parts->ticket, count, parts->results, parts->count, &options, call->scheduler,
                        &(co_parts_loader){load_by_name, &job}, &names, &result, err);
    *ret_is_unbound = job.options.inputs_are_parts;
    if (status == SLUICE_OK) {
        call->receipt = result.receipt;
        status = op_load_report(call, &result, err);
    }
    co_load_result_free(&result);
    imp_close(&job);
    pf_buffer_free(&names);
    return status;
}

static sluice_status run_commit(op_call *call, sluice_error *err)
{
    op_parts_call *own = (op_parts_call *)call;
    const op_value *results = op_arg(call, "results");
    const op_staged_parts parts = {op_text(call, "ticket"), results->items, results->number};

    const sluice_status status = op_parts_commit(call, &parts, &own->is_unbound, err);
    call->scheduler = NULL; /* the driver builds a load's index files, so they do not depend on its workers */
    return status;
}

const op_def op_load_commit_def = {.name = "load",
                                   .verb = "commit",
                                   .traits = OP_WRITES | OP_COMMITS | OP_LOCAL,
                                   .fields = commit_fields,
                                   .run = run_commit};

static const op_field task_fields[] = {
    {"task", 0, OP_TEXT, "TASK", "a task of the commit", OP_REQUIRED},
    {0},
};

static sluice_status run_task(op_call *call, sluice_error *err)
{
    const co_cluster_worker worker = {call->graph, call->scheduler->release, op_on_cancelled, call};

    PF_TRY(ad_cluster_serve(&worker, op_text(call, "task"), &call->document, err));
    return pf_output_write(call->out, call->document.data, call->document.length, err);
}

const op_def op_load_task_def = {
    .name = "load", .verb = "task", .traits = OP_WRITES | OP_LOCAL, .fields = task_fields, .run = run_task};
