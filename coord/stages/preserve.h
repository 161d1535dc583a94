/*
 * Saves what a commit would otherwise make a table lose, whatever its adapter.
 *
 * A commit that replaces all files of a table notes the table's compression (store/fragment/compression.h).
 *
 * A commit that drops a property moves the table's rows from the log into a file, which still has the column. Compaction
 * leaves such files alone, whereas a later fold would discard the values. So whether a merge can restore the property
 * (adapters/merge/schema/merge_restored.c) does not depend on when the table is compacted. Like any fold, this one is omitted if
 * resources are short, and by recovery. It is also omitted if it would itself change which rows have dropped columns,
 * because the merge takes that for a conflict.
 */
#ifndef COORD_STAGES_PRESERVE_H
#define COORD_STAGES_PRESERVE_H

#include "coord/stages/run.h"

/* For a complete plan, before co_run_compact. */
sluice_status co_run_preserve(co_run *run, sluice_error *err);

static inline bool co_is_shortage(sluice_status status)
{
    return status == SLUICE_RESOURCE_LIMIT || status == SLUICE_NO_SPACE || status == SLUICE_QUOTA;
}

#endif
