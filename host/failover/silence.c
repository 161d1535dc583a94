/* See host/failover/silence.h. */
#include "host/failover/silence.h"
#include "platform/check.h"

#define BEATS_PER_WAIT  5u
#define INTERVAL_MIN_MS 100u
#define RECOVERY_MS     500   /* for the owner to notice that its request is overdue, and to send the next */
#define OUTAGE_MS       10000 /* a single check that fails after so long was more than one stalled request */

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
    silence->proven_ms = silence->trial_proven_ms = 0;
}

void host_silence_reset(host_silence *silence)
{
    host_silence_interrupt(silence);
    silence->trial_spent_ms = 0;
    silence->is_hindered = false;
}

void host_silence_fail(host_silence *silence, int64_t now_ms)
{
    if (silence->has_failed || now_ms - silence->checked_ms > OUTAGE_MS)
        host_silence_interrupt(silence);
    silence->is_unbroken = false;
    silence->has_failed = true;
    silence->failed_ms = now_ms;
}

static int64_t choose_pause_ms(const host_silence_check *check)
{
    return host_silence_request_limit_ms(check->interval_ms) + RECOVERY_MS;
}

static int64_t choose_longest_gap_ms(const host_silence_check *check)
{
    return clamp(check->wait_ms / 2, 1000, 5000);
}

/* An outage counts as one gap, so it costs a trial at most that, a second pause and a second wait. */
static void advance_trial(host_silence *silence, const host_silence_check *check, int64_t proven_ms)
{
    const int64_t longest_gap_ms = choose_longest_gap_ms(check);
    silence->trial_proven_ms += proven_ms;
    silence->trial_spent_ms += clamp(check->now_ms - silence->checked_ms, 0, longest_gap_ms);
    if (silence->trial_proven_ms >= check->wait_ms)
        silence->trial_proven_ms = silence->trial_spent_ms = 0;
    silence->is_hindered = silence->trial_spent_ms > 2 * (check->wait_ms + choose_pause_ms(check) + longest_gap_ms);
}

static void count_check(host_silence *silence, const host_silence_check *check)
{
    const int64_t gap_ms = check->now_ms - (silence->has_failed ? silence->failed_ms : silence->checked_ms);
    int64_t proven_ms = 0;
    PF_ALWAYS(gap_ms >= 0 && check->doubtful_ms >= 0);
    if (gap_ms > choose_longest_gap_ms(check))
        host_silence_interrupt(silence);
    if (!silence->is_unbroken)
        silence->proof_starts_ms = check->now_ms + choose_pause_ms(check);
    if (silence->checked_ms >= silence->proof_starts_ms)
        proven_ms = clamp(gap_ms - check->doubtful_ms, 0, check->wait_ms / 3);
    silence->proven_ms += proven_ms;
    advance_trial(silence, check, proven_ms);
    silence->is_unbroken = true;
    silence->has_failed = false;
    silence->checked_ms = check->now_ms;
}

void host_silence_observe(host_silence *silence, const host_silence_check *check)
{
    PF_ALWAYS(check->term > 0);
    if (check->cannot_write)
        host_silence_fail(silence, check->now_ms);
    else
        count_check(silence, check);
    if (check->term != silence->term || check->nonce != silence->nonce) {
        silence->has_changed = silence->term != 0;
        silence->term = check->term;
        silence->nonce = check->nonce;
        silence->heard_ms = check->now_ms;
        silence->proven_ms = 0;
    }
    PF_ALWAYS(silence->proven_ms <= check->now_ms - silence->heard_ms);
}
