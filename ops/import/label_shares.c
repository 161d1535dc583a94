/*
 * --max-deleted N% for a sync by label (by_label.h). The loader would limit each hidden table, which may have a single row.
 * So the pass limits each name instead, if it identifies all rows itself. The basis keeps these counts true.
 */
#include "adapters/load/load_sync.h"
#include "ops/import/by_label.h"

bool lab_limits_shares(const lab_pass *pass)
{
    const co_load_options *options = &pass->job->options;
    bool does = pass->mode == CO_LOAD_SYNC && options->max_deleted.is_share &&
                options->max_deleted.value < CO_LOAD_ALL && !options->where;

    for (const lab_input *input = pass->inputs; does && input < pass->inputs + pass->input_count; input++)
        for (uint32_t i = 0; i < input->source->part_count; i++)
            does &= !input->source->type && !input->source->alias && st_has_generated_key(input->source->parts[i].type);
    return does;
}

sluice_status lab_count_remaining(lab_pass *pass, sluice_error *err)
{
    const st_element node = pass->element.stored;

    for (lab_input *input = pass->inputs; input < pass->inputs + pass->input_count; input++) {
        if (input->edge != pass->input->edge)
            continue;
        bool belongs = input->edge && strcmp(input->labels.names[0], pass->input->labels.names[0]) == 0;
        if (!input->edge)
            PF_TRY(st_source_has_row(input->source, node.reader->type, node.place, &belongs, err));
        input->remaining += belongs;
    }
    return SLUICE_OK;
}

typedef struct census {
    st_source *source;
    uint64_t rows;
} census;

static sluice_status count_row(void *context, st_element row, sluice_error *err)
{
    census *c = context;
    bool belongs = false;

    PF_TRY(st_source_has_row(c->source, row.reader->type, row.place, &belongs, err));
    c->rows += belongs;
    return SLUICE_OK;
}

sluice_status lab_check_shares(lab_pass *pass, sluice_error *err)
{
    co_load_limit *limit = &pass->job->options.max_deleted;

    for (const lab_input *input = pass->inputs; input < pass->inputs + pass->input_count; input++) {
        census stored = {input->source, 0};
        if (input > pass->inputs && strcmp(input->name, input[-1].name) == 0)
            continue;
        for (uint32_t i = 0; i < input->source->part_count; i++)
            PF_TRY(
                lab_each_row(pass->job, pass->snapshot, input->source->parts[i].type->table, count_row, &stored, err));
        if (stored.rows > input->remaining) /* the loader refuses a repeated node */
            PF_TRY(load_sync_check_share(limit, input->name, stored.rows - input->remaining, stored.rows, err));
    }
    limit->value = CO_LOAD_ALL;
    return SLUICE_OK;
}
