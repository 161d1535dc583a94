/* See host/manage/release.h. */
#include "host/manage/release.h"
#include "host/request/call.h"
#include "ops/operation.h"
#include "platform/net/local_socket.h"
#include "store/bucket/bucket.h"
#include "store/graph/guard.h"
#include "store/graph/term.h"

/* A host that serves the graph relies on its guard. One on another machine cannot be asked. */
static sluice_status require_unserved(const char *graph, const char *hint, const st_guard *guard, sluice_error *err)
{
    co_call_job job = {.call = &(op_call){.path = guard->name}};
    co_call *connection = NULL;
    const char *socket = guard->host[0] ? guard->host : hint;
    (void)pf_folder_identity(graph, &job.device, &job.inode, &(bool){false}, NULL); /* on S3, its name counts */
    const bool is_served = socket && co_call_open(socket, false, &connection, &(sluice_error){0}) == SLUICE_OK &&
                           co_call_find_graph(connection, &job, &(sluice_error){0}) == SLUICE_OK;
    co_call_close(connection);
    if (!is_served)
        return SLUICE_OK;
    pf_fail(err, SLUICE_LIVE_WRITER_CONTENTION, "a running host serves the graph");
    pf_hint(err, "take it off that host's list and reload; to get a writable graph from a tenant, back it up");
    return SLUICE_LIVE_WRITER_CONTENTION;
}

static sluice_status release_volume(pf_volume *volume, const char *graph, const char *hint, sluice_error *err)
{
    const st_guard guard = st_guard_read(volume);
    PF_TRY(require_unserved(graph, hint, &guard, err));
    PF_TRY(st_guard_store(volume, &(st_guard){0}, err));
    PF_TRY(st_guard_flush(volume, err));
    if (st_is_bucket(volume))
        return SLUICE_OK;
    PF_TRY(st_fence_set(volume, false, err));
    return pf_sync_dir(volume, "cache", err);
}

sluice_status host_release(const char *graph, const char *hint, bool *ret_released, sluice_error *err)
{
    st_graph *opened = NULL;
    sluice_status status = SLUICE_OK;
    PF_TRY(op_graph_open(graph, PF_WRITE, &opened, err));
    *ret_released = st_fence_check(st_graph_volume(opened), NULL) != SLUICE_OK;
    if (*ret_released)
        status = release_volume(st_graph_volume(opened), graph, hint, err);
    st_graph_close(opened);
    return status;
}
