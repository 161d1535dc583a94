/*
 * Memory of the machine and of processes (see platform/process/memory.h).
 *
 * A small bound also makes the allocator give pages back as soon as they are free: else what one task has used would
 * stay with its process while the next one asks for other sizes.
 */
#include "platform/process/memory.h"
#include "platform/check.h"
#include "platform/linux/cgroup.h"
#include "platform/process/heap.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>

#if SLUICE_JEMALLOC
#include <jemalloc/jemalloc.h>
#include <sys/types.h>
#pragma weak mallctl /* the library comes without the allocator */
#endif

#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
#define HAS_SHADOW 1 /* the sanitizer's own mappings are far beyond any bound */
#else
#define HAS_SHADOW 0
#endif

#define LARGE_PAGE   ((uintptr_t)2 << 20)
#define STACK_ROOM   (UINT64_C(512) << 10) /* anonymous memory that the kernel's limit does not count */
#define PROMPT_BELOW (UINT64_C(256) << 20) /* bounds below it: free pages are given back at once */

static uint64_t share = PF_MEMORY_UNBOUND;
static thread_local uint64_t advised = PF_MEMORY_UNBOUND;

/* ---- what there is ---- */

uint64_t pf_memory_available(void)
{
    long pages = sysconf(_SC_PHYS_PAGES), size = sysconf(_SC_PAGESIZE);
    uint64_t machine = pages > 0 && size > 0 ? (uint64_t)pages * (uint64_t)size : PF_MEMORY_UNBOUND;
    uint64_t groups = pf_cgroup(PF_CGROUP_MEMORY);

    return groups < machine ? groups : machine;
}

uint64_t pf_memory_limit(void)
{
    uint64_t least = pf_memory_available();
    struct rlimit limit;

    if (getrlimit(RLIMIT_DATA, &limit) == 0 && limit.rlim_cur < least)
        least = limit.rlim_cur;
    return getrlimit(RLIMIT_AS, &limit) == 0 && limit.rlim_cur < least ? limit.rlim_cur : least;
}

/* ---- the bound ---- */

static void give_back_promptly(void)
{
#if SLUICE_JEMALLOC
    ssize_t at_once = 0;
    if (!mallctl)
        return;
    (void)mallctl("arenas.dirty_decay_ms", NULL, NULL, &at_once, sizeof at_once);
    (void)mallctl("arenas.muzzy_decay_ms", NULL, NULL, &at_once, sizeof at_once);
    (void)mallctl("arena.0.dirty_decay_ms", NULL, NULL, &at_once, sizeof at_once);
    (void)mallctl("arena.0.muzzy_decay_ms", NULL, NULL, &at_once, sizeof at_once);
#endif
}

void pf_heap_flush_thread(void)
{
#if SLUICE_JEMALLOC
    if (mallctl)
        (void)mallctl("thread.tcache.flush", NULL, NULL, NULL, 0);
#endif
}

void pf_heap_purge(void)
{
    pf_heap_flush_thread();
#if SLUICE_JEMALLOC
    if (mallctl)
        (void)mallctl("arena.0.purge", NULL, NULL, NULL, 0);
#endif
}

#if SLUICE_JEMALLOC
static bool read_heap(const char *name, uint64_t *ret_bytes)
{
    size_t bytes = 0, length = sizeof bytes;
    bool known = mallctl(name, &bytes, &length, NULL, 0) == 0;
    *ret_bytes = bytes;
    return known;
}
#endif

bool pf_heap_look(pf_heap *ret_heap)
{
    *ret_heap = (pf_heap){0};
#if SLUICE_JEMALLOC
    uint64_t epoch = 1;
    size_t length = sizeof epoch;
    return mallctl && mallctl("epoch", &epoch, &length, &epoch, length) == 0 &&
           read_heap("stats.allocated", &ret_heap->allocated) && read_heap("stats.active", &ret_heap->active) &&
           read_heap("stats.resident", &ret_heap->resident);
#else
    return false;
#endif
}

/* The allocator keeps a table of each GiB of addresses that it uses, some MiB of it never written, and where a process
 * begins is chance: one that came to the next GiB in the middle of its work found no room for that table. So the
 * allocator comes now as far as it ever will; what it has mapped for that counts as untouched. */
static void reach(uint64_t bytes)
{
    void *volatile block = malloc(bytes);
    free(block);
}

