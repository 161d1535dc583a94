#include "platform/files/pattern.h"
#include "platform/files/path.h"
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <wctype.h>

static bool ends(const char *at)
{
    return *at == '\0' || *at == '/';
}

/* Takes a character, as a number that orders like its code point. */
static uint32_t take(const char **at)
{
    const uint8_t first = (uint8_t)*(*at)++;
    uint32_t character = first;

    while (first >= 0xC0 && character <= 0xFFFFFF && (**at & 0xC0) == 0x80)
        character = character << 8 | (uint8_t)*(*at)++;
    return first >= 'A' && first <= 'Z' && pf_paths()->ignores_case ? character + ('a' - 'A') : character;
}

static uint32_t take_quoted(const char **at)
{
    *at += **at == '\\' && !ends(*at + 1);
    return take(at);
}

/* Takes a member of a set: a character, a range, or a class of ASCII characters such as [:digit:]. */
static bool take_member(const char **at, uint32_t character)
{
    char class[8];
    int length = 0;

    if (sscanf(*at, "[:%7[a-z]:]%n", class, &length) == 1 && length > 0) {
        *at += length;
        return character < 0x80 && iswctype((wint_t)character, wctype(class));
    }
    const uint32_t low = take_quoted(at);
    if (**at != '-' || (*at)[1] == ']' || ends(*at + 1))
        return character == low;
    ++*at;
    return character <= take_quoted(at) && character >= low;
}

/* Takes the part of a pattern that stands for one character. A "[" that is never closed stands for itself. */
static bool take_one(const char **pattern, uint32_t character)
{
    if (**pattern == '[') {
        const bool negated = (*pattern)[1] == '!' || (*pattern)[1] == '^';
        const char *first = *pattern + 1 + negated, *at = first;
        bool member = false;
        while (!ends(at) && (*at != ']' || at == first))
            member |= take_member(&at, character);
        if (*at == ']') {
            *pattern = at + 1;
            return member != negated;
        }
    }
    const bool any = **pattern == '?';
    return take_quoted(pattern) == character || any;
}

bool pf_pattern_matches(const char *pattern, const char *name)
{
    const char *after_star = NULL, *retry = NULL;

    if (*name == '.' && pattern[*pattern == '\\'] != '.')
        return false;
    while (!ends(name)) {
        if (*pattern == '*') {
            after_star = ++pattern;
            retry = name;
        } else if (ends(pattern) || !take_one(&pattern, take(&name))) {
            if (!after_star)
                return false;
            (void)take(&retry);
            pattern = after_star;
            name = retry;
        }
    }
    return ends(pattern + strspn(pattern, "*"));
}

const char *pf_pattern_rest(const char *pattern)
{
    pattern += strcspn(pattern, "/");
    return pattern + strspn(pattern, "/");
}

bool pf_pattern_recurses(const char *pattern)
{
    return strncmp(pattern, "**/", 3) == 0;
}

/* ---- hidden names ---- */

static const char *const table_extensions[] = {".csv",   ".tsv",    ".json",    ".jsonl", ".ndjson", ".parquet", ".pq",
                                               ".arrow", ".arrows", ".feather", ".ipc",   ".gz",     ".zst",     NULL};
static const char *const markers[] = {"_success",   "_metadata", "_common_metadata", "_manifest", "_schema",
                                      "_committed", "_started",  "_temporary",       "_tmp",      NULL};

static bool is_marker(const char *name)
{
    for (const char *const *marker = markers; *marker; marker++)
        if (strncasecmp(name, *marker, strlen(*marker)) == 0 && strchr("._-/", name[strlen(*marker)]))
            return true;
    return false;
}

static bool has_table_extension(const char *name, size_t length)
{
    for (const char *const *extension = table_extensions; *extension; extension++) {
        const size_t size = strlen(*extension);
        if (length > size && strncasecmp(name + length - size, *extension, size) == 0)
            return true;
    }
    return false;
}

bool pf_name_is_hidden(const char *name)
{
    if (*name != '_')
        return *name == '.';
    const size_t length = strcspn(name, "/");
    return is_marker(name) || (!memchr(name, '=', length) && !has_table_extension(name, length));
}
