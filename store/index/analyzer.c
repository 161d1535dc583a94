/*
 * The analyzer (see store/index/analyzer.h). A change to its terms needs a new layout version in text.c.
 */
#include "store/index/analyzer.h"
#include "platform/array.h"
#include "platform/digest.h"
#include "platform/library.h"
#include "store/arrow/list.h"
#include "store/format/utf8.h"
#include <libstemmer.h>
#include <pthread.h>
#include <utf8proc.h>

#define EXPANSION_MAX 32 /* code points that one decomposes into; Unicode's longest has 18 */
#define MARKS_MAX     30 /* that are reordered, as in Unicode's stream-safe format; bounds the time */
#define FOLDING       (UTF8PROC_STABLE | UTF8PROC_COMPAT | UTF8PROC_COMPOSE | UTF8PROC_CASEFOLD | UTF8PROC_IGNORE)

struct st_analyzer {
    struct sb_stemmer *stemmer; /* NULL: the language is none */
    bool english;
    PF_ARRAY(int32_t) points;
};

/* ---- the libraries ---- */

#define STEMMER_FUNCTIONS(X)                                                                                           \
    X(sb_stemmer_list) X(sb_stemmer_new) X(sb_stemmer_delete) X(sb_stemmer_stem) X(sb_stemmer_length)
#define UNICODE_FUNCTIONS(X)                                                                                           \
    X(utf8proc_decompose_char) X(utf8proc_normalize_utf32) X(utf8proc_get_property) X(utf8proc_unicode_version)

static struct {
#define DECLARE(name) __typeof__(name) *name; /* NOLINT(bugprone-macro-parentheses) */
    STEMMER_FUNCTIONS(DECLARE)
    UNICODE_FUNCTIONS(DECLARE)
#undef DECLARE
    bool loaded;
} lib;

#define FIND(name) PF_TRY(pf_library_find(file, #name, &lib.name, NULL));

static sluice_status load_stemmer(const char *file)
{
    STEMMER_FUNCTIONS(FIND)
    return SLUICE_OK;
}

static sluice_status load_unicode(const char *file)
{
    UNICODE_FUNCTIONS(FIND)
    return SLUICE_OK;
}

/* Distributions differ in the names, but not in these functions. */
static void load(void)
{
    lib.loaded = (load_stemmer("libstemmer.so.0d") == SLUICE_OK || load_stemmer("libstemmer.so.0") == SLUICE_OK) &&
                 (load_unicode("libutf8proc.so.2") == SLUICE_OK || load_unicode("libutf8proc.so.3") == SLUICE_OK);
}

sluice_status st_analyzer_load(sluice_error *err)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    if (pthread_once(&once, load) == 0 && lib.loaded)
        return SLUICE_OK;
    pf_fail(err, SLUICE_IO, "text search cannot load libstemmer and utf8proc");
    pf_hint(err, "install both libraries; in Debian 12 they are libstemmer0d and libutf8proc2");
    return SLUICE_IO;
}

sluice_status st_analyzer_open(const char *language, st_analyzer **ret_analyzer, sluice_error *err)
{
    st_analyzer *analyzer = NULL;
    PF_TRY(st_analyzer_load(err));
    PF_TRY(PF_NEW(analyzer, 1, err));
    analyzer->english = strcmp(language, "english") == 0 || strcmp(language, "porter") == 0;
    if (strcmp(language, "none") != 0 && !(analyzer->stemmer = lib.sb_stemmer_new(language, "UTF_8"))) {
        free(analyzer);
        pf_fail(err, SLUICE_IO, "libstemmer has no stemmer for %s", language);
        pf_hint(err, "install Snowball 2.2 or later");
        return SLUICE_IO;
    }
    *ret_analyzer = analyzer;
    return SLUICE_OK;
}

void st_analyzer_close(st_analyzer *analyzer)
{
    if (!analyzer)
        return;
    if (analyzer->stemmer)
        lib.sb_stemmer_delete(analyzer->stemmer);
    free(analyzer->points.items);
    free(analyzer);
}

/* ---- words ---- */

static bool is_unspaced(int32_t point)
{
    static const int32_t ranges[][2] = {
        {0x0E00, 0x0EFF},   /* Thai, Lao */
        {0x1000, 0x109F},   /* Myanmar */
        {0x1100, 0x11FF},   /* Hangul jamo */
        {0x1780, 0x17FF},   /* Khmer */
        {0x3005, 0x9FFF},   /* kana, Bopomofo, Han */
        {0xAC00, 0xD7FF},   /* Hangul */
        {0xF900, 0xFAFF},   /* Han compatibility ideographs */
        {0x20000, 0x3FFFF}, /* Han extensions */
    };
    for (size_t i = 0; i < sizeof ranges / sizeof *ranges && point >= ranges[i][0]; i++)
        if (point <= ranges[i][1])
            return true;
    return false;
}

