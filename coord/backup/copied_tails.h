/*
 * Recognizes a graph's own copies after gc has dropped the records at which they end.
 *
 * A backup continues a copy only if each of its logs is a prefix of the source's, which the digest of its tail proves.
 * A source that has dropped that record still has its fingerprint (store/graph/fingerprints.h), but not for ever. So before
 * a backup commits, a source that can do so also notes the copy's old and new tails in cache/, in one file for each
 * destination.
 *
 * Invariant: each noted digest is that of an acknowledged record in this graph's history. That remains true if the
 * directory is moved, copied or rolled back.
 *
 * Crash rule: the files are neither locked nor synced. A lost or torn one can cause a refusal, but never an acceptance.
 */
#ifndef COORD_BACKUP_COPIED_TAILS_H
#define COORD_BACKUP_COPIED_TAILS_H

#include "coord/backup/backup_job.h"

/* Does nothing for a source that is read-only or on an object store. An error does not fail the backup, which must also
 * work when the source's disk is full. */
void co_backup_note_tails(const co_backup_job *job);
/* After st_cut_check_continues. ALREADY_EXISTS if the copy may hold another history. */
sluice_status co_backup_check_dropped_tails(co_backup_job *job, sluice_error *err);

#endif
