/*
 * The survey of the inputs: their columns, the number of rows in each chunk, and the kinds of their values (binder.h).
 *
 * It runs once for all bindings. A *group* is the rows of a chunk or, where an import overwrites label sets, those with one text in the
 * column of labels. A column is not read if its values cannot matter, and a file is not read if it has only such columns.
 */
#include "ops/input/bind/binder.h"
#include "store/value/scalar.h"
#include <math.h>

#define LABEL_SEPARATORS ":;|\""          /* that a name of several labels may have */
#define EXAMPLES         (2 + WK_CHANGES) /* texts of an imp_values */

/* ---- columns ---- */

static wk_name without_blanks(wk_name name)
{
    while (name.length > 0 && (name.text[0] == ' ' || name.text[0] == '\t'))
        name = (wk_name){name.text + 1, name.length - 1};
    while (name.length > 0 && (name.text[name.length - 1] == ' ' || name.text[name.length - 1] == '\t'))
        name.length--;
    return name;
}

bool bind_names_end(const wk_heading *heading, bind_role end, bool by_synonym)
{
    const wk_name name = without_blanks(heading->name);
    const char *dot = memchr(name.text, '.', name.length);

    if (by_synonym)
        return wk_is_one_of(name.text, name.length, end == BIND_TO ? "dst target" : "src source");
    return imp_has_word(heading, end == BIND_TO ? "END_ID" : "START_ID") ||
           wk_is_one_of(name.text, dot ? (size_t)(dot - name.text) : name.length, end == BIND_TO ? "to" : "from");
}

static wk_heading heading_of(const imp_table *table, uint32_t column)
{
    return wk_heading_split(table->columns[column].heading, strlen(table->columns[column].heading));
}

bool bind_find_ends(const imp_table *table, uint32_t columns[2])
{
    for (bind_role end = BIND_FROM; end <= BIND_TO; end++) {
        columns[end] = IMP_NONE;
        for (int by_synonym = 0; by_synonym < 2; by_synonym++)
            for (uint32_t i = 0; i < table->count && columns[end] == IMP_NONE; i++) {
                const wk_heading heading = heading_of(table, i);
                columns[end] = bind_names_end(&heading, end, by_synonym) ? i : IMP_NONE;
            }
    }
    return columns[BIND_FROM] != IMP_NONE && columns[BIND_TO] != IMP_NONE;
}

/* What the schema at the start of the load says about a table. */
typedef struct expectation {
    const st_type_def *type; /* as bind_input.declared */
    bool edges;              /* its name is one of relationships */
} expectation;

static sluice_status find_expectation(const bind_state *binder, const imp_table *table, expectation *ret_expected,
                                      sluice_error *err)
{
    const imp_job *owner = binder->request->job;
    const char *name = bind_name_of(owner, table->number);
    st_source *source = NULL;

    *ret_expected = (expectation){0};
    if (binder->request->label_columns)
        return SLUICE_OK;
    PF_TRY(bind_find_source(owner, owner->base, name, ST_WANT_ANY, &source, err));
    if (source)
        ret_expected->type = source->type ? source->type : st_declared_table(source);
    /* A new bare name is a relationship type if its file has endpoints, which the header row of a CSV file shows. */
    ret_expected->edges =
        source ? source->scope.edges
               : !table->json && !strpbrk(name, LABEL_SEPARATORS) && bind_find_ends(table, (uint32_t[2]){0});
    st_source_close(source);
    return SLUICE_OK;
}

/* The values of a typed file have their column's type. A declared column of a type decides that too. */
static bool is_unread(const expectation *expected, const imp_table *table, uint32_t column)
{
    const wk_heading heading = heading_of(table, column);
    const int at = expected->type ? st_type_find_property(expected->type, table->columns[column].heading) : -1;

    if (at >= 0)
        return !st_property_is_inferred(&expected->type->properties[at]);
    return expected->edges && (bind_names_end(&heading, BIND_FROM, false) || bind_names_end(&heading, BIND_TO, false));
}

