/*
 * Text search: BM25 with Lucene's formula.
 *
 * A first pass counts documents, words and each term's documents over the live rows of the collection. A second pass adds
 * up the scores, one term at a time within a window of rows. Terms are always added in the query's order, so a score does
 * not depend on where fragments and parts end. Unless the query is flat, that sum is only an upper bound: a row that
 * would enter the ranking is matched against the clauses, by its stored text if phrases or properties decide.
 *
 * Patterns apply to words and not to stems. Each walks a part's sorted words, skips those that cannot fit, and merges the
 * postings of the others.
 */
#include "store/arrow/list.h"
#include "store/format/utf8.h"
#include "store/index/text.h"
#include "store/search/ranking.h"
#include "store/search/text_query.h"
#include <stdio.h>

#define K1          1.2
#define B           0.75
#define WINDOW_ROWS 2048u

typedef struct query_term {
    st_query_term *of;
    uint64_t documents;
    double rarity;
    pf_buffer merged;               /* the postings of all its words in the current part */
    st_postings postings, matching; /* the second follows, up to the row that is matched */
    bool active;                    /* `postings` is at a row that is not scored yet */
} query_term;

typedef struct text_search {
    const st_search_request *request;
    st_searcher *searcher;
    st_ranking *ranking;
    st_text_query query;
    PF_ARRAY(query_term) terms; /* the needed ones */
    bool has_stemmer;
    uint32_t required;
    uint64_t documents, words;
    double per_word;
    PF_ARRAY(uint32_t) frequencies; /* by row, while postings are merged; empty until a word fits */
    pf_buffer room;                 /* for the postings of a word */
    uint32_t fragment;
    const uint64_t *allowed;
    /* The window; all zero between two of them. */
    uint64_t touched[WINDOW_ROWS / 64];
    double scores[WINDOW_ROWS];
    uint16_t matched[WINDOW_ROWS]; /* required terms */
} text_search;

/* ---- postings ---- */

/* No word before this has the term. */
static st_datum start_of(const st_query_term *term)
{
    size_t length = term->kind == ST_TERM_RANGE ? term->text.length : 0;
    if (term->kind == ST_TERM_WILDCARD || term->kind == ST_TERM_CHARACTER)
        length = strcspn(term->text.bytes, (const char[]){ST_ANY_TEXT, ST_ANY_CHARACTER, 0});
    return (st_datum){term->text.bytes, length};
}

/* Does neither this word have the term, nor any later one? */
static bool is_past(const st_query_term *term, st_datum start, const st_term *word)
{
    if (word->rows == 0)
        return true;
    if (term->kind == ST_TERM_RANGE)
        return term->upper.length > 0 && st_compare_words((st_datum){word->text, word->length}, term->upper) > 0;
    return start.length > 0 && (word->length < start.length || memcmp(word->text, start.bytes, start.length) != 0);
}

static sluice_status add_frequencies(text_search *search, const st_text_part *text, const st_query_term *term,
                                     const st_term *word, uint32_t fit, sluice_error *err)
{
    const uint32_t rows = text->dictionary.part->rows;
    st_postings postings;
    if (search->frequencies.count == 0) {
        PF_TRY(PF_ARRAY_RESERVE(&search->frequencies, rows, err));
        memset(search->frequencies.items, 0, rows * sizeof(uint32_t));
        search->frequencies.count = rows;
    }
    if (word->dictionary == &text->dictionary)
        PF_TRY(st_term_postings(word, &postings, err));
    else
        PF_TRY(st_text_word_postings(text, search->query.analyzer, word, &search->room, &postings, err));
    while (st_postings_next(&postings))
        st_term_count(term, fit, postings.frequency, &search->frequencies.items[postings.row]);
    return st_postings_end(word, &postings, err);
}

/* Adds up the frequencies of the words that have the term. */
static sluice_status walk_words(text_search *search, const st_text_part *text, const st_dictionary *words,
                                const st_query_term *term, sluice_error *err)
{
    const st_datum start = start_of(term);
    st_word_bound bound;
    st_term word;
    if (start.length == 0)
        (void)st_index_want(words->part, words->groups, words->postings - words->groups);
    PF_TRY(st_dictionary_seek(words, start.bytes, start.length, &word, NULL, err));
    while (!is_past(term, start, &word)) {
        uint32_t fit = 0;
        if (word.length == 0 || word.length > ST_WORD_MAX || !st_utf8_is_valid(word.text, word.length))
            return st_index_fail(words->part, err);
        PF_TRY(st_term_fit(&search->query, term, (st_datum){word.text, word.length}, &fit, &bound, err));
        if (fit > 0)
            PF_TRY(add_frequencies(search, text, term, &word, fit, err));
        PF_TRY(st_term_skip(&word, bound.text, bound.length, err));
    }
    return SLUICE_OK;
}

