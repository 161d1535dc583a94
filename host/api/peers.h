/*
 * The connections of a gateway process, HTTP or Bolt, and their limits. Thread-safe.
 *
 * A connection is anonymous until it has shown a valid token, and only then counts against the limit. Anonymous ones
 * have a limit of their own, at which a new one evicts an old one. So clients without a token cannot keep tenants out.
 *
 * An idle connection costs the supervisor nothing, because its link is closed until its next request. Bolt's threads close their
 * own. The HTTP library does not call an idle connection's thread, so there the tick closes the links of resting peers.
 *
 * One lock guards the lists, and each peer's `anonymous_until_ns`, `graph`, `held` and `converts`; only the peer's own thread writes
 * the last three. It also guards the link of a resting peer. It is never held across a wait.
 *
 * A large statement is received into a file, and is in memory only while it is converted. A graph converts one at a
 * time, which bounds its memory. A thread that converts waits for no client and no job.
 */
#ifndef HOST_API_PEERS_H
#define HOST_API_PEERS_H

#include "host/request/call.h"

#define API_NAME_BYTES 256u
#define API_SPARE      32u /* evicted connections whose threads have yet to exit */

typedef enum api_holding { API_HOLDS_DATA, API_HOLDS_STATEMENTS, API_HOLDINGS } api_holding; /* limited separately */

typedef struct api_peer {
    struct api_peer *next, **place;
    int socket;
    uint64_t address;            /* pf_socket_origin */
    int64_t anonymous_until_ns;  /* INT64_MAX: it has shown a token; 0: it is being closed */
    char graph[API_NAME_BYTES];  /* that it counts for; "": none yet */
    uint64_t held[API_HOLDINGS]; /* bytes of temporary files */
    bool converts;
    int64_t resting_since_ns; /* 0: its thread may use the link */
    co_call *link;            /* to the supervisor; NULL: none */
} api_peer;

/* `peer` is zeroed, and must not move. The caller closes `socket`, after api_peer_remove. */
void api_peer_add(api_peer *peer, int socket, uint32_t limit);
void api_peer_remove(api_peer *peer);
/* Opens peer->link unless it is open. */
sluice_status api_peer_link(api_peer *peer, const char *control_socket, sluice_error *err);
/* While a peer rests, its thread must not use the link. */
void api_peer_set_resting(api_peer *peer, bool rests);
/* For the status of a call that has started nothing, such as a failed send: a lost link becomes WRITER_BUSY. */
sluice_status api_explain_unsent(sluice_status status, sluice_error *err);
/* Counts the peer for a graph. QUEUE_FULL beyond the graph's share, or with *ret_full beyond the limit. */
sluice_status api_peer_admit(api_peer *peer, const char *graph, uint32_t limit, bool *ret_full, sluice_error *err);
/* Sets peer->held, and returns the sum for its graph; 0 if `bytes` is. */
uint64_t api_peer_hold(api_peer *peer, api_holding kind, uint64_t bytes);
/* Setting it waits until no other peer of the graph converts. */
void api_peer_set_converting(api_peer *peer, bool converts);
/* Evicts those that have shown no token in time, however slowly they send. Are anonymous ones left? */
bool api_peers_tick(void);
void api_peers_unlink_resting(void);
uint32_t api_peers_count(void); /* that count against the limit */

#endif
