/* See by_label.h. */
#include "ops/import/by_label.h"
#include "adapters/load/load_wide.h"
#include "ops/write/inputs.h"
#include "store/labels/element_text.h"
#include "store/labels/source_impl.h"
#include "store/schema/grow.h"
#include "store/schema/large.h"
#include "store/schema/pattern_ids.h"

/* ---- which loads need the pass ---- */

static const char *name_of(const imp_job *job, uint32_t input)
{
    if (!job->tables)
        return job->options.inputs[input].type;
    return job->tables[input].given.type[0] ? job->tables[input].given.type : job->tables[input].stem;
}

/* Of an imported file of nodes that names no type; otherwise IMP_NONE. */
static uint32_t label_column_of(const imp_job *job, const imp_table *table)
{
    imp_layout layout = {.labels = {IMP_NONE, IMP_NONE}, .kind = IMP_NONE};

    if (job->as_loaded || table->given.type[0] || table->converted || table->envelope)
        return IMP_NONE;
    imp_find_layout(job, table, &layout);
    return layout.ends[0] == IMP_NONE ? layout.labels[0] : IMP_NONE;
}

/* An import cannot replace some nodes of a shared type with generated keys (sharing.c). The pass can. */
static bool overwrites_label_sets(const imp_job *job)
{
    bool does = false;

    if (job->options.mode != CO_LOAD_OVERWRITE || !job->base || job->as_loaded || job->entries || job->exported ||
        job->options.skip_bad_rows || imp_has_inference_flag(job))
        return false;
    for (const st_type_def *type = job->base->types; type < job->base->types + job->base->type_count; type++)
        does |= type->shared && !type->edge && st_has_generated_key(type);
    for (uint32_t i = 0; does && i < job->table_count; i++)
        does = label_column_of(job, &job->tables[i]) != IMP_NONE;
    return does;
}

/* An import must find nothing in its files but what a load would. */
static bool has_plain_inputs(const imp_job *job)
{
    if (job->entries || job->exported || (!job->as_loaded && imp_has_inference_flag(job)))
        return false;
    for (uint32_t i = 0; !job->as_loaded && i < job->table_count; i++) {
        const imp_table *table = &job->tables[i];
        imp_layout layout = {.labels = {IMP_NONE, IMP_NONE}, .kind = IMP_NONE};
        imp_find_layout(job, table, &layout);
        if (table->converted || table->envelope ||
            (!table->given.type[0] && layout.labels[layout.ends[0] != IMP_NONE] != IMP_NONE))
            return false;
    }
    return true;
}

bool lab_has_index_or_tuple(const st_type_def *type, uint32_t property)
{
    bool has = false;

    for (uint32_t i = 0; i < type->unique_count; i++)
        for (uint32_t k = 0; k < type->uniques[i].count; k++)
            has |= type->uniques[i].properties[k] == property;
    for (uint32_t i = 0; i < type->index_count; i++)
        for (uint32_t k = 0; k < type->indexes[i].count; k++)
            has |= type->indexes[i].properties[k] == property;
    return has;
}

static bool has_spread_rule(const st_schema *schema, const st_type_def *type)
{
    for (const st_rule *rule = schema->rules; rule < schema->rules + schema->rule_count; rule++)
        if (st_rule_is_constraint(rule) && st_rule_reaches(rule, type) && st_rule_is_spread(schema, rule))
            return true;
    return false;
}

