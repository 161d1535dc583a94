/*
 * Syncs that are put off, so that a writer can spread them over time.
 *
 * While a volume postpones, pf_sync only starts the write-back and pf_sync_dir does nothing; both are noted, as long as
 * the list has room. A noted file keeps a descriptor of its own, since one opened later might miss a write-back error.
 *
 * Crash rule: nothing that was written meanwhile is durable, or may be named by anything durable, before every noted
 * sync has succeeded.
 */
#ifndef PLATFORM_VOLUME_POSTPONED_H
#define PLATFORM_VOLUME_POSTPONED_H

#include "platform/volume/volume.h"

#define PF_POSTPONED_MAX 16u

typedef struct pf_postponed { /* empty when zeroed; used by the volume's thread */
    pf_volume *volume;
    struct {
        char *path;
        pf_file *file; /* NULL: a directory, or synced */
        bool is_directory;
    } items[PF_POSTPONED_MAX];
    uint32_t count, synced;
} pf_postponed;

/* The volume borrows the list until the next call. NULL ends the postponing. */
void pf_postpone_syncs(pf_volume *volume, pf_postponed *list);
/* Makes the next sync. Requires synced < count, and that the volume has stopped postponing. */
sluice_status pf_postponed_sync(pf_postponed *list, sluice_error *err);
/* Empties the list. `discard` also removes its files, as far as that is possible. */
void pf_postponed_end(pf_postponed *list, bool discard);

/* For volume.c. False: the sync has to be made now. */
bool pf_postpone(pf_volume *volume, const char *path, bool is_directory);

#endif
