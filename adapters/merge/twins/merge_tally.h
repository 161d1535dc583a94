/*
 * A join of the rows that the two sides have added. Each row claims some hashes, and the join counts the rows of each side
 * that claim one.
 *
 * The hashes of the **build** side are held in memory. If they exceed its share, a Bloom filter first drops the rows of both
 * sides that cannot meet, and the rest are joined in parts. So unrelated rows are read at most three times.
 */
#ifndef ADAPTERS_MERGE_TWINS_MERGE_TALLY_H
#define ADAPTERS_MERGE_TWINS_MERGE_TALLY_H

#include "adapters/merge/twins/merge_twins.h"

typedef struct mrg_meeting { /* a hash that rows of both sides claim */
    uint64_t hash;
    mrg_ref rows[MRG_ANCESTORS]; /* per side, the first that is not paired yet; else the first */
    uint32_t counts[MRG_ANCESTORS];
    bool paired[MRG_ANCESTORS];
} mrg_meeting;

typedef struct mrg_tally mrg_tally;
typedef sluice_status mrg_claim_fn(mrg_tally *tally, void *context, mrg_ref row, const mrg_identity *identity,
                                   sluice_error *err);
typedef sluice_status mrg_judge_fn(void *context, const mrg_meeting *meeting, sluice_error *err);

typedef struct mrg_tally_plan {
    bool edges;
    uint32_t build;
    st_row_set *const *rows[MRG_ANCESTORS]; /* per side, those that claim, arranged like mrg_twins.added */
    st_row_set *const *skipped;             /* likewise, exceptions among them; may be NULL */
    const bool *done;                       /* per type: its rows need not be read any more; may be NULL */
    mrg_claim_fn *claim; /* calls mrg_claim for each of a row's hashes. The build side's rows come first */
    mrg_judge_fn *judge;
    void *context;
} mrg_tally_plan;

sluice_status mrg_claim(mrg_tally *tally, uint64_t hash, sluice_error *err);
/* Judges each meeting once. */
sluice_status mrg_tally_run(mrg_twins *all, const mrg_tally_plan *plan, sluice_error *err);

#endif
