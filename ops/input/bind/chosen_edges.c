/*
 * --link and --endpoints for nodes with generated keys, such as those that statements have made.
 *
 * No file has such a key, so an import cannot map its rows to tables. A load by label can, since its binder finds nodes by their
 * unique values (ops/input/bind/bind.h). This file turns the choices into inputs of such a load:
 *
 *   endpoints  their two columns get the headings :START_ID(LABEL) and :END_ID(LABEL)
 *   a link     its edges become one more table, with the unique value of each row and its reference
 *
 * An insert under a set of labels takes the same way. That load cannot move an edge, so an upsert of a linked column is refused.
 */
#include "ops/input/bind/binder.h"
#include "ops/input/import/links.h"
#include "ops/input/import/recall.h"
#include "ops/input/import/record.h"
#include "ops/input/infer/questions.h"
#include "store/schema/nearest.h"

/* ---- the types of names ---- */

/* The type of the nodes with this name; of a label with several types, the first. NULL if the graph has none. */
static sluice_status find_nodes(const imp_job *job, const char *name, const st_type_def **ret_type, sluice_error *err)
{
    char label[ST_LABEL_NAME_BYTES];
    st_source *source = NULL;

    *ret_type = st_schema_find(job->base, name);
    if (!*ret_type && name[0]) {
        PF_TRY(st_source_find(job->base, st_resolve_name(job->base, name, ST_WANT_NODES, label), ST_WANT_NODES, &source,
                              err));
        if (source && source->part_count > 0)
            *ret_type = source->parts->type;
        st_source_close(source);
    }
    if (*ret_type && (*ret_type)->edge)
        *ret_type = NULL;
    return SLUICE_OK;
}

static bool constrains(const st_rule *rule, const st_type_def *type)
{
    return st_rule_is_constraint(rule) && st_rule_extent(rule, type) != ST_NO_ROWS;
}

/* Has the table rows of this type, without their generated keys? */
static bool has_rows_of(const imp_job *job, const imp_table *table, const st_type_def *type)
{
    return type && imp_names_rows_of(job, table->number, type) && imp_column_find(table, ST_PROPERTY_ID, 0) == IMP_NONE;
}

/* ---- endpoints ---- */

/* The name under which the table's endpoints may be chosen. */
static const char *find_choice_name(const imp_job *job, const imp_table *table)
{
    const char *name = bind_name_of(job, table->number);

    return imp_choice(job, "endpoints", name) ? name : table->stem;
}

static const char *find_endpoints_choice(const imp_job *job, const imp_table *table)
{
    const char *choice = imp_choice(job, "endpoints", find_choice_name(job, table));

    return choice && strchr(choice, ',') ? choice : NULL;
}

static const char *endpoint_label(imp_job *job, const char *choice, int end)
{
    if (end)
        choice = strchr(choice, ',') + 1;
    return imp_format(job, "%.*s", (int)strcspn(choice, ":,"), choice);
}

static sluice_status endpoints_need_binder(imp_job *job, const imp_table *table, bool *ret_need, sluice_error *err)
{
    const char *choice = find_endpoints_choice(job, table);
    const st_type_def *node;

    for (int end = 0; choice && end < 2; end++) {
        PF_TRY(find_nodes(job, endpoint_label(job, choice, end), &node, err));
        *ret_need |= imp_is_found_by_value(job->base, node);
    }
    return SLUICE_OK;
}

/* Only this command's own --endpoints may overrule a heading that names other nodes, as :END_ID(Place) and Place.id do. */
static sluice_status check_heading(imp_job *job, const imp_table *table, uint32_t column, const char *label,
                                   sluice_error *err)
{
    const wk_heading heading = imp_heading_of(table, column);
    const char *name = find_choice_name(job, table), *dot = memchr(heading.name.text, '.', heading.name.length);
    const st_type_def *nodes;
    wk_name given = heading.space;
    char word[PF_WORD_BYTES];

    if (!label[0] || imp_find_choice(job, "endpoints", name)->origin == IMP_STATED)
        return SLUICE_OK;
    if (given.length == 0 && dot)
        given = (wk_name){heading.name.text, (size_t)(dot - heading.name.text)};
    const char *named = imp_format(job, "%.*s", (int)given.length, given.length ? given.text : "");
    if (!named[0] || imp_is_similar(named, label))
        return SLUICE_OK;
    const char *nearest = st_schema_nearest(job->base, named);
    PF_TRY(find_nodes(job, nearest && imp_is_similar(nearest, named) ? nearest : named, &nodes, err));
    if (!nodes)
        return SLUICE_OK;
    return imp_fail(
        table, 0, SLUICE_CONSTRAINT_ENDPOINT,
        imp_format(job, "import this file alone, with --endpoints %s=FROM_LABEL,TO_LABEL", pf_word(word, name)), err,
        "column %s names nodes of %s, unlike the endpoints that an earlier import has remembered",
        table->columns[column].name, named);
}

