/*
 * Opens the inputs of an import as tables, and finds their header rows and partitions.
 */
#include "ops/input/import/recall.h"
#include "ops/input/import/signs.h"
#include "ops/input/import/value_formats.h"
#include "ops/input/passes/pass.h"
#include "platform/files/path.h"

/* The loader knows JSON only as lines; json.c finds the actual layout. */
static void accept_json(imp_job *job, co_load_input *input)
{
    const char *format = co_load_dialect(&job->options, input).format;
    const char *json = strcasestr(format ? imp_format(job, ".%s", format) : pf_path_name(input->path), ".json");

    if (!input->format && json && (!json[5] || imp_is_one_of(json + 5, strlen(json + 5), ".gz .zst")))
        input->format = imp_format(job, "jsonl%s", json + 5);
}

sluice_status imp_open(imp_job *job, bool expand, sluice_error *err)
{
    PF_TRY(imp_state_choices(job, err));
    PF_TRY(imp_list_inputs(job, expand && !job->call->hosted, expand && !job->schema_only, err));
    job->options.dialect.infers = !job->schema_only || (!job->options.dialect.no_header && !job->as_loaded);
    if (imp_option(job, "plan")->given)
        PF_TRY(imp_plan_inputs(job, err));
    PF_TRY(imp_assign_encodings(job, true, err));
    PF_TRY(imp_read_base(job, err));
    imp_note_retry(job);
    PF_TRY(imp_open_export(job, err));
    if (job->exported)
        job->exported_text = imp_format(job, "%.*s", (int)job->schema_text.length, (const char *)job->schema_text.data);
    PF_TRY(imp_recall_inputs(job, err));
    co_load_input *inputs = (void *)job->inputs.data;
    uint32_t count = (uint32_t)(job->inputs.length / sizeof *inputs);
    for (uint32_t i = 0; i < count; i++)
        accept_json(job, &inputs[i]);
    job->options.inputs = inputs;
    job->options.input_count = count;
    PF_TRY(imp_keep_skipped_lines(job, err));
    PF_TRY(imp_open_tables(job, err));
    PF_TRY(imp_check_signs(job, err));
    return imp_recall_choices(job, err);
}

/* Once the header rows are known. */
static sluice_status examine_rows(imp_job *job, sluice_error *err)
{
    for (uint32_t i = 0; i < job->table_count; i++)
        imp_find_quoted_nulls(job, &job->tables[i]);
    return imp_check_odd_rows(job, err);
}

sluice_status imp_open_tables(imp_job *job, sluice_error *err)
{
    const co_load_input *inputs = job->options.inputs;
    const uint32_t count = job->options.input_count;

    if (!job->spec.inputs)
        PF_TRY(load_spec_open(&job->options, &job->spec, err));
    IMP_NEW(job, job->tables, count);
    job->table_count = count;
    for (uint32_t i = 0; i < count; i++) {
        job->tables[i] = (imp_table){.given = inputs[i], .number = i};
        imp_settle_table(job, &job->tables[i], imp_recalled_reading(job, &job->tables[i]));
        pf_input_park(job->spec.inputs[i].file); /* the loader opens it again */
        PF_TRY(imp_table_begin(job, &job->tables[i], &job->spec.inputs[i], err));
    }
    imp_warn_of_script(job);
    PF_TRY(imp_unpack_tables(job, err));
    for (uint32_t i = 0; i < count; i++) {
        PF_TRY(imp_table_open(job, &job->tables[i], &job->spec.inputs[i], err));
        job->tables[i].stem = imp_recalled_stem(job, &job->tables[i]);
        if (i > 0)
            job->tables[i - 1].input.next = &job->tables[i].input;
    }
    PF_TRY(imp_warn_of_apoc_export(job, err));
    if (job->exported)
        return SLUICE_OK;
    if (job->as_loaded && !imp_option(job, "evolve")->given && !job->options.dialect.header_first_only)
        return examine_rows(job, err);
    if (!job->entries) {
        PF_TRY(imp_find_headers(job, err));
        PF_TRY(examine_rows(job, err));
    }
    for (imp_table *table = job->tables; !job->schema_only && table < job->tables + count; table++)
        if (table->format == WK_FORMAT_CSV && !table->dialect.trim)
            PF_TRY(imp_mark_padded_columns(job, table, err));
    return imp_find_partitions(job, err);
}
