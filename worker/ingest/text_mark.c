/* See text_mark.h. */
#include "worker/ingest/text_mark.h"

#include <string.h>

const char *wk_find_formula_sign(const char *text, const char *end)
{
    while (text < end && (unsigned char)*text <= ' ')
        text++;
    if (text < end && wk_is_formula_sign(*text))
        return text;
    return NULL;
}

/* Is there a word with a letter before a parenthesis, as in SUM( or LOG10 ( but not in +1 (555)? Names of functions are
 * translated, so any character beyond ASCII counts as a letter. */
static bool calls_function(const char *text, const char *end)
{
    bool has_letter = false, word_has_ended = false;

    for (; text < end; text++) {
        const unsigned char byte = (unsigned char)*text;
        if (byte == '(' && has_letter)
            return true;
        const bool is_letter = byte >= 0x80 || ((byte | 0x20) >= 'a' && (byte | 0x20) <= 'z');
        const bool continues_word = !word_has_ended && ((byte >= '0' && byte <= '9') || byte == '.' || byte == '_');
        word_has_ended = byte <= ' ';
        has_letter = is_letter || (has_letter && (continues_word || word_has_ended));
    }
    return false;
}

/* As in cmd|'/c calc'!A0. */
static bool calls_program(const char *text, const char *end)
{
    const char *bar = memchr(text, '|', (size_t)(end - text));
    return bar && memchr(bar, '!', (size_t)(end - bar));
}

bool wk_would_run(const char *text, size_t length)
{
    const char *end = text + length, *sign = wk_find_formula_sign(text, end);

    return sign && (*sign == '=' || calls_function(sign, end) || calls_program(sign, end));
}