/* Without names in the choice, only the usual ones count. Positions would silently reverse the edges of a renamed pair. */
static sluice_status mark_endpoints(imp_job *job, imp_table *table, const char *choice, sluice_error *err)
{
    const char *names[2];
    uint32_t columns[2] = {IMP_NONE, IMP_NONE};
    imp_stored_endpoints *ends;
    char word[PF_WORD_BYTES];

    PF_TRY(imp_list_members(job, table, err));
    imp_chosen_columns(job, choice, names);
    if (names[0] && names[1])
        imp_match_endpoints(table, names, columns);
    else if (!imp_had_stated_endpoints(table, bind_name_of(job, table->number)))
        (void)bind_find_ends(table, columns);
    const char *labels[2] = {endpoint_label(job, choice, 0), endpoint_label(job, choice, 1)};
    if (columns[0] == IMP_NONE || columns[1] == IMP_NONE) {
        pf_word(word,
                imp_format(job, "%s=%s:COLUMN,%s:COLUMN", bind_name_of(job, table->number), labels[0], labels[1]));
        return imp_fail(table, 0, SLUICE_INPUT_SYNTAX, imp_format(job, "name them with --endpoints %s", word), err,
                        "the columns of the endpoints are missing");
    }
    IMP_NEW(job, ends, 1);
    ends->are_stated = names[0] && names[1];
    for (int end = 0; end < 2; end++) {
        PF_TRY(check_heading(job, table, columns[end], labels[end], err));
        ends->types[end] = st_schema_find(job->base, labels[end]);
        ends->columns[end] = imp_column_name(job, table, columns[end]);
        const char *prefix = end ? "to." : "from."; /* such a name chooses the property */
        const char *kept = strncmp(ends->columns[end], prefix, strlen(prefix)) == 0 ? ends->columns[end] : "";
        table->columns[columns[end]].heading =
            imp_format(job, labels[end][0] ? "%s:%s_ID(%s)" : "%s:%s_ID%s", kept, end ? "END" : "START", labels[end]);
    }
    table->bound_ends = ends;
    return SLUICE_OK;
}

/* ---- links ---- */

/* Splits TYPE.COLUMN=TARGET[.COLUMN][[FORM]][:NAME]. The types are NULL where the graph lacks them. */
static sluice_status parse_link(imp_job *job, const char *option, imp_bound_link *link, sluice_error *err)
{
    const size_t type = strcspn(option, ".="), name = strcspn(option, "=");

    *link = (imp_bound_link){.option = option};
    if (type == name || !option[name])
        return SLUICE_OK; /* inference reports it */
    const char *target = imp_split_link_value(job, option + name + 1, &link->form, &link->label);
    const size_t dot = strcspn(target, ".");
    link->column = imp_format(job, "%.*s", (int)(name - type - 1), option + type + 1);
    link->to_column = target[dot] ? target + dot + 1 : NULL;
    link->labels[0] = imp_format(job, "%.*s", (int)type, option);
    link->labels[1] = imp_format(job, "%.*s", (int)dot, target);
    const st_type_def *recorded = link->label ? st_schema_find(job->base, link->label) : NULL;
    if (recorded && recorded->edge) /* the record names the type of the edges */
        link->label = st_type_label(recorded, 0);
    if (!link->label)
        link->label = imp_format(job, "%s_%s", link->labels[0], link->column);
    link->edges = recorded;
    PF_TRY(find_nodes(job, link->labels[0], &link->ends[0], err));
    return find_nodes(job, link->labels[1], &link->ends[1], err);
}

