/*
 * A branch's folder and its log.
 */
#include "platform/array.h"
#include "platform/join.h"
#include "store/graph/internal.h"

#include "platform/check.h"
#include "store/bucket/bucket.h"
#include "store/format/json.h"
#include "store/graph/parent_log.h"
#include "store/graph/upgrade.h"
#include "store/log/parked.h"
#include "store/log/prefix.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define UPGRADE_WAIT_MS 30000

void st_branch_folder(uint64_t incarnation, char *ret_path)
{
    (void)PF_JOIN(ret_path, 64, "branches/", PF_DECIMAL(incarnation));
}

sluice_status st_branch_make_on(pf_volume *volume, uint64_t incarnation, uint64_t number, const pf_sha256 *digest,
                                const pf_buffer *opening_manifest, const pf_buffer *opening_attachments,
                                sluice_error *err)
{
    char folder[64], path[80];

    PF_ASSERT(incarnation > 0);
    st_branch_folder(incarnation, folder);
    PF_TRY(pf_make_folder(volume, folder, err));
    (void)snprintf(path, sizeof(path), "%s/pins", folder);
    PF_TRY(st_make_file(volume, path, NULL, 0, err));
    /* A graph may get many branches besides main, and most have few commits. */
    const uint64_t room = incarnation == ST_MAIN_INCARNATION ? (uint64_t)ST_SEGMENT_FIRST : ST_IDLE_ROOM;
    PF_TRY(st_log_make(volume, folder, room, incarnation, number, digest, opening_manifest, opening_attachments, err));
    return pf_sync_dir(volume, "branches", err);
}

sluice_status st_branch_make(st_graph *graph, uint64_t incarnation, uint64_t number, const pf_sha256 *digest,
                             const pf_buffer *opening_manifest, const pf_buffer *opening_attachments, sluice_error *err)
{
    st_log *control = NULL;
    PF_TRY(st_control_log(graph, &control, err));
    if (st_log_version(control) < ST_FORMAT)
        PF_TRY(st_graph_upgrade(graph, pf_deadline_in_ms(UPGRADE_WAIT_MS), err));
    return st_branch_make_on(graph->volume, incarnation, number, digest, opening_manifest, opening_attachments, err);
}

sluice_status st_branch_hold(st_graph *graph, uint64_t incarnation, pf_file **ret_pins, sluice_error *err)
{
    char folder[64], path[80];
    sluice_error probe = {0};
    *ret_pins = NULL;
    st_branch_folder(incarnation, folder);
    (void)snprintf(path, sizeof(path), "%s/pins", folder);
    sluice_status status = pf_open(graph->volume, path, PF_READ, ret_pins, &probe);
    if (status == SLUICE_NOT_FOUND)
        return SLUICE_OK;
    if (status == SLUICE_OK)
        status = pf_lock(*ret_pins, 0, 1, PF_LOCK_SHARED, pf_deadline_in_ms(10000), &probe);
    if (status == SLUICE_OK)
        return SLUICE_OK;
    (void)pf_close(*ret_pins, NULL); /* only looked at */
    *ret_pins = NULL;
    if (err)
        *err = probe;
    return status;
}

typedef struct folder_walk {
    st_branch_fn *each;
    void *context;
} folder_walk;

static sluice_status on_folder(void *context, const char *name, pf_kind kind, sluice_error *err)
{
    const folder_walk *walk = context;
    uint64_t incarnation;
    if (kind != PF_KIND_FOLDER || !st_json_text_is_u64(name, &incarnation) || incarnation == 0)
        return SLUICE_OK;
    return walk->each(walk->context, incarnation, err);
}

sluice_status st_branch_list(st_graph *graph, st_branch_fn *each, void *context, sluice_error *err)
{
    folder_walk walk = {each, context};
    return pf_list(graph->volume, "branches", on_folder, &walk, err);
}

