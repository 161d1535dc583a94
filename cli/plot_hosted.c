/*
 * Plots of what a supervisor has seen of a graph (see cli/plot.h).
 */
#include "cli/hosted.h"
#include "cli/output.h"
#include "cli/plot.h"
#include "platform/net/local_socket.h"
#include <stdlib.h>

#define PATIENCE_MS 2000u /* a reader does not depend on a supervisor */

static sluice_status plot_recent(cli_run *run, const st_node *graph, sluice_error *err)
{
    PF_TRY(cli_print(run, err, "\nthe last 5 minutes of all branches, by the supervisor:\n"));
    PF_TRY(cli_plot_nodes(run, "throughput      ", st_node_member(graph, "recent_commits"), err));
    PF_TRY(cli_print(run, err, " commits in 10 s\n"));
    PF_TRY(cli_plot_nodes(run, "latency of jobs ", st_node_member(graph, "recent_milliseconds"), err));
    return cli_print(run, err, " ms, 95 of 100\n");
}

sluice_status cli_plot_hosted(cli_run *run, const char *graph, sluice_error *err)
{
    uint64_t device = 0, inode = 0;
    bool visible = false, hinted = false;
    co_call *call = NULL;
    st_tree *tree = NULL;
    const st_node *result = NULL, *graphs = NULL;
    sluice_status status = SLUICE_OK;
    if (run->hosted || pf_folder_identity(graph, &device, &inode, &visible, NULL) != SLUICE_OK)
        return SLUICE_OK;
    char *socket = cli_find_socket(graph, &hinted);
    if (socket && co_call_open(socket, hinted, &call, NULL) == SLUICE_OK &&
        co_call_bound(call, PATIENCE_MS, NULL) == SLUICE_OK &&
        co_call_ask(call, "status", "{\"detail\":true}", &tree, &result, NULL) == SLUICE_OK)
        graphs = st_node_member(result, "graphs");
    for (const st_node *one = graphs ? graphs->first : NULL; one && status == SLUICE_OK; one = one->next)
        if (strtoull(cli_node_text(one, "device"), NULL, 10) == device &&
            strtoull(cli_node_text(one, "inode"), NULL, 10) == inode)
            status = plot_recent(run, one, err);
    st_tree_free(tree);
    co_call_close(call);
    free(socket);
    return status;
}
