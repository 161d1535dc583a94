/*
 * accept: the origin's side of a push (adapters/push/push.h). Its one input has the frames of st_send_push.
 *
 * It has no field that settles conflicts for entire rows, since nothing is forced: the clone pulls, and settles them there.
 */
#include "adapters/push/push.h"
#include "ops/hosting.h"
#include "ops/indexes.h"
#include "ops/pool.h"
#include "ops/remote/origin.h"
#include "ops/warning.h"
#include "ops/write/merge_run.h"
#include "platform/files/spill_buffer.h"
#include "platform/process/memory.h"
#include <stdlib.h>
#include <string.h>

#define PIECE_BYTES  ((size_t)1 << 20)
#define MEMORY_PART  8u /* of the process's memory, beyond which the frames spill */
#define MEMORY_BYTES (UINT64_C(32) << 20)

static const op_field fields[] = {
    {"inputs", 0, OP_LIST, "NAME=FILE", "the rows, as the command `push` encodes them", OP_INPUT},
    OP_WRITE_BRANCH_FIELD,
    OP_MERGE_RULE_FIELDS,
    OP_STRICT_FIELDS,
    OP_POOL_WORKERS_FIELD,
    OP_MEMORY_FIELD,
    OP_NO_INDEX_FIELD,
    OP_ID_FIELD,
    {"message", 'm', OP_TEXT, "TEXT", "the commit message", 0},
    {0},
};

static sluice_status open_input(const op_call *call, pf_input **ret_input, sluice_error *err)
{
    const op_value *words = op_arg(call, "inputs");
    const char *equals = words->number == 1 ? strchr(words->items[0], '=') : NULL;
    if (call->input_count == 1 && call->inputs[0].arrow)
        return pf_scratch_input(call->inputs[0].arrow, call->inputs[0].path, ret_input, err);
    if (!equals || !equals[1])
        return pf_fail(err, SLUICE_USAGE, "a push has exactly one input");
    return pf_input_open(equals + 1, ret_input, err);
}

/* The copy is private, so the sender cannot change it after it is checked. */
static sluice_status copy_input(op_call *call, pf_spill_buffer *frames, sluice_error *err)
{
    pf_input *input = NULL;
    PF_TRY(open_input(call, &input, err));
    void *piece = malloc(PIECE_BYTES);
    sluice_status status = piece ? SLUICE_OK : pf_fail_memory(err);
    for (size_t got = 1; status == SLUICE_OK && got > 0;) {
        PF_GOTO(status, done, pf_input_read(input, piece, PIECE_BYTES, &got, err));
        PF_GOTO(status, done, pf_spill_buffer_append(frames, piece, got, err));
        status = op_check_cancelled(call, err);
    }
done:
    free(piece);
    pf_input_close(input);
    return status;
}

static sluice_status accept_rows(op_call *call, const co_merge_options *shared, wk_executor *executor,
                                 co_merge_result *ret_result, void *context, sluice_error *err)
{
    pf_spill_buffer frames = {.limit = (size_t)pf_memory_part(MEMORY_PART, PIECE_BYTES, MEMORY_BYTES)};
    co_push push = {.keeps_schema = call->hosting && !call->hosting->admin};
    co_merge_options options = *shared;
    sluice_status status;
    (void)context;
    options.into = op_branch(call);
    options.operation = op_operation_id(call);
    PF_GOTO(status, done, copy_input(call, &frames, err));
    PF_GOTO(status, done, pf_spill_buffer_read(&frames, &push.frames.bytes, err));
    push.frames.length = (size_t)pf_spill_buffer_length(&frames);
    status = co_accept_push(call->graph, &push, &options, executor, ret_result, err);
done:
    pf_spill_buffer_free(&frames);
    return status;
}

static sluice_status run_accept(op_call *call, sluice_error *err)
{
    co_merge_result result = {0};
    sluice_status status = op_run_merge(call, accept_rows, NULL, &result, err);
    if (status == SLUICE_OK) {
        (void)op_begin(call);
        op_put_merge(call, &result);
        status = op_end(call, err);
    }
    co_merge_result_free(&result);
    return status;
}

const op_def op_accept_push_def = {
    .name = "accept", .traits = OP_WRITES | OP_COMMITS, .fields = fields, .run = run_accept};
