/* See hosted_route.h. */
#include "cli/hosted_route.h"
#include "cli/hosted.h"
#include "ops/remote/remote.h"
#include "platform/files/user_tree.h"
#include "platform/net/local_socket.h"
#include "platform/s3/s3.h"
#include <stdlib.h>

static co_call_job make_job(const cli_route *route, op_call *call)
{
    return (co_call_job){.device = route->device, .inode = route->inode, .call = call, .streams = true};
}

sluice_status cli_route_find(const char *graph, cli_route *route, sluice_error *err)
{
    co_call *connection = NULL;
    bool is_visible = false, is_hidden = false;
    if (op_is_url(graph) || pf_is_s3_url(graph))
        return SLUICE_OK;
    PF_TRY(cli_check_name(graph, true, &is_hidden, err));
    if (!is_hidden)
        (void)pf_folder_identity(graph, &route->device, &route->inode, &is_visible, NULL);
    route->socket = cli_find_socket(is_visible ? graph : NULL, &route->is_hinted);
    if (!route->socket)
        return SLUICE_OK;
    const co_call_job job = make_job(route, &(op_call){.path = graph});
    sluice_status status = co_call_open(route->socket, route->is_hinted, &connection, err);
    const bool is_closed_to_user = status == SLUICE_PERMISSION;
    if (status == SLUICE_OK)
        status = co_call_find_graph(connection, &job, err);
    co_call_close(connection);
    const bool has_no_host = status == SLUICE_NOT_FOUND || is_closed_to_user;
    if (!is_visible || !has_no_host)
        return status;
    free(route->socket);
    route->socket = NULL;
    pf_error_clear(err);
    return SLUICE_OK;
}

sluice_status cli_route_run(const cli_route *route, op_call *call, sluice_error *err)
{
    const co_call_job job = make_job(route, call);
    co_call *connection = NULL;
    PF_TRY(co_call_open(route->socket, route->is_hinted, &connection, err));
    const sluice_status status = co_call_run(connection, &job, &(bool){true}, err);
    co_call_close(connection);
    return status;
}
