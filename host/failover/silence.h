/*
 * Measures for how long the owner of an archive has sent no heartbeat (host/backup/heartbeat.h).
 *
 * All times are of the observer's monotonic clock, so the clocks of other machines do not matter. Silence is *proven* only
 * over an unbroken series of checks in which the observer could read and write the store:
 *
 *   - A failed check, or a long gap between two, starts the proof again. The store may have been down, or the observer frozen.
 *   - The new proof starts after a pause, in which the owner abandons a request that the outage has left hanging.
 *   - One check proves at most a third of the wait, so a single slow reply decides nothing.
 */
#ifndef HOST_FAILOVER_SILENCE_H
#define HOST_FAILOVER_SILENCE_H

#include <stdbool.h>
#include <stdint.h>

#define HOST_MISSED_BEATS 3 /* a sender counts as silent after so many intervals, at the earliest */

typedef struct host_silence { /* zero: nothing has been checked */
    uint64_t term, nonce;     /* of the last heartbeat */
    int64_t heard_ms;         /* when that was first seen */
    bool has_changed;         /* since the first check, so heard_ms is about when it was sent */
    bool is_unbroken;
    int64_t checked_ms, proof_starts_ms;
    int64_t proven_ms;
} host_silence;

typedef struct host_silence_check {
    uint64_t term, nonce; /* nonce 0: the term has no heartbeat yet */
    int64_t now_ms;
    int64_t interval_ms; /* of the owner */
    int64_t wait_ms;     /* the silence that is to be proven */
} host_silence_check;

void host_silence_observe(host_silence *silence, const host_silence_check *check);
void host_silence_interrupt(host_silence *silence);
/* After this time, a sender with that interval abandons a request. */
int64_t host_silence_request_limit_ms(int64_t interval_ms);
int64_t host_silence_check_interval_ms(int64_t wait_ms);
/* An owner's interval: the configured one, or less if a standby's wait needs that. wait_ms 0: none waits. */
uint64_t host_silence_fit_interval_ms(uint64_t configured_ms, uint64_t wait_ms);

#endif
