/*
 * Backup and restore of a whole host. Both work on files, as a direct reader or writer does, whether or not the host runs.
 *
 * Each graph is copied by co_backup, as of a cut of its own, and then its record is written (host/backup/archive.h). A crash
 * leaves every graph of the archive with its old rows and record, its new rows and old record, or both new.
 *
 * An archive belongs to one "directory", whose backup.json holds the same random id. So a host that restarts on an empty
 * disk cannot make its archive expire. A complete restore gives the new directory that id, as its last step. One backup or
 * restore of a directory runs at a time, under its backup.lock.
 */
#ifndef HOST_BACKUP_BACKUP_H
#define HOST_BACKUP_BACKUP_H

#include "host/base/host.h"

typedef struct host_backup_call {
    const char *config_file;
    /* An automatic promotion has the configuration in force, since the file may be half edited, and the heartbeat that
     * it found unchanged. In other calls these are zero. */
    const host_config *config;
    uint64_t silent_term, silent_nonce;
    const char *archive; /* a directory or s3:// address; NULL: the configuration's */
    /* Called for each graph that fails; the others are still copied. `key` names it in the archive. */
    void (*failed)(const char *key, const char *name, const sluice_error *error);
    bool supervised;           /* backup: the supervisor runs it, and records the outcome itself */
    bool scheduled;            /* backup: no operator has asked for it */
    uint64_t fresh_seconds;    /* backup: do nothing if the last began less than this long ago, and lacks no graph */
    const char *graph, *name;  /* restore: only this graph, and its new name; each may be NULL */
    int64_t at_us;             /* restore: that graph as it was at this time; 0: its newest state */
    const char *from;          /* restore: that graph's files are in this directory of a host; NULL: in the archive */
    uint64_t degraded;         /* set by a promotion: the failed graphs that it has left pending */
    uint64_t revoked;          /* set by restore: the backup's tokens that it has omitted */
    uint64_t term, set_aside;  /* set by a promotion; a restore sets the term of another owner */
    host_backup_report report; /* set also on failure */
} host_backup_call;

/* If graphs fail, both return the code of the first. */
sluice_status host_backup(host_backup_call *call, sluice_error *err);
/* Replaces no graph but a pending one, and can be repeated. Restores the configuration file too, if that is missing. */
sluice_status host_restore(host_backup_call *call, sluice_error *err);
/* USAGE if `path` is inside the host's `directory`. Either may be NULL. */
sluice_status host_backup_check(const char *directory, const char *path, sluice_error *err);
/* Is a destination configured, and does the call name another place? */
bool host_backup_is_elsewhere(const host_config *config, const host_backup_call *call);
void host_backup_put(st_json *json, const host_backup_report *report); /* as members of the open object */

/* ---- inspect.c ---- */

/* Puts the member "copies". With `verifies` it reads every byte of each, and fails if one is damaged. The configuration is
 * read only if the call names no archive. */
sluice_status host_backup_inspect(host_backup_call *call, bool verifies, st_json *json, sluice_error *err);

/* ---- outcome.c ---- */

/* Both concern the configured destination. Reading leaves *backups as it is unless a later outcome is stored. */
void host_outcome_read(const host_config *config, host_backups *backups);
void host_outcome_write(const host_config *config, host_backups *backups); /* sets its ended_us */
/* Stores the outcome of a command's backup, if that went to the configured destination, and tells a running host. */
void host_outcome_publish(const host_config *config, const host_backup_call *call, const sluice_error *error);

#endif
