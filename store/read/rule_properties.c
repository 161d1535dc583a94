/*
 * What a declared node type requires of a property holds for the nodes of other types that have its labels (rule_impl.h).
 *
 * Three exceptions keep declarations independent of each other. A type that is declared with just the same labels has its own
 * rules. One that is declared with more labels decides itself what is required. A key is required only of nodes that are written.
 */
#include "store/read/rule_impl.h"
#include "store/schema/constant.h"
#include "store/schema/extra.h"
#include "store/schema/pattern.h"

typedef struct property_check {
    const st_validator *validator;
    const st_type_def *declared;
    const st_property *property;
    st_rule rule; /* only to read the value */
    bool is_new;
    st_pattern *pattern;
    pf_buffer value, old;
    st_datum_room room;
} property_check;

static bool is_checked(const st_property *property)
{
    return !st_property_is_hidden(property) && st_property_has_check(property);
}

static bool has_checks(const st_type_def *declared)
{
    for (uint32_t i = 0; i < declared->property_count && !declared->edge; i++)
        if (is_checked(&declared->properties[i]))
            return st_type_label_count(declared) > 0;
    return false;
}

bool st_properties_reach(const st_type_def *declared, const st_type_def *type)
{
    const st_scope scope = st_scope_of_type(declared);
    return !type->edge && declared != type && st_scope_extent(&scope, type) != ST_NO_ROWS && has_checks(declared) &&
           (st_type_is_generated(type) || !st_type_has_same_labels(declared, type));
}

/* ---- one value ---- */

static bool is_allowed(const st_property *property, const st_value *value)
{
    for (uint32_t i = 0; i < property->enumeration_count; i++)
        if (st_constant_compare(value, &property->enumeration[i]) == 0)
            return true;
    return property->enumeration_count == 0;
}

/* NULL if it passes. */
static const char *find_fault(const property_check *check, const st_value *value, st_match_watch *watch)
{
    const st_property *property = check->property;
    if (property->minimum.present && (value->f64 != value->f64 || st_constant_compare(value, &property->minimum) < 0))
        return "is below the minimum";
    if (property->maximum.present && st_constant_compare(value, &property->maximum) > 0)
        return "is above the maximum";
    if (property->has_min_length && st_constant_length(value) < property->min_length)
        return "is too short";
    if (property->has_max_length && st_constant_length(value) > property->max_length)
        return "is too long";
    if (check->pattern && st_pattern_match(check->pattern, value->bytes, value->length, watch) != ST_MATCH_YES)
        return "does not match the pattern";
    return is_allowed(property, value) ? NULL : "is not an allowed value";
}

/* Unless the node had the labels and this value before. */
static sluice_status refuse(property_check *check, st_element row, sluice_status code, const char *fault,
                            sluice_error *err)
{
    st_element before = {0};
    char caption[ST_SHOWN_ROOM], labels[ST_SHOWN_ROOM];
    sluice_error error = {0};
    bool was_in = false;
    if (!check->is_new)
        PF_TRY(st_row_before(check->validator, row, &before, err));
    if (before.reader) {
        PF_TRY(st_element_in_scope(before, &check->rule.scope, &was_in, err));
        PF_TRY(st_rule_value(&check->rule, before, &check->old, err));
    }
    if (was_in && st_canonical_equal(st_bytes_of(&check->old), st_bytes_of(&check->value)))
        return SLUICE_OK;
    PF_TRY(st_caption_text(row, caption, err));
    pf_fail_private(&error, code, "a node violates a rule of one of its labels", "%s.%s %s in the node %s",
                    st_scope_text(&check->rule.scope, labels), check->property->name, fault, caption);
    pf_hint(&error,
            "the rules of the type %s hold for every node with its labels; `sluice schema show GRAPH` lists them",
            check->declared->name);
    return st_report_violation(check->validator, &(st_violation){&error, row, .property = check->property->name}, err);
}

static bool is_required(const property_check *check, const st_type_def *type, bool is_written)
{
    const st_property *property = check->property;
    return !property->nullable && !property->default_value.present &&
           (is_written || !st_type_key_has(check->declared, (uint32_t)(property - check->declared->properties))) &&
           (st_type_is_generated(type) || !st_scope_has_row(&check->rule.scope, type, (st_datum){0}));
}

