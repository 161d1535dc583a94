/*
 * The sentinel is a child of the supervisor that sends the host's heartbeats and reads those of the other hosts
 * (host/backup/heartbeat.h). It takes no lock and does nothing else, so no load, claim or copy delays a heartbeat.
 *
 * The supervisor sends it a report at each tick, and it sends its findings after each round. It acts for the supervisor
 * only while that is alive: it dies with it, and pauses while that is stopped or has long sent no report.
 *
 * It changes no role and no term. It may be killed at any point.
 */
#ifndef HOST_FAILOVER_SENTINEL_H
#define HOST_FAILOVER_SENTINEL_H

#include "host/backup/heartbeat.h"

typedef struct host_sentinel_report {
    host_server_role role;
    uint64_t term;
    uint64_t interval_ms; /* 0: withdraw the promise of heartbeats, and exit */
    uint64_t restart_ms, promote_after_ms;
    uint64_t local_graphs, missing_graphs; /* see host_heartbeat */
    bool is_following, is_armed;
    bool hands_over;  /* an owner that has stopped without asking for time is replaced at once */
    bool is_starting; /* the next report follows when all graphs are open */
    bool is_stopping; /* send a last heartbeat, and exit */
} host_sentinel_report;

typedef struct host_findings {
    int64_t time_ms;                         /* of the monotonic clock; 0: there are none yet */
    host_server_role role;                   /* for which they hold */
    sluice_status read_status, write_status; /* of the last attempts */
    uint64_t term;                           /* of the archive */

    /* On a primary: */
    bool is_replaced;
    uint32_t standbys;  /* that follow */
    bool lacks_standby; /* none follows, though one did while automatic failover was in use */

    /* On a standby: */
    host_heartbeat beat;  /* of the owner */
    uint64_t interval_ms; /* of the owner; 0: it promises no heartbeats */
    int64_t heard_ms;
    int64_t wait_ms;  /* of proven silence, before a promotion */
    bool resumes;     /* the owner is this directory, from before a restart */
    bool is_due;      /* the wait is over */
    bool is_hindered; /* the checks fail or lag so often that the wait would not end in time */
    bool yields;      /* to a standby that lacks fewer graphs */
} host_findings;

[[noreturn]] void host_sentinel_run(const host_config *config, const host_sentinel_report *first, int channel);

#endif
