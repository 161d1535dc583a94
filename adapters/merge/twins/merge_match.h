/*
 * Which new rows of the source and the target are twins (merge_twins.h). Neither has a declared key, edges have the same
 * endpoints, and the first of these steps that applies decides:
 *
 * | step | the rows                                                                      | file             |
 * |------|-------------------------------------------------------------------------------|------------------|
 * | 1    | have the same value of a unique rule, in an open graph                        | merge_match.c    |
 * |      | or are equal parallel relationships that syncs have added                     | merge_parallel.c |
 * | 2    | were made by MERGE from the same labels and properties, which both still have | merge_match.c    |
 * | 3    | agree in a pattern that the caller has named (merge_named.h)                  | merge_match.c    |
 * | 4    | are as in 2, but edges in opposite directions, and neither pattern had one    | merge_match.c    |
 * | 5    | were made by MERGE as the same node of equal paths                            | merge_paths.c    |
 * | 6    | were made by MERGE, and the pattern of one matches only the other             | merge_spelled.c  |
 * | 7    | likewise, where that pattern is a path                                        | merge_embedded.c |
 *
 * Steps 6 and 7 only **propose** pairs. A proposal is fused if the MERGEs match in both orders (merge_orders.c), unless another
 * gives one of its rows a different twin. Equal rows that stay apart are a conflict (merge_alike.c).
 */
#ifndef ADAPTERS_MERGE_TWINS_MERGE_MATCH_H
#define ADAPTERS_MERGE_TWINS_MERGE_MATCH_H

#include "adapters/merge/base/merge_named.h"
#include "adapters/merge/twins/merge_pattern.h"

#define MRG_TOO_MANY_PATHS "the paths that MERGE made were not all compared; that needs more --memory"

/* Why two rows are not fused. */
typedef enum mrg_obstacle {
    MRG_NO_OBSTACLE,
    MRG_NO_PATTERN,
    MRG_NO_KEY,
    MRG_TOO_WIDE,
    MRG_AMBIGUOUS,
    MRG_OPPOSITE,
    MRG_PARTIAL
} mrg_obstacle;

typedef struct mrg_proposal {
    mrg_ref rows[MRG_ANCESTORS]; /* per side */
    uint64_t names[MRG_ANCESTORS];
    mrg_obstacle obstacle;
} mrg_proposal;

typedef struct mrg_link { /* a relationship that MERGE made together with a node that is new */
    mrg_ref row;
    mrg_ref nodes[2];     /* its new endpoints; the place of another is ST_NOWHERE */
    uint64_t name, bound; /* of a new endpoint, and of the other one if that is not new */
    uint64_t id, sum, hash;
    uint64_t order; /* the largest id of the nodes that were made with it */
    st_pattern_link shape;
    bool has_pattern, gave_up;
    size_t path;           /* the same for the links of one MERGE */
    struct mrg_link *next; /* in one of the lists of a path */
} mrg_link;

typedef struct mrg_matcher {
    mrg_twins *all;
    bool edges;
    uint32_t smaller; /* the side that has added fewer rows */
    mrg_terms terms;
    PF_ARRAY(mrg_named) named;
    PF_ARRAY(mrg_link) links;
    bool are_links_sorted, has_noted_paths; /* by path; mrg_note_embedded_paths has run */
    mrg_shapes link_shapes;
    st_row_set **path_nodes;                  /* that MERGE made with a link, arranged like mrg_twins.added */
    st_row_set **patterned;                   /* likewise, the added rows whose ids may record a pattern */
    PF_ARRAY(mrg_proposal) proposals, doubts; /* without an obstacle, and with MRG_TOO_WIDE */
    pf_number_map matches;                    /* merge_orders.c: which row's MERGE matches which other row */
    struct mrg_advice *advice;                /* merge_alike.c */
} mrg_matcher;

/* merge_match.c */
typedef struct mrg_pairing mrg_pairing; /* a join that fuses rows with equal hashes, first come first served */
typedef sluice_status mrg_offers_fn(mrg_pairing *pairing, void *context, uint32_t side, sluice_error *err);
sluice_status mrg_pair_up(mrg_matcher *m, uint64_t parts, mrg_offers_fn *offers, void *context, sluice_error *err);
/* `id`: the row's, if its pattern is to be verified; else 0. */
sluice_status mrg_offer(mrg_pairing *pairing, mrg_ref row, uint64_t hash, uint64_t id, sluice_error *err);
/* Calls `each` with the hash of each value that an added row of the side has under a unique rule. */
typedef sluice_status mrg_unique_fn(void *context, mrg_ref row, uint64_t hash, sluice_error *err);
sluice_status mrg_visit_unique(const mrg_matcher *m, uint32_t side, mrg_unique_fn *each, void *context,
                               sluice_error *err);
/* Do the caller's patterns say what identifies both rows, and do the rows agree in one of them? */
sluice_status mrg_compare_named(mrg_matcher *m, const mrg_ref rows[MRG_ANCESTORS], bool *ret_named, bool *ret_agree,
                                sluice_error *err);

/* merge_parallel.c: it also removes from m->patterned the relationships that have become one of several. */
sluice_status mrg_match_parallels(mrg_matcher *m, uint64_t parts, sluice_error *err);

/* merge_paths.c: fills links, link_shapes and path_nodes, and does step 5. */
sluice_status mrg_match_equal_paths(mrg_matcher *m, sluice_error *err);

/* merge_spelled.c */
sluice_status mrg_was_merged(mrg_matcher *m, mrg_ref row, bool *ret_was, sluice_error *err); /* made by a MERGE */
/* Does nothing unless both rows are new. */
sluice_status mrg_propose(mrg_matcher *m, mrg_ref a, mrg_ref b, mrg_obstacle obstacle, sluice_error *err);
/* Fuses the proposals that do not compete, and leaves only those in m->proposals. The caller empties it. */
sluice_status mrg_settle_proposals(mrg_matcher *m, sluice_error *err);
sluice_status mrg_match_patterns(mrg_matcher *m, sluice_error *err); /* step 6 */

/* merge_embedded.c */
sluice_status mrg_match_embedded_paths(mrg_matcher *m, sluice_error *err); /* step 7 */

/* Only notes what paths would match if all proposals were fused, the present ones and those that it would make. */
sluice_status mrg_note_embedded_paths(mrg_matcher *m, sluice_error *err);

/* merge_orders.c */
/* Notes that the MERGE that made the first row would have found the second one instead. */
sluice_status mrg_note_match(mrg_matcher *m, mrg_ref pattern, mrg_ref matched, sluice_error *err);
sluice_status mrg_seek_other_orders(mrg_matcher *m, sluice_error *err); /* before the proposals are judged */
sluice_status mrg_judge_order(mrg_matcher *m, const mrg_proposal *proposal, bool *ret_fuses, sluice_error *err);

/* merge_alike.c */
/* Notes that two new rows stay apart. */
sluice_status mrg_advise(mrg_matcher *m, const mrg_ref rows[MRG_ANCESTORS], mrg_obstacle obstacle, sluice_error *err);
/* After the last step: finds the equal rows that remain, and adds all that were noted to the merge's result. */
sluice_status mrg_report_alike(mrg_matcher *m, sluice_error *err);
void mrg_advice_free(struct mrg_advice *advice); /* NULL allowed */

#endif
