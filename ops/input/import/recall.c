/* See ops/input/import/recall.h. */
#include "ops/input/import/recall.h"
#include "coord/stages/commit_outcome.h"
#include "ops/input/import/other_names.h"
#include "ops/input/import/supplied.h"
#include "ops/input/import/syntax.h"
#include "ops/table.h"
#include "platform/files/path.h"
#include "store/labels/source.h"

typedef struct recalled_input {
    const char *type;    /* of the request */
    const char *stem;    /* instead of the file's; NULL */
    imp_reading reading; /* with what the request overrides; zeroed if none fits */
    const imp_reading *stored;
    bool is_detected; /* its syntax is not the reading's */
} recalled_input;

typedef struct imp_recall {
    imp_record record;
    recalled_input *inputs;
    uint32_t input_count;
    bool infers;
} imp_recall;

/* ---- the record ---- */

/* The state before the first attempt of a retry, so that it reads its files as that did. NULL if gc has expired it. */
static sluice_status find_first_base(imp_job *job, st_view **ret_view, sluice_error *err)
{
    st_receipt receipt = {0};
    st_log *log = NULL;
    bool found = false;

    PF_TRY(co_peek_receipt_by_name(job->graph, job->options.branch ? job->options.branch : op_branch(job->call),
                                   &job->options.operation, &log, &found, &receipt, err));
    const sluice_status status =
        found ? st_view_load_at(job->graph, log, receipt.generation - 1, ST_INDEX_LAST, ret_view, err) : SLUICE_OK;
    if (status != SLUICE_NOT_FOUND)
        return status;
    pf_error_clear(err);
    return SLUICE_OK;
}

static sluice_status read_record(imp_job *job, imp_record *record, sluice_error *err)
{
    st_snapshot *snapshot = NULL;
    st_view *earlier = NULL;
    sluice_status status;

    /* The job keeps its own reference, since imp_read_base may replace job->base. */
    *record = (imp_record){.schema = job->recalled_schema = st_schema_share(job->base), .arena = &job->arena};
    if (!pf_id_is_nil(&job->options.operation))
        PF_TRY(find_first_base(job, &earlier, err));
    if (!earlier)
        PF_TRY(imp_snapshot(job, &snapshot, err));
    status = imp_record_read(earlier ? earlier : st_snapshot_view(snapshot), record, err);
    st_view_free(earlier);
    imp_close_unread(snapshot);
    return status;
}

/* ---- which reading fits an input ---- */

static bool applies_readings(const imp_job *job)
{
    return !imp_option(job, "no-as-before")->given && !job->entries && !job->exported;
}

/* The Python package passes dicts as a file with 8 random characters in its name, which no later load will have. */
static bool has_dicts(const co_load_input *input)
{
    const char *name = pf_path_name(input->path);
    const size_t head = strlen("dicts-"), random = 8;

    return strncmp(name, "dicts-", head) == 0 && strlen(name) > head + random &&
           strcmp(name + head + random, ".jsonl") == 0 && strspn(name + head, "0123456789") < random;
}

/* See co_load_supplied. An export has the names of the dumps, but also the properties that they never gave. */
static uint64_t find_origin(imp_job *job, const co_load_input *input)
{
    if (input->is_exported || job->exported)
        return 0;
    if (imp_is_pipe(input) || (input->scratch && input->format && !input->source))
        return CO_LOAD_FROM_STREAM;
    if (job->as_loaded && has_dicts(input))
        return 0;
    return imp_file_hash(job, input->path);
}

static bool is_for(const imp_reading *reading, const char *name)
{
    const char *own = imp_reading_name(reading);

    return (reading->type && strcmp(reading->type->name, name) == 0) ||
           (own && strcmp(own + (own[0] == ':'), name + (name[0] == ':')) == 0);
}

typedef bool fits_fn(const imp_reading *reading, const char *name);

static bool is_similar_to(const imp_reading *reading, const char *name)
{
    return reading->type && imp_is_similar(reading->type->name, name);
}

