/*
 * Copying text into an array, for paths that run at every request. There snprintf costs several microseconds, because a
 * process that has just woken finds none of its code in the processor's caches.
 */
#ifndef PLATFORM_TEXT_H
#define PLATFORM_TEXT_H

#include <string.h>

/* Copies as much of `text` as fits into `size` bytes with a terminator, and returns that length. `size` is at least 1. */
static inline size_t pf_text_copy(char *to, size_t size, const char *text)
{
    const size_t length = strnlen(text, size - 1);
    memcpy(to, text, length);
    to[length] = '\0';
    return length;
}

#endif