static sluice_status need_of_type(imp_job *job, const st_type_def *type, lab_need *ret_need, sluice_error *err)
{
    const st_type_def *types = job->base->types;
    bool loose = st_has_generated_key(type) || st_type_spills(type) || type->unique_count > 0 ||
                 (type->edge && (st_has_generated_key(&types[type->from]) || st_has_generated_key(&types[type->to])));
    const bool loses_twins = job->options.mode == CO_LOAD_OVERWRITE && st_has_generated_key(type) &&
                             st_hidden_column(type, ST_PROPERTY_TWINS) >= 0;
    bool provisional = false;
    st_snapshot *snapshot = NULL;
    sluice_status status = SLUICE_OK;

    for (uint32_t i = 0; i < type->property_count && status == SLUICE_OK && !provisional; i++) {
        const st_property *property = &type->properties[i];
        loose |= st_property_is_inferred(property) && property->nullable;
        if (!st_property_is_inferred(property) || property->type != ST_STRING || !lab_has_index_or_tuple(type, i))
            continue;
        if (!snapshot)
            PF_TRY(imp_snapshot(job, &snapshot, err));
        status = lab_is_provisional(snapshot, type->table, property->name, false, &provisional, err);
    }
    st_snapshot_close(snapshot);
    if (imp_evolves(job) && !st_has_generated_key(type)) /* --evolve widens and retypes its columns */
        *ret_need = loose ? LAB_AFTER_FAILURE : LAB_NEVER;
    else if (provisional || loses_twins || (job->options.skip_bad_rows && (loose || has_spread_rule(job->base, type))))
        *ret_need = LAB_FIRST;
    else
        *ret_need = imp_evolves(job) ? LAB_BEFORE_EVOLVING : loose ? LAB_AFTER_FAILURE : LAB_NEVER;
    return status;
}

/* Where an unknown name adds a type, a label does too, unless a shared type has taken that type's place. */
static sluice_status need_of_label(imp_job *job, const char *name, lab_need *ret_need, sluice_error *err)
{
    bool first = imp_is_label_name(name) || (job->as_loaded && !imp_evolves(job));
    st_source *source = NULL;

    PF_TRY(st_source_find(job->base, name, ST_WANT_ANY, &source, err));
    for (uint32_t i = 0; source && i < source->part_count; i++)
        first |= source->parts[i].type->shared;
    if (source)
        *ret_need = first ? LAB_FIRST : job->base->open ? LAB_AFTER_FAILURE : LAB_NEVER;
    else
        *ret_need = imp_is_label_name(name) ? LAB_FIRST : LAB_NEVER;
    st_source_close(source);
    return SLUICE_OK;
}

sluice_status lab_find_need(imp_job *job, lab_need *ret_need, sluice_error *err)
{
    bool adds_type = false, by_label = false;

    *ret_need = LAB_NEVER;
    for (uint32_t i = 0; job->base && i < job->options.input_count; i++) {
        if (i > 0 && strcmp(name_of(job, i), name_of(job, i - 1)) == 0)
            continue;
        const st_type_def *type = st_schema_find(job->base, name_of(job, i));
        lab_need need = LAB_NEVER;
        if (!type)
            PF_TRY(need_of_label(job, name_of(job, i), &need, err));
        else if (job->base->open || st_type_spills(type))
            PF_TRY(need_of_type(job, type, &need, err));
        adds_type |= !type && need == LAB_NEVER;
        by_label |= !type && need == LAB_FIRST;
        *ret_need = need > *ret_need ? need : *ret_need;
    }
    if (*ret_need != LAB_NEVER && ((adds_type && !by_label) || !has_plain_inputs(job)))
        *ret_need = LAB_NEVER;
    if (overwrites_label_sets(job))
        *ret_need = LAB_AFTER_FAILURE;
    return SLUICE_OK;
}

/* ---- the rows that a sync covers ---- */

sluice_status lab_each_row(imp_job *job, st_snapshot *snapshot, uint64_t table, lab_row_fn *each, void *context,
                           sluice_error *err)
{
    st_table_reader *reader = NULL;

    PF_TRY(st_table_reader_get(snapshot, table, &reader, err));
    for (uint32_t i = 0; i < reader->list.count; i++) {
        PF_TRY(imp_check_in(job, err));
        for (uint64_t row = 0; row < reader->list.fragments[i].fragment.rows; row++)
            if (!reader->list.dead[i] || !st_row_set_contains(reader->list.dead[i], row))
                PF_TRY(each(context, (st_element){reader, ST_PLACE(i, row)}, err));
    }
    return SLUICE_OK;
}

