/*
 * Rewinding replaces a graph that has diverged from its copy, and keeps it as .NAME.uncopied-TIME (host/failover/uncopied.h).
 *
 *   1. The copy's state is built in a draft, .NAME.rewind, from links to the graph's files and those that it lacks
 *      (coord/backup/donor.h). The graph is served meanwhile, and stays in place if this fails.
 *   2. The graph gets a note of what the draft lacks.
 *   3. Its index files move to the draft.
 *   4. The graph is renamed, and then the draft takes its name.
 *
 * Invariants: no step changes or deletes a log or a table file of the graph. A draft that has FORMAT is complete.
 * Crash rule: a complete draft takes the place of a missing graph. Any other draft is deleted, FORMAT first.
 *
 * The caller holds the key's lock.
 */
#ifndef HOST_FAILOVER_REWIND_H
#define HOST_FAILOVER_REWIND_H

#include "host/backup/archive.h"

#define HOST_DRAFT_SUFFIX ".rewind"

sluice_status host_rewind(host_transfer *transfer, const host_record *record, const char *path, sluice_error *err);
/* Applies the crash rule. It puts a draft in place only on a standby, or for a pending key. */
sluice_status host_rewind_recover(host_transfer *transfer, const char *key, const char *path, sluice_error *err);
/* Keeps a graph for which the archive has no replacement. */
sluice_status host_set_aside(host_transfer *transfer, const char *key, const char *path, sluice_error *err);
/* CANCELLED unless the directory is a standby, or its owner takes a pending key over.
 * A copier may outlive the promotion of its host by a moment. */
sluice_status host_check_may_fetch(const host_transfer *transfer, const char *key, sluice_error *err);

#endif
