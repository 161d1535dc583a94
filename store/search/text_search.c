/*
 * Text search: BM25 with Lucene's formula, and phrases.
 *
 * A first pass counts documents, words and each term's documents over the live rows of the collection. A second pass adds
 * up the scores, one term at a time within a window of rows. Terms are always added in the query's order, so a score does
 * not depend on where fragments and parts end. A row that has all terms of the phrases, and would enter the ranking, is
 * checked against its stored text.
 */
#include "store/arrow/list.h"
#include "store/format/utf8.h"
#include "store/index/analyzer.h"
#include "store/index/text.h"
#include "store/search/ranking.h"

#define K1          1.2
#define B           0.75
#define WINDOW_ROWS 2048u
#define NO_TERM     UINT32_MAX

typedef struct query_term {
    uint32_t text, length; /* in the query's `texts` */
    uint32_t uses;         /* in the query, not counting those as a stop word */
    bool required;         /* by a phrase */
    uint32_t frequency;    /* in the last loose row */
    uint64_t documents;
    double weight;
    st_postings postings;
    bool active; /* `postings` is at a row that is not scored yet */
} query_term;

typedef struct phrase_word {
    uint32_t term;
    bool last; /* of its phrase */
} phrase_word;

typedef struct text_search {
    const st_search_request *request;
    st_searcher *searcher;
    st_ranking *ranking;
    st_analyzer *analyzer;
    pf_buffer texts;
    PF_ARRAY(query_term) terms;
    PF_ARRAY(phrase_word) phrases;
    bool in_phrase, keeps_stop_words; /* while parsing */
    uint32_t required;
    uint64_t documents, words;
    double per_word;
    PF_ARRAY(uint32_t) row_terms; /* of the row whose phrases are checked */
    uint32_t fragment;
    const uint64_t *allowed;
    /* The window; all zero between two of them. */
    uint64_t touched[WINDOW_ROWS / 64];
    double scores[WINDOW_ROWS];
    uint16_t matched[WINDOW_ROWS]; /* required terms */
} text_search;

/* ---- the query ---- */

static uint32_t find_term(const text_search *search, st_datum text)
{
    for (uint32_t i = 0; i < search->terms.count; i++) {
        const query_term *term = &search->terms.items[i];
        if (term->length == text.length && memcmp(search->texts.data + term->text, text.bytes, text.length) == 0)
            return i;
    }
    return NO_TERM;
}

static sluice_status add_word(void *context, st_datum word, sluice_error *err)
{
    text_search *search = context;
    const bool scores = search->keeps_stop_words || !st_analyzer_is_stop_word(search->analyzer, word);
    if (!scores && !search->in_phrase)
        return SLUICE_OK;
    PF_TRY(st_analyzer_stem(search->analyzer, word, &word, err));
    uint32_t number = find_term(search, word);
    if (number == NO_TERM) {
        number = (uint32_t)search->terms.count;
        PF_TRY(PF_ARRAY_PUSH(&search->terms, err,
                             (query_term){.text = (uint32_t)search->texts.length, .length = (uint32_t)word.length}));
        PF_TRY(pf_buffer_append(&search->texts, word.bytes, word.length, err));
    }
    query_term *term = &search->terms.items[number];
    term->uses += scores;
    if (search->in_phrase) {
        search->required += !term->required;
        term->required = true;
        PF_TRY(PF_ARRAY_PUSH(&search->phrases, err, (phrase_word){.term = number}));
    }
    if (search->terms.count > ST_SEARCH_TERMS_MAX || search->phrases.count > ST_SEARCH_TERMS_MAX)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "the search text has more than %u %s: shorten it",
                       ST_SEARCH_TERMS_MAX,
                       search->terms.count > ST_SEARCH_TERMS_MAX ? "distinct words" : "words in phrases");
    return SLUICE_OK;
}

static bool is_space(char byte)
{
    return byte == ' ' || (byte >= '\t' && byte <= '\r');
}

