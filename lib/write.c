/*
 * The typed functions that commit: batches, loads, merges, schema changes and reverts.
 */
#include "adapters/load/load.h"
#include "lib/batch.h"
#include "lib/call.h"
#include "ops/write/merge.h"

sluice_status lib_begin_write(sluice_graph *graph, const sluice_write_options *options, op_call *call,
                              sluice_receipt *ret_receipt, sluice_error *err)
{
    if (ret_receipt)
        *ret_receipt = (sluice_receipt){0};
    PF_TRY(lib_check(graph, err));
    if (!options)
        return SLUICE_OK;
    if (options->dry_run && call->op != &op_mutate_def && call->op != &op_load_def &&
        call->op->fields != op_query_def.fields)
        return pf_fail(err, SLUICE_USAGE, "this operation does not support a dry run");
    call->actor = options->actor;
    call->context = options->context;
    call->advance = options->progress;
    call->cancelled = options->cancelled;
    op_set_text(call, call->op == &op_merge_def ? "into" : "branch", options->branch);
    op_set_text(call, "message", options->message);
    op_set_number(call, "dry-run", options->dry_run);
    if (options->operation)
        PF_TRY(lib_operation_id(options->operation, &op_set(call, "op-id")->id, err));
    return options->if_head ? lib_id(options->if_head, "if_head", &op_set(call, "if-head")->id, err) : SLUICE_OK;
}

void lib_fill_receipt(const op_call *call, sluice_receipt *ret_receipt)
{
    const co_receipt *from = &call->receipt;
    if (!ret_receipt)
        return;
    *ret_receipt = (sluice_receipt){.committed = from->committed,
                                    .repeated = from->repeated,
                                    .acknowledged = from->acknowledged,
                                    .generation = from->generation,
                                    .index = from->index,
                                    .time_us = from->time_us,
                                    .inserted = from->inserted,
                                    .updated = from->updated,
                                    .deleted = from->deleted,
                                    .skipped = call->skipped,
                                    .restarts = from->restarts};
    lib_id_text(&from->commit, ret_receipt->commit);
    lib_id_text(&from->operation, ret_receipt->operation);
}

static sluice_status run_write(sluice_graph *graph, op_call *call, sluice_receipt *ret_receipt, sluice_error *err)
{
    PF_TRY(lib_run(graph, call, err));
    lib_fill_receipt(call, ret_receipt);
    return SLUICE_OK;
}

sluice_status sluice_commit(sluice_graph *graph, const sluice_batch *batch, const sluice_write_options *options,
                            sluice_receipt *ret_receipt, sluice_error *err)
{
    op_call call = {.op = &op_mutate_def};
    const char *text;
    size_t length;
    PF_TRY(lib_begin_write(graph, options, &call, ret_receipt, err));
    PF_TRY(lib_need(batch, "the batch", err));
    LIB_GUARD(in_batch, lib_batch_guard(batch), true, err);
    PF_TRY(lib_batch_text(batch, &text, &length, err));
    op_set_content(&call, text, length);
    return run_write(graph, &call, ret_receipt, err);
}

sluice_status sluice_schema_apply(sluice_graph *graph, const char *schema, size_t length, bool allow_data_loss,
                                  const sluice_write_options *options, sluice_receipt *ret_receipt, sluice_error *err)
{
    op_call call = {.op = &op_schema_apply_def};
    PF_TRY(lib_begin_write(graph, options, &call, ret_receipt, err));
    PF_TRY(lib_need(schema, "the schema", err));
    op_set_content(&call, schema, length);
    op_set_number(&call, "allow-data-loss", allow_data_loss);
    return run_write(graph, &call, ret_receipt, err);
}

sluice_status sluice_revert(sluice_graph *graph, const char *to, const sluice_write_options *options,
                            sluice_receipt *ret_receipt, sluice_error *err)
{
    op_call call = {.op = &op_revert_def};
    PF_TRY(lib_begin_write(graph, options, &call, ret_receipt, err));
    PF_TRY(lib_need(to, "the place", err));
    op_set_text(&call, "to", to);
    return run_write(graph, &call, ret_receipt, err);
}

/* ---- loads ---- */

