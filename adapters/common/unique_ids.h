/*
 * A run names its unique tuple by an id. Ids are never reused along one line of schema changes, but a revert or another
 * branch may give the same id to another tuple. A list that moves to such a schema must not keep those runs.
 */
#ifndef ADAPTERS_COMMON_UNIQUE_IDS_H
#define ADAPTERS_COMMON_UNIQUE_IDS_H

#include "store/schema/schema.h"
#include "store/state/state.h"

/* Has `other` (NULL allowed) this tuple of `type` under the same id? */
bool ad_shares_unique(const st_type_def *type, const st_unique *unique, const st_type_def *other);
/* Are the runs of a list of `before` (NULL: the schema lacks the type) right for `after` and the types that follow it? */
bool ad_runs_stay_valid(const st_table_list *list, const st_type_def *before, const st_type_def *after);

#endif