static sluice_status check_row(void *context, st_element row, bool is_written, sluice_error *err)
{
    property_check *check = context;
    const st_watch progress = check->validator->job->watch;
    const bool required = is_required(check, row.reader->type, is_written);
    st_match_watch watch = {progress.step, progress.context, err, SLUICE_OK};
    st_property optional = *check->property;
    st_datum datum = {0};
    bool is_in = false;
    optional.nullable = true;
    if (required || st_property_has_check(&optional))
        PF_TRY(st_element_in_scope(row, &check->rule.scope, &is_in, err));
    if (!is_in)
        return SLUICE_OK;
    PF_TRY(st_rule_value(&check->rule, row, &check->value, err));
    if (check->value.length == 0)
        return required ? refuse(check, row, SLUICE_CONSTRAINT_NULL, "is required, but missing", err) : SLUICE_OK;
    PF_TRY(st_canonical_convert(st_bytes_of(&check->value), optional.type, &check->room, &datum, err));
    if (!datum.bytes)
        return refuse(check, row, SLUICE_CONSTRAINT_TYPE, "does not have its declared type", err);
    const st_value value = st_constant_view(optional.type, datum);
    const char *fault = find_fault(check, &value, &watch);
    PF_TRY(watch.status);
    return fault ? refuse(check, row, SLUICE_CONSTRAINT_CHECK, fault, err) : SLUICE_OK;
}

/* ---- properties ---- */

static bool is_same_bound(const st_value *a, const st_value *b)
{
    return !b->present || (a->present && st_constant_compare(a, b) == 0);
}

/* May it refuse what the older schema allowed? */
static bool is_new(const st_validator *validator, const st_type_def *declared, const st_property *now)
{
    if (validator->older == validator->schema)
        return false;
    const st_type_def *before =
        validator->older && validator->older->open ? st_schema_find_table(validator->older, declared->table) : NULL;
    const int at = before && st_type_has_same_labels(before, declared) ? st_type_find_property(before, now->name) : -1;
    if (at < 0)
        return true;
    const st_property *old = &before->properties[at];
    bool same = old->type == now->type && old->nullable <= now->nullable &&
                old->default_value.present <= now->default_value.present &&
                is_same_bound(&old->minimum, &now->minimum) && is_same_bound(&old->maximum, &now->maximum) &&
                old->min_length == now->min_length && old->has_max_length == now->has_max_length &&
                old->max_length == now->max_length &&
                (!now->pattern || (old->pattern && strcmp(old->pattern, now->pattern) == 0)) &&
                old->enumeration_count == now->enumeration_count;
    for (uint32_t i = 0; same && i < now->enumeration_count; i++)
        same = is_same_bound(&old->enumeration[i], &now->enumeration[i]);
    return !same;
}

static sluice_status check_type(property_check *check, const st_type_def *type, bool entirely, sluice_error *err)
{
    if (!st_properties_reach(check->declared, type))
        return SLUICE_OK;
    if (check->property->pattern && !check->pattern)
        PF_TRY(st_pattern_compile(check->property->pattern, &check->pattern, err));
    return st_each_suspect(check->validator, type, entirely, check_row, check, err);
}

static sluice_status check_property(const st_validator *validator, const st_type_def *declared,
                                    const st_property *property, sluice_error *err)
{
    const char *name = property->name;
    const st_rule rule = {.kind = ST_RULE_UNIQUE, .scope = st_scope_of_type(declared), .properties = &name, .count = 1};
    property_check check = {validator, declared, property, rule, .is_new = is_new(validator, declared, property)};
    sluice_status status = SLUICE_OK;
    for (uint32_t i = 0; check.is_new && i < validator->schema->type_count && status == SLUICE_OK; i++)
        status = check_type(&check, &validator->schema->types[i], true, err);
    for (size_t i = 0; !check.is_new && i < validator->suspects.count && status == SLUICE_OK; i++)
        status = check_type(&check, validator->suspects.items[i].type, validator->suspects.items[i].entirely, err);
    st_pattern_free(check.pattern);
    pf_buffer_free(&check.value);
    pf_buffer_free(&check.old);
    pf_buffer_free(&check.room.buffer);
    return status;
}

sluice_status st_check_properties(const st_validator *validator, sluice_error *err)
{
    for (uint32_t t = 0; t < validator->schema->type_count && !validator->schema->types[t].edge; t++) {
        const st_type_def *declared = &validator->schema->types[t];
        for (uint32_t i = 0; i < declared->property_count && st_type_label_count(declared) > 0; i++)
            if (is_checked(&declared->properties[i]))
                PF_TRY(check_property(validator, declared, &declared->properties[i], err));
    }
    return SLUICE_OK;
}
