/*
 * Decimal digits, eight at a time. A word holds the values of eight digits, one in each byte, with the first in the lowest.
 */
#ifndef STORE_FORMAT_DIGITS_H
#define STORE_FORMAT_DIGITS_H

#include "platform/bytes.h"
#include <stddef.h>

#define ST_EIGHT_DIGITS UINT64_C(100000000) /* the least number that has more */
#define ST_EACH_BYTE    UINT64_C(0x0101010101010101)

static inline uint64_t st_read_digit_word(const char *text)
{
    return pf_get_u64((const uint8_t *)text) ^ '0' * ST_EACH_BYTE;
}

/* The number of digits with which the text starts. */
static inline size_t st_count_digits(const char *text, const char *end)
{
    const char *at = text;
    for (; end - at >= 8; at += 8) {
        const uint64_t word = st_read_digit_word(at);
        const uint64_t above_nine = (word | (word + (0x80 - 10) * ST_EACH_BYTE)) & 0x80 * ST_EACH_BYTE;
        if (above_nine)
            return (size_t)(at - text) + (size_t)__builtin_ctzll(above_nine) / 8;
    }
    while (at < end && *at >= '0' && *at <= '9')
        at++;
    return (size_t)(at - text);
}

/* The value of eight digits. Each step joins neighboring groups of them. */
static inline uint64_t st_get_digits(const char *text)
{
    const uint64_t ones = st_read_digit_word(text);
    const uint64_t pairs = (ones * 10 + (ones >> 8)) & 0x00FF00FF00FF00FF;
    const uint64_t fours = (pairs * 100 + (pairs >> 16)) & 0x0000FFFF0000FFFF;
    return (fours * 10000 + (fours >> 32)) & 0xFFFFFFFF;
}

/* Writes a number below ST_EIGHT_DIGITS with leading zeros. Each step splits all groups of digits in half. */
static inline void st_put_digits(uint64_t number, char *ret_text)
{
    const uint64_t fours = number / 10000 | number % 10000 << 32;
    const uint64_t hundreds = fours * 10486 >> 20 & 0x0000007F0000007F; /* of each group, as are the tens */
    const uint64_t pairs = hundreds | (fours - 100 * hundreds) << 16;
    const uint64_t tens = pairs * 103 >> 10 & 0x000F000F000F000F;
    pf_put_u64((uint8_t *)ret_text, (tens | (pairs - 10 * tens) << 8) + '0' * ST_EACH_BYTE);
}

#endif
