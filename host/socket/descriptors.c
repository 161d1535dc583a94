/*
 * Closes descriptors that a client has sent and that no job will take.
 *
 * They wait in order of arrival, and each submit takes the oldest. So those of a refused line must be closed, or the next line
 * would get them. Behind a proxy, a gateway's connection carries the requests of several tenants.
 */
#include "host/socket/socket.h"
#include <string.h>

void host_client_close_descriptors(host_client *client, uint32_t count)
{
    count = count < client->descriptor_count ? count : client->descriptor_count;
    for (uint32_t i = 0; i < count; i++)
        pf_descriptor_close(&client->descriptors[i]);
    client->descriptor_count -= count;
    memmove(client->descriptors, client->descriptors + count, client->descriptor_count * sizeof *client->descriptors);
}

/* The line ends within the last read, since nothing is read while a complete line waits. A read that
 * brings descriptors ends within their message. So if it goes on after the line, its descriptors are taken to be a later line's. */
void host_client_close_unnamed(host_client *client, const uint8_t *line_end)
{
    const uint32_t kept = line_end + 1 < client->in.data + client->in.length ? client->newest_descriptors : 0;

    if (client->descriptor_count > kept)
        host_client_close_descriptors(client, client->descriptor_count - kept);
}
