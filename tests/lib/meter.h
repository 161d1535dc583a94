/*
 * Counts the instructions, system calls and allocations of parts of a program, by running it in a child under ptrace.
 *
 * The counts repeat exactly. The child's clock moves only when it is told to, its random bytes are seeded, and its
 * allocator makes no system call. Only instructions of the executable count, because shared libraries choose their code
 * by the processor's features. Their callbacks do not count either. The executable must be linked with `-z now`.
 */
#ifndef TESTS_LIB_METER_H
#define TESTS_LIB_METER_H

#include <stdint.h>

typedef struct meter_counts {
    uint64_t instructions, system_calls, allocations;
} meter_counts;

typedef enum meter_mode {
    METER_OFF,
    METER_CALLS,       /* system calls and allocations */
    METER_INSTRUCTIONS /* about 50,000 a second, and only on x86-64 */
} meter_mode;

/* Runs `program` in a child, and fails the test unless it returns. The caller must not have used the library before.
 * False if the kernel refuses ptrace. */
bool meter_run(void (*program)(void *context), void *context);

/* ---- in the child ---- */

/* `counts` must be in memory from test_shared. */
void meter_add_to(meter_counts *counts);
/* Returns the previous mode. */
meter_mode meter_set_mode(meter_mode mode);
void meter_advance_clock(int64_t nanoseconds);

#endif
