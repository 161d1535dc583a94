/*
 * Derives a graph's lag from the time of its oldest uncopied commit.
 *
 * The supervisor counts a change from the moment at which it notices it. That is too late for the commits of an earlier
 * supervisor or of a direct writer, and the copy may be unreachable. So each round leaves a note in the graph's cache/,
 * and once a graph is late, a child process finds the oldest commit after that note.
 *
 * Crash rule: the note is not synced. An outdated one overstates the lag until the next round, and without one the lag
 * counts from the moment of noticing.
 */
#ifndef HOST_COPIER_LAG_H
#define HOST_COPIER_LAG_H

#include "host/base/host.h"

/* In a copier: the copy has all commits of the graph at `path` from before this time. */
void host_lag_note_round(const char *path, int64_t time_us);
void host_lag_tick(host_server *host);
bool host_lag_is_busy(const host_server *host); /* its child runs */
void host_lag_stop(host_server *host);

#endif
