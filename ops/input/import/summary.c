/*
 * Counts what an import has loaded: nodes, edges, and the nodes of its new types that no edge touches.
 *
 * Every stored endpoint is a node, so the connected nodes of a type are its distinct endpoints. They are told apart by
 * the 64-bit hashes of their keys, which the runs of the edges hold in order. A task counts one range of those hashes. Only new
 * types are examined, whose edges all come from this import.
 */
#include "ops/input/import/import.h"
#include "ops/input/passes/stored.h"
#include "ops/table.h"

#define RANGE_NODES    65536u /* whose hashes make a table that stays in the cache */
#define ENDPOINT_BYTES 4u     /* of text that take as long to read as an endpoint to count */

typedef struct node_set {
    uint64_t *slots, room; /* 0: free */
    uint64_t count;
    bool has_zero;
} node_set;

typedef struct endpoint_count {
    imp_job *job;
    uint32_t node, ranges;
    uint64_t connected;
    uint64_t expected; /* at most so many hashes are in an average range */
} endpoint_count;

static uint64_t *slot_of(const node_set *set, uint64_t hash)
{
    uint64_t at = hash & (set->room - 1);

    while (set->slots[at] && set->slots[at] != hash)
        at = (at + 1) & (set->room - 1);
    return &set->slots[at];
}

/* Makes room for more than so many hashes. */
static sluice_status grow(node_set *set, uint64_t count, sluice_error *err)
{
    node_set larger = {NULL, 256, set->count, set->has_zero};

    while (larger.room <= 2 * count)
        larger.room *= 2;
    PF_TRY(PF_NEW(larger.slots, larger.room, err));
    for (uint64_t i = 0; i < set->room; i++)
        if (set->slots[i])
            *slot_of(&larger, set->slots[i]) = set->slots[i];
    free(set->slots);
    *set = larger;
    return SLUICE_OK;
}

static sluice_status add_entries(node_set *set, const st_table_reader *reader, uint32_t fragment,
                                 const st_run_entry *entries, uint64_t count, sluice_error *err)
{
    for (const st_run_entry *entry = entries; entry < entries + count; entry++) {
        if (2 * set->count >= set->room)
            PF_TRY(grow(set, set->count, err));
        uint64_t *slot = slot_of(set, entry->hash);
        const bool is_known = entry->hash ? *slot != 0 : set->has_zero;
        if (is_known || st_table_reader_row_is_dead(reader, fragment, entry->position))
            continue;
        *slot = entry->hash;
        set->has_zero |= !entry->hash;
        set->count++;
    }
    return SLUICE_OK;
}

/* The endpoints of one fragment whose hashes are within `bounds`. */
static sluice_status add_fragment(node_set *set, st_table_reader *reader, uint32_t fragment, st_run_use use,
                                  const uint64_t bounds[2], sluice_error *err)
{
    const st_run_entry *entries = NULL;
    uint64_t count = 0;
    st_run_cursor cursor;
    st_run *run = NULL;

    PF_TRY(st_table_reader_run(reader, fragment, use, 0, &run, err));
    if (!run) {
        PF_TRY(st_table_reader_entries(reader, fragment, use, 0, &entries, &count, err));
        for (uint64_t i = 0; i < count; i++)
            if (entries[i].hash >= bounds[0] && entries[i].hash <= bounds[1])
                PF_TRY(add_entries(set, reader, fragment, &entries[i], 1, err));
        return SLUICE_OK;
    }
    PF_TRY(st_run_seek(run, bounds[0], bounds[1], &cursor, err));
    do {
        PF_TRY(st_run_next_many(&cursor, &entries, &count, err));
        PF_TRY(add_entries(set, reader, fragment, entries, count, err));
    } while (count > 0);
    return SLUICE_OK;
}

static sluice_status add_range(const endpoint_count *all, uint32_t range, node_set *set, sluice_error *err)
{
    const st_schema *schema = st_snapshot_view(all->job->seen)->schema;
    const uint64_t width = UINT64_MAX / all->ranges;
    const uint64_t bounds[2] = {range * width, range + 1 < all->ranges ? (range + 1) * width - 1 : UINT64_MAX};

    for (const st_type_def *edge = schema->types; edge < schema->types + schema->type_count; edge++)
        for (uint32_t end = 0; edge->edge && end < 2; end++) {
            st_table_reader *reader = NULL;
            if ((end ? edge->to : edge->from) != all->node)
                continue;
            PF_TRY(st_table_reader_get(all->job->seen, edge->table, &reader, err));
            for (uint32_t i = 0; i < st_table_reader_fragments(reader); i++)
                PF_TRY(add_fragment(set, reader, i, end ? ST_RUN_TO : ST_RUN_FROM, bounds, err));
        }
    return imp_check_in(all->job, err);
}

