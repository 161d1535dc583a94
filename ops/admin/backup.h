/*
 * The backup operation for sluice_backup, whose callback sees every count. It returns no document.
 */
#ifndef OPS_ADMIN_BACKUP_H
#define OPS_ADMIN_BACKUP_H

#include "coord/control/backup.h"
#include "ops/op.h"

typedef struct op_backup_watch { /* the call's context */
    co_backup_hooks hooks;
    co_backup_report report;
} op_backup_watch;

extern const op_def op_backup_watched_def;

#endif
