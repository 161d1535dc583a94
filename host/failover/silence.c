/* See host/failover/silence.h. */
#include "host/failover/silence.h"
#include "platform/check.h"

#define BEATS_PER_WAIT  5u
#define INTERVAL_MIN_MS 100u
#define RECOVERY_MS     500 /* for the owner to notice that its request is overdue, and to send the next */

static int64_t clamp(int64_t value, int64_t least, int64_t most)
{
    return value < least ? least : value > most ? most : value;
}

int64_t host_silence_request_limit_ms(int64_t interval_ms)
{
    return clamp(interval_ms, 1000, 5000);
}

int64_t host_silence_check_interval_ms(int64_t wait_ms)
{
    return clamp(wait_ms / 8, 50, 500);
}

uint64_t host_silence_fit_interval_ms(uint64_t configured_ms, uint64_t wait_ms)
{
    const uint64_t share_ms = wait_ms / BEATS_PER_WAIT;
    const uint64_t needed_ms = share_ms > INTERVAL_MIN_MS ? share_ms : INTERVAL_MIN_MS;
    return wait_ms && needed_ms < configured_ms ? needed_ms : configured_ms;
}

void host_silence_interrupt(host_silence *silence)
{
    silence->is_unbroken = false;
    silence->proven_ms = 0;
}

void host_silence_observe(host_silence *silence, const host_silence_check *check)
{
    const int64_t gap_ms = check->now_ms - silence->checked_ms;
    PF_ALWAYS(check->term > 0 && gap_ms >= 0);
    if (gap_ms > clamp(check->wait_ms / 2, 1000, 5000))
        host_silence_interrupt(silence);
    if (!silence->is_unbroken)
        silence->proof_starts_ms = check->now_ms + host_silence_request_limit_ms(check->interval_ms) + RECOVERY_MS;
    if (check->term != silence->term || check->nonce != silence->nonce) {
        silence->has_changed = silence->term != 0;
        silence->term = check->term;
        silence->nonce = check->nonce;
        silence->heard_ms = check->now_ms;
        silence->proven_ms = 0;
    } else if (silence->checked_ms >= silence->proof_starts_ms) {
        silence->proven_ms += clamp(gap_ms, 0, check->wait_ms / 3);
    }
    silence->is_unbroken = true;
    silence->checked_ms = check->now_ms;
    PF_ALWAYS(silence->proven_ms <= check->now_ms - silence->heard_ms);
}