static sluice_status merge_postings(text_search *search, const st_text_part *text, query_term *term, sluice_error *err)
{
    const bool reads_words = search->has_stemmer && st_term_needs_words(term->of);
    pf_buffer *merged = &term->merged;
    uint32_t count = 0;
    st_dictionary words;
    search->frequencies.count = 0;
    if (reads_words)
        PF_TRY(st_text_open_words(text, &words, err));
    PF_TRY(walk_words(search, text, reads_words ? &words : &text->dictionary, term->of, err));
    const uint32_t rows = (uint32_t)search->frequencies.count;
    merged->length = 0;
    for (uint32_t row = 0, last = 0; row < rows; row++) {
        if (search->frequencies.items[row] == 0)
            continue;
        PF_TRY(pf_buffer_reserve(merged, ST_POSTING_MAX, err));
        merged->length =
            (size_t)(st_posting_put(merged->data + merged->length, row - last, search->frequencies.items[row]) -
                     merged->data);
        last = row;
        count++;
    }
    if (count > 0)
        term->postings = (st_postings){merged->data, merged->data + merged->length, .left = count, .rows = rows};
    return SLUICE_OK;
}

/* Sets term->postings. Without `read`, only their number is valid. */
static sluice_status find_postings(text_search *search, const st_text_part *text, query_term *term, bool read,
                                   sluice_error *err)
{
    st_term found;
    bool equal = false;
    term->postings = (st_postings){0};
    if (term->of->kind != ST_TERM_STEM)
        return merge_postings(search, text, term, err);
    PF_TRY(st_dictionary_seek(&text->dictionary, term->of->text.bytes, term->of->text.length, &found, &equal, err));
    term->postings.left = equal ? found.rows : 0;
    return equal && read ? st_term_postings(&found, &term->postings, err) : SLUICE_OK;
}

/* ---- statistics ---- */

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

static sluice_status count_term(text_search *search, const st_text_part *text, const uint64_t *dead, query_term *term,
                                sluice_error *err)
{
    PF_TRY(find_postings(search, text, term, dead != NULL, err));
    st_postings postings = term->postings;
    term->documents += postings.left;
    while (dead && st_postings_next(&postings))
        term->documents -= dead[postings.row / 64] >> postings.row % 64 & 1;
    return dead && postings.left > 0 ? st_index_fail(text->dictionary.part, err) : SLUICE_OK;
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
        if (search->terms.items[i].of->boost > 0 && search->terms.items[i].of->kind <= ST_TERM_FUZZY)
            status = count_term(search, text, dead, &search->terms.items[i], err);
    free(dead);
    return status;
}

/* ---- scores ---- */

static double bm25(double weight, double frequency, double per_word, uint32_t words)
{
    const double length = per_word * words;
    return weight * frequency / (frequency + K1 * (1 - B) + length);
}

/* As in Lucene, a fuzzy term loses the share of its characters that are edited, and other patterns score their boost. */
static double score_of(const query_term *term, double boost, uint32_t frequency, double per_word, uint32_t words)
{
    const st_query_term *of = term->of;
    if (of->kind != ST_TERM_FUZZY)
        return of->kind < ST_TERM_FUZZY ? bm25(boost * term->rarity, frequency, per_word, words) : boost;
    const double length = fmax((double)st_utf8_code_points(of->text.bytes, of->text.length), ST_EDITS_MAX + 1);
    return bm25(boost * term->rarity * (1 - (of->edits + 1 - frequency) / length), 1, per_word, words);
}

/* Of the row that was matched last. */
static double credited_score(const text_search *search, uint32_t words)
{
    double score = 0;
    for (const query_term *term = search->terms.items; term < search->terms.items + search->terms.count; term++)
        if (term->of->frequency > 0)
            score += score_of(term, term->of->credit, term->of->frequency, search->per_word, words);
    return score;
}

