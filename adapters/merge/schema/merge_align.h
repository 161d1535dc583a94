/*
 * Alignment. Two branches of an open graph can store one element under different keys, in different types and columns.
 * Before rows are compared, the source and the ancestors are made to show it as the target stores it. The rest of the
 * merge then goes by key and column. In a closed graph, this concerns twins and the columns that --evolve has added.
 *
 * Invariants:
 *   1. The target is never rewritten, and a rewritten side means the same to a statement as before, except that the
 *      twin of an undirected MERGE takes its leader's direction.
 *   2. Rewritten rows are in memory only, so they are copied and never adopted. Nothing here is durable.
 *   3. A row that gets another key gets another row id.
 *   4. If the merged schema cannot hold a row, job->grown is set, and alignment starts again under that schema.
 *      If it only gains empty columns `_twins`, and no row has been rewritten yet, the twins are not sought again.
 *   5. A closed type cannot spill a value that does not convert. If no merge can take that row, because it is an ancestor's or
 *      the source has not changed it, its columns keep their own types (merge_convert.h). Otherwise it is a conflict.
 */
#ifndef ADAPTERS_MERGE_SCHEMA_MERGE_ALIGN_H
#define ADAPTERS_MERGE_SCHEMA_MERGE_ALIGN_H

#include "adapters/merge/twins/merge_moves.h"

/* merge_dropped.c: appends those of a type of the merged schema. The caller frees the sets, also on failure. */
sluice_status mrg_find_respills(mrg_job *job, uint32_t ancestor, const st_type_def *type, mrg_respills *respills,
                                sluice_error *err);

#endif
