/*
 * Which loads have a binder, and the start of such a load (bind.h). The names and the schema decide first. Where the inputs name
 * types, the survey may then show that the loader can take them as they are.
 */
#include "ops/input/bind/leader.h"
#include "ops/write/inputs.h"
#include "store/schema/pattern_ids.h"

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

/* ---- by the names ---- */

static bool is_plain_load(const imp_job *job)
{
    return job->as_loaded && !imp_evolves(job);
}

/* An import and --evolve add a type for a bare name, unless a shared type has taken that type's place. */
static sluice_status need_of_label(const imp_job *job, const char *name, bind_need *ret_need, sluice_error *err)
{
    st_source *source = NULL;

    PF_TRY(st_source_find(job->base, name, ST_WANT_ANY, &source, err));
    bool is_label = imp_is_label_name(name) || (is_plain_load(job) && (source || job->base->open));
    for (uint32_t i = 0; source && i < source->part_count; i++)
        is_label |= source->parts[i].type->shared;
    *ret_need = is_label ? BIND_ALWAYS : source && job->base->open ? BIND_IF_REFUSED : BIND_NEVER;
    st_source_close(source);
    return SLUICE_OK;
}

static bool identifies_nodes(const st_schema *schema, const char *property)
{
    for (const st_rule *rule = schema->rules; rule < schema->rules + schema->rule_count; rule++)
        for (uint32_t i = 0; st_rule_is_constraint(rule) && !rule->scope.edges && i < rule->count; i++)
            if (strcmp(rule->properties[i], property) == 0)
                return true;
    return false;
}

static sluice_status check_identify_by(const imp_job *job, sluice_error *err)
{
    const op_value *chosen = imp_option(job, "identify-by");

    for (uint64_t i = 0; job->base && i < chosen->number; i++) {
        if (identifies_nodes(job->base, chosen->items[i]))
            continue;
        (void)pf_fail_private(err, SLUICE_USAGE, "a property that is to identify nodes is not unique",
                              "--identify-by: no key or unique constraint of nodes has the property \"%s\"",
                              chosen->items[i]);
        pf_hint(err, "correct its name (case matters), or add a constraint with CREATE CONSTRAINT");
        return SLUICE_USAGE;
    }
    return SLUICE_OK;
}

sluice_status bind_find_need(imp_job *job, bind_need *ret_need, sluice_error *err)
{
    bool adds_type = false, may_add_type = false, binds_first = false;

    *ret_need = BIND_NEVER;
    PF_TRY(check_identify_by(job, err));
    if (job->options.if_same_count > 0) /* it adds no element, and names types, keys and columns */
        return SLUICE_OK;
    for (uint32_t i = 0; job->base && i < job->options.input_count; i++) {
        if (i > 0 && strcmp(bind_name_of(job, i), bind_name_of(job, i - 1)) == 0)
            continue;
        const st_type_def *type = st_schema_find(job->base, bind_name_of(job, i));
        bind_need need = type && (job->base->open || st_type_spills(type)) ? BIND_IF_NEEDED : BIND_NEVER;
        if (!type)
            PF_TRY(need_of_label(job, bind_name_of(job, i), &need, err));
        adds_type |= !type && need == BIND_NEVER;
        may_add_type |= need == BIND_IF_REFUSED;
        binds_first |=
            need == BIND_IF_NEEDED && st_has_generated_key(type) && (imp_evolves(job) || job->options.skip_bad_rows);
        *ret_need = need > *ret_need ? need : *ret_need;
    }
    if (*ret_need != BIND_NEVER && ((adds_type && *ret_need != BIND_ALWAYS) || !has_plain_inputs(job)))
        *ret_need = BIND_NEVER;
    if (*ret_need == BIND_IF_NEEDED && may_add_type)
        *ret_need = binds_first ? BIND_ALWAYS : BIND_IF_REFUSED;
    if (overwrites_label_sets(job))
        *ret_need = BIND_IF_NEEDED;
    return SLUICE_OK;
}

/* ---- by the survey ---- */

/* Does the column take every value of the field as it is? */
static bool takes_all_values(const bind_input *input, uint32_t column, st_type type)
{
    const bind_field *field = &input->fields.items[column];
    const st_type typed = input->table->columns[column].stored;
    const unsigned kinds = field->values.kinds;

    if (field->options && !bind_options_fit(field, type))
        return false;
    if (typed != WK_UNTYPED)
        return typed == type;
    if (type == ST_STRING)
        return kinds < 1u << WK_CELL_NUMBER;
    return !field->unread && type < ST_KINDS && !(kinds >> WK_CELL_LIST) && !(kinds & 1u << WK_CELL_STRING) &&
           (st_type_is_number(type) || type == ST_BOOL || type == ST_DATE) && !(field->values.impossible >> type & 1);
}

static sluice_status fits_columns(bind_state *binder, const bind_input *input, bool *ret_fits, sluice_error *err)
{
    const st_type_def *type = input->source->type;

    *ret_fits = true;
    for (uint32_t i = 0; *ret_fits && i < input->fields.count; i++) {
        const bind_field *field = &input->fields.items[i];
        const int at = field->role == BIND_PROPERTY ? st_type_find_property(type, field->name) : -1;
        bool provisional = false;
        if (at >= 0)
            PF_TRY(bind_is_provisional(binder, input, type, at, &provisional, err));
        if (field->role == BIND_PROPERTY)
            *ret_fits =
                at >= 0 && !provisional && (!field->loose || takes_all_values(input, i, type->properties[at].type));
    }
    return SLUICE_OK;
}

static bool gives_key(const bind_input *input)
{
    const st_type_def *type = input->source->type;

    if (st_has_generated_key(type))
        return input->columns[BIND_ID] != IMP_NONE;
    for (uint32_t i = 0; i < type->key_count; i++)
        if (bind_find_field(input, type->properties[type->key[i]].name) == IMP_NONE)
            return false;
    return type->key_count > 0 || input->rules.count == 0;
}

static bool has_spread_rule(const bind_state *binder, const bind_input *input)
{
    for (size_t i = 0; i < input->rules.count; i++)
        if (st_rule_is_spread(binder->base, input->rules.items[i]))
            return true;
    return false;
}

/* The loader would give each row a new `_id`, although twins or relationships may refer to the old one. */
static bool may_need_stored_ids(const bind_input *input)
{
    const st_type_def *type = input->source->type;

    return st_has_generated_key(type) &&
           (st_hidden_column(type, ST_PROPERTY_TWINS) >= 0 ||
            (!type->edge && input->rules.count > 0 && input->columns[BIND_ID] == IMP_NONE));
}

/* The loader cannot skip a duplicate in another table, nor a row that lacks its `_id`. */
static bool may_skip_more(const bind_state *binder, const bind_input *input)
{
    return binder->job->options.skip_bad_rows &&
           (has_spread_rule(binder, input) ||
            (binder->mode == CO_LOAD_UPSERT && st_has_generated_key(input->source->type)));
}

sluice_status bind_is_plain(bind_state *binder, const bind_input *input, bool *ret_plain, sluice_error *err)
{
    *ret_plain = false;
    if (!input->source->type || input->ends[BIND_FROM].source || input->ends[BIND_TO].source ||
        may_skip_more(binder, input))
        return SLUICE_OK;
    if (binder->mode == CO_LOAD_OVERWRITE ? may_need_stored_ids(input)
                                          : binder->mode != CO_LOAD_INSERT && !gives_key(input))
        return SLUICE_OK;
    return fits_columns(binder, input, ret_plain, err);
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
                                       .declines = !is_plain_load(job),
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
