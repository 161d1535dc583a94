/* A backup to a path or an address (coord/control/backup.h): checks the destination, copies, and collects the copy. */
#include "coord/control/backup_job.h"
#include "coord/control/gc.h"
#include "coord/targets/summary.h"
#include "platform/files/user_file.h"
#include "platform/s3/s3.h"
#include "store/bucket/bucket.h"
#include "store/graph/transaction.h"
#include "store/state/init.h"

static sluice_status check_paths(const char *graph, const char *destination, sluice_error *err)
{
    bool inside = pf_path_is_inside(destination, graph);
    if (!inside && !pf_path_is_inside(graph, destination))
        return SLUICE_OK;
    pf_fail(err, SLUICE_USAGE, inside ? "the backup would be inside the graph" : "the graph is inside DEST");
    pf_hint(err, pf_is_s3_url(destination) ? "choose a separate prefix, preferably in another bucket"
                                           : "choose a directory elsewhere, preferably on another disk");
    return SLUICE_USAGE;
}

/* Step 7 of backup.c. A backup is whole without it. The copy's logs must stay prefixes of the graph's, or the next backup is refused. */
static void tidy_copy(st_graph *source, const char *destination, uint64_t keep_seconds, co_backup_report *report)
{
    st_graph *graph = NULL;
    co_gc_report gone = {0};
    const co_registry *registry;
    if (co_graph_registry(source, &registry, NULL) != SLUICE_OK ||
        co_graph_open(destination, PF_WRITE, registry, &graph, NULL) != SLUICE_OK)
        return;
    pf_volume_leave_to_parent(st_graph_volume(graph));
    if (st_graph_in_bucket(graph))
        co_summaries_update_all(graph);
    if (!report->first &&
        co_gc_with(graph, &(co_gc_options){.files_only = true, .keep_seconds = keep_seconds}, &gone, NULL) == SLUICE_OK)
        report->removed_files += gone.files;
    st_graph_close(graph);
}

sluice_status co_backup(st_graph *graph, const char *graph_path, const char *destination, co_backup_hooks hooks,
                        co_backup_report *ret_report, sluice_error *err)
{
    pf_volume *volume = NULL;
    *ret_report = (co_backup_report){0};
    PF_TRY(check_paths(graph_path, destination, err));
    if (pf_is_s3_url(destination)) {
        PF_TRY(st_bucket_open_target(destination, &volume, err));
        PF_TRY(co_backup_into_bucket(graph, volume, hooks.progress, hooks.context, ret_report, err));
    } else {
        PF_TRY(st_folder_prepare(destination, &volume, err));
        pf_volume_leave_to_parent(volume);
        PF_TRY(co_backup_run(graph, volume, destination, hooks, ret_report, err));
    }
    if (!ret_report->first || pf_is_s3_url(destination))
        tidy_copy(graph, destination, hooks.keep_seconds, ret_report);
    return SLUICE_OK;
}
