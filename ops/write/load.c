/*
 * load: files or Arrow streams as one commit, by a pool of workers if the call owns its process.
 */
#include "ops/write/inputs.h"
#include "platform/watch.h"

static const op_field fields[] = {
    {"mode", 0, OP_CHOICE, "insert|upsert|overwrite",
     "fail on existing keys (default), update them, or replace all rows of the types", 0},
    OP_WRITE_BRANCH_FIELD,
    OP_WORKERS_FIELD,
    OP_MEMORY_FIELD,
    {"on-error", 0, OP_CHOICE, "fail|skip", "a bad row fails the load (default), or is skipped and reported", 0},
    {"max-errors", 0, OP_NUMBER, "N", "fail the load if more than N rows are skipped", 0},
    {"rejects", 0, OP_TEXT, "FILE", "write skipped rows as JSON Lines (default: report each on standard error)",
     OP_OUTPUT},
    OP_DRY_RUN_FIELD,
    {"compress", 0, OP_FLAG, NULL, "compress the stored data (zstd)", 0},
    {"index", 0, OP_FLAG, NULL, "build the adjacency of the edges in the same commit, for fast traversals", 0},
    OP_INPUT_FIELDS,
    OP_COMMIT_FIELDS,
    {"create-branch", 0, OP_FLAG, NULL, "create the branch of --branch, with this load in it", 0},
    {"from", 0, OP_TEXT, "B",
     "with --create-branch: the branch, or the commit of any branch, to start at (default: main)", OP_BRANCH},
    {0},
};

static sluice_status check_request(const op_call *call, sluice_error *err)
{
    if (!op_given(call, "inputs") && call->input_count == 0)
        return pf_fail(err, SLUICE_USAGE, "there is no input to load");
    if (op_given(call, "create-branch") && !op_given(call, "branch"))
        return pf_fail(err, SLUICE_USAGE, "--create-branch requires --branch");
    if (op_given(call, "from") && !op_given(call, "create-branch"))
        return pf_fail(err, SLUICE_USAGE, "--from requires --create-branch");
    if (op_number(call, "on-error") == 1 || (!op_given(call, "max-errors") && !op_given(call, "rejects")))
        return SLUICE_OK;
    pf_fail(err, SLUICE_USAGE, "%s requires --on-error skip", op_given(call, "rejects") ? "--rejects" : "--max-errors");
    pf_hint(err, "add: --on-error skip");
    return SLUICE_USAGE;
}

/* A load that leaves out all rows of a file is seldom what was meant. */
static void warn(op_call *call, const co_load_result *result)
{
    for (uint32_t i = 0; i < result->bare_count; i++) {
        const struct co_load_bare *bare = &result->bare[i];
        op_note(call, "warning: no row of %s was loaded: all %llu are bad; the first is %s:%llu: %s", bare->path,
                (unsigned long long)bare->rejected, bare->path, (unsigned long long)bare->line, bare->text);
    }
    if (result->unlisted && result->rejected > 0)
        op_note(call, "this load was already committed, with %llu rows skipped; they are not listed again",
                (unsigned long long)result->rejected);
}

static sluice_status report_load(op_call *call, const co_load_result *result, sluice_error *err)
{
    st_json *json = op_begin(call);
    call->receipt = result->receipt;
    call->skipped = result->rejected;
    op_put_commit(call);
    op_put_object(json, "rows");
    for (uint32_t i = 0; i < result->type_count; i++)
        op_put_number(json, result->types[i].name, result->types[i].rows);
    st_json_object_end(json);
    op_put_changes(call);
    op_put_number(json, "rejected", result->rejected);
    op_put_operation(call);
    op_put_double(json, "seconds", result->seconds);
    op_put_number(json, "memory_peak", result->memory_peak);
    /* The receipt of a dry run counts the checked rows as inserted; the document has them in "rows". */
    for (uint32_t i = 0; !result->receipt.committed && i < result->type_count; i++)
        call->receipt.inserted += result->types[i].rows;
    return op_end(call, err);
}

static sluice_status run_load(op_call *call, sluice_error *err)
{
    co_load_options options = {.graph_path = call->path,
                               .actor = call->actor,
                               .stopped_seconds = call->stopped_seconds,
                               .branch = op_text(call, "branch"),
                               .create_branch = op_given(call, "create-branch"),
                               .from = op_text(call, "from"),
                               .mode = (co_load_mode)op_number(call, "mode"),
                               .workers = (unsigned)op_number(call, "workers"),
                               .memory = op_number(call, "memory"),
                               .compress = op_given(call, "compress"),
                               .index = op_given(call, "index"),
                               .dry_run = op_given(call, "dry-run"),
                               .skip_bad_rows = op_number(call, "on-error") == 1,
                               .max_errors = op_given(call, "max-errors") ? op_number(call, "max-errors") : UINT64_MAX,
                               .rejects_path = op_text(call, "rejects"),
                               .operation = op_arg(call, "op-id")->id,
                               .if_head = op_arg(call, "if-head")->id,
                               .message = op_text(call, "message")};
    co_load_result result = {0};
    pf_buffer storage = {0};
    sluice_status status;
    PF_TRY(check_request(call, err));
    PF_GOTO(status, done, op_read_inputs(call, &options, &storage, err));
    if (call->owns_process) {
        pf_hold_interrupts();
        status = co_load(&options, &result, err);
    } else {
        PF_GOTO(status, done, op_open(call, PF_WRITE, err));
        status = co_load_inline(call->graph, &options, &result, err);
    }
    warn(call, &result);
    if (status == SLUICE_OK)
        status = report_load(call, &result, err);
done:
    co_load_result_free(&result);
    pf_buffer_free(&storage);
    return status;
}

const op_def op_load_def = {.name = "load", .traits = OP_WRITES | OP_COMMITS, .fields = fields, .run = run_load};
