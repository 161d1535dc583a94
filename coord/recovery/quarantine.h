/*
 * The quarantine holds intents that this program cannot read or verify. Recovery moves them there so that they do not
 * use up the intent slots (row 6 in docs/internals/protocol.md "Recovery").
 *
 * Each file is an exact copy of the slot's 32 KiB. Its name is quarantine/<commit id>.intent, or
 * quarantine/slot-<n>-<hash>.intent if even the scope header, which names the branch and the tables, is damaged.
 *
 * Until an operator removes the file, writes that overlap its scope fail with RECOVERY_REQUIRED, and the error names
 * the file. An intent without a readable scope blocks only operations that recover all branches first. These include
 * gc, purge, `sluice recover`, and creating or deleting a branch (co_branch_settle). Reads are never blocked.
 */
#ifndef COORD_RECOVERY_QUARANTINE_H
#define COORD_RECOVERY_QUARANTINE_H

#include "coord/intent/intent.h"
#include "locks/oslock.h"

typedef struct co_quarantined {
    char name[80]; /* below quarantine/ */
    bool scope_known;
    co_scope scope;
} co_quarantined;

/* Durably copies the slot, which the caller holds, into the quarantine, and then frees it. It can be repeated after a
 * crash. */
sluice_status co_quarantine_put(st_graph *graph, lk_lockfile *graph_locks, co_slot *slot, bool scope_known,
                                const co_scope *scope, pf_deadline deadline, sluice_error *err);
/* Lists the quarantined intents in the order of their file names. */
typedef sluice_status co_quarantine_fn(void *context, const co_quarantined *item, sluice_error *err);
sluice_status co_quarantine_list(st_graph *graph, co_quarantine_fn *each, void *context, sluice_error *err);

#endif
