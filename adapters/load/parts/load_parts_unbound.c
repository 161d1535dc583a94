/*
 * The commit of a load that has an unbound part (load_parts.h). It gathers the inputs of all parts in one temporary file, and
 * passes them to the loader in the order of the parts.
 *
 * Crash rule: that of an ordinary load. No file of the parts is named by its intent or its commit, so all of them may be
 * removed as soon as the ticket's attempt has ended.
 */
#include "adapters/load/parts/load_parts_impl.h"
#include <inttypes.h>

/* ---- gathering ---- */

static uint32_t count_inputs(const cJSON *result)
{
    return (uint32_t)cJSON_GetArraySize(st_json_field(result, "inputs"));
}

static sluice_status gather_inputs(st_graph *graph, load_commit *commit, load_gathered *gathered, sluice_error *err)
{
    const load_parts *parts = &commit->parts;
    const load_spec *spec = &commit->spec;
    bool has_staged_part = false;
    uint32_t first = 0;

    PF_TRY(pf_scratch_open(&gathered->bytes, err));
    PF_TRY(PF_ARENA_NEW(&gathered->arena, gathered->inputs, spec->input_count, err));
    for (uint32_t i = 0; i < spec->input_count; i++)
        gathered->inputs[i].given = (co_load_input){.type = spec->inputs[i].type, .path = spec->inputs[i].path};
    for (uint64_t part = 0; part < parts->count; first += count_inputs(parts->results[part++])) {
        PF_TRY(load_parts_check_mode(spec, part, err));
        if (load_part_is_unbound(parts->results[part]))
            PF_TRY(load_stored_gather(graph, commit, part, first, gathered, err));
        else
            has_staged_part = true;
    }
    return has_staged_part ? load_unstage(graph, commit, gathered, err) : SLUICE_OK;
}

/* The loader has this option for all inputs together. */
static sluice_status find_ignore_unknown(const load_parts *parts, const load_gathered *gathered, bool *ret_ignores,
                                         sluice_error *err)
{
    const struct load_gathered_input *input = gathered->inputs;
    bool is_known = false;

    for (uint64_t part = 0; part < parts->count; part++) {
        const bool ignores = cJSON_IsTrue(st_json_field(parts->results[part], "ignore_unknown"));
        bool has_bytes = false;
        for (uint32_t left = count_inputs(parts->results[part]); left > 0; left--)
            has_bytes |= input++->size > 0;
        if (!has_bytes || !load_part_is_unbound(parts->results[part]))
            continue;
        if (is_known && ignores != *ret_ignores) {
            pf_fail(err, SLUICE_USAGE, "part %" PRIu64 " differs from an earlier one in --ignore-unknown", part);
            pf_hint(err, "under a label, stage all parts with that option or all without it");
            return SLUICE_USAGE;
        }
        *ret_ignores = ignores;
        is_known = true;
    }
    return SLUICE_OK;
}

/* One part is enough, since its points give the schema points. */
static bool declares_points(const load_parts *parts)
{
    for (uint64_t part = 0; part < parts->count; part++)
        if (cJSON_IsTrue(st_json_field(parts->results[part], "points")))
            return true;
    return false;
}

/* ---- the loader's inputs ---- */

/* An input with records comes first among those of its name, and then the earliest. */
static int by_name(const void *a, const void *b)
{
    const struct load_gathered_input *left = *(void *const *)a, *right = *(void *const *)b;
    int order = strcmp(left->given.type, right->given.type);

    order = order ? order : (right->records > 0) - (left->records > 0);
    return order ? order : (left > right) - (left < right);
}

/* Empty parts are usual, but the loader would take one for an incomplete input of a sync. So a name keeps an input without
 * records only if it has no other. */
static sluice_status omit_empty_inputs(load_gathered *gathered, uint32_t count, sluice_error *err)
{
    struct load_gathered_input **sorted;

    PF_TRY(PF_ARENA_NEW(&gathered->arena, sorted, count, err));
    for (uint32_t i = 0; i < count; i++)
        sorted[i] = &gathered->inputs[i];
    pf_items_sort(sorted, count, sizeof(void *), by_name);
    for (uint32_t i = 1; i < count; i++)
        sorted[i]->is_omitted =
            sorted[i]->records == 0 && strcmp(sorted[i]->given.type, sorted[i - 1]->given.type) == 0;
    return SLUICE_OK;
}

