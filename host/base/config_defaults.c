/*
 * The settings that a graph inherits from the host's "defaults": limits, quota, maintenance and retention.
 *
 * Each setting comes from the graph if the graph states it, else from "defaults", else from config_built_in. The value
 * false states that a setting is off. An entry stores only the graph's own settings, so a changed default reaches every
 * graph at the next reload or start. A retention is inherited as a whole, since a mixture of two could expire history
 * that neither of them would.
 */
#include "host/base/config_parser.h"
#include "platform/s3/s3.h"
#include <stdio.h>
#include <string.h>

#define QUOTA_LEAST (UINT64_C(8) << 20) /* an empty graph has 4 MiB; with less it could not take a row */

const host_graph_config config_built_in = {
    .weight = 1,
    .max_jobs = 4,
    .queue = 64,
    .acknowledge = HOST_ACK_INHERITED,
    .maintenance = {.every_seconds = 600, .gc = {.on = true, .bytes = UINT64_C(1) << 20}}};

static bool is_false(const st_node *node)
{
    return node && node->kind == ST_NODE_BOOL && !node->boolean;
}

/* Records whether the graph states the setting. Returns its value, or NULL if it is absent or off. */
static const st_node *take_setting(const st_node *object, const char *name, host_setting setting,
                                   host_graph_config *graph)
{
    const st_node *node = st_node_member(object, name);
    if (node)
        graph->stated |= setting;
    return is_false(node) ? NULL : node;
}

/* ---- retention ---- */

static sluice_status read_history_limits(const config_parser *parser, const st_node *object, host_retention *into)
{
    const st_node *older = st_node_member(object, "older_than");
    PF_TRY(config_read_number(parser, object, "keep", 1, INT64_MAX, &into->keep));
    if (!older)
        return SLUICE_OK;
    uint64_t seconds = 0;
    PF_TRY(config_read_duration(parser, older, &seconds));
    if (older->length < sizeof into->older_than)
        memcpy(into->older_than, older->text, older->length + 1);
    else
        (void)snprintf(into->older_than, sizeof into->older_than, "%llus", (unsigned long long)seconds);
    return SLUICE_OK;
}

static sluice_status read_retention(const config_parser *parser, const st_node *object, host_retention *into)
{
    static const char *const names[] = {"keep", "older_than", "drop_metadata", "fit_quota", NULL};
    if (!object)
        return SLUICE_OK;
    PF_TRY(config_expect_members(parser, object, names));
    PF_TRY(read_history_limits(parser, object, into));
    if (!host_retention_has_limit(into))
        return config_plain_fault(parser, object,
                                  "a limit is missing: \"keep\" or \"older_than\"; false keeps all history");
    PF_TRY(config_read_flag(parser, object, "fit_quota", &into->fit_quota));
    return config_read_flag(parser, object, "drop_metadata", &into->drop_metadata);
}

/* ---- maintenance ---- */

static sluice_status read_branches(const config_parser *parser, const st_node *object, host_optimize_config *into)
{
    const st_node *list = st_node_member(object, "branches");
    if (!list) {
        into->branches[0] = strdup("main");
        into->branch_count = 1;
        return into->branches[0] ? SLUICE_OK : pf_fail_memory(parser->err);
    }
    PF_TRY(config_expect(parser, list, ST_NODE_ARRAY));
    if (list->count == 0 || list->count > HOST_BRANCHES_MAX)
        return config_plain_fault(parser, list, "1 to %u branches were expected", HOST_BRANCHES_MAX);
    for (const st_node *item = list->first; item; item = item->next) {
        PF_TRY(config_expect(parser, item, ST_NODE_STRING));
        if (item->length == 0 || strlen(item->text) != item->length)
            return config_plain_fault(parser, item, "invalid branch name");
        PF_TRY(config_copy_text(parser, item->text, &into->branches[into->branch_count]));
        into->branch_count++;
    }
    return SLUICE_OK;
}

static sluice_status read_optimize(const config_parser *parser, const st_node *object, host_optimize_config *into)
{
    static const char *const names[] = {"fragments", "edits", "dead_bytes", "branches", "compress", NULL};
    bool compress = false;
    into->on = object != NULL;
    if (!object)
        return SLUICE_OK;
    PF_TRY(config_expect_members(parser, object, names));
    PF_TRY(config_read_number(parser, object, "fragments", 2, INT32_MAX, &into->fragments));
    PF_TRY(config_read_number(parser, object, "edits", 1, INT32_MAX, &into->edits));
    PF_TRY(config_read_size(parser, object, "dead_bytes", 1, &into->dead_bytes));
    PF_TRY(config_read_flag(parser, object, "compress", &compress));
    into->keeps_compression = st_node_member(object, "compress") && !compress;
    if (into->fragments + into->edits + into->dead_bytes == 0)
        return config_plain_fault(parser, object, "a threshold is missing: \"fragments\", \"edits\" or \"dead_bytes\"");
    return read_branches(parser, object, into);
}

