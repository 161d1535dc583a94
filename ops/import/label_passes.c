/*
 * Repeats a pass whose basis was lost to another commit (adapters/load/load_basis.h), so that the load finishes.
 *
 * After a loss, the next pass reserves what the last one read before it opens its snapshot. A load that creates its branch starts
 * that branch at the commit that it matched instead. In the single and queued modes, even the first pass has admission.
 */
#include "ops/import/by_label.h"
#include "platform/process/watch.h"

#define PASSES_MAX 32u /* only writers that ignore reservations cause more than a few */

static sluice_status take_advance(imp_job *job, const co_loss *loss, co_advance **ret_advance, sluice_error *err)
{
    op_call *call = job->call;

    if (job->options.create_branch || (loss->count == 0 && st_graph_mode(job->graph) == ST_MODE_OPTIMISTIC))
        return SLUICE_OK;
    const co_request request = co_job_request(job->options.branch, &job->options.operation);
    PF_TRY(op_open(call, PF_WRITE, err));
    return co_advance_take(call->graph, &request, &(wk_executor){call->context, .cancelled = call->cancelled}, loss,
                           ret_advance, err);
}

/* job->basis is that of the last pass before, and of this one afterwards. */
static sluice_status open_basis(imp_job *job, bool again, st_snapshot **ret_snapshot, sluice_error *err)
{
    PF_TRY(imp_snapshot(job, ret_snapshot, err));
    const st_view *view = st_snapshot_view(*ret_snapshot);
    if (again && view->incarnation != job->basis.reads.incarnation)
        return pf_fail(err, SLUICE_READ_SET_CHANGED, "the branch was deleted and recreated");
    load_basis_free(&job->basis);
    job->basis = load_basis_of(view);
    job->basis.once = job->options.mode == CO_LOAD_OVERWRITE;
    job->options.basis = &job->basis;
    if (again && job->options.create_branch) {
        char *commit;
        IMP_NEW(job, commit, PF_ID_TEXT);
        pf_id_text(&view->head, commit);
        job->options.from = commit;
    }
    return SLUICE_OK;
}

sluice_status lab_run_passes(imp_job *job, lab_pass_fn *pass, void *context, co_load_result *result, sluice_error *err)
{
    const co_load_options options = job->options;
    load_basis *basis = &job->basis;

    for (co_loss loss = {0};;) {
        co_advance *advance = NULL;
        st_snapshot *snapshot = NULL;
        bool lost = false;
        sluice_status status = take_advance(job, &loss, &advance, err);
        const int64_t began_ns = pf_monotonic_ns();
        if (status == SLUICE_OK)
            status = open_basis(job, loss.count > 0, &snapshot, err);
        if (status == SLUICE_OK) {
            basis->advance = advance;
            status = pass(job, snapshot, context, result, err);
            lost = status == SLUICE_READ_SET_CHANGED && pf_id_is_nil(&options.if_head);
        }
        st_snapshot_close(snapshot);
        co_advance_close(advance);
        job->options = options;
        loss = (co_loss){loss.count + 1,       pf_monotonic_ns() - began_ns, &basis->reads,
                         basis->written.items, basis->written.count,         basis->grown};
        if (status == SLUICE_OK)
            result->receipt.restarts += loss.count - 1;
        if (!lost || loss.count == PASSES_MAX)
            return status;
        if (job->call->owns_process)
            pf_release_interrupts();
        pf_error_clear(err);
    }
}