typedef struct cover {
    st_source *const *sources;
    uint32_t count;
    st_row_set *places;
    bool exactly, partial;
} cover;

/* A node of a type with labels counts as having those. */
static sluice_status count_labels(st_element row, uint32_t *ret_count, sluice_error *err)
{
    const st_type_def *type = row.reader->type;
    pf_buffer labels = {0};

    *ret_count = type->shared ? 0 : st_type_label_count(type);
    if (!type->shared)
        return SLUICE_OK;
    const sluice_status status = st_element_labels(row, &labels, err);
    for (size_t i = 0; i < labels.length; i++)
        *ret_count += labels.data[i] == 0;
    pf_buffer_free(&labels);
    return status;
}

static sluice_status cover_row(void *context, st_element row, sluice_error *err)
{
    cover *c = context;
    bool belongs = false;
    uint32_t labels = 0;

    if (c->exactly)
        PF_TRY(count_labels(row, &labels, err));
    for (uint32_t i = 0; i < c->count && !belongs; i++)
        if (!c->exactly ||
            (labels == c->sources[i]->scope.count &&
             (row.reader->type->shared || st_scope_has_row(&c->sources[i]->scope, row.reader->type, (st_datum){0}))))
            PF_TRY(st_source_has_row(c->sources[i], row.reader->type, row.place, &belongs, err));
    c->partial |= !belongs;
    return belongs ? st_row_set_add(c->places, row.place, err) : SLUICE_OK;
}

static void overwrite_by_sync(imp_job *job)
{
    job->basis.overwrites = true;
    job->options.mode = CO_LOAD_SYNC;
    job->options.max_deleted = (co_load_limit){"100%", true, CO_LOAD_ALL};
}

sluice_status lab_cover(imp_job *job, st_snapshot *snapshot, uint64_t table, st_source *const *sources, uint32_t count,
                        bool exactly, sluice_error *err)
{
    co_load_options *options = &job->options;
    cover c = {.sources = sources, .count = count, .exactly = exactly};
    const st_view *view = st_snapshot_view(snapshot);
    load_basis_table *entry = NULL;

    PF_TRY(PF_ARRAY_PUSH(&job->basis.written, err, table));
    if (options->mode == CO_LOAD_INSERT)
        return SLUICE_OK;
    PF_TRY(load_basis_match(&job->basis, view, st_schema_find_table(view->schema, table), NULL, 0, err));
    if (load_basis_covered(&job->basis, table) || !lab_replaces(job))
        return SLUICE_OK;
    PF_TRY(st_row_set_new(&c.places, err));
    sluice_status status = lab_each_row(job, snapshot, table, cover_row, &c, err);
    if (status == SLUICE_OK && c.partial)
        status = load_basis_add(&job->basis, view, table, &entry, err);
    if (status != SLUICE_OK || !c.partial) {
        st_row_set_free(c.places);
        return status;
    }
    entry->covered = c.places;
    if (options->mode == CO_LOAD_SYNC)
        return SLUICE_OK;
    if (options->skip_bad_rows) {
        (void)pf_fail(err, SLUICE_USAGE,
                      "--mode overwrite takes no --on-error skip for a label that shares a type with others");
        pf_hint(err, "remove the bad rows, which --mode upsert --dry-run --on-error skip lists");
        return SLUICE_USAGE;
    }
    overwrite_by_sync(job);
    return SLUICE_OK;
}

/* ---- inputs ---- */