/* Members that have no effect are ignored here, where a request would be refused. */
static sluice_status set_load_options(op_call *call, const sluice_load_options *how, sluice_error *err)
{
    static const struct {
        co_load_mode mode;
        bool detach;
    } modes[] = {[SLUICE_LOAD_INSERT] = {CO_LOAD_INSERT, false},       [SLUICE_LOAD_UPSERT] = {CO_LOAD_UPSERT, false},
                 [SLUICE_LOAD_OVERWRITE] = {CO_LOAD_OVERWRITE, false}, [SLUICE_LOAD_DELETE] = {CO_LOAD_DELETE, false},
                 [SLUICE_LOAD_DELETE_DETACH] = {CO_LOAD_DELETE, true}, [SLUICE_LOAD_SYNC] = {CO_LOAD_SYNC, false},
                 [SLUICE_LOAD_SYNC_DETACH] = {CO_LOAD_SYNC, true}};
    if ((unsigned)how->mode >= sizeof modes / sizeof *modes)
        return pf_fail(err, SLUICE_USAGE, "there is no such mode");
    call->reject = how->reject;
    op_set_number(call, "mode", modes[how->mode].mode);
    op_set_number(call, "detach", modes[how->mode].detach);
    op_set_number(call, "on-error", how->skip_bad_rows);
    op_set_number(call, "max-errors", how->skip_bad_rows ? how->max_errors : 0);
    op_set_number(call, "create-branch", how->create_branch);
    op_set_text(call, "from", how->create_branch ? how->from : NULL);
    op_set_number(call, "ignore-unknown", how->ignore_unknown);
    op_set_number(call, "compress", how->compress);
    op_set_number(call, "index", how->index);
    op_set_number(call, "memory", how->memory);
    op_set_text(call, "format", how->format);
    op_set_number(call, "delimiter", (unsigned char)how->delimiter);
    op_set_number(call, "quote", (unsigned char)how->quote);
    op_set_number(call, "escape", (unsigned char)how->escape);
    if (how->null_token)
        *op_set(call, "null") =
            (op_value){.given = true, .items = (const char **)(uintptr_t)&how->null_token, .number = 1};
    op_set_number(call, "no-header", how->no_header);
    op_set_text(call, "columns", how->columns);
    return SLUICE_OK;
}

sluice_status sluice_load(sluice_graph *graph, const sluice_input *inputs, size_t input_count, sluice_load_mode mode,
                          const sluice_write_options *options, sluice_receipt *ret_receipt, sluice_error *err)
{
    sluice_load_options how = {.mode = mode};
    return sluice_load_with(graph, inputs, input_count, &how, options, ret_receipt, err);
}

sluice_status sluice_load_with(sluice_graph *graph, const sluice_input *inputs, size_t input_count,
                               const sluice_load_options *how, const sluice_write_options *options,
                               sluice_receipt *ret_receipt, sluice_error *err)
{
    op_call call = {.op = &op_load_def};
    sluice_status status;
    PF_GOTO(status, done, lib_begin_write(graph, options, &call, ret_receipt, err));
    if (how)
        PF_GOTO(status, done, set_load_options(&call, how, err));
    PF_GOTO(status, done, lib_run_with(graph, &call, inputs, input_count, err));
    lib_fill_receipt(&call, ret_receipt);
done:
    lib_release_inputs(inputs, input_count);
    return status;
}

/* ---- merges ---- */

typedef struct conflict_reader {
    sluice_graph *graph;
    sluice_conflict_fn *each;
    void *context;
} conflict_reader;

static bool pass_conflict(void *context, const sluice_conflict *conflict)
{
    const conflict_reader *reader = context;
    reader->graph->guard.exclusive = false; /* the merge is over, and `each` may read the conflicting rows */
    return reader->each(reader->context, conflict);
}

sluice_status sluice_merge(sluice_graph *graph, const char *source, sluice_merge_rule rule, bool delete_source,
                           const sluice_write_options *options, sluice_conflict_fn *each, void *context,
                           sluice_merge_receipt *ret_receipt, sluice_error *err)
{
    sluice_merge_receipt unused;
    op_merge_sink sink = {ret_receipt ? ret_receipt : &unused, each ? pass_conflict : NULL,
                          &(conflict_reader){graph, each, context}};
    op_call call = {.op = &op_merge_def, .merge = &sink};
    *sink.summary = (sluice_merge_receipt){0};
    PF_TRY(lib_begin_write(graph, options, &call, NULL, err));
    PF_TRY(lib_need(source, "the source", err));
    if ((unsigned)rule > SLUICE_MERGE_THEIRS)
        return pf_fail(err, SLUICE_USAGE, "there is no such rule");
    op_set_text(&call, "source", source);
    op_set_number(&call, "on-conflict", rule);
    op_set_number(&call, "delete-source", delete_source);
    return run_write(graph, &call, &sink.summary->receipt, err);
}
