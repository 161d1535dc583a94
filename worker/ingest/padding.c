/* See padding.h. */
#include "worker/ingest/padding.h"
#include "store/format/utf8.h"
#include <stdio.h>
#include <string.h>

static const struct point_range {
    uint32_t first, last;
} paddings[] = {
    {0x0009, 0x0009}, /* the tab */
    {0x0020, 0x0020}, /* the space */
    {0x00A0, 0x00A0}, /* the no-break space */
    {0x1680, 0x1680}, /* the space of Ogham */
    {0x2000, 0x200B}, /* spaces of fixed widths, down to zero */
    {0x200E, 0x200F}, /* marks of direction */
    {0x202A, 0x202F}, /* more of those, and the narrow no-break space */
    {0x205F, 0x2060}, /* the mathematical space and the word joiner */
    {0x2066, 0x2069}, /* isolates of direction */
    {0x3000, 0x3000}, /* the ideographic space */
    {0xFEFF, 0xFEFF}, /* a byte order mark, as where files were concatenated */
};

size_t wk_measure_padding(const void *text, size_t length)
{
    uint32_t point = 0;

    if (length == 0 || st_utf8_sequence(text, length) == 0)
        return 0;
    const size_t bytes = st_utf8_get(text, length, &point);
    for (size_t i = 0; i < sizeof paddings / sizeof *paddings && point >= paddings[i].first; i++)
        if (point <= paddings[i].last)
            return bytes;
    return 0;
}

static size_t measure_last_padding(wk_name text)
{
    for (size_t bytes = 1; bytes <= WK_PADDING_MAX && bytes <= text.length; bytes++)
        if (((uint8_t)text.text[text.length - bytes] & 0xC0) != 0x80) /* the last character begins here */
            return wk_measure_padding(text.text + text.length - bytes, bytes) == bytes ? bytes : 0;
    return 0;
}

wk_name wk_strip_padding(wk_name text)
{
    for (size_t bytes; (bytes = wk_measure_padding(text.text, text.length)) > 0; text.length -= bytes)
        text.text += bytes;
    for (size_t bytes; (bytes = measure_last_padding(text)) > 0;)
        text.length -= bytes;
    return text;
}

const char *wk_escape_shown(const char *shown, char ret_escaped[WK_ESCAPED_ROOM])
{
    const char *end = shown + strlen(shown);
    size_t used = 0;

    ret_escaped[0] = '\0';
    while (shown < end && used + sizeof "\\U0010FFFF" <= WK_ESCAPED_ROOM) {
        uint32_t point = 0;
        shown += st_utf8_get(shown, (size_t)(end - shown), &point);
        char *to = ret_escaped + used;
        if (point < 0x80)
            used += (size_t)snprintf(to, WK_ESCAPED_ROOM - used, "%c", (int)point);
        else if (point <= 0xFFFF)
            used += (size_t)snprintf(to, WK_ESCAPED_ROOM - used, "\\u%04X", (unsigned)point);
        else
            used += (size_t)snprintf(to, WK_ESCAPED_ROOM - used, "\\U%08X", (unsigned)point);
    }
    return ret_escaped;
}

const char *wk_reveal_padding(const char *shown, char room[WK_ESCAPED_ROOM])
{
    for (const char *at = shown; *at; at++)
        if (wk_measure_padding(at, strlen(at)) > 1)
            return wk_escape_shown(shown, room);
    return shown;
}
