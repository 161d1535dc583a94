/*
 * --evolve: what the inputs need of the types that the graph already has.
 *
 * Inference puts each type that must change into the plan's schema. Binding the plan then loosens the graph's types to
 * hold the plan's: it adds nullable properties, allows nulls and widens (worker/ingest/widen.h), and never does the
 * reverse. An inferred column without a value takes any type. So every stored row stays valid.
 *
 * A load with a link grows an open graph here too, without --evolve. It only adds columns, and types those without a value.
 */
#include "ops/input/import/value_formats.h"
#include "store/labels/first_value.h"
#include "store/labels/spilled_vectors.h"
#include "store/schema/extra.h"
#include "store/schema/grow.h"
#include "worker/ingest/widen.h"

bool imp_evolves(const imp_job *job)
{
    return job->base && (imp_option(job, "evolve")->given || job->has_triples);
}

static bool adds_columns(const imp_job *job)
{
    return imp_evolves(job) || job->adds_columns;
}

bool imp_may_round(const imp_job *job)
{
    for (uint32_t t = 0; imp_evolves(job) && t < job->base->type_count; t++)
        for (uint32_t i = 0; i < job->base->types[t].property_count; i++)
            if (job->base->types[t].properties[i].type == ST_FLOAT32)
                return true;
    return false;
}

/* Would the property take the type of the input's values if it had none? */
static bool is_inferred_string(const imp_job *job, const st_type_def *type, int at)
{
    if (at < 0 || !(adds_columns(job) || (job->base->open && st_property_has_index_or_tuple(type, (uint32_t)at))))
        return false;
    const st_property *property = &type->properties[at];
    return property->type == ST_STRING && property->nullable && st_property_is_inferred(property);
}

/* The vector indexes of earlier releases added their property as a vector<N>, which nobody has asked to round. While such a column is
 * empty, an input that has it makes it a list (choose_vectors). */
static bool is_inferred_vector(const imp_job *job, const st_type_def *type, int at)
{
    return at >= 0 && job->base->open && !job->exported && st_vector_length(type->properties[at].type) > 0 &&
           st_property_is_inferred(&type->properties[at]);
}

bool imp_meets_inferred_vector(const imp_job *job)
{
    for (uint32_t i = 0; job->base && job->base->open && i < job->options.input_count; i++) {
        const st_type_def *type = st_schema_find(job->base, job->options.inputs[i].type);
        for (uint32_t at = 0; type && at < type->property_count; at++)
            if (is_inferred_vector(job, type, (int)at))
                return true;
    }
    return false;
}

sluice_status imp_may_retype(imp_job *job, const st_type_def *type, const char *name, bool *ret_may, sluice_error *err)
{
    const int at = st_type_find_property(type, name);
    st_snapshot *seen;

    *ret_may = false;
    if (!is_inferred_string(job, type, at) && !is_inferred_vector(job, type, at))
        return SLUICE_OK;
    PF_TRY(imp_see(job, &seen, err));
    PF_TRY(imp_record_read_of(job, type->name, name, IMP_FOR_ADVICE, &(uint32_t){0}, err));
    return st_column_is_provisional(seen, type->table, name, true, ret_may, err);
}

sluice_status imp_check_blocked_retype(imp_inference *in, const st_type_def *type, const imp_property *property,
                                       sluice_error *err)
{
    imp_job *job = in->job;
    const int at = st_type_find_property(type, property->name);
    const char *name = property->name;
    st_snapshot *seen;
    bool is_empty = false;

    if (!st_type_spills(type) || !is_inferred_string(job, type, at) || property->declared ||
        property->values.count == 0 || imp_values_type(&property->values) == ST_STRING)
        return SLUICE_OK;
    PF_TRY(imp_see(job, &seen, err));
    PF_TRY(st_column_is_empty(seen, type->table, (uint32_t)at, &is_empty, err));
    if (!is_empty)
        return SLUICE_OK;
    return imp_add_finding(in, OP_WARN_VALUE_UNFIT,
                           imp_format(job,
                                      "the values of %s.%s are stored as text, since its string column cannot change "
                                      "its type while other writers' values lie outside it; convert those with SET and "
                                      "toString(), and then make it %s with `sluice schema apply`",
                                      type->name, name, st_type_name(imp_values_type(&property->values))),
                           err);
}

