/* See analyzers.h. */
#include "store/schema/analyzers.h"
#include <string.h>

/* clang-format off */
#define LANGUAGES(S) \
    "arabic" S, "armenian" S, "basque" S, "catalan" S, "danish" S, "dutch" S, "finnish" S, "french" S, "german" S, \
    "greek" S, "hindi" S, "hungarian" S, "indonesian" S, "irish" S, "italian" S, "lithuanian" S, "nepali" S, \
    "norwegian" S, "portuguese" S, "romanian" S, "russian" S, "serbian" S, "spanish" S, "swedish" S, "tamil" S, \
    "turkish" S, "yiddish" S
#define FORMAT_4_NAMES 29

const char *const st_analyzer_names[] = {
    "english", "none", LANGUAGES(""),
    [FORMAT_4_NAMES] = "code", "simple", "whitespace", "keyword", "standard-folding", "english-folding",
    LANGUAGES(ST_FOLDING), NULL};

const char *const st_analyzer_aliases[][2] = {
    {"standard", "none"}, {"standard-no-stop-words", "none"}, {"classic", "none"}, {"cjk", "none"}, {"thai", "none"},
    {"stop", "simple"}, {"unicode_whitespace", "whitespace"}, {"brazilian", "portuguese"},
    {"email", "none"}, {"url", "none"}, {"url_or_email", "none"}, {"bengali", "none"}, {"bulgarian", "none"},
    {"czech", "none"}, {"estonian", "none"}, {"galician", "none"}, {"latvian", "none"}, {"persian", "none"},
    {"sorani", "none"}, {NULL, NULL}};
/* clang-format on */

const char *st_analyzer_find(const char *name)
{
    const char *const *known = st_analyzer_names;
    for (size_t i = 0; st_analyzer_aliases[i][0]; i++)
        if (strcmp(name, st_analyzer_aliases[i][0]) == 0)
            name = st_analyzer_aliases[i][1];
    while (*known && strcmp(name, *known) != 0)
        known++;
    return *known;
}

bool st_analyzer_needs_format_5(const char *option)
{
    for (const char *const *known = st_analyzer_names + FORMAT_4_NAMES; *known; known++)
        if (option == *known)
            return true;
    return false;
}