/* The closing mark, if `at` opens a phrase. Marks must enclose words and stand between spaces, unlike those in 5", a="b"
 * or f("b"). A sentence's punctuation may come between a mark and its space. */
static const char *phrase_end(const char *text, const char *at)
{
    if (*at != '"' || is_space(at[1]))
        return NULL;
    const char *before = at > text && at[-1] == '(' ? at - 1 : at;
    const char *end = before == text || is_space(before[-1]) ? strchr(at + 1, '"') : NULL;
    if (!end || is_space(end[-1]))
        return NULL;
    const char *after = end + 1 + strspn(end + 1, ".,;:!?)");
    return *after == '\0' || is_space(*after) ? end : NULL;
}

static sluice_status add_text(text_search *search, const char *from, const char *to, bool phrase, sluice_error *err)
{
    search->in_phrase = phrase;
    PF_TRY(st_analyzer_split(search->analyzer, (st_datum){from, (size_t)(to - from)}, add_word, search, err));
    if (search->phrases.count > 0)
        search->phrases.items[search->phrases.count - 1].last = true;
    return SLUICE_OK;
}

static sluice_status split_query(text_search *search, const char *text, bool *ret_scores, sluice_error *err)
{
    const char *rest = text, *at = text;
    search->terms.count = search->phrases.count = search->texts.length = search->required = 0;
    for (; *at; at++) {
        const char *end = search->request->literal ? NULL : phrase_end(text, at);
        if (!end)
            continue;
        PF_TRY(add_text(search, rest, at, false, err));
        PF_TRY(add_text(search, at, end, true, err));
        rest = at = end;
    }
    PF_TRY(add_text(search, rest, at, false, err));
    for (size_t i = 0; i < search->terms.count; i++)
        *ret_scores |= search->terms.items[i].uses > 0;
    return SLUICE_OK;
}

static sluice_status parse_query(text_search *search, const char *text, sluice_error *err)
{
    const size_t length = strnlen(text, ST_SEARCH_TEXT_MAX + 1);
    bool scores = false;
    if (length > ST_SEARCH_TEXT_MAX)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "the search text is longer than %u bytes: shorten it",
                       ST_SEARCH_TEXT_MAX);
    if (!st_utf8_is_valid(text, length))
        return pf_fail(err, SLUICE_USAGE, "the search text is not UTF-8");
    PF_TRY(split_query(search, text, &scores, err));
    search->keeps_stop_words = !scores; /* "to be or not to be" */
    if (!scores)
        PF_TRY(split_query(search, text, &scores, err));
    if (scores)
        return SLUICE_OK;
    pf_fail(err, SLUICE_USAGE, "the search text has no words");
    pf_hint(err, "a word consists of letters or digits; punctuation and symbols are not indexed");
    return SLUICE_USAGE;
}

/* ---- statistics ---- */

/* ret_found->rows is 0 if the part lacks the term. */
static sluice_status seek_term(const text_search *search, const st_text_part *text, const query_term *term,
                               st_term *ret_found, sluice_error *err)
{
    bool equal = false;
    PF_TRY(
        st_dictionary_seek(&text->dictionary, search->texts.data + term->text, term->length, ret_found, &equal, err));
    ret_found->rows = equal ? ret_found->rows : 0;
    return SLUICE_OK;
}

/* Marks the part's rows that are in a set, and takes them out of the totals. `first` stands for its row 0 in the set. The
 * bitmap stays NULL if there are none; the caller frees it. */
static sluice_status subtract_rows(text_search *search, const st_index_part *part, const st_text_part *text,
                                   const st_row_set *set, uint64_t first, uint64_t **dead, sluice_error *err)
{
    uint64_t positions[256];
    for (uint64_t next = first; set;) {
        const uint32_t count = st_row_set_read(set, next, positions, sizeof positions / sizeof *positions);
        for (uint32_t i = 0; i < count; i++) {
            const uint64_t row = positions[i] - first;
            if (row >= part->rows)
                return SLUICE_OK;
            if (!*dead)
                PF_TRY(PF_NEW(*dead, part->rows / 64 + 1, err));
            if ((*dead)[row / 64] >> row % 64 & 1)
                continue;
            (*dead)[row / 64] |= UINT64_C(1) << row % 64;
            search->words -= st_text_length(text, (uint32_t)row);
            search->documents -= st_text_length(text, (uint32_t)row) > 0;
        }
        if (count == 0)
            break;
        next = positions[count - 1] + 1;
    }
    return SLUICE_OK;
}

