/*
 * Removes from a graph's entry the access that another version of that entry lacks.
 *
 * Invariant: access is only ever removed. A token stays if the other version grants it no less, and a user if that version
 * lists it. The entry is replaced in one step (host/disk/entry.h), which can be repeated. The caller holds the key's lock.
 */
#ifndef HOST_BACKUP_REDUCE_H
#define HOST_BACKUP_REDUCE_H

#include "host/backup/archive.h"

/* Appends the entry `saved`, with only the access that `own` grants too. It is for two versions whose order is unknown. */
sluice_status host_entry_intersect(host_transfer *transfer, const host_document *saved, const host_document *own,
                                   pf_buffer *entry, sluice_error *err);

/* In an editor: keeps takeovers away from a pending graph, and finds whether it still has its mark. The caller
 * closes *ret_lock, also after an error. */
sluice_status host_lock_out_takeover(pf_volume *catalog, const char *id, pf_file **ret_lock, bool *ret_marked,
                                     sluice_error *err);
/* Orders these changes and an operator's own revocations. It follows the key's lock, and is never held during a request to
 * the store. The caller closes *ret_lock, also after an error. */
sluice_status host_withdraw_lock(pf_volume *catalog, pf_file **ret_lock, sluice_error *err);
/* The caller holds that lock. */
sluice_status host_reduce_entry(host_transfer *transfer, const char *key, const host_graph_config *granted,
                                sluice_error *err);
/* Takes that lock itself, and ignores the record's revision. */
sluice_status host_reduce_to_record(host_transfer *transfer, const host_record *record, sluice_error *err);
/* Likewise for the last entry of a removed graph, under its relatives' lock. The key's lock or the document's is enough. */
sluice_status host_reduce_removed_to_record(host_transfer *transfer, const host_record *record, sluice_error *err);
/* host_entry_exchange_removed, under a lock of its own. */
sluice_status host_replace_removed_entry(pf_volume *catalog, const char *key, const pf_buffer *entry,
                                         sluice_error *err);

#endif
