/* The meter (meter.h). The child writes its mode to shared memory and raises a signal, at which the tracer adopts it. */
#include "meter.h"
#include "platform/check.h"
#include "platform/clock.h"
#include "tests/support/child.h"
#include "tests/support/test.h"
#include <sched.h>
#include <signal.h>
#include <sluice/hooks.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/ptrace.h>
#include <sys/user.h>
#include <sys/wait.h>
#include <unistd.h>

#define HEAP_BYTES    ((size_t)1 << 30)
#define WALL_START_US INT64_C(1800000000000000)
#define MODE_SIGNAL   SIGUSR1
#define CALL_STOP     (SIGTRAP | 0x80)
#define TRACE_REFUSED 77
#define PATIENCE_S    800u /* stepping is slow on a busy machine */

typedef struct meter_state {
    meter_mode mode;
    meter_counts *counts;
} meter_state;

static volatile meter_state *shared;

/* ---- the child ---- */

static pid_t own_pid;
static int64_t now_ns = 1;
static char *heap_next, *heap_end;

static int64_t read_wall_clock(void *context)
{
    (void)context;
    return WALL_START_US + now_ns / 1000;
}

static int64_t read_monotonic_clock(void *context)
{
    (void)context;
    return now_ns;
}

static void sleep_until(void *context, int64_t monotonic_ns)
{
    (void)context;
    now_ns = monotonic_ns > now_ns ? monotonic_ns : now_ns;
}

static void make_random_bytes(void *context, void *bytes, size_t length)
{
    static uint64_t state = 1;
    (void)context;
    for (size_t i = 0; i < length; i++) {
        state = state * UINT64_C(6364136223846793005) + UINT64_C(1442695040888963407);
        ((uint8_t *)bytes)[i] = (uint8_t)(state >> 56);
    }
}

/* Each block follows its size, and is never reused. */
static void *allocate(void *context, size_t size, size_t alignment)
{
    (void)context;
    char *block = heap_next + sizeof size;
    block += -(uintptr_t)block & (alignment - 1);
    PF_ALWAYS(block + size <= heap_end);
    memcpy(block - sizeof size, &size, sizeof size);
    heap_next = block + size;
    if (shared->mode == METER_CALLS)
        shared->counts->allocations++;
    return block;
}

static void *reallocate(void *context, void *block, size_t size)
{
    size_t before;
    memcpy(&before, (char *)block - sizeof before, sizeof before);
    return memcpy(allocate(context, size, alignof(max_align_t)), block, before < size ? before : size);
}

static void release(void *context, void *block)
{
    (void)context, (void)block;
}

void meter_add_to(meter_counts *counts)
{
    PF_ALWAYS(shared->mode == METER_OFF);
    shared->counts = counts;
}

meter_mode meter_set_mode(meter_mode mode)
{
    const meter_mode before = shared->mode;
    shared->mode = mode;
    PF_ALWAYS(kill(own_pid, MODE_SIGNAL) == 0);
    return before;
}

void meter_advance_clock(int64_t nanoseconds)
{
    now_ns += nanoseconds;
}

typedef struct metered_program {
    void (*run)(void *context);
    void *context;
} metered_program;

