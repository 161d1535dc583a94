/*
 * Recovery completes or discards the writes of processes that have died (docs/internals/protocol.md "Recovery").
 *
 * An intent is the durable record of a write in progress. The file GRAPH/intents has 64 slots of 32 KiB for them. A
 * writer holds its slot's lock from arming the intent until retiring it. If recovery can take that lock, the owner has
 * died or abandoned the write. Recovery never touches an intent whose owner still holds the lock.
 */
#ifndef COORD_RECOVERY_RECOVER_H
#define COORD_RECOVERY_RECOVER_H

#include "coord/base/adapter.h"
#include "coord/base/request.h"
#include "store/read/snapshot.h"

typedef enum co_recover_mode { CO_RECOVER_PROBE, CO_RECOVER_AUTOMATIC, CO_RECOVER_FULL } co_recover_mode;

typedef struct co_recovered { /* one line of `sluice recover` */
    pf_id operation, commit;
    uint32_t slot;
    char kind[16];
    char stage[16];          /* armed, confirmed, unreadable */
    char classification[24]; /* published, branch-gone, unconfirmed, roll-forward, invalid, quarantined, live */
    char action[24];         /* none, retire, publish, discard, undo, quarantine */
    char outcome[24];        /* resolved, kept, pending */
} co_recovered;
typedef sluice_status co_recovered_fn(void *context, const co_recovered *line, sluice_error *err);

/* Resolves every intent of a dead owner that overlaps the given branch and tables. Incarnation 0 means all branches,
 * and NULL `tables` means all tables. Fails with RECOVERY_REQUIRED if an overlapping intent cannot be resolved.
 * CO_RECOVER_PROBE only reports, and changes nothing. `each` may be NULL. */
sluice_status co_recover(st_graph *graph, co_recover_mode mode, uint64_t incarnation, const uint64_t *tables,
                         uint32_t table_count, co_recovered_fn *each, void *context, sluice_error *err);

#endif
