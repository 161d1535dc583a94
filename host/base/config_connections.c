/*
 * The default limits on connections, which follow from the limit on descriptors.
 *
 * A gateway's connection takes one descriptor, and during a request also a link to the control socket. The gateways together get
 * half as many connections as a process has descriptors, which leaves the rest for those links, for anonymous connections and
 * for files. The control socket has room for all the links beside its own clients, so busy gateways keep no operator out.
 */
#include "host/base/config_parser.h"

#define SOCKET_CLIENTS 1024u  /* of the control socket, apart from gateways */
#define GATEWAYS_MOST  12288u /* each connection also has a thread */
#define GATEWAY_LEAST  256u

static_assert(SOCKET_CLIENTS + GATEWAYS_MOST <= HOST_CONNECTIONS_MAX, "the defaults are valid settings");

static void choose_limit(host_api_config *gateway, uint32_t share)
{
    if (gateway->connections == 0)
        gateway->connections = share > GATEWAY_LEAST ? share : GATEWAY_LEAST;
}

void config_choose_connections(host_config *config, uint64_t descriptor_limit)
{
    uint32_t links = descriptor_limit / 2 < GATEWAYS_MOST ? (uint32_t)(descriptor_limit / 2) : GATEWAYS_MOST;

    if (config->connections == 0)
        config->connections = SOCKET_CLIENTS + links;
    else if (config->connections < SOCKET_CLIENTS + links)
        links = config->connections > SOCKET_CLIENTS ? config->connections - SOCKET_CLIENTS : 0;
    /* Bolt gets more, because its idle connections never expire. */
    choose_limit(&config->api, links / 4);
    choose_limit(&config->bolt, links - links / 4);
}
