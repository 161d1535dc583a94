/*
 * optimize and index, by a pool of workers if the call owns its process, and by a cluster if it has a scheduler.
 */
#include "adapters/maintain/purge.h"
#include "ops/admin/readers.h"
#include "ops/compression.h"
#include "ops/indexes.h"
#include "platform/array.h"
#include "platform/process/watch.h"
#include "platform/volume/allowance.h"
#include "store/graph/remote.h"
#include "store/labels/source.h"

#define COMMON_FIELDS                                                                                                  \
    {"types", 0, OP_LIST, "TYPE", "the types, or labels for the types that hold them (default: all)", OP_OPERAND},     \
        OP_WRITE_BRANCH_FIELD, OP_WORKERS_FIELD, OP_MEMORY_FIELD, OP_COMMIT_FIELDS

static const op_field index_fields[] = {COMMON_FIELDS, {0}};
static const op_field optimize_fields[] = {
    COMMON_FIELDS,
    {"compress", 0, OP_FLAG, NULL, "pack all fragments, and use zstd where that is smaller", OP_DENIABLE},
    OP_NO_COMPRESS_FIELD,
    {"pack", 0, OP_FLAG, NULL, "return to the default, packing without zstd, after --compress or --no-compress", 0},
    OP_NO_INDEX_FIELD,
    {"purge", 0, OP_FLAG, NULL,
     "rewrite all files that hold deleted rows, old values or dropped properties, so that gc can erase them", 0},
    {"fragment-size", 0, OP_SIZE, "SIZE", "the target size of a fragment (default: 64M)", OP_POSITIVE},
    {"if-fragments", 0, OP_NUMBER, "N", "only types with at least N small fragments", 0},
    {"if-edits", 0, OP_NUMBER, "N", "or with at least N uncompacted changes", 0},
    {"if-dead", 0, OP_SIZE, "SIZE", "or with at least SIZE of deleted rows and replaced columns", 0},
    {0},
};

static void put_size(st_json *json, const char *name, const co_maintain_size *size)
{
    op_put_object(json, name);
    op_put_number(json, "fragments", size->fragments);
    op_put_number(json, "bytes", size->bytes);
    op_put_number(json, "indexed", size->indexed);
    st_json_object_end(json);
}

/* `clean`: of a purge; else zero. */
static sluice_status report_tables(op_call *call, const co_maintain_result *result, const st_reach *clean,
                                   sluice_error *err)
{
    call->receipt = result->receipt;
    PF_TRY(op_pin(call, err));
    const st_schema *schema = st_snapshot_view(call->snapshot)->schema;
    const bool builds = call->op->fields == index_fields && st_schema_has_indexes(schema);
    uint64_t built = 0;
    if (builds) {
        PF_TRY(op_build_indexes(call, true, &built, err));
        op_warn_of_unindexed(call);
    }
    st_json *json = op_begin(call);
    op_put_commit(call);
    op_put_object(json, "tables");
    for (uint32_t i = 0; i < result->table_count; i++) {
        const st_type_def *type = st_schema_find_table(schema, result->tables[i].table);
        if (!type) /* dropped since the commit */
            continue;
        op_put_object(json, type->name);
        put_size(json, "before", &result->tables[i].before);
        put_size(json, "after", &result->tables[i].after);
        if (call->detail)
            op_put_bool(json, "edge", type->edge);
        st_json_object_end(json);
    }
    st_json_object_end(json);
    if (builds)
        op_put_number(json, "index_files", built);
    if (clean->incarnation) {
        op_put_array(json, "holders");
        PF_TRY(co_holders_list(call->graph, clean, op_put_holder, json, err));
        st_json_array_end(json);
    }
    op_put_operation(call);
    op_put_double(json, "seconds", result->seconds);
    op_put_number(json, "memory_peak", result->memory_peak);
    return op_end(call, err);
}

/* Of a hosted graph. What optimize replaces stays in the history, so it adds to the disk's use until gc. */
static bool exceeds_quota(const op_call *call)
{
    return pf_allowance_quota() > 0 && pf_allowance_measure(call->path) >= pf_allowance_quota();
}

static sluice_status run_purge(op_call *call, const co_maintain_options *options, co_maintain_result *ret_result,
                               st_reach *ret_clean, sluice_error *err)
{
    if (options->if_fragments + options->if_edits + options->if_dead > 0)
        return pf_fail(err, SLUICE_USAGE,
                       "--purge skips no type, so it takes no --if-fragments, --if-edits or --if-dead");
    if (call->owns_process)
        pf_hold_interrupts();
    wk_executor executor = op_executor(call);
    PF_TRY(op_open(call, PF_WRITE, err));
    return co_purge(call->graph, options, call->owns_process, &executor, ret_result, ret_clean, err);
}

static sluice_status read_compression(const op_call *call, st_compression *ret_compression, sluice_error *err)
{
    PF_TRY(op_read_compression(call, ret_compression, err));
    if (!op_given(call, "pack"))
        return SLUICE_OK;
    if (*ret_compression != ST_COMPRESSION_UNSET)
        return pf_fail(err, SLUICE_USAGE, "give only one of --pack, --compress and --no-compress");
    *ret_compression = ST_COMPRESSION_EAGER;
    return SLUICE_OK;
}

