/* See worker/ingest/usual_names.h. */
#include "worker/ingest/usual_names.h"
#include "store/format/utf8.h"
#include <string.h>
#include <strings.h>

#define PHRASE_WORDS_MAX 3u

/* These count in a phrase too. The others would not tell "Home City" from "Kansas City". */
static const char *const telling_names[] = {"id",          "ids",      "name",  "names", "code", "source",
                                            "target",      "type",     "label", "date",  "url",  "email",
                                            "description", "category", "title", NULL};

static const char *const other_names[] = {
    "key",      "from",     "to",         "src",     "dst",       "subject", "predicate", "object",   "head",
    "relation", "tail",     "node",       "node1",   "node2",     "slug",    "weight",    "value",    "_key",
    "_from",    "~from",    "parent",     "child",   "kind",      "group",   "status",    "text",     "comment",
    "notes",    "user",     "person",     "author",  "employee",  "manager", "customer",  "company",  "team",
    "item",     "product",  "department", "domain",  "address",   "phone",   "city",      "location", "country",
    "state",    "district", "region",     "capital", "continent", "year",    "gender",    NULL};

static bool is_listed(const char *text, size_t length, const char *const *names)
{
    while (*names && !st_ascii_is(text, length, *names))
        names++;
    return *names != NULL;
}

static bool is_upper(char c)
{
    return c >= 'A' && c <= 'Z';
}

static bool is_lower(char c)
{
    return (c >= 'a' && c <= 'z') || (unsigned char)c > 0x7F;
}

/* A word ends before anything but a letter, and before a capital that follows a small letter. */
static size_t measure_word(const char *text, size_t length)
{
    size_t size = 0;

    while (size < length && is_upper(text[size]))
        size++;
    while (size < length && is_lower(text[size]))
        size++;
    return size;
}

/* Digits and these signs mark values, such as name7, rdf:type, /film/title and id@example.org. */
static bool is_telling_phrase(const char *text, size_t length)
{
    unsigned words = 0;
    bool is_telling = false;

    for (size_t at = 0; at < length;) {
        const size_t size = measure_word(text + at, length - at);
        if (size > 0) {
            words++;
            is_telling |= is_listed(text + at, size, telling_names);
            at += size;
        } else if (strchr("0123456789:/@", text[at++])) {
            return false;
        }
    }
    return is_telling && words <= PHRASE_WORDS_MAX;
}

bool wk_is_usual_name(const char *text, size_t length)
{
    while (length > 0 && text[0] == ' ')
        text++, length--;
    while (length > 0 && text[length - 1] == ' ')
        length--;
    return is_listed(text, length, other_names) || is_telling_phrase(text, length);
}

/* The headings of thousands of files pass through it many times, so it calls nothing for a word that differs at once. */
bool wk_is_one_of(const char *text, size_t length, const char *words)
{
    while (*words) {
        size_t size = 0;
        while (words[size] && words[size] != ' ')
            size++;
        if (size == length && (size == 0 || ((text[0] ^ words[0]) & ~32) == 0) && strncasecmp(text, words, size) == 0)
            return true;
        words += size + (words[size] == ' ');
    }
    return false;
}
