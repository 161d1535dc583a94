/*
 * Reads a client's input so that each descriptor belongs to one request. Behind a proxy, a gateway's connection carries the
 * requests of several tenants, so a file that reached another request would reach another tenant.
 *
 * A descriptor belongs to the line in which its message begins. An empty line passes its descriptors on to the next line.
 * Requests that share a message take theirs in order, as many as each names. Whatever is left is closed.
 *
 * The kernel joins messages in one read, and does not say where the one with descriptors began. So while descriptors are held
 * or are about to arrive, a read stops at the end of a line. Nothing is read while a complete line waits.
 *
 * Invariant: if a client holds descriptors, whatever follows the first line in its buffer came in the same message as they did.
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

static sluice_status receive(host_client *client, size_t most, size_t *ret_got, bool *ret_again)
{
    uint32_t count = 0;
    bool lost = false;

    PF_TRY(pf_socket_receive(
        client->fd, client->in.data + client->in.length, most, client->descriptors + client->descriptor_count,
        PF_SOCKET_DESCRIPTORS_MAX - client->descriptor_count, &count, &lost, ret_got, ret_again, NULL));
    client->descriptor_count += count;
    client->in.length += *ret_got;
    return lost ? SLUICE_RESOURCE_LIMIT : SLUICE_OK;
}

sluice_status host_client_receive(host_client *client, size_t most, bool *ret_again)
{
    const uint32_t held = client->descriptor_count;
    size_t waiting = 0, got = 0;

    PF_TRY(pf_buffer_reserve(&client->in, most, NULL));
    uint8_t *bytes = client->in.data + client->in.length;
    const bool brings_descriptors = pf_socket_peek(client->fd, bytes, most, &waiting);
    const uint8_t *line_end = brings_descriptors || held > 0 ? memchr(bytes, '\n', waiting) : NULL;
    size_t wanted = line_end ? (size_t)(line_end - bytes) + 1 : waiting;
    if (wanted == 0) /* finds the end of input or an error; one byte cannot pass the end of a line */
        wanted = 1;
    PF_TRY(receive(client, wanted, &got, ret_again));
    client->closed |= got == 0 && !*ret_again;
    if (client->descriptor_count > held && got < waiting) /* the rest of their message */
        return receive(client, waiting - got, &got, ret_again);
    return SLUICE_OK;
}

void host_client_end_line(host_client *client, const uint8_t *line, const uint8_t *line_end, bool is_parsed)
{
    const bool shares_message = line_end + 1 < client->in.data + client->in.length;

    if (line == line_end)
        return;
    if (!shares_message || !is_parsed) /* it is unknown how many belong to a line that cannot be parsed */
        host_client_close_descriptors(client, client->descriptor_count);
}
