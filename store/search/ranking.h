/*
 * The inside of a search (search.h).
 *
 *   search.c         the request; fusion of two rankings
 *   choice.c         the properties to search, and the language or metric
 *   values.c         where one type has their values
 *   ranking.c        the best hits so far; which rows are allowed; their stored values
 *   text_search.c    BM25, for a query of text_query.h
 *   vector_search.c  nearest vectors
 *
 * A row is loose if it has a searched value that no index could hold: in a column of another type, or spilled (which a
 * vector index on lists does cover). Such a row is read and scored by itself, as uncommitted ones are, and whatever an
 * index says about it is ignored.
 *
 * Both kinds visit fragments and positions in ascending order. If an index file turns out to be damaged, the ranking
 * starts again, and the file then counts as missing.
 */
#ifndef STORE_SEARCH_RANKING_H
#define STORE_SEARCH_RANKING_H

#include "store/index/index.h"
#include "store/read/filter.h"
#include "store/search/search.h"
#include <math.h>

typedef struct st_ranking { /* a heap with the worst hit on top; its owner frees hits.items */
    st_hits hits;
    uint64_t limit; /* at least 1 */
} st_ranking;

/* No lower score can enter. */
static inline double st_ranking_threshold(const st_ranking *ranking)
{
    return ranking->hits.count < ranking->limit ? -INFINITY : ranking->hits.items[0].score;
}
sluice_status st_ranking_add(st_ranking *ranking, st_hit hit, sluice_error *err);

typedef struct st_searcher { /* of one part */
    const st_search_part *part;
    uint32_t number;
    const st_scope *scope;
    st_snapshot *snapshot;
    const st_type_def *type;
    const st_search_request *request;
    st_table_reader *reader; /* NULL for a new type */
    const st_table_list *list;
    const st_filter *filter;
    st_row_set *places;      /* NULL: no restriction */
    st_row_set *outside;     /* the places of rows that are not in the collection; NULL: none */
    PF_ARRAY(uint64_t) bits; /* of the fragment that was selected last */
    bool damaged;            /* the last failure came from an index file */
    /* When memory is short, a compressed fragment is opened again, so that its batches can be freed one by one. */
    st_fragment *unpacked;
    uint32_t unpacked_fragment, unpacked_batch;
    /* Set by st_searcher_bind: */
    const st_rule *rule;
    st_index_def def; /* it may have no property */
    st_index index;
    st_row_set *loose; /* places; NULL: none */
    pf_buffer value;
} st_searcher;

typedef struct st_half { /* of a hybrid search */
    const char *query, *option;
    st_rule rule; /* an index, or one that is made up without a name */
    const st_rule *named;
    const char *properties[ST_INDEX_PROPERTIES_MAX];
    st_ranking ranking;
} st_half;
#define ST_HALVES 2u

typedef struct st_search_run {
    const st_schema *schema;
    const st_collection *collection;
    const st_search_request *request;
    st_searcher *searchers, *end;
    st_half halves[ST_HALVES]; /* text, then vector */
    pf_buffer names;
} st_search_run;

/* Completes the rule of each half that has a query. */
sluice_status st_search_choose(st_search_run *run, sluice_error *err);
bool st_search_has_property(const st_rule *rule, const char *name);

void st_searcher_free(st_searcher *searcher);
/* These make the set if it is NULL. The second adds the rows, deleted ones too, whose cell passes; a null has no bytes. */
sluice_status st_add_place(st_row_set **set, uint64_t place, sluice_error *err);
typedef bool st_cell_test(const st_searcher *searcher, st_datum cell);
sluice_status st_searcher_collect(st_searcher *searcher, uint32_t property, st_cell_test *test, st_row_set **set,
                                  sluice_error *err);
/* Turns to the properties of a rule. `dimensions`: of the query vector, or 0. */
sluice_status st_searcher_bind(st_searcher *searcher, const st_rule *rule, uint32_t dimensions, sluice_error *err);
void st_searcher_skip(const st_searcher *searcher, const char *property); /* sets the request's `skipped` */

/* `value` is not empty: a packed list of the row's strings with a null after each property, or its vector as floats. */
typedef sluice_status st_loose_fn(void *context, st_hit row, st_datum value, sluice_error *err);
/* Visits the live ones among the allowed rows (NULL: all), and clears their bits. */
sluice_status st_searcher_each_loose(st_searcher *searcher, uint32_t fragment, uint64_t *allowed, st_loose_fn *each,
                                     void *context, sluice_error *err);
sluice_status st_searcher_each_unstored(st_searcher *searcher, st_loose_fn *each, void *context, sluice_error *err);
/* Finds the rows of a fragment that may be hits, and checks for cancellation. It visits the loose ones. *ret_bits, valid
 * until the next call, has the others, or is NULL for all. */
sluice_status st_searcher_select(st_searcher *searcher, uint32_t fragment, st_loose_fn *each, void *context,
                                 const uint64_t **ret_bits, bool *ret_any, sluice_error *err);

static inline bool st_is_allowed(const uint64_t *bits, uint64_t position)
{
    return !bits || bits[position / 64] >> position % 64 & 1;
}

typedef struct st_stored { /* one property of the batch that holds a position */
    st_column column;
    uint64_t first, end; /* positions: of its row 0, and up to which values may be read from the given one on */
} st_stored;
/* Valid until the next call. */
sluice_status st_searcher_read(st_searcher *searcher, uint32_t fragment, uint64_t position, uint32_t property,
                               st_stored *ret_stored, sluice_error *err);
/* Adds a row to a ranking, if its score is good enough. */
sluice_status st_searcher_rank(st_searcher *searcher, st_ranking *ranking, uint32_t fragment, uint64_t position,
                               double score, sluice_error *err);
/* Closes an index file (NULL allowed) after work that gave `status`, which it returns. */
sluice_status st_searcher_close(st_searcher *searcher, st_index_file *file, sluice_status status);

/* These fill an empty ranking. Afterwards its hits have their final scores, and are no heap any more. */
sluice_status st_rank_text(const st_search_run *run, st_half *half, sluice_error *err);
sluice_status st_rank_vectors(const st_search_run *run, st_half *half, sluice_error *err);

#endif
