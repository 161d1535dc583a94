/*
 * The order of the binder's phases (bind.h). The leader runs each on the workers, and merges the results in order of the input. So the
 * first fault and the warnings do not depend on which task finishes first.
 */
#include "ops/input/bind/leader.h"
#include "ops/input/bind/verdicts.h"

void bind_leader_free(bind_leader *leader)
{
    if (!leader)
        return;
    free(leader->remaining);
    pf_buffer_free(&leader->notes);
    pf_number_map_free(&leader->subjects);
    load_emptied_free(&leader->emptied);
    free(leader->logs.items);
    st_schema_free(leader->schema);
    free(leader->retyped.items);
    free(leader->unfilled.items);
    bind_texts_free(&leader->connections);
    free(leader);
}

/* ---- results ---- */

static sluice_status take_notes(bind_leader *leader, co_result notes, sluice_error *err)
{
    while (notes.length > 0) {
        uint64_t subject;
        co_take_copy(&notes, &subject, sizeof subject);
        const co_result json = co_take(&notes);
        if (pf_number_map_find(&leader->subjects, subject) != PF_NO_POSITION)
            continue;
        PF_TRY(pf_number_map_add(&leader->subjects, subject, 0, err));
        PF_TRY(co_put(&leader->notes, json.data, json.length, err));
    }
    return SLUICE_OK;
}

static sluice_status take_own_notes(bind_state *binder, sluice_error *err)
{
    return take_notes(binder->leader, (co_result){binder->notes.data, binder->notes.length}, err);
}

static void add_summary(bind_summary *total, const bind_summary *own)
{
    total->names_by_value |= own->names_by_value;
    total->checks_values |= own->checks_values;
    if (own->ids.any) {
        bind_note_id(&total->ids, own->ids.least);
        bind_note_id(&total->ids, own->ids.greatest);
    }
    for (bind_list_kind kind = 0; kind < BIND_LISTS; kind++)
        total->listed[kind] += own->listed[kind];
}

static sluice_status take_result(bind_state *binder, bind_log task, co_result *result, sluice_error *err)
{
    bind_leader *leader = binder->leader;
    co_result notes, remaining;
    bind_summary summary;

    const sluice_status status = bind_result_take(result, &summary, &notes, &remaining, err);
    add_summary(&leader->total, &summary);
    PF_TRY(status);
    for (size_t i = 0; i < remaining.length / sizeof(int64_t); i++)
        leader->remaining[i] += ((const int64_t *)(const void *)remaining.data)[i];
    task.must_exist = summary.has_log;
    PF_TRY(PF_ARRAY_PUSH(&leader->logs, err, task));
    if (task.phase == &bind_pair_phase) {
        const co_result lines = co_take(result);
        PF_TRY(load_emptied_add_text(&leader->emptied, (st_datum){lines.data, lines.length}, err));
    }
    return take_notes(leader, notes, err);
}

/* `first` is the number of its first task. */
static sluice_status run_phase(bind_state *binder, const co_task_phase *phase, uint32_t first, uint32_t count,
                               sluice_error *err)
{
    const co_runner *runner = &binder->load->runner;
    pf_buffer buffer = {0};

    sluice_status status = co_phase_run(runner, phase, count, err);
    for (uint32_t i = 0; status == SLUICE_OK && i < count; i++) {
        co_result result;
        buffer.length = 0;
        status = co_result_read(runner, phase, i, &buffer, &result, err);
        if (status == SLUICE_OK)
            status = take_result(binder, (bind_log){phase, .task = first + i}, &result, err);
    }
    pf_buffer_free(&buffer);
    return status;
}

/* ---- the phases ---- */

static sluice_status identify_nodes(bind_state *binder, sluice_error *err)
{
    const bind_leader *leader = binder->leader;

    PF_TRY(run_phase(binder, &bind_list_phase, 0, (uint32_t)binder->slices.count, err));
    PF_TRY(bind_index_build(binder, BIND_STORED_NODES, &leader->total, err));
    return run_phase(binder, &bind_identify_phase, 0, binder->claim_count > 0 ? binder->node_tasks : 0, err);
}

