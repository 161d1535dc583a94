/*
 * The test clock lets a test skip time in running processes, in builds with failpoints.
 *
 * SLUICE_TEST_CLOCK names a file that lists the skips (tests/support/clock.py). A process maps it when it first reads
 * a clock, so its children need no access to the file. A skip advances both clocks: schedules become due, and so do
 * the deadlines of running work. Servers and the kernel keep the real time, so times are converted at those borders.
 *
 * Without a test clock, no time is skipped.
 */
#ifndef PLATFORM_TEST_CLOCK_H
#define PLATFORM_TEST_CLOCK_H

#include <stdint.h>

int64_t pf_test_clock_from_real(int64_t real_us);      /* adds the skips that were made up to that time */
int64_t pf_test_clock_to_real(int64_t wall_us);        /* the inverse; a skipped time gives the time of its skip */
int64_t pf_test_clock_skipped_ns(void);                /* the monotonic clock's lead over the kernel's */
int64_t pf_test_clock_to_kernel(int64_t monotonic_ns); /* never negative */

#endif
