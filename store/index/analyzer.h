/*
 * The analyzer: from text to the terms of a text index.
 *
 * Text is brought to NFKC and case-folded. A word is a run of letters, marks and digits, truncated to ST_WORD_MAX bytes.
 * Scripts that are written without spaces give overlapping pairs of characters instead. A term is a word's stem.
 * That is the analysis of prose; docs/guides/search.md describes the other analyzers.
 *
 * libstemmer is loaded on first use. One thread uses an analyzer at a time.
 */
#ifndef STORE_INDEX_ANALYZER_H
#define STORE_INDEX_ANALYZER_H

#include "store/arrow/column.h"

#define ST_WORD_MAX 255u

typedef struct st_analyzer st_analyzer;

/* For a process that is about to lose its access to libraries. IO if one is missing. Any thread may call it. */
sluice_status st_analyzer_load(sluice_error *err);
/* `language` is that of a definition, and static. */
sluice_status st_analyzer_open(const char *language, st_analyzer **ret_analyzer, sluice_error *err);
void st_analyzer_close(st_analyzer *analyzer);      /* NULL allowed */
bool st_analyzer_has_stemmer(const char *language); /* otherwise its terms are the words */
/* Differs between versions of the libraries that may give other terms; 0 if they cannot be loaded. */
uint64_t st_analyzer_fingerprint(const char *language);

/* `word` is valid during the call. */
typedef sluice_status st_word_fn(void *context, st_datum word, sluice_error *err);
/* Each word in order. Bytes that are not UTF-8 separate words. */
sluice_status st_analyzer_split(st_analyzer *analyzer, st_datum text, st_word_fn *each, void *context,
                                sluice_error *err);
/* The same for one row of a string or list<string> column. An empty word follows each string. */
sluice_status st_analyzer_split_row(st_analyzer *analyzer, const st_column *column, uint64_t row, st_word_fn *each,
                                    void *context, sluice_error *err);
/* The term has 1 to ST_WORD_MAX bytes. It is valid as long as the word, and until the next call. */
sluice_status st_analyzer_stem(st_analyzer *analyzer, st_datum word, st_datum *ret_term, sluice_error *err);
/* Stop words are indexed like all others; only queries drop them. */
bool st_analyzer_is_stop_word(const st_analyzer *analyzer, st_datum word);

/* ---- for queries ---- */

/* Normalizes like a word, but does not split. The result is valid until the next call. */
sluice_status st_analyzer_fold(st_analyzer *analyzer, st_datum text, st_datum *ret_text, sluice_error *err);
bool st_analyzer_keeps_initial(const st_analyzer *analyzer); /* a stem surely has its word's first byte */
bool st_analyzer_is_half_pair(const st_analyzer *analyzer,
                              st_datum word);               /* one character of a script without spaces */
bool st_analyzer_is_for_prose(const st_analyzer *analyzer); /* words consist of word bytes */

static inline bool st_is_word_byte(uint8_t byte)
{
    return (unsigned)((byte | 32) - 'a') < 26 || (unsigned)(byte - '0') < 10 || byte >= 128;
}

#endif
