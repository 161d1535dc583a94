/*
 * infer: the schema with which some inputs would load. Types that the graph has already are kept.
 */
#include "ops/infer/infer.h"
#include "ops/write/inputs.h"
#include <string.h>

static const op_field fields[] = {
    {"schema-out", 0, OP_TEXT, "FILE", "where --infer writes the schema", OP_OUTPUT},
    OP_READ_BRANCH_FIELD,
    OP_WORKERS_FIELD,
    OP_MEMORY_FIELD,
    OP_INPUT_FIELDS,
    {0},
};

/* The schema takes the place of no input, and of no file of the graph. */
static sluice_status check_schema_out(const char *path, const co_load_options *options, sluice_error *err)
{
    if (!path || strcmp(path, "-") == 0)
        return SLUICE_OK;
    for (uint32_t i = 0; i < options->input_count; i++)
        if (pf_path_is_input(path, options->inputs[i].path))
            return pf_fail_private(err, SLUICE_USAGE, "the schema file is also an input",
                                   "--schema-out %s: this file is also an input", path);
    if (options->graph_path && pf_path_is_inside(path, options->graph_path))
        return pf_fail_private(err, SLUICE_USAGE, "the schema file is inside the graph",
                               "--schema-out %s: this is inside the graph's directory", path);
    return SLUICE_OK;
}

static sluice_status report_schema(op_call *call, const st_schema *schema, sluice_error *err)
{
    const char *path = op_text(call, "schema-out");
    pf_output *out = call->out;
    PF_TRY(st_schema_format(schema, &call->document, err));
    if (path)
        PF_TRY(pf_output_open(path, PF_OUTPUT_SWAP, &out, err));
    sluice_status status = pf_output_write(out, call->document.data, call->document.length, err);
    if (!path)
        return status;
    PF_TRY(pf_output_close(out, true, err)); /* repeats a failed write's error, and keeps the old file then */
    op_put_text(op_begin(call), "schema_file", path);
    if (call->detail)
        op_put_number(&call->json, "types", schema->type_count);
    return op_end(call, err);
}

static sluice_status run_infer(op_call *call, sluice_error *err)
{
    co_load_options options = {.graph_path = call->path,
                               .branch = op_text(call, "branch"),
                               .workers = (unsigned)op_number(call, "workers"),
                               .memory = op_number(call, "memory")};
    st_schema *schema = NULL;
    pf_buffer storage = {0};
    sluice_status status;
    PF_GOTO(status, done, op_read_inputs(call, &options, &storage, err));
    PF_GOTO(status, done, check_schema_out(op_text(call, "schema-out"), &options, err));
    PF_GOTO(status, done, co_infer(&options, op_on_info, call, &schema, err));
    status = report_schema(call, schema, err);
done:
    st_schema_free(schema);
    pf_buffer_free(&storage);
    return status;
}

const op_def op_infer_def = {.name = "infer", .traits = OP_NO_GRAPH, .fields = fields, .run = run_infer};
