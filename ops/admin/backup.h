/*
 * The backup of an open graph, shared by the operation and by sluice_backup, whose callback sees every count.
 */
#ifndef OPS_ADMIN_BACKUP_H
#define OPS_ADMIN_BACKUP_H

#include "coord/control/backup.h"

/* co_backup, with an event for the log. */
sluice_status op_backup(st_graph *graph, const char *path, const char *destination, co_backup_hooks hooks,
                        co_backup_report *ret_report, sluice_error *err);

#endif
