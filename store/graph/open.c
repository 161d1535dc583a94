/*
 * Opening a graph. Reading classifies the filesystem and writes nothing; nothing that is merely advisory denies
 * opening, and no log is read before it is asked for, so that a damaged branch is that branch's matter alone.
 */
#include "store/fragment/key_directory.h"
#include "store/graph/internal.h"

#include "platform/check.h"
#include "platform/reason.h"
#include "platform/s3/s3.h"
#include "platform/volume/parking.h"
#include "store/bucket/bucket.h"
#include "store/format/json.h"
#include "store/graph/calls.h"
#include "store/graph/creation_hint.h"
#include "store/graph/increment.h"
#include "store/graph/term.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static sluice_status no_graph(pf_volume *volume, sluice_status status, const sluice_error *why, sluice_error *err)
{
    pf_stat stat;
    if (status != SLUICE_NOT_FOUND) {
        if (err)
            *err = *why;
        return status;
    }
    pf_fail(err, SLUICE_UNSUPPORTED_FORMAT, "the directory is not a graph: it has no file FORMAT");
    if (pf_stat_path(volume, ST_BACKUP_NEW, &stat, NULL) == SLUICE_OK)
        pf_hint(err, "it holds an interrupted `backup`: run the same `backup` again");
    else if (pf_stat_path(volume, ST_INFO_FILE, &stat, NULL) == SLUICE_OK &&
             pf_stat_path(volume, ST_FORMAT_NEW, &stat, NULL) == SLUICE_NOT_FOUND)
        st_format_hint_at_repair(err);
    else {
        pf_hint(err, "use the directory that `init` created; if `init` was interrupted, run the same `init` again");
        pf_set_reason(err, PF_REASON_NO_GRAPH);
    }
    return SLUICE_UNSUPPORTED_FORMAT;
}

/* A backup into this folder that was cut short: to writers, which put the folder back first. */
static sluice_status put_back(st_graph *graph, sluice_error *err)
{
    lk_lockfile *lock = NULL;
    st_cut before = {0};
    sluice_error local = {0};
    PF_TRY(lk_lockfile_open(graph->volume, ST_GRAPH_LOCKS, &lock, err));
    sluice_status status = lk_take(lock, LK_GRAPH_BACKUP, PF_LOCK_EXCLUSIVE, PF_AT_ONCE, &local);
    if (status == SLUICE_LIVE_WRITER_CONTENTION) {
        status = pf_fail(err, SLUICE_WRITER_BUSY, "a backup is being written into this graph");
        pf_hint(err, "wait for it to finish; the previous state remains readable");
        goto done;
    }
    if (status == SLUICE_OK)
        status = st_cut_read_before(graph, &before, &local);
    if (status == SLUICE_OK)
        status = st_cut_put_back(graph->volume, &before, &local);
    else if (status == SLUICE_NOT_FOUND) /* finished meanwhile */
        status = SLUICE_OK;
    if (status != SLUICE_OK && err)
        *err = local;
done:
    st_cut_free(&before);
    lk_lockfile_close(lock);
    return status;
}

static sluice_status look_for_backup(st_graph *graph, sluice_error *err)
{
    bool there = false;
    PF_TRY(pf_is_there(graph->volume, ST_BACKUP_BEFORE, &there, err));
    if (!there)
        return SLUICE_OK;
    if (graph->access == PF_WRITE)
        return put_back(graph, err);
    sluice_error local = {0};
    if (!graph->owned_cut && !(graph->owned_cut = calloc(1, sizeof(*graph->owned_cut))))
        return pf_fail_memory(err);
    sluice_status status = st_cut_read_before(graph, graph->owned_cut, &local);
    if (status == SLUICE_OK)
        graph->cut = graph->owned_cut;
    if (status == SLUICE_OK || status == SLUICE_NOT_FOUND) /* finished meanwhile */
        return SLUICE_OK;
    if (err)
        *err = local;
    return status;
}

static void close_logs(st_graph *graph)
{
    st_graph_keep_logs(graph, 0);
    st_graph_close_log(graph, graph->control);
    graph->control = NULL;
}

/* After an error, the next call checks again. */
static sluice_status reopen_logs(st_graph *graph, sluice_error *err)
{
    close_logs(graph);
    graph->cut = NULL;
    if (graph->owned_cut)
        st_cut_free(graph->owned_cut);
    PF_TRY(look_for_backup(graph, err));
    if (!graph->cut) {
        free(graph->owned_cut);
        graph->owned_cut = NULL;
    }
    return SLUICE_OK;
}

sluice_status st_graph_reload(st_graph *graph, bool *ret_fixed, sluice_error *err)
{
    PF_ASSERT(graph->access == PF_READ && !graph->borrowed);
    st_graph_forget(graph, ST_KEPT_HEADS);
    graph->now_at = graph->old_receipts.newest = graph->used_ids.first = 0;
    PF_TRY(reopen_logs(graph, err));
    *ret_fixed = graph->cut != NULL;
    return SLUICE_OK;
}