static sluice_status count_term(const text_search *search, const st_text_part *text, const uint64_t *dead,
                                query_term *term, sluice_error *err)
{
    st_term found;
    st_postings postings;
    PF_TRY(seek_term(search, text, term, &found, err));
    term->documents += found.rows;
    if (!dead || found.rows == 0)
        return SLUICE_OK;
    PF_TRY(st_term_postings(&found, &postings, err));
    while (st_postings_next(&postings))
        term->documents -= dead[postings.row / 64] >> postings.row % 64 & 1;
    return st_postings_end(&found, &postings, err);
}

static sluice_status count_part(text_search *search, const st_index_part *part, const st_text_part *text,
                                sluice_error *err)
{
    uint64_t *dead = NULL;
    search->words += text->words;
    search->documents += text->documents;
    sluice_status status =
        subtract_rows(search, part, text, search->searcher->list->dead[search->fragment], part->first, &dead, err);
    for (int i = 0; i < 2 && status == SLUICE_OK; i++)
        status = subtract_rows(search, part, text, i ? search->searcher->loose : search->searcher->outside,
                               (uint64_t)search->fragment << 32 | part->first, &dead, err);
    for (size_t i = 0; i < search->terms.count && status == SLUICE_OK; i++)
        if (search->terms.items[i].uses > 0)
            status = count_term(search, text, dead, &search->terms.items[i], err);
    free(dead);
    return status;
}

/* ---- phrases ---- */

static sluice_status add_row_term(void *context, st_datum word, sluice_error *err)
{
    text_search *search = context;
    if (word.length > 0)
        PF_TRY(st_analyzer_stem(search->analyzer, word, &word, err));
    return PF_ARRAY_PUSH(&search->row_terms, err, find_term(search, word));
}

/* Each string's terms end with NO_TERM, so a comparison stops there. */
static bool has_phrase(const text_search *search, const phrase_word *phrase)
{
    for (size_t first = 0; first < search->row_terms.count; first++)
        for (size_t i = 0; search->row_terms.items[first + i] == phrase[i].term; i++)
            if (phrase[i].last)
                return true;
    return false;
}

static bool has_phrases(const text_search *search)
{
    const phrase_word *words = search->phrases.items;
    for (size_t i = 0; i < search->phrases.count; i++)
        if ((i == 0 || words[i - 1].last) && !has_phrase(search, &words[i]))
            return false;
    return true;
}

static sluice_status check_phrases(text_search *search, uint64_t position, bool *ret_has, sluice_error *err)
{
    search->row_terms.count = 0;
    for (uint32_t i = 0; i < search->searcher->def.count; i++) {
        st_stored stored;
        PF_TRY(st_searcher_read(search->searcher, search->fragment, position, search->searcher->def.properties[i],
                                &stored, err));
        PF_TRY(st_analyzer_split_row(search->analyzer, &stored.column, position - stored.first, add_row_term, search,
                                     err));
    }
    *ret_has = has_phrases(search);
    return SLUICE_OK;
}

/* ---- scores ---- */

static double score_of(const query_term *term, double frequency, double per_word, uint32_t words)
{
    const double length = per_word * words;
    return term->weight * frequency / (frequency + K1 * (1 - B) + length);
}

static void score_term(text_search *search, const st_text_part *text, query_term *term, uint32_t first)
{
    const double per_word = search->per_word;
    st_postings postings = term->postings;
    bool active = term->active;
    for (; active && postings.row - first < WINDOW_ROWS; active = st_postings_next(&postings)) {
        const uint32_t slot = postings.row - first;
        search->scores[slot] += score_of(term, postings.frequency, per_word, st_text_length(text, postings.row));
        search->matched[slot] = (uint16_t)(search->matched[slot] + term->required);
        search->touched[slot / 64] |= UINT64_C(1) << slot % 64;
    }
    term->postings = postings;
    term->active = active;
}