/* ---- the task ---- */

typedef struct group {
    const char *labels; /* NULL: all rows */
    uint64_t rows;
    PF_ARRAY(imp_values) values;
    bind_texts members; /* as in bind_input */
} group;

typedef struct chunk_survey {
    bind_state *binder;
    imp_table table;
    expectation expected;
    PF_ARRAY(bool) unread;
    uint32_t extra; /* from find_paired_extra */
    PF_ARRAY(group) groups;
    pf_number_map numbers; /* of the groups, by the hash of their labels */
} chunk_survey;

static sluice_status find_group(chunk_survey *survey, group **ret_group, sluice_error *err)
{
    const uint32_t *columns = survey->binder->request->label_columns;
    const wk_cell *cell = columns ? &survey->table.cells[columns[survey->table.number]] : NULL;
    const uint64_t hash = cell ? pf_xxh64_of(cell->text, cell->length) : 0;
    size_t at = cell || survey->groups.count == 0 ? pf_number_map_find(&survey->numbers, hash) : 0;

    if (at == PF_NO_POSITION) {
        const char *labels = cell ? imp_format(survey->binder->job, "%.*s", (int)cell->length, cell->text) : NULL;
        PF_TRY(pf_number_map_add(&survey->numbers, hash, at = survey->groups.count, err));
        PF_TRY(PF_ARRAY_PUSH(&survey->groups, err, (group){.labels = labels}));
    }
    *ret_group = &survey->groups.items[at];
    return SLUICE_OK;
}

/* The column `_extra` of a table whose rows may be paired with parallel relationships by their values; else IMP_NONE. */
static uint32_t find_paired_extra(const bind_state *binder, const imp_table *table)
{
    if (!bind_replaces(binder) || imp_column_find(table, ST_PROPERTY_ID, 0) != IMP_NONE ||
        !bind_find_ends(table, (uint32_t[2]){0}))
        return IMP_NONE;
    for (uint32_t i = 0; i < table->count; i++)
        if (bind_names_extra(without_blanks(heading_of(table, i).name)))
            return i;
    return IMP_NONE;
}

static sluice_status list_members(const wk_cell *cell, bind_texts *names, sluice_error *err)
{
    sluice_status status = SLUICE_OK;
    st_extra members;

    PF_TRY(bind_parse_members(cell, &members, err));
    for (const st_node *member = members.first; member && status == SLUICE_OK; member = member->next)
        status = bind_texts_add(names, (st_datum){member->name, member->name_length}, &(uint32_t){0}, err);
    st_tree_free(members.tree);
    return status;
}

static sluice_status classify_new_columns(chunk_survey *survey, sluice_error *err)
{
    if (survey->unread.count < survey->table.count)
        survey->extra = find_paired_extra(survey->binder, &survey->table);
    while (survey->unread.count < survey->table.count) {
        const bool unread = is_unread(&survey->expected, &survey->table, (uint32_t)survey->unread.count);
        PF_TRY(PF_ARRAY_PUSH(&survey->unread, err, unread));
    }
    return SLUICE_OK;
}

/* From 2^53 on, a float may be a rounded integer. */
static void note_fraction(imp_values *values, const wk_cell *cell)
{
    double value;

    if (cell->kind != WK_CELL_STORED || values->digits.has_fraction)
        return;
    values->digits.has_fraction =
        st_parse_f64(cell->text, cell->length, &value) != ST_PARSE_OK || value != trunc(value) || fabs(value) >= 0x1p53;
}