static bool has_thresholds(const op_call *call)
{
    if (call->op->fields == index_fields || op_given(call, "purge"))
        return false;
    return op_given(call, "if-fragments") || op_given(call, "if-edits") || op_given(call, "if-dead");
}

static sluice_status maintain_types(op_call *call, sluice_error *err)
{
    co_maintain_options options = {.kind = call->op->fields == index_fields ? CO_INDEX : CO_OPTIMIZE,
                                   .graph_path = call->path,
                                   .branch = op_text(call, "branch"),
                                   .types = op_arg(call, "types")->items,
                                   .type_count = (uint32_t)op_number(call, "types"),
                                   .workers = (unsigned)op_number(call, "workers"),
                                   .memory = op_number(call, "memory"),
                                   .stopped_seconds = call->stopped_seconds,
                                   .operation = op_arg(call, "op-id")->id,
                                   .if_head = op_arg(call, "if-head")->id,
                                   .message = op_text(call, "message"),
                                   .progress_context = call,
                                   .progress = op_on_progress,
                                   .cancelled = op_on_cancelled,
                                   .scheduler = call->scheduler};
    co_maintain_result result = {0};
    st_reach clean = {0};
    sluice_status status;
    bool is_replica = false;
    if (has_thresholds(call)) {
        PF_TRY(op_open(call, PF_READ, err));
        PF_TRY(st_graph_is_replica(call->graph, &is_replica, err));
        is_replica |= st_is_tracking_branch(call->graph, op_branch(call));
    }
    if (is_replica) /* it receives what its origin optimizes, so nothing is ever due, and a host's schedule does not fail */
        return report_tables(call, &result, &clean, err);
    if (options.kind == CO_OPTIMIZE) {
        PF_TRY(read_compression(call, &options.compression, err));
        options.keeps_compression = op_arg(call, "compress")->denied;
        options.purge = op_given(call, "purge");
        options.fragment_bytes = op_number(call, "fragment-size");
        options.if_fragments = op_number(call, "if-fragments");
        options.if_edits = op_number(call, "if-edits");
        options.if_dead = op_number(call, "if-dead");
        options.disk_limit = exceeds_quota(call) ? 0 : pf_allowance_quota();
    }
    if (options.purge) {
        status = run_purge(call, &options, &result, &clean, err);
    } else if (call->owns_process) {
        pf_hold_interrupts();
        status = co_maintain(&options, &result, err);
    } else {
        PF_TRY(op_open(call, PF_WRITE, err));
        status = co_maintain_inline(call->graph, &options, &result, err);
    }
    if (status == SLUICE_OK && result.receipt.committed && exceeds_quota(call))
        op_note(call,
                "warning: the graph is above its quota until `sluice gc GRAPH --keep 1` removes what was replaced");
    if (status == SLUICE_OK)
        status = report_tables(call, &result, &clean, err);
    co_maintain_result_free(&result);
    return status;
}

/* ---- labels ---- */

typedef struct type_names {
    PF_ARRAY(const char *) all;
    pf_arena arena;
} type_names;

/* A name that selects no type stays, so that the job refuses it, or recognizes its retry. */
static sluice_status add_types(const st_schema *schema, const char *name, type_names *names, sluice_error *err)
{
    st_source *source = NULL;
    PF_TRY(st_source_find(schema, name, ST_WANT_ANY, &source, err));
    sluice_status status = source && source->part_count > 0 ? SLUICE_OK : PF_ARRAY_PUSH(&names->all, err, name);
    for (uint32_t i = 0; source && i < source->part_count && status == SLUICE_OK; i++) {
        const char *own = source->parts[i].type->name, *copy = pf_arena_copy(&names->arena, own, strlen(own));
        status = copy ? PF_ARRAY_PUSH(&names->all, err, copy) : pf_fail_memory(err);
    }
    st_source_close(source);
    return status;
}

/* The job opens the graph in its own way, so a handle that is opened here is closed again. */
static sluice_status find_types(op_call *call, const op_value *given, type_names *names, sluice_error *err)
{
    st_graph *own = NULL;
    st_snapshot *head = NULL;
    if (!call->graph)
        PF_TRY(op_graph_open(call->path, PF_READ, &own, err));
    sluice_status status = st_snapshot_open(own ? own : call->graph, op_branch(call), NULL, &head, err);
    for (uint64_t i = 0; i < given->number && status == SLUICE_OK; i++)
        status = add_types(st_snapshot_view(head)->schema, given->items[i], names, err);
    st_snapshot_close(head);
    st_graph_close(own);
    return status;
}

static sluice_status run_maintain(op_call *call, sluice_error *err)
{
    op_value *types = &call->values[op_field_index(call->op, "types")];
    const op_value given = *types;
    type_names names = {0};
    sluice_status status = given.number > 0 ? find_types(call, &given, &names, err) : SLUICE_OK;
    if (status == SLUICE_OK) {
        types->items = names.all.items; /* the building of index files reads them too */
        types->number = names.all.count;
        status = maintain_types(call, err);
        *types = given;
    }
    free((void *)names.all.items);
    pf_arena_free(&names.arena);
    return status;
}

const op_def op_optimize_def = {
    .name = "optimize", .traits = OP_WRITES | OP_COMMITS, .fields = optimize_fields, .run = run_maintain};
const op_def op_index_def = {
    .name = "index", .traits = OP_WRITES | OP_COMMITS, .fields = index_fields, .run = run_maintain};
