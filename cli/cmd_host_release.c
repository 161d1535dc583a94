/* See cli/cmd_host_release.h. */
#include "cli/cmd_host_release.h"
#include "cli/hosted.h"
#include "cli/output.h"
#include "ops/document.h"
#include "ops/operation.h"
#include "store/bucket/bucket.h"
#include "store/graph/guard.h"
#include "store/graph/term.h"
#include <stdlib.h>

/* A host that serves the graph relies on its guard. One on another machine cannot be asked. */
static sluice_status require_unserved(const char *graph, const st_guard *guard, sluice_error *err)
{
    co_call_job job = {.call = &(op_call){.path = guard->name}};
    co_call *connection = NULL;
    char *hint = cli_read_hint(graph);
    const char *socket = guard->host[0] ? guard->host : hint;
    (void)pf_folder_identity(graph, &job.device, &job.inode, &(bool){false}, NULL); /* on S3, its name counts */
    const bool is_served = socket && co_call_open(socket, false, &connection, &(sluice_error){0}) == SLUICE_OK &&
                           co_call_find_graph(connection, &job, &(sluice_error){0}) == SLUICE_OK;
    co_call_close(connection);
    free(hint);
    if (!is_served)
        return SLUICE_OK;
    pf_fail(err, SLUICE_LIVE_WRITER_CONTENTION, "a running host serves the graph");
    pf_hint(err,
            "take it off that host's list and reload; of a tenant, `sluice backup NAME DEST` makes a writable graph");
    return SLUICE_LIVE_WRITER_CONTENTION;
}

sluice_status cli_host_release(cli_run *run, const char *graph, sluice_error *err)
{
    st_graph *opened = NULL;
    sluice_status status;
    cli_json report;
    PF_TRY(op_graph_open(graph, PF_WRITE, &opened, err));
    pf_volume *volume = st_graph_volume(opened);
    const st_guard guard = st_guard_read(volume);
    const bool was_kept = st_fence_check(volume, NULL) != SLUICE_OK;
    if (was_kept) {
        PF_GOTO(status, failed, require_unserved(graph, &guard, err));
        PF_GOTO(status, failed, st_guard_store(volume, &(st_guard){0}, err));
        PF_GOTO(status, failed, st_fence_set(volume, false, err));
    }
    if (was_kept && !st_is_bucket(volume))
        PF_GOTO(status, failed, pf_sync_dir(volume, "cache", err));
    st_graph_close(opened);
    if (!run->arguments.json)
        return cli_print(run, err, "%s\n", was_kept ? "released" : "no host keeps other writers out of this graph");
    cli_json_begin(&report);
    st_json_object(&report.json);
    op_put_bool(&report.json, "released", was_kept);
    st_json_object_end(&report.json);
    return cli_json_end(run, &report, err);
failed:
    st_graph_close(opened);
    return status;
}
