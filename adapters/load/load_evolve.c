/*
 * The schema that a load brings (co_load_options.evolved), over a base whose schema another writer may have changed.
 *
 * The load's steps are applied again by name, so the result is that of running it after the other writer:
 *
 *   | the load           | the base                   | result                                           |
 *   | adds a type        | lacks it                   | it is added                                      |
 *   | adds a type        | has it, with that identity | the base's, loosened if the load `loosens`       |
 *   | adds a type        | has another of that name   | READ_SET_CHANGED                                 |
 *   | changes a property | has its type               | the property is added, made nullable or widened  |
 *   | adds a label, rule | lacks it                   | it is added                                      |
 *   | opens the schema   | is closed and has a type   | READ_SET_CHANGED                                 |
 *
 * Nothing is dropped or narrowed. The rows are then parsed under the result, so a value that does not fit is a bad row.
 */
#include "adapters/load/load_job.h"
#include "store/format/json.h"
#include "store/schema/grow.h"
#include "store/schema/guess.h"
#include "store/schema/points.h"
#include "store/schema/rules.h"
#include "worker/ingest/widen.h"

static bool has_same_identity(const st_schema *a, const st_type_def *one, const st_schema *b, const st_type_def *two)
{
    bool same = one->edge == two->edge && one->key_count == two->key_count;

    for (uint32_t i = 0; same && i < one->key_count; i++)
        same = strcmp(one->properties[one->key[i]].name, two->properties[two->key[i]].name) == 0;
    if (!same || !one->edge)
        return same;
    return one->identity == two->identity && strcmp(a->types[one->from].name, b->types[two->from].name) == 0 &&
           strcmp(a->types[one->to].name, b->types[two->to].name) == 0;
}

static sluice_status refuse(const st_type_def *type, const char *change, sluice_error *err)
{
    (void)pf_fail_private(err, SLUICE_READ_SET_CHANGED, "another commit changed a type that this load needs",
                          "another commit has %s: %s", change, type->name);
    pf_hint(err, "run it again, so that the inputs are matched to the present schema");
    return SLUICE_READ_SET_CHANGED;
}

/* Repeats on `type` what leads from `before` (NULL: nothing) to `wanted`. */
static sluice_status loosen_type(const co_load_options *options, const st_type_def *before, const st_type_def *wanted,
                                 st_schema *schema, st_type_def *type, sluice_error *err)
{
    for (uint32_t i = 0; !before && options->mode != CO_LOAD_UPSERT && i < type->property_count; i++)
        if (st_type_find_property(wanted, type->properties[i].name) < 0)
            wk_loosen(type, i, type->properties[i].type, !type->properties[i].default_value.present);
    for (uint32_t i = 0; i < wanted->property_count; i++) {
        const st_property *property = &wanted->properties[i];
        const int old = before ? st_type_find_property(before, property->name) : -1;
        const int at = st_type_find_property(type, property->name);
        const bool retyped = old < 0 || before->properties[old].type != property->type;
        const bool nullable = property->nullable && (old < 0 || !before->properties[old].nullable);
        const st_type former = old >= 0 ? before->properties[old].type : ST_KINDS;
        const bool may_be_provisional = former == ST_STRING || st_vector_length(former) > 0;
        if (at >= 0 && retyped && may_be_provisional && type->properties[at].type == former &&
            st_property_may_retype(schema, type, (uint32_t)at, property->type)) /* it had no value */
            PF_TRY(st_schema_retype_property(schema, type->table, (uint32_t)at, property->type, err));
        else if (at >= 0)
            wk_loosen(type, (uint32_t)at, retyped ? property->type : type->properties[at].type, nullable);
        else if ((retyped || nullable) && (property->nullable || !st_property_is_hidden(property)))
            PF_TRY(st_schema_add_property(schema, type->table, property->name, property->type, &(uint32_t){0}, err));
    }
    for (uint32_t i = 0; !type->edge && i < wanted->other_labels.count; i++)
        if (!before || !st_type_may_have_label(before, wanted->other_labels.names[i]))
            PF_TRY(st_schema_allow_label(schema, type->table, wanted->other_labels.names[i], err));
    return SLUICE_OK;
}

static bool is_added(const co_load_options *options, const st_schema *base, const st_type_def *wanted)
{
    return !st_schema_find(options->evolved_from, wanted->name) && !st_schema_find(base, wanted->name);
}

