/*
 * The escapes \uXXXX and \UXXXXXXXX of JSON, openCypher, N-Triples and Java's patterns.
 */
#ifndef STORE_FORMAT_UNICODE_ESCAPE_H
#define STORE_FORMAT_UNICODE_ESCAPE_H

#include <stddef.h>
#include <stdint.h>

/* The forms in which a syntax accepts the second half of a surrogate pair. */
typedef enum st_low_surrogate { ST_LOW_SURROGATE_SHORT, ST_LOW_SURROGATE_SHORT_OR_LONG } st_low_surrogate;

/* Can UTF-8 encode this number? It cannot encode surrogates, or anything above U+10FFFF. */
static inline bool st_is_unicode_scalar(uint64_t number)
{
    return number < 0xD800 || (number > 0xDFFF && number <= 0x10FFFF);
}

/* Reads the escape whose backslash is at `text`, and returns its length, or 0 if it is malformed. Two escapes that form
 * a surrogate pair are read as one. A lone surrogate is returned as it is, so check st_is_unicode_scalar.
 * `length` may be SIZE_MAX if the text has a terminator, such as NUL or a quote. */
size_t st_unicode_escape_read(const char *text, size_t length, st_low_surrogate low_form, uint32_t *ret_point);

#endif