/* Among the readings for a name: that of this file, or else the latest one. */
static const imp_reading *find_by_name(const imp_record *record, fits_fn *fits, const char *name, uint64_t file)
{
    const imp_reading *best = NULL;

    for (size_t i = 0; i < record->readings.count && !(best && best->file == file); i++) {
        const imp_reading *reading = &record->readings.items[i];
        if (fits(reading, name) && (!best || reading->file == file || reading->order > best->order))
            best = reading;
    }
    return best;
}

/* [:R] reads a file as R did, until it has a reading of its own. */
static const imp_reading *find_by_any_spelling(imp_job *job, const char *name, uint64_t file)
{
    const imp_record *record = &job->recall->record;
    const imp_reading *own = find_by_name(record, is_for, name, file);

    if (name[0] != '[' || !imp_is_label_name(name) || (own && own->file == file))
        return own;
    const char *label = imp_format(job, "%.*s", (int)strcspn(name + 2, "]"), name + 2);
    const imp_reading *bare = find_by_name(record, is_for, label, file);
    return bare && (!own || bare->file == file) ? bare : own;
}

/* A name like data.csv may have been imported as several types. */
static sluice_status find_by_file(const imp_record *record, const co_load_input *input, uint64_t file,
                                  const imp_reading **ret_reading, sluice_error *err)
{
    const imp_reading *named = NULL, *rival = NULL;

    for (size_t i = 0; i < record->readings.count; i++) {
        const imp_reading *reading = &record->readings.items[i];
        if (reading->file != file)
            continue;
        if (reading->name_was_given)
            *(named ? &rival : &named) = reading;
        else if (!*ret_reading || reading->order > (*ret_reading)->order)
            *ret_reading = reading;
    }
    if (*ret_reading || !rival) {
        *ret_reading = *ret_reading ? *ret_reading : named;
        return SLUICE_OK;
    }
    (void)pf_fail_private(err, SLUICE_USAGE, "an input fits several earlier imports",
                          "%s: files of this name were imported as both %s and %s", input->path,
                          imp_reading_name(named), imp_reading_name(rival));
    pf_hint(err, "give it as TYPE=FILE");
    return SLUICE_USAGE;
}

static sluice_status find_reading(imp_job *job, const co_load_input *input, const imp_reading **ret_reading,
                                  sluice_error *err)
{
    const imp_record *record = &job->recall->record;
    const uint64_t file = imp_file_hash(job, input->path);
    const char *stem = imp_undated_stem(job, input->path);

    *ret_reading = find_by_any_spelling(job, input->type[0] ? input->type : stem, file);
    if (input->type[0] || (*ret_reading && (*ret_reading)->file == file))
        return SLUICE_OK;
    const imp_reading *of_name = *ret_reading;
    *ret_reading = NULL;
    PF_TRY(find_by_file(record, input, file, ret_reading, err));
    if (!*ret_reading)
        *ret_reading = of_name ? of_name : find_by_name(record, is_similar_to, stem, file);
    return SLUICE_OK;
}

/* A load names its type, which says nothing about the origin of the rows. So only a file of the same name and format is read as before.
 * Any other gets the flags that fit it. A pipe, a frame and an export come from a program, and get none. */
static sluice_status find_reading_for_load(imp_job *job, co_load_input *input, const imp_reading **ret_reading,
                                           sluice_error *err)
{
    const uint64_t file = imp_file_hash(job, input->path);
    const imp_reading *reading = find_by_any_spelling(job, imp_without_type_prefix(input->type), file);
    const bool is_first = input == (co_load_input *)(void *)job->inputs.data;

    *ret_reading = NULL;
    if (!reading || input->dialect || input->is_exported || imp_is_pipe(input))
        return SLUICE_OK;
    bool is_version = reading->file == file && strcmp(imp_implied_format(input), reading->format) == 0;
    if (!is_version && !input->format && !input->source && !has_dicts(input)) {
        if (job->options.dialect.header_first_only && !is_first && strcmp(input[-1].type, input->type) == 0)
            input->defaults = input[-1].defaults; /* it has no names to go by */
        else
            PF_TRY(imp_fit_reading(job, input, reading, &is_version, err));
    }
    if (is_version)
        *ret_reading = reading;
    return SLUICE_OK;
}

