/*
 * Opens the inputs of an import as tables, and finds their header rows and partitions.
 */
#include "ops/input/import/dated.h"
#include "ops/input/import/first_row.h"
#include "ops/input/import/recall.h"
#include "ops/input/import/signs.h"
#include "ops/input/import/value_formats.h"
#include "ops/input/passes/pass.h"
#include "platform/files/path.h"
#include "worker/ingest/odd_rows.h"
#include <inttypes.h>

/* The loader knows JSON only as lines; json.c finds the actual layout. */
static void accept_json(imp_job *job, co_load_input *input)
{
    const char *format = co_load_dialect(&job->options, input).format;
    const char *json = strcasestr(format ? imp_format(job, ".%s", format) : pf_path_name(input->path), ".json");

    if (!input->format && json && (!json[5] || wk_is_one_of(json + 5, strlen(json + 5), ".gz .zst")))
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
    imp_judge_partitions(job);
    PF_TRY(imp_check_signs(job, err));
    return imp_recall_choices(job, err);
}

static sluice_status check_in(void *job, sluice_error *err)
{
    return imp_check_in(job, err);
}

/* An import has settled which row is the header, but a load takes the first. */
static sluice_status warn_of_odd_row(imp_job *job, imp_table *table, sluice_error *err)
{
    const imp_reading *reading = imp_recalled_reading(job, table);
    wk_odd_search search = {&table->input, !table->dialect.no_header, WK_ODD_WORDS | WK_ODD_TOP, check_in, job};
    wk_odd_row odd;

    if (job->as_loaded && !imp_option(job, "header")->given)
        search.kinds |= WK_ODD_TITLE;
    if (reading && reading->signs.has_total)
        table->dialect.accepted_oddities |= WK_ODD_FOOTER;
    else
        search.kinds |= WK_ODD_FOOTER;
    PF_TRY(wk_find_odd_row(&search, &odd, err));
    if (!odd.kind)
        return SLUICE_OK;
    const char *remedy = "";
    if (odd.kind == WK_ODD_TITLE || odd.kind == WK_ODD_WORDS)
        remedy = imp_format(job, "; to take the second row for the header, add --skip-lines %" PRIu64,
                            odd.kind == WK_ODD_TITLE ? odd.line : odd.line - 1);
    op_warn(job->call, odd.kind == WK_ODD_FOOTER ? OP_WARN_READING_DOUBTFUL : OP_WARN_HEADER_DOUBTFUL,
            "warning: %s:%" PRIu64 ": %s%s", table->given.path, odd.line, odd.text, remedy);
    return op_warnings_check(job->call, err); /* before the row fails for another cause, such as an empty key */
}

static sluice_status warn_of_header(op_call *call, const void *text, sluice_error *err)
{
    (void)err;
    op_warn(call, OP_WARN_HEADER_DOUBTFUL, "warning: %s", (const char *)text);
    return SLUICE_OK;
}

/* A load takes the first row for the header, so its values must not become the names of new properties. */
static sluice_status check_header(imp_job *job, imp_table *table, sluice_error *err)
{
    const bool adds_properties = !job->as_loaded || imp_option(job, "evolve")->given || (job->base && job->base->open);
    imp_first_row verdict;

    if (!job->schema_only || table->dialect.no_header || table->choices.has_header_rows ||
        (!adds_properties && imp_is_first_row_text(table)))
        return SLUICE_OK;
    PF_TRY(imp_judge_loaded_row(job, table, &verdict, err));
    if (verdict == IMP_ROW_HEADER || (!adds_properties && verdict != IMP_ROW_DATA))
        return SLUICE_OK;
    const char *doubt = verdict == IMP_ROW_DATA ? "the first row has values like those below it"
                                                : "cannot tell whether the first row is a header";
    const char *remedy = "if it is data, add --no-header --columns A,B, and otherwise --header each";
    if (!job->as_loaded)
        return imp_fail(table, table->dialect.skip_lines + 1, SLUICE_INPUT_SYNTAX, remedy, err, "%s", doubt);
    const char *text = imp_format(job, "%s: %s", table->given.path, doubt);
    const bool is_first_refusal = job->call->warnings && op_refuses(job->call, OP_WARN_HEADER_DOUBTFUL) &&
                                  op_warnings_check(job->call, NULL) == SLUICE_OK;
    if (!is_first_refusal)
        return warn_of_header(job->call, imp_format(job, "%s; %s", text, remedy), err);
    const sluice_status status = op_warnings_try(job->call, warn_of_header, text, err);
    pf_hint(err, "%s", remedy);
    return status;
}

/* Once the header rows are known. */
static sluice_status examine_rows(imp_job *job, sluice_error *err)
{
    for (imp_table *table = job->tables; table < job->tables + job->table_count; table++) {
        PF_TRY(imp_find_quoted_nulls(job, table, err));
        if (table->format != WK_FORMAT_CSV || table->doubt || job->repeats || table->given.is_exported)
            continue;
        PF_TRY(warn_of_odd_row(job, table, err));
        PF_TRY(check_header(job, table, err));
    }
    return imp_compare_dated_files(job, err);
}

sluice_status imp_open_tables(imp_job *job, sluice_error *err)
{
    const co_load_input *inputs = job->options.inputs;
    const uint32_t count = job->options.input_count;

    job->options.dialect.refused_oddities = 0;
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
