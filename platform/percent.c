/* See percent.h. */
#include "platform/percent.h"
#include "platform/hex.h"
#include <string.h>

static bool is_kept(char c, const char *kept)
{
    const bool is_letter = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
    const bool is_digit = c >= '0' && c <= '9';
    return is_letter || is_digit || (c != '\0' && strchr(kept, c));
}

size_t pf_percent_encode(const char *text, size_t length, const char *kept, char *ret_text)
{
    static const char digits[] = "0123456789ABCDEF";
    char *to = ret_text;
    for (size_t i = 0; i < length; i++) {
        if (is_kept(text[i], kept)) {
            *to++ = text[i];
        } else {
            *to++ = '%';
            *to++ = digits[(uint8_t)text[i] >> 4];
            *to++ = digits[(uint8_t)text[i] & 15];
        }
    }
    return (size_t)(to - ret_text);
}

sluice_status pf_percent_append(pf_buffer *buffer, const char *text, const char *kept, sluice_error *err)
{
    const size_t length = strlen(text);
    if (length >= SIZE_MAX / 3)
        return pf_fail_memory(err);
    PF_TRY(pf_buffer_reserve(buffer, 3 * length + 1, err));
    buffer->length += pf_percent_encode(text, length, kept, (char *)buffer->data + buffer->length);
    buffer->data[buffer->length] = '\0';
    return SLUICE_OK;
}

static bool read_escape(const char *text, size_t length, uint32_t *ret_byte)
{
    return length >= 3 && text[0] == '%' && pf_hex_read(text + 1, 2, ret_byte);
}

size_t pf_percent_decode(const char *text, size_t length, unsigned flags, char *ret_text)
{
    char *to = ret_text;
    for (size_t i = 0; i < length; i++) {
        uint32_t byte = 0;
        if (read_escape(text + i, length - i, &byte) && (byte != 0 || !(flags & PF_PERCENT_KEEP_NUL))) {
            *to++ = (char)byte;
            i += 2;
        } else if (text[i] == '+' && (flags & PF_PERCENT_PLUS_IS_SPACE)) {
            *to++ = ' ';
        } else {
            *to++ = text[i];
        }
    }
    return (size_t)(to - ret_text);
}

bool pf_percent_is_valid(const char *text, size_t length)
{
    uint32_t byte = 0;
    for (size_t i = 0; i < length; i++)
        if (text[i] == '%' && !read_escape(text + i, length - i, &byte))
            return false;
    return true;
}
