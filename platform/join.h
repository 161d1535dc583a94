/* Joining texts without printf, which costs a small commit more than its digests do. */
#ifndef PLATFORM_JOIN_H
#define PLATFORM_JOIN_H

#include <stdint.h>
#include <string.h>

/* Joins the texts into `room` bytes, always terminated. False: the result was cut. */
#define PF_JOIN(ret_text, room, ...) pf_join((ret_text), (room), (const char *const[]){__VA_ARGS__, NULL})
/* The digits live until the enclosing block ends. */
#define PF_DECIMAL(value) pf_decimal((value), (char[PF_DECIMAL_ROOM]){0})
#define PF_DECIMAL_ROOM   21

static inline bool pf_join(char *ret_text, size_t room, const char *const *parts)
{
    bool whole = true;
    for (; *parts; parts++) {
        size_t length = strnlen(*parts, room - 1);
        whole = whole && (*parts)[length] == '\0';
        memcpy(ret_text, *parts, length);
        ret_text += length;
        room -= length;
    }
    *ret_text = '\0';
    return whole;
}

static inline const char *pf_decimal(uint64_t value, char zeroed[PF_DECIMAL_ROOM])
{
    char *start = zeroed + PF_DECIMAL_ROOM - 1;
    do
        *--start = (char)('0' + value % 10);
    while ((value /= 10) > 0);
    return start;
}

#endif