static sluice_status survey_row(void *context, imp_table *table, sluice_error *err)
{
    chunk_survey *survey = context;
    group *own;

    PF_TRY(classify_new_columns(survey, err));
    PF_TRY(find_group(survey, &own, err));
    while (own->values.count < table->count)
        PF_TRY(PF_ARRAY_PUSH(&own->values, err, (imp_values){0}));
    own->rows++;
    for (uint32_t i = 0; i < table->count; i++)
        if (survey->unread.items[i])
            imp_values_detect_tags(&own->values.items[i], &table->cells[i]);
        else
            imp_values_add(survey->binder->job, &own->values.items[i], table, &table->cells[i]);
    for (uint32_t i = 0; i < table->count && table->format != WK_FORMAT_CSV; i++)
        if (table->columns[i].stored == ST_FLOAT64)
            note_fraction(&own->values.items[i], &table->cells[i]);
    return imp_has_value(table, survey->extra) ? list_members(&table->cells[survey->extra], &own->members, err)
                                               : SLUICE_OK;
}

/* May a typed column of floats stand for stored integers (bind_prefer_integers)? */
static bool may_hold_integers(const chunk_survey *survey, const imp_column *column)
{
    const st_schema *base = survey->binder->request->job->base;

    for (uint32_t i = 0; column->stored == ST_FLOAT64 && i < base->type_count; i++) {
        const st_type_def *type = &base->types[i];
        for (const st_property *each = type->properties; each < type->properties + type->property_count; each++)
            if (each->type == ST_INT64 && wk_is_loosely(&(wk_name){column->name, strlen(column->name)}, each->name))
                return true;
    }
    return false;
}

static bool must_be_read(const chunk_survey *survey)
{
    const imp_table *table = &survey->table;

    for (uint32_t i = 0; i < table->count; i++)
        if (!survey->unread.items[i] &&
            (table->columns[i].stored == WK_UNTYPED || may_hold_integers(survey, &table->columns[i])))
            return true;
    return table->json || survey->extra != IMP_NONE || survey->binder->request->label_columns;
}

static sluice_status read_chunk(chunk_survey *survey, uint32_t chunk, sluice_error *err)
{
    imp_table *table = &survey->table;
    const wk_chunk *place = &survey->binder->load->given->files[table->number].places[chunk];
    const bool has_header = table->input.format->has_header && !table->dialect.no_header;
    group *all;

    PF_TRY(find_expectation(survey->binder, table, &survey->expected, err));
    PF_TRY(classify_new_columns(survey, err));
    if (must_be_read(survey))
        PF_TRY(bind_scan_chunk(survey->binder, table, chunk, false, survey_row, survey, err));
    else
        table->row = place->records - (has_header && place->first_record == 0 && place->records > 0);
    if (survey->binder->request->label_columns)
        return SLUICE_OK;
    PF_TRY(find_group(survey, &all, err));
    all->rows = table->row; /* with the malformed ones */
    return SLUICE_OK;
}

static void list_examples(imp_values *values, const char **examples[EXAMPLES])
{
    examples[0] = &values->untyped.shown;
    examples[1] = &values->misfit.shown;
    for (unsigned i = 0; i < WK_CHANGES; i++)
        examples[2 + i] = &values->changed[i];
}

static sluice_status put_text(pf_buffer *result, const char *text, sluice_error *err)
{
    return co_put(result, text, text ? strlen(text) + 1 : 0, err);
}

static sluice_status put_group(group *own, pf_buffer *result, sluice_error *err)
{
    const uint64_t counts[] = {own->rows, own->values.count, own->members.ends.count};

    PF_TRY(put_text(result, own->labels, err));
    PF_TRY(co_put(result, counts, sizeof counts, err));
    for (imp_values *values = own->values.items; values < own->values.items + own->values.count; values++) {
        const char **examples[EXAMPLES];
        list_examples(values, examples);
        PF_TRY(co_put(result, values, sizeof *values, err));
        for (unsigned i = 0; i < EXAMPLES; i++)
            if (*examples[i])
                PF_TRY(put_text(result, *examples[i], err));
    }
    for (uint32_t number = 1; number <= own->members.ends.count; number++) {
        const st_datum name = bind_texts_get(&own->members, number);
        PF_TRY(co_put(result, name.bytes, name.length, err));
    }
    return SLUICE_OK;
}

