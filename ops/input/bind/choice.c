/*
 * Which loads have a binder, and the start of such a load (bind.h). The names and the schema decide first. Where each name
 * covers one table, the survey may then show that the loader can take the inputs as they are (plain.c).
 */
#include "ops/input/bind/leader.h"
#include "ops/write/inputs.h"

/* ---- imports ---- */

/* Of an imported file of nodes that names no type; otherwise IMP_NONE. */
static uint32_t label_column_of(const imp_job *job, const imp_table *table)
{
    imp_layout layout = {.labels = {IMP_NONE, IMP_NONE}, .kind = IMP_NONE};

    if (job->as_loaded || table->given.type[0] || table->converted || table->envelope)
        return IMP_NONE;
    imp_find_layout(job, table, &layout);
    return layout.ends[0] == IMP_NONE ? layout.labels[0] : IMP_NONE;
}

/* An import cannot replace some nodes of a shared type with generated keys (sharing.c). The binder can. */
static bool overwrites_label_sets(const imp_job *job)
{
    bool has_shared_nodes = false;

    if (job->options.mode != CO_LOAD_OVERWRITE || !job->base || job->as_loaded || job->entries || job->exported ||
        job->options.skip_bad_rows || imp_has_inference_flag(job))
        return false;
    for (const st_type_def *type = job->base->types; type < job->base->types + job->base->type_count; type++)
        has_shared_nodes |= type->shared && !type->edge && st_has_generated_key(type);
    for (uint32_t i = 0; has_shared_nodes && i < job->table_count; i++)
        if (label_column_of(job, &job->tables[i]) == IMP_NONE)
            return false;
    return has_shared_nodes;
}