sluice_status st_graph_open_log(st_graph *graph, const char *folder, uint64_t incarnation, st_log **ret_log,
                                sluice_error *err)
{
    const st_log_cut *cut = graph->cut ? st_cut_find_log(graph->cut, incarnation) : NULL;
    if (cut)
        return st_log_open_at(graph->volume, folder, cut, ret_log, err);
    if (!graph->damaged)
        return st_log_open(graph->volume, folder, incarnation, graph->access, ret_log, err);
    uint64_t seen = 0;
    sluice_status status = st_log_open_damaged(graph->volume, folder, incarnation, ret_log, &seen, err);
    if (incarnation != 0 && seen > graph->seen) /* control/ has numbers of its own */
        graph->seen = seen;
    return status;
}

static sluice_status add_log(st_graph *graph, uint64_t incarnation, bool read_only, sluice_error *err)
{
    char folder[64];
    st_log *log;
    PF_TRY(PF_RESIZE(graph->logs, (size_t)graph->log_count + 1, err));
    st_branch_folder(incarnation, folder);
    PF_TRY(read_only ? st_log_open(graph->volume, folder, incarnation, PF_READ, &log, err)
                     : st_graph_open_log(graph, folder, incarnation, &log, err));
    if (pf_number_map_add(&graph->log_positions, incarnation, graph->log_count, err) != SLUICE_OK) {
        st_log_close(log);
        return SLUICE_RESOURCE_LIMIT;
    }
    graph->logs[graph->log_count++] = (st_open_log){.incarnation = incarnation, .log = log, .read_only = read_only};
    return SLUICE_OK;
}

static sluice_status reopen_for_writing(st_graph *graph, st_open_log *open, sluice_error *err)
{
    char folder[64];
    st_log *log;
    PF_TRY(st_log_refresh(open->log, err)); /* only the old one can detect a restore in place */
    st_branch_folder(open->incarnation, folder);
    PF_TRY(st_graph_open_log(graph, folder, open->incarnation, &log, err));
    st_log_close(open->log);
    open->log = log;
    open->read_only = false;
    return SLUICE_OK;
}

static sluice_status get_log(st_graph *graph, uint64_t incarnation, bool read_only, st_log **ret_log, sluice_error *err)
{
    size_t at = pf_number_map_find(&graph->log_positions, incarnation);
    if (at == PF_NO_POSITION) {
        at = graph->log_count;
        PF_TRY(add_log(graph, incarnation, read_only, err));
    }
    st_open_log *open = &graph->logs[at];
    if (open->read_only && !read_only)
        PF_TRY(reopen_for_writing(graph, open, err));
    open->used = ++graph->log_uses;
    PF_TRY(st_log_unpark(open->log, err));
    *ret_log = open->log;
    return SLUICE_OK;
}

sluice_status st_graph_log(st_graph *graph, uint64_t incarnation, st_log **ret_log, sluice_error *err)
{
    return get_log(graph, incarnation, false, ret_log, err);
}

sluice_status st_graph_log_for_reading(st_graph *graph, uint64_t incarnation, st_log **ret_log, sluice_error *err)
{
    /* A transaction on an object store rewinds all logs of its handle. */
    const bool read_only = graph->access == PF_WRITE && !graph->damaged && !st_is_bucket(graph->volume);
    return get_log(graph, incarnation, read_only, ret_log, err);
}

void st_graph_close_log(st_graph *graph, st_log *log)
{
    if (log && !st_is_bucket(graph->volume))  /* which changes only in transactions */
        (void)st_log_store_prefix(log, NULL); /* without it, the next writer computes the digests */
    st_log_close(log);
}

void st_graph_keep_logs(st_graph *graph, uint32_t count)
{
    while (graph->log_count > count)
        st_graph_close_log(graph, graph->logs[--graph->log_count].log);
    pf_number_map_clear(&graph->log_positions);
    for (uint32_t i = 0; i < graph->log_count; i++)
        PF_ALWAYS(pf_number_map_add(&graph->log_positions, graph->logs[i].incarnation, i, NULL) == SLUICE_OK);
}

static int last_used_first(const void *a, const void *b)
{
    return pf_compare_u64(&((const st_open_log *)b)->used, &((const st_open_log *)a)->used);
}

void st_graph_close_idle_logs(st_graph *graph)
{
    if (graph->log_count <= ST_IDLE_LOGS)
        return;
    qsort(graph->logs, graph->log_count, sizeof *graph->logs, last_used_first);
    st_graph_keep_logs(graph, ST_IDLE_LOGS);
}
