/*
 * Finding the boundaries of UTF-8 characters, in order to truncate or split a text between them. Invalid bytes do no harm
 * here; store/format/utf8.h validates and decodes.
 */
#ifndef PLATFORM_UTF8_BOUNDARY_H
#define PLATFORM_UTF8_BOUNDARY_H

#include <stddef.h>
#include <stdint.h>

static inline bool pf_utf8_is_continuation(int byte)
{
    return (byte & 0xC0) == 0x80;
}

/* The offset of the character that contains the byte at `at`. That byte is read, and may be a terminator. */
static inline size_t pf_utf8_character_start(const void *text, size_t at)
{
    const uint8_t *bytes = text;
    while (at > 0 && pf_utf8_is_continuation(bytes[at]))
        at--;
    return at;
}

/* The length of the text without an incomplete character at its end, which has at most three bytes. */
static inline size_t pf_utf8_complete_length(const void *text, size_t length)
{
    const uint8_t *bytes = text;
    for (size_t present = 1; present <= 3 && present <= length; present++) {
        const uint8_t byte = bytes[length - present];
        if (pf_utf8_is_continuation(byte))
            continue;
        const size_t needed = 1u + (byte >= 0xC0) + (byte >= 0xE0) + (byte >= 0xF0);
        return byte < 0xF8 && present < needed ? length - present : length;
    }
    return length;
}

#endif
