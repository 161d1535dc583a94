/* See host/failover/roster.h. */
#include "host/failover/roster.h"
#include "host/failover/silence.h"

#define SLACK_MS      1000 /* for a slow request */
#define EXPIRED_BEATS 12

static bool has_missed(const host_roster *roster, const host_peer *peer, int64_t beats)
{
    return roster->updated_ms - peer->heard_ms > beats * (int64_t)peer->beat.interval_ms + SLACK_MS;
}

static bool is_gone(const host_roster *roster, const host_peer *peer)
{
    return peer->beat.state == HOST_BEAT_STOPPED || has_missed(roster, peer, EXPIRED_BEATS);
}

static sluice_status add_sender(void *context, host_sender sender, sluice_error *err)
{
    host_roster *roster = context;
    (void)err;
    if (sender.term && (!roster->oldest_term || sender.term < roster->oldest_term))
        roster->oldest_term = sender.term;
    if (!sender.term && roster->count < HOST_ROSTER_MAX)
        roster->peers[roster->count++] = (host_peer){.id = sender.standby, .heard_ms = roster->updated_ms};
    return SLUICE_OK;
}

static void compare_with_last(const host_roster *last, host_peer *peer)
{
    for (const host_peer *known = last->peers; known < last->peers + last->count; known++) {
        if (!pf_id_equal(&known->id, &peer->id))
            continue;
        if (known->beat.nonce == peer->beat.nonce)
            *peer = *known;
        else
            peer->has_changed = true;
    }
}

sluice_status host_roster_update(host_roster *roster, host_contact *contact, uint64_t interval_ms, sluice_error *err)
{
    host_roster next = {.own = roster->own, .updated_ms = pf_monotonic_ns() / 1000000};
    roster->updated_ms = next.updated_ms; /* the known standbys age even if this fails */
    PF_TRY(host_contact_prepare(contact, interval_ms, err));
    PF_TRY(host_heartbeats_each(&contact->archive, add_sender, &next, err));
    for (host_peer *peer = next.peers; peer < next.peers + next.count; peer++) {
        if (!pf_id_equal(&peer->id, &next.own)) {
            PF_TRY(host_contact_prepare(contact, interval_ms, err));
            PF_TRY(host_heartbeat_read_from(&contact->archive, (host_sender){.standby = peer->id}, &peer->beat, err));
        }
        compare_with_last(roster, peer);
    }
    *roster = next;
    return SLUICE_OK;
}

sluice_status host_roster_sweep(const host_roster *roster, host_contact *contact, uint64_t term, uint64_t interval_ms,
                                sluice_error *err)
{
    PF_TRY(host_contact_prepare(contact, interval_ms, err));
    if (roster->oldest_term && roster->oldest_term < term)
        PF_TRY(host_heartbeat_delete(&contact->archive, term, (host_sender){.term = roster->oldest_term}, err));
    for (const host_peer *peer = roster->peers; peer < roster->peers + roster->count; peer++)
        if (is_gone(roster, peer))
            PF_TRY(host_heartbeat_delete(&contact->archive, term, (host_sender){.standby = peer->id}, err));
    return SLUICE_OK;
}

uint32_t host_roster_count(const host_roster *roster, host_heartbeat_state state)
{
    uint32_t count = 0;
    for (const host_peer *peer = roster->peers; peer < roster->peers + roster->count; peer++)
        count += peer->beat.state == state && peer->has_changed && !has_missed(roster, peer, HOST_MISSED_BEATS);
    return count;
}

uint64_t host_roster_find_shortest_wait(const host_roster *roster)
{
    uint64_t wait_ms = 0;
    for (const host_peer *peer = roster->peers; peer < roster->peers + roster->count; peer++)
        if (peer->beat.wait_ms && (!wait_ms || peer->beat.wait_ms < wait_ms) && !is_gone(roster, peer))
            wait_ms = peer->beat.wait_ms;
    return wait_ms;
}

bool host_roster_has_better(const host_roster *roster, uint64_t missing_graphs)
{
    for (const host_peer *peer = roster->peers; peer < roster->peers + roster->count; peer++)
        if (peer->beat.armed && peer->beat.missing_graphs < missing_graphs &&
            !has_missed(roster, peer, HOST_MISSED_BEATS))
            return true;
    return false;
}
