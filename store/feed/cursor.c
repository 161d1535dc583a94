/* See cursor.h. */
#include "store/feed/cursor.h"
#include "platform/bytes.h"
#include "platform/check.h"
#include "platform/digest.h"
#include "store/value/scalar.h"
#include <string.h>

#define PREFIX "sc1"
#define BODY   44u /* incarnation, generation, index, commit, told: little-endian */
#define CHECK  4u

void st_cursor_text(const st_cursor *cursor, char ret_text[ST_CURSOR_TEXT])
{
    uint8_t bytes[BODY + CHECK];
    pf_put_u64(bytes, cursor->incarnation);
    pf_put_u64(bytes + 8, cursor->generation);
    pf_put_u32(bytes + 16, cursor->index);
    memcpy(bytes + 20, cursor->commit.bytes, 16);
    pf_put_u64(bytes + 36, cursor->told);
    pf_put_u32(bytes + BODY, (uint32_t)pf_xxh64_of(bytes, BODY));
    memcpy(ret_text, PREFIX, 3);
    size_t length = st_format_base64(bytes, sizeof bytes, ret_text + 3);
    PF_ALWAYS(length + 3 == ST_CURSOR_TEXT - 1);
    for (char *at = ret_text + 3; at < ret_text + ST_CURSOR_TEXT - 1; at++)
        *at = *at == '+' ? '-' : *at == '/' ? '_' : *at;
    ret_text[ST_CURSOR_TEXT - 1] = '\0';
}

bool st_cursor_parse(const char *text, st_cursor *ret_cursor, bool *ret_whole)
{
    char plain[ST_CURSOR_TEXT];
    uint8_t bytes[BODY + CHECK];
    size_t length = strlen(text), got = 0;
    *ret_whole = false;
    if (strncmp(text, PREFIX, 3) != 0 || length + 8 < ST_CURSOR_TEXT) /* a shorter one is some other word */
        return false;
    if (length != ST_CURSOR_TEXT - 1)
        return true;
    for (size_t i = 3; i < length; i++) {
        if (text[i] == '+' || text[i] == '/')
            return true;
        plain[i - 3] = (char)(text[i] == '-' ? '+' : text[i] == '_' ? '/' : text[i]);
    }
    if (st_parse_base64(plain, length - 3, bytes, &got) != ST_PARSE_OK || got != sizeof bytes ||
        pf_get_u32(bytes + BODY) != (pf_xxh64_of(bytes, BODY) & UINT32_MAX))
        return true;
    *ret_cursor = (st_cursor){.incarnation = pf_get_u64(bytes),
                              .generation = pf_get_u64(bytes + 8),
                              .index = pf_get_u32(bytes + 16),
                              .told = pf_get_u64(bytes + 36)};
    memcpy(ret_cursor->commit.bytes, bytes + 20, 16);
    *ret_whole = true;
    return true;
}