/* Only a load by type names the table of each input. */
static bool may_fill(const imp_job *job, const imp_table *table, const st_type_def *type)
{
    const char *name = table->given.type;

    return !job->as_loaded || imp_is_label_name(name) || strcmp(imp_without_type_prefix(name), type->name) == 0;
}

sluice_status imp_find_provisional(imp_job *job, sluice_error *err)
{
    for (uint32_t t = 0; job->base && t < job->base->type_count; t++) {
        const st_type_def *type = &job->base->types[t];
        bool loaded = false;
        for (uint32_t i = 0; i < job->table_count && !loaded; i++)
            loaded = may_fill(job, &job->tables[i], type);
        for (uint32_t i = 0; loaded && i < type->property_count && !job->retypes; i++)
            PF_TRY(imp_may_retype(job, type, type->properties[i].name, &job->retypes, err));
    }
    return SLUICE_OK;
}

static sluice_status retype(imp_job *job, st_schema *schema, const st_type_def *type, uint32_t at, st_type wanted,
                            sluice_error *err)
{
    bool may = false;

    if (wanted != ST_STRING && wanted != type->properties[at].type && st_property_may_retype(schema, type, at, wanted))
        PF_TRY(imp_may_retype(job, type, type->properties[at].name, &may, err));
    if (!may)
        return SLUICE_OK;
    PF_TRY(imp_record_read_of(job, type->name, type->properties[at].name, IMP_ON_ALL, &(uint32_t){0}, err));
    return st_schema_retype_property(schema, type->table, at, wanted, err);
}

static st_type_def *find_type(st_schema *schema, const char *name)
{
    const st_type_def *type = st_schema_find(schema, name);
    return type ? &schema->types[type - schema->types] : NULL;
}

static sluice_status add_property(st_schema *schema, const st_type_def *type, const char *name, st_type of,
                                  sluice_error *err)
{
    uint32_t index;
    const st_hidden *hidden = st_hidden_find(name);
    return st_type_find_property(type, name) < 0 &&
                   (hidden ? hidden->nullable && hidden->type == of : st_name_is_valid(name, strlen(name), type->edge))
               ? st_schema_add_property(schema, type->table, name, of, &index, err)
               : SLUICE_OK;
}

/* ---- from the rows ---- */

typedef struct target { /* a type of the graph that a group's rows may go to */
    struct target *next;
    st_type_def *type;
    int *properties; /* per column; -1: none */
    st_converter *scratch;
} target;

static bool needs_null(const imp_job *job, const imp_table *table, const st_property *property, const wk_cell *cell)
{
    const bool has_default = property->default_value.present;

    if (cell->kind == WK_CELL_ABSENT)
        return !has_default && job->options.mode != CO_LOAD_UPSERT;
    if (cell->kind == WK_CELL_NULL)
        return !has_default || table->format != WK_FORMAT_CSV || cell->length > 0;
    return property->type != ST_STRING && imp_is_null_word(cell);
}

static sluice_status fit_cell(imp_inference *in, const imp_group *group, const target *to, uint32_t column,
                              sluice_error *err)
{
    const imp_table *table = group->source->table;
    const st_property *property = &to->type->properties[to->properties[column]];
    const wk_cell *cell = &table->cells[column];
    const imp_field *field = &group->fields[column];
    const wk_spelling *spelling = field->spelling ? field->spelling : &table->dialect.spelling;
    const bool is_plain = cell->kind > WK_CELL_NULL && (field->spelling || !strpbrk(field->suffix, "[{"));
    const st_type wanted =
        is_plain ? wk_widened_type(spelling, property->type, cell->text, cell->length, to->scratch) : property->type;
    const bool allows_null =
        !property->nullable &&
        (needs_null(in->job, table, property, cell) ||
         (field->reads_null_words && cell->kind == WK_CELL_BARE && wk_is_sure_null(cell->text, cell->length)));

    if (wanted == property->type && !allows_null)
        return SLUICE_OK;
    PF_TRY(imp_require_caller(in->job, err));
    wk_loosen(to->type, (uint32_t)to->properties[column], wanted, allows_null);
    return SLUICE_OK;
}

static sluice_status fit_row(imp_inference *in, imp_group *group, sluice_error *err)
{
    IMP_EACH (const target, to, group->work)
        for (uint32_t i = 0; i < group->source->table->count; i++)
            if (to->properties[i] >= 0)
                PF_TRY(fit_cell(in, group, to, i, err));
    return SLUICE_OK;
}

