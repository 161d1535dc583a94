/*
 * Snapshots: pinned states, and what is asked of them by key.
 */
#include "lib/snapshot.h"
#include "ops/read/node.h"
#include "ops/read/walk.h"
#include <stdlib.h>
#include <string.h>

sluice_status lib_snapshot_wrap(sluice_graph *graph, st_snapshot *inner, sluice_snapshot **ret_snapshot,
                                sluice_error *err)
{
    *ret_snapshot = malloc(sizeof **ret_snapshot);
    if (!*ret_snapshot) {
        st_snapshot_close(inner);
        return pf_fail_memory(err);
    }
    **ret_snapshot = (sluice_snapshot){.graph = graph, .snapshot = inner, .holds = 1};
    lib_graph_hold(graph);
    return SLUICE_OK;
}

sluice_status sluice_snapshot_open(sluice_graph *graph, const char *branch, const char *at,
                                   sluice_snapshot **ret_snapshot, sluice_error *err)
{
    PF_TRY(lib_need(ret_snapshot, "ret_snapshot", err));
    *ret_snapshot = NULL;
    LIB_ENTER(graph, err);
    st_snapshot *inner = NULL;
    PF_TRY(st_snapshot_open(graph->graph, branch, at, &inner, err));
    return lib_snapshot_wrap(graph, inner, ret_snapshot, err);
}

static void close_snapshot(void *handle)
{
    lib_snapshot_release(handle);
}

void sluice_snapshot_close(sluice_snapshot *snapshot)
{
    if (snapshot)
        lib_guard_defer(&snapshot->graph->guard, &snapshot->closer, close_snapshot, snapshot);
}

void sluice_snapshot_place(const sluice_snapshot *snapshot, sluice_place *ret_place)
{
    const st_view *view = st_snapshot_view(snapshot->snapshot);
    *ret_place = (sluice_place){.generation = view->generation, .index = view->index, .time_us = view->head_time_us};
    pf_id_text(&view->head, ret_place->commit);
}

sluice_status sluice_snapshot_schema(sluice_snapshot *snapshot, char **ret_json, size_t *ret_length, sluice_error *err)
{
    pf_buffer text = {0};
    PF_TRY(lib_need(ret_json, "ret_json", err));
    *ret_json = NULL;
    LIB_ENTER_SNAPSHOT(snapshot, err);
    sluice_status status = st_schema_format(st_snapshot_view(snapshot->snapshot)->schema, &text, err);
    if (status == SLUICE_OK)
        return lib_give(&text, ret_json, ret_length, err);
    pf_buffer_free(&text);
    return status;
}

sluice_status sluice_count(sluice_snapshot *snapshot, const char *type, uint64_t *ret_rows, sluice_error *err)
{
    st_source *source = NULL;
    PF_TRY(lib_need(ret_rows, "ret_rows", err));
    *ret_rows = 0;
    LIB_ENTER_SNAPSHOT(snapshot, err);
    PF_TRY(lib_need(type, "the type", err));
    PF_TRY(st_source_open_given(snapshot->snapshot, type, ST_WANT_ANY, &source, err));
    const sluice_status status = st_source_count(source, ret_rows, err);
    st_source_close(source);
    return status;
}

/* ---- one node ---- */

sluice_status sluice_get(sluice_snapshot *snapshot, const char *type, const char *key_text, char **ret_json,
                         size_t *ret_length, sluice_error *err)
{
    st_source *source = NULL;
    st_json json;
    pf_buffer text = {0};
    bool found = false;
    sluice_status status;
    PF_TRY(lib_need(ret_json, "ret_json", err));
    *ret_json = NULL;
    if (ret_length)
        *ret_length = 0;
    LIB_ENTER_SNAPSHOT(snapshot, err);
    PF_TRY(lib_need(type, "the type", err));
    PF_TRY(lib_need(key_text, "the key", err));
    PF_TRY(st_source_open_given(snapshot->snapshot, type, ST_WANT_NODES, &source, err));
    st_json_begin(&json, &text);
    st_json_object(&json);
    PF_GOTO(status, done, op_get_node(source, key_text, true, &json, &found, err));
    if (!found)
        goto done;
    st_json_object_end(&json);
    PF_GOTO(status, done, st_json_end(&json, false, err));
    status = lib_give(&text, ret_json, ret_length, err);
done:
    pf_buffer_free(&text);
    st_source_close(source);
    return status;
}

