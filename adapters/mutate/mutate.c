/*
 * The job of a mutation: one plan at a time (adapters/mutate/mutate.h).
 */
#include "adapters/common/growth.h"
#include "adapters/mutate/mutate_bind.h"
#include "adapters/mutate/mutate_bulk.h"
#include "adapters/mutate/mutate_input.h"
#include "adapters/registry.h"
#include "platform/check.h"
#include "store/rules/rule_check.h"
#include <string.h>

static const char *display_name(const co_mutate_options *options)
{
    return options->path && strcmp(options->path, "-") != 0 ? options->path : "standard input";
}

/* What decides the outcome beside the bytes: the same text is the same request, wherever it lies. */
sluice_status mut_request_digest(const co_mutate_options *options, const char *text, size_t length,
                                 pf_sha256 *ret_digest, sluice_error *err)
{
    static const char before[] = "{\"format\":\"sluice-mutate-request/1\",\"if_head\":\"", after[] = "\"}\n";
    char line[sizeof before - 1 + PF_ID_TEXT - 1 + sizeof after - 1];
    pf_sha256_stream *stream = NULL;
    memcpy(line, before, sizeof before - 1);
    pf_id_text(&options->if_head, line + sizeof before - 1);
    memcpy(line + sizeof line - (sizeof after - 1), after, sizeof after - 1);
    PF_TRY(pf_sha256_begin(&stream, err));
    pf_sha256_add(stream, line, sizeof line);
    pf_sha256_add(stream, text, length);
    *ret_digest = pf_sha256_end(stream);
    return SLUICE_OK;
}

static void begin_job(mut_job *job, co_write *write)
{
    mut_model_free(job);
    job->write = write;
    job->graph = write->graph;
    job->id_base = pf_xxh64_of(write->request->operation.bytes, sizeof write->request->operation.bytes);
    job->schema = st_snapshot_view(write->base)->schema;
}

static sluice_status begin_plan(mut_job *job, co_write *write, sluice_error *err)
{
    begin_job(job, write);
    /* A recast base's schema may not outlive the plan. */
    return mut_model_make(job, write->base->recast ? NULL : st_snapshot_view(write->base)->schema, err);
}

bool mut_needs_edits(const mut_job *job)
{
    bool needs = !job->write->request->dry_run || job->write->base->recast;
    for (mut_type *type = NULL; !needs && mut_next_used(job, &type);)
        needs = st_type_needs_validation(job->schema, type->def);
    return needs;
}

static sluice_status plan_in_one_model(mut_job *job, sluice_error *err)
{
    for (uint32_t record = 1; record <= job->text->count && !mut_failed(job) && !mut_is_outgrown(job); record++) {
        PF_TRY(mut_apply(job, record, err));
        if (record % ST_WATCH_ROWS == 0)
            PF_TRY(st_watch_step(job->watch, ST_WATCH_ROWS, err));
    }
    if (!mut_failed(job) && !mut_is_outgrown(job))
        PF_TRY(mut_check(job, err));
    if (mut_failed(job) || mut_is_outgrown(job) || !mut_needs_edits(job))
        return SLUICE_OK;
    PF_TRY(mut_add_edits(job, err));
    return job->write->delta.edit_count > 0 ? mut_add_sets(job, err) : SLUICE_OK;
}

sluice_status mut_plan_records(mut_job *job, co_write *write, const co_caller *pool, const char *name,
                               sluice_error *err)
{
    st_commit *commit = &write->delta.commit;
    bool large = job->text->spool != NULL;
    PF_TRY(begin_plan(job, write, err));
    if (!large)
        PF_TRY(mut_check_large(job, &large, err));
    if (!large)
        PF_TRY(plan_in_one_model(job, err));
    if (large || mut_is_outgrown(job)) {
        PF_TRY(begin_plan(job, write, err));
        PF_TRY(mut_plan_in_batches(job, pool, err));
    }
    if (mut_failed(job))
        return wk_fault_fail(&job->fault, name, err);
    commit->inserted = job->inserted;
    commit->updated = job->updated;
    commit->deleted = job->deleted;
    return write->delta.edit_count > 0 ? mut_add_gates(job, err) : SLUICE_OK;
}

static sluice_status plan_rows(void *context, co_write *write, sluice_error *err)
{
    mut_input *input = context;
    return mut_plan_records(&input->job, write, &input->options->pool, display_name(input->options), err);
}

