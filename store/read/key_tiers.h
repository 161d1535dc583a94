/*
 * The tiers of a summary (store/state/summary.h), bound to one list of the table: probing them, and merging them.
 *
 * A tier merges the runs of keys and of unique tuples. A **source** is a tier, or a fragment with such a run that no tier
 * covers. A cold probe reads from one file of each.
 */
#ifndef STORE_READ_KEY_TIERS_H
#define STORE_READ_KEY_TIERS_H

#include "store/read/snapshot.h"
#include "store/state/summary.h"

typedef struct st_key_tiers st_key_tiers;

/* The list must outlive the result. It may grow meanwhile; later fragments are not covered. */
sluice_status st_key_tiers_open(st_graph *graph, uint64_t incarnation, uint64_t table, const st_table_list *list,
                                st_key_tiers **ret_tiers, sluice_error *err);
void st_key_tiers_close(st_key_tiers *tiers); /* NULL allowed */

/* Reports the rows with this hash in the covered runs of this use, dead or alive, in no order. A tier with a missing or damaged
 * shard stops covering its runs, so ask st_key_tiers_cover afterwards. */
sluice_status st_key_tiers_probe(st_key_tiers *tiers, st_run_use use, uint32_t unique, uint64_t hash, st_match_fn *each,
                                 void *context, sluice_error *err);
bool st_key_tiers_cover(const st_key_tiers *tiers, uint32_t fragment, st_run_use use,
                        uint32_t unique); /* NULL covers nothing */
/* The reader's own tiers, or NULL if none can serve this use. */
sluice_status st_reader_tiers(st_table_reader *reader, st_run_use use, st_key_tiers **ret_tiers, sluice_error *err);

/* Drops the tiers that have keys of a fragment that has left the list. True if there was one. */
bool st_key_tiers_drop_stale(st_key_tiers *tiers);
uint32_t st_key_tiers_sources(const st_key_tiers *tiers);
/* Will st_key_tiers_merge write files? */
bool st_key_tiers_need_shards(const st_key_tiers *tiers);
/* Leaves at most ST_TIERS_MAX sources, and no tier that is mostly of fragments that have left the list. New shards are
 * called "<stem>-<n>.shard". *ret_merged is borrowed; afterwards `tiers` can only be closed. */
sluice_status st_key_tiers_merge(st_key_tiers *tiers, const char *stem, const st_tiers **ret_merged, sluice_error *err);

#endif
