/* Adopts the role that the host's directory has stored (host/copier/follow_state.h). */
#include "host/catalog/catalog.h"
#include "host/copier/census.h"
#include "host/copier/follow_state.h"
#include "host/copier/sweeps.h"
#include "host/disk/entry.h"
#include "host/scheduler/scheduler.h"
#include "platform/check.h"

void host_follow_reset(host_server *host)
{
    host_follow *follow = host->follow;
    host_sweeps_stop(host);
    for (size_t i = 0; i < SLOTS; i++)
        host_copier_stop(host, &follow->slots[i].copier);
    for (size_t i = 0; i < follow->items.count; i++)
        free(follow->items.items[i]);
    for (host_graph *graph = host->graphs; graph; graph = graph->next) {
        graph->copy.followed = NULL;
        graph->copy.uncopied = 0;
    }
    free(follow->items.items);
    free(follow->due.items);
    free(follow->changes.items);
    *follow = (host_follow){.head = {.wanted = true, .tidy_ns = NEVER},
                            .changes.since.epoch = pf_id_new(),
                            .owner = follow->owner,
                            .doubted = follow->doubted,
                            .behind_ns = pf_monotonic_ns(),
                            .relinks = true};
    pf_error_clear(&host->copy_error);
}

/* Hosts what copiers or a promotion have put into the directory. */
void host_follow_relist(host_server *host)
{
    pf_buffer text = {0};
    for (host_graph *graph = host->graphs; graph; graph = graph->next) {
        if (!graph->created || host_graph_is_changing(graph))
            continue;
        graph->listed = false;
        text.length = 0;
        if (host_entry_read(host->catalog, host_catalog_id(graph), HOST_ENTRY_MAX, &text, NULL) == SLUICE_NOT_FOUND)
            host_graph_leave(host, graph);
    }
    pf_buffer_free(&text);
    host_graphs_check(host);
    host_catalog_read(host);
    for (host_graph *graph = host->graphs; graph; graph = graph->next)
        if (!graph->created && !host_graph_is_ready(graph) && !host_graph_is_leaving(graph) &&
            !pf_folder_is_missing(graph->config.path))
            host_graph_open(host, graph);
    host_access_revoke(host);
    host_census_request(host);
    host_status_forget(host);
    host->follow->relists = false;
    host->follow->relist_ns = pf_monotonic_ns() + host->graph_count * MS;
}

void host_follow_change_role(host_server *host, host_server_role role)
{
    if (role == host->role)
        return;
    host_follow_reset(host);
    for (size_t i = 0; i < SLOTS; i++)
        PF_ALWAYS(host->follow->slots[i].copier.child.pid == 0);
    PF_ALWAYS(!host->sweeps);
    host_set_role(host, role);
    host->follow->promoted = role == HOST_PRIMARY && host->listener >= 0;
    if (!host->follow->promoted)
        return;
    host_graphs_suspend_pending(host);
    host_follow_relist(host);
}

sluice_status host_follow_read_role(host_server *host, sluice_error *err)
{
    host_follow *follow = host->follow;
    host_standing standing;
    PF_TRY(host_standing_read(host->catalog, &host->config, &standing, err));
    PF_TRY(host_catalog_require(host, err)); /* a lost directory has lost its role too */
    follow->doubted &= pf_id_equal(&standing.owner.id, &follow->owner.id) &&
                       (host->role == HOST_FENCED || standing.owner.term == follow->owner.term);
    follow->owner = standing.owner;
    if (standing.role != HOST_STANDBY)
        host->term = standing.owner.term;
    /* Only a promotion makes a running host the primary, and that stores an owner. */
    if (standing.role == HOST_STANDBY || (!follow->doubted && (standing.role == HOST_FENCED || standing.owner.term))) {
        follow->doubted = false;
        host_follow_change_role(host, standing.role);
    }
    return SLUICE_OK;
}

void host_follow_refresh(host_server *host)
{
    sluice_error error = {0};
    if (host->follow && host_follow_read_role(host, &error) != SLUICE_OK && error.code != SLUICE_NOT_FOUND)
        host_log("error", "role-not-read", "code=%s", sluice_status_name(error.code));
}