/* ---- its defaults ---- */

/* Where inference would find the same name again, the stem stays, since it may also name the types of endpoints. */
static void recall_name(imp_job *job, co_load_input *input, recalled_input *recalled)
{
    const imp_reading *reading = recalled->stored;
    const char *name = imp_reading_name(reading), *undated = imp_undated_stem(job, input->path);

    if (input->type[0] || !name)
        return;
    if (reading->name_was_given && reading->file == imp_file_hash(job, input->path))
        input->type = name;
    else if (strcmp(name, reading->name) != 0 || (!reading->name_is_label && strcmp(undated, name) != 0 &&
                                                  strcmp(undated, imp_file_stem(job, input->path)) != 0))
        recalled->stem = name;
    else
        recalled->stem = undated;
}

/* The type that a name stands for, if that is all of one type; NULL. */
static sluice_status find_only_type(const imp_record *record, const char *name, const st_type_def **ret_type,
                                    sluice_error *err)
{
    st_source *source = NULL;

    *ret_type = NULL;
    if (!name[0])
        return SLUICE_OK;
    PF_TRY(st_source_find(record->schema, name, name[0] == '[' ? ST_WANT_EDGES : ST_WANT_NODES, &source, err));
    if (source && source->part_count == 1 && source->parts[0].whole)
        *ret_type = source->parts[0].type;
    st_source_close(source);
    return SLUICE_OK;
}

/* Only an import by type follows links. So if an input has a link, each label that stands for one type is replaced by it. */
static sluice_status recall_linked_types(imp_job *job, co_load_input *inputs, sluice_error *err)
{
    const imp_record *record = &job->recall->record;
    const st_type_def *type;
    bool has_link = false;

    for (uint32_t i = 0; i < job->recall->input_count && record->links.count > 0 && !has_link; i++) {
        const char *name = inputs[i].type[0] ? inputs[i].type : imp_undated_stem(job, inputs[i].path);
        PF_TRY(find_only_type(record, name, &type, err));
        for (size_t link = 0; link < record->links.count; link++)
            has_link |= record->links.items[link].node == type;
    }
    for (uint32_t i = 0; i < job->recall->input_count && has_link; i++) {
        if (!imp_is_label_name(inputs[i].type))
            continue;
        PF_TRY(find_only_type(record, inputs[i].type, &type, err));
        if (type)
            inputs[i].type = type->name;
    }
    return SLUICE_OK;
}

/* A file in another format keeps only the decisions that do not depend on it. */
static void forget_syntax(imp_reading *reading, const char *format)
{
    const wk_dialect old = reading->dialect;

    reading->dialect =
        (wk_dialect){.spelling = old.spelling, .null_words = old.null_words, .column_types = old.column_types};
    if (!wk_is_one_of(format, strlen(format), "csv tsv") ||
        !wk_is_one_of(reading->format, strlen(reading->format), "csv tsv") || old.format) {
        reading->header = IMP_HEADER_UNKNOWN;
        return;
    }
    reading->dialect = old;
    reading->dialect.delimiter = 0;
    reading->dialect.whitespace = reading->dialect.skip_initial_space = false;
}

static bool is_csv(const char *format)
{
    return wk_is_one_of(format, strcspn(format, "."), "csv tsv");
}

