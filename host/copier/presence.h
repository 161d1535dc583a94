/*
 * What the supervisor knows of the other hosts of its copy, and its automatic promotion and rejoining.
 *
 * A sentinel (host/failover/sentinel.h) exchanges the heartbeats. When it finds the primary silent, an *armed* standby
 * runs an ordinary promotion in a child. Time thus decides only when to try, and the term decides who may write.
 * Nothing here is durable, and both children die with the supervisor.
 */
#ifndef HOST_COPIER_PRESENCE_H
#define HOST_COPIER_PRESENCE_H

#include "host/base/host.h"

typedef struct host_presence_view {
    bool hears_primary; /* it is a standby, and its primary promises heartbeats */
    double silence_seconds;
    bool primary_is_silent; /* only with --promote-after: a script that promotes may require "ok" of the standby */
    bool counts_standbys;   /* it is a primary with heartbeats */
    uint32_t standbys;
    bool lacks_standby;
    bool lacks_store;     /* such a primary failed to read the owner of its copy */
    const char *failover; /* on a standby with --promote-after: "armed", "promoting" or "unarmed"; else NULL */
    const char *obstacle; /* why it is unarmed; else NULL */
    double wait_seconds;  /* of silence, before an armed standby promotes itself */
} host_presence_view;

/* USAGE if the configuration rules out --promote-after. */
sluice_status host_presence_check(const host_config *config, sluice_error *err);
sluice_status host_presence_open(host_server *host, sluice_error *err); /* before the host claims its copy */
void host_presence_tick(host_server *host, bool is_following);          /* the flag concerns a standby */
host_presence_view host_presence_get(const host_server *host);
/* After a drain, but not after a failure, it asks the standbys to wait for a restart. */
void host_presence_close(host_server *host, bool has_drained);

#endif