/* Unless it evolves the schema, a load takes a string of JSON as text. */
static st_type choose_type(const imp_job *job, const imp_table *table, const imp_property *property)
{
    if (!job->adds_columns || !table->json || property->declared)
        return property->type;
    if (property->type == ST_DATE || property->type == ST_TIMESTAMP)
        return ST_STRING;
    if (property->type == ST_LIST_OF(ST_DATE) || property->type == ST_LIST_OF(ST_TIMESTAMP))
        return ST_LIST_OF(ST_STRING);
    return property->type;
}

/* For an empty vector column. It rounds nothing if the input has float32, as that of `embed` does. */
static st_type choose_vectors(st_type given, st_type stored)
{
    return st_is_float32_vectors(given) ? stored : ST_EXACT_VECTORS;
}

/* In an open graph, a load reads {"$date": ...} as a date. Inference sees a map, and only a load with a link relies on it. */
static sluice_status check_untagged(const imp_job *job, const imp_table *table, const imp_property *property,
                                    sluice_error *err)
{
    const imp_values *values = &property->values;

    if (!job->meets_links || !job->base->open || property->declared || !values->has_tag || values->has_point)
        return SLUICE_OK;
    return imp_fail(table, 0, SLUICE_USAGE, "upsert that column separately", err,
                    "a load with a linked column cannot read the tagged values of %s", property->name);
}

static sluice_status add_target(imp_inference *in, imp_group *group, st_schema *schema, const char *name,
                                st_converter *scratch, sluice_error *err)
{
    const imp_table *table = group->source->table;
    st_type_def *type = find_type(schema, name);
    target *to;

    if (!type || type->edge != group->edge)
        return SLUICE_OK;
    const uint32_t known = type->property_count;
    bool *given;
    IMP_NEW(in->job, given, known + 1);
    IMP_NEW(in->job, to, 1);
    *to = (target){group->work, type, .scratch = scratch};
    group->work = to;
    IMP_NEW(in->job, to->properties, table->count + 1);
    for (uint32_t i = 0; i < table->count; i++) {
        const imp_property *property = group->fields[i].property;
        const bool stored = property && property->end < 0 && !property->dropped;
        const int at = stored ? st_type_find_property(type, property->name) : -1;
        to->properties[i] = at < (int)known ? at : -1;
        if (to->properties[i] >= 0) {
            const st_type before = type->properties[at].type;
            const st_type wanted = st_vector_length(before) ? choose_vectors(table->columns[i].stored, before)
                                                            : choose_type(in->job, table, property);
            given[at] = true;
            PF_TRY(retype(in->job, schema, type, (uint32_t)at, wanted, err));
            if (type->properties[at].type != before)
                PF_TRY(check_untagged(in->job, table, property, err));
        } else if (stored && !in->job->options.ignore_unknown) {
            PF_TRY(check_untagged(in->job, table, property, err));
            PF_TRY(add_property(schema, type, property->name, choose_type(in->job, table, property), err));
        }
    }
    for (uint32_t i = 0; i < known && group->rows > 0 && !in->job->adds_columns; i++)
        if (!given[i] && !wk_partition_find(table->given.remap.partitions, type->properties[i].name))
            wk_loosen(type, i, type->properties[i].type,
                      needs_null(in->job, table, &type->properties[i], &(wk_cell){.kind = WK_CELL_ABSENT}));
    return SLUICE_OK;
}

/* The nodes that --create-nodes makes have only their key. */
static void allow_bare_nodes(const imp_job *job, st_type_def *type)
{
    for (uint32_t i = 0; imp_evolves(job) && i < type->property_count; i++)
        if (!st_type_key_has(type, i) && !type->properties[i].default_value.present)
            wk_loosen(type, i, type->properties[i].type, true);
}

static bool has_changed(const st_type_def *before, const st_type_def *after)
{
    bool same =
        before->property_count == after->property_count && before->other_labels.count == after->other_labels.count;
    for (uint32_t i = 0; same && i < after->property_count; i++)
        same = before->properties[i].type == after->properties[i].type &&
               before->properties[i].nullable == after->properties[i].nullable;
    return !same;
}