static sluice_status recall_syntax(imp_job *job, co_load_input *input, recalled_input *recalled, sluice_error *err)
{
    imp_reading *reading = &recalled->reading;
    const char *format = imp_implied_format(input), *stated = job->options.dialect.format;
    wk_dialect *defaults;

    if (stated ? strncmp(stated, reading->dialect.format ? reading->dialect.format : reading->format, 3) != 0
               : strcmp(format, reading->format) != 0)
        forget_syntax(reading, stated ? stated : format);
    if (input->is_exported) { /* it has the name of the dumps, but not their syntax */
        reading->dialect = (wk_dialect){0};
        reading->header = IMP_HEADER_FOUND;
        recalled->is_detected = true;
        return SLUICE_OK;
    }
    if (job->as_loaded && !reading->has_stated_delimiter) /* a load detects it, and asks if it cannot */
        reading->dialect.delimiter = 0;
    if (job->as_loaded && reading->has_guessed_quotes) /* the loader examines each file */
        reading->dialect.quoted_nulls = false;
    const wk_dialect flags = imp_stated_dialect(job, input);
    imp_reading_override(reading, job, &flags, true);
    IMP_NEW(job, defaults, 1);
    *defaults = reading->dialect;
    defaults->infers = job->options.dialect.infers;
    defaults->header_first_only = job->as_loaded ? flags.header_first_only : reading->header == IMP_HEADER_FIRST;
    input->defaults = defaults;
    if (input->format || input->source || !is_csv(defaults->format ? defaults->format : format))
        return SLUICE_OK;
    return imp_choose_syntax(job, input, reading, defaults, &recalled->is_detected, err);
}

/* ---- what the record cannot supply ---- */

static const char *name_of(const imp_table *table)
{
    return table->given.type[0] ? table->given.type : table->stem;
}

/* Such edges may also have another origin, and a sync would replace them, so they are only reported. */
static void warn_of_unrecorded_links(imp_job *job, const st_type_def *node)
{
    const imp_record *record = &job->recall->record;
    char word[PF_WORD_BYTES], source[PF_WORD_BYTES];

    for (uint32_t i = 0; node && i < node->property_count; i++) {
        const st_type_def *edges = imp_find_unrecorded_link(record, node, &node->properties[i]);
        for (uint32_t t = 0; edges && t < job->table_count; t++)
            edges = strcmp(name_of(&job->tables[t]), edges->name) == 0 ? NULL : edges;
        if (!edges)
            continue;
        const char *column = imp_format(job, "%s.%s", node->name, node->properties[i].name);
        const char *choice = imp_format(job, "%s=%s", column, record->schema->types[edges->to].name);
        if (!imp_find_choice(job, "link", column))
            op_warn(
                job->call, OP_WARN_LINK_UNRECORDED,
                "warning: the graph remembers no link for the edges %s, so they stay as they are; if they come from "
                "the column, add --link %s once, and otherwise run `sluice imports forget GRAPH %s`",
                edges->name, pf_word(word, choice), pf_word(source, column));
    }
}

sluice_status imp_recall_inputs(imp_job *job, sluice_error *err)
{
    co_load_input *inputs = (void *)job->inputs.data;
    imp_recall *recall;

    if (job->recall || (job->schema_only && !job->as_loaded))
        return SLUICE_OK;
    for (size_t i = 0; i < job->inputs.length / sizeof *inputs; i++) {
        inputs[i].supplied.origin = find_origin(job, &inputs[i]);
        inputs[i].supplied.is_afresh = !applies_readings(job);
    }
    if (!job->base)
        return SLUICE_OK;
    IMP_NEW(job, job->recall, 1);
    recall = job->recall;
    recall->input_count = (uint32_t)(job->inputs.length / sizeof *inputs);
    IMP_NEW(job, recall->inputs, recall->input_count);
    PF_TRY(read_record(job, &recall->record, err));
    for (uint32_t i = 0; i < recall->input_count; i++)
        recall->inputs[i].type = inputs[i].type;
    if (!job->as_loaded && !job->entries && !job->exported)
        PF_TRY(recall_linked_types(job, inputs, err));
    for (uint32_t i = 0; i < recall->input_count && recall->record.readings.count > 0 && applies_readings(job); i++) {
        recalled_input *recalled = &recall->inputs[i];
        if (job->as_loaded)
            PF_TRY(find_reading_for_load(job, &inputs[i], &recalled->stored, err));
        else
            PF_TRY(find_reading(job, &inputs[i], &recalled->stored, err));
        if (job->options.mode == CO_LOAD_UPSERT)
            inputs[i].has_guessed_key =
                imp_remembers_guessed_key(&recall->record, imp_without_type_prefix(inputs[i].type));
        if (!recalled->stored)
            continue;
        recalled->reading = *recalled->stored;
        recall_name(job, &inputs[i], recalled);
        PF_TRY(imp_recall_supplied(job, recalled->stored, &inputs[i], err));
        PF_TRY(recall_syntax(job, &inputs[i], recalled, err));
    }
    return imp_recall_noted(job, inputs, recall->input_count, err);
}

