/*
 * The process's budget for decompressed columns.
 *
 * They are a cache, as the pages of a plain file are, but the kernel cannot evict them. So all fragments count them here:
 *
 *   within the budget      readers keep them from one request to the next
 *   beyond the budget      readers free them when no column is in use
 *   beyond twice as much   a reader that cannot free them decompresses into mapped temporary files
 *
 * Handles and threads share them, so a statement's ledger counts those that its thread decompresses. In a bounded process,
 * it also counts the earlier ones. Without room there, they go to temporary files too.
 *
 * Any thread may call these functions.
 */
#ifndef STORE_FRAGMENT_UNPACKED_H
#define STORE_FRAGMENT_UNPACKED_H

#include "platform/ledger.h"
#include "store/fragment/fragment.h"

void st_unpacked_add(uint64_t bytes);
void st_unpacked_remove(uint64_t bytes);
void st_unpacked_count_file(uint64_t bytes);
void st_unpacked_begin(pf_ledger *ledger); /* before each statement */
uint64_t st_unpacked_budget(void);
/* The bytes beyond which a reader of scattered rows frees its columns. Unlike the budget, it follows only a given limit. */
uint64_t st_unpacked_reader_limit(void);
bool st_unpacked_is_over_budget(void);
bool st_unpacked_must_spill(void);
/* While this is on, the calling thread's budget is little more than the cache holds now. A statement cannot free its columns,
 * so this leaves it nearly all of a bounded process's memory, as plain files do. */
void st_unpacked_restrict(bool restricts);

/* May an idle reader keep this fragment as it is? Not with temporary files, or with its share of an exceeded budget. */
bool st_fragment_may_be_kept(const st_fragment *fragment);
/* If this is false, the caller is its only user, and sees all that other threads have done to it. */
bool st_fragment_is_shared(const st_fragment *fragment);
/* Like st_fragment_drop_unpacked, for a caller which knows that no other holder uses a column without a lease. */
void st_fragment_force_drop_unpacked(st_fragment *fragment);

/* A *lease* keeps the columns that were read so far valid, also once the fragment has dropped them. So a scan can hand out each batch,
 * and its memory lasts only as long as the consumer needs it. The fragment owns the result until its next drop. */
typedef struct st_lease st_lease;
sluice_status st_fragment_lease(st_fragment *fragment, st_lease **ret_lease, sluice_error *err);
void st_lease_hold(st_lease *lease); /* holds the fragment too */
void st_lease_release(st_lease *lease);

#endif
