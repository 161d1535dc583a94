/*
 * The test clock lets a test skip time in running processes, in builds with failpoints.
 *
 * SLUICE_TEST_CLOCK names a file that lists the skips (tests/support/clock.py). A process maps it when it first reads
 * a clock, so its children need no access to the file. A skip advances both clocks: schedules become due, and so do
 * the deadlines of running work. Servers and the kernel keep the real time, so times are converted at those borders.
 *
 * The *schedule clock* measures the durations that choose a path or start periodic work (host/base/durations.h). It is the
 * monotonic clock, unless the test holds it. Then it moves only by the steps that the same file lists, so the speed of the
 * machine decides nothing. A step makes no deadline pass.
 *
 * Without a test clock, no time is skipped or held.
 */
#ifndef PLATFORM_TEST_CLOCK_H
#define PLATFORM_TEST_CLOCK_H

#include "platform/clock.h"
#include <stdint.h>

int64_t pf_test_clock_from_real(int64_t real_us);      /* adds the skips that were made up to that time */
int64_t pf_test_clock_to_real(int64_t wall_us);        /* the inverse; a skipped time gives the time of its skip */
int64_t pf_test_clock_skipped_ns(void);                /* the monotonic clock's lead over the kernel's */
int64_t pf_test_clock_to_kernel(int64_t monotonic_ns); /* never negative */
int64_t pf_test_clock_held_at(int64_t monotonic_ns);   /* the schedule clock at that time; 0 unless it is held */

static inline bool pf_schedule_is_held(void)
{
    return SLUICE_FAILPOINTS && pf_test_clock_held_at(INT64_MAX) != 0;
}

/* The schedule clock at a past or the present time. */
static inline int64_t pf_schedule_at(int64_t monotonic_ns)
{
    return pf_schedule_is_held() ? pf_test_clock_held_at(monotonic_ns) : monotonic_ns;
}

static inline int64_t pf_schedule_ns(void)
{
    return pf_schedule_at(pf_monotonic_ns());
}

/* How far the schedule clock has moved between two monotonic times. */
static inline int64_t pf_schedule_between(int64_t from_ns, int64_t to_ns)
{
    return pf_schedule_at(to_ns) - pf_schedule_at(from_ns);
}

/* When the schedule clock reaches this time. While it is held, that is 0 or INT64_MAX, so the caller must ask again later. */
static inline int64_t pf_schedule_to_monotonic(int64_t schedule_ns)
{
    if (!pf_schedule_is_held())
        return schedule_ns;
    return schedule_ns <= pf_schedule_ns() ? 0 : INT64_MAX;
}

#endif