/* Sizes of a process in bytes; false when they cannot be told. */
static bool read_sizes(int64_t pid, uint64_t *ret_anonymous, uint64_t *ret_data)
{
    char path[64];
    uint64_t size, resident, shared, text, library, data;
    uint64_t page = (uint64_t)sysconf(_SC_PAGESIZE);

    (void)snprintf(path, sizeof path, "/proc/%" PRId64 "/statm", pid);
    FILE *file = fopen(path, "re");
    if (!file)
        return false;
    /* NOLINTNEXTLINE(bugprone-unchecked-string-to-number-conversion): the kernel's counts fit in 64 bits */
    int found = fscanf(file, "%" SCNu64 " %" SCNu64 " %" SCNu64 " %" SCNu64 " %" SCNu64 " %" SCNu64, &size, &resident,
                       &shared, &text, &library, &data);
    (void)fclose(file);
    if (found != 6)
        return false;
    *ret_anonymous = resident > shared ? (resident - shared) * page : 0;
    *ret_data = data * page;
    return true;
}

/* The kernel counts what is mapped, also where nothing was ever written: so much of it does not use the bound up. */
static uint64_t untouched(void)
{
    uint64_t anonymous, data;
    return read_sizes(getpid(), &anonymous, &data) && data > anonymous ? data - anonymous : 0;
}

static rlim_t inherited = RLIM_INFINITY; /* the limit before the first bound */

static uint64_t discount;

void pf_memory_discount_inherited(void)
{
    discount = pf_memory_of(getpid());
}

static void set_limit(uint64_t bytes)
{
    struct rlimit limit;
    if (HAS_SHADOW || getrlimit(RLIMIT_DATA, &limit) != 0)
        return;
    rlim_t data = bytes == PF_MEMORY_UNBOUND ? RLIM_INFINITY
                                             : (bytes > STACK_ROOM ? bytes - STACK_ROOM : 0) + untouched() + discount;
    limit.rlim_cur = data < inherited ? data : inherited;
    (void)setrlimit(RLIMIT_DATA, &limit); /* at most what it was: always allowed */
}

void pf_memory_bound(uint64_t bytes)
{
    struct rlimit limit;
    if (bytes >= share)
        return;
    if (share == PF_MEMORY_UNBOUND && getrlimit(RLIMIT_DATA, &limit) == 0)
        inherited = limit.rlim_cur;
    share = bytes;
    if (bytes < PROMPT_BELOW) {
        give_back_promptly();
        reach(2 * bytes);
    }
    set_limit(bytes);
}

bool pf_memory_bound_growth(uint64_t bytes)
{
    if (bytes >= share)
        return false;
    if (bytes < PROMPT_BELOW)
        give_back_promptly();
    const uint64_t used = pf_memory_of(getpid()), own = used > discount ? used - discount : 0;
    if (used == 0 || own >= share - bytes)
        return false;
    pf_memory_bound(bytes);
    set_limit(bytes + own);
    return true;
}

void pf_memory_bound_again(uint64_t before)
{
    if (before == share)
        return;
    share = before;
    set_limit(before);
}

uint64_t pf_memory_share(void)
{
    return share;
}

uint64_t pf_memory_advise(uint64_t bytes)
{
    uint64_t before = advised;
    advised = bytes;
    return before;
}

uint64_t pf_memory_part(uint64_t parts, uint64_t least, uint64_t wanted)
{
    uint64_t part = (advised < share ? advised : share) / parts;

    PF_ASSERT(parts > 0);
    if (part < least)
        part = least;
    return part < wanted ? part : wanted;
}

void pf_memory_to_fill(void *block, uint64_t bytes)
{
    uintptr_t begin = ((uintptr_t)block + LARGE_PAGE - 1) & ~(LARGE_PAGE - 1);
    uintptr_t end = ((uintptr_t)block + bytes) & ~(LARGE_PAGE - 1);

    if (end > begin)
        (void)madvise((void *)begin, end - begin, MADV_HUGEPAGE); /* advice: without it all is the same, and slower */
}

void pf_memory_to_read(const void *mapped, uint64_t bytes)
{
    enum { AT_ONCE = 128 << 10 }; /* the kernel ignores what exceeds the device's read-ahead, and this is its default */
    const uintptr_t page = (uintptr_t)sysconf(_SC_PAGESIZE), end = (uintptr_t)mapped + bytes;

    for (uintptr_t at = (uintptr_t)mapped & ~(page - 1); bytes > 0 && at < end; at += AT_ONCE)
        (void)madvise((void *)at, end - at < AT_ONCE ? end - at : AT_ONCE, MADV_WILLNEED); /* advice too */
}

/* ---- what is used ---- */

uint64_t pf_memory_of(int64_t pid)
{
    uint64_t anonymous, data;
    return read_sizes(pid, &anonymous, &data) ? anonymous : 0;
}