static sluice_status list_inputs(load_gathered *gathered, uint32_t count, co_load_options *options, sluice_error *err)
{
    co_load_input *inputs;

    PF_TRY(omit_empty_inputs(gathered, count, err));
    PF_TRY(PF_ARENA_NEW(&gathered->arena, inputs, count, err));
    options->inputs = inputs;
    options->input_count = 0;
    options->inputs_are_parts = true;
    for (struct load_gathered_input *input = gathered->inputs; input < gathered->inputs + count; input++) {
        if (input->is_omitted)
            continue;
        PF_TRY(pf_scratch_open_range(gathered->bytes, input->offset, input->size, &input->range, err));
        input->given.scratch = input->range;
        inputs[options->input_count++] = input->given;
    }
    return SLUICE_OK;
}

/* ---- the rows that staged parts skipped ---- */

static sluice_status deduct_skipped(const load_gathered *gathered, co_load_options *options, sluice_error *err)
{
    const uint64_t most = options->max_errors;
    wk_fault fault = {0};

    if (gathered->skipped.count <= most) {
        options->max_errors -= most == UINT64_MAX ? 0 : gathered->skipped.count;
        return SLUICE_OK;
    }
    const load_skipped_row *row = &gathered->skipped.items[most];
    PF_TRY(load_fault_of_carried(row->carried, &fault, err));
    const sluice_status status = wk_fault_fail(&fault, gathered->inputs[row->input].given.path, err);
    pf_hint(err, "this is bad row number %" PRIu64 ", and --max-errors allows %" PRIu64, most + 1, most);
    return status;
}

static void report_skipped(const load_gathered *gathered, const co_load_options *options, co_load_result *result)
{
    result->rejected += gathered->skipped.count;
    for (size_t i = 0; options->reject && i < gathered->skipped.count; i++) {
        const load_skipped_row *row = &gathered->skipped.items[i];
        wk_fault fault = {0};
        const sluice_status status = load_fault_of_carried(row->carried, &fault, NULL);
        PF_ALWAYS(status == SLUICE_OK); /* load_carried_take has read it */
        options->reject(options->reject_context, gathered->inputs[row->input].given.path, fault.line,
                        sluice_status_name(fault.code), fault.text);
    }
}

/* ---- the commit ---- */

static sluice_status gather_and_load(st_graph *graph, load_commit *commit, const co_parts_loader *loader,
                                     load_gathered *gathered, co_load_result *ret_result, sluice_error *err)
{
    co_load_options options = commit->options;

    PF_TRY(load_ticket_check_branch(graph, &commit->parts, err));
    PF_TRY(gather_inputs(graph, commit, gathered, err));
    PF_TRY(PF_FAILPOINT(PARTS_AFTER_GATHER, err));
    PF_TRY(find_ignore_unknown(&commit->parts, gathered, &options.ignore_unknown, err));
    options.points = declares_points(&commit->parts);
    PF_TRY(deduct_skipped(gathered, &options, err));
    PF_TRY(list_inputs(gathered, commit->spec.input_count, &options, err));
    PF_TRY(loader->load(loader->context, &options, ret_result, err));
    report_skipped(gathered, &options, ret_result);
    return SLUICE_OK;
}

sluice_status load_unbound_commit(st_graph *graph, load_commit *commit, const co_parts_loader *loader,
                                  co_load_result *ret_result, sluice_error *err)
{
    load_gathered gathered = {0};
    const sluice_status status = gather_and_load(graph, commit, loader, &gathered, ret_result, err);

    for (uint32_t i = 0; gathered.inputs && i < commit->spec.input_count; i++)
        pf_scratch_close(gathered.inputs[i].range);
    pf_scratch_close(gathered.bytes);
    free(gathered.skipped.items);
    pf_arena_free(&gathered.arena);
    return status;
}
