/*
 * Decides whether a host may start with its backup's destination.
 *
 * A destination is *unusable* if no backup can ever go there: it is a file, holds other files, lies inside the host's
 * own data, or lacks its parent directory. That is a mistake in the configuration, so the host refuses to start.
 * Any other failure, and any failure of a destination that this host has used before, may be an outage or an unmounted
 * disk. The host then starts, and is degraded until a backup succeeds.
 *
 * Releases up to 0.6.0 made no backup without a schedule, so such a destination may be the operator's way back from an
 * upgrade. The default schedule never writes into it, because a backup converts the copies.
 */
#ifndef HOST_BACKUP_DESTINATION_H
#define HOST_BACKUP_DESTINATION_H

#include "host/backup/archive.h"

/* For --check, which contacts no object store. */
sluice_status host_destination_check(const host_config *config, sluice_error *err);
/* The same for a start, which also looks for an earlier release's backup on an object store. It waits for a few seconds
 * at most. */
sluice_status host_destination_admit(const host_config *config, sluice_error *err);
/* USAGE if the schedule is the default one, and only earlier releases have written the archive. */
sluice_status host_destination_check_release(const host_config *config, const host_archive *archive, sluice_error *err);

#endif
