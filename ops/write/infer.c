/*
 * infer: the schema with which some inputs would load. Types that the graph has already are kept.
 */
#include "ops/input/infer/infer.h"
#include "ops/write/inputs.h"

static const op_field fields[] = {
    {"schema-out", 0, OP_TEXT, "FILE", "where --infer writes the schema", OP_OUTPUT},
    OP_READ_BRANCH_FIELD,
    OP_WORKERS_FIELD,
    OP_MEMORY_FIELD,
    OP_INPUT_FIELDS,
    OP_INFER_FIELDS,
    {0},
};

static sluice_status infer(imp_job *job, sluice_error *err)
{
    op_call *call = job->call;
    PF_TRY(imp_infer_schema(job, err));
    PF_TRY(st_schema_format(job->schema, &call->document, err));
    if (!op_given(call, "schema-out"))
        return pf_output_write(call->out, call->document.data, call->document.length, err);
    PF_TRY(imp_write_file(job, "schema-out", &call->document, err));
    op_put_text(op_begin(call), "schema_file", op_text(call, "schema-out"));
    if (call->detail)
        op_put_number(&call->json, "types", job->schema->type_count);
    return op_end(call, err);
}

static sluice_status run_infer(op_call *call, sluice_error *err)
{
    imp_job job = {.call = call, .options = {.graph_path = call->path, .branch = op_text(call, "branch")}};
    sluice_status status = infer(&job, err);
    imp_close(&job);
    return status;
}

const op_def op_infer_def = {.name = "infer", .traits = OP_NO_GRAPH, .fields = fields, .run = run_infer};
