/*
 * Linked into sanitized programs, so that they start faster. At startup each source file registers its globals with
 * AddressSanitizer, which records the caller's stack in a sparse hash table: two page faults per file. This wrapper has
 * no frame pointer, so the unwinder skips its caller and all files share one stack. Only reports of a symbol that is
 * defined twice print that stack.
 */
#include <stddef.h>

void __real___asan_register_globals(void *globals, size_t count);
void __wrap___asan_register_globals(void *globals, size_t count);

void __wrap___asan_register_globals(void *globals, size_t count)
{
    __real___asan_register_globals(globals, count);
}