/* The chosen links, and the others of the record. */
static sluice_status list_links(imp_job *job, imp_bound_link **ret_links, size_t *ret_count, sluice_error *err)
{
    const imp_record *record = imp_recalled_record(job);

    *ret_count = 0;
    IMP_NEW(job, *ret_links, record->links.count + imp_option(job, "link")->number + 1);
    IMP_EACH_CHOICE (choice, job, "link") {
        imp_bound_link *link = &(*ret_links)[(*ret_count)++];
        PF_TRY(parse_link(job, choice->item, link, err));
        link->is_stated = choice->origin == IMP_STATED;
    }
    for (size_t i = 0; i < record->links.count; i++) {
        const imp_stored_link *link = &record->links.items[i];
        if (link->member == 0 && !imp_has_input_for(job, link->edges) &&
            !imp_find_choice(job, "link", imp_link_name(record, link)))
            PF_TRY(parse_link(job, imp_link_choice(record, link), &(*ret_links)[(*ret_count)++], err));
    }
    return SLUICE_OK;
}

/* Inference can look up stored targets, but not those that the same load is about to give their keys. */
static bool link_needs_binder(const imp_job *job, const imp_bound_link *link)
{
    bool has_sources = false, has_targets = false;

    for (const imp_table *table = job->tables; table < job->tables + job->table_count; table++) {
        has_sources |= has_rows_of(job, table, link->ends[0]);
        has_targets |= has_rows_of(job, table, link->ends[1]);
    }
    return has_sources && (imp_is_found_by_value(job->base, link->ends[0]) ||
                           (has_targets && imp_is_found_by_value(job->base, link->ends[1])));
}

static sluice_status refuse_link(const imp_table *table, const imp_bound_link *link, const char *cause,
                                 const char *hint, sluice_error *err)
{
    return imp_fail(table, 0, SLUICE_USAGE, hint, err, "the link %s joins nodes by their unique values, and %s",
                    link->option, cause);
}

/* The name under which the edges are loaded. A sync of their label would also cover its edges between other nodes. */
static sluice_status name_edges(imp_job *job, const imp_table *table, const imp_bound_link *link, const char **ret_name,
                                sluice_error *err)
{
    const st_type_def *types = job->base->types, *own = NULL;
    uint32_t own_count = 0, others = 0;

    for (const st_type_def *type = types; type < types + job->base->type_count; type++) {
        if (!type->edge || !st_type_may_have_label(type, link->label))
            continue;
        const bool is_own = st_type_may_have_label(&types[type->from], link->labels[0]) &&
                            st_type_may_have_label(&types[type->to], link->labels[1]);
        own = is_own ? type : own;
        own_count += is_own;
        others += !is_own;
    }
    *ret_name = imp_format(job, "[:%s]", link->label);
    if (others == 0 || job->options.mode == CO_LOAD_INSERT)
        return SLUICE_OK;
    if (own_count != 1 || own->shared)
        return refuse_link(table, link, "other nodes have edges of that name", "give its edges a name of their own",
                           err);
    *ret_name = imp_format(job, ST_TYPE_PREFIX "%s", own->name);
    return SLUICE_OK;
}

typedef struct edge_writer {
    imp_job *job;
    const imp_bound_link *link;
    const imp_table *table;
    imp_key_columns from;
    uint32_t to;
    bool needs_reference;     /* as in imp_mapping */
    const st_property *usual; /* the linked property, if it has a default; else NULL */
    imp_stream *stream;
    uint64_t line; /* the last one written */
} edge_writer;

/* The key, or else the chosen or first unique constraint, that the table has the columns of; NULL. */
static const st_rule *find_identity(edge_writer *writer)
{
    const st_schema *base = writer->job->base;
    const op_value *chosen = &writer->table->choices.identify_by;

    for (const st_rule *rule = base->rules; rule < base->rules + base->rule_count; rule++) {
        bool has_all = constrains(rule, writer->link->ends[0]);
        has_all &=
            chosen->number == 0 || rule->kind == ST_RULE_KEY || strcmp(rule->properties[0], chosen->items[0]) == 0;
        writer->from.count = rule->count;
        for (uint32_t i = 0; has_all && i < rule->count; i++) {
            writer->from.columns[i] = imp_match_column(writer->table, rule->properties[i]);
            has_all = writer->from.columns[i] != IMP_NONE;
        }
        if (has_all)
            return rule;
    }
    return NULL;
}

