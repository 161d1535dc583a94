#include "platform/windows/libc.h"
#include "platform/check.h"
#include "platform/windows/win32.h"
#include <locale.h>
#define _SEARCH_PRIVATE
#include <search.h>
#include <strings.h>

void *memmem(const void *bytes, size_t length, const void *wanted, size_t wanted_length)
{
    for (const char *at = bytes; length >= wanted_length; at++, length--)
        if (wanted_length == 0 || (*at == *(const char *)wanted && memcmp(at, wanted, wanted_length) == 0))
            return (void *)(uintptr_t)at;
    return NULL;
}

void *memrchr(const void *bytes, int wanted, size_t length)
{
    while (length-- > 0)
        if (((const char *)bytes)[length] == (char)wanted)
            return (void *)((uintptr_t)bytes + length);
    return NULL;
}

char *stpcpy(char *to, const char *from)
{
    return (char *)mempcpy(to, from, strlen(from) + 1) - 1;
}

char *strsep(char **rest, const char *separators)
{
    char *first = *rest;
    if (first && (*rest = strpbrk(first, separators)))
        *(*rest)++ = '\0';
    return first;
}

char *strcasestr(const char *text, const char *wanted)
{
    const size_t length = strlen(wanted);
    while (strncasecmp(text, wanted, length) != 0)
        if (!*text++)
            return NULL;
    return (char *)(uintptr_t)text;
}

/* ---- sorting ---- */

typedef struct sorting {
    size_t size;
    int (*compare)(const void *, const void *, void *);
    void *context;
    char *spare; /* for half of the items */
} sorting;

static void merge_sort(const sorting *how, char *items, size_t count)
{
    if (count < 2)
        return;
    const size_t size = how->size, half = count / 2 * size;
    const char *left = how->spare, *right = items + half, *end = items + count * size;
    merge_sort(how, items, count / 2);
    merge_sort(how, items + half, count - count / 2);
    memcpy(how->spare, items, half);
    for (; left < how->spare + half; items += size) {
        const char **next = right < end && how->compare(left, right, how->context) > 0 ? &right : &left;
        memcpy(items, *next, size);
        *next += size;
    }
}

static int compare_for_runtime(void *context, const void *a, const void *b)
{
    const sorting *how = context;
    return how->compare(a, b, how->context);
}

void qsort_r(void *items, size_t count, size_t size, int (*compare)(const void *, const void *, void *), void *context)
{
    alignas(max_align_t) char small[1024];
    const size_t half = count / 2 * size;
    sorting how = {size, compare, context, half <= sizeof small ? small : win_allocate(half, 1)};
    if (how.spare)
        merge_sort(&how, items, count);
    else /* in place and unstable, as glibc does without memory */
        qsort_s(items, count, size, compare_for_runtime, &how);
    if (how.spare != small)
        win_release(how.spare);
}

static int compare_without_context(const void *a, const void *b, void *compare)
{
    return (*(int (**)(const void *, const void *))compare)(a, b);
}

void win_qsort(void *items, size_t count, size_t size, int (*compare)(const void *, const void *))
{
    qsort_r(items, count, size, compare_without_context, &compare);
}

void tdestroy(void *root, void (*release)(void *key))
{
    node_t *node = root;
    if (!node)
        return;
    tdestroy(node->llink, release);
    tdestroy(node->rlink, release);
    release(node->key);
#pragma push_macro("free")
#undef free
    free(node); /* tsearch took it from the C runtime */
#pragma pop_macro("free")
}

/* ---- the environment and numbers ---- */

char *win_getenv(const char *name)
{
    static SRWLOCK lock = SRWLOCK_INIT;
    static struct value {
        struct value *next;
        char text[];
    } *values; /* each that was ever returned */
    wchar_t wide_name[64], wide[WIN_PATH_MAX];

    PF_ALWAYS(MultiByteToWideChar(CP_UTF8, 0, name, -1, wide_name, ARRAYSIZE(wide_name)) > 0);
    if (GetEnvironmentVariableW(wide_name, NULL, 0) == 0)
        return NULL;
    wide[GetEnvironmentVariableW(wide_name, wide, WIN_PATH_MAX)] = L'\0';
    const int size = WideCharToMultiByte(CP_UTF8, 0, wide, -1, NULL, 0, NULL, NULL);
    struct value *found, *now = win_allocate(sizeof *now + (size_t)size, 1);
    PF_ALWAYS(now && WideCharToMultiByte(CP_UTF8, 0, wide, -1, now->text, size, NULL, NULL) == size);
    AcquireSRWLockExclusive(&lock);
    for (found = values; found && strcmp(found->text, now->text) != 0;)
        found = found->next;
    if (found) {
        win_release(now);
    } else {
        now->next = values;
        found = values = now;
    }
    ReleaseSRWLockExclusive(&lock);
    return found->text;
}

static char *with_runtime_point(char *text)
{
    char *point = strchr(text, '.');
    if (point)
        *point = *localeconv()->decimal_point;
    return text;
}

double strtod_l(char *text, char **ret_end, locale_t locale)
{
    (void)locale;
    return strtod(with_runtime_point(text), ret_end);
}

float strtof_l(char *text, char **ret_end, locale_t locale)
{
    (void)locale;
    return strtof(with_runtime_point(text), ret_end);
}

/* The runtime's _controlfp cannot set the precision on x86-64. */
unsigned short win_widen_precision(void)
{
    constexpr unsigned short precision_64_bits = 0x300;
    unsigned short before;
    __asm__ volatile("fnstcw %0" : "=m"(before));
    const unsigned short wide = before | precision_64_bits;
    __asm__ volatile("fldcw %0" : : "m"(wide));
    return before;
}

void win_restore_precision(const unsigned short *control_word)
{
    __asm__ volatile("fldcw %0" : : "m"(*control_word));
}