/* An import must find nothing in its files but what a load would. */
static bool has_plain_inputs(const imp_job *job)
{
    if (job->entries || job->exported || job->meets_links || (!job->as_loaded && imp_has_inference_flag(job)))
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

/* The name that a column would give its property. It is empty if the binder takes the column for no property. */
static const char *find_wanted_name(imp_job *job, const imp_table *table, uint32_t column)
{
    const wk_heading heading = imp_heading_of(table, column);

    if (table->columns[column].heading[0] == '_')
        return "";
    if (heading.typed && !imp_has_word(&heading, "ID") && !wk_heading_type(&heading, &(st_type){0}))
        return "";
    return imp_valid_name(job, heading.name);
}

/* Does the table lack a header row, or do two of its columns want the same name? */
static sluice_status has_numbered_columns(imp_job *job, const imp_table *table, bool *ret_has, sluice_error *err)
{
    const char **names;

    *ret_has = table->format == WK_FORMAT_CSV && table->dialect.no_header && !table->dialect.columns;
    IMP_NEW(job, names, table->count + 1);
    for (uint32_t i = 0; i < table->count && !*ret_has; i++) {
        names[i] = find_wanted_name(job, table, i);
        for (uint32_t earlier = 0; names[i][0] && earlier < i; earlier++)
            *ret_has |= strcmp(names[earlier], names[i]) == 0;
    }
    return SLUICE_OK;
}

/* Only an import's own steps name columns by their position (import/survey.c). The binder would refuse such a file. */
static sluice_status spare_numbered_columns(imp_job *job, bind_need *need, sluice_error *err)
{
    for (uint32_t i = 0; *need == BIND_IF_NEEDED && !job->as_loaded && i < job->table_count; i++) {
        bool is_numbered = false;
        PF_TRY(has_numbered_columns(job, &job->tables[i], &is_numbered, err));
        if (is_numbered)
            *need = BIND_NEVER;
    }
    return SLUICE_OK;
}

/* ---- by the names ---- */

/* For a name without a table of its own. An import and --evolve add a type for one that is new to the graph. */
static bind_need need_of_other_name(const imp_job *job, const char *name, const st_source *source)
{
    bool means_label = imp_is_label_name(name) || (bind_is_plain_load(job) && (source || job->base->open));

    means_label |= job->base->open && source && !bind_is_divided(job, source);
    for (uint32_t i = 0; source && i < source->part_count; i++)
        means_label |= source->parts[i].type->shared;
    return means_label ? BIND_ALWAYS : BIND_NEVER;
}

/* Might the label's declared table stand for it? The binder asks again for the base of a plain load, so its rows need not be read
 * here, unless the inputs lack the names that the binder needs. */
static sluice_status may_take_table(imp_job *job, const char *name, const st_source *label, bool has_names,
                                    bool *ret_may, sluice_error *err)
{
    st_snapshot *snapshot = NULL;

    *ret_may = st_sole_table(label) != NULL;
    if ((*ret_may && label->parts->whole) || (bind_is_plain_load(job) && has_names && !job->meets_links))
        return SLUICE_OK;
    PF_TRY(imp_snapshot(job, &snapshot, err));
    const sluice_status status = bind_equals_table(job, snapshot, name, ret_may, err);
    st_snapshot_close(snapshot); /* each plan reads those rows again (bind_guard_names) */
    return status;
}

static sluice_status need_of_source(imp_job *job, const char *name, const st_source *source, bind_need *ret_need,
                                    sluice_error *err)
{
    const wk_dialect *dialect = &job->options.dialect;
    const bool has_names = !dialect->no_header || dialect->columns;
    bool is_table = true;

    if (!source && imp_without_type_prefix(name) != name) /* an import adds that type, and a load refuses it */
        return SLUICE_OK;
    if (!source || (!source->type && !st_declared_table(source))) {
        *ret_need = need_of_other_name(job, name, source);
        return *ret_need == BIND_NEVER ? SLUICE_OK : bind_check_table(job, name, source, err);
    }
    if (!source->type)
        PF_TRY(may_take_table(job, name, source, has_names, &is_table, err));
    if (!is_table)
        *ret_need = BIND_ALWAYS;
    else if (has_names && (job->base->open || st_type_spills(source->type)))
        *ret_need = BIND_IF_NEEDED;
    else
        *ret_need = BIND_NEVER;
    return SLUICE_OK;
}

/* The name of the table that the loader may take an input into, if the input's name has a colon. Otherwise NULL. */
static const char *find_spelled_table(const imp_job *job, const char *name, const st_source *source)
{
    if (imp_without_type_prefix(name) != name)
        return imp_without_type_prefix(name);
    if (!source || !imp_is_label_name(name))
        return NULL;
    const st_type_def *type = st_declared_table(source);
    if (job->options.if_same_count > 0 && job->base->open && source->scope.count == 1)
        type = st_schema_find(job->base, source->scope.labels[0]);
    return type && type->edge == source->scope.edges ? type->name : NULL;
}

/* The loader and an import's own steps know only the names of tables. */
static void name_table(imp_job *job, uint32_t input, const char *table)
{
    co_load_input *given = (co_load_input *)(void *)job->inputs.data + input;

    given->given_name = given->type;
    given->type = table;
    if (!job->tables)
        return;
    job->tables[input].given.given_name = given->given_name;
    job->tables[input].given.type = given->type;
}

static bool identifies_elements(const st_schema *schema, const char *property)
{
    for (const st_rule *rule = schema->rules; rule < schema->rules + schema->rule_count; rule++)
        for (uint32_t i = 0; st_rule_is_constraint(rule) && i < rule->count; i++)
            if (strcmp(rule->properties[i], property) == 0)
                return true;
    return false;
}

static sluice_status check_identify_by(const imp_job *job, sluice_error *err)
{
    const op_value *chosen = imp_option(job, "identify-by");

    for (uint64_t i = 0; job->base && i < chosen->number; i++) {
        if (identifies_elements(job->base, chosen->items[i]))
            continue;
        (void)pf_fail_private(err, SLUICE_USAGE, "a property that is to identify elements is not unique",
                              "--identify-by: no key or unique constraint has the property \"%s\"", chosen->items[i]);
        pf_hint(err, "correct its name (case matters), or add a constraint with CREATE CONSTRAINT");
        return SLUICE_USAGE;
    }
    return SLUICE_OK;
}

/* The edges of a link are made for the rows of one table, before the load. */
static sluice_status refuse_beside_links(const char *name, sluice_error *err)
{
    (void)pf_fail_private(err, SLUICE_USAGE, "a load with a linked column needs a type for each input",
                          "the load has a linked column, so each input needs a type, but %s is not exactly one", name);
    pf_hint(err, "load it without that column or in a command of its own, or name its table as type:NAME");
    return SLUICE_USAGE;
}

/* Decides for the inputs that have the name of `*input`, and moves on to the next name. */
static sluice_status take_name(imp_job *job, uint32_t *input, bind_need *ret_need, bool *ret_is_new, sluice_error *err)
{
    const char *name = bind_name_of(job, *input);
    st_source *source = NULL;
    sluice_status status = SLUICE_OK;

    if (job->base) {
        PF_TRY(bind_find_source(job, job->base, name, ST_WANT_ANY, &source, err));
        status = need_of_source(job, name, source, ret_need, err);
    }
    const char *table = find_spelled_table(job, name, source);
    *ret_is_new = *ret_need == BIND_NEVER && !(source && (source->type || st_declared_table(source)));
    if (status == SLUICE_OK && job->meets_links && *ret_need == BIND_ALWAYS) {
        *ret_need = BIND_NEVER;
        if (source && source->part_count == 1 && source->parts->whole)
            table = imp_format(job, "%s", source->parts->type->name);
        else if (job->options.mode == CO_LOAD_INSERT) /* it moves and deletes no edge */
            job->binds_edges = true;
        else
            status = refuse_beside_links(name, err);
    }
    for (; *input < job->options.input_count && strcmp(bind_name_of(job, *input), name) == 0; ++*input)
        if (table)
            name_table(job, *input, table);
    st_source_close(source);
    return status;
}

sluice_status bind_find_need(imp_job *job, bind_need *ret_need, sluice_error *err)
{
    bool adds_type = false;

    *ret_need = BIND_NEVER;
    PF_TRY(check_identify_by(job, err));
    for (uint32_t input = 0; input < job->options.input_count;) {
        bind_need need = BIND_NEVER;
        bool is_new = false;
        PF_TRY(take_name(job, &input, &need, &is_new, err));
        adds_type |= is_new;
        *ret_need = need > *ret_need ? need : *ret_need;
    }
    if (*ret_need != BIND_NEVER && ((adds_type && *ret_need != BIND_ALWAYS) || !has_plain_inputs(job)))
        *ret_need = BIND_NEVER;
    PF_TRY(spare_numbered_columns(job, ret_need, err));
    if (job->options.if_same_count > 0) /* it adds no element, and names keys and columns */
        *ret_need = BIND_NEVER;
    if (overwrites_label_sets(job))
        *ret_need = BIND_IF_NEEDED;
    return SLUICE_OK;
}

/* ---- the load ---- */

static sluice_status list_label_columns(imp_job *job, bind_request *request, sluice_error *err)
{
    uint32_t *columns;

    IMP_NEW(job, columns, job->table_count);
    for (uint32_t i = 0; i < job->table_count; i++)
        columns[i] = label_column_of(job, &job->tables[i]);
    request->label_columns = columns;
    return SLUICE_OK;
}

/* An import has settled how its files are read. The loader only finds their chunks, so it gets the same dialects. */
static sluice_status list_inputs(imp_job *job, co_load_options *options, sluice_error *err)
{
    co_load_input *inputs;

    IMP_NEW(job, inputs, job->table_count);
    for (uint32_t i = 0; i < job->table_count; i++) {
        inputs[i] = job->tables[i].given;
        inputs[i].type = bind_name_of(job, i);
        inputs[i].dialect = &job->tables[i].dialect;
        inputs[i].format = NULL;
    }
    options->inputs = inputs;
    options->input_count = job->table_count;
    return SLUICE_OK;
}

sluice_status bind_load(imp_job *job, bind_need need, co_load_result *result, sluice_error *err)
{
    static const co_task_phase *const phases[] = {&bind_survey_phase,
                                                  &bind_list_phase,
                                                  &bind_identify_phase,
                                                  &bind_nodes_phase,
                                                  &bind_seek_phase,
                                                  &bind_edges_phase,
                                                  &bind_pair_phase,
                                                  &bind_index_phases[BIND_STORED_NODES],
                                                  &bind_index_phases[BIND_STORED_EDGES],
                                                  &bind_index_phases[BIND_LOADED_NODES],
                                                  &bind_index_phases[BIND_CORRECTIONS],
                                                  NULL};
    co_load_options options = job->options;
    bind_request request = {.binder = {.phases = phases,
                                       .request = &job->digest,
                                       .is_optional = need == BIND_IF_NEEDED,
                                       .declines = !bind_is_plain_load(job),
                                       .bind = bind_lead,
                                       .open = bind_layout_open,
                                       .close = bind_layout_close,
                                       .holds = bind_holds,
                                       .check_limits = bind_check_shares,
                                       .add_reads = bind_add_reads,
                                       .report = bind_report,
                                       .leave = bind_state_free},
                            job};

    PF_ASSERT(need != BIND_NEVER && job->tables);
    options.binder = &request.binder;
    if (overwrites_label_sets(job))
        PF_TRY(list_label_columns(job, &request, err));
    if (request.binder.declines)
        PF_TRY(list_inputs(job, &options, err));
    PF_TRY(imp_digest_inputs(job, err));
    job->options.request = options.request; /* if the binder declines, the caller's own way has another */
    return op_load_run(job->call, &options, result, err);
}
