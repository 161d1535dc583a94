/*
 * A handle of an archive for heartbeats (host/backup/heartbeat.h). It creates no archive, and its requests have a short
 * time limit: a sender that waited as patiently as a copier would stay silent long after an outage has ended.
 */
#ifndef HOST_FAILOVER_CONTACT_H
#define HOST_FAILOVER_CONTACT_H

#include "host/backup/heartbeat.h"

#define HOST_CONTACT_RETRY_MS 200

typedef struct host_contact { /* must not move once it is used */
    const char *path;
    pf_access access;
    host_archive archive; /* its user closes it */
    pf_deadline deadline;
} host_contact;

/* Call it before each request. It opens the archive if necessary, without reading host.json, and starts the time limit. */
sluice_status host_contact_prepare(host_contact *contact, uint64_t interval_ms, sluice_error *err);
sluice_status host_contact_send(host_contact *contact, host_sender sender, const host_heartbeat *beat,
                                sluice_error *err);
uint64_t host_contact_count_retries(const host_contact *contact);

#endif
