/*
 * The test clock lets a test skip wall-clock time in running processes, in builds with failpoints.
 *
 * SLUICE_TEST_CLOCK names a file that lists the skips (tests/support/clock.py). A process maps it when it first reads
 * the wall clock, so its children need no access to the file. The monotonic clock is unaffected, and no wait times out.
 * A server keeps the real time, so times are converted where they are sent to it or received from it.
 *
 * Without a test clock, both functions return their argument.
 */
#ifndef PLATFORM_TEST_CLOCK_H
#define PLATFORM_TEST_CLOCK_H

#include <stdint.h>

int64_t pf_test_clock_from_real(int64_t real_us); /* adds the skips that were made up to that time */
int64_t pf_test_clock_to_real(int64_t wall_us);   /* the inverse; a skipped time gives the time of its skip */

#endif
