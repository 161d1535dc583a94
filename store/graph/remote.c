/* See store/graph/remote.h. */
#include "store/graph/remote.h"
#include "platform/check.h"
#include "platform/failpoint.h"
#include "store/format/document.h"
#include "store/format/fields.h"
#include "store/graph/internal.h"
#include <string.h>

#define REMOTE_MAX 16384u
#define LINK_BYTE  5u /* of locks/graph */

static const st_field remote_fields[] = {
    ST_FIELD_FORMAT("sluice-origin/1"),
    ST_FIELD_TEXT(st_remote, source, "source", .min = 1),
    ST_FIELD_ID(st_remote, graph, "graph"),
    ST_FIELD_TEXT(st_remote, branch, "branch", .valid = st_branch_name_is_valid),
    ST_FIELD_BOOL(st_remote, keeps_history, "keeps_history", .presence = ST_OPTIONAL),
    {0},
};

/* Reads the link, if there is one. The third try finds a file that was renamed between the first two. */
static sluice_status find_link(st_graph *graph, st_remote *ret_remote, bool *ret_found, sluice_error *err)
{
    static const char *const tries[] = {ST_REMOTE_FILE, ST_REMOTE_NEW, ST_REMOTE_FILE};
    pf_buffer text = {0};
    sluice_status status = SLUICE_OK;

    *ret_remote = (st_remote){0};
    *ret_found = false;
    for (size_t i = 0; graph->is_clone && !*ret_found && i < sizeof tries / sizeof *tries; i++) {
        status = st_document_read(graph->volume, tries[i], REMOTE_MAX, &text, err);
        *ret_found = status != SLUICE_NOT_FOUND;
        if (status == SLUICE_OK)
            status = st_document_blame(tries[i],
                                       st_fields_decode(remote_fields, text.data, text.length, ret_remote, err), err);
    }
    pf_buffer_free(&text);
    ret_remote->is_writable = graph->is_writable_clone;
    if (status != SLUICE_NOT_FOUND)
        return status;
    pf_error_clear(err);
    graph->is_clone = false; /* by invariant 1, this handle need not check again */
    return SLUICE_OK;
}

sluice_status st_remote_read(st_graph *graph, st_remote *ret_remote, sluice_error *err)
{
    bool found = false;
    PF_TRY(find_link(graph, ret_remote, &found, err));
    if (found)
        return SLUICE_OK;
    pf_fail(err, SLUICE_USAGE, "the graph is not a clone, so it has no origin");
    pf_hint(err, "the command `clone` makes one");
    return SLUICE_USAGE;
}

sluice_status st_graph_is_replica(st_graph *graph, bool *ret_is, sluice_error *err)
{
    *ret_is = false;
    return graph->is_writable_clone ? SLUICE_OK : find_link(graph, &(st_remote){0}, ret_is, err);
}

sluice_status st_replica_refuse_write(st_graph *graph, sluice_error *err)
{
    if (!graph->is_clone || graph->is_writable_clone)
        return SLUICE_OK;
    st_remote remote;
    bool found = false;
    PF_TRY(find_link(graph, &remote, &found, err));
    if (!found)
        return SLUICE_OK;
    pf_fail_private(err, SLUICE_PERMISSION, "the graph is a read-only replica",
                    "the graph is a read-only replica of %s", remote.source);
    pf_hint(err, "write to the branch %.255s of its origin, %.300s", remote.branch, remote.source);
    pf_details(err, "{\"replica\":true}");
    return SLUICE_PERMISSION;
}

bool st_is_tracking_branch(const st_graph *graph, const char *branch)
{
    return graph->is_writable_clone && branch && strcmp(branch, ST_TRACKING_BRANCH) == 0;
}

sluice_status st_clone_refuse_write(st_graph *graph, const char *branch, sluice_error *err)
{
    bool found = false;
    if (!st_is_tracking_branch(graph, branch))
        return st_replica_refuse_write(graph, err);
    PF_TRY(find_link(graph, &(st_remote){0}, &found, err));
    if (!found)
        return SLUICE_OK;
    pf_fail(err, SLUICE_PERMISSION, "the branch " ST_TRACKING_BRANCH " follows the origin, so only a fetch changes it");
    pf_hint(err, "write to another branch, and send it with the command `push`");
    return SLUICE_PERMISSION;
}

sluice_status st_remote_lock(st_graph *graph, pf_deadline deadline, pf_file **ret_lock, sluice_error *err)
{
    pf_file *file = NULL;
    PF_TRY(pf_open(graph->volume, ST_GRAPH_LOCKS, PF_WRITE, &file, err));
    const sluice_status status = pf_lock(file, LINK_BYTE, 1, PF_LOCK_EXCLUSIVE, deadline, err);
    if (status == SLUICE_OK) {
        *ret_lock = file;
        return SLUICE_OK;
    }
    (void)pf_close(file, NULL); /* nothing was written */
    if (status == SLUICE_LIVE_WRITER_CONTENTION) {
        pf_fail(err, status, "another pull, fetch or push is using the clone");
        pf_hint(err, "retry when it has finished");
    }
    return status;
}

/* Completes or discards a change that was interrupted, so that there is no origin.new. */
static sluice_status settle(pf_volume *volume, sluice_error *err)
{
    bool has_link = false, has_new = false;
    PF_TRY(pf_is_there(volume, ST_REMOTE_FILE, &has_link, err));
    PF_TRY(pf_is_there(volume, ST_REMOTE_NEW, &has_new, err));
    if (has_new && has_link)
        PF_TRY(pf_remove(volume, ST_REMOTE_NEW, err));
    else if (has_new)
        PF_TRY(pf_publish(volume, ST_REMOTE_NEW, ST_REMOTE_FILE, err));
    return pf_sync_dir(volume, "", err);
}

static sluice_status write_new(pf_volume *volume, const st_remote *remote, sluice_error *err)
{
    pf_buffer text = {0};
    sluice_status status = st_fields_encode(remote_fields, remote, &text, err);
    if (status == SLUICE_OK)
        status = st_make_file(volume, ST_REMOTE_NEW, text.data, text.length, err);
    pf_buffer_free(&text);
    PF_TRY(status);
    return pf_sync_dir(volume, "", err);
}

sluice_status st_remote_store(st_graph *graph, const st_remote *remote, sluice_error *err)
{
    PF_ASSERT(graph->is_clone); /* invariant 1 */
    PF_TRY(settle(graph->volume, err));
    if (remote)
        PF_TRY(write_new(graph->volume, remote, err));
    PF_TRY(PF_FAILPOINT(REMOTE_BEFORE_REMOVE, err));
    PF_TRY(pf_remove_if_there(graph->volume, ST_REMOTE_FILE, err));
    PF_TRY(PF_FAILPOINT(REMOTE_AFTER_REMOVE, err));
    return settle(graph->volume, err);
}
