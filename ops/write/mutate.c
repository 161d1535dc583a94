/*
 * mutate: inserts, updates, deletes and assertions, given as JSON Lines, as one commit.
 */
#include "adapters/mutate/mutate_input.h"
#include "ops/hosting.h"
#include "ops/pool.h"
#include "platform/files/spill.h"
#include "platform/process/watch.h"

#define HEAP_BLOCK_PART 16u

static const op_field fields[] = {
    {"file", 0, OP_TEXT, "FILE", "the records, as JSON Lines", OP_OPERAND | OP_INPUT},
    {"text", 0, OP_CONTENT, "TEXT", "the records themselves, instead of a file", 0},
    OP_WRITE_BRANCH_FIELD,
    OP_DRY_RUN_FIELD,
    OP_POOL_WORKERS_FIELD,
    OP_OPTIONAL_MEMORY_FIELD,
    OP_COMMIT_FIELDS,
    {0},
};

static sluice_status report(op_call *call, sluice_error *err)
{
    st_json *json = op_begin(call);
    op_put_commit(call);
    op_put_changes(call);
    op_put_number(json, "skipped", call->skipped);
    op_put_bool(json, "dry_run", op_given(call, "dry-run"));
    op_put_operation(call);
    return op_end(call, err);
}

static sluice_status commit_as_companion(op_call *call, co_carrier *carrier, sluice_error *err)
{
    const op_value *text = op_arg(call, "text");
    co_request request = {.branch = op_text(call, "branch"),
                          .operation = op_arg(call, "op-id")->id,
                          .operation_given = true,
                          .if_head = op_arg(call, "if-head")->id,
                          .dry_run = op_given(call, "dry-run"),
                          .actor = call->actor,
                          .message = op_text(call, "message"),
                          .text = text->text,
                          .text_length = text->number};
    PF_TRY(mut_request_digest(&(co_mutate_options){0}, text->text, text->number, &request.request, err));
    PF_TRY(carrier->carry(carrier, &request, &call->receipt, err));
    return report(call, err);
}

static uint64_t count_lines(const char *text, size_t length)
{
    uint64_t lines = 0;
    for (const char *at = text; (at = memchr(at, '\n', length - (size_t)(at - text))) != NULL; at++)
        lines++;
    return lines;
}

static sluice_status commit_text(op_call *call, co_mutate_result *ret_result, sluice_error *err)
{
    const op_value *text = op_arg(call, "text");
    if (call->owns_process && !call->hosted) /* only now: reading a terminal or a pipe must stay interruptible */
        pf_hold_interrupts();
    wk_executor executor = op_executor(call);
    executor.own_epoch &= !call->owns_process; /* a command reads the control state, and so refuses a tampered one */
    call->rows_expected = call->progress ? count_lines(text->text, text->number) : 0;
    PF_TRY(op_open(call, PF_WRITE, err));
    const co_mutate_options options = {.watch = op_watch_rows(call),
                                       .pool = op_caller(call),
                                       .actor = call->actor,
                                       .path = op_given(call, "file") ? op_text(call, "file") : "batch",
                                       .branch = op_text(call, "branch"),
                                       .dry_run = op_given(call, "dry-run"),
                                       .operation = op_arg(call, "op-id")->id,
                                       .if_head = op_arg(call, "if-head")->id,
                                       .message = op_text(call, "message")};
    return co_mutate_text(call->graph, &options, &executor, text->text, text->number, ret_result, err);
}

static sluice_status run_mutate(op_call *call, sluice_error *err)
{
    const op_value *text = op_arg(call, "text");
    co_mutate_result result = {0};
    pf_buffer read = {0};
    if (call->hosting && call->hosting->carrier)
        return commit_as_companion(call, call->hosting->carrier, err);
    /* A host gives every job a limit, which a small mutation need not attend to. */
    bool spills = call->owns_process && (!call->hosted || !text->given || text->number >= PF_SPILL_LEAST);
    if (spills) {
        PF_TRY(op_limit_memory_if_given(call, err));
        pf_spill_allow(true);
    }
    if (spills && !call->hosted && op_given(call, "memory")) /* the text and its index, so that workers fit too */
        pf_spill_above(op_number(call, "memory") / HEAP_BLOCK_PART);
    sluice_status status = op_read_content(call, op_text(call, "file"), CO_MUTATE_BYTES_MAX, &read, err);
    if (status == SLUICE_OK)
        status = commit_text(call, &result, err);
    pf_buffer_free(&read);
    if (spills) /* a host's runner outlives the call */
        pf_spill_allow(false);
    PF_TRY(op_hint_at_memory(status, PF_SPILL_HINT, err));
    call->receipt = result.receipt;
    call->receipt.inserted = result.inserted;
    call->receipt.updated = result.updated;
    call->receipt.deleted = result.deleted;
    call->skipped = result.skipped;
    if (!call->out && !call->each) /* sluice_commit reads only the receipt, and is a hot path */
        return SLUICE_OK;
    return report(call, err);
}

const op_def op_mutate_def = {
    .name = "mutate", .traits = OP_WRITES | OP_COMMITS | OP_SHORT, .fields = fields, .run = run_mutate};
