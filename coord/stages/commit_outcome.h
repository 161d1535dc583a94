/*
 * Finds out whether a write committed, from outside it: for a supervisor whose worker died, or for a retry.
 */
#ifndef COORD_STAGES_COMMIT_OUTCOME_H
#define COORD_STAGES_COMMIT_OUTCOME_H

#include "coord/base/request.h"
#include "store/state/state.h"

typedef struct co_commit_outcome {
    bool committed; /* and acknowledged; else it is not, and never will be */
    pf_id commit;
    uint64_t incarnation; /* of the branch that was checked; 0: there is none of this name */
} co_commit_outcome;

/* Recovers the intents of dead writers, and then looks for the operation on the named branch. A missing branch has no
 * commits. Every process that used the operation id must have exited. An error means that the outcome is still unknown. */
sluice_status co_find_commit_outcome(st_graph *graph, const char *branch, const pf_id *operation,
                                     co_commit_outcome *ret_outcome, sluice_error *err);

/* The operation's receipt in a branch's log as it is now. It takes no lock and settles nothing, so the answer is not
 * final. The graph may be read-only, and owns *ret_log. */
sluice_status co_peek_receipt(st_graph *graph, uint64_t incarnation, const pf_id *operation, st_log **ret_log,
                              bool *ret_found, st_receipt *ret_receipt, sluice_error *err);
/* The same, by the branch's name. A nil operation has no receipt. Neither has a branch that is missing, misnamed or
 * damaged: such a fault lasts, so the write that follows creates the branch or reports the fault. */
sluice_status co_peek_receipt_by_name(st_graph *graph, const char *branch, const pf_id *operation, st_log **ret_log,
                                      bool *ret_found, st_receipt *ret_receipt, sluice_error *err);
/* The first parent and the clock of a receipt's commit, from which a retry computes its result again. */
sluice_status co_commit_origin(st_graph *graph, const co_receipt *receipt, pf_id *ret_parent, int64_t *ret_clock_us,
                               sluice_error *err);
/* Makes a committed generation visible to the handle. A member of a commit queue has not read those of its leader. */
sluice_status co_reach_generation(st_graph *graph, uint64_t incarnation, uint64_t generation, sluice_error *err);

#endif
