/*
 * Summaries (docs/internals/object-store.md): derived data that bounds the requests of a cold read on an object store.
 *
 * The summary of a table is the metadata file branches/<incarnation>/summary-<table id>. It has two parts:
 *
 *   list   the materialised list of one table entry. It stands for that entry's pages, edits and deletion sets, and
 *          serves every entry that has the same pages and begins with the same edits.
 *   tiers  the key runs of many fragments, merged and then split by hash into shards. They serve every list.
 *
 * Both name what they were made from, so an old summary is never wrong. One that is missing or damaged is bypassed.
 */
#ifndef STORE_STATE_SUMMARY_H
#define STORE_STATE_SUMMARY_H

#include "store/state/list.h"

#define ST_TIERS_MAX    3u
#define ST_SHARD_SUFFIX ".shard"

typedef struct st_run_name {
    char text[sizeof((st_run_info *)0)->name];
} st_run_name;

typedef struct st_tier {
    st_run_name *runs; /* that were merged */
    uint32_t run_count;
    uint32_t position_bits; /* a shard's position is (index into `runs`) << position_bits | position in the fragment */
    st_run_info *shards;    /* runs below tables/<id>/keys/, for equal ranges of the hash's high half */
    uint32_t shard_count;
} st_tier;

typedef struct st_tiers {
    st_tier items[ST_TIERS_MAX]; /* the largest first */
    uint32_t count;
} st_tiers;
void st_tier_free(st_tier *tier);
void st_tiers_free(st_tiers *tiers);

/* Changes whenever the summary does; 0: there is none. */
uint64_t st_summary_version(st_graph *graph, uint64_t incarnation, uint64_t table);
/* No tiers if there is no summary, as in a directory. */
sluice_status st_summary_read_tiers(st_graph *graph, uint64_t incarnation, uint64_t table, st_tiers *ret_tiers,
                                    sluice_error *err);
/* Opens the entry's list, with all edits applied, if the summary serves it. Such a list must not be written back. */
sluice_status st_summary_open_list(st_graph *graph, uint64_t incarnation, const st_table_entry *entry,
                                   st_list *ret_list, bool *ret_opened, sluice_error *err);
/* st_table_materialise. *ret_current: the summary served, and none of its fragments has left the list since. */
sluice_status st_table_materialise_checked(st_graph *graph, const st_view *view, uint64_t table,
                                           st_table_list *ret_list, bool *ret_current, sluice_error *err);

/* `list` is the entry's. */
sluice_status st_summary_encode(const st_table_entry *entry, const st_table_list *list, const st_tiers *tiers,
                                pf_buffer *ret_bytes, sluice_error *err);
/* In a transaction. Empty `bytes` remove the summary. */
sluice_status st_summary_replace(st_graph *graph, uint64_t incarnation, uint64_t table, const pf_buffer *bytes,
                                 sluice_error *err);
/* In the transaction that creates a branch at this view: gives it the summaries of the view's branch. */
sluice_status st_summaries_inherit(st_graph *graph, const st_view *view, uint64_t incarnation, sluice_error *err);
/* The paths of the shards of all summaries of a branch. CORRUPT or UNSUPPORTED_FORMAT if one is unreadable. */
sluice_status st_summaries_objects(st_graph *graph, uint64_t incarnation, st_object_fn *each, void *context,
                                   sluice_error *err);

#endif