static sluice_status rank_window(text_search *search, uint64_t first, sluice_error *err)
{
    double threshold = st_ranking_threshold(search->ranking);
    for (uint32_t word = 0; word < WINDOW_ROWS / 64; word++) {
        for (uint64_t bits = search->touched[word]; bits; bits &= bits - 1) {
            const uint32_t slot = 64 * word + (uint32_t)__builtin_ctzll(bits);
            const double score = search->scores[slot];
            bool hit = score >= threshold && search->matched[slot] == search->required &&
                       st_is_allowed(search->allowed, first + slot);
            search->scores[slot] = search->matched[slot] = 0;
            if (hit && search->phrases.count > 1)
                PF_TRY(check_phrases(search, first + slot, &hit, err));
            if (!hit)
                continue;
            PF_TRY(st_searcher_rank(search->searcher, search->ranking, search->fragment, first + slot, score, err));
            threshold = st_ranking_threshold(search->ranking);
        }
        search->touched[word] = 0;
    }
    return SLUICE_OK;
}

static sluice_status score_part(text_search *search, const st_index_part *part, const st_text_part *text,
                                sluice_error *err)
{
    query_term *const terms = search->terms.items, *const end = terms + search->terms.count;
    for (query_term *term = terms; term < end; term++) {
        st_term found;
        term->postings = (st_postings){0};
        PF_TRY(seek_term(search, text, term, &found, err));
        if (found.rows > 0)
            PF_TRY(st_term_postings(&found, &term->postings, err));
        else if (term->required)
            return SLUICE_OK;
        term->active = st_postings_next(&term->postings);
    }
    for (;;) {
        uint32_t first = UINT32_MAX;
        for (const query_term *term = terms; term < end; term++) {
            if (!term->active && term->postings.left > 0)
                return st_index_fail(part, err);
            if (term->active && term->postings.row < first)
                first = term->postings.row;
        }
        if (first == UINT32_MAX)
            return SLUICE_OK;
        for (query_term *term = terms; term < end; term++)
            score_term(search, text, term, first);
        PF_TRY(rank_window(search, part->first + first, err));
    }
}

/* ---- loose rows ---- */

/* Sets row_terms, and each term's frequency. */
static sluice_status analyze(text_search *search, st_datum strings, uint32_t *ret_words, sluice_error *err)
{
    size_t ends = 0;
    search->row_terms.count = 0;
    for (st_datum item; st_items_next(ST_LIST_OF(ST_STRING), &strings, &item); ends++) {
        PF_TRY(st_analyzer_split(search->analyzer, item, add_row_term, search, err));
        PF_TRY(PF_ARRAY_PUSH(&search->row_terms, err, NO_TERM));
    }
    for (size_t i = 0; i < search->terms.count; i++)
        search->terms.items[i].frequency = 0;
    for (size_t i = 0; i < search->row_terms.count; i++)
        if (search->row_terms.items[i] != NO_TERM)
            search->terms.items[search->row_terms.items[i]].frequency++;
    *ret_words = (uint32_t)(search->row_terms.count - ends);
    return SLUICE_OK;
}

static sluice_status count_loose(void *context, st_hit row, st_datum strings, sluice_error *err)
{
    text_search *search = context;
    uint32_t words = 0;
    (void)row;
    PF_TRY(analyze(search, strings, &words, err));
    search->words += words;
    search->documents += words > 0;
    for (size_t i = 0; i < search->terms.count; i++)
        search->terms.items[i].documents += search->terms.items[i].frequency > 0;
    return SLUICE_OK;
}

