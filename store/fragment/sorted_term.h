/*
 * The terms of sorted indexes and bounds: bytes that compare as their values do, and that widening a type does not change.
 *
 *   bool, integers, date, timestamp   8 bytes, big-endian, with the sign bit of signed types inverted
 *   floats                            the bits of the float64, inverted if negative, else with the sign bit set
 *   decimal                           16 bytes, like a signed integer
 *   string, bytes                     the first ST_TERM_MAX bytes
 */
#ifndef STORE_FRAGMENT_SORTED_TERM_H
#define STORE_FRAGMENT_SORTED_TERM_H

#include "platform/bytes.h"
#include "store/arrow/column.h"
#include <math.h>

#define ST_TERM_MAX 256u /* bytes */
#define ST_SIGN_BIT (UINT64_C(1) << 63)

static inline st_type st_sorted_type(st_type property)
{
    return st_type_has_items(property) ? st_type_item(property) : property;
}

static inline bool st_sorted_is_word(st_type type)
{
    return !st_type_has_offsets(type) && st_type_kind(type) != ST_DECIMAL;
}

/* A term of 8 bytes, as a number. False for NaN, which has no term. */
static inline bool st_sorted_word(st_type type, const uint8_t *value, uint64_t *ret_word)
{
    if (type == ST_FLOAT32 || type == ST_FLOAT64) {
        float narrow = 0;
        double number = 0;
        if (type == ST_FLOAT32) {
            memcpy(&narrow, value, sizeof narrow);
            number = (double)narrow;
        } else {
            memcpy(&number, value, sizeof number);
        }
        memcpy(ret_word, &number, sizeof number);
        *ret_word = *ret_word > ST_SIGN_BIT ? ~*ret_word : *ret_word | ST_SIGN_BIT; /* -0.0 is 0.0 */
        return !isnan(number);
    }
    *ret_word = type == ST_BOOL                       ? *value != 0
                : type == ST_UINT64                   ? pf_get_u64(value)
                : type == ST_INT32 || type == ST_DATE ? (uint64_t)(int64_t)(int32_t)pf_get_u32(value) ^ ST_SIGN_BIT
                                                      : pf_get_u64(value) ^ ST_SIGN_BIT;
    return true;
}

/* The term of a value that is not null, in `room` or in the value. Its bytes are NULL for NaN. */
static inline st_datum st_sorted_term(st_type type, st_datum value, uint8_t room[16])
{
    const uint8_t *bytes = value.bytes;
    uint64_t word = 0;
    if (st_type_has_offsets(type))
        return (st_datum){bytes, value.length < ST_TERM_MAX ? value.length : ST_TERM_MAX};
    if (st_type_kind(type) == ST_DECIMAL) {
        pf_put_u64(room, __builtin_bswap64(pf_get_u64(bytes + 8) ^ ST_SIGN_BIT));
        pf_put_u64(room + 8, __builtin_bswap64(pf_get_u64(bytes)));
        return (st_datum){room, 16};
    }
    const bool has_term = st_sorted_word(type, bytes, &word);
    pf_put_u64(room, __builtin_bswap64(word));
    return (st_datum){has_term ? room : NULL, 8};
}

#endif