/* Of labels that the graph does not have yet. */
static sluice_status open_new_source(lab_pass *pass, lab_input *input, sluice_error *err)
{
    const char *name = input->name + (input->name[0] == '[');
    const bool bracketed = name != input->name;
    bool valid = true;

    if (!pass->base->open || pass->mode == CO_LOAD_DELETE ||
        (!imp_is_label_name(input->name) && pass->job->as_loaded && !imp_evolves(pass->job)))
        return st_source_open(pass->snapshot, input->name, ST_WANT_ANY, &input->source, err);
    const bool spelled = name[0] == ':' && name[1] && !input->only; /* by the user, not by an imported file */
    char *rest = spelled ? pf_arena_copy(&pass->job->arena, name + 1, strlen(name + 1) - bracketed) : NULL;
    if (!rest)
        PF_TRY(spelled ? pf_fail_memory(err)
                       : imp_add_labels((wk_name){name, strlen(name) - bracketed}, &input->labels, &valid, err));
    while (rest && valid) {
        const char *label = st_take_label(&rest, bracketed);
        valid = st_label_is_valid(label, strlen(label));
        PF_TRY(valid ? st_labels_add(&input->labels, label, err) : SLUICE_OK);
    }
    if (spelled && input->edge && input->labels.count > 1 && !strchr(name, '`'))
        return imp_fail(input->table, 1, SLUICE_INVALID_NAME,
                        "write [:a:b] for a relationship type, or :`a`:`b` for nodes", err,
                        "the input has endpoints, but %s names several labels", name);
    const st_scope scope = {bracketed || (input->edge && input->labels.count == 1), .count = input->labels.count,
                            .labels = (const char *const *)input->labels.names};
    if (!valid || scope.count == 0 || (bracketed && (scope.count > 1 || name[strlen(name) - 1] != ']')))
        return pf_fail_private(err, SLUICE_INVALID_NAME, "invalid label",
                               "\"%s\" is not :LABEL, :LABEL:LABEL or [:TYPE]", input->name);
    return st_source_open_scope(pass->snapshot, &scope, &input->source, err);
}

/* *ret_source stays NULL if the name means nothing. */
static sluice_status try_source(lab_pass *pass, const char *name, st_wanted wanted, st_source **ret_source,
                                sluice_error *err)
{
    st_source *known = NULL;

    PF_TRY(st_source_find(pass->base, name, wanted, &known, err));
    if (!known)
        return SLUICE_OK;
    st_source_close(known);
    return st_source_open(pass->snapshot, name, wanted, ret_source, err);
}

static sluice_status open_end(lab_pass *pass, lab_input *input, lab_role end, sluice_error *err)
{
    const st_source *source = input->source;
    const wk_name none = {0};
    const wk_name space = input->columns[end] == IMP_NONE ? none : input->fields.items[input->columns[end]].parts.space;
    const st_type_def *node = NULL;
    bool fixed = source->type || !pass->base->open;

    for (uint32_t i = 0; i < source->part_count; i++) {
        const st_type_def *edge = source->parts[i].type,
                          *other = &pass->base->types[end == LAB_TO ? edge->to : edge->from];
        fixed &= !node || node == other;
        node = other;
    }
    if (source->type && node && !st_has_generated_key(node) &&
        (pass->mode == CO_LOAD_INSERT || !st_has_generated_key(source->type)))
        return SLUICE_OK;
    if (source->alias || (fixed && node))
        return try_source(pass, source->alias ? source->ends[end]->name : node->name, ST_WANT_NODES, &input->ends[end],
                          err);
    if (space.length == 0)
        return st_source_open_scope(pass->snapshot, &(st_scope){0}, &input->ends[end], err);
    const char *label = imp_format(pass->job, "%.*s", (int)space.length, space.text);
    return st_source_open_scope(pass->snapshot, &(st_scope){.count = 1, .labels = &label}, &input->ends[end], err);
}

