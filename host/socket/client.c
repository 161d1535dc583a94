/*
 * Connections to the control socket (see host/base/host.h).
 *
 * A client is closed when it has closed its own side and everything is answered, and at once when it breaks a rule. Its
 * writes go on; reads that it waited for are cancelled.
 * Each descriptor that it sends belongs to one request (descriptors.c).
 * A frame (host/request/frame.h) counts as a line here.
 */
#include "host/manage/edits.h"
#include "host/request/frame.h"
#include "host/scheduler/scheduler.h"
#include "host/socket/socket.h"
#include "platform/net/connection.h"
#include <stdlib.h>
#include <string.h>

#define ACCEPT_STEP 64u
#define SECOND_NS   INT64_C(1000000000)
#define BURST_NS    SECOND_NS /* what a silent client may send at once: the allowance of a second */

static uint32_t tag_of(const host_client *client)
{
    return HOST_TAG(HOST_TAG_CLIENT, client->slot);
}

static bool has_lines_behind_edit(const host_client *client)
{
    return client->asker && client->pending;
}

/* Its remaining lines still run after its edit. Until then, a watch would report the hang-up in every turn. */
static void defer_hang_up(host_server *host, host_client *client)
{
    pf_watch_descriptor_forget(host->watch, client->fd);
    client->asker->is_unwatched = true;
}

static void listen_to(host_server *host, host_client *client)
{
    if (client->asker && client->asker->is_unwatched)
        return;
    bool writes = client->out.length > client->sent;
    bool reads = !client->closed && !client->pending && !host_client_is_slow(client);
    if (reads == client->reads && writes == client->writes)
        return;
    client->reads = reads;
    client->writes = writes;
    pf_watch_descriptor_change(host->watch, client->fd, tag_of(client), reads, writes);
}

/* Whoever is no operator gets at most half of the places that others leave: however many one takes, or several of them
 * together, the next one finds some. Root and the supervisor's own user get any. */
static bool has_place(const host_server *host, uint32_t user)
{
    uint32_t own = 0;
    if (user == 0 || user == pf_user())
        return true;
    for (uint32_t i = 0; i < host->client_end; i++)
        own += host->clients[i] && host->clients[i]->peer.user == user;
    return own < (host->config.connections - (host->client_count - own)) / 2;
}

static sluice_status accept_client(host_server *host, sluice_error *err)
{
    pf_peer peer;
    int fd = -1;
    sluice_status status = pf_socket_accept(host->listener, &fd, &peer, err);
    if (status == SLUICE_RESOURCE_LIMIT) { /* no descriptor is left: until the next tick, others come first */
        host->deaf = true;
        pf_watch_descriptor_change(host->watch, host->listener, HOST_TAG(HOST_TAG_LISTENER, 0), false, false);
        return SLUICE_OK;
    }
    if (status != SLUICE_OK || fd < 0)
        return status;
    host->connections++;
    uint32_t slot = 0;
    while (slot < host->config.connections && host->clients[slot])
        slot++;
    bool welcome = slot < host->config.connections && has_place(host, peer.user) &&
                   (!host_is_guest(host) || peer.user == pf_user());
    host_client *client = welcome ? calloc(1, sizeof *client) : NULL;
    if (!client) {
        host->refused_connections++;
        pf_descriptor_close(&fd);
        return SLUICE_OK;
    }
    *client = (host_client){.slot = slot,
                            .fd = fd,
                            .reads = true,
                            .peer = peer,
                            .tokens_ns = pf_monotonic_ns() - BURST_NS,
                            .told = host->changes};
    host->clients[slot] = client;
    host->client_count++;
    if (slot >= host->client_end)
        host->client_end = slot + 1;
    status = pf_watch_descriptor(host->watch, fd, tag_of(client), true, false, err);
    if (status != SLUICE_OK)
        host_client_close(host, client);
    return status;
}

/* The listener gets one turn among all ready clients, so one connection a turn would let its backlog fill. */
sluice_status host_clients_accept(host_server *host, sluice_error *err)
{
    const uint64_t before = host->connections;
    for (uint32_t i = 0; i < ACCEPT_STEP && host->connections == before + i; i++)
        PF_TRY(accept_client(host, err));
    return SLUICE_OK;
}

static void forget_waiters(host_server *host, host_client *client)
{
    for (host_job *job = host->oldest; job && client->waits > 0; job = job->next) {
        host_waiter **at = &job->waiters;
        while (*at) {
            host_waiter *waiter = *at;
            if (waiter->client != client) {
                at = &waiter->next;
                continue;
            }
            *at = waiter->next;
            pf_buffer_free(&waiter->id);
            free(waiter);
            client->waits--;
            host_job_waiter_left(host, job);
        }
    }
}

static void set_pending(host_server *host, host_client *client, bool pending)
{
    if (client->pending != pending)
        host->pending += pending ? 1u : UINT32_MAX;
    client->pending = pending;
}