/* ---- choices ---- */

/* One choice covers all files of a name, so each of them must have the columns. Those of JSON are not known yet. */
static bool all_have_columns(imp_job *job, const char *name, const char *const columns[2])
{
    for (const imp_table *table = job->tables; table < job->tables + job->table_count; table++)
        if (strcmp(name_of(table), name) == 0 && !table->json && !imp_has_endpoints(table, columns))
            return false;
    return true;
}

static sluice_status recall_endpoints(imp_job *job, const imp_table *table, imp_stored_endpoints ends,
                                      sluice_error *err)
{
    const char *name = ends.label ? ends.label : name_of(table);

    if (ends.columns[0] && !all_have_columns(job, name_of(table), ends.columns))
        ends.columns[0] = ends.columns[1] = NULL;
    const char *item = imp_format(job, "%s=%s", name, imp_endpoints_choice(&job->recall->record, &ends));
    imp_named_choice *stated = imp_find_choice(job, "endpoints", name);
    /* A request that repeats the types of the endpoints, and names no columns, gets the remembered ones. */
    if (stated && ends.types[0] &&
        strcmp(stated->item, imp_format(job, "%s=%s,%s", name, ends.types[0]->name, ends.types[1]->name)) == 0)
        stated->item = stated->settled = item;
    if (imp_is_stated(job, "endpoints", table->stem))
        return SLUICE_OK;
    if (!ends.types[0] && !ends.columns[0])
        return SLUICE_OK;
    job->recall->infers = true;
    return imp_remember_choice(job, "endpoints", item, NULL, err);
}

static sluice_status recall_reading(imp_job *job, const imp_table *table, const imp_reading *reading, sluice_error *err)
{
    imp_recall *recall = job->recall;

    for (size_t i = 0; i < reading->endpoints.count; i++)
        PF_TRY(recall_endpoints(job, table, reading->endpoints.items[i], err));
    for (size_t i = 0; i < reading->keyed.count; i++)
        PF_TRY(
            imp_remember_choice(job, "key", imp_key_choice(&recall->record, reading->keyed.items[i].type), NULL, err));
    for (size_t i = 0; i < reading->numbered.count; i++) {
        const imp_stored_type *nodes = &reading->numbered.items[i];
        PF_TRY(imp_remember_choice(job, "positions", imp_format(job, "%s=%u", nodes->type->name, nodes->first_position),
                                   NULL, err));
    }
    recall->infers |= reading->numbered.count > 0 || reading->implied.count > 0 || reading->creates_nodes ||
                      reading->drops_duplicates;
    if (reading->was_planned)
        op_warn(job->call, OP_WARN_READING_CHANGED,
                "warning: %s: such a file was last imported with a plan, whose mappings are not remembered; "
                "pass that --plan again",
                table->given.path);
    return SLUICE_OK;
}

bool imp_was_padded(const imp_reading *reading, const imp_table *table, uint32_t column)
{
    for (size_t i = 0; i < reading->padded_columns.count; i++) {
        const char *name = reading->padded_columns.items[i];
        if (strcmp(name, table->columns[column].name) == 0 || imp_column_resembles(table, column, name))
            return true;
    }
    return reading->padded_columns.count >= IMP_MAX_PADDED_COLUMNS;
}

static void warn_of_new_padding(imp_job *job, const imp_table *table, const imp_reading *reading)
{
    uint32_t column = 0;

    while (column < table->count && (!table->columns[column].padded || imp_was_padded(reading, table, column)))
        column++;
    if (column == table->count || job->options.dialect.delimiter)
        return;
    op_warn(
        job->call, OP_WARN_READING_CHANGED,
        "warning: %s: column %s has spaces around its values, as in %s, which earlier files %s; --trim removes them, "
        "and --delimiter keeps them without this warning",
        table->given.path, table->columns[column].name, table->columns[column].padded,
        reading->padding == IMP_PADDING_UNKNOWN ? "may not have had" : "did not have");
}

