/*
 * The supervisor's calls for scheduled and requested backups. See schedule.c.
 */
#ifndef HOST_COPIER_SCHEDULE_H
#define HOST_COPIER_SCHEDULE_H

#include "host/backup/backup.h"

void host_backups_apply(host_server *host, host_backup_config *config); /* exchanges it for the host's */
void host_backups_refresh(host_server *host); /* takes over the outcome of a command's backup */
void host_backups_tick(host_server *host, int64_t now);
sluice_status host_backups_request(host_server *host, sluice_error *err); /* USAGE without a destination */
void host_backups_put(st_json *json, const host_server *host);
void host_backups_stop(host_server *host);

#endif