void host_client_close(host_server *host, host_client *client)
{
    forget_waiters(host, client);
    if (client->asker)
        client->asker->client = NULL;
    set_pending(host, client, false);
    pf_watch_descriptor_forget(host->watch, client->fd);
    pf_descriptor_close(&client->fd);
    host_client_close_descriptors(client, client->descriptor_count);
    pf_buffer_free(&client->in);
    pf_buffer_free(&client->out);
    host->clients[client->slot] = NULL;
    host->client_count--;
    while (host->client_end > 0 && !host->clients[host->client_end - 1])
        host->client_end--;
    free(client);
}

/* True while it may go on: one request costs its part of a second. */
static bool take_token(const host_server *host, host_client *client)
{
    int64_t now = pf_monotonic_ns();
    int64_t cost = SECOND_NS / host->config.requests_per_second;
    if (client->tokens_ns < now - BURST_NS)
        client->tokens_ns = now - BURST_NS;
    client->tokens_ns += cost;
    return client->tokens_ns <= now;
}

/* Whole lines that have come, as many as one turn allows: the rest is taken when others have had theirs. A line without
 * an end stays, up to the bound. */
static void take_lines(host_server *host, host_client *client)
{
    size_t start = 0, unsent = client->out.length;
    bool pending = false;
    for (uint32_t lines = 0; !client->broken && start < client->in.length; lines++) {
        const uint8_t *from = client->in.data + start;
        const uint8_t *end = host_find_message_end(from, client->in.length - start);
        if (!end)
            break;
        pending = client->asker || lines == HOST_TURN_LINES || client->out.length - unsent > HOST_TURN_BYTES;
        if (pending)
            break;
        if (!client->parked_ns && !take_token(host, client)) {
            client->broken = true;
            break;
        }
        host->requests += !client->parked_ns;
        client->parked_on = 0;
        host_rpc(host, client, (const char *)from, (size_t)(end - from));
        pending = client->parked_on != 0;
        if (pending)
            break;
        client->parked_ns = 0;
        start += (size_t)(end - from) + 1;
    }
    if (start > 0) {
        memmove(client->in.data, client->in.data + start, client->in.length - start);
        client->in.length -= start;
    }
    if (client->in.length == 0) /* idle connections would keep its pages, in each runner too */
        pf_buffer_free(&client->in);
    if ((client->in.length == 0 && !client->skips_line) || pending)
        client->begun_ns = 0;
    else if (start > 0 || client->begun_ns == 0)
        client->begun_ns = pf_monotonic_ns();
    set_pending(host, client, pending);
    if (client->out.length - client->sent > HOST_UNSENT_MAX)
        client->broken = true;
}

/* The next one that has lines left and takes its answers; NULL: none. */
static host_client *find_pending(const host_server *host)
{
    for (uint32_t i = 1; host->pending > 0 && i <= host->client_end; i++) {
        host_client *client = host->clients[(host->turn + i) % host->client_end];
        if (client && client->pending && !client->parked_on && !client->asker && !client->broken &&
            !host_client_is_slow(client))
            return client;
    }
    return NULL;
}

bool host_clients_wait(const host_server *host)
{
    return find_pending(host) != NULL;
}

void host_clients_go_on(host_server *host)
{
    host_client *client = find_pending(host);
    if (!client)
        return;
    host->turn = client->slot;
    take_lines(host, client);
    host_client_touch(host, client);
}

/* What waits for the end of its line, and what a client does not take, is the supervisor's: one user has a part of it.
 */
static bool holds_too_much(const host_server *host, const host_client *client)
{
    uint64_t bytes = 0, descriptors = 0;
    for (uint32_t i = 0; i < host->client_end; i++) {
        const host_client *other = host->clients[i];
        if (!other || other->peer.user != client->peer.user)
            continue;
        descriptors += other->descriptor_count;
        bytes += other->in.length + other->out.length;
    }
    return descriptors > HOST_HELD_MAX || bytes > HOST_HELD_BYTES;
}

/* Refuses a line that exceeds a limit, and drops it as it arrives, so that the connection can go on. Nothing is read while a
 * complete line waits, so only the first one can be longer than one read. A refused frame ends the client's input. */
static void drop_refused_line(host_server *host, host_client *client, bool has_lost_descriptors)
{
    pf_buffer *in = &client->in;
    const bool is_frame = host_is_frame(in->data, in->length);
    const uint8_t *end = host_find_message_end(in->data, in->length);
    const size_t length = end ? (size_t)(end - in->data) : in->length;
    if (!client->skips_line && length <= HOST_LINE_MAX && !has_lost_descriptors)
        return;
    if (!client->skips_line)
        host_rpc_refuse(host, client, (const char *)in->data, length);
    host_client_close_descriptors(client, client->descriptor_count); /* it names an unknown number */
    if (is_frame) {
        client->closed = true;
        in->length = 0;
        return;
    }
    client->skips_line = !end;
    in->length = end ? in->length - length - 1 : 0;
    if (end) {
        memmove(in->data, end + 1, in->length);
        client->begun_ns = 0;
    }
}

