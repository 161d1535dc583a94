/*
 * Internal to the store: which fragments of a table may have a hash, for one use.
 *
 * Up to some hundred fragments lie in records until a fold, none with a run. One hash table over all of them says which
 * are worth a look, so that a probe costs the same however many small commits there were. It follows a reader's list,
 * which only gains rows (store/state/tail.h).
 */
#ifndef STORE_READ_ATTACHED_INDEX_H
#define STORE_READ_ATTACHED_INDEX_H

#include "store/read/reader.h"

typedef struct st_candidates {
    const st_attached_index *index;
    uint32_t tag, slot; /* of the hash; where the hash table is asked next */
    uint32_t staged;    /* so many staged fragments were given */
    uint32_t least;     /* fragment that may still come */
} st_candidates;

/* Good until the reader's list grows. */
sluice_status st_candidates_open(st_table_reader *reader, st_run_use use, uint32_t unique, uint64_t hash,
                                 st_candidates *ret_candidates, sluice_error *err);
/* In the order of the list: every staged fragment, and the attached ones that may have the hash. False at the end. */
bool st_candidates_next(st_candidates *candidates, uint32_t *ret_fragment);
/* Brings the reader's indexes up to its list now, instead of at their next use. */
sluice_status st_attached_indexes_follow(st_table_reader *reader, sluice_error *err);
void st_attached_indexes_free(st_table_reader *reader);

#endif