static sluice_status count_range(void *context, uint32_t range, sluice_error *err)
{
    endpoint_count *all = context;
    node_set set = {0};

    PF_TRY(imp_tally(all->job, &all->connected, sizeof all->connected, imp_merge_counts, err));
    PF_TRY(grow(&set, all->expected, err));
    const sluice_status status = add_range(all, range, &set, err);
    all->connected += set.count;
    free(set.slots);
    return status;
}

static sluice_status count_unconnected(imp_job *job, uint32_t node, uint64_t *ret_count, sluice_error *err)
{
    const st_schema *schema = st_snapshot_view(job->seen)->schema;
    endpoint_count all = {.job = job, .node = node};
    imp_tasks tasks = {.context = &all, .run = count_range, .reads_seen = true};
    uint64_t nodes = 0, endpoints = 0;

    PF_TRY(st_snapshot_count(job->seen, &schema->types[node], &nodes, err));
    for (const st_type_def *edge = schema->types; edge < schema->types + schema->type_count; edge++) {
        uint64_t rows = 0;
        if (edge->edge && (edge->from == node || edge->to == node))
            PF_TRY(st_snapshot_count(job->seen, edge, &rows, err));
        endpoints += rows * ((edge->from == node) + (edge->to == node));
    }
    PF_TRY(imp_count_workers(job, endpoints * ENDPOINT_BYTES, &tasks.workers, err));
    tasks.count = all.ranges = tasks.workers + (uint32_t)(nodes / RANGE_NODES);
    all.expected = (nodes < endpoints ? nodes : endpoints) / all.ranges;
    PF_TRY(imp_tasks_run(job, &tasks, err));
    *ret_count = nodes - (all.connected < nodes ? all.connected : nodes);
    return SLUICE_OK;
}

static const char *counted(imp_job *job, uint64_t count, const char *noun)
{
    return imp_format(job, "%llu %s%s", (unsigned long long)count, noun, count == 1 ? "" : "s");
}

/* ", 3 unconnected nodes (City: 3)"; "" without new node types. */
static sluice_status describe_unconnected(imp_job *job, const char **ret_text, sluice_error *err)
{
    const st_schema *schema = st_snapshot_view(job->seen)->schema;
    const char *list = "";
    uint64_t total = 0, types = 0, examined = 0;

    for (uint32_t i = 0; i < schema->type_count; i++) {
        uint64_t count = 0;
        if (schema->types[i].edge || (job->base && st_schema_find(job->base, schema->types[i].name)))
            continue;
        PF_TRY(count_unconnected(job, i, &count, err));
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
    sluice_error error = {0};

    if (job->call->op != &op_import_def)
        return;
    for (uint32_t i = 0; i < result->type_count; i++) {
        const st_type_def *type = st_schema_find(job->schema, result->types[i].name);
        rows[type && type->edge] += result->types[i].rows;
    }
    memcpy(job->loaded, rows, sizeof rows);
    job->unconnected = UINT64_MAX;
    imp_forget_reads(job);
    job->seen_path = path;
    /* The rows may be committed already, so a failure here must not fail the import. */
    if (path && !job->options.dry_run &&
        ((!job->graph && op_graph_open(path, PF_READ, &graph, &error) != SLUICE_OK) ||
         st_snapshot_open(graph ? graph : job->graph, branch, NULL, &job->seen, &error) != SLUICE_OK ||
         describe_unconnected(job, &unconnected, &error) != SLUICE_OK))
        op_warn(job->call, OP_WARN_UNCOUNTED, "unconnected nodes were not counted: %s", error.text);
    imp_forget_reads(job);
    st_graph_close(graph);
    const char *nodes = counted(job, rows[0], "node"), *edges = counted(job, rows[1], "edge");
    job->summary = job->base && job->options.mode == CO_LOAD_SYNC
                       ? imp_format(job, "result: %s and %s written, %s deleted%s", nodes, edges,
                                    counted(job, result->receipt.deleted, "row"), unconnected)
                       : imp_format(job, "result: %s, %s%s", nodes, edges, unconnected);
    if (job->dangling > 0)
        job->summary =
            imp_format(job, "%s, %s omitted", job->summary, counted(job, job->dangling, "dangling reference"));
}

void imp_put_summary(const imp_job *job, st_json *json)
{
    op_put_number(json, "nodes", job->loaded[0]);
    op_put_number(json, "edges", job->loaded[1]);
    if (job->dangling > 0 || imp_option(job, "omit-dangling")->given)
        op_put_number(json, "dangling", job->dangling);
    if (job->unconnected == UINT64_MAX)
        op_put_json(json, "unconnected", NULL);
    else
        op_put_number(json, "unconnected", job->unconnected);
}
