/*
 * Holds a job in its graph's queue, without a worker slot, until the host has the commits that its bookmarks name.
 *
 * A bookmark is only a commit's id, with the time in it. A host that lacks the commit cannot tell whether it is on its
 * way, or belongs to another graph, a deleted branch, expired history or a lost machine. So a bookmark is *settled*
 * either when a runner finds the commit, or when waiting cannot bring it:
 *
 *   primary            it issued the bookmark, or it has owned the archive at a later time
 *   standby, "copied"  it has fetched the graph since the request arrived: the copy has every acknowledged commit
 *   standby, "local"   the same, but the fetch began after the primary has had ample time to copy the commit,
 *                      or after the commit was found in another graph
 *   fenced             it owned the archive at a later time
 *
 * Waiting proves nothing for a pending graph (host/disk/pending.h), whose copy may be ahead in any role.
 *
 * A job runs only when all its bookmarks are settled. Otherwise it fails, with WRITER_BUSY and the detail "bookmark".
 * Nothing here is durable, and forgetting a settled bookmark only costs time.
 */
#ifndef HOST_COPIER_BOOKMARKS_H
#define HOST_COPIER_BOOKMARKS_H

#include "host/base/host.h"

/* Before the job is admitted. `text` is the request's member "bookmarks", or NULL. */
sluice_status host_bookmarks_hold(host_server *host, host_job *job, const char *text, sluice_error *err);
/* The bookmark for the reply to a job that has succeeded; NULL if it has none. */
const pf_id *host_bookmarks_issue(host_server *host, const host_job *job);
void host_bookmarks_turn(host_server *host); /* before jobs are chosen */
void host_bookmarks_close(host_server *host);

#endif
