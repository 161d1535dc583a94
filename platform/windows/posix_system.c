/*
 * POSIX calls other than on files (platform/windows/posix.h), and the facts of platform/process/process.h.
 */
#include "platform/check.h"
#include "platform/linux/kernel.h"
#include "platform/process/process.h"
#include "platform/windows/win32.h"
#include <bcrypt.h>
#include <ntsecapi.h>

#define NS_PER_S      INT64_C(1000000000)
#define PAGE_BYTES    4096
#define STACK_BYTES   ((size_t)8 << 20)
#define PRECISE_TIMER 2 /* CREATE_WAITABLE_TIMER_HIGH_RESOLUTION */

/* ---- the heap ---- */

typedef struct block_head { /* directly before the block */
    size_t size, offset;    /* from the start of the heap's own block */
} block_head;
static_assert(sizeof(block_head) == MEMORY_ALLOCATION_ALIGNMENT, "a head keeps the heap's alignment");

static void *place_block(char *start, size_t size, size_t alignment)
{
    if (!start) {
        errno = ENOMEM;
        return NULL;
    }
    const size_t offset = sizeof(block_head) + (-((uintptr_t)start + sizeof(block_head)) & (alignment - 1));
    ((block_head *)(start + offset))[-1] = (block_head){size, offset};
    return start + offset;
}

/* SIZE_MAX, which the heap refuses, on overflow. */
static size_t with_head(size_t size, size_t alignment)
{
    return pf_add_size(size, max(alignment, sizeof(block_head)), &size) ? size : SIZE_MAX;
}

void *win_allocate(size_t size, size_t alignment)
{
    return place_block(HeapAlloc(GetProcessHeap(), 0, with_head(size, alignment)), size, alignment);
}

void *win_allocate_zeros(size_t count, size_t size)
{
    size = pf_mul_size(count, size, &size) ? size : SIZE_MAX;
    return place_block(HeapAlloc(GetProcessHeap(), HEAP_ZERO_MEMORY, with_head(size, 1)), size, 1);
}

void *win_reallocate(void *block, size_t size)
{
    if (!block)
        return win_allocate(size, 1);
    PF_ASSERT(((block_head *)block)[-1].offset == sizeof(block_head));
    return place_block(HeapReAlloc(GetProcessHeap(), 0, (block_head *)block - 1, with_head(size, 1)), size, 1);
}

size_t win_block_size(const void *block)
{
    return ((const block_head *)block)[-1].size;
}

void win_release(void *block)
{
    const DWORD error = GetLastError();
    if (block)
        PF_ALWAYS(HeapFree(GetProcessHeap(), 0, (char *)block - ((block_head *)block)[-1].offset));
    SetLastError(error);
}

/* ---- the process ---- */

long sysconf(int name)
{
    MEMORYSTATUSEX memory = {.dwLength = sizeof memory};
    if (name == _SC_PAGESIZE)
        return PAGE_BYTES;
    return GlobalMemoryStatusEx(&memory) ? (long)min(memory.ullTotalPhys / PAGE_BYTES, LONG_MAX) : -1;
}

unsigned pf_processors(void)
{
    return (unsigned)max(pthread_num_processors_np(), 1);
}

pid_t pf_pid(void)
{
    return GetCurrentProcessId();
}

/* For failpoints. A stopped process stays so until it is killed. */
int kill(pid_t own, int number)
{
    PF_ALWAYS(own == pf_pid());
    if (number == SIGSTOP)
        Sleep(INFINITE);
    return TerminateProcess(GetCurrentProcess(), 128 + SIGKILL) ? 0 : -1;
}

int unsetenv(const char *name)
{
    return SetEnvironmentVariableA(name, NULL) ? 0 : -1;
}

ssize_t getrandom(void *bytes, size_t length, unsigned flags)
{
    (void)flags;
    length = min(length, WIN_IO_MAX);
    PF_ALWAYS(RtlGenRandom(bytes, (ULONG)length));
    return (ssize_t)length;
}

/* ---- time and threads ---- */

int win_clock_gettime(clockid_t clock, struct timespec *ret_time)
{
    LARGE_INTEGER ticks, per_second = {.QuadPart = NS_PER_S / 100};
    if (clock == CLOCK_REALTIME) {
        GetSystemTimePreciseAsFileTime((FILETIME *)&ticks);
        ticks.QuadPart -= WIN_TICKS_TO_1970;
    } else if (!QueryPerformanceCounter(&ticks) || !QueryPerformanceFrequency(&per_second)) {
        return -1;
    }
    ret_time->tv_sec = ticks.QuadPart / per_second.QuadPart;
    ret_time->tv_nsec = (long)(ticks.QuadPart % per_second.QuadPart * NS_PER_S / per_second.QuadPart);
    return 0;
}

/* At most a second. */
static int64_t ns_until(clockid_t clock, const struct timespec *until)
{
    struct timespec now;
    PF_ALWAYS(win_clock_gettime(clock, &now) == 0);
    return min(min(until->tv_sec - now.tv_sec, 2) * NS_PER_S + until->tv_nsec - now.tv_nsec, NS_PER_S);
}