/* May the table have rows of the link's source? The columns of JSON are not all known yet. */
static bool may_hold_nodes(const imp_job *job, const imp_table *table, const imp_stored_link *link)
{
    const imp_reading *stored = job->recall->inputs[table->number].stored;

    if (stored && stored->type)
        return stored->type == link->node;
    if (table->given.type[0])
        return strcmp(table->given.type, link->node->name) == 0;
    if (stored || table->json || imp_is_similar(table->stem, link->node->name))
        return true;
    return imp_match_column(table, link->heading) != IMP_NONE ||
           imp_match_column(table, link->column->name) != IMP_NONE;
}

static sluice_status recall_link(imp_job *job, const imp_stored_link *link, sluice_error *err)
{
    imp_named_choice *added;
    bool has_sources = false;

    for (const imp_table *table = job->tables; table < job->tables + job->table_count; table++)
        has_sources |= may_hold_nodes(job, table, link);
    if (!has_sources)
        return SLUICE_OK;
    job->recall->infers = true;
    PF_TRY(imp_remember_choice(job, "link", imp_link_choice(&job->recall->record, link), &added, err));
    if (added)
        added->has_guessed_form = link->is_form_guessed;
    return SLUICE_OK;
}

bool imp_is_reading_in_use(const imp_job *job, const imp_reading *reading)
{
    const imp_recall *recall = job->recall;

    for (uint32_t i = 0; i < recall->input_count; i++)
        if (recall->inputs[i].stored && imp_have_same_target(recall->inputs[i].stored, reading))
            return true;
    return false;
}

static bool has_file_of(imp_job *job, const imp_reading *reading)
{
    for (const imp_table *table = job->tables; table < job->tables + job->table_count; table++)
        if (imp_file_hash(job, table->given.path) == reading->file)
            return true;
    return false;
}

/* The record does not say in which directory a file was, so this is only advice. A directory without any remembered file is
 * another data set, and a file that was given as NAME=FILE did not come from such a listing. */
static void warn_of_missing_files(imp_job *job)
{
    const imp_recall *recall = job->recall;
    bool has_remembered_file = false;
    char word[PF_WORD_BYTES];

    for (uint32_t i = 0; i < recall->input_count; i++)
        has_remembered_file |= recall->inputs[i].stored != NULL;
    for (size_t i = 0; has_remembered_file && i < recall->record.readings.count; i++) {
        const imp_reading *reading = &recall->record.readings.items[i];
        if (reading->name_was_given || !imp_reading_name(reading) || imp_is_reading_in_use(job, reading) ||
            has_file_of(job, reading))
            continue;
        op_warn(job->call, OP_WARN_FILE_MISSING,
                "warning: the directory has no file for %s, so its rows stay as they are; if none will come again, run "
                "`sluice imports forget GRAPH %s`",
                imp_reading_name(reading), pf_word(word, imp_forgettable_name(reading)));
    }
}

sluice_status imp_recall_choices(imp_job *job, sluice_error *err)
{
    imp_recall *recall = job->recall;

    if (!recall || job->has_triples) /* RDF has no choices, and refuses those of tables */
        return SLUICE_OK;
    for (uint32_t i = 0; i < job->table_count && applies_readings(job); i++) {
        const imp_table *table = &job->tables[i];
        const imp_reading *reading = table->number < recall->input_count ? imp_recalled_reading(job, table) : NULL;
        const char *name = reading && reading->type ? reading->type->name : name_of(table);
        if (table->given.supplied.origin == 0)
            continue;
        PF_TRY(imp_check_former_names(job, table, name, err));
        for (size_t t = 0; reading && t < reading->filled.count; t++) /* its rows name their types */
            PF_TRY(imp_check_former_names(job, table, reading->filled.items[t].type->name, err));
    }
    if (job->call->op != &op_import_def || job->entries || job->exported_text) /* their links come from link_inputs.c */
        return SLUICE_OK;
    for (size_t i = 0; i < recall->record.links.count; i++)
        if (recall->record.links.items[i].member == 0)
            PF_TRY(recall_link(job, &recall->record.links.items[i], err));
    for (imp_table *table = job->tables; table < job->tables + job->table_count; table++) {
        const recalled_input *input = &recall->inputs[table->number];
        table->as_text |= input->reading.as_text && table->format != WK_FORMAT_CSV;
        if (input->stored)
            warn_of_new_padding(job, table, &input->reading);
        if (table > job->tables && input->stored == input[-1].stored && strcmp(name_of(table), name_of(table - 1)) == 0)
            continue; /* another part */
        if (input->stored)
            PF_TRY(recall_reading(job, table, &input->reading, err));
        warn_of_unrecorded_links(job, input->reading.type ? input->reading.type
                                                          : st_schema_find(recall->record.schema, name_of(table)));
    }
    if (job->lists_directory && imp_replaces_types(job))
        warn_of_missing_files(job);
    return job->arena.failed ? pf_fail_memory(err) : SLUICE_OK;
}

