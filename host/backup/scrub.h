/*
 * Scrubs one key of an archive, for its owner: the record, and the copy (coord/backup/scrub.h).
 *
 * Only rounds write records, CLAIM and metadata (host/backup/repair.c), so a check that finds those damaged asks for one.
 * Without a continuous copy, a backup is that round. If backups run only on request, such damage is reported instead.
 * It takes the key's lock only after it has found damage, and never while it transfers data files.
 */
#ifndef HOST_BACKUP_SCRUB_H
#define HOST_BACKUP_SCRUB_H

#include "coord/backup/scrub.h"
#include "host/backup/archive.h"

typedef struct host_scrub_report {
    uint64_t cost, repairs;
    host_damage damage;
    co_scrub_cursor cursor; /* set by the caller, and advanced */
    bool needs_round;       /* set before the first write, so that it also holds after a kill */
    bool lacks_archive;     /* the destination cannot be reached, or its backup is gone */
    bool lacks_record;      /* it is missing or unreadable */
    bool has_other_entry;   /* the record differs from the directory, which a pending change explains too */
} host_scrub_report;

sluice_status host_scrub_key(host_transfer *transfer, const host_graph *graph, const char *key, uint64_t budget,
                             host_scrub_report *report, sluice_error *err);
void host_log_repair(const host_graph *graph, const char *file);

#endif
