/*
 * Counts what an import has loaded: nodes, edges, and the nodes of its new types that no edge touches.
 *
 * Every stored endpoint is a node, so the connected nodes of a type are its distinct endpoints. They are told apart by
 * the 64-bit hashes of their keys. Only new types are examined, whose edges all come from this import.
 */
#include "ops/input/import/import.h"
#include "ops/table.h"
#include "platform/files/user_tree.h"

#define HASHED_ROWS 256u
#define HEAP_SLOTS  (UINT64_C(1) << 20) /* 8 MiB */

typedef struct node_set {
    uint64_t *slots, room; /* 0: free */
    uint64_t count, nodes; /* count <= nodes < room */
    bool has_zero;
} node_set;

static void add_hashes(node_set *set, const uint64_t *hashes, uint64_t count)
{
    for (uint64_t i = 0; i < count; i++)
        __builtin_prefetch(&set->slots[hashes[i] & (set->room - 1)]);
    for (uint64_t i = 0; i < count && set->count < set->nodes; i++) {
        uint64_t at = hashes[i] & (set->room - 1);
        while (set->slots[at] && set->slots[at] != hashes[i])
            at = (at + 1) & (set->room - 1);
        set->count += hashes[i] ? !set->slots[at] : !set->has_zero;
        set->has_zero |= !hashes[i];
        set->slots[at] = hashes[i];
    }
}

static sluice_status add_endpoints(imp_job *job, st_scan *scan, node_set *set, sluice_error *err)
{
    uint64_t hashes[HASHED_ROWS];
    const st_batch *batch = NULL;

    while (set->count < set->nodes) {
        PF_TRY(op_check_cancelled(job->call, err));
        PF_TRY(st_scan_next(scan, &batch, err));
        if (!batch)
            break;
        const st_column *column = &batch->columns[0];
        for (uint64_t row = 0; row < batch->rows; row += HASHED_ROWS) {
            uint64_t count = batch->rows - row < HASHED_ROWS ? batch->rows - row : HASHED_ROWS;
            if (column->child_count) { /* a slice would not cover the members */
                for (uint64_t i = 0; i < count; i++)
                    hashes[i] = st_key_hash_row(&column, 1, row + i);
            } else {
                const st_column slice = st_column_slice(column, row, count);
                st_key_hash_rows((const st_column *[]){&slice}, 1, count, hashes);
            }
            add_hashes(set, hashes, count);
        }
    }
    return SLUICE_OK;
}

static sluice_status count_unconnected(imp_job *job, st_snapshot *snapshot, uint32_t node, uint64_t *ret_count,
                                       sluice_error *err)
{
    const st_schema *schema = st_snapshot_view(snapshot)->schema;
    node_set set = {.room = 16};
    void *slots = NULL;
    sluice_status status = SLUICE_OK;

    PF_TRY(st_snapshot_count(snapshot, &schema->types[node], &set.nodes, err));
    while (set.room / 3 < set.nodes / 2 + 1)
        set.room *= 2;
    if (set.room > HEAP_SLOTS)
        PF_TRY(pf_spill_map(set.room * sizeof *set.slots, &slots, err));
    else if (!(slots = calloc(set.room, sizeof *set.slots)))
        return pf_fail_memory(err);
    set.slots = slots;
    for (const st_type_def *edge = schema->types; edge < schema->types + schema->type_count; edge++)
        for (uint32_t end = 0; edge->edge && end < 2 && status == SLUICE_OK; end++) {
            st_scan *scan = NULL;
            if ((end ? edge->to : edge->from) != node)
                continue;
            status = st_scan_open(snapshot, edge, &end, 1, &scan, err);
            if (status == SLUICE_OK)
                status = add_endpoints(job, scan, &set, err);
            st_scan_close(scan);
        }
    if (set.room > HEAP_SLOTS)
        pf_spill_unmap(slots, set.room * sizeof *set.slots);
    else
        free(slots);
    *ret_count = set.nodes - set.count;
    return status;
}

static const char *counted(imp_job *job, uint64_t count, const char *noun)
{
    return imp_format(job, "%llu %s%s", (unsigned long long)count, noun, count == 1 ? "" : "s");
}

/* ", 3 unconnected nodes (City: 3)"; "" without new node types. */
static sluice_status describe_unconnected(imp_job *job, st_snapshot *snapshot, const char **ret_text, sluice_error *err)
{
    const st_schema *schema = st_snapshot_view(snapshot)->schema;
    const char *list = "";
    uint64_t total = 0, types = 0, examined = 0;

    for (uint32_t i = 0; i < schema->type_count; i++) {
        uint64_t count = 0;
        if (schema->types[i].edge || (job->base && st_schema_find(job->base, schema->types[i].name)))
            continue;
        PF_TRY(count_unconnected(job, snapshot, i, &count, err));
        examined++;
        total += count;
        if (count && ++types <= 16)
            list = imp_format(job, "%s%s%s: %llu", list, list[0] ? ", " : " (", schema->types[i].name,
                              (unsigned long long)count);
    }
    job->unconnected = examined ? total : UINT64_MAX;
    if (examined)
        *ret_text = imp_format(job, ", %s%s%s%s", counted(job, total, "unconnected node"),
                               job->base ? " of new types" : "", list,
                               types > 16 ? ", ...)"
                               : types    ? ")"
                                          : "");
    return SLUICE_OK;
}

void imp_summarize(imp_job *job, const char *path, const char *branch, const co_load_result *result)
{
    uint64_t rows[2] = {0};
    const char *unconnected = "";
    st_graph *graph = NULL;
    st_snapshot *snapshot = NULL;
    sluice_error error = {0};

    if (job->call->op != &op_import_def)
        return;
    for (uint32_t i = 0; i < result->type_count; i++) {
        const st_type_def *type = st_schema_find(job->schema, result->types[i].name);
        rows[type && type->edge] += result->types[i].rows;
    }
    memcpy(job->loaded, rows, sizeof rows);
    job->unconnected = UINT64_MAX;
    /* The rows may be committed already, so a failure here must not fail the import. */
    if (path && !job->options.dry_run &&
        ((!job->graph && op_graph_open(path, PF_READ, &graph, &error) != SLUICE_OK) ||
         st_snapshot_open(graph ? graph : job->graph, branch, NULL, &snapshot, &error) != SLUICE_OK ||
         describe_unconnected(job, snapshot, &unconnected, &error) != SLUICE_OK))
        op_note(job->call, "unconnected nodes were not counted: %s", error.text);
    st_snapshot_close(snapshot);
    st_graph_close(graph);
    const char *nodes = counted(job, rows[0], "node"), *edges = counted(job, rows[1], "edge");
    job->summary = job->base && job->options.mode == CO_LOAD_SYNC
                       ? imp_format(job, "result: %s and %s written, %s deleted%s", nodes, edges,
                                    counted(job, result->receipt.deleted, "row"), unconnected)
                       : imp_format(job, "result: %s, %s%s", nodes, edges, unconnected);
}

void imp_put_summary(const imp_job *job, st_json *json)
{
    op_put_number(json, "nodes", job->loaded[0]);
    op_put_number(json, "edges", job->loaded[1]);
    if (job->unconnected == UINT64_MAX)
        op_put_json(json, "unconnected", NULL);
    else
        op_put_number(json, "unconnected", job->unconnected);
}
