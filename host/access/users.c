/*
 * Which graphs a client of the control socket may use or change, by its user or its request's token.
 */
#include "host/access/access.h"

bool host_is_owner(const host_client *client)
{
    if (client->grant.token)
        return client->grant.token->role == HOST_OPERATOR;
    return client->peer.user == 0 || client->peer.user == pf_user();
}

bool host_is_among(const host_users *users, uint32_t user)
{
    for (uint32_t i = 0; i < users->count; i++) {
        if (users->uids[i] == user)
            return true;
    }
    return false;
}

bool host_may_write(const host_client *client, const host_graph *graph)
{
    return host_is_owner(client) || host_is_among(&graph->config.users, client->peer.user);
}

bool host_may_use(const host_client *client, const host_graph *graph)
{
    if (client->grant.token)
        return client->grant.graph == graph ||
               host_is_owner(client); /* an operator's token submits nothing (host/socket/grant.c) */
    return host_may_write(client, graph) || host_is_among(&graph->config.readers, client->peer.user);
}
