/*
 * The analyzer (see store/index/analyzer.h). A change to its terms needs a new fingerprint.
 */
#include "store/index/analyzer.h"
#include "platform/array.h"
#include "platform/digest.h"
#include "platform/library.h"
#include "store/arrow/list.h"
#include "store/format/utf8.h"
#include "store/index/unicode.h"
#include "store/schema/analyzers.h"
#include <libstemmer.h>
#include <pthread.h>
#include <stdio.h>

#define MARKS_MAX 30 /* that are reordered, as in Unicode's stream-safe format; bounds the time */
#define FOLDING   (UTF8PROC_STABLE | UTF8PROC_COMPAT | UTF8PROC_COMPOSE | UTF8PROC_CASEFOLD | UTF8PROC_IGNORE)

typedef enum tokenizer { PROSE, LETTERS, CODE, WHITESPACE, KEYWORD, TOKENIZERS } tokenizer;

struct st_analyzer {
    struct sb_stemmer *stemmer; /* may be NULL */
    tokenizer tokenizer;
    bool english, turkish, folding;
    st_points points;
    pf_buffer folded;
};

/* ---- the libraries ---- */

#define STEMMER_FUNCTIONS(X)                                                                                           \
    X(sb_stemmer_list) X(sb_stemmer_new) X(sb_stemmer_delete) X(sb_stemmer_stem) X(sb_stemmer_length)

static struct {
#define DECLARE(name) typeof(name) *name; /* NOLINT(bugprone-macro-parentheses) */
    STEMMER_FUNCTIONS(DECLARE)
#undef DECLARE
    bool loaded;
} lib;

#define FIND(name) PF_TRY(pf_library_find(file, #name, &lib.name, NULL));

static sluice_status load_stemmer(const char *file)
{
    STEMMER_FUNCTIONS(FIND)
    return SLUICE_OK;
}

/* Distributions differ in the names, but not in these functions. */
static void load(void)
{
    lib.loaded = load_stemmer("libstemmer.so.0d") == SLUICE_OK || load_stemmer("libstemmer.so.0") == SLUICE_OK;
}

sluice_status st_analyzer_load(sluice_error *err)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    if (pthread_once(&once, load) == 0 && lib.loaded)
        return SLUICE_OK;
    pf_fail(err, SLUICE_IO, "text search cannot load libstemmer");
    pf_hint(err, "install the library; in Debian 12 it is libstemmer0d");
    return SLUICE_IO;
}

static bool has_base(const char *language, const char *base)
{
    const size_t length = strcspn(language, "-");
    return strncmp(language, base, length) == 0 && base[length] == '\0';
}

/* TOKENIZERS if the name is not that of a tokenizer. */
static tokenizer find_tokenizer(const char *language)
{
    static const char *const names[TOKENIZERS] = {"none", "simple", "code", "whitespace", "keyword"};
    tokenizer found = PROSE;
    while (found < TOKENIZERS && !has_base(language, names[found]))
        found++;
    return found;
}

bool st_analyzer_has_stemmer(const char *language)
{
    return find_tokenizer(language) == TOKENIZERS && !has_base(language, "standard");
}