sluice_status st_graph_begin_call(st_graph *graph, bool nested, sluice_error *err)
{
    st_bucket_set_fresh(graph->volume, false); /* an outer call has read ROOT, but before this one began */
    if (nested)
        return SLUICE_OK;
    st_graph_close_idle_logs(graph);
    return graph->owned_cut ? reopen_logs(graph, err) : SLUICE_OK; /* that backup may have finished */
}

void st_graph_trim(st_graph *graph)
{
    st_graph_forget(graph, ST_KEPT_FILES);
    st_graph_forget(graph, ST_KEPT_PINS);
    st_ref_forget(graph);
    lk_lockfile_close(graph->control_locks);
    graph->control_locks = NULL;
    pf_volume_park(graph->volume);
}

void st_graph_release_history(st_graph *graph)
{
    if (st_is_bucket(graph->volume))
        return;
    st_graph_forget(graph, ST_KEPT_RECORDS);
    st_graph_forget(graph, ST_KEPT_RECEIPTS);
    st_graph_keep_logs(graph, 0);
}

sluice_status st_graph_open_on(pf_volume *volume, pf_access access, st_graph **ret_graph, sluice_error *err)
{
    st_graph_info info = {0};
    sluice_error local = {0};
    sluice_status status;
    st_graph *graph = calloc(1, sizeof(*graph));

    if (!graph) {
        pf_volume_close(volume);
        return pf_fail_memory(err);
    }
    graph->volume = volume;
    graph->access = access;
    status = st_format_read(volume, &(unsigned){0}, &local);
    if (status != SLUICE_OK) {
        status = no_graph(volume, status, &local, err);
        goto failed;
    }
    PF_GOTO(status, failed, st_info_read(volume, &info, err));
    graph->id = info.id;
    PF_GOTO(status, failed, look_for_backup(graph, err));
    /* Who made the graph may have died before its name was durable; nothing may be acknowledged in it before that. */
    if (access == PF_WRITE)
        PF_GOTO(status, failed, pf_sync_dir(volume, "", err));
    graph->mode = info.mode;
    graph->is_clone = info.is_clone;
    graph->is_writable_clone = info.is_writable_clone;
    if (pf_volume_is_sim(volume))
        graph->filesystem = (pf_filesystem){.class_name = "sim", .journal = true};
    if (st_is_bucket(volume))
        graph->filesystem = (pf_filesystem){.class_name = "s3", .journal = true};
    *ret_graph = graph;
    return SLUICE_OK;
failed:
    st_graph_close(graph);
    return status;
}

static sluice_status open_in_bucket(const char *url, pf_access access, st_graph **ret_graph, sluice_error *err)
{
    pf_volume *volume = NULL;
    PF_TRY(st_bucket_open(url, access, &volume, err));
    bool is_graph = st_bucket_sequence(volume) > 0;
    sluice_status status = access == PF_WRITE ? st_term_admit(volume, NULL, err) : SLUICE_OK;
    if (status == SLUICE_OK && st_bucket_term(volume).guarded) /* it may have nothing but its term */
        status = pf_is_there(volume, ST_FORMAT_FILE, &is_graph, err);
    if (status == SLUICE_OK && is_graph)
        return st_graph_open_on(volume, access, ret_graph, err);
    pf_volume_close(volume);
    PF_TRY(status);
    pf_fail_private(err, SLUICE_NOT_FOUND, "there is no graph at this address", "there is no graph at %s", url);
    pf_hint(err, "check the address and AWS_ENDPOINT_URL; " ST_CREATION_HINT);
    pf_set_reason(err, PF_REASON_NO_GRAPH);
    return SLUICE_NOT_FOUND;
}

sluice_status st_graph_open(const char *path, pf_access access, st_graph **ret_graph, sluice_error *err)
{
    pf_filesystem filesystem = {0};
    pf_volume *volume = NULL;
    pf_stat stat;
    char evidence[4096];

    if (pf_is_s3_url(path))
        return open_in_bucket(path, access, ret_graph, err);
    /* Opened before it is judged, so that a missing folder and a link on the way are said as such; nothing is written.
     */
    sluice_status status = pf_volume_open(path, access, &volume, err);
    if (status == SLUICE_NOT_FOUND && err && !err->hint[0]) {
        pf_hint(err, "check the path; " ST_CREATION_HINT);
        pf_set_reason(err, PF_REASON_NO_GRAPH);
    }
    PF_TRY(status);
    status = pf_preflight_classify(path, access, &filesystem, err);
    if (status == SLUICE_OK && access == PF_WRITE)
        status = st_term_admit(volume, NULL, err);
    if (status != SLUICE_OK) {
        pf_volume_close(volume);
        return status;
    }
    PF_TRY(st_graph_open_on(volume, access, ret_graph, err));
    (*ret_graph)->filesystem = filesystem;
    if (access == PF_READ)
        return SLUICE_OK;
    int length = snprintf(evidence, sizeof(evidence), "%s/cache", path);
    bool keep = length > 0 && (size_t)length < sizeof(evidence) &&
                pf_stat_path(volume, "cache", &stat, NULL) == SLUICE_OK && stat.kind == PF_KIND_FOLDER;
    status = pf_preflight_probe(path, keep ? evidence : NULL, err);
    /* After a reboot on a full disk, gc and recovery must still get past the probe: it borrows the reserve's space. */
    if ((status == SLUICE_NO_SPACE || status == SLUICE_QUOTA) && st_reserve_release(*ret_graph, NULL) == SLUICE_OK) {
        pf_error_clear(err);
        status = pf_preflight_probe(path, NULL, err);
        (void)st_reserve_rebuild(*ret_graph, NULL); /* else the next gc does */
    }
    if (status == SLUICE_OK)
        status = st_graph_restore_directories(*ret_graph, err);
    if (status != SLUICE_OK) {
        st_graph_close(*ret_graph);
        *ret_graph = NULL;
    }
    return status;
}

