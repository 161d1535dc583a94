/*
 * The rows that alignment rewrites (merge_align.h), whose invariants are cited here.
 */
#ifndef ADAPTERS_MERGE_TWINS_MERGE_MOVES_H
#define ADAPTERS_MERGE_TWINS_MERGE_MOVES_H

#include "adapters/merge/base/merge_element.h"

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

/* merge_twins.c: appends the moves that give twins one key. */
sluice_status mrg_find_twins(mrg_job *job, mrg_moves *moves, sluice_error *err);

#endif
