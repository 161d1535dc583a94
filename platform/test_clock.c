/* See platform/test_clock.h. */
#include "platform/test_clock.h"
#include "platform/check.h"
#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#define SKIPS_MAX 4096u
#define STEPS_MAX 65536u

/* The test writes `length_us` first. The list ends at the first skip whose `real_us` is 0. */
typedef struct clock_skip {
    _Atomic int64_t real_us;
    int64_t length_us;
} clock_skip;

/* Follows the skips in the file. The test writes a step before it counts it. With no steps, the clock is not held. */
typedef struct clock_steps {
    _Atomic int64_t count;
    struct {
        int64_t monotonic_ns; /* from when */
        int64_t schedule_ns;  /* the clock has this value, which is positive */
    } items[STEPS_MAX];
} clock_steps;

static clock_skip none[1];

static clock_skip *get_skips(void)
{
    static clock_skip *_Atomic known;
    clock_skip *skips = SLUICE_FAILPOINTS ? known : none;
    if (skips)
        return skips;
    const char *path = getenv("SLUICE_TEST_CLOCK");
    skips = none;
    const int fd = path ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    PF_ALWAYS(!path || fd >= 0 || errno == ENOENT); /* a missing file has no skips */
    if (fd >= 0) {                                  /* threads that race here each map the same file */
        skips = mmap(NULL, SKIPS_MAX * sizeof *skips + sizeof(clock_steps), PROT_READ, MAP_SHARED, fd, 0);
        PF_ALWAYS(skips != MAP_FAILED);
        (void)close(fd);
    }
    known = skips;
    return skips;
}

int64_t pf_test_clock_from_real(int64_t real_us)
{
    int64_t wall_us = real_us;
    for (clock_skip *skip = get_skips(); skip->real_us != 0 && skip->real_us <= real_us; skip++)
        wall_us += skip->length_us;
    return wall_us;
}

int64_t pf_test_clock_to_real(int64_t wall_us)
{
    int64_t real_us = wall_us;
    for (clock_skip *skip = get_skips(); skip->real_us != 0 && skip->real_us <= real_us; skip++)
        real_us = real_us - skip->length_us > skip->real_us ? real_us - skip->length_us : skip->real_us;
    return real_us;
}

int64_t pf_test_clock_skipped_ns(void)
{
    int64_t skipped_us = 0;
    for (clock_skip *skip = get_skips(); skip->real_us != 0; skip++)
        skipped_us += skip->length_us;
    return skipped_us * 1000;
}

int64_t pf_test_clock_to_kernel(int64_t monotonic_ns)
{
    const int64_t skipped_ns = pf_test_clock_skipped_ns();
    return monotonic_ns > skipped_ns ? monotonic_ns - skipped_ns : 0;
}

int64_t pf_test_clock_held_at(int64_t monotonic_ns)
{
    clock_skip *skips = get_skips();
    if (skips == none)
        return 0;
    clock_steps *steps = (void *)(skips + SKIPS_MAX);
    int64_t count = steps->count;
    while (count > 1 && steps->items[count - 1].monotonic_ns > monotonic_ns)
        count--;
    return count > 0 ? steps->items[count - 1].schedule_ns : 0;
}