/* The rows of a part must come in ascending order. */
static sluice_status match_row(text_search *search, const st_index_part *part, uint32_t row, st_verdict *ret_verdict,
                               sluice_error *err)
{
    st_searcher *searcher = search->searcher;
    st_text_query *query = &search->query;
    for (query_term *term = search->terms.items; term < search->terms.items + search->terms.count; term++) {
        while (term->matching.row < row)
            if (!st_postings_next(&term->matching))
                term->matching.row = UINT32_MAX;
        term->of->frequency = term->matching.row == row ? term->matching.frequency : 0;
    }
    PF_TRY(st_query_match(query, false, ret_verdict, err));
    if (*ret_verdict != ST_UNDECIDED)
        return SLUICE_OK;
    query->row.count = query->row_text.length = 0;
    for (uint32_t i = 0; i < searcher->def.count; i++) {
        st_stored stored;
        query->property = searcher->type->properties[searcher->def.properties[i]].name;
        PF_TRY(
            st_searcher_read(searcher, search->fragment, part->first + row, searcher->def.properties[i], &stored, err));
        PF_TRY(st_analyzer_split_row(query->analyzer, &stored.column, part->first + row - stored.first,
                                     st_query_add_row_word, query, err));
    }
    return st_query_match(query, true, ret_verdict, err);
}

static void score_term(text_search *search, const st_text_part *text, query_term *term, uint32_t first)
{
    const double per_word = search->per_word, weight = term->of->boost * term->rarity;
    const bool required = term->of->required, pattern = term->of->kind >= ST_TERM_FUZZY;
    st_postings postings = term->postings;
    bool active = term->active;
    for (; active && postings.row - first < WINDOW_ROWS; active = st_postings_next(&postings)) {
        const uint32_t slot = postings.row - first, words = st_text_length(text, postings.row);
        search->scores[slot] += pattern ? score_of(term, term->of->boost, postings.frequency, per_word, words)
                                        : bm25(weight, postings.frequency, per_word, words);
        search->matched[slot] = (uint16_t)(search->matched[slot] + required);
        search->touched[slot / 64] |= UINT64_C(1) << slot % 64;
    }
    term->postings = postings;
    term->active = active;
}

