/*
 * Keeps other writers out of a graph that only its host may write, also while that host is down.
 *
 * The *guard* is the file cache/guard (docs/internals/format.md). It names the host by its control socket, and admits only the
 * processes that act for that host. host/catalog/guards.h says when a host sets it.
 *
 * Invariants:
 *
 *   1. A guard names the directory or the address of its graph. In a copy of the files it therefore means nothing.
 *   2. A guard that cannot be read, as after a full disk, admits every host and no other writer.
 *   3. On an object store it is part of ROOT, so a transaction that has checked it cannot commit once it has changed.
 */
#ifndef STORE_GRAPH_GUARD_H
#define STORE_GRAPH_GUARD_H

#include "platform/volume/volume.h"

#define ST_GUARD_NOT_YET INT64_MAX /* as `copied_since_us`: the host will store that time later */

typedef struct st_guard {
    bool is_set;
    /* Since then, the host has acknowledged only copied writes. 0: it acknowledges others too. */
    int64_t copied_since_us;
    char host[128]; /* empty: the guard cannot be read */
    char name[256]; /* of the graph at that host */
} st_guard;

/* From now on this process, and each that it forks, acts for the host with this socket. Call it before any thread starts. */
void st_guard_act_for(const char *host);
bool st_guard_admits(const st_guard *guard); /* this process? */
uint64_t st_guard_hash_actor(void);          /* equal in processes that the same guards admit */

st_guard st_guard_read(pf_volume *volume);
/* Sets the guard, or removes it unless `is_set`. On an object store this is a transaction; in a directory it flushes nothing. */
sluice_status st_guard_store(pf_volume *volume, const st_guard *guard, sluice_error *err);
sluice_status st_guard_flush(pf_volume *volume, sluice_error *err); /* makes that change durable in a directory too */
sluice_status st_guard_check(pf_volume *volume, sluice_error *err); /* FENCED unless it admits this process */

#endif