static int run_child(void *context)
{
    static const pf_world world = {.wall_us = read_wall_clock,
                                   .monotonic_ns = read_monotonic_clock,
                                   .sleep_until = sleep_until,
                                   .random_bytes = make_random_bytes};
    const sluice_allocator allocator = {.allocate = allocate, .reallocate = reallocate, .release = release};
    const metered_program *program = context;
    if (ptrace(PTRACE_TRACEME, 0, NULL, NULL) != 0)
        return TRACE_REFUSED;
    (void)alarm(PATIENCE_S);
    own_pid = getpid();
    heap_next = mmap(NULL, HEAP_BYTES, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    PF_ALWAYS(heap_next != MAP_FAILED && sluice_set_allocator(&allocator, NULL) == SLUICE_OK);
    heap_end = heap_next + HEAP_BYTES;
    pf_world_set(&world);
    program->run(program->context);
    return 0;
}

/* ---- the tracer ---- */

/* A step takes microseconds, so a call into a shared library runs freely up to a breakpoint at its return address. */
typedef struct stepper {
    pid_t pid;
    bool was_inside;      /* of the executable, at the last step */
    uintptr_t breakpoint; /* 0: none */
    long replaced;        /* the word there */
} stepper;

static void remove_breakpoint(stepper *steps)
{
    if (steps->breakpoint)
        assert_int_equal(ptrace(PTRACE_POKETEXT, steps->pid, steps->breakpoint, steps->replaced), 0);
    steps->breakpoint = 0;
}

#ifdef __x86_64__
#define TRAP_OPCODE    0xcc
#define REGISTER(name) offsetof(struct user, regs.name)

static bool is_in_executable(uintptr_t address)
{
    extern const char image_start[] __asm__("__executable_start"), code_end[] __asm__("etext");
    return address >= (uintptr_t)image_start && address < (uintptr_t)code_end;
}

static void break_at_return(stepper *steps)
{
    const long stack = ptrace(PTRACE_PEEKUSER, steps->pid, REGISTER(rsp), NULL);
    steps->breakpoint = (uintptr_t)ptrace(PTRACE_PEEKDATA, steps->pid, stack, NULL);
    assert_true(is_in_executable(steps->breakpoint));
    steps->replaced = ptrace(PTRACE_PEEKTEXT, steps->pid, steps->breakpoint, NULL);
    assert_int_equal(ptrace(PTRACE_POKETEXT, steps->pid, steps->breakpoint, (steps->replaced & ~0xffL) | TRAP_OPCODE),
                     0);
}

/* After a trap. Does the next instruction count? */
static bool take_step(stepper *steps)
{
    if (steps->breakpoint)
        assert_int_equal(ptrace(PTRACE_POKEUSER, steps->pid, REGISTER(rip), steps->breakpoint), 0);
    remove_breakpoint(steps);
    const bool inside = is_in_executable((uintptr_t)ptrace(PTRACE_PEEKUSER, steps->pid, REGISTER(rip), NULL));
    if (steps->was_inside && !inside)
        break_at_return(steps);
    steps->was_inside = inside;
    return inside;
}
#else
static bool take_step(stepper *steps)
{
    (void)steps;
    return false;
}
#endif

/* Returns the child's wait status. */
static int trace(pid_t pid)
{
    static const int requests[] = {
        [METER_OFF] = PTRACE_CONT, [METER_CALLS] = PTRACE_SYSCALL, [METER_INSTRUCTIONS] = PTRACE_SINGLESTEP};
    meter_mode mode = METER_OFF;
    stepper steps = {.pid = pid};
    uint64_t call_stops = 0; /* two for each system call */
    for (;;) {
        int status = 0;
        intptr_t pending = 0;
        assert_int_equal(waitpid(pid, &status, 0), pid);
        if (!WIFSTOPPED(status))
            return status;
        if (WSTOPSIG(status) == MODE_SIGNAL) {
            if (mode == METER_CALLS)
                shared->counts->system_calls += call_stops / 2 - 1; /* without the one that raised this signal */
            call_stops = 0;
            remove_breakpoint(&steps);
            mode = shared->mode;
            assert_int_equal(ptrace(PTRACE_SETOPTIONS, pid, NULL, PTRACE_O_TRACESYSGOOD), 0);
        } else if (WSTOPSIG(status) == CALL_STOP) {
            call_stops++;
        } else if (WSTOPSIG(status) == SIGTRAP && mode == METER_INSTRUCTIONS) {
            shared->counts->instructions += take_step(&steps);
        } else {
            pending = WSTOPSIG(status);
        }
        assert_int_equal(ptrace(steps.breakpoint ? PTRACE_CONT : requests[mode], pid, NULL, pending), 0);
    }
}

/* A step is two context switches, which cost ten times as much between processors. */
static void stay_on_one_processor(void)
{
    const int processor = sched_getcpu();
    cpu_set_t one;
    CPU_ZERO(&one);
    CPU_SET(processor >= 0 ? (unsigned)processor : 0u, &one);
    (void)sched_setaffinity(0, sizeof one, &one); /* only slower if it is refused */
}

bool meter_run(void (*program)(void *context), void *context)
{
    shared = test_shared(sizeof *shared);
    stay_on_one_processor();
    const int status = trace(test_child(run_child, &(metered_program){program, context}));
    if (WIFEXITED(status) && WEXITSTATUS(status) == TRACE_REFUSED)
        return false;
    if (status != 0)
        fail_msg("the metered program failed with the wait status %#x", (unsigned)status);
    return true;
}