static sluice_status write_header(edge_writer *writer, const st_rule *identity, sluice_error *err)
{
    const imp_bound_link *link = writer->link;
    pf_buffer *row = &writer->job->key;
    const char *heading;

    row->length = 0;
    for (uint32_t i = 0; i < identity->count; i++) {
        heading = imp_format(writer->job, "from.%s:START_ID(%s)", identity->properties[i], link->labels[0]);
        PF_TRY(imp_put_field(row, heading, strlen(heading), false, err));
    }
    heading = imp_format(writer->job, "%s%s:END_ID(%s)", link->to_column ? "to." : "",
                         link->to_column ? link->to_column : "", link->labels[1]);
    PF_TRY(imp_put_field(row, heading, strlen(heading), false, err));
    row->data[row->length - 1] = '\n';
    writer->line = 1;
    return imp_stream_put(writer->stream, row->data, row->length, err);
}

/* Empty lines keep an edge on the line of its row, for messages, unless lists before it have taken more. */
static sluice_status write_edge(void *context, const wk_cell *reference, sluice_error *err)
{
    edge_writer *writer = context;
    pf_buffer *row = &writer->job->key;

    row->length = 0;
    for (writer->line++; writer->line < writer->table->line; writer->line++)
        PF_TRY(pf_buffer_append(row, "\n", 1, err));
    for (uint32_t i = 0; i < writer->from.count; i++) {
        const wk_cell *cell = &writer->table->cells[writer->from.columns[i]];
        PF_TRY(imp_put_field(row, cell->text, cell->length,
                             cell->kind == WK_CELL_QUOTED || cell->kind == WK_CELL_STRING, err));
    }
    PF_TRY(imp_put_field(row, reference->text, reference->length, reference->kind == WK_CELL_STRING, err));
    row->data[row->length - 1] = '\n';
    return imp_stream_put(writer->stream, row->data, row->length, err);
}

static sluice_status write_row(void *context, imp_table *table, sluice_error *err)
{
    edge_writer *writer = context;
    const wk_cell *cell = &table->cells[writer->to];
    imp_items items = {writer->link->form, ST_STRING, writer->link->to_column ? writer->link->to_column : "id",
                       write_edge, writer};

    if (writer->needs_reference && cell->kind == WK_CELL_ABSENT)
        return imp_refuse_kept_reference(table, table->line, writer->link->column, err);
    if (writer->usual && (cell->kind == WK_CELL_ABSENT || (cell->kind == WK_CELL_NULL && !writer->usual->nullable)))
        return refuse_link(table, writer->link, "so a default makes no edge", "give each row a value in its column",
                           err);
    if (!items.form)
        items.form = cell->kind == WK_CELL_LIST ? IMP_FORM_LIST : IMP_FORM_ONE;
    return imp_each_item(&items, cell, NULL, err);
}

/* Appends a table that reads the stream. The earlier tables keep their addresses valid, since the arena frees nothing. */
static sluice_status add_table(imp_job *job, const edge_writer *writer, const char *name, sluice_error *err)
{
    const imp_table *earlier = job->tables;
    const char *path = imp_format(job, "the column %s of %s", writer->link->column, writer->table->given.path);

    IMP_NEW(job, job->tables, job->table_count + 1);
    memcpy(job->tables, earlier, job->table_count * sizeof *earlier);
    imp_table *table = &job->tables[job->table_count];
    *table =
        (imp_table){.number = job->table_count++, .stem = name, .format = WK_FORMAT_CSV, .bound_link = writer->link};
    imp_settle_table(job, table, NULL);
    table->dialect = imp_extracted_dialect(writer->table);
    table->dialect.no_header = false;
    table->given =
        (co_load_input){name, path, job->scratch, .dialect = &table->dialect, .source = &writer->stream->source};
    table->input = (wk_input){.dialect = &table->dialect, .state = &table->state, .source = writer->stream->source};
    wk_input_prepare(&table->input, table->format);
    PF_TRY(imp_table_describe(job, table, err));
    PF_TRY(pf_buffer_append(&job->inputs, &table->given, sizeof table->given, err));
    job->options.inputs = (const void *)job->inputs.data;
    job->options.input_count = job->table_count;
    return SLUICE_OK;
}