/* ---- what the record says of a file ---- */

const imp_reading *imp_recalled_reading(const imp_job *job, const imp_table *table)
{
    const recalled_input *input = job->recall ? &job->recall->inputs[table->number] : NULL;
    return input && input->stored ? &input->reading : NULL;
}

const char *imp_recalled_stem(const imp_job *job, const imp_table *table)
{
    const char *stem = job->recall ? job->recall->inputs[table->number].stem : NULL;
    return stem ? stem : table->stem;
}

static bool resembles_property(const st_type_def *type, const imp_table *table, uint32_t column)
{
    if (st_type_find_property(type, table->columns[column].name) >= 0)
        return true;
    for (uint32_t i = 0; i < type->property_count; i++)
        if (imp_column_resembles(table, column, type->properties[i].name))
            return true;
    return false;
}

bool imp_is_remembered_column(const imp_job *job, const imp_reading *reading, const imp_table *table, uint32_t column)
{
    const imp_record *record = &job->recall->record;
    const wk_heading heading = imp_heading_of(table, column);
    bool is_known = imp_has_word(&heading, "ID START_ID END_ID LABEL TYPE") ||
                    (reading->label && imp_column_resembles(table, column, reading->label));
    imp_column_pairs pairs = {0};

    for (size_t i = 0; i < reading->endpoints.count; i++)
        for (int end = 0; end < 2 && reading->endpoints.items[i].columns[0]; end++)
            is_known |= imp_column_resembles(table, column, reading->endpoints.items[i].columns[end]);
    for (size_t i = 0; i < record->links.count; i++)
        is_known |= record->links.items[i].node == reading->type &&
                    imp_column_resembles(table, column, record->links.items[i].heading);
    for (uint32_t i = 0; i < record->schema->type_count && !is_known; i++)
        if (!reading->type || reading->type == &record->schema->types[i])
            is_known = resembles_property(&record->schema->types[i], table, column);
    if (!is_known && (!reading->type || reading->type->edge))
        imp_find_pairs(job, table, &pairs);
    for (uint32_t i = 0; i < pairs.count; i++)
        is_known |= pairs.ends[i][0] == column || pairs.ends[i][1] == column;
    return is_known;
}

bool imp_is_detected_again(const imp_job *job, const imp_table *table)
{
    return job->recall && job->recall->inputs[table->number].is_detected;
}

bool imp_had_no_header(const imp_table *table)
{
    const imp_reading *reading = table->choices.earlier;
    return reading->dialect.no_header && !reading->has_stated_no_header && !table->dialect.columns;
}

bool imp_remembers_header(const imp_job *job, const imp_table *table)
{
    const imp_table *first = job->tables;

    if (table->choices.earlier->header != IMP_HEADER_FOUND)
        return false;
    while (job->recall->inputs[first->number].stored != job->recall->inputs[table->number].stored)
        first++;
    /* A later part may lack the header row, so it counts only if it begins like the first. */
    return first->count > 0 && table->count > 0 && strcmp(first->columns[0].heading, table->columns[0].heading) == 0;
}

