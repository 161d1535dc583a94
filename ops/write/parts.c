#include "ops/write/parts.h"
#include "adapters/load/load_parts.h"
#include "ops/import/import.h"
#include "ops/write/inputs.h"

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

static const op_field stage_fields[] = {
    {"ticket", 0, OP_TEXT, "TICKET", "of the load", OP_REQUIRED},
    {"part", 0, OP_NUMBER, "N", "the number of this part, from 0", 0},
    {"compress", 0, OP_FLAG, NULL, "compress the stored data (zstd)", 0},
    OP_INPUT_FIELDS,
    {0},
};

static sluice_status run_stage(op_call *call, sluice_error *err)
{
    imp_job job = {.call = call, .options = {.graph_path = call->path, .compress = op_given(call, "compress")}};
    sluice_status status;
    PF_GOTO(status, done, imp_list_inputs(&job, true, false, err));
    PF_GOTO(status, done,
            co_parts_stage(call->graph, op_text(call, "ticket"), op_number(call, "part"), &job.options, &call->document,
                           err));
    status = pf_output_write(call->out, call->document.data, call->document.length, err);
done:
    imp_close(&job);
    return status;
}

const op_def op_load_stage_def = {
    .name = "load", .verb = "stage", .traits = OP_WRITES | OP_LOCAL, .fields = stage_fields, .run = run_stage};

static const op_field commit_fields[] = {
    {"ticket", 0, OP_TEXT, "TICKET", "of the load", OP_REQUIRED},
    OP_WRITE_BRANCH_FIELD,
    {"results", 0, OP_LIST, "RESULT", "one for each part", 0},
    {"mode", 0, OP_CHOICE, "insert|overwrite", "fail on existing keys (default), or replace all rows of the types", 0},
    {"index", 0, OP_FLAG, NULL, "build the adjacency of the edges in the same commit", 0},
    OP_NO_INDEX_FIELD,
    {"if-head", 0, OP_ID, "COMMIT", "only if this is the head of the branch", 0},
    {"message", 0, OP_TEXT, "TEXT", "the commit message", 0},
    {0},
};

static sluice_status run_commit(op_call *call, sluice_error *err)
{
    const op_value *results = op_arg(call, "results");
    const co_load_options options = {.graph_path = call->path,
                                     .branch = op_branch(call),
                                     .actor = call->actor,
                                     .mode = op_number(call, "mode") ? CO_LOAD_OVERWRITE : CO_LOAD_INSERT,
                                     .index = op_given(call, "index"),
                                     .if_head = op_arg(call, "if-head")->id,
                                     .message = op_text(call, "message"),
                                     .progress_context = call,
                                     .cancelled = call->cancelled ? op_on_cancelled : NULL};
    co_load_result result = {0};
    pf_buffer names = {0};
    sluice_status status = co_parts_commit(call->graph, op_text(call, "ticket"), results->items, results->number,
                                           &options, &names, &result, err);
    if (status == SLUICE_OK)
        status = op_load_report(call, &result, err);
    co_load_result_free(&result);
    pf_buffer_free(&names);
    return status;
}

const op_def op_load_commit_def = {.name = "load",
                                   .verb = "commit",
                                   .traits = OP_WRITES | OP_COMMITS | OP_LOCAL,
                                   .fields = commit_fields,
                                   .run = run_commit};
