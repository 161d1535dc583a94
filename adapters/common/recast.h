/*
 * A recast snapshot (st_snapshot_recast) whose tables are not all those of its origin: the state that a plan would commit.
 */
#ifndef ADAPTERS_COMMON_RECAST_H
#define ADAPTERS_COMMON_RECAST_H

#include "platform/arena.h"
#include "store/read/snapshot.h"

/* Makes `cast` show the table as `other` has it, or empty if `other` is NULL. Call it before the table is read. `other`
 * and the arena must outlive the last read. */
sluice_status ad_recast_table(st_snapshot *cast, uint64_t table, const st_snapshot *other, pf_arena *arena,
                              sluice_error *err);
/* Likewise for the rows of `stored`, as an edit that rewrites their table lists them. */
sluice_status ad_recast_edit(st_snapshot *cast, const st_edit *edit, const st_snapshot *stored, pf_arena *arena,
                             sluice_error *err);

#endif
