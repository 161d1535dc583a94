/*
 * Writing and reading compact binary documents: LEB128 numbers, fixed bytes, and texts after their length.
 *
 * Failures are sticky, so a codec checks once at its end. A failed reader yields zeros and never reads past its end.
 */
#ifndef STORE_FORMAT_BINARY_H
#define STORE_FORMAT_BINARY_H

#include "platform/buffer.h"
#include "store/format/varint.h"
#include <string.h>

typedef struct st_binary_writer {
    pf_buffer *buffer;
    bool failed; /* for lack of memory */
} st_binary_writer;

static inline bool st_write_room(st_binary_writer *out, size_t length)
{
    if (out->buffer->capacity - out->buffer->length < length &&
        pf_buffer_reserve(out->buffer, length, NULL) != SLUICE_OK)
        out->failed = true;
    return !out->failed;
}

static inline void st_write_bytes(st_binary_writer *out, const void *bytes, size_t length)
{
    if (length == 0 || !st_write_room(out, length))
        return;
    memcpy(out->buffer->data + out->buffer->length, bytes, length);
    out->buffer->length += length;
}

static inline void st_write_number(st_binary_writer *out, uint64_t number)
{
    if (st_write_room(out, ST_VARINT_BYTES))
        st_varint_append(out->buffer, number);
}

static inline void st_write_text(st_binary_writer *out, const char *text)
{
    size_t length = strlen(text);
    st_write_number(out, length);
    st_write_bytes(out, text, length);
}

static inline sluice_status st_write_end(const st_binary_writer *out, sluice_error *err)
{
    return out->failed ? pf_fail_memory(err) : SLUICE_OK;
}

typedef struct st_binary_reader {
    const uint8_t *at;
    size_t left;
    bool failed;
} st_binary_reader;

/* Fails the reader unless `condition` holds. Returns whether it is still good. */
static inline bool st_read_require(st_binary_reader *in, bool condition)
{
    if (!condition)
        *in = (st_binary_reader){.at = in->at, .failed = true};
    return !in->failed;
}

/* Borrows the next bytes; NULL after a failure. */
static inline const uint8_t *st_read_span(st_binary_reader *in, uint64_t length)
{
    if (!st_read_require(in, length <= in->left))
        return NULL;
    in->at += length;
    in->left -= (size_t)length;
    return in->at - length;
}

static inline void st_read_bytes(st_binary_reader *in, void *ret_bytes, size_t length)
{
    const uint8_t *bytes = st_read_span(in, length);
    if (bytes)
        memcpy(ret_bytes, bytes, length);
    else
        memset(ret_bytes, 0, length);
}

/* A number of at most `most`. */
static inline uint64_t st_read_number(st_binary_reader *in, uint64_t most)
{
    const uint8_t *next = in->at;
    uint64_t number = 0;
    if (!st_read_require(in, in->left > 0 && st_varint_get(&next, next + in->left, ST_VARINT_BYTES, &number)))
        return 0;
    const size_t length = (size_t)(next - in->at);
    const bool fits_64_bits = length < ST_VARINT_BYTES || next[-1] <= 1;
    in->at = next;
    in->left -= length;
    return st_read_require(in, fits_64_bits && number <= most) ? number : 0;
}

/* The number of the items that follow, each of at least `least_bytes`: this bounds what hostile bytes allocate. */
static inline uint32_t st_read_count(st_binary_reader *in, size_t least_bytes)
{
    return (uint32_t)st_read_number(in, in->left / least_bytes);
}

/* A text without NUL that fits `room` with its terminator. */
static inline void st_read_text(st_binary_reader *in, char *ret_text, size_t room)
{
    size_t length = (size_t)st_read_number(in, room - 1);
    st_read_bytes(in, ret_text, length);
    ret_text[length] = '\0';
    (void)st_read_require(in, strlen(ret_text) == length);
}

static inline bool st_read_is_complete(const st_binary_reader *in)
{
    return !in->failed && in->left == 0;
}

#endif