/* A load matches the columns of a file without names by their position, so such a file has every vector of its type. */
static sluice_status keep_positional_vectors(imp_job *job, const imp_table *table, sluice_error *err)
{
    const bool is_positional = job->as_loaded && table->dialect.no_header && !table->dialect.columns;
    const st_type_def *type = is_positional ? find_type(job->grown, table->given.type) : NULL;

    for (uint32_t i = 0; type && table->format == WK_FORMAT_CSV && i < type->property_count; i++)
        if (is_inferred_vector(job, type, (int)i))
            PF_TRY(retype(job, job->grown, type, i, ST_EXACT_VECTORS, err));
    return SLUICE_OK;
}

sluice_status imp_find_growth(imp_inference *in, sluice_error *err)
{
    imp_job *job = in->job;
    st_converter scratch = {0};

    st_schema_free(job->grown);
    job->grown = NULL;
    if (!adds_columns(job) && !job->retypes)
        return SLUICE_OK;
    PF_TRY(st_schema_copy(job->base, &job->grown, err));
    for (uint32_t i = 0; i < job->table_count; i++)
        PF_TRY(keep_positional_vectors(job, &job->tables[i], err));
    IMP_EACH (imp_group, group, in->groups) {
        group->work = NULL;
        if (group->type->known && group->type->has_row_labels)
            PF_TRY(imp_allow_labels(group, job->grown, err));
        if (!group->edge)
            PF_TRY(add_target(in, group, job->grown, group->type->name, &scratch, err));
        IMP_EACH (const imp_pair, pair, group->pairs)
            PF_TRY(add_target(in, group, job->grown, pair->name, &scratch, err));
    }
    IMP_EACH (const imp_type, node, in->types)
        if (node->known && node->implied)
            allow_bare_nodes(job, find_type(job->grown, node->name));
    sluice_status status = SLUICE_OK;
    if (!job->adds_columns)
        status = imp_scan_groups(in, in->limit, &(imp_group_pass){.each = fit_row}, err);
    st_converter_free(&scratch);
    for (uint32_t i = 0; i < job->base->type_count && status == SLUICE_OK; i++)
        if (has_changed(&job->base->types[i], &job->grown->types[i]))
            status = imp_need_all_rows(job, err); /* later rows may need more */
    return status;
}

void imp_put_growth(imp_job *job, st_json *json, bool edges)
{
    for (uint32_t i = 0; job->grown && i < job->grown->type_count; i++)
        if (job->grown->types[i].edge == edges && has_changed(&job->base->types[i], &job->grown->types[i]))
            st_schema_show_type(json, job->grown, &job->grown->types[i], &job->key);
}

/* ---- from the plan ---- */

static sluice_status take_property(imp_job *job, st_schema *schema, st_type_def *type, const st_node *node,
                                   sluice_error *err)
{
    const char *text = node->kind == ST_NODE_STRING ? node->text : op_member_text(node, "type");
    const int at = st_type_find_property(type, node->name);
    st_type wanted;

    if (!text || !st_type_parse(imp_format(job, "%.*s", (int)strcspn(text, "?"), text), &wanted))
        return pf_fail_private(err, SLUICE_INPUT_SYNTAX, "the plan is invalid",
                               "the plan's schema: %s.%s has no valid type", type->name, node->name);
    if (at >= 0)
        PF_TRY(retype(job, schema, type, (uint32_t)at, wanted, err));
    if (at < 0 && adds_columns(job))
        return add_property(schema, type, node->name, wanted, err);
    if (imp_evolves(job))
        wk_loosen(type, (uint32_t)at, wanted, strchr(text, '?') != NULL);
    return SLUICE_OK;
}

sluice_status imp_take_growth(imp_job *job, const st_node *planned, sluice_error *err)
{
    st_schema_free(job->grown);
    job->grown = NULL;
    if (!adds_columns(job) && !job->retypes)
        return SLUICE_OK;
    PF_TRY(st_schema_copy(job->base, &job->grown, err));
    for (int edges = 0; edges < 2; edges++)
        IMP_EACH (const st_node, node, op_member_first(planned, edges ? "edges" : "nodes")) {
            st_type_def *type = node->name ? find_type(job->grown, node->name) : NULL;
            IMP_EACH (const st_node, property, type ? op_member_first(node, "properties") : NULL)
                if (property->name)
                    PF_TRY(take_property(job, job->grown, type, property, err));
            IMP_EACH (const st_node, label,
                      type && !type->edge && imp_evolves(job) ? op_member_first(node, "other_labels") : NULL)
                PF_TRY(st_schema_allow_label(job->grown, type->table, label->kind == ST_NODE_STRING ? label->text : "",
                                             err));
        }
    return SLUICE_OK;
}

