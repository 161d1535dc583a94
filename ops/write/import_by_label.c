/*
 * Loads and imports whose inputs may name labels instead of types (ops/input/bind/bind.h).
 */
#include "coord/recovery/recovery.h"
#include "ops/input/import/dated.h"
#include "ops/input/import/links.h"
#include "ops/input/import/recall.h"
#include "ops/input/import/record.h"
#include "ops/input/import/repeated.h"
#include "ops/input/import/signs.h"
#include "ops/input/import/value_formats.h"
#include "ops/outcome.h"
#include "ops/write/import_steps.h"
#include "ops/write/inputs.h"
#include "store/bucket/bucket.h"

void imp_use_copies(imp_job *job)
{
    co_load_input *inputs = (void *)job->inputs.data;

    for (uint32_t i = 0; i < job->table_count; i++) {
        if (!job->spec.inputs[i].spooled)
            continue;
        inputs[i] = job->tables[i].given;
        inputs[i].dialect = job->tables[i].input.dialect;
        inputs[i].format = NULL;
    }
}

/* A link needs an import's steps, and so does an empty vector that must become a list. */
static sluice_status load_as_given(imp_job *job, co_load_result *result, sluice_error *err)
{
    if (!job->meets_links && imp_meets_inferred_vector(job)) {
        PF_TRY(imp_open_for_loader(job, err));
        PF_TRY(imp_find_provisional(job, err));
    }
    if (job->meets_links || job->retypes)
        return op_load_linked(job, result, err);
    return op_load_run(job->call, &job->options, result, err);
}

sluice_status imp_open_for_loader(imp_job *job, sluice_error *err)
{
    if (job->tables)
        return SLUICE_OK;
    PF_TRY(imp_open_tables(job, err));
    imp_use_copies(job);
    return SLUICE_OK;
}

bool imp_names_label(const imp_job *job)
{
    for (uint32_t i = 0; i < job->table_count; i++)
        if (imp_is_label_name(job->tables[i].given.type))
            return true;
    return false;
}

static sluice_status load_tables(imp_job *job, imp_load_fn *by_type, co_load_result *result, sluice_error *err)
{
    PF_TRY(bind_guard_names(job, err));
    return by_type(job, result, err);
}

static sluice_status bind_and_load(imp_job *job, bind_need need, imp_load_fn *by_type, co_load_result *result,
                                   sluice_error *err)
{
    PF_TRY(imp_open_for_loader(job, err));
    imp_choose_record(job, imp_remember_bound);
    PF_TRY(bind_load(job, need, result, err));
    if (!result->declined)
        return SLUICE_OK;
    imp_forget_failure(job, result, err);
    return load_tables(job, by_type, result, err);
}

static sluice_status load_as_needed(imp_job *job, bind_need need, imp_load_fn *by_type, co_load_result *result,
                                    sluice_error *err)
{
    pf_sha256 first;

    if (!job->base || (need == BIND_NEVER && !job->base->open && !job->meets_links))
        return by_type(job, result, err);
    PF_TRY(load_find_request(job->graph, &job->options, &job->repeats, &first, err));
    job->meets_links &= !job->repeats; /* a receipt with the load's own digest is of a load without them */
    if (job->repeats)
        return imp_repeat_by_name(job, &first, by_type, result, err);
    PF_TRY(bind_check_names(job, need, err));
    if (need == BIND_ALWAYS)
        PF_TRY(imp_open_for_loader(job, err));
    PF_TRY(imp_adopt_partitions(job, need == BIND_ALWAYS, err));
    if (need == BIND_NEVER)
        return load_tables(job, by_type, result, err);
    const sluice_status status = bind_and_load(job, need, by_type, result, err);
    /* The first attempt may have committed meanwhile, also through the recovery that this one has run. Its receipt may
     * have either digest. */
    if (pf_id_is_nil(&job->options.operation) ||
        (status != SLUICE_IDEMPOTENCY_CONFLICT && status != SLUICE_NOT_FOUND && !imp_blames_input(status, err)))
        return status;
    PF_TRY(st_bucket_refresh(st_graph_volume(job->graph), err));
    PF_TRY(load_find_request(job->graph, &job->options, &job->repeats, &first, err));
    if (!job->repeats)
        return status;
    imp_forget_failure(job, result, err);
    return imp_repeat_by_name(job, &first, by_type, result, err);
}

/* The loader has counted a label's rows under the name of its table. */
static void restore_names(const imp_job *job, co_load_result *result)
{
    for (uint32_t i = 0; i < job->options.input_count; i++) {
        const co_load_input *input = &job->options.inputs[i];
        for (uint32_t t = 0; input->given_name && t < result->type_count; t++)
            if (strcmp(result->types[t].name, input->type) == 0)
                result->types[t].name = input->given_name;
    }
    uint32_t kept = 0; /* two spellings of a label may now have one name */
    for (uint32_t t = 0; t < result->type_count; t++) {
        uint32_t same = 0;
        while (same < kept && strcmp(result->types[same].name, result->types[t].name) != 0)
            same++;
        if (same < kept)
            result->types[same].rows += result->types[t].rows;
        else
            result->types[kept++] = result->types[t];
    }
    result->type_count = kept;
}

