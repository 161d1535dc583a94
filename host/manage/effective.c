/*
 * Reports the settings that are in force for a graph after the host's defaults, in the form of the configuration.
 */
#include "host/backup/archive.h"
#include "host/manage/manage.h"

static void put_if_given(st_json *json, const char *name, uint64_t number)
{
    if (number > 0)
        op_put_number(json, name, number);
}

static void put_limit(st_json *json, const char *name, uint64_t limit)
{
    if (limit > 0)
        op_put_number(json, name, limit);
    else
        op_put_bool(json, name, false);
}

/* Begins the setting's object if it is on, and else writes false. Returns `on`. */
static bool begin_setting(st_json *json, const char *name, bool on)
{
    if (on)
        op_put_object(json, name);
    else
        op_put_bool(json, name, false);
    return on;
}

static void put_maintenance(st_json *json, const host_maintenance_config *maintenance)
{
    const host_optimize_config *optimize = &maintenance->optimize;
    op_put_object(json, "maintenance");
    op_put_number(json, "every_seconds", maintenance->every_seconds);
    if (begin_setting(json, "optimize", optimize->on)) {
        put_if_given(json, "fragments", optimize->fragments);
        put_if_given(json, "edits", optimize->edits);
        put_if_given(json, "dead_bytes", optimize->dead_bytes);
        if (optimize->keeps_compression)
            op_put_bool(json, "compress", false);
        op_put_array(json, "branches");
        for (uint32_t i = 0; i < optimize->branch_count; i++)
            st_json_text(json, optimize->branches[i]);
        st_json_array_end(json);
        st_json_object_end(json);
    }
    if (begin_setting(json, "gc", maintenance->gc.on)) {
        op_put_number(json, "bytes", maintenance->gc.bytes);
        st_json_object_end(json);
    }
    st_json_object_end(json);
}

void host_put_effective(st_json *json, const host_graph_config *config)
{
    op_put_object(json, "effective");
    put_limit(json, "weight", config->weight);
    put_limit(json, "max_jobs", config->max_jobs);
    put_limit(json, "queue", config->queue);
    put_limit(json, "memory", config->memory);
    put_limit(json, "quota", config->quota);
    put_limit(json, "deadline_seconds", config->deadline_seconds);
    if (config->refuses_writes)
        op_put_bool(json, "read_only", true);
    put_maintenance(json, &config->maintenance);
    host_put_retention(json, &config->retention);
    st_json_object_end(json);
}