/* ---- the load ---- */

/* Inference does not choose float64 for text that it would round, but it does for typed columns of integers and of floats.
 * A typed column of lists counts as declared. */
static void mark_typed_floats(const imp_job *job, const st_type_def *type, wk_checks *checks)
{
    IMP_EACH (const imp_type, inferred, job->inference ? job->inference->types : NULL) {
        if (strcmp(inferred->name, type->edge && !type->shared ? st_type_label(type, 0) : type->name) != 0)
            continue;
        IMP_EACH (const imp_property, property, inferred->properties) {
            const bool typed = property->type == (property->declared ? ST_LIST_OF(ST_FLOAT64) : ST_FLOAT64) &&
                               property->values.kinds & 1u << WK_CELL_STORED;
            const int at = typed ? st_type_find_property(type, property->name) : -1;
            if (at >= 0)
                checks[at] |= WK_NO_ROUNDING;
        }
    }
}

/* Inference makes 007 a string, and so it does a column with a fraction and an integer that float64 would round. A number that
 * the graph already has cannot become one. So the loader refuses such values, under the type that they finally get. */
static sluice_status guard_input(imp_job *job, const st_schema *schema, co_load_input *input, sluice_error *err)
{
    const st_type_def *type = input->planned = st_schema_find(schema, input->type);
    const st_type_def *known = job->base ? st_schema_find(job->base, input->type) : NULL;
    wk_checks *checks;

    if (job->as_loaded) /* an earlier attempt had the same inputs */
        input->remap.inferred = NULL;
    input->remap.codes = imp_choose_codes(job, known);
    if (job->as_loaded)
        imp_guard_unsurveyed(job, input);
    const bool keeps_declared = known && !imp_evolves(job); /* only its inferred columns are guarded */
    if (!type || (keeps_declared && (!job->base->open || job->exported)))
        return SLUICE_OK;
    const uint32_t first = type->edge ? 2 : 0, count = first + type->property_count;
    IMP_NEW(job, checks, count + 1);
    if (input->remap.inferred)
        memcpy(checks, input->remap.inferred, count * sizeof *checks);
    for (uint32_t i = 0; keeps_declared && i < known->property_count; i++)
        checks[first + i] |= st_property_is_inferred(&known->properties[i]) ? WK_NO_CODES : 0;
    for (uint32_t i = 0; known && !keeps_declared && i < count; i++)
        checks[i] |= WK_NO_CODES;
    for (uint32_t i = 0; known && i < known->property_count; i++) /* new properties follow these */
        if (known->properties[i].type != type->properties[i].type)
            checks[first + i] |= WK_NO_ROUNDING;
    mark_typed_floats(job, type, checks + first);
    for (uint32_t i = 0; i < count; i++)
        if (checks[i])
            input->remap.inferred = checks;
    return SLUICE_OK;
}

sluice_status imp_guard_values(imp_job *job, const st_schema *schema, sluice_error *err)
{
    co_load_input *inputs = (void *)job->inputs.data;

    for (uint32_t i = 0; !job->has_triples && i < job->options.input_count; i++) /* literals have their types */
        PF_TRY(guard_input(job, schema, &inputs[i], err));
    return SLUICE_OK;
}

sluice_status imp_find_steps(imp_job *job, sluice_error *err)
{
    st_evolution steps;

    if (job->repeats ||
        (!adds_columns(job) && !job->retypes && job->schema->type_count == job->base->type_count &&
         job->schema->open == job->base->open && job->schema->shared_labels.count == job->base->shared_labels.count))
        return SLUICE_OK;
    PF_TRY(st_schema_evolve(job->base, job->schema, &steps, err));
    job->options.evolved = steps.count > 0 ? job->schema : NULL;
    job->options.evolved_from = job->base;
    job->options.loosens = adds_columns(job) || job->retypes;
    st_evolution_free(&steps);
    return st_schema_derive_missing_ids(job->schema, err);
}
