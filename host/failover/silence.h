/*
 * Measures for how long the owner of an archive has sent no heartbeat (host/backup/heartbeat.h).
 *
 * All times are of the observer's monotonic clock, so the clocks of other machines do not matter. Silence is *proven* only
 * for the time between checks in which the observer could read and write the store:
 *
 *   - A check that had to repeat a request proves nothing for its own duration.
 *   - A failed check suspends the proof. It resumes after a pause, in which the owner abandons a request that hangs.
 *   - Two failed checks in a row, or a long gap between two checks, also discard the proof. The store may have been down,
 *     or the observer frozen.
 *   - One check proves at most a third of the wait, so a single slow reply decides nothing.
 *
 * A store can be so slow or unsteady that no proof ever ends. To notice that while the owner still lives, the observer
 * keeps making *trial* proofs, which follow the same rules but ignore heartbeats.
 */
#ifndef HOST_FAILOVER_SILENCE_H
#define HOST_FAILOVER_SILENCE_H

#include <stdint.h>

#define HOST_MISSED_BEATS 3 /* a sender counts as silent after so many intervals, at the earliest */

typedef struct host_silence { /* zero: nothing has been checked */
    uint64_t term, nonce;     /* of the last heartbeat */
    int64_t heard_ms;         /* when that was first seen */
    bool has_changed;         /* since the first check, so heard_ms is about when it was sent */
    bool is_unbroken;
    bool has_failed;               /* the last check */
    int64_t checked_ms, failed_ms; /* the ends of the last successful and the last failed check */
    int64_t proof_starts_ms, proven_ms;
    int64_t trial_proven_ms, trial_spent_ms;
    bool is_hindered; /* the trial has taken longer than a single outage can explain */
} host_silence;

typedef struct host_silence_check {
    uint64_t term, nonce; /* nonce 0: the term has no heartbeat yet */
    int64_t now_ms;
    int64_t interval_ms; /* of the owner */
    int64_t wait_ms;     /* the silence that is to be proven */
    int64_t doubtful_ms; /* the check's duration, if it repeated a request */
    bool cannot_write;   /* so the check has failed, although it has read the heartbeat */
} host_silence_check;

void host_silence_observe(host_silence *silence, const host_silence_check *check);
void host_silence_fail(host_silence *silence, int64_t now_ms); /* a check could not read the heartbeat */
void host_silence_interrupt(host_silence *silence);            /* discards the proof */
void host_silence_reset(host_silence *silence);                /* also the trial, since no proof is expected */
/* After this time, a sender with that interval abandons a request. */
int64_t host_silence_request_limit_ms(int64_t interval_ms);
int64_t host_silence_check_interval_ms(int64_t wait_ms);
/* An owner's interval: the configured one, or less if a standby's wait needs that. wait_ms 0: none waits. */
uint64_t host_silence_fit_interval_ms(uint64_t configured_ms, uint64_t wait_ms);

#endif
