/*
 * Quick passes that drop added rows before a join reads them as elements. Each reads only the columns that it needs, and
 * compares the sides through a Bloom filter. So it may keep a row in vain, but never drops one that the join would use.
 *
 * Sets of rows are arranged like mrg_twins.added, and are freed with mrg_free_side_sets, also after a failure.
 */
#ifndef ADAPTERS_MERGE_TWINS_MERGE_SIEVE_H
#define ADAPTERS_MERGE_TWINS_MERGE_SIEVE_H

#include "adapters/merge/twins/merge_twins.h"

typedef struct mrg_filter { /* the caller frees `words` */
    uint64_t *words, count;
} mrg_filter;

sluice_status mrg_filter_begin(mrg_filter *filter, uint64_t hashes, sluice_error *err); /* within the share of memory */
void mrg_filter_add(mrg_filter *filter, uint64_t hash);
bool mrg_filter_may_have(const mrg_filter *filter, uint64_t hash);

/* Drops from all->added the edges between nodes that the other side has added no edge between. */
sluice_status mrg_sift_endpoints(mrg_twins *all, uint32_t smaller, sluice_error *err);
/* The added nodes or edges whose ids may record a pattern. */
sluice_status mrg_sift_patterned(mrg_twins *all, bool edges, st_row_set ***ret_sets, sluice_error *err);
/* The same for the edges whose ids may be those of links. */
sluice_status mrg_sift_links(mrg_twins *all, st_row_set ***ret_sets, sluice_error *err);

typedef struct mrg_value_sieve {
    bool (*is_compared)(const void *context, const char *property); /* NULL: none is */
    const void *context;
    bool compares_rest; /* a node without a compared property is compared by all its properties together */
} mrg_value_sieve;

/* Sets the side's part of `sets` to those nodes in `among` of which a compared property has a term in the filter. */
sluice_status mrg_sift_by_terms(mrg_twins *all, const mrg_value_sieve *sieve, uint32_t side, const mrg_filter *terms,
                                st_row_set *const *among, st_row_set **sets, sluice_error *err);
/* Fills `sets` with the added nodes that agree with one of the other side in what is compared. */
sluice_status mrg_sift_agreeing(mrg_twins *all, const mrg_value_sieve *sieve, uint32_t smaller, st_row_set **sets,
                                sluice_error *err);

#endif
