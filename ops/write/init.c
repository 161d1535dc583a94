/*
 * init: creates a graph from a schema, given, inferred or open.
 */
#include "store/state/init.h"
#include "ops/input/infer/infer.h"
#include "ops/write/inputs.h"
#include "store/schema/placement.h"
#include "store/schema/property_rules.h"
#include "store/schema/rules.h"
#include <string.h>

#define OPEN_SCHEMA "{\"open\": true}"

static const op_field fields[] = {
    {"schema", 0, OP_TEXT, "FILE", "the schema (JSON; - is standard input)", OP_INPUT},
    {"text", 0, OP_CONTENT, "TEXT", "the schema itself, instead of a file", 0},
    {"infer", 0, OP_FLAG, NULL, "infer the types from the files TYPE=FILE...", 0},
    {"open", 0, OP_FLAG, NULL, "let statements add labels and properties; needs no schema", 0},
    {"shared-types", 0, OP_FLAG, NULL, "like --open, but new labels share one table: for many sets of labels", 0},
    {"mode", 0, OP_CHOICE, "optimistic|single|queued",
     "concurrent writers: retry on conflict (default), one at a time, or in a queue", 0},
    OP_INPUT_FIELDS,
    OP_INFER_FIELDS,
    {0},
};

static bool wants_open(const op_call *call)
{
    return op_given(call, "open") || op_given(call, "shared-types");
}

static sluice_status get_schema(op_call *call, pf_buffer *storage, st_schema **ret_schema, sluice_error *err)
{
    const char *file = op_text(call, "schema");
    bool infer = op_given(call, "infer");
    bool declared = file || op_given(call, "text");
    if (infer ? declared : !declared && !wants_open(call)) {
        pf_fail(err, SLUICE_USAGE, infer ? "--schema and --infer cannot be combined" : "init requires a schema");
        pf_hint(err, "usage: sluice init GRAPH --schema FILE, or: sluice init GRAPH --infer TYPE=FILE..., or: sluice "
                     "init GRAPH --open");
        return SLUICE_USAGE;
    }
    if (infer) {
        imp_job job = {.call = call};
        sluice_status status = imp_infer_schema(&job, err);
        *ret_schema = status == SLUICE_OK ? st_schema_share(job.schema) : NULL;
        imp_close(&job);
        return status;
    }
    for (int i = op_field_index(call->op, "inputs"); fields[i].name; i++)
        if (call->values[i].given || call->input_count > 0)
            return pf_fail(err, SLUICE_USAGE, "inputs and input flags require --infer");
    if (!declared)
        return st_schema_parse(OPEN_SCHEMA, strlen(OPEN_SCHEMA), "schema", ret_schema, err);
    PF_TRY(op_read_content(call, file, ST_SCHEMA_FILE_MAX, storage, err));
    return st_schema_parse(op_text(call, "text"), op_number(call, "text"), file ? file : "schema", ret_schema, err);
}

sluice_status op_note_filesystem(op_call *call, sluice_error *err)
{
    PF_TRY(op_open(call, PF_READ, err));
    const pf_filesystem *filesystem = st_graph_filesystem(call->graph);
    if (strcmp(call->path, ":memory:") == 0)
        op_warn(call, OP_WARN_STORAGE_DOUBTFUL,
                "warning: :memory: is an ordinary directory here, and stays until you delete it; "
                "Python's Graph.temporary() makes a temporary graph");
    if (filesystem->overlay)
        op_warn(call, OP_WARN_STORAGE_DOUBTFUL,
                "the graph is on an overlay and is deleted when the container is removed: use a volume to keep it");
    else if (!filesystem->journal)
        op_warn(
            call, OP_WARN_STORAGE_DOUBTFUL,
            "the filesystem (%s) has no journal: after a power loss, check it (fsck) before the graph is opened again",
            filesystem->class_name);
    return SLUICE_OK;
}

static sluice_status run_init(op_call *call, sluice_error *err)
{
    static const st_write_mode modes[] = {ST_MODE_OPTIMISTIC, ST_MODE_SINGLE, ST_MODE_QUEUED};
    st_schema *schema = NULL;
    pf_buffer storage = {0};
    pf_id id;
    sluice_status status = get_schema(call, &storage, &schema, err);
    if (status == SLUICE_OK && op_given(call, "shared-types"))
        status = st_schema_declare_shared(schema, err);
    if (status == SLUICE_OK && wants_open(call)) {
        schema->open = true;
        status = st_rules_settle(schema, err);
    }
    if (status == SLUICE_OK)
        status = st_property_rules_accept(NULL, schema, err);
    if (status == SLUICE_OK)
        status = st_graph_init(call->path, schema, modes[op_number(call, "mode")], &id, err);
    st_schema_free(schema);
    pf_buffer_free(&storage);
    PF_TRY(status);
    call->receipt = (co_receipt){.committed = true, .acknowledged = true};
    PF_TRY(op_note_filesystem(call, err));
    const pf_filesystem *filesystem = st_graph_filesystem(call->graph);
    st_json *json = op_begin(call);
    op_put_text(json, "path", call->path);
    op_put_id(json, "graph_id", &id);
    op_put_text(json, "filesystem", filesystem->class_name);
    op_put_bool(json, "journal", filesystem->journal);
    return op_end(call, err);
}

const op_def op_init_def = {.name = "init", .traits = OP_WRITES | OP_LOCAL, .fields = fields, .run = run_init};
