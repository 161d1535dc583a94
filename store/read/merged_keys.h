/*
 * The keys or unique tuples of all fragments of a node table, merged in memory, so that a lookup need not try one fragment after
 * another. A reader builds them once its lookups have cost about as much as that, if the budget has room. They may be evicted at
 * any allocation, and cover only the fragments that the list had then.
 */
#ifndef STORE_READ_MERGED_KEYS_H
#define STORE_READ_MERGED_KEYS_H

#include "store/read/reader.h"

#define ST_MERGED_MATCHES_MAX 8u

typedef struct st_merged_keys st_merged_keys;

typedef struct st_merged_matches {
    uint32_t covered; /* so many of the first fragments were searched; 0 if the hash has too many rows */
    uint32_t count;
    uint64_t places[ST_MERGED_MATCHES_MAX]; /* dead or alive, in the order of the list */
    uint64_t *probes;                       /* add 1 for each other fragment that is searched */
} st_merged_matches;

sluice_status st_merged_keys_find(st_table_reader *reader, st_run_use use, uint32_t unique, uint64_t hash,
                                  st_merged_matches *ret_matches, sluice_error *err);
void st_merged_keys_free(st_table_reader *reader);

#endif
