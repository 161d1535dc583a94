/*
 * Attaching small staged fragments, at the end of stage B.
 *
 * A large schema (store/schema/large.h) has thousands of tables with a few rows each, whose files and directories would
 * outweigh the rows. So whichever adapter has staged them, their live rows move into the record as row blocks.
 *
 * Invariants:
 *   1. An edit keeps its live rows in their order, with the row ids and commits that the plan gave them.
 *   2. A change set names only runs that its commit keeps.
 *
 * Crash rule: nothing is written or removed here. The intent's plan has the rows (coord/commit/plan.h). The files stay until
 * their attempt ends, since the read set and later plans may use them.
 */
#ifndef COORD_STAGES_ATTACH_H
#define COORD_STAGES_ATTACH_H

#include "coord/stages/run.h"

sluice_status co_write_attach_small(co_write *write, sluice_error *err);

#endif