/* Would a file without the link's column empty its values, or lose its edges to another file or link that has some? */
static bool would_strand_edges(const imp_job *job, const imp_bound_link *link)
{
    if (job->options.mode != CO_LOAD_SYNC)
        return job->options.mode == CO_LOAD_OVERWRITE;
    for (const imp_table *table = job->tables; table < job->tables + job->table_count; table++)
        if (has_rows_of(job, table, link->ends[0]) && imp_match_column(table, link->column) != IMP_NONE)
            return true;
    return !op_refuses(job->call, OP_WARN_VALUES_REMOVED) ||
           (link->edges && imp_count_recalled_links(job, link->edges->name) > 1);
}

/* A sync or an overwrite replaces all edges of the link. */
static bool has_all_sources(const imp_job *job, const imp_table *table, const imp_bound_link *link)
{
    const char *name = imp_without_type_prefix(bind_name_of(job, table->number));
    return !job->options.where && strcmp(name + (name[0] == ':'), link->labels[0]) == 0;
}

static sluice_status add_link_table(imp_job *job, imp_table *table, const imp_bound_link *link, sluice_error *err)
{
    edge_writer writer = {job, link, .table = table};
    const char *name = NULL;

    PF_TRY(imp_list_members(job, table, err));
    if (strchr(link->column, ','))
        return refuse_link(table, link, "so it cannot have several columns", "load its edges from a file of their own",
                           err);
    writer.to = imp_match_column(table, link->column);
    const int property = st_type_find_property(link->ends[0], link->column);
    if (property >= 0 && imp_has_default(&link->ends[0]->properties[property]))
        writer.usual = &link->ends[0]->properties[property];
    if (writer.to == IMP_NONE && !link->is_stated && !writer.usual && !would_strand_edges(job, link))
        return SLUICE_OK;
    if (writer.to == IMP_NONE)
        return refuse_link(table, link, "the file lacks its column", "add it", err);
    if (!link->ends[1])
        return refuse_link(table, link, "the graph has no such targets", "load those nodes first", err);
    const st_rule *identity = find_identity(&writer);
    if (!identity)
        return refuse_link(table, link, "the file has none", "add the column of a unique constraint", err);
    if (job->options.mode == CO_LOAD_UPSERT)
        return refuse_link(table, link, "so it cannot move edges", "sync all rows, or omit the column", err);
    if (job->options.skip_bad_rows)
        return refuse_link(table, link, "so it cannot skip rows", "correct the bad rows instead, or omit the column",
                           err);
    if (job->options.mode != CO_LOAD_INSERT && !has_all_sources(job, table, link))
        return refuse_link(table, link, "the input covers only some of them",
                           "give all rows of their label, without a filter", err);
    if (job->options.mode == CO_LOAD_SYNC)
        PF_TRY(imp_keeps_absent(job, table, link->ends[0], link->column, &writer.needs_reference, err));
    PF_TRY(name_edges(job, table, link, &name, err));
    PF_TRY(imp_scratch_open(job, err));
    PF_TRY(imp_stream_new(job, &writer.stream, err));
    PF_TRY(write_header(&writer, identity, err));
    PF_TRY(imp_scan_run(&(imp_scan){job, table, IMP_ALL_ROWS, write_row, .context = &writer}, err));
    PF_TRY(imp_streams_flush(job, err));
    return add_table(job, &writer, name, err);
}

/* ---- the decision ---- */

/* Could the table find a target of the link by something else than the referenced value, and so change that? */
static bool has_other_identity(const imp_job *job, const imp_table *table, const imp_bound_link *link)
{
    for (const st_rule *rule = job->base->rules; rule < job->base->rules + job->base->rule_count; rule++)
        if (constrains(rule, link->ends[1]) && strcmp(rule->properties[0], link->to_column) != 0 &&
            imp_match_column(table, rule->properties[0]) != IMP_NONE)
            return true;
    return false;
}

