/* See unicode_escape.h. */
#include "store/format/unicode_escape.h"
#include "platform/hex.h"

#define SHORT_BYTES 6u
#define LONG_BYTES  10u

/* Reads a single escape, and returns its length or 0. */
static size_t read_one(const char *text, size_t length, uint32_t *ret_value)
{
    if (length < SHORT_BYTES || text[0] != '\\' || (text[1] != 'u' && text[1] != 'U'))
        return 0;
    const size_t size = text[1] == 'u' ? SHORT_BYTES : LONG_BYTES;
    return size <= length && pf_hex_read(text + 2, size - 2, ret_value) ? size : 0;
}

size_t st_unicode_escape_read(const char *text, size_t length, st_low_surrogate low_form, uint32_t *ret_point)
{
    const size_t first = read_one(text, length, ret_point);
    if (first == 0 || *ret_point < 0xD800 || *ret_point > 0xDBFF)
        return first;
    uint32_t low = 0;
    const size_t second = read_one(text + first, length - first, &low);
    const bool is_accepted = second == SHORT_BYTES || low_form == ST_LOW_SURROGATE_SHORT_OR_LONG;
    if (!is_accepted || low < 0xDC00 || low > 0xDFFF)
        return first;
    *ret_point = 0x10000 + ((*ret_point - 0xD800) << 10) + (low - 0xDC00);
    return first + second;
}