static sluice_status open_input(lab_pass *pass, lab_input *input, sluice_error *err)
{
    const wk_dialect *dialect = &input->table->dialect;

    pass->input = input;
    if (input->table->format == WK_FORMAT_CSV && dialect->no_header && !dialect->columns)
        return imp_fail(input->table, 0, SLUICE_USAGE, "add a header row, or --columns", err,
                        "a load by label needs the names of the columns");
    input->table->envelope = false; /* a load takes each member as it is */
    PF_TRY(lab_survey(pass, err));
    if (input->edge)
        PF_TRY(try_source(pass, input->name, ST_WANT_EDGES, &input->source, err));
    if (!input->source)
        PF_TRY(try_source(pass, input->name, ST_WANT_ANY, &input->source, err));
    if (!input->source)
        PF_TRY(open_new_source(pass, input, err));
    const st_source *source = input->source;
    input->edge = source->scope.edges;
    for (uint32_t i = 0; i < (source->type ? st_type_label_count(source->type) : source->scope.count); i++)
        PF_TRY(st_labels_add(&input->labels, source->type ? st_type_label(source->type, i) : source->scope.labels[i],
                             err));
    for (lab_role end = LAB_FROM; input->edge && end <= LAB_TO; end++)
        PF_TRY(open_end(pass, input, end, err));
    return lab_bind_fields(pass, err);
}

static sluice_status take_row(void *context, imp_table *table, sluice_error *err)
{
    lab_pass *pass = context;
    const lab_input *input = pass->input;

    if (table->count != input->fields.count)
        return imp_fail(table, table->line, SLUICE_INPUT_CHANGED, NULL, err, "the file changed while it was read");
    if (table->fault)
        return lab_put_reject(pass, table->fault, err);
    if (!lab_has_row(input))
        return SLUICE_OK;
    pass->element.table = pass->labels.length = 0;
    st_tree_free(pass->stored.tree);
    pass->stored = (st_extra){0};
    pass->exists = pass->fault.present = false;
    for (uint32_t i = 0; i < table->count; i++)
        if (input->fields.items[i].role == LAB_PROPERTY) {
            lab_read_value(pass, i);
            PF_TRY(lab_read_tagged(pass, i, err));
        }
    const sluice_status status = input->edge ? lab_take_edge(pass, err) : lab_take_node(pass, err);
    if (!pass->fault.present || !pass->job->options.skip_bad_rows)
        return status;
    pf_error_clear(err);
    return lab_put_reject(pass, &pass->fault, err);
}

static sluice_status read_identities(lab_pass *pass, const st_type_def *type, sluice_error *err)
{
    const st_view *view = st_snapshot_view(pass->snapshot);
    lab_type *state;

    for (size_t i = 0; i < pass->input->rules.count; i++) {
        const st_rule *rule = pass->input->rules.items[i];
        PF_TRY(load_basis_match(&pass->job->basis, view, type, rule->properties, rule->count, err));
    }
    PF_TRY(lab_type_get(pass, type->table, &state, err));
    if (state->matched)
        return SLUICE_OK;
    state->matched = true;
    return load_basis_match(&pass->job->basis, view, type, NULL, 0, err);
}

/* An upsert finds nodes wherever its constraints reach, and so does the search for duplicates to skip. */
static sluice_status note_matched(lab_pass *pass, sluice_error *err)
{
    const lab_input *input = pass->input;
    const bool skips = pass->mode == CO_LOAD_INSERT && pass->job->options.skip_bad_rows;

    for (uint32_t i = 0; pass->mode != CO_LOAD_INSERT && i < input->source->part_count; i++)
        PF_TRY(read_identities(pass, input->source->parts[i].type, err));
    for (const st_type_def *type = pass->base->types; type < pass->base->types + pass->base->type_count; type++) {
        bool searched = false;
        for (size_t i = 0; i < input->rules.count; i++)
            searched |=
                st_rule_reaches(input->rules.items[i], type) &&
                (pass->mode == CO_LOAD_UPSERT || (skips && st_rule_is_spread(pass->base, input->rules.items[i])));
        if (searched)
            PF_TRY(read_identities(pass, type, err));
    }
    return SLUICE_OK;
}

