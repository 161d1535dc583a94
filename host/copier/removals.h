/*
 * Expires the records of removed graphs (host/disk/entry.h) on a primary or standby with a continuous copy. Such a host
 * may never make a complete backup, which expires them elsewhere.
 *
 * A tombstone goes only when it is old enough and the archive has no record of its graph, so the copy cannot take the
 * removal for a loss. Both are checked under the key's lock. After a crash, the next pass finishes the work.
 */
#ifndef HOST_COPIER_REMOVALS_H
#define HOST_COPIER_REMOVALS_H

#include "host/backup/archive.h"

/* Makes a short pass if *due has passed, and sets it for the next one. The caller holds no key's lock. */
sluice_status host_removals_expire(host_transfer *transfer, pf_deadline *due, sluice_error *err);

#endif