static sluice_status put_survey(const chunk_survey *survey, pf_buffer *result, sluice_error *err)
{
    const uint64_t counts[] = {survey->table.json ? survey->table.count : 0, survey->groups.count};

    PF_TRY(co_put(result, counts, sizeof counts, err));
    for (uint32_t i = 0; i < counts[0]; i++)
        PF_TRY(put_text(result, survey->table.columns[i].heading, err));
    for (size_t i = 0; i < survey->groups.count; i++)
        PF_TRY(put_group(&survey->groups.items[i], result, err));
    return SLUICE_OK;
}

static sluice_status survey_chunk(bind_state *binder, uint32_t number, uint32_t chunk, sluice_error *err)
{
    chunk_survey survey = {.binder = binder, .extra = IMP_NONE};
    sluice_status status;

    PF_TRY(bind_copy_table(binder, number, &survey.table, err));
    PF_GOTO(status, done, read_chunk(&survey, chunk, err));
    status = put_survey(&survey, &binder->task->result, err);
done:
    for (size_t i = 0; i < survey.groups.count; i++) {
        free(survey.groups.items[i].values.items);
        bind_texts_free(&survey.groups.items[i].members);
    }
    free(survey.groups.items);
    free(survey.unread.items);
    pf_number_map_free(&survey.numbers);
    pf_buffer_free(&survey.table.text);
    return status;
}

static sluice_status survey_inputs(bind_state *binder, sluice_error *err)
{
    const load_task *scan = &binder->load->given->scans[binder->task->number];

    for (uint32_t i = 0; i < scan->inputs; i++)
        PF_TRY(survey_chunk(binder, scan->input + i, scan->chunk, err));
    return SLUICE_OK;
}

static sluice_status run_survey(void *context, co_task *task, sluice_error *err)
{
    return bind_task_run(context, task, task->index, survey_inputs, err);
}

/* ---- its results ---- */

static sluice_status add_input(bind_state *binder, bind_input input, sluice_error *err)
{
    return PF_APPEND(binder->inputs, binder->input_count, err, input);
}

/* The input for the rows of a table that have these labels. Its name is empty if they are not valid. */
static sluice_status add_label_set(bind_state *binder, imp_table *table, const char *text, sluice_error *err)
{
    bind_input input = {table, "", imp_format(binder->job, "%s", text),
                        .label_column = binder->request->label_columns[table->number]};
    const st_schema *base = binder->base;
    st_labels labels = {0};
    bool valid = true;

    const sluice_status status = imp_add_labels((wk_name){text, strlen(text)}, &labels, &valid, err);
    for (uint32_t i = 0; i < labels.count; i++) {
        input.name = imp_format(binder->job, "%s:%s", input.name, labels.names[i]);
        valid &= !strchr(labels.names[i], ':');
        for (const st_type_def *type = base->types; type < base->types + base->type_count; type++)
            binder->has_shared_labels |= type->shared && !type->edge && st_type_may_have_label(type, labels.names[i]) &&
                                         !st_schema_find(base, labels.names[i]);
    }
    st_labels_free(&labels);
    PF_TRY(status);
    if (!valid || !input.name[0])
        return imp_fail(table, 0, SLUICE_USAGE, "put such rows into a separate import", err,
                        "a row has no valid label");
    return add_input(binder, input, err);
}

static sluice_status find_input(bind_state *binder, imp_table *table, const char *labels, uint32_t *ret_input,
                                sluice_error *err)
{
    for (uint32_t i = binder->input_count; i-- > 0 && binder->inputs[i].table == table;)
        if (!labels || strcmp(binder->inputs[i].only, labels) == 0) {
            *ret_input = i;
            return SLUICE_OK;
        }
    *ret_input = binder->input_count;
    return labels
               ? add_label_set(binder, table, labels, err)
               : add_input(binder, (bind_input){table, .name = bind_name_of(binder->request->job, table->number)}, err);
}

