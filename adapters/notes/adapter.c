/*
 * The adapter of commits that change only notes (notes.h). It stages nothing and writes no intent, so there is nothing
 * to recover:
 *
 * | intent | in the branch's history | read set | what is done            |
 * |--------|-------------------------|----------|-------------------------|
 * | none   | not                     | -        | nothing: it never was   |
 * | none   | its commit              | -        | nothing: it is complete |
 */
#include "adapters/common/commit.h"
#include "adapters/notes/notes.h"
#include "adapters/registry.h"

typedef struct notes_job {
    co_notes_fn *patch;
    void *context;
} notes_job;

static sluice_status make_plan(void *context, co_write *write, sluice_error *err)
{
    const notes_job *job = context;

    PF_TRY(job->patch(job->context, st_snapshot_view(write->base), &write->delta, err));
    return ad_gate_branch(write, err);
}

const co_adapter ad_notes = {
    .kind = "notes",
    .version = 1,
    .arms = false,
    .replays = true,
    .retry_budget = 16,
    .plan = make_plan,
};

sluice_status co_notes_change(st_graph *graph, const co_request *request, wk_executor *executor, co_notes_fn *patch,
                              void *context, co_receipt *ret_receipt, sluice_error *err)
{
    return co_write_run(graph, request, NULL, executor, &ad_notes, &(notes_job){patch, context}, ret_receipt, err);
}