sluice_status st_analyzer_open(const char *language, st_analyzer **ret_analyzer, sluice_error *err)
{
    st_analyzer *analyzer = NULL;
    char base[32];
    PF_TRY(st_analyzer_load(err));
    PF_TRY(PF_NEW(analyzer, 1, err));
    (void)snprintf(base, sizeof base, "%.*s", (int)strcspn(language, "-"), language);
    analyzer->english = strcmp(base, "english") == 0 || strcmp(base, "porter") == 0;
    analyzer->turkish = strcmp(base, "turkish") == 0;
    analyzer->folding = strstr(language, ST_FOLDING) != NULL;
    if (find_tokenizer(language) < TOKENIZERS)
        analyzer->tokenizer = find_tokenizer(language);
    if (st_analyzer_has_stemmer(language) && !(analyzer->stemmer = lib.sb_stemmer_new(base, "UTF_8"))) {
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
    pf_buffer_free(&analyzer->folded);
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
    int category = utf8proc_get_property(point)->category;
    if (category < UTF8PROC_CATEGORY_LU || category > UTF8PROC_CATEGORY_NO)
        return SEPARATOR;
    return is_unspaced(point) ? UNSPACED : SPACED;
}

/* The marks of Latin, Greek, Cyrillic, Hebrew and Arabic. Those of other scripts, and the breve of й, make other letters. */
static bool is_accent(int32_t point, int32_t base)
{
    return point >= 0x300 && point < 0x700 && !(point == 0x306 && base == u'и') &&
           utf8proc_get_property(point)->category == UTF8PROC_CATEGORY_MN;
}

/* Of one character, whose decomposition starts at `first`. */
static sluice_status remove_accents(st_points *points, size_t first, sluice_error *err)
{
    static const int32_t plain[][3] = {{u'æ', 'a', 'e'}, {u'œ', 'o', 'e'}, {u'þ', 't', 'h'}, {u'ø', 'o'},
                                       {u'ð', 'd'},      {u'đ', 'd'},      {u'ħ', 'h'},      {u'ı', 'i'},
                                       {u'ł', 'l'},      {u'ŋ', 'n'},      {u'ŧ', 't'}};
    size_t kept = first;
    for (size_t i = first; i < points->count; i++)
        if (!is_accent(points->items[i], kept ? points->items[kept - 1] : 0))
            points->items[kept++] = points->items[i];
    points->count = kept;
    for (size_t i = 0; kept > first && i < sizeof plain / sizeof *plain; i++) {
        if (points->items[kept - 1] == plain[i][0]) {
            points->items[kept - 1] = plain[i][1];
            return plain[i][2] ? PF_ARRAY_PUSH(points, err, plain[i][2]) : SLUICE_OK;
        }
    }
    return SLUICE_OK;
}

static bool is_superscript_digit(uint32_t point)
{
    return point == u'¹' || point == u'²' || point == u'³' || point == u'⁰' || (point >= u'⁴' && point <= u'⁹');
}

static sluice_status normalize(st_analyzer *analyzer, const uint8_t *at, const uint8_t *end, sluice_error *err)
{
    analyzer->points.count = 0;
    while (at < end) {
        uint32_t point = ' ';
        size_t left = (size_t)(end - at);
        at += st_utf8_sequence(at, left) ? st_utf8_get(at, left, &point) : 1;
        point = point == 0x200B ? ' ' : point; /* the zero-width space is ignorable, but separates words */
        if (analyzer->folding && is_superscript_digit(point)) /* stored indexes of other analyzers have "m2" for m² */
            point = ' ';
        if (analyzer->turkish && point == 'I' && end - at >= 2 && memcmp(at, "\u0307", 2) == 0)
            point = 'i', at += 2;
        else if (analyzer->turkish && (point == 'I' || point == u'İ'))
            point = point == 'I' && (at == end || *at != 0xCC) ? u'ı' : 'i'; /* 0xCC starts an accent, as of Î */
        const size_t first = analyzer->points.count;
        PF_TRY(st_unicode_decompose(&analyzer->points, point, FOLDING, MARKS_MAX, &(bool){false}, err));
        PF_TRY(analyzer->folding ? remove_accents(&analyzer->points, first, err) : SLUICE_OK);
    }
    analyzer->points.count =
        (size_t)utf8proc_normalize_utf32(analyzer->points.items, (utf8proc_ssize_t)analyzer->points.count, FOLDING);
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

static sluice_status split_prose(st_analyzer *analyzer, st_datum text, st_word_fn *each, void *context,
                                 sluice_error *err)
{
    const uint8_t *bytes = text.bytes;
    uint8_t word[ST_WORD_MAX];
    for (size_t at = 0; at < text.length; at++) {
        const size_t first = at;
        unsigned seen = 0;
        for (; at < text.length && st_is_word_byte(bytes[at]); at++) {
            seen |= bytes[at];
            if (at - first < ST_WORD_MAX)
                word[at - first] = bytes[at] | 32; /* digits have this bit already */
        }
        if (seen >= 128 || (analyzer->turkish && at > first))
            PF_TRY(split_unicode(analyzer, bytes + first, bytes + at, each, context, err));
        else if (at > first)
            PF_TRY(each(context, (st_datum){word, at - first < ST_WORD_MAX ? at - first : ST_WORD_MAX}, err));
    }
    return SLUICE_OK;
}

/* Of the character at `at`. The end of the text, and bytes that are not UTF-8, count as spaces. */
static int category_at(st_datum text, size_t at, size_t *ret_bytes)
{
    uint32_t point = ' ';
    *ret_bytes = 1;
    if (at < text.length && st_utf8_sequence((const uint8_t *)text.bytes + at, text.length - at))
        *ret_bytes = st_utf8_get((const uint8_t *)text.bytes + at, text.length - at, &point);
    return utf8proc_get_property(point >= '\t' && point <= '\r' ? ' ' : (int32_t)point)->category;
}

/* The bytes of a name such as C++ or F# at `at`, or 0. */
static size_t symbol_name(const uint8_t *bytes, size_t at, size_t length)
{
    if ((at > 0 && st_is_word_byte(bytes[at - 1])) || (unsigned)((bytes[at] | 32) - 'a') >= 26)
        return 0;
    return length - at > 2 && memcmp(bytes + at + 1, "++", 2) == 0 ? 3
           : length - at > 1 && bytes[at + 1] == '#'               ? 2
                                                                   : 0;
}

/* Splits get|HTTP|Response|2 further than prose. For LETTERS it only drops the digits. */
static sluice_status split_identifiers(st_analyzer *analyzer, st_datum text, st_word_fn *each, void *context,
                                       sluice_error *err)
{
    const uint8_t *bytes = text.bytes;
    const bool code = analyzer->tokenizer == CODE;
    int last = UTF8PROC_CATEGORY_ZS;
    for (size_t at = 0, first = 0, step = 0; at <= text.length; at += step) {
        const int category = category_at(text, at, &step);
        const size_t name = code && at < text.length ? symbol_name(bytes, at, text.length) : 0;
        const bool hump = code && category == UTF8PROC_CATEGORY_LU &&
                          (last != category || category_at(text, at + step, &(size_t){0}) == UTF8PROC_CATEGORY_LL);
        if (hump || name || at == text.length || (category == UTF8PROC_CATEGORY_ND) != (last == UTF8PROC_CATEGORY_ND)) {
            if (at > first && (code || last != UTF8PROC_CATEGORY_ND))
                PF_TRY(split_prose(analyzer, (st_datum){bytes + first, at - first}, each, context, err));
            first = at + name;
        }
        if (name)
            PF_TRY(each(context, (st_datum){(uint8_t[]){bytes[at] | 32, bytes[at + 1], '+'}, step = name}, err));
        last = category;
    }
    return SLUICE_OK;
}

static sluice_status split_verbatim(st_analyzer *analyzer, st_datum text, st_word_fn *each, void *context,
                                    sluice_error *err)
{
    for (size_t at = 0, first = 0, length = 0, step = 0; at <= text.length; at += step) {
        const int category = category_at(text, at, &step);
        if (at < text.length &&
            (analyzer->tokenizer == KEYWORD || category < UTF8PROC_CATEGORY_ZS || category > UTF8PROC_CATEGORY_ZP)) {
            length += at + step - first <= ST_WORD_MAX ? step : 0;
            continue;
        }
        PF_TRY(length ? each(context, (st_datum){(const uint8_t *)text.bytes + first, length}, err) : SLUICE_OK);
        first = at + step, length = 0;
    }
    return SLUICE_OK;
}

sluice_status st_analyzer_split(st_analyzer *analyzer, st_datum text, st_word_fn *each, void *context,
                                sluice_error *err)
{
    if (analyzer->tokenizer == PROSE)
        return split_prose(analyzer, text, each, context, err);
    return (analyzer->tokenizer <= CODE ? split_identifiers : split_verbatim)(analyzer, text, each, context, err);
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

/* ---- for queries ---- */

sluice_status st_analyzer_fold(st_analyzer *analyzer, st_datum text, st_datum *ret_text, sluice_error *err)
{
    *ret_text = text;
    if (analyzer->tokenizer > CODE || text.length == 0)
        return SLUICE_OK;
    analyzer->folded.length = 0;
    PF_TRY(normalize(analyzer, text.bytes, (const uint8_t *)text.bytes + text.length, err));
    PF_TRY(st_unicode_encode(analyzer->points.items, analyzer->points.count, &analyzer->folded, err));
    *ret_text = (st_datum){analyzer->folded.data, analyzer->folded.length};
    return SLUICE_OK;
}

bool st_analyzer_keeps_initial(const st_analyzer *analyzer)
{
    return analyzer->english;
}

bool st_analyzer_is_half_pair(const st_analyzer *analyzer, st_datum word)
{
    uint32_t point = 0;
    return analyzer->tokenizer <= CODE && st_utf8_get(word.bytes, word.length, &point) == word.length &&
           is_unspaced((int32_t)point);
}

bool st_analyzer_is_for_prose(const st_analyzer *analyzer)
{
    return analyzer->tokenizer < CODE;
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
    static thread_local struct {
        const char *language;
        uint64_t hash;
    } last;
    fingerprint print = {0};
    if (last.language == language)
        return last.hash;
    if (st_analyzer_open(language, &print.analyzer, NULL) != SLUICE_OK)
        return 0;
    mix(&print, utf8proc_unicode_version(), strlen(utf8proc_unicode_version()));
    if (print.analyzer->turkish) /* 0.3 folded I to i */
        mix(&print, "ı", strlen("ı"));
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