static sluice_status add_fields(bind_input *input, sluice_error *err)
{
    while (input->fields.count < input->table->count) {
        const uint32_t column = (uint32_t)input->fields.count;
        PF_TRY(PF_ARRAY_PUSH(
            &input->fields, err,
            (bind_field){.heading = input->table->columns[column].heading, .parts = heading_of(input->table, column)}));
    }
    return SLUICE_OK;
}

static void take_values(bind_state *binder, const imp_table *table, co_result *result, imp_values *sum)
{
    const char **examples[EXAMPLES];
    imp_values values;

    co_take_copy(result, &values, sizeof values);
    list_examples(&values, examples);
    for (unsigned i = 0; i < EXAMPLES; i++)
        if (*examples[i]) /* a pointer of another process */
            *examples[i] = imp_format(binder->job, "%s", (const char *)co_take(result).data);
    values.untyped.table = values.misfit.table = table;
    imp_values_merge(sum, &values);
}

/* `columns` has the table's column for each of the chunk's, or is NULL if they are the same. */
static sluice_status take_group(bind_state *binder, imp_table *table, uint32_t chunk, const uint32_t *columns,
                                co_result *result, sluice_error *err)
{
    const co_result labels = co_take(result);
    uint64_t counts[3];
    uint32_t number;

    co_take_copy(result, counts, sizeof counts);
    PF_TRY(find_input(binder, table, labels.length ? (const char *)labels.data : NULL, &number, err));
    bind_input *input = &binder->inputs[number];
    PF_TRY(add_fields(input, err));
    for (uint32_t i = 0; i < counts[1]; i++)
        take_values(binder, table, result, &input->fields.items[columns ? columns[i] : i].values);
    for (uint64_t i = 0; i < counts[2]; i++) {
        const co_result name = co_take(result);
        PF_TRY(bind_texts_add(&input->members, (st_datum){name.data, name.length}, &(uint32_t){0}, err));
    }
    input->rows += counts[0];
    return counts[0] ? PF_ARRAY_PUSH(&binder->pieces, err, (bind_piece){number, chunk, .rows = counts[0]}) : SLUICE_OK;
}

static sluice_status take_survey(bind_state *binder, imp_table *table, uint32_t chunk, co_result *result,
                                 sluice_error *err)
{
    uint32_t *columns = NULL;
    uint64_t counts[2];

    co_take_copy(result, counts, sizeof counts);
    PF_ALWAYS(table->json || counts[0] == 0); /* other formats name their columns in advance */
    if (table->json)
        IMP_NEW(binder->job, columns, counts[0] + 1);
    for (uint32_t i = 0; i < counts[0]; i++) {
        const char *heading = (const char *)co_take(result).data;
        if ((columns[i] = imp_column_find(table, heading, i < table->count ? i : 0)) != IMP_NONE)
            continue;
        columns[i] = table->count;
        PF_TRY(imp_column_add(binder->job, table, (wk_name){heading, strlen(heading)}, WK_UNTYPED, err));
    }
    for (uint64_t i = 0; i < counts[1]; i++)
        PF_TRY(take_group(binder, table, chunk, columns, result, err));
    return SLUICE_OK;
}

static sluice_status collect_survey(void *context, uint32_t task, co_result *result, sluice_error *err)
{
    const load_job *job = context;
    bind_state *binder = job->binding;
    const load_task *scan = &job->given->scans[task];

    PF_TRY(bind_result_take(result, NULL, NULL, NULL, err));
    for (uint32_t i = 0; i < scan->inputs; i++)
        PF_TRY(take_survey(binder, &binder->job->tables[scan->input + i], scan->chunk, result, err));
    return SLUICE_OK;
}