static sluice_status take_input(lab_pass *pass, lab_input *input, sluice_error *err)
{
    imp_job *job = pass->job;
    const load_input *file = &job->spec.inputs[input->table->number];
    const st_source *source = input->source;

    pass->input = input;
    PF_TRY(lab_prepare_matching(pass, err));
    PF_TRY(imp_scan_run(&(imp_scan){job, input->table, IMP_ALL_ROWS, take_row, pass, job->options.skip_bad_rows}, err));
    PF_TRY(note_matched(pass, err));
    /* One route covers a type, but a sync checks each type of an empty input. */
    const bool empty = !input->routes || !input->routes->table;
    for (uint32_t i = 0; i < source->part_count && (lab_replaces(job) || (empty && i == 0)); i++) {
        lab_type *type;
        PF_TRY(lab_type_get(pass, source->parts[i].type->table, &type, err));
        if (empty || !type->routes)
            PF_TRY(lab_route_get(pass, source->parts[i].type->table, &(lab_route *){0}, err));
    }
    return pf_input_check(file->file, &file->identity, err);
}

/* ---- the load ---- */

/* Adds an input for the row's labels, unless an earlier row has. pass->input is its template. */
static sluice_status add_label_set(void *context, imp_table *table, sluice_error *err)
{
    lab_pass *pass = context;
    lab_input input = *pass->input;
    const wk_cell *cell = &table->cells[input.label_column];
    st_labels labels = {0};
    bool valid = imp_has_value(table, input.label_column);

    for (uint32_t i = pass->input_count; valid && i-- > 0 && pass->inputs[i].table == table;)
        if (lab_has_row(&pass->inputs[i]))
            return SLUICE_OK;
    const sluice_status status = imp_add_labels((wk_name){cell->text, cell->length}, &labels, &valid, err);
    for (uint32_t i = 0; i < labels.count; i++) {
        input.name = imp_format(pass->job, "%s:%s", input.name, labels.names[i]);
        valid &= !strchr(labels.names[i], ':');
        for (const st_type_def *type = pass->base->types; type < pass->base->types + pass->base->type_count; type++)
            pass->needed |= type->shared && !type->edge && st_type_may_have_label(type, labels.names[i]) &&
                            !st_schema_find(pass->base, labels.names[i]);
    }
    st_labels_free(&labels);
    PF_TRY(status);
    if (!valid || !input.name[0])
        return imp_fail(table, table->line, SLUICE_USAGE, "put such rows into a separate import", err,
                        "the row has no valid label");
    input.only = imp_format(pass->job, "%.*s", (int)cell->length, cell->text);
    return PF_APPEND(pass->inputs, pass->input_count, err, input);
}

static sluice_status list_inputs(lab_pass *pass, sluice_error *err)
{
    imp_job *job = pass->job;
    const bool by_sets = overwrites_label_sets(job);

    for (uint32_t i = 0; i < job->table_count; i++) {
        imp_table *table = &job->tables[i];
        IMP_NEW(job, pass->input, 1);
        *pass->input = (lab_input){table, by_sets ? "" : name_of(job, i), .label_column = label_column_of(job, table)};
        pass->needed |= !by_sets && !st_schema_find(pass->base, name_of(job, i));
        PF_TRY(by_sets ? imp_scan_run(&(imp_scan){job, table, IMP_ALL_ROWS, add_label_set, pass, false}, err)
                       : PF_APPEND(pass->inputs, pass->input_count, err, *pass->input));
    }
    if (by_sets && !pass->needed) /* the import's own failure stands */
        pass->input_count = 0;
    return SLUICE_OK;
}

