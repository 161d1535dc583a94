/*
 * The durable steps that create, change and remove a graph in a host's "directory" (host/catalog/catalog.c).
 *
 * Each graph is named there by a random id, so no path holds a client's text:
 *
 *   ID/            the graph
 *   ID.new         its entry while it is created      garbage after a crash
 *   ID.json        its entry: name and settings       the graph exists
 *   ID.next        its next entry                     garbage beside ID.json, and the entry without it
 *   ID.removed-N   its entry after a removal          it can be restored until N, in seconds since 1970
 *   ID.gone        its entry while it is deleted      garbage after a crash
 *   .removed/ID-N  its tombstone, an empty file       tells every backup that the graph was deleted at N, not lost
 *   .retired/ID    its last entry, as long as that    tells a restore which tokens were not revoked
 *   .swap          the next text of a removed entry   garbage after a crash
 *
 * Creating syncs ID.new, makes the graph and its revision (host/disk/revision_file.h), and commits by renaming the entry
 * to ID.json. Removing commits by renaming it to ID.gone, then deletes the graph, and retires the entry last. So only a
 * directory with a garbage entry is ever deleted.
 * A directory that no backup or restore has used keeps no tombstone, retired entry or revision of a deleted graph.
 * Both can be repeated from any point. Whatever they return, the presence of ID.json decides the outcome.
 * A change replaces the entry (host/disk/replace.h).
 */
#ifndef HOST_DISK_ENTRY_H
#define HOST_DISK_ENTRY_H

#include "host/disk/replace.h"

#define HOST_ENTRY_MAX   (UINT32_C(2) << 20) /* bytes */
#define HOST_GONE        ".gone"
#define HOST_BACKUP_ID   "backup"      /* the document that a directory has from its first backup on */
#define HOST_BACKUP_LOCK "backup.lock" /* the file that it has from its first backup or restore on */
/* A tombstone outlives its record in one backup, because other destinations may not know of the removal yet. One that is
 * not used for this long takes the graph for lost, and keeps its copy. */
#define HOST_TOMBSTONE_SECONDS (INT64_C(400) * 86400)

#define HOST_NOT_KEPT UINT64_C(1) /* as the end of a removed graph's time: it is to be deleted at once */

const char *host_removed_suffix(uint64_t until, host_entry_name suffix); /* returns `suffix` */

/* Creates the directory ID/ with a durable graph in it. */
typedef sluice_status host_init_fn(const void *context, sluice_error *err);

sluice_status host_entry_create(pf_volume *catalog, const char *id, const pf_buffer *entry, host_init_fn *init,
                                const void *context, sluice_error *err);
/* Also deletes the garbage of a creation or removal that crashed. */
sluice_status host_entry_remove(pf_volume *catalog, const char *id, sluice_error *err);
/* Gives the entry another suffix, durably. It can be repeated. */
sluice_status host_entry_move(pf_volume *catalog, const char *id, const char *from, const char *to, sluice_error *err);
/* Makes a removed graph garbage. It flushes nothing, since host_entry_remove does before it deletes anything. */
sluice_status host_entry_expire(pf_volume *catalog, const char *id, uint64_t removed_until, sluice_error *err);
/* Is a removal of the graph recorded, by its entry or a tombstone? */
sluice_status host_entry_was_removed(pf_volume *catalog, const char *id, bool *ret_removed, sluice_error *err);
/* The entry of a graph that exists (*ret_live), is removed or was deleted; else NOT_FOUND. `listed`: an earlier listing
 * had an entry with this id. Only then is the directory searched for ID.removed-N. */
sluice_status host_entry_read_last(pf_volume *catalog, const char *id, bool listed, pf_buffer *ret_text, bool *ret_live,
                                   sluice_error *err);

/* Replaces the entry of a graph that is removed or was deleted, atomically. It fails if that has just been renamed. One
 * process at a time may call it. */
sluice_status host_entry_exchange_removed(pf_volume *catalog, const char *id, const pf_buffer *entry,
                                          sluice_error *err);

/* Calls `each` with the names in .retired/. */
sluice_status host_retired_each(pf_volume *catalog, pf_list_fn *each, void *context, sluice_error *err);

/* For these the caller holds the lock for backups. */

/* For a graph that a backup has as removed. Unless the catalog has an entry of it, this becomes its retired one, so that later
 * withdrawals of access reach it. It gets no tombstone, since its files may be kept elsewhere. */
sluice_status host_retired_adopt(pf_volume *catalog, const char *id, const pf_buffer *entry, sluice_error *err);
/* Deletes a retired entry that has no tombstone to expire with. */
sluice_status host_retired_forget(pf_volume *catalog, const char *id, sluice_error *err);

/* Writes the entry of a restored graph, and deletes the records of its removal. It can be repeated. */
sluice_status host_entry_restore(pf_volume *catalog, const char *id, const pf_buffer *entry, sluice_error *err);
/* Durably deletes the tombstones that are older than `before`, and their retired entries. With an `id`, it deletes
 * only that graph's, and the lock of its key is enough. */
sluice_status host_tombstones_expire(pf_volume *catalog, const char *id, uint64_t before, sluice_error *err);
bool host_tombstone_is_older(const char *name, uint64_t before);
/* Each name that `each` receives starts with the graph's id. */
sluice_status host_tombstones_each(pf_volume *catalog, pf_list_fn *each, void *context, sluice_error *err);

typedef struct host_entry { /* what a catalog holds under one id; or a directory with another name */
    char id[256];
    bool directory, live, unsettled, garbage;
    uint64_t removed_until; /* 0: no such entry */
} host_entry;
typedef sluice_status host_entry_fn(void *context, const host_entry *entry, sluice_error *err);
sluice_status host_entries_each(pf_volume *catalog, host_entry_fn *each, void *context, sluice_error *err);
sluice_status host_entry_find(pf_volume *catalog, const char *id, host_entry *ret_entry,
                              sluice_error *err); /* or zero */
static inline bool host_entry_is_missing(const host_entry *entry)
{
    return !entry->live && !entry->garbage && entry->removed_until == 0;
}

#endif
