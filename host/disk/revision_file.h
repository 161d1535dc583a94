/*
 * The files .revisions/KEY.json, in which a host's directory keeps its revisions. host/backup/revision.c orders them.
 *
 * A revocation and a promotion each store a revision, and both must work on a full disk. A full disk can replace a file
 * (host/disk/spares.h), but cannot create one. So the file is created ahead, with the revision zero: a graph's before its
 * entry. A missing or damaged file also means zero. Graphs of earlier releases get their file with their first copy.
 *
 * A file has one writer at a time: the holder of its key's lock, or the process that creates, restores or deletes its graph.
 */
#ifndef HOST_DISK_REVISION_FILE_H
#define HOST_DISK_REVISION_FILE_H

#include "platform/volume/volume.h"

typedef struct host_revision { /* zero: none */
    uint64_t term, number;
} host_revision;

typedef struct host_revision_note { /* the content of a file */
    host_revision revision;
    uint64_t hash; /* of the record's entry; 0: the record has no live graph */
} host_revision_note;

static inline bool host_revision_note_is_zero(const host_revision_note *note)
{
    return !note->revision.term && !note->revision.number && !note->hash;
}

sluice_status host_revision_file_read(pf_volume *catalog, const char *key, host_revision_note *ret_note,
                                      sluice_error *err);
/* True if the file is still as it was created, which proves that the directory has assigned and adopted no revision. */
sluice_status host_revision_file_is_new(pf_volume *catalog, const char *key, bool *ret_is_new, sluice_error *err);
/* Makes all files durable, in case a writer has died before its sync. */
sluice_status host_revision_files_sync(pf_volume *catalog, sluice_error *err);

/* These changes are durable, and can be repeated. */

sluice_status host_revision_file_write(pf_volume *catalog, const char *key, const host_revision_note *note,
                                       sluice_error *err);
/* Creates the file with the revision zero, unless it exists. */
sluice_status host_revision_file_create(pf_volume *catalog, const char *key, sluice_error *err);
/* A missing file is no error. */
sluice_status host_revision_file_remove(pf_volume *catalog, const char *key, sluice_error *err);

#endif