static sluice_status translate(lab_pass *pass, sluice_error *err)
{
    imp_job *job = pass->job;
    const pf_id random = pf_id_new();

    pass->next_id = pf_xxh64_of(&random, sizeof random) >> 2;
    pass->base = st_snapshot_view(pass->snapshot)->schema;
    PF_TRY(st_schema_copy(pass->base, &pass->schema, err));
    PF_TRY(list_inputs(pass, err));
    for (uint32_t i = 0; i < pass->input_count; i++)
        PF_TRY(open_input(pass, &pass->inputs[i], err));
    pass->limits_shares = lab_limits_shares(pass);
    lab_prepare_repeats(pass);
    for (int edges = 0; edges < 2; edges++)
        for (uint32_t i = 0; i < pass->input_count; i++)
            if (pass->inputs[i].edge == edges)
                PF_TRY(take_input(pass, &pass->inputs[i], err));
    for (uint32_t i = 0; i < pass->input_count; i++) {
        pass->input = &pass->inputs[i];
        if (pass->input->routes && !pass->input->routes->table)
            PF_TRY(lab_route_rejects(pass, err));
    }
    imp_keys_clear(job);
    return st_schema_is_large(pass->schema) ? imp_streams_expose(job, err) : imp_streams_flush(job, err);
}

static size_t position_of(const lab_pass *pass, uint64_t table)
{
    return (size_t)(st_schema_find_table(pass->schema, table) - pass->schema->types);
}

/* Only consecutive inputs share fragments, so the many routes of a large schema are ordered by type. */
static sluice_status set_options(lab_pass *pass, sluice_error *err)
{
    imp_job *job = pass->job;
    co_load_options *options = &job->options;
    st_source **sources;
    co_load_input *inputs;
    uint32_t *starts;
    pf_sha256 identity;
    bool by_label = true;
    const bool by_type = job->basis.by_type = st_schema_is_large(pass->schema);

    IMP_NEW(job, sources, pass->input_count);
    IMP_NEW(job, starts, pass->schema->type_count + 1);
    for (uint32_t i = 0; i < pass->input_count; i++) {
        sources[i] = pass->inputs[i].source;
        by_label &= !sources[i]->type;
        IMP_EACH (const lab_route, route, pass->inputs[i].routes)
            starts[position_of(pass, route->table) + 1]++;
    }
    for (uint32_t t = 0; t < pass->schema->type_count; t++)
        starts[t + 1] += starts[t];
    options->input_count = starts[pass->schema->type_count];
    IMP_NEW(job, inputs, options->input_count);
    options->inputs = inputs;
    for (pass->input = pass->inputs; pass->input < pass->inputs + pass->input_count; pass->input++)
        IMP_EACH (const lab_route, route, pass->input->routes) {
            PF_TRY(lab_route_input(pass, route, &inputs[starts[by_type ? position_of(pass, route->table) : 0]++], err));
            if (!route->next_of_type && st_schema_find_table(pass->base, route->table))
                PF_TRY(lab_cover(job, pass->snapshot, route->table, sources, pass->input_count,
                                 pass->input->only != NULL, err));
        }
    if (options->mode == CO_LOAD_OVERWRITE && !options->skip_bad_rows && by_label && load_is_wide(options))
        overwrite_by_sync(job);
    PF_TRY(st_schema_identity(pass->schema, &identity, err));
    job->basis.grown = !pf_sha256_equal(&identity, &job->basis.reads.schema_identity);
    options->evolved = job->basis.grown ? pass->schema : NULL;
    options->evolved_from = pass->base;
    return job->arena.failed ? pf_fail_memory(err) : imp_digest_inputs(job, err);
}

