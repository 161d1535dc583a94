/*
 * Search: the best rows of one type for words, for a vector, or for both (docs/guides/search.md).
 *
 * Hits and scores depend on the snapshot alone, not on its index files. The exception is that a vector index may miss a
 * row; the scores of the rows that it finds are exact. Ties go by row id. A search runs on the snapshot's thread, and
 * leaves valid every column that was read through the snapshot before.
 */
#ifndef STORE_SEARCH_SEARCH_H
#define STORE_SEARCH_SEARCH_H

#include "platform/array.h"
#include "store/read/snapshot.h"
#include "store/read/watch.h"
#include "store/schema/indexes.h"

#define ST_SEARCH_LIMIT     10u /* the front ends' default */
#define ST_SEARCH_TEXT_MAX  65536u
#define ST_SEARCH_TERMS_MAX 1024u

/* What BM25 needs to know of all documents. Searches with the same text and language can share it. */
typedef struct st_text_totals {
    uint64_t documents, words;
    uint64_t with_term[ST_SEARCH_TERMS_MAX]; /* documents, by the terms' order in the text */
} st_text_totals;

/* Zero or NULL: not given. Everything is borrowed. Errors call the members by their flags. */
typedef struct st_search_request {
    const char *text;
    bool literal;       /* quotation marks in the text make no phrases */
    const char *vector; /* a JSON array, or little-endian floats in base64 */
    bool exact;         /* compare with every row */
    /* Where to search, by default the type's only index of each kind. Names are separated by commas. */
    const char *using, *on;
    const char *language, *metric;
    /* Instead of those four, for its kind. It must reach the type (st_index_reaches). Then rows without any of its labels are neither hits nor counted, and lists
     * of another length than the vector are skipped, not refused. */
    const st_index_def *def;
    const st_text_totals *totals; /* instead of the type's own */
    const char **skipped;         /* is set to the name of a searched property, if some of its values do not fit */
    /* Which rows may be hits. They do not change any score. */
    const char *where, *parameters; /* as for st_filter_open, but an unbound $name is an error */
    const char *keys;               /* a JSON array of keys of nodes; unknown ones are skipped */
    const st_row_set *places;       /* fragment << 32 | position; these are in addition to `keys` */
    uint64_t limit;
    st_watch watch;
} st_search_request;

typedef struct st_hit {
    double score;
    uint64_t row_id;
    uint64_t position;
    uint32_t fragment; /* in the list of the table's reader */
} st_hit;
typedef PF_ARRAY(st_hit) st_hits;

/* Fills an empty array, best first. The caller frees it, also on failure. USAGE for a request that is not valid. */
sluice_status st_search(st_snapshot *snapshot, const st_type_def *type, const st_search_request *request, st_hits *hits,
                        sluice_error *err);
/* Adds the type's share to the totals, for a request with `text` and `def`. */
sluice_status st_search_count(st_snapshot *snapshot, const st_type_def *type, const st_search_request *request,
                              st_text_totals *totals, sluice_error *err);
pf_compare_fn st_compare_hits; /* best first */

#endif