/* ---- neighbours ---- */

typedef struct neighbor_walk {
    lib_guard *guard;
    sluice_neighbor_fn *each; /* one of these two is NULL */
    sluice_captioned_neighbor_fn *each_captioned;
    void *context;
    op_walk names;
    pf_buffer key, caption, scratch;
    bool stopped;
} neighbor_walk;

static sluice_status tell_neighbor(void *context, const st_hop *hop, sluice_error *err)
{
    neighbor_walk *walk = context;
    const char *type = NULL;
    PF_TRY(op_walk_node_type(&walk->names, &hop->node, &type, err));
    walk->key.length = 0;
    PF_TRY(st_key_to_json(hop->node.members, hop->node.count, hop->node.row, &walk->key, err));
    PF_TRY(pf_buffer_append(&walk->key, "", 1, err));
    const char *key = (const char *)walk->key.data, *caption = NULL;
    if (walk->each_captioned && st_has_generated_key(hop->node.type)) {
        PF_TRY(op_walk_caption(&walk->names, &hop->node, &walk->scratch, &walk->caption, err));
        PF_TRY(pf_buffer_append(&walk->caption, "", 1, err));
        caption = (const char *)walk->caption.data;
    }
    lib_guard_unlock(walk->guard);
    if (walk->each_captioned)
        walk->stopped = !walk->each_captioned(walk->context, type, key, hop->depth, caption);
    else
        walk->stopped = !walk->each(walk->context, type, key, hop->depth);
    lib_guard_lock(walk->guard);
    return walk->stopped ? pf_fail(err, SLUICE_CANCELLED, "stopped by the caller") : SLUICE_OK;
}

static sluice_status walk_neighbors(sluice_snapshot *snapshot, const char *type, const char *key_text,
                                    const sluice_neighbor_options *options, neighbor_walk walk, sluice_error *err)
{
    static const st_direction directions[] = {[SLUICE_OUT] = ST_OUT, [SLUICE_IN] = ST_IN, [SLUICE_BOTH] = ST_BOTH};
    const sluice_neighbor_options given = options ? *options : (sluice_neighbor_options){0};
    sluice_error failure = {0};
    LIB_ENTER_SNAPSHOT(snapshot, err);
    walk.guard = entered;
    walk.names.snapshot = snapshot->snapshot;
    PF_TRY(lib_need(type, "the type", err));
    PF_TRY(lib_need(key_text, "the key", err));
    if (!walk.each_captioned)
        PF_TRY(lib_need((const void *)(uintptr_t)walk.each, "the function", err));
    if ((unsigned)given.direction > SLUICE_BOTH)
        return pf_fail(err, SLUICE_USAGE, "there is no such direction");
    st_traversal how = {.direction = directions[given.direction],
                        .depth = given.depth ? given.depth : 1,
                        .each = tell_neighbor,
                        .context = &walk};
    sluice_status status = op_walk_find(&walk.names, &walk.names.start, type, key_text, true, &failure);
    if (status == SLUICE_OK)
        status = op_walk_run(&walk.names, &given.edge, given.edge != NULL, how, &failure);
    pf_buffer_free(&walk.key);
    pf_buffer_free(&walk.caption);
    pf_buffer_free(&walk.scratch);
    op_walk_free(&walk.names);
    if (status == SLUICE_OK || walk.stopped)
        return SLUICE_OK;
    if (err)
        *err = failure;
    return status;
}

sluice_status sluice_neighbors(sluice_snapshot *snapshot, const char *type, const char *key_text,
                               const sluice_neighbor_options *options, sluice_neighbor_fn *each, void *context,
                               sluice_error *err)
{
    return walk_neighbors(snapshot, type, key_text, options, (neighbor_walk){.each = each, .context = context}, err);
}

sluice_status sluice_neighbors_captioned(sluice_snapshot *snapshot, const char *type, const char *key_text,
                                         const sluice_neighbor_options *options, sluice_captioned_neighbor_fn *each,
                                         void *context, sluice_error *err)
{
    const neighbor_walk walk = {.each_captioned = each, .context = context};
    return walk_neighbors(snapshot, type, key_text, options, walk, err);
}