typedef enum point_class { SEPARATOR, SPACED, UNSPACED } point_class;

static point_class class_of(int32_t point)
{
    int category = lib.utf8proc_get_property(point)->category;
    if (category < UTF8PROC_CATEGORY_LU || category > UTF8PROC_CATEGORY_NO)
        return SEPARATOR;
    return is_unspaced(point) ? UNSPACED : SPACED;
}

/* Moves a combining mark to its canonical place among those before it. */
static void reorder(int32_t *points, size_t at)
{
    const int32_t point = points[at];
    const int order = lib.utf8proc_get_property(point)->combining_class;
    for (size_t moved = 0; order > 0 && at > 0 && moved < MARKS_MAX; moved++, at--) {
        if (lib.utf8proc_get_property(points[at - 1])->combining_class <= order)
            break;
        points[at] = points[at - 1];
    }
    points[at] = point;
}

static sluice_status normalize(st_analyzer *analyzer, const uint8_t *at, const uint8_t *end, sluice_error *err)
{
    analyzer->points.count = 0;
    while (at < end) {
        uint32_t point = ' ';
        size_t left = (size_t)(end - at);
        at += st_utf8_sequence(at, left) ? st_utf8_get(at, left, &point) : 1;
        point = point == 0x200B ? ' ' : point; /* the zero-width space is ignorable, but separates words */
        PF_TRY(PF_ARRAY_RESERVE(&analyzer->points, EXPANSION_MAX, err));
        utf8proc_ssize_t count = lib.utf8proc_decompose_char(
            (int32_t)point, analyzer->points.items + analyzer->points.count, EXPANSION_MAX, FOLDING, NULL);
        PF_ALWAYS(count >= 0 && count <= EXPANSION_MAX);
        while (count-- > 0)
            reorder(analyzer->points.items, analyzer->points.count++);
    }
    analyzer->points.count =
        (size_t)lib.utf8proc_normalize_utf32(analyzer->points.items, (utf8proc_ssize_t)analyzer->points.count, FOLDING);
    return SLUICE_OK;
}

static sluice_status emit(const int32_t *points, size_t count, st_word_fn *each, void *context, sluice_error *err)
{
    uint8_t word[ST_WORD_MAX + 4];
    size_t length = 0;
    for (size_t i = 0; i < count; i++) {
        size_t bytes = st_utf8_put((uint32_t)points[i], word + length);
        if (length + bytes > ST_WORD_MAX)
            break;
        length += bytes;
    }
    return each(context, (st_datum){word, length}, err);
}

static sluice_status split_unicode(st_analyzer *analyzer, const uint8_t *from, const uint8_t *to, st_word_fn *each,
                                   void *context, sluice_error *err)
{
    PF_TRY(normalize(analyzer, from, to, err));
    const int32_t *points = analyzer->points.items;
    for (size_t first = 0, end = 0; first < analyzer->points.count; first = end) {
        const point_class class = class_of(points[first]);
        for (end = first + 1; end < analyzer->points.count && class_of(points[end]) == class;)
            end++;
        const size_t width = class == UNSPACED && end - first > 2 ? 2 : end - first;
        for (size_t at = first; class != SEPARATOR && at + width <= end; at++)
            PF_TRY(emit(points + at, width, each, context, err));
    }
    return SLUICE_OK;
}

static inline bool is_word_byte(uint8_t byte)
{
    return (unsigned)((byte | 32) - 'a') < 26 || (unsigned)(byte - '0') < 10 || byte >= 128;
}

sluice_status st_analyzer_split(st_analyzer *analyzer, st_datum text, st_word_fn *each, void *context,
                                sluice_error *err)
{
    const uint8_t *bytes = text.bytes;
    uint8_t word[ST_WORD_MAX];
    for (size_t at = 0; at < text.length; at++) {
        const size_t first = at;
        unsigned seen = 0;
        for (; at < text.length && is_word_byte(bytes[at]); at++) {
            seen |= bytes[at];
            if (at - first < ST_WORD_MAX)
                word[at - first] = bytes[at] | 32; /* digits have this bit already */
        }
        if (seen >= 128)
            PF_TRY(split_unicode(analyzer, bytes + first, bytes + at, each, context, err));
        else if (at > first)
            PF_TRY(each(context, (st_datum){word, at - first < ST_WORD_MAX ? at - first : ST_WORD_MAX}, err));
    }
    return SLUICE_OK;
}

