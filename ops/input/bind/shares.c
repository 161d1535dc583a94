/*
 * The share of its rows that a sync by label may delete (leader.h). The loader would limit each hidden table, which may have a single row.
 * So the binder limits each name instead, if it identifies all rows itself. The count of matched rows is true while the binding holds.
 */
#include "adapters/load/load_limit.h"
#include "ops/input/bind/leader.h"
#include "store/labels/element_text.h"

bool bind_limits_shares(const bind_state *binder)
{
    const co_load_options *options = &binder->job->options;
    const co_load_limit *limit = &options->max_deleted;
    const bool is_share = !limit->text || (limit->is_share && limit->value < CO_LOAD_ALL);

    if (binder->mode != CO_LOAD_SYNC || !is_share || options->where)
        return false;
    for (const bind_input *input = binder->inputs; input < binder->inputs + binder->input_count; input++)
        for (uint32_t i = 0; i < input->source->part_count; i++)
            if (input->source->type || input->source->alias || !st_has_generated_key(input->source->parts[i].type))
                return false;
    return true;
}

/* The first input from *next on whose name covers the current element, or their count. Rows with the same labels share the answer,
 * which spares each row a pass over all names. */
static sluice_status find_covering(bind_state *binder, uint64_t labels, uint32_t *next, sluice_error *err)
{
    const uint64_t question = bind_question(BIND_COVERING_NAME, labels, *next);
    const size_t known = pf_number_map_find(&binder->facts, question);

    if (known != PF_NO_POSITION) {
        *next = (uint32_t)known;
        return SLUICE_OK;
    }
    for (; *next < binder->input_count; ++*next) {
        const bind_input *input = &binder->inputs[*next];
        if (!input->starts_name || input->edge != binder->input->edge)
            continue;
        bool belongs = input->edge && input->label_hash == binder->input->label_hash;
        if (!input->edge)
            PF_TRY(bind_has_row(binder, input->source, binder->element.stored, &belongs, err));
        if (belongs)
            break;
    }
    return pf_number_map_add(&binder->facts, question, *next, err);
}

sluice_status bind_count_remaining(bind_state *binder, int change, sluice_error *err)
{
    uint64_t labels = binder->input->label_hash;

    if (!binder->input->edge) {
        PF_TRY(st_element_hash_labels(binder->element.stored, &labels, err));
        st_reader_limit_unpacked(binder->element.stored.reader, (uint32_t)(binder->element.stored.place >> 32),
                                 &binder->row_bytes);
    }
    for (uint32_t i = 0; i < binder->input_count; i++) {
        PF_TRY(find_covering(binder, labels, &i, err));
        if (i < binder->input_count)
            binder->task->remaining[i] += change;
    }
    return SLUICE_OK;
}

static uint64_t count_rows(const bind_state *binder, const bind_input *name)
{
    uint64_t rows = 0;

    for (const bind_input *input = binder->inputs; input < binder->inputs + binder->input_count; input++)
        if (input->edge == name->edge && input->label_hash == name->label_hash)
            rows += input->rows;
    return rows;
}

sluice_status bind_check_shares(load_job *job, st_snapshot *base, sluice_error *err)
{
    const bind_state *binder = job->binding;

    PF_TRY(bind_check_covered(binder->request->job, base, BIND_ALWAYS, err));
    for (size_t i = 0; i < binder->leader->unfilled.count; i++)
        PF_TRY(bind_check_unfilled(binder, &binder->leader->unfilled.items[i], base, err));
    for (const bind_input *input = binder->inputs; input < binder->inputs + binder->input_count; input++)
        if (input->starts_name && input->lists_connections)
            PF_TRY(bind_check_connections(binder, input, base, err));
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
        if (stored <= remaining) /* the loader refuses a repeated node */
            continue;
        const uint64_t rows = input->edge ? count_rows(binder, input) : 0;
        const load_loss loss = {input->name, stored, stored - remaining, rows > remaining ? rows - remaining : 0,
                                .has_key = !input->edge};
        PF_TRY(load_limit_check_share(&binder->job->options, loss, err));
    }
    return SLUICE_OK;
}
