/*
 * The garbage of a copy on an object store. Tidying finds the unneeded table files between two rounds
 * (coord/backup/follower.h). A sweep deletes them later, with the replaced images, concurrently with rounds.
 *
 * Invariant: no later ROOT of the same origin names a key of the garbage. Shards get names that are never used again.
 * Other files keep their names from the source, where a merge or revert that is under way can still commit a file that
 * the copy no longer needs. So a file is garbage only once the source has deleted it too.
 *
 * The list exists only in memory. If it is lost, the next collection finds its objects again.
 */
#ifndef COORD_BACKUP_GARBAGE_H
#define COORD_BACKUP_GARBAGE_H

#include "platform/s3/versions.h"

typedef struct co_marking {
    uint64_t origin, sequence; /* of a ROOT that names none of the keys; sequence 0: there was no tidying */
} co_marking;

typedef struct co_garbage { /* zero: none */
    co_marking marking;
    pf_buffer keys; /* relative to the copy, each with its terminating zero */
} co_garbage;

/* Removes the files that the source still has from the list. After an error the list is empty. */
sluice_status co_garbage_spare(co_garbage *garbage, pf_volume *source, bool *ret_spared, sluice_error *err);
/* Keeps the newer list, which repeats what remains of the older one, unless it is empty. Frees the other. */
void co_garbage_merge(co_garbage *newer, co_garbage *older);
/* Both delete the objects, unless the copy has been deleted, replaced or set back since. They can be repeated. */
sluice_status co_garbage_delete(const co_garbage *garbage, const char *copy, sluice_error *err);
sluice_status co_garbage_delete_on(const co_garbage *garbage, pf_volume *copy, sluice_error *err);
void co_garbage_free(co_garbage *garbage);

pf_key_kind co_copy_classify_key(const char *key);
/* Adds to the report. It deletes nothing if ROOT is missing, since old versions could then bring the copy back. */
sluice_status co_copy_delete_versions(const char *copy, pf_versions_report *report, sluice_error *err);

#endif