static sluice_status split_string(st_analyzer *analyzer, st_datum text, st_word_fn *each, void *context,
                                  sluice_error *err)
{
    PF_TRY(st_analyzer_split(analyzer, text, each, context, err));
    return each(context, (st_datum){"", 0}, err);
}

sluice_status st_analyzer_split_row(st_analyzer *analyzer, const st_column *column, uint64_t row, st_word_fn *each,
                                    void *context, sluice_error *err)
{
    if (st_column_is_null(column, row))
        return SLUICE_OK;
    st_datum value = st_column_datum(column, row), item;
    if (!st_type_has_items(column->type))
        return split_string(analyzer, value, each, context, err);
    while (st_items_next(column->type, &value, &item))
        if (item.bytes)
            PF_TRY(split_string(analyzer, item, each, context, err));
    return st_items_end(value, err);
}

/* ---- terms ---- */

sluice_status st_analyzer_stem(st_analyzer *analyzer, st_datum word, st_datum *ret_term, sluice_error *err)
{
    PF_ASSERT(word.length > 0 && word.length <= ST_WORD_MAX);
    *ret_term = word;
    if (!analyzer->stemmer)
        return SLUICE_OK;
    const sb_symbol *stem = lib.sb_stemmer_stem(analyzer->stemmer, word.bytes, (int)word.length);
    if (!stem)
        return pf_fail_memory(err);
    size_t length = (size_t)lib.sb_stemmer_length(analyzer->stemmer);
    if (length > 0 && length <= ST_WORD_MAX)
        *ret_term = (st_datum){stem, length};
    return SLUICE_OK;
}

bool st_analyzer_is_stop_word(const st_analyzer *analyzer, st_datum word)
{
    /* Lucene's list, and the other words that questions are made of. */
    static const char words[] =
        " a an and are as at be but by for if in into is it no not of on or such that the their "
        "then there these they this to was will with "
        "what which who whom when where why how am were been being have has had having do does "
        "did doing would should could i me my we our you your he him his she her its them those "
        "about from any some so than ";
    char spaced[ST_WORD_MAX + 2] = " ";
    PF_ASSERT(word.length <= ST_WORD_MAX);
    memcpy(spaced + 1, word.bytes, word.length);
    spaced[word.length + 1] = ' ';
    return analyzer->english && memmem(words, sizeof words - 1, spaced, word.length + 2);
}

/* ---- the fingerprint ---- */

typedef struct fingerprint {
    st_analyzer *analyzer;
    uint64_t hash;
} fingerprint;

static void mix(fingerprint *print, const void *bytes, size_t length)
{
    print->hash = print->hash * 31 + pf_xxh64_of(bytes, length);
}

static sluice_status mix_stem(void *context, st_datum word, sluice_error *err)
{
    fingerprint *print = context;
    PF_TRY(st_analyzer_stem(print->analyzer, word, &word, err));
    mix(print, word.bytes, word.length);
    return SLUICE_OK;
}

/* libstemmer reports no version. Its list of languages stands in for one, with the stems of words that releases have
 * treated differently. */
uint64_t st_analyzer_fingerprint(const char *language)
{
    static const char probes[] = "added evening geologist university organization emergency lateral pasted skis "
                                 "internal generously häuser haeuser lehrerinnen systeme mogelijkheden "
                                 "lichamelijk aiguë jaloux canciones educacion divano ações ştiinţă știință "
                                 "kirjoissa friheten husets ёлками книгами kitapları ελληνικά";
    static _Thread_local struct {
        const char *language;
        uint64_t hash;
    } last;
    fingerprint print = {0};
    if (last.language == language)
        return last.hash;
    if (st_analyzer_open(language, &print.analyzer, NULL) != SLUICE_OK)
        return 0;
    mix(&print, lib.utf8proc_unicode_version(), strlen(lib.utf8proc_unicode_version()));
    for (const char **name = lib.sb_stemmer_list(); print.analyzer->stemmer && *name; name++)
        mix(&print, *name, strlen(*name));
    sluice_status status =
        st_analyzer_split(print.analyzer, (st_datum){probes, sizeof probes - 1}, mix_stem, &print, NULL);
    st_analyzer_close(print.analyzer);
    if (status != SLUICE_OK)
        return 0;
    last.language = language;
    return last.hash = print.hash;
}
