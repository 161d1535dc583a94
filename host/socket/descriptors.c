/*
 * Gives the descriptors that a client sends to its requests. A connection may carry the requests of several tenants, so a
 * file that reached another request could reach another tenant.
 *
 * Descriptors wait in order of arrival, and each line takes as many as it names, even if it is refused. So they may be sent
 * ahead. But a descriptor that a request leaves may also be one that it forgot to name, and every later request would then
 * get its predecessor's file. The host cannot tell these apart if:
 *
 *   1. a request leaves descriptors, although it uses files and names none; or
 *   2. more arrive while some that a request has left still wait, and the next request to name any does not name them all.
 *
 * The order is then lost for good: no later request on the connection gets a descriptor.
 *
 * The kernel joins messages in one read, and splits large ones. So while descriptors are held or are about to arrive, a read
 * stops at the end of a line. Nothing is read while a complete line waits. Therefore descriptors arrive with the line in which
 * their message begins, however the reads are timed.
 */
#include "host/request/operation.h"
#include "host/socket/rpc.h"
#include "host/socket/socket.h"
#include <string.h>

void host_client_close_descriptors(host_client *client, uint32_t count)
{
    count = count < client->descriptor_count ? count : client->descriptor_count;
    for (uint32_t i = 0; i < count; i++)
        pf_descriptor_close(&client->descriptors[i]);
    client->descriptor_count -= count;
    memmove(client->descriptors, client->descriptors + count, client->descriptor_count * sizeof *client->descriptors);
    if (client->descriptor_count == 0 && client->order != HOST_ORDER_LOST)
        client->order = HOST_ORDER_PLAIN;
}

static void lose_order(host_client *client)
{
    client->order = HOST_ORDER_LOST;
    host_client_close_descriptors(client, client->descriptor_count);
}

/* Reduces *wanted, the number of peeked bytes, to those that complete the current line or frame. */
static sluice_status stop_at_message_end(host_client *client, const uint8_t *peeked, size_t *wanted)
{
    pf_buffer *in = &client->in;
    const size_t have = in->length;
    PF_TRY(pf_buffer_append(in, peeked, *wanted, NULL));
    const uint8_t *end = host_find_message_end(in->data, in->length);
    in->length = have;
    if (end && end >= in->data + have)
        *wanted = (size_t)(end - in->data) + 1 - have;
    return SLUICE_OK;
}

sluice_status host_client_receive(host_client *client, bool *ret_again)
{
    static uint8_t peeked[HOST_READ_STEP]; /* so that a short request needs only a small allocation */
    size_t wanted = 0, got = 0;
    uint32_t count = 0;
    bool lost = false;

    const bool brings_descriptors = pf_socket_peek(client->fd, peeked, sizeof peeked, &wanted);
    if (wanted > 0 && (brings_descriptors || client->descriptor_count > 0))
        PF_TRY(stop_at_message_end(client, peeked, &wanted));
    if (wanted == 0) /* finds the end of input or an error; one byte cannot pass the end of a line */
        wanted = 1;
    PF_TRY(pf_buffer_reserve(&client->in, wanted, NULL));
    PF_TRY(pf_socket_receive(
        client->fd, client->in.data + client->in.length, wanted, client->descriptors + client->descriptor_count,
        PF_SOCKET_DESCRIPTORS_MAX - client->descriptor_count, &count, &lost, &got, ret_again, NULL));
    client->descriptor_count += count;
    client->in.length += got;
    client->closed |= got == 0 && !*ret_again;
    if (count > 0 && client->order == HOST_ORDER_LEFT)
        client->order = HOST_ORDER_MIXED;
    if (lost || client->order == HOST_ORDER_LOST)
        lose_order(client);
    return lost ? SLUICE_RESOURCE_LIMIT : SLUICE_OK;
}

bool host_rpc_check_order(const rpc_request *request)
{
    host_client *client = request->client;
    const uint32_t named = host_rpc_count_descriptors(request);

    if (named > 0 && named < client->descriptor_count && client->order == HOST_ORDER_MIXED)
        lose_order(client);
    return named == 0 || client->order != HOST_ORDER_LOST;
}

void host_rpc_end_descriptors(const rpc_request *request, uint32_t held)
{
    host_client *client = request->client;
    const uint32_t named = host_rpc_count_descriptors(request);
    const uint32_t left = held > named ? held - named : 0;

    host_client_close_descriptors(client, client->descriptor_count > left ? client->descriptor_count - left : 0);
    if (client->descriptor_count == 0)
        return;
    if (host_uses_unlisted_files(request->params))
        lose_order(client);
    else if (client->order == HOST_ORDER_PLAIN)
        client->order = HOST_ORDER_LEFT;
}
