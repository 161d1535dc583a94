/*
 * The inside of a search (search.h).
 *
 *   search.c         the request; fusion of two rankings
 *   ranking.c        the best hits so far; which rows are allowed; their stored values
 *   text_search.c    BM25 and phrases
 *   vector_search.c  nearest vectors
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

typedef struct st_searcher {
    st_snapshot *snapshot;
    const st_type_def *type;
    const st_search_request *request;
    st_table_reader *reader;
    const st_table_list *list;
    st_filter *filter;
    st_row_set *places;      /* NULL: no restriction */
    st_row_set *outside;     /* the places of rows that lack the labels of the request's index; NULL: none */
    st_text_totals *counts;  /* if set, a text search only adds to these */
    PF_ARRAY(uint64_t) bits; /* of the fragment that was selected last */
    bool damaged;            /* the last failure came from an index file */
    /* A compressed fragment is opened a second time, so that its batches can be released one by one. */
    st_fragment *unpacked;
    uint32_t unpacked_fragment, unpacked_batch;
} st_searcher;

void st_searcher_free(st_searcher *searcher);
/* Sets `outside`. */
sluice_status st_searcher_match_labels(st_searcher *searcher, const st_index_def *def, sluice_error *err);
/* Finds the rows of a fragment that may be hits, and checks for cancellation. *ret_bits, valid until the next call, is
 * NULL if all may. */
sluice_status st_searcher_select(st_searcher *searcher, uint32_t fragment, const uint64_t **ret_bits, bool *ret_any,
                                 sluice_error *err);

static inline bool st_is_allowed(const uint64_t *bits, uint64_t position)
{
    return !bits || bits[position / 64] >> position % 64 & 1;
}

typedef struct st_stored { /* one property of the batch that holds a position */
    st_column column;
    uint64_t first, end; /* positions */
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
sluice_status st_rank_text(st_searcher *searcher, const st_index *index, st_ranking *ranking, sluice_error *err);
sluice_status st_rank_vectors(st_searcher *searcher, const st_index *index, st_ranking *ranking, sluice_error *err);

#endif