static sluice_status take_type(const co_load_options *options, const st_type_def *wanted, st_schema *schema,
                               sluice_error *err)
{
    const st_type_def *before = st_schema_find(options->evolved_from, wanted->name);
    const st_type_def *type = st_schema_find(schema, wanted->name);

    for (unsigned end = 0; !before && wanted->edge && end < 2; end++) {
        const st_type_def *node = &options->evolved->types[end ? wanted->to : wanted->from];
        if (!st_schema_find(schema, node->name) && !is_added(options, schema, node))
            return refuse(node, "dropped or renamed the type of an endpoint", err);
    }
    if (!before && type && !has_same_identity(schema, type, options->evolved, wanted))
        return refuse(wanted, "added this type with another key or other endpoints", err);
    if (!type || !options->loosens)
        return SLUICE_OK;
    return loosen_type(options, before, wanted, schema, &schema->types[type - schema->types], err);
}

static sluice_status take_head(const co_load_options *options, st_schema *schema, sluice_error *err)
{
    const st_schema *planned = options->evolved;

    if (planned->open && !options->evolved_from->open && !schema->open) {
        if (schema->type_count > 0)
            return refuse(schema->types, "added a type to the closed schema", err);
        schema->open = true;
    }
    if (st_schema_has_points(planned))
        PF_TRY(st_schema_allow_points(schema, err));
    for (uint32_t i = 0; i < planned->shared_labels.count; i++)
        PF_TRY(st_labels_add(&schema->shared_labels, planned->shared_labels.names[i], err));
    for (uint32_t i = 0; i < planned->rule_count && planned->rules[i].listed; i++)
        if (!st_rules_find(options->evolved_from, &planned->rules[i], NULL))
            PF_TRY(st_rules_list(schema, &planned->rules[i], err));
    return st_rules_imply(schema, err);
}

/* The loosened types and the added ones, as a schema file. Parsing it gives constants their widened types. */
static sluice_status show(const co_load_options *options, const st_schema *loosened, pf_buffer *text, sluice_error *err)
{
    const st_schema *planned = options->evolved;
    pf_buffer scratch = {0};
    st_json json;

    st_json_begin(&json, text);
    st_json_object(&json);
    st_schema_show_head(&json, loosened);
    for (int edges = 0; edges < 2; edges++) {
        st_json_name(&json, edges ? "edges" : "nodes");
        st_json_object(&json);
        for (uint32_t i = 0; i < loosened->type_count; i++)
            if (loosened->types[i].edge == edges)
                st_schema_show_type(&json, loosened, &loosened->types[i], &scratch);
        for (uint32_t i = 0; i < planned->type_count; i++)
            if (planned->types[i].edge == edges && is_added(options, loosened, &planned->types[i]))
                st_schema_show_type(&json, planned, &planned->types[i], &scratch);
        st_json_object_end(&json);
    }
    st_json_object_end(&json);
    pf_buffer_free(&scratch);
    return st_json_end(&json, true, err);
}

/* The plan tells which properties of a new type are inferred. Its file would go by their preliminary ids. */
static void mark_inferred(const co_load_options *options, const st_schema *base, st_schema *schema)
{
    for (st_type_def *type = schema->types; type < schema->types + schema->type_count; type++) {
        const st_type_def *planned =
            is_added(options, base, type) ? st_schema_find(options->evolved, type->name) : NULL;
        for (uint32_t i = 0; planned && i < type->property_count; i++)
            type->properties[i].inferred = planned->properties[i].inferred;
    }
}

sluice_status load_evolve(const co_load_options *options, const st_schema *base, st_schema **ret_schema,
                          st_evolution *ret_steps, sluice_error *err)
{
    st_schema *loosened = NULL;
    pf_buffer text = {0};
    sluice_status status;

    PF_ASSERT(options->evolved && options->evolved_from);
    if (options->grown) {
        PF_TRY(st_schema_copy(options->evolved, ret_schema, err));
        return st_schema_compare(base, *ret_schema, ret_steps, err);
    }
    PF_TRY(st_schema_copy(base, &loosened, err));
    for (uint32_t i = 0; i < options->evolved->type_count; i++)
        PF_GOTO(status, done, take_type(options, &options->evolved->types[i], loosened, err));
    PF_GOTO(status, done, take_head(options, loosened, err));
    PF_GOTO(status, done, show(options, loosened, &text, err));
    PF_GOTO(status, done, st_schema_parse((const char *)text.data, text.length, "the evolved schema", ret_schema, err));
    mark_inferred(options, base, *ret_schema);
    st_schema_copy_guesses(options->evolved, *ret_schema);
    st_schema_copy_guesses(loosened, *ret_schema);
    status = st_schema_evolve(base, *ret_schema, ret_steps, err);
done:
    pf_buffer_free(&text);
    st_schema_free(loosened);
    return status;
}
