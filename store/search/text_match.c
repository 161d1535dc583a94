/*
 * Matching words and rows against a text query (see text_query.h). Words are valid UTF-8 of 1 to ST_WORD_MAX bytes.
 */
#include "store/format/utf8.h"
#include "store/search/text_query.h"

#define WATCH_WORK 16384u /* comparisons of terms between two calls of the watch */
#define FIT_WORK   16u
#define REGEX_WORK 256u

static sluice_status spend(st_text_query *query, size_t work, sluice_error *err)
{
    if ((query->work += work) < WATCH_WORK)
        return SLUICE_OK;
    query->work = 0;
    return st_watch_step(query->watch, 0, err);
}

/* ---- words ---- */

int st_compare_words(st_datum a, st_datum b)
{
    const int order = a.length && b.length ? memcmp(a.bytes, b.bytes, a.length < b.length ? a.length : b.length) : 0;
    return order ? order : (a.length > b.length) - (a.length < b.length);
}

/* `pattern` ends with a zero byte. Only its last ST_ANY_TEXT so far needs another try. */
static bool fits_wildcard(const uint8_t *pattern, st_datum word)
{
    const uint8_t *at = word.bytes, *end = at + word.length, *star = NULL, *retry = at;
    while (at < end || *pattern == ST_ANY_TEXT) {
        if (*pattern == ST_ANY_TEXT)
            star = ++pattern, retry = at;
        else if (*pattern == ST_ANY_CHARACTER)
            pattern++, at += st_utf8_sequence(at, (size_t)(end - at));
        else if (*pattern && *pattern == *at)
            pattern++, at++;
        else if (star)
            pattern = star, at = retry += st_utf8_sequence(retry, (size_t)(end - retry));
        else
            return false;
    }
    return !*pattern;
}

static bool is_same(st_datum a, st_datum b)
{
    return a.length == b.length && memcmp(a.bytes, b.bytes, a.length) == 0;
}

sluice_status st_term_fit(st_text_query *query, const st_query_term *term, st_datum word, uint32_t *ret_fit,
                          st_word_bound *ret_bound, sluice_error *err)
{
    PF_ASSERT(word.length > 0 && term->kind != ST_TERM_STEM);
    ret_bound->length = 0;
    switch (term->kind) {
    case ST_TERM_STEM:
    case ST_TERM_CHARACTER:
    case ST_TERM_WILDCARD:
        *ret_fit = fits_wildcard(term->text.bytes, word);
        break;
    case ST_TERM_FUZZY:
        *ret_fit = st_fuzzy_fit(term, word, ret_bound);
        break;
    case ST_TERM_RANGE:
        *ret_fit = st_compare_words(term->text, word) < term->with_lower &&
                   (term->upper.length == 0 || st_compare_words(word, term->upper) < term->with_upper);
        break;
    case ST_TERM_REGEX: {
        const st_match match = st_pattern_match(term->regex, word.bytes, word.length, NULL);
        if (match == ST_MATCH_LIMIT)
            return pf_fail(err, SLUICE_RESOURCE_LIMIT, "a regular expression backtracks too much; simplify it");
        *ret_fit = match == ST_MATCH_YES;
    }
    }
    return spend(query, term->regex ? REGEX_WORK : FIT_WORK + term->text.length, err);
}

/* ---- the words of a row ---- */

sluice_status st_query_add_row_word(void *context, st_datum word, sluice_error *err)
{
    st_text_query *query = context;
    st_row_word added = {query->row_text.length, (uint32_t)word.length, UINT32_MAX, query->property};
    if (query->needs_text)
        PF_TRY(pf_buffer_append(&query->row_text, word.bytes, word.length, err));
    if (word.length > 0 && query->initials[*(const uint8_t *)word.bytes]) {
        PF_TRY(st_analyzer_stem(query->analyzer, word, &word, err));
        for (uint32_t i = 0; i < query->terms.count && added.term == UINT32_MAX; i++)
            if (query->terms.items[i].kind == ST_TERM_STEM && is_same(query->terms.items[i].text, word))
                added.term = i;
    }
    PF_TRY(spend(query, query->terms.count, err));
    return PF_ARRAY_PUSH(&query->row, err, added);
}

static sluice_status fit_row_word(st_text_query *query, uint32_t term, const st_row_word *word, uint32_t *ret_fit,
                                  sluice_error *err)
{
    st_word_bound bound;
    *ret_fit = word->term == term;
    if (query->terms.items[term].kind == ST_TERM_STEM || word->length == 0)
        return SLUICE_OK;
    return st_term_fit(query, &query->terms.items[term], (st_datum){query->row_text.data + word->text, word->length},
                       ret_fit, &bound, err);
}