static sluice_status score_loose(void *context, st_hit row, st_datum strings, sluice_error *err)
{
    text_search *search = context;
    uint32_t words = 0;
    bool any = false;
    PF_TRY(analyze(search, strings, &words, err));
    for (size_t i = 0; i < search->terms.count; i++) {
        const query_term *term = &search->terms.items[i];
        any |= term->frequency > 0;
        row.score += score_of(term, term->frequency, search->per_word, words);
    }
    return any && has_phrases(search)
               ? st_searcher_rank(search->searcher, search->ranking, row.fragment, row.position, row.score, err)
               : SLUICE_OK;
}

/* ---- the two passes ---- */

typedef sluice_status part_fn(text_search *search, const st_index_part *part, const st_text_part *text,
                              sluice_error *err);

static sluice_status each_part(text_search *search, part_fn *each, sluice_error *err)
{
    st_index_file *file = NULL;
    sluice_status status = SLUICE_OK;
    uint32_t count = 0;
    PF_TRY(st_index_open_or_build(&search->searcher->index,
                                  &search->searcher->list->fragments[search->fragment].fragment, &file, err));
    const st_index_part *parts = st_index_parts(file, &count);
    for (uint32_t i = 0; i < count && status == SLUICE_OK; i++) {
        st_text_part text;
        status = st_text_part_open(&parts[i], &text, err);
        if (status == SLUICE_OK)
            status = each(search, &parts[i], &text, err);
    }
    return st_searcher_close(search->searcher, file, status);
}

static sluice_status count_type(text_search *search, sluice_error *err)
{
    const st_table_list *list = search->searcher->list;
    for (search->fragment = 0; search->fragment < list->count; search->fragment++) {
        PF_TRY(st_watch_step(search->request->watch, 0, err));
        if (search->searcher->def.count > 0 &&
            list->dead_count[search->fragment] < list->fragments[search->fragment].fragment.rows)
            PF_TRY(each_part(search, count_part, err));
        PF_TRY(st_searcher_each_loose(search->searcher, search->fragment, NULL, count_loose, search, err));
    }
    return st_searcher_each_unstored(search->searcher, count_loose, search, err);
}

static sluice_status score_type(text_search *search, sluice_error *err)
{
    for (search->fragment = 0; search->fragment < search->searcher->list->count; search->fragment++) {
        bool any = false;
        PF_TRY(
            st_searcher_select(search->searcher, search->fragment, score_loose, search, &search->allowed, &any, err));
        if (any)
            PF_TRY(each_part(search, score_part, err));
    }
    return st_searcher_each_unstored(search->searcher, score_loose, search, err);
}

static sluice_status rank(text_search *search, const st_search_run *run, const st_rule *rule, sluice_error *err)
{
    PF_TRY(st_analyzer_open(rule->option, &search->analyzer, err));
    PF_TRY(parse_query(search, search->request->text, err));
    for (search->searcher = run->searchers; search->searcher < run->end; search->searcher++) {
        PF_TRY(st_searcher_bind(search->searcher, rule, 0, err));
        PF_TRY(count_type(search, err));
    }
    if (search->words == 0)
        return SLUICE_OK;
    search->per_word = K1 * B * (double)search->documents / (double)search->words;
    for (size_t i = 0; i < search->terms.count; i++) {
        query_term *term = &search->terms.items[i];
        const double with = (double)term->documents, without = (double)search->documents - with;
        term->weight = term->uses * log(1 + (without + 0.5) / (with + 0.5));
    }
    for (search->searcher = run->searchers; search->searcher < run->end; search->searcher++)
        PF_TRY(score_type(search, err));
    return SLUICE_OK;
}

sluice_status st_rank_text(const st_search_run *run, st_half *half, sluice_error *err)
{
    text_search *search = NULL;
    PF_TRY(PF_NEW(search, 1, err));
    search->request = run->request;
    search->ranking = &half->ranking;
    sluice_status status = rank(search, run, &half->rule, err);
    st_analyzer_close(search->analyzer);
    pf_buffer_free(&search->texts);
    free(search->terms.items);
    free(search->phrases.items);
    free(search->row_terms.items);
    free(search);
    return status;
}
