/*
 * Table entries that a walk over many branches has seen. An entry names immutable list pages and log records, so equal
 * entries have the same files and rows, and work on them is needed once.
 */
#ifndef STORE_STATE_SEEN_H
#define STORE_STATE_SEEN_H

#include "platform/number_map.h"
#include "store/state/state.h"

typedef struct st_seen_entries { /* zeroed: empty */
    pf_sha256 *items;
    size_t count, capacity;
    pf_number_map positions;
} st_seen_entries;

/* Replaces *key with a digest of it and the entry. */
sluice_status st_entry_key_add(pf_sha256 *key, const st_table_entry *entry, sluice_error *err);
bool st_seen_entries_have(const st_seen_entries *seen, const pf_sha256 *key);
sluice_status st_seen_entries_add(st_seen_entries *seen, const pf_sha256 *key, sluice_error *err);
void st_seen_entries_free(st_seen_entries *seen);

/* st_record_objects for the entries of a state that are not in `seen`: their folded lists and edits, and of fragments
 * that have left the state only what its lists are made from. Adds the entries that it has finished. */
sluice_status st_view_unseen_objects(st_graph *graph, const st_view *view, st_seen_entries *seen, st_object_fn *each,
                                     st_place_fn *place, void *context, sluice_error *err);

/* st_record_objects for a generation, without known list pages and all that they lead to. */
sluice_status st_record_new_objects(st_graph *graph, const st_record *record,
                                    bool (*is_known)(void *context, const char *path), st_object_fn *each,
                                    void *context, sluice_error *err);

#endif
