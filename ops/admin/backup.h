/*
 * The backup operation for sluice_backup, whose callback sees every count. It returns no document.
 */
#ifndef OPS_ADMIN_BACKUP_H
#define OPS_ADMIN_BACKUP_H

#include "coord/backup/backup.h"
#include "ops/op.h"

typedef struct op_backup_watch { /* the call's context */
    co_backup_hooks hooks;
    co_backup_report report;
    bool complete; /* the copy is, even if the call reports that the graph has lost files */
} op_backup_watch;

extern const op_def op_backup_watched_def;

/* Replaces *lag_ms by the field "lag" of a follower, if that is given. */
sluice_status op_read_lag(const op_call *call, uint64_t *lag_ms, sluice_error *err);

#endif