/* Rows that do not change need no growth, so such a plan keeps the base's schema. */
static sluice_status plan_with_growth(mut_input *input, co_write *write, st_schema *grown, sluice_error *err)
{
    if (input->is_guest)
        return pf_fail(err, SLUICE_USAGE, "a commit with a new schema joins no group");
    PF_TRY(ad_plan_grown(write, grown, plan_rows, input, err));
    if (write->delta.edit_count > 0)
        return ad_gate_schema(write, err);
    write->delta.new_schema = (pf_sha256){0};
    return SLUICE_OK;
}

static sluice_status plan_text(mut_input *input, co_write *write, mut_bound *bound, sluice_error *err)
{
    mut_job *job = &input->job;
    mut_text *text = &input->text;
    job->text = text;
    begin_job(job, write);
    PF_TRY(mut_split(text, err));
    if (text->count > CO_MUTATE_RECORDS_MAX) {
        mut_fault(job, text->count, SLUICE_RESOURCE_LIMIT, "a file has at most %u mutations", CO_MUTATE_RECORDS_MAX);
        return wk_fault_fail(&job->fault, display_name(input->options), err);
    }
    PF_TRY(mut_bind(job, text, bound, err));
    PF_TRY(bound->grown ? plan_with_growth(input, write, bound->grown, err) : plan_rows(input, write, err));
    for (; bound->reads.count > 0; bound->reads.count--) /* the write takes them over */
        PF_TRY(co_read_set_add(&write->reads, &bound->reads.reads[bound->reads.count - 1], err));
    return SLUICE_OK;
}

sluice_status mut_plan(void *context, co_write *write, sluice_error *err)
{
    mut_input *input = context;
    mut_bound bound = {0};
    const sluice_status status = plan_text(input, write, &bound, err);
    input->text.bound = NULL;
    mut_bound_free(&bound);
    return status;
}

void mut_input_free(mut_input *input)
{
    mut_model_free(&input->job);
    free(input->text.lines);
}

sluice_status mut_plan_text(co_write *write, sluice_error *err)
{
    const co_mutate_options options = {0};
    mut_input input = {.options = &options,
                       .is_guest = true,
                       .text = {.bytes = write->request->text, .length = write->request->text_length}};
    sluice_status status = mut_plan(&input, write, err);
    if (status == SLUICE_OK && input.job.skipped > 0)
        status = pf_fail(err, SLUICE_USAGE, "a receipt cannot report skipped records");
    mut_input_free(&input);
    return status;
}

typedef struct observers {
    const wk_executor *executor;
    st_watch watch;
} observers;

static sluice_status observe(void *context, uint64_t rows, sluice_error *err)
{
    const observers *all = context;
    const wk_executor *executor = all->executor;
    PF_TRY(st_watch_step(all->watch, rows, err));
    if (executor->cancelled && executor->cancelled(executor->context))
        return pf_fail(err, SLUICE_CANCELLED, "the operation was cancelled");
    return SLUICE_OK;
}

sluice_status co_mutate_text(st_graph *graph, const co_mutate_options *options, wk_executor *executor, const char *text,
                             size_t length, co_mutate_result *ret_result, sluice_error *err)
{
    observers all = {executor, options->watch};
    mut_input input = {.job = {.graph = graph, .watch = {observe, &all}},
                       .options = options,
                       .text = {.bytes = text, .length = length}};
    co_request request = {.branch = options->branch ? options->branch : "main",
                          .operation = options->operation,
                          .operation_given = !pf_id_is_nil(&options->operation),
                          .actor = options->actor,
                          .message = options->message,
                          .if_head = options->if_head,
                          .dry_run = options->dry_run,
                          .text = text,
                          .text_length = length};
    co_receipt receipt = {0};
    *ret_result = (co_mutate_result){0};
    if (!request.operation_given)
        request.operation = st_graph_new_operation(graph);
    PF_TRY(mut_request_digest(options, text, length, &request.request, err));
    sluice_status status = co_write_run(graph, &request, NULL, executor, &ad_mutate, &input, &receipt, err);
    if (status == SLUICE_OK) {
        bool own = !receipt.committed; /* the receipt has the counts of what was committed */
        *ret_result = (co_mutate_result){.receipt = receipt,
                                         .inserted = own ? input.job.inserted : receipt.inserted,
                                         .updated = own ? input.job.updated : receipt.updated,
                                         .deleted = own ? input.job.deleted : receipt.deleted,
                                         .skipped = input.job.skipped};
    }
    mut_input_free(&input);
    return status;
}
