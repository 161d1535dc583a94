/*
 * Keeps direct writers out of the graphs of a host that is not the primary, and out of pending graphs (host/backup/archive.h).
 *
 * The graphs' fences (store/graph/term.h) are derived from the directory's role, and are not synced: each change of the role
 * and each start sets all of them again. A commit that slips past one is set aside like any other uncopied commit.
 *
 * It also guards (host/catalog/guards.h) the graphs that a restore or promotion leaves to a host, which may start much later.
 */
#include "host/backup/archive.h"
#include "host/disk/document.h"
#include "host/disk/entry.h"
#include "host/disk/pending.h"
#include "host/request/call.h"
#include "platform/files/user_tree.h"
#include "platform/s3/s3.h"
#include "store/graph/guard.h"
#include "store/graph/term.h"
#include <stdio.h>

/* Two configurations on one machine may list the same path. */
sluice_status host_check_not_shared(const host_config *config, const char *path, sluice_error *err)
{
    char *hint = NULL;
    pf_buffer socket = {0};
    co_call *other = NULL;
    if (asprintf(&hint, "%s/cache/host", path) < 0)
        return pf_fail_memory(err);
    const bool shared = pf_input_read_all(hint, PF_SOCKET_PATH_MAX, &socket, NULL) == SLUICE_OK &&
                        pf_buffer_append(&socket, "", 1, NULL) == SLUICE_OK &&
                        strcmp((const char *)socket.data, config->socket) != 0 &&
                        co_call_open((const char *)socket.data, true, &other, &(sluice_error){0}) == SLUICE_OK;
    co_call_close(other);
    pf_buffer_free(&socket);
    free(hint);
    if (!shared)
        return SLUICE_OK;
    pf_fail(err, SLUICE_LIVE_WRITER_CONTENTION, "another supervisor hosts the graph");
    pf_hint(err, "give it a separate \"path\" in this host's configuration");
    return SLUICE_LIVE_WRITER_CONTENTION;
}

sluice_status host_writers_fence_at(const char *path, bool fenced, sluice_error *err)
{
    pf_volume *volume = NULL;
    if (pf_is_s3_url(path) || pf_volume_open(path, PF_WRITE, &volume, NULL) != SLUICE_OK) /* nor can a writer */
        return SLUICE_OK;
    const sluice_status status = st_fence_set(volume, fenced, err);
    pf_volume_close(volume);
    return status;
}

/* ---- guards ---- */

/* A killed attempt may have stored the guard without flushing it. A host that runs flushes the guards that it finds. */
static sluice_status set_guard(const host_config *config, const host_graph_config *graph, const char *path,
                               bool host_runs, sluice_error *err)
{
    const host_acknowledge acknowledge =
        graph->acknowledge == HOST_ACK_INHERITED ? config->backup.acknowledge : graph->acknowledge;
    st_guard guard = {.is_set = true, .copied_since_us = acknowledge == HOST_ACK_COPIED ? ST_GUARD_NOT_YET : 0};
    pf_volume *volume = NULL;
    if (pf_is_s3_url(path) || (acknowledge != HOST_ACK_COPIED && !graph->refuses_writes))
        return SLUICE_OK;
    (void)snprintf(guard.host, sizeof guard.host, "%s", config->socket);
    (void)snprintf(guard.name, sizeof guard.name, "%s", graph->name);
    PF_TRY(pf_volume_open(path, PF_WRITE, &volume, err));
    const bool was_set = st_guard_read(volume).is_set;
    sluice_status status = was_set ? SLUICE_OK : st_guard_store(volume, &guard, err);
    if (status == SLUICE_OK && !(was_set && host_runs))
        status = st_guard_flush(volume, err);
    pf_volume_close(volume);
    return status;
}

sluice_status host_writers_guard_at(const host_config *config, const host_graph_config *graph, const char *path,
                                    sluice_error *err)
{
    return set_guard(config, graph, path, false, err);
}

sluice_status host_writers_guard_created(const host_config *config, const host_graph_config *graph, const char *id,
                                         sluice_error *err)
{
    char *path = NULL;
    if (asprintf(&path, "%s/%s", config->directory, id) < 0)
        return pf_fail_memory(err);
    const sluice_status status = host_writers_guard_at(config, graph, path, err);
    free(path);
    return status;
}

typedef struct guarding {
    const host_transfer *transfer;
    bool host_runs;
} guarding;

static sluice_status guard_entry(void *context, const host_entry *entry, sluice_error *err)
{
    const guarding *all = context;
    const host_transfer *transfer = all->transfer;
    host_document document = {0};
    char *path = host_transfer_path(transfer, entry->id);
    if (!path)
        return pf_fail_memory(err);
    if (entry->live && host_document_read(transfer->catalog, entry->id, NULL, &document, NULL) == SLUICE_OK)
        (void)set_guard(&transfer->config, &document.config, path, all->host_runs, &(sluice_error){0});
    host_document_free(&document);
    free(path);
    return SLUICE_OK;
}

/* A graph that is pending, damaged or on a full disk must not stop a promotion. The supervisor reports it, and tries again. */
sluice_status host_writers_guard(const host_transfer *transfer, sluice_error *err)
{
    const host_config *config = &transfer->config;
    if (transfer->call->supervised) /* the supervisor guards each graph that it opens */
        return SLUICE_OK;
    guarding all = {transfer, host_transfer_host_runs(transfer)};
    for (uint32_t i = 0; i < config->graph_count; i++) {
        const host_graph_config *graph = &config->graphs[i];
        if (!pf_is_s3_url(graph->path) && host_check_not_shared(config, graph->path, &(sluice_error){0}) == SLUICE_OK)
            (void)set_guard(config, graph, graph->path, all.host_runs, &(sluice_error){0});
    }
    return host_entries_each(transfer->catalog, guard_entry, &all, err);
}

/* ---- the fences of all graphs ---- */

typedef struct fencing {
    pf_volume *catalog;
    const char *directory;
    bool fenced;
} fencing;

static sluice_status fence_graph(const fencing *all, const char *key, const char *path, sluice_error *err)
{
    host_pending pending;
    PF_TRY(host_pending_read(all->catalog, key, &pending, err));
    if (!pending.marked)
        return host_writers_fence_at(path, all->fenced, err);
    (void)host_writers_fence_at(path, true, &(sluice_error){0}); /* its directory may be the very cause */
    return SLUICE_OK;
}

static sluice_status fence_created(void *context, const host_entry *entry, sluice_error *err)
{
    const fencing *all = context;
    char *path = NULL;
    if (entry->garbage || !pf_id_parse(entry->id, &(pf_id){0}))
        return SLUICE_OK;
    if (asprintf(&path, "%s/%s", all->directory, entry->id) < 0)
        return pf_fail_memory(err);
    const sluice_status status = fence_graph(all, entry->id, path, err);
    free(path);
    return status;
}

sluice_status host_writers_fence(pf_volume *catalog, const host_config *config, bool fenced, sluice_error *err)
{
    fencing all = {catalog, config->directory, fenced};
    for (uint32_t i = 0; i < config->graph_count; i++) {
        const char *path = config->graphs[i].path;
        const pf_id id = host_listed_key(config->graphs[i].name);
        char key[PF_ID_TEXT];
        pf_id_text(&id, key);
        if (!pf_is_s3_url(path) && host_check_not_shared(config, path, &(sluice_error){0}) == SLUICE_OK)
            PF_TRY(fence_graph(&all, key, path, err));
    }
    return host_entries_each(catalog, fence_created, &all, err);
}