static sluice_status rank_window(text_search *search, const st_text_part *text, uint32_t row, sluice_error *err)
{
    const uint64_t first = text->dictionary.part->first + row;
    double threshold = st_ranking_threshold(search->ranking);
    for (uint32_t word = 0; word < WINDOW_ROWS / 64; word++) {
        for (uint64_t bits = search->touched[word]; bits; bits &= bits - 1) {
            const uint32_t slot = 64 * word + (uint32_t)__builtin_ctzll(bits);
            double score = search->scores[slot];
            bool hit = score >= threshold && search->matched[slot] == search->required &&
                       st_is_allowed(search->allowed, first + slot);
            search->scores[slot] = search->matched[slot] = 0;
            if (hit && !search->query.flat) {
                st_verdict verdict = ST_FAILS;
                PF_TRY(match_row(search, text->dictionary.part, row + slot, &verdict, err));
                hit = verdict == ST_HOLDS;
                score = hit ? credited_score(search, st_text_length(text, row + slot)) : 0;
            }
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
        PF_TRY(find_postings(search, text, term, true, err));
        if (term->postings.left == 0 && term->of->required)
            return SLUICE_OK;
        term->active = st_postings_next(&term->postings);
        term->matching = term->active ? term->postings : (st_postings){.row = UINT32_MAX};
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
        PF_TRY(rank_window(search, text, first, err));
    }
}

/* ---- loose rows ---- */

/* Sets the query's row, and each term's frequency. */
static sluice_status analyze(text_search *search, st_datum strings, uint32_t *ret_words, sluice_error *err)
{
    st_text_query *query = &search->query;
    uint32_t property = 0;
    query->row.count = query->row_text.length = 0;
    for (st_datum item; st_items_next(ST_LIST_OF(ST_STRING), &strings, &item); property += !item.bytes) {
        PF_ASSERT(property < search->searcher->rule->count);
        query->property = search->searcher->rule->properties[property];
        PF_TRY(st_analyzer_split(query->analyzer, item, st_query_add_row_word, query, err));
        PF_TRY(st_query_add_row_word(query, (st_datum){"", 0}, err));
    }
    return st_query_count_row(query, ret_words, err);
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
        search->terms.items[i].documents += search->terms.items[i].of->frequency > 0;
    return SLUICE_OK;
}

static sluice_status score_loose(void *context, st_hit row, st_datum strings, sluice_error *err)
{
    text_search *search = context;
    uint32_t words = 0;
    st_verdict verdict = ST_FAILS;
    PF_TRY(analyze(search, strings, &words, err));
    PF_TRY(st_query_match(&search->query, true, &verdict, err));
    if (verdict != ST_HOLDS)
        return SLUICE_OK;
    return st_searcher_rank(search->searcher, search->ranking, row.fragment, row.position,
                            credited_score(search, words), err);
}

/* Each part begins with its lengths and terms. On an object store, one round of requests fetches most of those. */
static void want_dictionaries(const st_index_file *file)
{
    enum { HEAD_BYTES = 192 << 10 };
    uint32_t count = 0;
    const st_index_part *parts = st_index_parts(file, &count);
    for (uint32_t i = 0; i < count; i++)
        (void)st_index_want(&parts[i], 0, parts[i].length / 4 < HEAD_BYTES ? parts[i].length / 4 : HEAD_BYTES);
}

/* ---- the two passes ---- */

typedef sluice_status part_fn(text_search *search, const st_index_part *part, const st_text_part *text,
                              sluice_error *err);

static sluice_status each_part(text_search *search, part_fn *each, sluice_error *err)
{
    st_index_file *file = NULL;
    sluice_status status = SLUICE_OK;
    uint32_t count = 0;
    const st_edit_add *add = &search->searcher->list->fragments[search->fragment];
    const st_index index = st_index_for(&search->searcher->index, &add->borrows);
    if (search->query.needs_words)
        PF_TRY(st_index_open_or_build(&index, &add->fragment, &file, err));
    else
        PF_TRY(st_index_open_any_layout(&index, &add->fragment, &file, err));
    want_dictionaries(file);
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

static void warn_of_query(const st_text_query *query, const st_rule *rule, st_skipped *to)
{
    if (query->problem)
        (void)snprintf(to->warning, sizeof to->warning,
                       "the text was searched as words, because it is not in Lucene's syntax: %s", query->problem);
    if (query->unknown_field)
        (void)snprintf(to->warning, sizeof to->warning,
                       "\"%s:\" was searched as text, because it is not an indexed property; write \\: for a colon",
                       strlen(query->unknown_field) <= UINT8_MAX ? query->unknown_field : "...");
    for (size_t i = 0; i < query->clauses.count; i++) {
        const char *name = query->clauses.items[i].property;
        if (name && !st_search_has_property(rule, name))
            (void)snprintf(to->warning, sizeof to->warning,
                           "\"%s:\" matches nothing, because it is not a searched property; write \\: for a colon",
                           strlen(name) <= UINT8_MAX ? name : "...");
    }
}

static sluice_status prepare(text_search *search, st_rule *rule, sluice_error *err)
{
    st_text_query *query = &search->query;
    const char *option = rule->option;
    if (search->request->analyzer)
        PF_TRY(st_index_find_option(ST_INDEX_TEXT, search->request->analyzer, &option, err));
    query->watch = search->request->watch;
    PF_TRY(st_analyzer_open(option, &query->analyzer, err));
    PF_TRY(st_query_parse(query, search->request, err));
    if (search->request->skipped)
        warn_of_query(query, rule, search->request->skipped);
    rule->option = option;
    search->has_stemmer = st_analyzer_has_stemmer(option);
    for (size_t i = 0; i < query->terms.count; i++) {
        search->required += query->terms.items[i].required;
        if (query->terms.items[i].needed)
            PF_TRY(PF_ARRAY_PUSH(&search->terms, err, (query_term){.of = &query->terms.items[i]}));
    }
    return SLUICE_OK;
}

static sluice_status rank(text_search *search, const st_search_run *run, st_rule *rule, sluice_error *err)
{
    PF_TRY(prepare(search, rule, err));
    if (search->terms.count == 0)
        return SLUICE_OK;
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
        term->rarity = log(1 + (without + 0.5) / (with + 0.5));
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
    const char *option = half->rule.option;
    sluice_status status = rank(search, run, &half->rule, err);
    half->rule.option = option; /* for another attempt */
    st_query_free(&search->query);
    for (size_t i = 0; i < search->terms.count; i++)
        pf_buffer_free(&search->terms.items[i].merged);
    free(search->terms.items);
    free(search->frequencies.items);
    pf_buffer_free(&search->room);
    free(search);
    return status;
}
