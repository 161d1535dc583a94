/*
 * Keeps the guard (store/graph/guard.h) on exactly those graphs that only this host may write: the read-only ones, and
 * those whose writes it acknowledges once they are copied. A guest sets no guard, and is refused by them.
 *
 * The guards are derived from the settings. The supervisor checks a graph's guard when it opens the graph and whenever it takes
 * its settings, so before it answers the request that changed them. A guard stays when the host exits, and on a removed tenant.
 * It goes when a reload takes a listed graph off the list. A restore or promotion guards the graphs that the supervisor has yet to
 * open (host/backup/writers.c).
 *
 * The supervisor does not talk to an object store, so there a child does the work. A start or reload waits briefly for it. A
 * guard in the graph's home (host/disk/bucket.h) notes that the graph may have one, so other graphs cost no request.
 *
 * Nor does the supervisor flush. Another child flushes each guard that it has changed, or has found in place for the first time.
 * A reply that confirms a tenant's settings waits for that child, and a start or reload waits briefly. Such a reply or reload
 * fails if a guard could not be stored, or if one in a directory is not flushed in time. An object store that is only slow
 * fails no reload, since each reload begins with all of its graphs again.
 *
 * Crash rule: each start sets the guards that are missing or out of date, and flushes all that are needed. After any failure, all
 * guards are checked again a little later.
 */
#ifndef HOST_CATALOG_GUARDS_H
#define HOST_CATALOG_GUARDS_H

#include "host/base/host.h"

void host_guard_update(host_server *host, host_graph *graph);
void host_guards_settle(host_server *host); /* while the graphs that leave are still listed */
sluice_status host_guards_check(const host_server *host, sluice_error *err); /* for a reload, once they have settled */
void host_guards_tick(host_server *host);
void host_guards_close(host_server *host); /* flushes what is left */

#endif