sluice_status st_query_count_row(st_text_query *query, uint32_t *ret_words, sluice_error *err)
{
    for (uint32_t i = 0, fit = 0; i < query->terms.count; i++) {
        st_query_term *term = &query->terms.items[i];
        term->frequency = 0;
        for (size_t k = 0; k < query->row.count && term->kind != ST_TERM_STEM; k++) {
            PF_TRY(fit_row_word(query, i, &query->row.items[k], &fit, err));
            if (fit > 0)
                st_term_count(term, fit, 1, &term->frequency);
        }
    }
    *ret_words = 0;
    for (size_t k = 0; k < query->row.count; k++) {
        *ret_words += query->row.items[k].length > 0;
        if (query->row.items[k].term != UINT32_MAX)
            query->terms.items[query->row.items[k].term].frequency++;
    }
    return SLUICE_OK;
}

/* ---- clauses ---- */

/* A string has a phrase if, for some start, each word i has a position of its own from start + i to start + i + slop.
 * The start and the positions only move forward. */
static sluice_status has_phrase(st_text_query *query, const st_clause *leaf, const st_row_word *string, int64_t length,
                                bool *ret_has, sluice_error *err)
{
    st_query_word *words = query->words.items + leaf->first;
    int64_t start = -(int64_t)leaf->count;
    *ret_has = false;
    for (uint32_t i = 0; i < leaf->count; i++)
        words[i].position = 0;
    for (uint32_t i = 0; i < leaf->count;) {
        st_query_word *word = &words[i];
        for (uint32_t fit = 0; fit == 0; word->position += fit == 0) {
            if (word->position == length)
                return SLUICE_OK;
            if (word->position >= start + i && (!word->repeats || word->position > (word - word->repeats)->position))
                PF_TRY(fit_row_word(query, word->term, &string[word->position], &fit, err));
        }
        if (word->position > start + i + leaf->slop)
            start = word->position - i - leaf->slop, i = 0;
        else
            i++;
    }
    *ret_has = true;
    return SLUICE_OK;
}

static sluice_status match_leaf(st_text_query *query, st_clause *leaf, bool with_words, sluice_error *err)
{
    const st_row_word *row = query->row.items;
    bool has = leaf->count == 1 && !leaf->property;
    for (uint32_t i = 0; i < leaf->count; i++)
        if (query->terms.items[query->words.items[leaf->first + i].term].frequency == 0)
            return SLUICE_OK;
    for (size_t first = 0, end = 0; with_words && !has && end < query->row.count; end++) {
        if (row[end].length > 0)
            continue;
        if (!leaf->property || strcmp(leaf->property, row[end].property) == 0)
            PF_TRY(has_phrase(query, leaf, row + first, (int64_t)(end - first), &has, err));
        PF_TRY(spend(query, (end - first) * leaf->count, err));
        first = end + 1;
    }
    leaf->any = has ? ST_HOLDS : with_words ? ST_FAILS : ST_UNDECIDED;
    return SLUICE_OK;
}

static st_verdict both(st_verdict a, st_verdict b)
{
    return a < b ? a : b;
}

/* A clause earns credit if it and all groups above it match. Returns whether that is decided for each. */
static bool credit_terms(st_text_query *query)
{
    for (size_t i = 0; i < query->terms.count; i++)
        query->terms.items[i].credit = 0;
    for (st_clause *root = query->clauses.items, *clause = root; clause < root + query->clauses.count; clause++) {
        clause->all = clause->scores ? both(both(clause->all, clause->any), root[clause->parent].all) : ST_FAILS;
        if (clause->all == ST_UNDECIDED)
            return false;
        for (uint32_t i = 0; i < clause->count && clause->all == ST_HOLDS; i++) {
            const st_query_word *word = &query->words.items[clause->first + i];
            query->terms.items[word->term].credit += word->minor ? 0 : clause->boost;
        }
    }
    return true;
}

sluice_status st_query_match(st_text_query *query, bool with_words, st_verdict *ret_verdict, sluice_error *err)
{
    st_clause *const root = query->clauses.items, *const end = root + query->clauses.count;
    for (st_clause *clause = root; clause < end; clause++)
        clause->all = ST_HOLDS, clause->any = clause->has_required ? ST_HOLDS : ST_FAILS;
    for (st_clause *clause = end - 1; clause > root; clause--) {
        st_clause *group = root + clause->parent;
        PF_ASSERT(group < clause);
        PF_TRY(clause->count > 0 ? match_leaf(query, clause, with_words, err) : SLUICE_OK);
        const st_verdict verdict = both(clause->all, clause->any);
        if (clause->occur == ST_MUST || clause->occur == ST_MUST_NOT)
            group->all = both(group->all, clause->occur == ST_MUST ? verdict : (st_verdict)(ST_HOLDS - verdict));
        else if (clause->occur == ST_SHOULD && verdict > group->any)
            group->any = verdict;
    }
    *ret_verdict = both(root->all, root->any);
    if (*ret_verdict == ST_HOLDS && !credit_terms(query))
        *ret_verdict = ST_UNDECIDED;
    PF_ASSERT(!with_words || *ret_verdict != ST_UNDECIDED);
    return spend(query, query->clauses.count, err);
}
