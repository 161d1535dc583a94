/*
 * The members of a load's result that cause warnings, and the review of a plan by them (co_load_review in load.h).
 *
 * A plan leaves those facts in the spool, under its commit id. One function reads them: in the leader before the plan can
 * commit, and in the owner after the commit or the refusal.
 */
#ifndef ADAPTERS_LOAD_LOAD_REVIEW_H
#define ADAPTERS_LOAD_LOAD_REVIEW_H

#include "adapters/load/load_job.h"

/* The leader: sets `outcome`, `layout`, `unknown`, `rounded` and `respelled` from its last plan. */
void load_answer_plan(const load_job *job, load_answer *answer);
/* Sets `unknown`, `rounded`, `emptied`, `bare` and `respelled`. */
sluice_status load_read_doubts(const load_spec *spec, const wk_spool *spool, const load_answer *answer,
                               co_load_result *result, sluice_error *err);

/* The leader, as the last step of a plan. */
sluice_status load_review_plan(load_job *job, sluice_error *err);
/* The owner, after the job has failed: if the review has refused a plan, passes that to its `report`. */
sluice_status load_report_refused(st_graph *graph, const load_spec *given, sluice_error *err);
/* Fails at a total or the like in a CSV input, once its rows are staged. An input with skipped rows is exempt, since that row is
 * usually one of them. */
sluice_status load_refuse_odd_rows(load_job *job, sluice_error *err);

#endif
