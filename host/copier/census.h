/*
 * Counts the commits that are set aside (host/failover/uncopied.h), and expires them by "keep_uncopied", in every role.
 *
 * The supervisor only lists names. When those have changed, or a directory is due, a child process does the rest: it may
 * have to open graphs and wait for locks. It may be killed at any point.
 */
#ifndef HOST_COPIER_CENSUS_H
#define HOST_COPIER_CENSUS_H

#include "host/base/host.h"

typedef struct host_uncopied_total {
    uint64_t directories;
    uint64_t commits; /* in them, and in the graphs of a fenced host */
} host_uncopied_total;

host_uncopied_total host_census_total(const host_server *host);
void host_census_request(host_server *host); /* the directories or their retention may have changed */
void host_census_tick(host_server *host, int64_t now);
bool host_census_is_busy(const host_server *host); /* its child runs */
void host_census_stop(host_server *host);

#endif
