/*
 * The standbys of an archive, as their heartbeats show them to one observer (host/backup/heartbeat.h).
 *
 * No time in a heartbeat is trusted: a standby is alive while the observer sees its heartbeat change.
 */
#ifndef HOST_FAILOVER_ROSTER_H
#define HOST_FAILOVER_ROSTER_H

#include "host/failover/contact.h"

#define HOST_ROSTER_MAX 32u /* further standbys are not counted */

typedef struct host_peer {
    pf_id id;
    host_heartbeat beat;
    int64_t heard_ms; /* when that was first seen */
    bool has_changed;
} host_peer;

typedef struct host_roster {
    pf_id own; /* the observer's id as a standby */
    host_peer peers[HOST_ROSTER_MAX];
    size_t count;
    uint64_t oldest_term; /* that has a heartbeat; 0: none */
    int64_t updated_ms;
} host_roster;

sluice_status host_roster_update(host_roster *roster, host_contact *contact, uint64_t interval_ms, sluice_error *err);
/* For the owner, after an update: deletes the heartbeats of standbys that are gone, and one of an earlier term. A sender
 * that was only slow writes its heartbeat again, so a deletion is safe at any time. */
sluice_status host_roster_sweep(const host_roster *roster, host_contact *contact, uint64_t term, uint64_t interval_ms,
                                sluice_error *err);
uint32_t host_roster_count(const host_roster *roster, host_heartbeat_state state); /* of those that are alive */
uint64_t host_roster_find_shortest_wait(const host_roster *roster); /* 0: no standby has --promote-after */
/* Is there an armed standby that lacks fewer graphs, and is not known to be silent? */
bool host_roster_has_better(const host_roster *roster, uint64_t missing_graphs);

#endif
