/*
 * A text query: a tree of clauses over a list of distinct terms.
 *
 *   text_query.c   building it; the plain syntax, which has only words and phrases
 *   text_lucene.c  Lucene's classic syntax
 *   text_fuzzy.c   the edits between a word and a fuzzy term
 *   text_match.c   whether a word has a term, and whether a row matches
 *
 * A leaf is a phrase of one or more terms. A group matches if all its required clauses do and no prohibited one does;
 * without a required clause, an optional one must match. So each matching row has some term of the query.
 * Clause 0 is the root, and a group precedes its clauses, so that no pass needs recursion.
 */
#ifndef STORE_SEARCH_TEXT_QUERY_H
#define STORE_SEARCH_TEXT_QUERY_H

#include "platform/arena.h"
#include "store/index/analyzer.h"
#include "store/search/search.h"
#include "store/value/pattern.h"

#define ST_EDITS_MAX 2u
enum { ST_ANY_TEXT = 1, ST_ANY_CHARACTER = 2 }; /* the bytes for * and ? in a wildcard */

typedef enum st_term_kind {
    ST_TERM_STEM,
    ST_TERM_CHARACTER, /* of a script that is indexed in pairs; its text is a wildcard */
    ST_TERM_FUZZY,     /* from here on they are patterns, which apply to words and not to their stems */
    ST_TERM_WILDCARD,
    ST_TERM_REGEX,
    ST_TERM_RANGE
} st_term_kind;

typedef struct st_query_term {
    st_term_kind kind;
    st_datum text, upper; /* a range's bounds; an empty one is open */
    bool with_lower, with_upper;
    uint32_t edits;
    uint32_t characters;    /* of a fuzzy term */
    const uint32_t *points; /* their code points */
    st_pattern *regex;
    bool needed, required; /* by some clause; in every matching row */
    double boost;          /* the sum over its uses that can score */
    /* In the current row: */
    uint32_t frequency;
    double credit; /* the part of `boost` from clauses that match */
} st_query_term;

typedef struct st_query_word {
    uint32_t term;
    uint32_t repeats; /* how far back its phrase has the same term, or 0 */
    bool minor;       /* a stop word or a clitic, which does not score */
    int64_t position; /* while its phrase is matched */
} st_query_word;

typedef enum st_occur { ST_SHOULD, ST_MUST, ST_MUST_NOT, ST_IGNORED } st_occur;
typedef enum st_verdict { ST_FAILS, ST_UNDECIDED, ST_HOLDS } st_verdict;

typedef struct st_clause {
    uint32_t parent;
    st_occur occur;
    uint32_t first, count; /* its words; a group has none */
    uint32_t slop;
    const char *property; /* NULL: any */
    double boost;
    bool quoted, major, has_required; /* major: it has a word that is not minor */
    bool scores, required;            /* no clause up to the root is prohibited; all are required */
    st_verdict all, any;              /* in the current row: of its required and prohibited clauses; of the others */
} st_clause;

typedef struct st_row_word {
    size_t text;     /* in `row_text` */
    uint32_t length; /* an empty word ends each string */
    uint32_t term;   /* of its stem, or UINT32_MAX */
    const char *property;
} st_row_word;

typedef struct st_text_query { /* zero it, and set the first two members */
    st_analyzer *analyzer;     /* owned */
    st_watch watch;
    pf_arena arena;
    PF_ARRAY(st_query_term) terms;
    PF_ARRAY(st_query_word) words;
    PF_ARRAY(st_clause) clauses;
    size_t work; /* since the watch was last called */
    uint32_t patterns, phrase_words;
    bool mixed_case;              /* its text has a lower-case letter */
    bool needs_words;             /* an index of stems cannot answer it */
    bool needs_text;              /* some term is no stem, so `row_text` is kept */
    bool initials[UINT8_MAX + 1]; /* a word with another first byte has none of the stems */
    bool flat;                    /* any term is a match, with full credit */
    const char *problem;          /* why the text is not in Lucene's syntax, and was read as words */
    const char *unknown_field;    /* a name before a colon that is none of the request's fields, and was read as text */
    /* The current row: */
    PF_ARRAY(st_row_word) row;
    pf_buffer row_text;
    const char *property; /* of the words that are being added */
} st_text_query;

/* USAGE or RESOURCE_LIMIT. Only in Lucene's syntax may the query have no terms. */
sluice_status st_query_parse(st_text_query *query, const st_search_request *request, sluice_error *err);
void st_query_free(st_text_query *query);

/* ---- for the parsers ---- */

/* Appends an empty clause, with its parent's property. */
sluice_status st_query_add_clause(st_text_query *query, uint32_t parent, st_occur occur, sluice_error *err);
/* These two extend the last clause. They copy the texts. */
sluice_status st_query_add_term(st_text_query *query, st_query_term term, sluice_error *err);
sluice_status st_query_add_phrase(st_text_query *query, st_datum text, sluice_error *err);
/* An optional clause for each word. With `joins`, words that . or _ connect are one phrase. */
sluice_status st_query_add_words(st_text_query *query, uint32_t parent, st_datum text, bool joins, sluice_error *err);
/* Fills the root. INPUT_SYNTAX if the text is not valid. */
sluice_status st_query_parse_lucene(st_text_query *query, const st_search_request *request, sluice_error *err);

/* ---- matching ---- */

int st_compare_words(st_datum a, st_datum b);
/* Updates a row's frequency of a term with that of a word whose fit is not 0. A pattern's frequency is its best fit. */
static inline void st_term_count(const st_query_term *term, uint32_t fit, uint32_t occurrences, uint32_t *frequency)
{
    *frequency = term->kind < ST_TERM_FUZZY ? *frequency + occurrences : fit > *frequency ? fit : *frequency;
}
/* Can the stems of an index not tell which rows have the term? */
static inline bool st_term_needs_words(const st_query_term *term)
{
    const bool is_any_word =
        term->kind == ST_TERM_WILDCARD && term->text.length == 1 && *(const char *)term->text.bytes == ST_ANY_TEXT;
    return term->kind >= ST_TERM_FUZZY && !is_any_word;
}

typedef struct st_word_bound {
    size_t length; /* 0: none is known */
    uint8_t text[ST_WORD_MAX + 4];
} st_word_bound;
/* The fit of a fuzzy term, as below. No greater word that sorts before *ret_bound fits. */
uint32_t st_fuzzy_fit(const st_query_term *term, st_datum word, st_word_bound *ret_bound);
/* Not for a stem. The fit is 0 if the word does not have the term, and otherwise 1 plus the edits that a fuzzy term has to spare. */
sluice_status st_term_fit(st_text_query *query, const st_query_term *term, st_datum word, uint32_t *ret_fit,
                          st_word_bound *ret_bound, sluice_error *err);
st_word_fn st_query_add_row_word;
/* Sets the terms' frequencies from the row's words. */
sluice_status st_query_count_row(st_text_query *query, uint32_t *ret_words, sluice_error *err);
/* Sets the terms' credits. It needs their frequencies; with the row's words too, it always decides. */
sluice_status st_query_match(st_text_query *query, bool with_words, st_verdict *ret_verdict, sluice_error *err);

#endif
