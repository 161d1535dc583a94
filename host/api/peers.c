#include "host/api/peers.h"
#include "platform/check.h"
#include "platform/clock.h"
#include "platform/net/local_socket.h"
#include <pthread.h>
#include <stdio.h>
#include <string.h>

#define ANONYMOUS_MS  10000 /* until a connection has shown a valid token */
#define ANONYMOUS_MAX 1024u
#define CONNECT_MS    2000               /* the control socket opens just after the gateway has started */
#define RESTING_NS    INT64_C(100000000) /* until a resting peer loses its link */

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static api_peer *newcomers, *admitted; /* newest first; a newcomer is anonymous, or is being closed */
static _Atomic uint32_t admitted_count;
static _Atomic bool has_linked;

static void lock(void)
{
    PF_ALWAYS(pthread_mutex_lock(&mutex) == 0);
}

static void unlock(void)
{
    PF_ALWAYS(pthread_mutex_unlock(&mutex) == 0);
}

static bool is_anonymous(const api_peer *peer)
{
    return peer->anonymous_until_ns != INT64_MAX && peer->anonymous_until_ns != 0;
}

static bool is_admitted(const api_peer *peer)
{
    return peer->anonymous_until_ns == INT64_MAX;
}

static void evict(api_peer *peer)
{
    pf_socket_break(peer->socket);
    peer->anonymous_until_ns = 0;
}

static void insert_peer(api_peer **list, api_peer *peer)
{
    peer->next = *list;
    peer->place = list;
    if (peer->next)
        peer->next->place = &peer->next;
    *list = peer;
}

static void extract_peer(const api_peer *peer)
{
    *peer->place = peer->next;
    if (peer->next)
        peer->next->place = peer->place;
}

/* The oldest one from the newcomer's address goes first, so that a flood does not interrupt others' handshakes. */
static void make_room(uint64_t address, uint32_t limit)
{
    api_peer *oldest = NULL, *oldest_alike = NULL;
    uint32_t count = 0;
    for (api_peer *each = newcomers; each; each = each->next) {
        if (!is_anonymous(each))
            continue;
        count++;
        oldest = each;
        oldest_alike = each->address == address ? each : oldest_alike;
    }
    if (oldest && count >= limit)
        evict(oldest_alike ? oldest_alike : oldest);
}

void api_peer_add(api_peer *peer, int socket, uint32_t limit)
{
    peer->socket = socket;
    peer->address = pf_socket_origin(socket);
    peer->anonymous_until_ns = pf_deadline_in_ms(ANONYMOUS_MS).monotonic_ns;
    lock();
    make_room(peer->address, limit < ANONYMOUS_MAX ? limit : ANONYMOUS_MAX);
    insert_peer(&newcomers, peer);
    unlock();
}

void api_peer_remove(api_peer *peer)
{
    PF_ASSERT(!peer->converts);
    lock();
    extract_peer(peer);
    admitted_count -= is_admitted(peer);
    unlock();
    co_call_close(peer->link);
}

sluice_status api_peer_link(api_peer *peer, const char *control_socket, sluice_error *err)
{
    pf_deadline deadline = pf_deadline_in_ms(CONNECT_MS);
    for (unsigned attempt = 0; !peer->link; attempt++) {
        if (co_call_open(control_socket, false, &peer->link, NULL) == SLUICE_OK)
            break;
        if (has_linked || pf_deadline_passed(deadline))
            return pf_fail(err, SLUICE_WRITER_BUSY, "the supervisor accepts no connection");
        pf_backoff(attempt, deadline);
    }
    has_linked = true;
    return SLUICE_OK;
}

void api_peer_set_resting(api_peer *peer, bool rests)
{
    const int64_t since_ns = rests ? pf_monotonic_ns() : 0;
    lock();
    peer->resting_since_ns = since_ns;
    unlock();
}

void api_peers_unlink_resting(void)
{
    const int64_t now = pf_monotonic_ns();
    lock();
    for (api_peer *each = admitted; each; each = each->next) {
        if (each->resting_since_ns == 0 || now - each->resting_since_ns < RESTING_NS)
            continue;
        co_call_close(each->link);
        each->link = NULL;
    }
    unlock();
}

uint32_t api_peers_count(void)
{
    return admitted_count;
}

sluice_status api_explain_unsent(sluice_status status, sluice_error *err)
{
    if (status != SLUICE_IO)
        return status;
    pf_error_clear(err);
    pf_fail(err, SLUICE_WRITER_BUSY, "the host stopped before the request began");
    pf_hint(err, "try again");
    return SLUICE_WRITER_BUSY;
}

/* A graph gets at most half of the connections that other graphs leave, so the next one always finds some. */
sluice_status api_peer_admit(api_peer *peer, const char *graph, uint32_t limit, bool *ret_full, sluice_error *err)
{
    uint32_t own = 0, others = 0;
    lock();
    for (const api_peer *each = admitted; each; each = each->next)
        if (each != peer)
            ++*(strcmp(each->graph, graph) == 0 ? &own : &others);
    *ret_full = own + others >= limit;
    bool fits = !*ret_full && (own == 0 || own < (limit - others) / 2 || strcmp(peer->graph, graph) == 0);
    if (fits && !is_admitted(peer)) {
        extract_peer(peer);
        insert_peer(&admitted, peer);
        admitted_count++;
    }
    if (fits) {
        (void)snprintf(peer->graph, sizeof peer->graph, "%s", graph);
        peer->anonymous_until_ns = INT64_MAX;
    }
    unlock();
    if (*ret_full)
        return pf_fail(err, SLUICE_QUEUE_FULL, "the host has %u connections", limit);
    return fits ? SLUICE_OK : pf_fail(err, SLUICE_QUEUE_FULL, "the graph has %u connections already", own);
}

uint64_t api_peer_hold(api_peer *peer, api_holding kind, uint64_t bytes)
{
    uint64_t total = 0;
    lock();
    peer->held[kind] = bytes;
    for (const api_peer *each = admitted; each && bytes > 0; each = each->next)
        total += each->held[kind] > 0 && strcmp(each->graph, peer->graph) == 0 ? each->held[kind] : 0;
    unlock();
    return total;
}

static bool is_converting(const char *graph)
{
    for (const api_peer *each = admitted; each; each = each->next)
        if (each->converts && strcmp(each->graph, graph) == 0)
            return true;
    return false;
}

void api_peer_set_converting(api_peer *peer, bool converts)
{
    if (peer->converts == converts)
        return;
    PF_ASSERT(peer->graph[0]);
    lock();
    for (unsigned attempt = 0; converts && is_converting(peer->graph); attempt++) {
        unlock();
        pf_backoff(attempt, PF_FOREVER);
        lock();
    }
    peer->converts = converts;
    unlock();
}

bool api_peers_tick(void)
{
    int64_t now = pf_monotonic_ns();
    bool fresh = false;
    lock();
    for (api_peer *each = newcomers; each; each = each->next) {
        if (is_anonymous(each) && now > each->anonymous_until_ns)
            evict(each);
        fresh |= is_anonymous(each);
    }
    unlock();
    return fresh;
}
