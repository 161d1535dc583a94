/*
 * Reading hexadecimal digits of either case, independently of the locale. Stored digests and ids, which are valid only
 * in lower case, have their own readers.
 */
#ifndef PLATFORM_HEX_H
#define PLATFORM_HEX_H

#include <stddef.h>
#include <stdint.h>

#define PF_NOT_HEX 16u

/* The value of a digit, or PF_NOT_HEX. */
static inline unsigned pf_hex_digit(char c)
{
    if (c >= '0' && c <= '9')
        return (unsigned)(c - '0');
    if (c >= 'a' && c <= 'f')
        return (unsigned)(c - 'a' + 10);
    if (c >= 'A' && c <= 'F')
        return (unsigned)(c - 'A' + 10);
    return PF_NOT_HEX;
}

/* Reads exactly `count` digits, at most 8. It stops at the first other byte, so it never reads past a terminator. */
static inline bool pf_hex_read(const char *text, size_t count, uint32_t *ret_value)
{
    uint32_t value = 0;
    for (size_t i = 0; i < count; i++) {
        const unsigned digit = pf_hex_digit(text[i]);
        if (digit == PF_NOT_HEX)
            return false;
        value = value << 4 | digit;
    }
    *ret_value = value;
    return true;
}

#endif
