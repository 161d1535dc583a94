/* See password.h. */
#include "query/password.h"
#include "store/format/utf8.h"
#include <ctype.h>

size_t qy_password_offset(const char *text, size_t length)
{
    bool user = false, sets = false;
    for (size_t at = 0, size; at < length; at += size + 1) {
        const char *word = text + at;
        for (size = 0; at + size < length && isalpha((unsigned char)word[size]);)
            size++;
        if (sets && st_ascii_is(word, size, "password"))
            return at + size;
        user |= size == 4 && at > 0 && isspace((unsigned char)word[-1]) && st_ascii_is(word, size, "user");
        if (user && size > 0 && !st_ascii_is(word, size, "plaintext") && !st_ascii_is(word, size, "encrypted"))
            sets = st_ascii_is(word, size, "set");
    }
    return length;
}