const co_task_phase bind_survey_phase = {"survey",  run_survey,      collect_survey,
                                         .id = 110, .lasting = true, .after = load_after_result};

static uint64_t hash_column(const bind_input *input, const bind_field *field)
{
    const uint64_t syntax =
        2u * input->table->format + (input->table->dialect.delimiter == ','); /* it limits the spellings */

    return st_mix(pf_xxh64_of(input->name, strlen(input->name)) + syntax) +
           pf_xxh64_of(field->heading, strlen(field->heading));
}

/* How rows were divided among files must not decide how a value is read. So each input gets the values of all with its name. */
static sluice_status join_parts(bind_state *binder, sluice_error *err)
{
    PF_ARRAY(imp_values) sums = {0};
    pf_number_map numbers = {0};
    sluice_status status = SLUICE_OK;

    for (const bind_input *input = binder->inputs; input < binder->inputs + binder->input_count; input++)
        for (const bind_field *field = input->fields.items; field < input->fields.items + input->fields.count;
             field++) {
            const size_t known = pf_number_map_find(&numbers, hash_column(input, field));
            if (known != PF_NO_POSITION) {
                imp_values_merge(&sums.items[known], &field->values);
                continue;
            }
            PF_GOTO(status, done, pf_number_map_add(&numbers, hash_column(input, field), sums.count, err));
            PF_GOTO(status, done, PF_ARRAY_PUSH(&sums, err, field->values));
        }
    for (const bind_input *input = binder->inputs; input < binder->inputs + binder->input_count; input++)
        for (bind_field *field = input->fields.items; field < input->fields.items + input->fields.count; field++) {
            const size_t known = pf_number_map_find(&numbers, hash_column(input, field));
            PF_ALWAYS(known < sums.count);
            field->values = sums.items[known];
        }
done:
    free(sums.items);
    pf_number_map_free(&numbers);
    return status;
}

/* Gives all parts of one input the same members of `_extra`, so that they pair their rows alike. The first part collects them,
 * and in a second pass the others copy them. */
static sluice_status join_members(bind_state *binder, sluice_error *err)
{
    pf_number_map firsts = {0};
    sluice_status status = SLUICE_OK;

    for (int pass = 0; pass < 2; pass++)
        for (uint32_t i = 0; i < binder->input_count; i++) {
            const uint64_t name = pf_xxh64_of(binder->inputs[i].name, strlen(binder->inputs[i].name));
            if (pf_number_map_find(&firsts, name) == PF_NO_POSITION)
                PF_GOTO(status, done, pf_number_map_add(&firsts, name, i, err));
            bind_texts *own = &binder->inputs[i].members,
                       *first = &binder->inputs[pf_number_map_find(&firsts, name)].members;
            bind_texts *from = pass ? first : own, *to = pass ? own : first;
            for (uint32_t number = 1; from != to && number <= from->ends.count; number++)
                PF_GOTO(status, done, bind_texts_add(to, bind_texts_get(from, number), &(uint32_t){0}, err));
        }
done:
    pf_number_map_free(&firsts);
    return status;
}

sluice_status bind_read_survey(bind_state *binder, sluice_error *err)
{
    PF_TRY(co_phase_collect(&binder->load->runner, &bind_survey_phase, binder->load->given->scan_count, err));
    for (bind_input *input = binder->inputs; input < binder->inputs + binder->input_count; input++) {
        expectation expected;
        PF_TRY(add_fields(input, err));
        PF_TRY(find_expectation(binder, input->table, &expected, err));
        for (uint32_t i = 0; i < input->fields.count; i++)
            input->fields.items[i].unread =
                input->table->columns[i].stored == WK_UNTYPED && is_unread(&expected, input->table, i);
    }
    PF_TRY(join_parts(binder, err));
    return binder->job->options.inputs_are_parts ? join_members(binder, err) : SLUICE_OK;
}
