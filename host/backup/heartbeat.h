/*
 * The heartbeats in an archive (host/backup/archive.h), by which its hosts learn of each other.
 *
 *   hosts/term-N.json       written by the owner of term N
 *   hosts/standby-ID.json   written by a standby, under an id that is new at each start
 *
 * Each has {"format", "state", "nonce", "time", "interval_ms", "grace_ms", "local_graphs", "missing_graphs", "wait_ms",
 * "crashes", "armed"}.
 * An owner promises heartbeats by "heartbeat_ms" in host.json, in the very swap that begins its term. So an owner that
 * dies before its first heartbeat differs from one that never sends any.
 *
 * Heartbeats are only hints, and no data depends on them. They are written without a condition, lock or sync. Each term
 * has its own, so a replaced owner can neither overwrite nor block that of its successor.
 */
#ifndef HOST_BACKUP_HEARTBEAT_H
#define HOST_BACKUP_HEARTBEAT_H

#include "host/backup/archive.h"

#define HOST_HEARTBEATS "hosts"

typedef enum host_heartbeat_state {
    HOST_BEAT_NONE, /* missing or unreadable; all other members are zero */
    HOST_BEAT_PRIMARY,
    HOST_BEAT_PROMOTING,
    HOST_BEAT_FOLLOWING,
    HOST_BEAT_BEHIND, /* a standby that is loading, failing or late */
    HOST_BEAT_STOPPED /* in an orderly way */
} host_heartbeat_state;

typedef struct host_heartbeat {
    host_heartbeat_state state;
    uint64_t nonce;          /* differs from one to the next */
    int64_t time_us;         /* by the sender's clock, so only for display */
    uint64_t interval_ms;    /* until the next one; 0: the sender goes on without heartbeats */
    uint64_t grace_ms;       /* that a stopped owner asks for its restart */
    uint64_t local_graphs;   /* whose writes an owner acknowledges before they are copied */
    uint64_t missing_graphs; /* that a standby fails to fetch */
    uint64_t wait_ms;        /* a standby's --promote-after, or the shortest that an owner knows of; 0: none */
    uint64_t crashes;        /* of an owner, in a row and each soon after its start */
    bool armed;              /* a standby would promote itself */
} host_heartbeat;

/* Such an owner is never silent for long, but standbys replace it all the same. */
static inline bool host_heartbeat_shows_crash_loop(const host_heartbeat *beat)
{
    return beat->crashes >= 3;
}

typedef struct host_sender { /* one of the two is zero */
    uint64_t term;
    pf_id standby;
} host_sender;

/* The heartbeat of the archive's owner, as host.json was last read. Its absence is no error. */
sluice_status host_heartbeat_read(const host_archive *archive, host_heartbeat *ret_beat, sluice_error *err);
sluice_status host_heartbeat_read_from(const host_archive *archive, host_sender sender, host_heartbeat *ret_beat,
                                       sluice_error *err);
/* Supplies the nonce and the time. */
sluice_status host_heartbeat_write(const host_archive *archive, host_sender sender, const host_heartbeat *beat,
                                   sluice_error *err);
sluice_status host_heartbeat_delete(const host_archive *archive, uint64_t own_term, host_sender sender,
                                    sluice_error *err);
typedef sluice_status host_sender_fn(void *context, host_sender sender, sluice_error *err);
sluice_status host_heartbeats_each(const host_archive *archive, host_sender_fn *each, void *context, sluice_error *err);
bool host_heartbeat_is_key(const char *key); /* of an object, relative to the archive */

#endif
