/*
 * Look-ups in the supervisor's state, and small helpers that several parts share. None starts or ends a job.
 */
#include "host/base/host.h"
#include "platform/s3/s3.h"
#include "store/value/scalar.h"
#include <stdlib.h>
#include <string.h>

const char *const host_server_role_names[HOST_SERVER_ROLES] = {"primary", "standby", "fenced"};

sluice_status host_require_primary(const host_server *host, sluice_error *err)
{
    if (host_visible_role(host) == HOST_PRIMARY)
        return SLUICE_OK;
    pf_fail(err, SLUICE_FENCED, "%s, so it accepts no writes",
            host->role == HOST_STANDBY ? "this host is a standby" : "another host has taken over from this one");
    pf_details(err, "{\"role\":\"%s\"}", host_server_role_names[host_visible_role(host)]);
    pf_hint(err, "send the request to the primary host");
    return SLUICE_FENCED;
}

sluice_status host_fail_superseded(sluice_error *err)
{
    pf_fail(err, SLUICE_WRITER_BUSY, "another host has taken over, and this one cannot reach the copy to check tokens");
    pf_details(err, "{\"role\":\"%s\"}", host_server_role_names[HOST_FENCED]);
    pf_hint(err, "send the request to the primary host");
    return SLUICE_WRITER_BUSY;
}

/* A graph on an object store outlives the machine without a copy. */
bool host_acknowledges_copied(const host_server *host, const host_graph *graph)
{
    const host_acknowledge own = graph->config.acknowledge;
    return (own == HOST_ACK_INHERITED ? host->config.backup.acknowledge : own) == HOST_ACK_COPIED &&
           !pf_is_s3_url(graph->config.path);
}

host_graph *host_graph_at(const host_server *host, const char *path)
{
    host_graph *graph = host->graphs;
    while (graph && strcmp(graph->config.path, path) != 0)
        graph = graph->next;
    return graph;
}

host_graph *host_graph_named(const host_server *host, const char *name)
{
    for (host_graph *graph = host->active; graph; graph = graph->active_next) { /* far fewer, and the likely ones */
        if (!host_graph_is_leaving(graph) && strcmp(graph->config.name, name) == 0)
            return graph;
    }
    host_graph *graph = host->graphs;
    while (graph && (host_graph_is_leaving(graph) || strcmp(graph->config.name, name) != 0))
        graph = graph->next;
    return graph;
}

uint32_t host_open_limit(const host_server *host)
{
    uint64_t affordable = host->descriptor_limit / HOST_GRAPH_DESCRIPTORS + 1;
    return affordable < host->config.open_graphs ? (uint32_t)affordable : host->config.open_graphs;
}

bool host_graph_is_detailed(const host_server *host, const host_graph *graph)
{
    return host->graph_count <= HOST_DETAILED_MAX || graph->shared_memory.address;
}

const char *host_catalog_id(const host_graph *graph)
{
    return strrchr(graph->config.path, '/') + 1;
}

bool host_client_is_slow(const host_client *client)
{
    return client->out.length - client->sent > HOST_UNSENT_SLOW;
}

void host_client_touch(host_server *host, host_client *client)
{
    if (client->dirty)
        return;
    client->dirty = true;
    host->dirty[host->dirty_count++] = client;
}

void host_status_forget(host_server *host)
{
    for (unsigned i = 0; i < HOST_KEPT; i++) {
        pf_buffer_free(&host->kept[i].text);
        host->kept[i] = (host_kept){0};
    }
}

void host_lineage_free(host_graph *graph)
{
    pf_buffer_free(&graph->lineage.text);
    free(graph->lineage.branch);
    graph->lineage = (host_lineage){0};
}

void host_put_time(st_json *json, const char *name, int64_t time_us)
{
    char text[ST_SCALAR_TEXT_MAX];
    st_json_name(json, name);
    st_json_bytes_text(json, text, st_format_timestamp(time_us, text));
}

sluice_status host_listen(const host_server *host, const char *place, bool tcp, uint32_t mode, int *ret_listener,
                          sluice_error *err)
{
    pf_deadline deadline = host->listener < 0 ? pf_deadline_in_ms(HOST_TAKEOVER_MS) : PF_AT_ONCE;
    for (unsigned attempt = 0;; attempt++) {
        sluice_status status =
            tcp ? pf_socket_listen_local(place, ret_listener, err) : pf_socket_listen(place, mode, ret_listener, err);
        if (status != SLUICE_ALREADY_EXISTS || pf_deadline_passed(deadline))
            return status;
        pf_error_clear(err);
        pf_backoff(attempt, deadline);
    }
}

uint64_t host_recorder_request(host_server *host)
{
    if (!host->config.backup.destination)
        return 0;
    host->next_tick_ns = 0;
    return ++host->recorder.wanted;
}

sluice_status host_fail_unrecorded(const host_server *host, sluice_error *err)
{
    const sluice_error *cause = &host->recorder.error;
    const bool has_cause = host->recorder.failures > 0;
    pf_fail(err, SLUICE_IO, "the host's backup has not recorded the change, so a restore would undo it: %.150s",
            has_cause ? cause->message : "its destination is slow");
    pf_details(err, "{\"copied\":false}");
    if (has_cause && cause->hint[0])
        pf_hint(err, "%.200s; then repeat the request", cause->hint);
    else
        pf_hint(err, "repeat the request when the host can write to the backup's destination");
    return SLUICE_IO;
}