void st_graph_close(st_graph *graph)
{
    if (!graph)
        return;
    for (unsigned i = ST_KEPT_KINDS; i-- > 0;)
        if (graph->kept[i].data)
            graph->kept[i].release(graph->kept[i].data);
    st_directories_forget(graph->volume);
    st_ref_forget(graph);
    close_logs(graph);
    lk_lockfile_close(graph->control_locks);
    if (!graph->borrowed)
        pf_volume_close(graph->volume);
    if (graph->owned_cut)
        st_cut_free(graph->owned_cut);
    free(graph->owned_cut);
    free(graph->logs);
    pf_number_map_free(&graph->log_positions);
    pf_number_map_free(&graph->durable_refs);
    pf_number_map_free(&graph->old_receipts.by_incarnation);
    pf_number_map_free(&graph->old_receipts.by_name);
    free(graph->old_receipts.items);
    pf_number_map_free(&graph->used_ids.positions);
    free(graph->used_ids.items);
    pf_buffer_free(&graph->receipt_index.entries);
    pf_buffer_free(&graph->offered);
    pf_buffer_free(&graph->last_schema.text.bytes);
    pf_buffer_free(&graph->last_schema.base.bytes);
    st_schema_free(graph->last_schema.decoded);
    if (graph->last_schema.stream)
        (void)pf_sha256_end(graph->last_schema.stream);
    st_control_free(&graph->now);
    free(graph);
}

pf_volume *st_graph_volume(st_graph *graph)
{
    return graph->volume;
}

const pf_id *st_graph_id(const st_graph *graph)
{
    return &graph->id;
}

st_write_mode st_graph_mode(const st_graph *graph)
{
    return graph->mode;
}

sluice_status st_graph_info_of(pf_volume *volume, pf_id *ret_id, st_write_mode *ret_mode, sluice_error *err)
{
    st_graph_info info = {0};
    PF_TRY(st_info_read(volume, &info, err));
    *ret_id = info.id;
    *ret_mode = info.mode;
    return SLUICE_OK;
}

pf_access st_graph_access(const st_graph *graph)
{
    return graph->access;
}

const pf_filesystem *st_graph_filesystem(const st_graph *graph)
{
    return &graph->filesystem;
}

const void **st_graph_writers(st_graph *graph)
{
    return &graph->writers;
}

pf_ledger *st_graph_ledger(st_graph *graph)
{
    if (!graph->ledger.budgets->ledger)
        pf_ledger_init(&graph->ledger, NULL);
    return &graph->ledger;
}

st_kept *st_graph_kept(st_graph *graph, st_kept_kind kind)
{
    return &graph->kept[kind];
}

void *st_graph_keep(st_graph *graph, st_kept_kind kind, size_t size, void (*release)(void *data))
{
    st_kept *kept = st_graph_kept(graph, kind);
    if (!kept->data)
        *kept = (st_kept){.data = calloc(1, size), .release = release};
    return kept->data;
}

void st_graph_forget(st_graph *graph, st_kept_kind kind)
{
    st_kept *kept = st_graph_kept(graph, kind);
    if (kept->data)
        kept->release(kept->data);
    *kept = (st_kept){0};
}

pf_id st_graph_new_id(st_graph *graph)
{
    return pf_id_from_pool(&graph->ids);
}

pf_id st_graph_new_operation(st_graph *graph)
{
    return pf_id_tag_generated(st_graph_new_id(graph));
}

static sluice_status count_unknown(void *context, const char *name, pf_kind kind, sluice_error *err)
{
    (void)err;
    if (!st_layout_knows(name, kind))
        ++*(uint64_t *)context;
    return SLUICE_OK;
}

sluice_status st_graph_unknown_entries(st_graph *graph, uint64_t *ret_count, sluice_error *err)
{
    *ret_count = 0;
    return pf_list(graph->volume, "", count_unknown, ret_count, err);
}
