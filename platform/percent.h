/*
 * Percent-encoding (RFC 3986), as in URLs, HTTP headers and the names of Hive partitions. It works on bytes, and does not
 * depend on the locale.
 */
#ifndef PLATFORM_PERCENT_H
#define PLATFORM_PERCENT_H

#include "platform/buffer.h"

enum {
    PF_PERCENT_PLUS_IS_SPACE = 1, /* as in an HTML form */
    PF_PERCENT_KEEP_NUL = 2       /* "%00" is not decoded, so it cannot truncate a C string */
};

/* Encodes every byte but ASCII letters, digits and the characters of `kept`. `ret_text` needs room for three times
 * `length`. Returns the result's length, and adds no terminator. */
size_t pf_percent_encode(const char *text, size_t length, const char *kept, char *ret_text);
/* Appends the encoded text. The buffer is then also a C string. */
sluice_status pf_percent_append(pf_buffer *buffer, const char *text, const char *kept, sluice_error *err);

/* Decodes into `ret_text`, which needs room for `length` bytes, and may overlap the text if it starts no later. A % without
 * two digits stays as it is. Returns the result's length, and adds no terminator. */
size_t pf_percent_decode(const char *text, size_t length, unsigned flags, char *ret_text);
/* Is every % followed by two hexadecimal digits? */
bool pf_percent_is_valid(const char *text, size_t length);

#endif