/* "keep" and "older_than" in "gc" are another way to state the retention. */
static sluice_status read_gc(const config_parser *parser, const st_node *object, host_graph_config *graph)
{
    static const char *const names[] = {"bytes", "keep", "older_than", NULL};
    host_gc_config *gc = &graph->maintenance.gc;
    host_retention retention = {0};
    if (!(graph->stated & HOST_SET_GC))
        return SLUICE_OK;
    gc->on = gc->requested = object != NULL;
    if (!object)
        return SLUICE_OK;
    PF_TRY(config_expect_members(parser, object, names));
    if (!st_node_member(object, "bytes"))
        return config_plain_fault(parser, object, "\"bytes\" is missing: the minimum space to free");
    PF_TRY(config_read_size(parser, object, "bytes", 1, &gc->bytes));
    PF_TRY(read_history_limits(parser, object, &retention));
    if (!host_retention_has_limit(&retention))
        return SLUICE_OK;
    if (graph->stated & HOST_SET_RETENTION)
        return config_plain_fault(parser, object, "\"retention\" is set too: remove \"keep\" and \"older_than\" here");
    graph->stated |= HOST_SET_RETENTION;
    graph->retention = retention;
    return SLUICE_OK;
}

static sluice_status read_maintenance(const config_parser *parser, const st_node *object, host_graph_config *graph)
{
    static const char *const names[] = {"every_seconds", "optimize", "gc", NULL};
    host_maintenance_config *into = &graph->maintenance;
    if (!object)
        return SLUICE_OK;
    if (is_false(object)) {
        graph->stated |= HOST_SET_OPTIMIZE | HOST_SET_GC;
        into->gc.on = false;
        return SLUICE_OK;
    }
    PF_TRY(config_expect_members(parser, object, names));
    if (object->count == 0)
        return config_plain_fault(parser, object, "a task is missing: \"optimize\" or \"gc\"");
    (void)take_setting(object, "every_seconds", HOST_SET_INTERVAL, graph);
    PF_TRY(config_read_number(parser, object, "every_seconds", 1, 2592000, &into->every_seconds));
    PF_TRY(read_optimize(parser, take_setting(object, "optimize", HOST_SET_OPTIMIZE, graph), &into->optimize));
    return read_gc(parser, take_setting(object, "gc", HOST_SET_GC, graph), graph);
}

/* ---- all settings ---- */

sluice_status config_read_inheritable(const config_parser *parser, const st_node *object, host_graph_config *graph)
{
    if (take_setting(object, "weight", HOST_SET_WEIGHT, graph))
        PF_TRY(config_read_u32(parser, object, "weight", 1, HOST_WEIGHT_MAX, &graph->weight));
    if (take_setting(object, "max_jobs", HOST_SET_MAX_JOBS, graph))
        PF_TRY(config_read_u32(parser, object, "max_jobs", 1, HOST_JOBS_MAX, &graph->max_jobs));
    if (take_setting(object, "queue", HOST_SET_QUEUE, graph))
        PF_TRY(config_read_u32(parser, object, "queue", 1, HOST_QUEUE_MAX, &graph->queue));
    if (take_setting(object, "memory", HOST_SET_MEMORY, graph))
        PF_TRY(config_read_size(parser, object, "memory", UINT64_C(64) << 20, &graph->memory));
    if (take_setting(object, "quota", HOST_SET_QUOTA, graph))
        PF_TRY(config_read_size(parser, object, "quota", QUOTA_LEAST, &graph->quota));
    if (take_setting(object, "deadline_seconds", HOST_SET_DEADLINE, graph))
        PF_TRY(config_read_number(parser, object, "deadline_seconds", 0, 31536000, &graph->deadline_seconds));
    PF_TRY(read_retention(parser, take_setting(object, "retention", HOST_SET_RETENTION, graph), &graph->retention));
    return read_maintenance(parser, st_node_member(object, "maintenance"), graph);
}

sluice_status config_read_defaults(const config_parser *parser, const st_node *object, host_graph_config *defaults)
{
    static const char *const names[] = {CONFIG_INHERITABLE, NULL};
    *defaults = config_built_in;
    if (!object)
        return SLUICE_OK;
    PF_TRY(config_expect_members(parser, object, names));
    return config_read_inheritable(parser, object, defaults);
}

void host_settings_inherit(host_graph_config *graph, const host_graph_config *defaults)
{
    const bool in_bucket = graph->path && pf_is_s3_url(graph->path);
    if (!(graph->stated & HOST_SET_WEIGHT))
        graph->weight = defaults->weight;
    if (!(graph->stated & HOST_SET_MAX_JOBS))
        graph->max_jobs = defaults->max_jobs;
    if (!(graph->stated & HOST_SET_QUEUE))
        graph->queue = defaults->queue;
    if (!(graph->stated & HOST_SET_MEMORY))
        graph->memory = defaults->memory;
    if (!(graph->stated & HOST_SET_QUOTA) && !in_bucket)
        graph->quota = defaults->quota;
    if (!(graph->stated & HOST_SET_DEADLINE))
        graph->deadline_seconds = defaults->deadline_seconds;
    if (!(graph->stated & HOST_SET_RETENTION))
        graph->retention = defaults->retention;
    if (!(graph->stated & HOST_SET_INTERVAL))
        graph->maintenance.every_seconds = defaults->maintenance.every_seconds;
    if (!(graph->stated & HOST_SET_OPTIMIZE))
        graph->maintenance.optimize = defaults->maintenance.optimize;
    if (!(graph->stated & HOST_SET_GC))
        graph->maintenance.gc = defaults->maintenance.gc;
    /* In a bucket, gc also evicts the leases of other machines and deletes old versions of objects. */
    if (in_bucket && !host_gc_is_requested(graph))
        graph->maintenance.gc.on = false;
}
