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
 *   5. A closed type cannot spill a value that does not convert. If no merge can take that row, because it is an ancestor's or
 *      the source has not changed it, its columns keep their own types (merge_convert.h). Otherwise it is a conflict.
 */
#ifndef ADAPTERS_MERGE_MERGE_ALIGN_H
#define ADAPTERS_MERGE_MERGE_ALIGN_H

#include "adapters/merge/merge_element.h"

typedef struct mrg_respill { /* a dropped column of an ancestor, and the rows that show its value as spilled */
    uint32_t property;       /* in the ancestor's own type */
    st_row_set *places;
} mrg_respill;
typedef PF_ARRAY(mrg_respill) mrg_respills;

typedef struct mrg_move {
    uint32_t side;     /* mrg_stored_side */
    uint32_t from, to; /* types of the merged schema */
    bool displaced;    /* some values have columns or names that only the side's own schema has */
    bool keeps_types;  /* invariant 5 */
    bool rewired[2];   /* this endpoint gets the key in `ends` */
    bool reversed;     /* after that, the endpoints change places */
    uint64_t place;
    uint64_t row_id, id, ends[2];
    uint64_t token;               /* to add to `_twins`, or 0 */
    uint64_t assumed;             /* the token of its new key, which `_twins` then need not list; or 0 */
    const mrg_respills *respills; /* of its table, if it is displaced */
} mrg_move;
typedef PF_ARRAY(mrg_move) mrg_moves;

sluice_status mrg_side_reader(const mrg_job *job, uint32_t side, uint32_t type, st_table_reader **ret_reader,
                              sluice_error *err);
/* merge_dropped.c: appends those of a type of the merged schema. The caller frees the sets, also on failure. */
sluice_status mrg_find_respills(mrg_job *job, uint32_t ancestor, const st_type_def *type, mrg_respills *respills,
                                sluice_error *err);
/* merge_twins.c: appends the moves that give twins one key. */
sluice_status mrg_find_twins(mrg_job *job, mrg_moves *moves, sluice_error *err);

#endif