/* For inputs that may be loaded without inference, which has its own comparison (import/compare.c). */
static sluice_status warn_of_repeats(imp_job *job, sluice_error *err)
{
    PF_TRY(imp_open_for_loader(job, err));
    for (const imp_table *table = job->tables; table < job->tables + job->table_count; table++) {
        const char *text;
        PF_TRY(imp_compare_repeats(job, table, &text, err));
        if (text)
            op_warn(job->call, OP_WARN_READING_CHANGED, "warning: %s: %s", table->given.path, text);
    }
    return SLUICE_OK;
}

/* For a label, the binder compares the units itself, and recognizes the values of a scan. */
static sluice_status survey_percentages(imp_job *job, bind_need need, sluice_error *err)
{
    for (uint32_t i = 0; i < job->table_count; i++)
        if (need == BIND_NEVER || bind_states_table(job, bind_name_of(job, i)))
            PF_TRY(imp_survey_percentages(job, &job->tables[i], err));
    return SLUICE_OK;
}

sluice_status imp_load_by_name(imp_job *job, imp_load_fn *by_type, co_load_result *result, sluice_error *err)
{
    bind_need need;
    bool has_dated_files, needs_column_survey = false;

    imp_warn_of_linked_edges(job);
    PF_TRY(imp_has_dated_files(job, &has_dated_files, err));
    if (has_dated_files) /* opening the tables compares their rows */
        PF_TRY(imp_open_for_loader(job, err));
    if (job->as_loaded || imp_names_label(job))
        PF_TRY(imp_needs_column_survey(job, &needs_column_survey, err));
    if (needs_column_survey) {
        PF_TRY(imp_open_for_loader(job, err));
        PF_TRY(imp_survey_unproven_text(job, err));
    }
    if (imp_may_bind_edges(job)) {
        PF_TRY(imp_open_for_loader(job, err));
        PF_TRY(imp_find_generated_ends(job, err));
    }
    if ((job->as_loaded || imp_names_label(job)) && !job->binds_edges && imp_may_meet_links(job)) {
        PF_TRY(imp_open_for_loader(job, err));
        PF_TRY(imp_find_linked_inputs(job, err));
    }
    PF_TRY(bind_find_need(job, &need, err));
    if (needs_column_survey)
        PF_TRY(survey_percentages(job, need, err));
    if (job->binds_edges) {
        PF_TRY(imp_bind_edges(job, err));
        need = BIND_ALWAYS;
    }
    if ((job->as_loaded || need != BIND_NEVER) && imp_may_meet_repeats(job))
        PF_TRY(warn_of_repeats(job, err));
    PF_TRY(load_as_needed(job, need, by_type, result, err));
    restore_names(job, result);
    return SLUICE_OK;
}

/* Opens the graph, and reads the schema that decides whether the names of the inputs mean types or labels. */
static sluice_status open_base(imp_job *job, sluice_error *err)
{
    op_call *call = job->call;

    PF_TRY(call->owns_process ? op_graph_open(call->path, PF_WRITE, &job->graph, err) : op_open(call, PF_WRITE, err));
    job->options.graph = job->graph = job->graph ? job->graph : call->graph;
    const sluice_status status = imp_read_base(job, err);
    if (status != SLUICE_NOT_FOUND || job->options.create_branch)
        return status;
    /* A load that was creating the branch may have died after its commit. Recovery then gives the branch its name. */
    PF_TRY(co_branch_settle(job->graph, 0, pf_deadline_in_ms(CO_WAIT_MS), err));
    return imp_read_base(job, err);
}

/* Without a header row, only the signs of a file show that the remembered flags no longer fit it. */
static sluice_status recall_for_load(imp_job *job, sluice_error *err)
{
    PF_TRY(imp_recall_inputs(job, err));
    if (!imp_recalls_positions(job))
        return SLUICE_OK;
    PF_TRY(imp_keep_skipped_lines(job, err));
    PF_TRY(imp_open_tables(job, err));
    PF_TRY(imp_check_signs(job, err)); /* it reads the skipped lines, which the copies lack */
    imp_use_copies(job);
    return SLUICE_OK;
}

sluice_status op_load_listed(imp_job *job, co_load_result *result, sluice_error *err)
{
    sluice_error opening = {0};

    job->as_loaded = job->schema_only = true;
    const sluice_status opened = open_base(job, &opening);
    if (op_may_be_transient(opened)) { /* the loader might get further, and would take every name for a type */
        if (err)
            *err = opening;
        return opened;
    }
    if (opened != SLUICE_OK)
        return load_as_given(job, result, err); /* it reports the cause, after any fault of the request */
    imp_note_retry(job);
    st_bucket_set_fresh(st_graph_volume(job->graph), true); /* the next snapshot only prepares the write */
    sluice_status status = recall_for_load(job, err);
    if (status == SLUICE_OK)
        status = imp_guard_load(job, err);
    if (status == SLUICE_OK)
        status = imp_load_by_name(job, load_as_given, result, err);
    st_bucket_set_fresh(st_graph_volume(job->graph), false);
    return status;
}