/* The loader counts by type. Where names share one, each gets at most its own rows, and the last one also the rest. */
static sluice_status count_by_name(lab_pass *pass, co_load_result *result, sluice_error *err)
{
    const lab_input *end = pass->inputs + pass->input_count;
    struct co_load_rows *named = NULL;
    struct rest {
        uint64_t rows, *last;
        bool loaded;
    } * rests;
    uint32_t count = 0;

    IMP_NEW(pass->job, rests, pass->schema->type_count + 1);
    for (uint32_t t = 0; t < result->type_count; t++)
        if (st_schema_find_table(pass->schema, result->types[t].table))
            rests[position_of(pass, result->types[t].table)] = (struct rest){result->types[t].rows, .loaded = true};
    for (lab_input *input = pass->inputs; input < end; input++)
        IMP_EACH (const lab_route, route, input->routes) {
            struct rest *rest = &rests[position_of(pass, route->table)];
            const uint64_t own = route->rows < rest->rows || pass->job->basis.overwrites ? route->rows : rest->rows;
            if (!rest->loaded || route->borrowed)
                continue;
            *(rest->last = &input->rows) += own;
            rest->rows = pass->job->basis.overwrites ? 0 : rest->rows - own;
        }
    for (uint32_t t = 0; t < pass->schema->type_count; t++)
        if (rests[t].last)
            *rests[t].last += rests[t].rows;
    PF_TRY(PF_NEW(named, pass->input_count, err));
    for (const lab_input *input = pass->inputs; input < end; input++) {
        uint32_t at = 0;
        while (at < count && strcmp(named[at].name, input->name) != 0)
            at++;
        count += at == count;
        named[at] = (struct co_load_rows){input->name, .rows = named[at].rows + input->rows};
        pass->job->loaded[input->edge] += input->rows;
    }
    free(result->types);
    result->types = named;
    result->type_count = count;
    return SLUICE_OK;
}

static void close_pass(lab_pass *pass)
{
    pf_buffer *buffers[] = {&pass->keys, &pass->labels,      &pass->extra,       &pass->row,        &pass->value,
                            &pass->text, &pass->element.key, &pass->ends[0].key, &pass->ends[1].key};

    for (uint32_t i = 0; i < pass->input_count; i++) {
        lab_input *input = &pass->inputs[i];
        for (size_t k = 0; k < input->fields.count; k++)
            pf_buffer_free(&input->fields.items[k].room.buffer);
        free(input->fields.items);
        free(input->rules.items);
        st_labels_free(&input->labels);
        st_source_close(input->source);
        st_source_close(input->ends[0]);
        st_source_close(input->ends[1]);
    }
    for (size_t i = 0; i < sizeof buffers / sizeof *buffers; i++)
        pf_buffer_free(buffers[i]);
    for (size_t i = 0; i < pass->groups.count; i++)
        free(pass->groups.items[i].items);
    free(pass->groups.items);
    pf_number_map_free(&pass->values);
    free(pass->inputs);
    free(pass->types.items);
    st_pair_index_free(&pass->pairs);
    free(pass->found.items);
    st_tree_free(pass->stored.tree);
    st_converter_free(&pass->scratch);
    imp_keys_clear(pass->job);
    st_schema_free(pass->schema);
}

static sluice_status run_pass(lab_pass *pass, co_load_result *result, sluice_error *err)
{
    imp_job *job = pass->job;

    PF_TRY(translate(pass, err));
    if (!pass->needed)
        return SLUICE_OK;
    PF_TRY(set_options(pass, err));
    if (pass->limits_shares)
        PF_TRY(lab_check_shares(pass, err));
    if (job->options.input_count > 0)
        PF_TRY(op_load_run(job->call, &job->options, result, err));
    job->inference = NULL;
    job->unconnected = UINT64_MAX;
    return count_by_name(pass, result, err);
}

static sluice_status match_and_load(imp_job *job, st_snapshot *snapshot, void *context, co_load_result *result,
                                    sluice_error *err)
{
    bool *needed = context;
    lab_pass pass = {job, snapshot, .mode = job->options.mode, .set = ++job->sets, .needed = *needed};

    const sluice_status status = run_pass(&pass, result, err);
    *needed = pass.needed;
    close_pass(&pass);
    return status;
}

sluice_status lab_load(imp_job *job, co_load_result *result, bool *ret_needed, sluice_error *err)
{
    *ret_needed = false;
    return lab_run_passes(job, match_and_load, ret_needed, result, err);
}
