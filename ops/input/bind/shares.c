/*
 * --max-deleted N% for a sync by label (leader.h). The loader would limit each hidden table, which may have a single row.
 * So the binder limits each name instead, if it identifies all rows itself. The count of matched rows is true while the binding holds.
 */
#include "adapters/load/sync/load_sync.h"
#include "ops/input/bind/leader.h"

bool bind_limits_shares(const bind_state *binder)
{
    const co_load_options *options = &binder->job->options;

    if (binder->mode != CO_LOAD_SYNC || !options->max_deleted.is_share || options->max_deleted.value >= CO_LOAD_ALL ||
        options->where)
        return false;
    for (const bind_input *input = binder->inputs; input < binder->inputs + binder->input_count; input++)
        for (uint32_t i = 0; i < input->source->part_count; i++)
            if (input->source->type || input->source->alias || !st_has_generated_key(input->source->parts[i].type))
                return false;
    return true;
}

sluice_status bind_count_remaining(bind_state *binder, int change, sluice_error *err)
{
    for (uint32_t i = 0; i < binder->input_count; i++) {
        const bind_input *input = &binder->inputs[i];
        if (!input->starts_name || input->edge != binder->input->edge)
            continue;
        bool belongs = input->edge && input->label_hash == binder->input->label_hash;
        if (!input->edge)
            PF_TRY(bind_has_row(binder, input->source, binder->element.stored, &belongs, err));
        binder->task->remaining[i] += belongs ? change : 0;
    }
    return SLUICE_OK;
}

sluice_status bind_check_shares(load_job *job, st_snapshot *base, sluice_error *err)
{
    const bind_state *binder = job->binding;

    PF_TRY(bind_check_covered(binder->request->job, base, BIND_ALWAYS, err));
    for (uint32_t i = 0; binder->limits_shares && i < binder->input_count; i++) {
        const bind_input *input = &binder->inputs[i];
        const uint64_t remaining = (uint64_t)binder->leader->remaining[i];
        st_source *source = NULL;
        uint64_t stored = 0;
        if (!input->starts_name || input->source->part_count == 0)
            continue;
        PF_TRY(st_source_open_scope(base, &input->source->scope, &source, err));
        const sluice_status status = st_source_count(source, &stored, err);
        st_source_close(source);
        PF_TRY(status);
        if (stored > remaining) /* the loader refuses a repeated node */
            PF_TRY(
                load_sync_check_share(&binder->job->options.max_deleted, input->name, stored - remaining, stored, err));
    }
    return SLUICE_OK;
}