static sluice_status bind_rows(bind_state *binder, sluice_error *err)
{
    bind_leader *leader = binder->leader;
    const uint32_t nodes = binder->node_tasks, edges = (uint32_t)binder->tasks.count - 1 - nodes;

    PF_TRY(st_schema_copy(binder->base, &leader->schema, err));
    PF_TRY(bind_resolve_nodes(binder, leader->schema, err));
    PF_TRY(take_own_notes(binder, err));
    PF_TRY(run_phase(binder, &bind_nodes_phase, 0, nodes, err));
    PF_TRY(bind_index_build(binder, BIND_LOADED_NODES, &leader->total, err));
    PF_TRY(run_phase(binder, &bind_seek_phase, nodes, binder->seek_tasks, err));
    PF_TRY(bind_index_build(binder, BIND_STORED_EDGES, &leader->total, err));
    PF_TRY(run_phase(binder, &bind_edges_phase, nodes, edges, err));
    if (leader->total.listed[BIND_CLAIMS] > 0) {
        const bind_exchange claims = bind_lists_of(binder, BIND_CLAIMS);
        PF_TRY(run_phase(binder, &bind_pair_phase, 0, binder->partitions[BIND_CLAIMS], err));
        PF_TRY(bind_lists_remove(&claims, err));
    }
    leader->is_complete = true;
    return bind_index_build(binder, BIND_CORRECTIONS, &leader->total, err);
}

/* An import of label sets needs the binder only if a shared type has some of them. */
static sluice_status takes_inputs_as_given(bind_state *binder, bool *ret_takes, sluice_error *err)
{
    *ret_takes = binder->request->binder.is_optional && !binder->has_shared_labels;
    for (uint32_t i = 0; *ret_takes && !binder->request->label_columns && i < binder->input_count; i++)
        PF_TRY(bind_is_plain(binder, &binder->inputs[i], ret_takes, err));
    return *ret_takes ? bind_labels_equal_tables(binder, binder->snapshot, ret_takes, err) : SLUICE_OK;
}

static sluice_status add_binding(const bind_state *binder, const st_view *base, uint32_t *ret_number, sluice_error *err)
{
    const bind_base head = {base->head, base->generation};
    pf_buffer bytes = {0};
    sluice_status status;

    PF_GOTO(status, done, co_put(&bytes, &head, sizeof head, err));
    status = co_input_add(&binder->load->runner, &bind_binding_input, bytes.data, bytes.length, ret_number, err);
done:
    pf_buffer_free(&bytes);
    return status;
}

/* The files of a binding to an earlier base are of no more use, since a base never returns. */
static sluice_status open_binding(bind_state *binder, const st_view *base, sluice_error *err)
{
    const co_runner *runner = &binder->load->runner;
    const uint32_t last =
        binder->generation < base->generation ? bind_binding_input.current(runner->context) : CO_NO_INPUT;
    uint32_t number;

    bind_leader_free(binder->leader);
    binder->leader = NULL;
    PF_TRY(add_binding(binder, base, &number, err));
    PF_TRY(co_input_open(runner, &bind_binding_input, number, err));
    if (last != CO_NO_INPUT)
        PF_TRY(bind_files_remove(&runner->spool, last, err));
    PF_TRY(PF_NEW(binder->leader, 1, err));
    PF_TRY(PF_NEW(binder->leader->remaining, binder->input_count, err));
    PF_TRY(bind_check_type_items(binder, err));
    return take_own_notes(binder, err);
}

sluice_status bind_lead(load_job *job, const st_snapshot *base, pf_buffer *layout, sluice_error *err)
{
    bind_state *binder;
    bool as_given = false;

    PF_TRY(bind_state_get(job, &binder, err));
    PF_TRY(co_phase_run(&job->runner, &bind_survey_phase, job->given->scan_count, err));
    PF_TRY(open_binding(binder, st_snapshot_view(base), err));
    PF_TRY(takes_inputs_as_given(binder, &as_given, err));
    if (as_given)
        return SLUICE_OK;
    PF_TRY(identify_nodes(binder, err));
    PF_TRY(bind_rows(binder, err));
    bind_remember_formats(binder);
    return bind_write_layout(binder, layout, err);
}