/* A first row of data may hold one remembered name by chance. So one suffices only if the first file begins with it too. */
bool imp_had_header(const imp_job *job, const imp_table *table)
{
    uint32_t known = 0;

    if (table->choices.earlier->header != IMP_HEADER_FOUND)
        return false;
    for (uint32_t i = 0; i < table->count && known < 2; i++)
        known += imp_is_remembered_column(job, table->choices.earlier, table, i);
    return known == 2 || (known == 1 && imp_remembers_header(job, table));
}

uint32_t imp_count_recalled_links(const imp_job *job, const char *edges)
{
    uint32_t count = 0;

    for (size_t i = 0; job->recall && i < job->recall->record.links.count; i++)
        count += job->recall->record.links.items[i].member == 0 &&
                 strcmp(job->recall->record.links.items[i].edges->name, edges) == 0;
    return count;
}

const char *imp_describe_remembered_spelling(imp_job *job)
{
    const wk_spelling *stated = &job->options.dialect.spelling;
    char word[PF_WORD_BYTES];

    for (uint32_t i = 0; job->recall && i < job->recall->input_count; i++) {
        const imp_reading *reading = &job->recall->inputs[i].reading;
        const bool has_comma = reading->dialect.spelling.decimal_comma && !stated->decimal_comma;
        const bool has_format = reading->dialect.spelling.date_format && !stated->date_format;
        if (!has_comma && !has_format)
            continue;
        const char *name = imp_forgettable_name(reading);
        return imp_format(job, "the graph remembers %s%s%s for %s, until `sluice imports forget GRAPH %s`",
                          has_comma ? "--decimal-comma" : "", has_comma && has_format ? " and " : "",
                          has_format ? "--date-format" : "", name, pf_word(word, name));
    }
    return NULL;
}

bool imp_updates_id_space(const imp_job *job, const imp_table *table, const char *space)
{
    const imp_record *record = imp_recalled_record(job);
    const st_type_def *type = record ? st_schema_find(record->schema, space) : NULL;

    if (!type || type->edge || type->key_count != 1 || job->options.mode == CO_LOAD_INSERT)
        return false;
    if (imp_recalled_reading(job, table) || st_schema_find(record->schema, table->stem))
        return false;
    for (size_t i = 0; i < record->readings.count; i++)
        if (!record->readings.items[i].name) /* labels may have put some of those nodes into other types */
            return false;
    return true;
}

bool imp_recalls_positions(const imp_job *job)
{
    for (uint32_t i = 0; job->recall && i < job->recall->input_count; i++)
        if (job->recall->inputs[i].stored && job->recall->inputs[i].reading.dialect.no_header)
            return true;
    return false;
}

bool imp_recalls_inference(const imp_job *job)
{
    return job->recall && job->recall->infers;
}

const char *imp_requested_type(const imp_job *job, const imp_table *table)
{
    if (job->recall && !job->as_loaded && !table->bound_link)
        return job->recall->inputs[table->number].type;
    return table->given.given_name ? table->given.given_name : table->given.type;
}

const char *imp_renamed_link(const imp_job *job, const imp_table *table, const st_type_def *type, const char *heading)
{
    for (size_t i = 0; job->recall && !job->as_loaded && type && i < job->recall->record.links.count; i++) {
        const imp_stored_link *link = &job->recall->record.links.items[i];
        if (link->node->table == type->table && wk_is_loosely(&(wk_name){heading, strlen(heading)}, link->heading) &&
            imp_match_column(table, link->column->name) == IMP_NONE)
            return link->column->name;
    }
    return NULL;
}

const imp_record *imp_recalled_record(const imp_job *job)
{
    return job->recall ? &job->recall->record : NULL;
}

bool imp_was_recalled(const imp_job *job, const imp_table *table, const imp_reading *reading)
{
    const imp_reading *stored = job->recall ? job->recall->inputs[table->number].stored : NULL;

    if (!stored || stored->file != reading->file || !stored->type != !reading->type)
        return false;
    return stored->type ? stored->type->table == reading->type->table : imp_have_same_target(stored, reading);
}