/* The binder does not tell which values change, so such a write must replace all edges of the link. */
static sluice_status check_referenced_values(imp_job *job, const imp_bound_link *link, sluice_error *err)
{
    if (!link->to_column || !link->ends[0] || !link->ends[1] || !st_has_generated_key(link->ends[1]) ||
        job->options.mode == CO_LOAD_INSERT)
        return SLUICE_OK;
    if (imp_replaces_types(job) && imp_has_input_for(job, link->ends[0]))
        return SLUICE_OK;
    for (imp_table *table = job->tables; table < job->tables + job->table_count; table++) {
        if (!has_rows_of(job, table, link->ends[1]))
            continue;
        PF_TRY(imp_list_members(job, table, err));
        if (imp_match_column(table, link->to_column) != IMP_NONE && has_other_identity(job, table, link))
            return refuse_link(table, link, "this file could change those that its edges refer to",
                               "sync it together with the rows that refer to it, or omit that column", err);
    }
    return SLUICE_OK;
}

/* A load by label would ignore them. */
static sluice_status refuse_other_choices(const imp_job *job, sluice_error *err)
{
    static const char *const fields[] = {"key",          "edge-key",      "label",          "positions",
                                         "create-nodes", "omit-dangling", "drop-duplicates"};

    for (size_t i = 0; !job->as_loaded && i < sizeof fields / sizeof *fields; i++)
        if (op_given(job->call, fields[i]))
            return pf_fail(err, SLUICE_USAGE, "--%s does not apply to edges between nodes with generated keys",
                           fields[i]);
    return SLUICE_OK;
}

bool imp_may_bind_edges(const imp_job *job)
{
    const imp_record *record = imp_recalled_record(job);

    if (!record || job->entries || job->exported || job->has_triples || job->options.mode == CO_LOAD_DELETE)
        return false;
    if (imp_has_choices(job, "link") || imp_has_choices(job, "endpoints"))
        return true;
    for (const imp_stored_link *link = record->links.items; link < record->links.items + record->links.count; link++) {
        const bool has_generated_key =
            st_has_generated_key(link->node) || st_has_generated_key(&record->schema->types[link->edges->to]);
        const bool has_targets = link->target && imp_has_input_for(job, &record->schema->types[link->edges->to]);
        if (has_generated_key && (has_targets || imp_has_input_for(job, link->node)))
            return true;
    }
    return false;
}

sluice_status imp_find_generated_ends(imp_job *job, sluice_error *err)
{
    imp_bound_link *links;
    size_t count;

    PF_TRY(list_links(job, &links, &count, err));
    for (size_t i = 0; i < count; i++) {
        job->binds_edges |= link_needs_binder(job, &links[i]);
        PF_TRY(check_referenced_values(job, &links[i], err));
    }
    for (uint32_t t = 0; t < job->table_count; t++)
        PF_TRY(endpoints_need_binder(job, &job->tables[t], &job->binds_edges, err));
    return SLUICE_OK;
}

sluice_status imp_bind_edges(imp_job *job, sluice_error *err)
{
    const uint32_t given = job->table_count;
    imp_bound_link *links;
    size_t count;

    PF_TRY(list_links(job, &links, &count, err));
    PF_TRY(refuse_other_choices(job, err));
    for (uint32_t t = 0; t < given; t++) {
        const char *choice = find_endpoints_choice(job, &job->tables[t]);
        if (choice)
            PF_TRY(mark_endpoints(job, &job->tables[t], choice, err));
    }
    for (const imp_bound_link *link = links; link < links + count; link++) {
        bool is_used = !link->is_stated;
        for (uint32_t t = 0; t < given; t++) {
            if (!link->ends[0] || !imp_names_rows_of(job, t, link->ends[0]))
                continue;
            is_used = true;
            PF_TRY(add_link_table(job, &job->tables[t], link, err));
        }
        if (!is_used)
            return refuse_link(job->tables, link, "no input has stored nodes of its type", "import those first", err);
    }
    return job->arena.failed ? pf_fail_memory(err) : SLUICE_OK;
}
