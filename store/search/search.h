/*
 * Search: the best rows of a collection for words, for a vector, or for both (docs/guides/search.md).
 *
 * Hits and scores depend on the snapshot alone, not on its index files, nor on the types and columns that hold the values.
 * The exception is that a vector index may miss a row; the scores of the rows that it finds are exact. Ties go by row id.
 * A search runs on the snapshot's thread, and leaves valid every column that was read through the snapshot before.
 */
#ifndef STORE_SEARCH_SEARCH_H
#define STORE_SEARCH_SEARCH_H

#include "platform/array.h"
#include "store/labels/source.h"
#include "store/read/watch.h"
#include "store/schema/rules.h"

#define ST_SEARCH_LIMIT     10u /* the front ends' default */
#define ST_SEARCH_TEXT_MAX  65536u
#define ST_SEARCH_TERMS_MAX 1024u
#define ST_UNSTORED         UINT32_MAX /* as the fragment of a hit: its position is a row of its part's `unstored` */

typedef struct st_search_part { /* one type's share of a collection; all but `type` may be zero */
    const st_type_def *type;
    bool is_new;         /* it has no stored rows, and the snapshot may lack the type */
    const st_rule *rule; /* instead of the request's rule and the collection's scope; it has the same kind and option */
    st_row_set *places;  /* the only rows that may be hits, as ST_PLACE */
    /* Uncommitted writes, for a search without `where`, `keys` and `places`: the places of the rows that they replace, and a
     * json column with their properties as st_extra_read takes them. */
    st_row_set *replaced;
    st_column_builder *unstored;
} st_search_part;

typedef struct st_collection { /* the rows that are ranked together, and from which BM25 takes its statistics */
    const char *name;          /* for messages */
    st_scope scope;            /* if it names a type, that is the only part */
    st_source *source; /* borrowed, with that scope; NULL for a search by rule, which has no `where` or `keys` */
    PF_ARRAY(st_search_part) parts;
} st_collection;
void st_collection_free(st_collection *collection); /* with its parts' sets and builders; it is then empty */

typedef struct st_skipped {
    char warning[640]; /* about values of an unsuitable type or length, or about the text; may be empty */
} st_skipped;

/* Zero or NULL: not given. Everything is borrowed. Errors call the members by their flags. */
typedef struct st_search_request {
    const char *text;
    bool literal; /* quotation marks in the text make no phrases */
    bool lucene;  /* the text is in Lucene's classic syntax */
    /* With `lucene`, for text that may be prose: the names that a colon can follow as properties, up to a NULL. Any other
     * name is then text, a word with a final ? also matches without it, and invalid text is searched as words. */
    const char *const *fields;
    const char *vector; /* a JSON array, or little-endian floats in base64 */
    bool exact;         /* compare with every row */
    /* Where to search, by default the collection's only index of each kind. Names are separated by commas. */
    const char *using, *on;
    const char *language, *metric;
    const st_rule *rule;  /* instead of those four */
    const char *analyzer; /* instead of the index's */
    st_skipped *skipped;
    /* Which rows may be hits. They do not change any score. */
    const char *where, *parameters; /* as for st_source_where, but an unbound $name is an error */
    const char *keys;               /* a JSON array of keys or unique values of nodes; unknown ones are skipped */
    uint64_t limit;
    st_watch watch;
} st_search_request;

typedef struct st_hit {
    double score;
    uint64_t row_id;
    uint64_t position;
    uint32_t fragment; /* in the list of the table's reader */
    uint32_t part;
} st_hit;
typedef PF_ARRAY(st_hit) st_hits;

/* Fills an empty array, best first. The caller frees it, also on failure. USAGE for a request that is not valid. */
sluice_status st_search(st_snapshot *snapshot, const st_collection *collection, const st_search_request *request,
                        st_hits *hits, sluice_error *err);
/* Does the type declare an index with the rule's name, properties and options? */
bool st_search_is_declared(const st_rule *rule, const st_type_def *type);
pf_compare_fn st_compare_hits; /* best first */

/* For messages: the type or label of an index. */
static inline const char *st_rule_owner(const st_rule *rule)
{
    return rule->home ? rule->home : rule->scope.labels[0];
}

#endif