static void read_some(host_server *host, host_client *client)
{
    const uint32_t held = client->descriptor_count;
    const bool is_large = client->in.length + client->out.length > HOST_READ_STEP;
    bool again = false;
    const sluice_status status = host_client_receive(client, &again);
    if (status == SLUICE_OK || status == SLUICE_RESOURCE_LIMIT)
        drop_refused_line(host, client, status == SLUICE_RESOURCE_LIMIT);
    else
        client->broken = true;
    if (client->descriptor_count > held || is_large)
        client->broken |= holds_too_much(host, client);
    if (!again && !client->broken)
        take_lines(host, client);
}

void host_client_event(host_server *host, uint32_t slot, bool readable, bool writable)
{
    host_client *client = host->clients[slot];
    (void)writable; /* the flush tries anyway */
    if (!client)
        return;
    /* In the first two cases it is not watched for reading. So the event is a hang-up: no answer can reach it. */
    if (readable && has_lines_behind_edit(client))
        defer_hang_up(host, client);
    else if (readable && (client->closed || client->parked_ns))
        client->broken = true;
    else if (readable && !client->pending)
        read_some(host, client);
    host_client_touch(host, client);
}

/* A gateway connects for a request, and must be refused rather than left in the listener's backlog. */
static void stop_listening(host_server *host)
{
    uint64_t accepted;
    if (host->listener < 0)
        return;
    pf_socket_remove(host->config.socket);
    do {
        accepted = host->connections;
    } while (host_clients_accept(host, NULL) == SLUICE_OK && host->connections > accepted);
    pf_watch_descriptor_forget(host->watch, host->listener);
    pf_descriptor_close(&host->listener);
}

void host_clients_end_input(host_server *host)
{
    stop_listening(host);
    for (uint32_t i = 0; i < host->client_end; i++) {
        host_client *client = host->clients[i];
        if (!client)
            continue;
        pf_connection_end_input(client->fd);
        if (client->parked_ns)
            take_lines(host, client);
        for (size_t at = 0; at <= HOST_LINE_MAX && !client->closed && !client->broken && !client->pending;
             at += HOST_READ_STEP)
            read_some(host, client);
        host_client_touch(host, client);
    }
}

static void send_some(host_server *host, host_client *client)
{
    size_t done = 0;
    if (client->out.length == client->sent)
        return;
    if (pf_socket_send(client->fd, client->out.data + client->sent, client->out.length - client->sent, NULL, 0, &done,
                       NULL) != SLUICE_OK) {
        if (has_lines_behind_edit(client))
            defer_hang_up(host, client);
        else
            client->broken = true;
    }
    client->sent += done;
    if (done > 0 || client->stalled_since_ns == 0)
        client->stalled_since_ns = pf_monotonic_ns();
    if (client->sent == client->out.length) {
        client->out.length = client->sent = 0;
        client->stalled_since_ns = 0;
        if (client->out.capacity > HOST_READ_STEP / 16)
            pf_buffer_free(&client->out);
    } else if (client->sent >= client->out.length - client->sent) { /* a slow reader never empties the buffer */
        client->out.length -= client->sent;
        memmove(client->out.data, client->out.data + client->sent, client->out.length);
        client->sent = 0;
    }
}

static void flush(host_server *host, host_client *client)
{
    bool was_slow = host_client_is_slow(client);
    client->dirty = false;
    if (!client->broken)
        send_some(host, client);
    if (was_slow && !host_client_is_slow(client)) {
        for (host_job *job = host->oldest; job; job = job->next)
            host_runner_pace(host, job);
    }
    bool finished = client->closed && !client->pending && !client->asker && client->waits == 0 &&
                    client->out.length == client->sent;
    if (client->broken || finished)
        host_client_close(host, client);
    else
        listen_to(host, client);
}

void host_clients_flush(host_server *host)
{
    while (host->dirty_count > 0)
        flush(host, host->dirty[--host->dirty_count]);
}

static bool is_over(int64_t now, int64_t since_ns)
{
    return since_ns != 0 && now - since_ns > HOST_STALLED_MS * INT64_C(1000000);
}

void host_clients_tick(host_server *host, int64_t now)
{
    if (host->deaf) {
        host->deaf = false;
        pf_watch_descriptor_change(host->watch, host->listener, HOST_TAG(HOST_TAG_LISTENER, 0), true, false);
    }
    for (uint32_t i = 0; i < host->client_end; i++) {
        host_client *client = host->clients[i];
        if (!client)
            continue;
        client->parked_on = 0;
        client->broken |= is_over(now, client->stalled_since_ns) || is_over(now, client->begun_ns);
        if (client->broken || client->stalled_since_ns != 0)
            host_client_touch(host, client);
    }
}
