/*
 * Runs the loader's checks of single rows over the result of imp_split, where there is no graph to load them into.
 */
#include "ops/input/import/survey.h"
#include "worker/ingest/rows.h"

typedef struct row_check {
    const imp_table *table;
    wk_rows *rows;
    wk_fault fault;
} row_check;

static sluice_status check_row(void *context, wk_record *record, sluice_error *err)
{
    row_check *check = context;
    wk_rows_reset(check->rows);
    PF_TRY(wk_rows_add(check->rows, record, &check->fault, err));
    check->fault.line = record->line;
    return check->fault.present ? imp_fail_with(check->table, &check->fault, err) : SLUICE_OK;
}

static uint64_t want_all_rows(void *context, const imp_table *table)
{
    (void)context, (void)table;
    return IMP_ALL_ROWS;
}

static sluice_status check_piece(void *context, imp_piece *piece, sluice_error *err)
{
    const imp_job *job = context;
    const imp_table *table = piece->scan.table;
    const wk_input *input = &table->input;
    const st_type_def *type = st_schema_find(job->schema, table->given.type);
    wk_columns columns = {job->schema, type, job->options.ignore_unknown,
                          .names_rows = !type->edge && !type->key_count};
    row_check check = {.table = table, .fault = {.line = 1, .argument = table->number}};

    for (int end = 0; type->edge && end < 2; end++)
        columns.named[end] = job->schema->types[end ? type->to : type->from].key_count == 0;
    PF_TRY(input->format->map(input, input, &columns, &check.fault, err));
    sluice_status status =
        check.fault.present ? imp_fail_with(table, &check.fault, err) : wk_rows_make(input, &columns, &check.rows, err);
    if (status == SLUICE_OK)
        status = imp_each_record(&piece->scan, &columns, check_row, &check, err);
    wk_rows_free(check.rows);
    wk_mapping_free(&columns.mapping);
    return status;
}

/* The loader's input as a table without columns. */
static void describe_input(const imp_table *source, const co_load_input *given, imp_table *table)
{
    *table = (imp_table){*given, source->choices, source->number, .format = source->format, .input = source->input};
    table->input.remap = given->remap;
    if (!given->remap.extracted)
        return;
    table->format = WK_FORMAT_CSV;
    table->input = (wk_input){.dialect = given->dialect, .source = *given->source, .remap = given->remap};
    wk_input_prepare(&table->input, WK_FORMAT_CSV);
}

sluice_status imp_check_rows(imp_job *job, sluice_error *err)
{
    imp_pass pass = {job, want_all_rows, .read = check_piece};

    IMP_NEW(job, pass.tables, (size_t)job->options.input_count + 1);
    for (const imp_table *table = job->tables; table < job->tables + job->table_count; table++)
        for (uint32_t i = 0; i < table->mapping_count; i++, pass.table_count++)
            describe_input(table, &job->options.inputs[pass.table_count], &pass.tables[pass.table_count]);
    return imp_pass_run(job, &pass, err);
}
