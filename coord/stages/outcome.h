/*
 * The search for an operation's outcome: has this process, a dead predecessor or a concurrent retry committed it?
 *
 *   when                          where                                                  function
 *   B, the first time             the branch's receipts; for a generated id, only the    co_outcome_in_log
 *                                 log after the job's first base, if it has an attempt
 *   B, after a restart            the log after the last search                          co_outcome_in_log
 *   B and G, for a new branch     the receipts in control/, and the ref                  co_outcome_in_control
 *   D and G                       the log after the last search (co_arbitrate)           co_outcome_accept
 *   a queued offer is withdrawn   the log after the offer's watermark                    co_outcome_of_offer
 *   a write with a caller's id    intents, then as in B                                  co_outcome_after_failure
 *     fails, or one that was offered on an object store
 *   the writer's process is gone  recovery, then the receipts of a durable log           commit_outcome.h
 *
 *   finding                                                     result                   committed
 *   a commit of the same request                                its receipt, once durable    true
 *   a commit of another request, under a caller's id            IDEMPOTENCY_CONFLICT         false
 *   the same request in the ledger, without its metadata        IDEMPOTENCY_CONFLICT         true
 *   nothing, but the id's own time is before the receipts       IDEMPOTENCY_CONFLICT         unknown
 *   nothing, before the write has failed                        the write goes on            false
 *   nothing after a failure, and no intent of the operation,    the failure                  false
 *     no unreadable intent, no leader that is publishing
 *     offers, and no suspect log
 *   anything else after a failure, or the search fails          the failure                  unknown
 *
 * Intents are listed before the log is read: an intent that has left its slot by then has its record in the log.
 */
#ifndef COORD_STAGES_OUTCOME_H
#define COORD_STAGES_OUTCOME_H

#include "coord/stages/run.h"

/* Ends the run with the receipt of a commit in its log. */
sluice_status co_outcome_accept(co_run *run, const co_found *found, bool repeated, sluice_error *err);
/* Ends the run with the receipt of a branch that its operation has created. */
void co_outcome_accept_branch(co_run *run, const st_control_receipt *receipt, bool repeated);

/* co_target.look_up and co_target.rule_out for an existing branch, */
co_stage_fn co_outcome_in_log;
sluice_status co_outcome_rule_out_in_log(co_run *run, sluice_status failed, bool *ret_none, sluice_error *err);
/* and for a new one. Its look-up fails with ALREADY_EXISTS if another operation has taken the name. */
co_stage_fn co_outcome_in_control;
sluice_status co_outcome_rule_out_in_control(co_run *run, sluice_status failed, bool *ret_none, sluice_error *err);
/* Is the run's operation the first commit of the branch that it wants to create? */
sluice_status co_outcome_has_created(const co_run *run, bool *ret_has, sluice_error *err);

/* After the run has withdrawn the offer that it posted at watermark `since`. With `fences`, it first excludes a
 * leader's swap on an object store. */
sluice_status co_outcome_of_offer(co_run *run, uint64_t since, bool fences, sluice_error *err);
/* With nothing armed any more. Returns `failed`, or what the table above says instead. */
sluice_status co_outcome_after_failure(co_run *run, sluice_status failed, sluice_error *err);
/* For a run that has opened nothing: is it certain that its operation has no commit? */
bool co_outcome_is_none(co_run *run);
/* A key conflict is often caused by the same request under another id. Names that commit in the error's hint. */
void co_outcome_hint_at_twin(co_run *run, sluice_error *err);

#endif