/* Sleep rounds up to 15.6 ms, which is many times the wait for a publish lock. */
int win_sleep_until(const struct timespec *until)
{
    HANDLE timer = CreateWaitableTimerExW(NULL, NULL, PRECISE_TIMER, TIMER_ALL_ACCESS);
    for (int64_t left; (left = ns_until(CLOCK_MONOTONIC, until)) > 0;)
        if (!timer || !SetWaitableTimer(timer, &(LARGE_INTEGER){.QuadPart = -left / 100 - 1}, 0, NULL, NULL, FALSE) ||
            WaitForSingleObject(timer, INFINITE) != WAIT_OBJECT_0)
            Sleep((DWORD)(left / 1000000 + 1));
    if (timer)
        (void)CloseHandle(timer);
    return 0;
}

int win_pthread_create(pthread_t *ret_thread, void *(*run)(void *), void *argument)
{
    pthread_attr_t attributes;
    PF_ALWAYS(pthread_attr_init(&attributes) == 0 && pthread_attr_setstacksize(&attributes, STACK_BYTES) == 0);
    return (pthread_create)(ret_thread, &attributes, run, argument);
}

int pthread_timedjoin_np(pthread_t thread, void **ret_result, const struct timespec *until)
{
    const int64_t left = ns_until(CLOCK_REALTIME, until);
    if (WaitForSingleObject(pthread_gethandle(thread), (DWORD)(max(left, 0) / 1000000)) == WAIT_TIMEOUT)
        return ETIMEDOUT;
    return pthread_join(thread, ret_result);
}

/* ---- libraries ---- */

void *dlopen(const char *name, int flags)
{
    char file[MAX_PATH], path[PATH_MAX];
    (void)flags;
    (void)snprintf(file, sizeof file, "%.*s.dll", (int)strcspn(name, "."), name);
    wchar_t *wide = strpbrk(name, "/\\") ? win_path(name) : win_beside_module(file, path) ? win_path(path) : NULL;
    const DWORD search = LOAD_LIBRARY_SEARCH_DLL_LOAD_DIR | LOAD_LIBRARY_SEARCH_DEFAULT_DIRS;
    SetLastError(ERROR_MOD_NOT_FOUND);
    void *library = wide ? LoadLibraryExW(wide, NULL, search) : NULL;
    errno = win_errno(GetLastError());
    free(wide);
    return library;
}

void *dlsym(void *library, const char *name)
{
    errno = WIN_ERRNO + ERROR_PROC_NOT_FOUND;
    return library ? (void *)GetProcAddress(library, name) : NULL;
}

const char *dlerror(void)
{
    return pf_errno_text(errno);
}

/* ---- ids and digests ---- */

static const char id_layout[] = "........-....-....-....-............", digits[] = "0123456789abcdef0123456789ABCDEF";

void uuid_unparse_lower(const uint8_t id[16], char *ret_text)
{
    memcpy(ret_text, id_layout, sizeof id_layout);
    for (unsigned nibble = 0; nibble < 32; nibble++) {
        ret_text += *ret_text == '-';
        *ret_text++ = digits[id[nibble / 2] >> (nibble % 2 ? 0 : 4) & 15];
    }
}

int uuid_parse(const char *text, uint8_t ret_id[16])
{
    uint8_t id[16] = {0};
    for (unsigned at = 0, nibble = 0; at < sizeof id_layout; at++) {
        const char *digit = memchr(digits, text[at], sizeof digits - 1);
        if (id_layout[at] == '.' ? !digit : text[at] != id_layout[at])
            return -1;
        if (digit) {
            id[nibble / 2] = (uint8_t)(id[nibble / 2] << 4 | (digit - digits) % 16);
            nibble++;
        }
    }
    memcpy(ret_id, id, sizeof id);
    return 0;
}

static BCRYPT_ALG_HANDLE sha256;

static void open_sha256(void)
{
    PF_ALWAYS(NT_SUCCESS(BCryptOpenAlgorithmProvider(&sha256, BCRYPT_SHA256_ALGORITHM, NULL, 0)));
}

int SHA256_Init(SHA256_CTX *context)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    return pthread_once(&once, open_sha256) == 0 && NT_SUCCESS(BCryptCreateHash(sha256, context, NULL, 0, NULL, 0, 0));
}

int SHA256_Copy(SHA256_CTX *ret_copy, const SHA256_CTX *context)
{
    return NT_SUCCESS(BCryptDuplicateHash(*context, ret_copy, NULL, 0, 0));
}

int SHA256_Update(SHA256_CTX *context, const void *bytes, size_t length)
{
    for (size_t at = 0; at < length; at += WIN_IO_MAX)
        if (!NT_SUCCESS(
                BCryptHashData(*context, (UCHAR *)(uintptr_t)bytes + at, (ULONG)min(length - at, WIN_IO_MAX), 0)))
            return 0;
    return 1;
}

int SHA256_Final(uint8_t ret_digest[32], SHA256_CTX *context)
{
    return NT_SUCCESS(BCryptFinishHash(*context, ret_digest, 32, 0)) && NT_SUCCESS(BCryptDestroyHash(*context));
}
