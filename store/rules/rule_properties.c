/*
 * What a declared node type requires of a property holds for the nodes of other types that have its labels (rule_impl.h).
 * What an edge type requires holds for the relationships that it covers.
 *
 * Three exceptions keep declarations independent of each other. A type that is declared with just the same labels has its own
 * rules. One that is declared with more labels decides itself what is required. A key is required only of rows that are written.
 */
#include "store/rules/rule_impl.h"
#include "store/schema/checker.h"
#include "store/schema/constant.h"
#include "store/schema/evolve.h"
#include "store/schema/extra.h"
#include "store/schema/fixed_vector.h"
#include <stdio.h>

typedef struct property_check {
    const st_validator *validator;
    const st_type_def *declared;
    const st_property *property, *older; /* `older` is NULL if no such rule held before */
    st_rule rule;                        /* only to read the value */
    st_checker checker, older_checker;
    st_elements edges; /* scratch */
    pf_buffer value, old;
    st_datum_room room;
} property_check;

static bool is_checked(const st_property *property)
{
    return !st_property_is_hidden(property) && st_property_has_check(property);
}

static bool has_checks(const st_type_def *declared)
{
    for (uint32_t i = 0; i < declared->property_count && st_type_label_count(declared) > 0; i++)
        if (is_checked(&declared->properties[i]))
            return true;
    return false;
}

bool st_properties_reach(const st_schema *schema, uint32_t type, uint32_t declared)
{
    const st_type_def *written = &schema->types[type], *owner = &schema->types[declared];
    const st_scope scope = st_scope_of_type(owner);
    if (owner->edge)
        return declared != type && has_checks(owner) && st_cover_reaches(schema, owner, written);
    return declared != type && st_scope_extent(&scope, written) != ST_NO_ROWS && has_checks(owner) &&
           (st_has_generated_key(written) || !st_type_has_same_labels(owner, written));
}

/* ---- one value ---- */

typedef struct verdict {
    sluice_status code;
    const char *fault; /* NULL if the value passes */
} verdict;

static bool is_mandatory(const st_property *property)
{
    return !property->nullable && !property->default_value.present;
}

/* Of check->value. The checker is made at its first use. */
static sluice_status judge(property_check *check, const st_property *property, st_checker *checker,
                           verdict *ret_verdict, sluice_error *err)
{
    const st_watch progress = check->validator->job->watch;
    st_match_watch watch = {progress.step, progress.context, err, SLUICE_OK};
    st_datum datum = {0};
    *ret_verdict = (verdict){SLUICE_CONSTRAINT_NULL, is_mandatory(property) ? "required, but missing" : NULL};
    if (check->value.length == 0)
        return SLUICE_OK;
    PF_TRY(st_canonical_convert(st_bytes_of(&check->value), property->type, &check->room, &datum, err));
    *ret_verdict = (verdict){SLUICE_CONSTRAINT_TYPE, "not of its declared type"};
    if (!datum.bytes)
        return SLUICE_OK;
    if (!checker->property)
        PF_TRY(st_checker_make(property, checker, err));
    const st_value value = st_constant_view(property->type, datum);
    *ret_verdict = (verdict){SLUICE_CONSTRAINT_CHECK, st_check_result_text(st_checker_test(checker, &value, &watch))};
    return watch.status;
}

/* Did the element violate the rule with this value before? */
static sluice_status was_violation(property_check *check, st_element row, bool *ret_was, sluice_error *err)
{
    st_element before = {0};
    verdict older = {0};
    *ret_was = false;
    if (check->older)
        PF_TRY(judge(check, check->older, &check->older_checker, &older, err));
    if (older.fault)
        PF_TRY(st_row_before(check->validator, row, &before, err));
    if (!before.reader)
        return SLUICE_OK;
    PF_TRY(st_rule_value(&check->rule, before, &check->old, err));
    if (st_canonical_equal(st_bytes_of(&check->old), st_bytes_of(&check->value)))
        PF_TRY(st_element_in_scope(before, &check->rule.scope, ret_was, err));
    return *ret_was && check->declared->edge
               ? st_is_covered(check->validator, check->declared, before, true, ret_was, err)
               : SLUICE_OK;
}

static sluice_status refuse(property_check *check, st_element row, st_element culprit, verdict found, sluice_error *err)
{
    const bool is_edge = check->declared->edge;
    char caption[ST_SHOWN_ROOM], labels[ST_SHOWN_ROOM], fault[64];
    sluice_error error = {0};
    bool is_covered = true, is_old = false;
    if (is_edge)
        PF_TRY(st_is_covered(check->validator, check->declared, row, false, &is_covered, err));
    if (is_covered)
        PF_TRY(was_violation(check, row, &is_old, err));
    if (!is_covered || is_old)
        return SLUICE_OK;
    PF_TRY(st_caption_text(row, caption, err));
    const bool is_fixed = found.code == SLUICE_CONSTRAINT_TYPE && st_property_is_fixed_vector(check->property);
    const st_schema *schema = check->validator->schema;
    const st_rule *index =
        is_fixed && schema->open ? st_vector_index_on(schema, check->declared, check->property->name) : NULL;
    (void)snprintf(fault, sizeof fault, "not a %s", st_type_name(check->property->type));
    pf_fail_private(&error, found.code,
                    is_edge ? "a relationship violates a rule of its type"
                            : "a node violates a rule of one of its labels",
                    "%s.%s is %s in the %s %s", st_scope_text(&check->rule.scope, labels), check->property->name,
                    is_fixed ? fault : found.fault, is_edge ? "relationship" : "node", caption);
    if (index)
        pf_hint(&error,
                "with `vector.property_type`, the index %s requires this type wherever it applies; change or REMOVE "
                "the value, or else omit the option, or DROP INDEX if it exists",
                index->name);
    else
        pf_hint(&error, "the rules of the type %s hold %s; `sluice schema show GRAPH` lists them",
                check->declared->name,
                is_edge ? "between all nodes with the labels of its endpoints" : "for every node with its labels");
    return st_report_violation(check->validator, &(st_violation){&error, culprit, .property = check->property->name},
                               err);
}

static bool is_required(const property_check *check, const st_type_def *type, bool is_written)
{
    const st_property *property = check->property;
    return is_mandatory(property) &&
           (is_written || !st_type_key_has(check->declared, (uint32_t)(property - check->declared->properties))) &&
           (st_has_generated_key(type) || !st_scope_has_row(&check->rule.scope, type, (st_datum){0}));
}

static sluice_status check_element(property_check *check, st_element row, st_element culprit, bool is_written,
                                   sluice_error *err)
{
    const bool required = is_required(check, row.reader->type, is_written);
    st_property optional = *check->property;
    verdict found = {0};
    bool is_in = false;
    optional.nullable = true;
    if (required || st_property_has_check(&optional))
        PF_TRY(st_element_in_scope(row, &check->rule.scope, &is_in, err));
    if (!is_in)
        return SLUICE_OK;
    PF_TRY(st_rule_value(&check->rule, row, &check->value, err));
    if (required || check->value.length > 0)
        PF_TRY(judge(check, check->property, &check->checker, &found, err));
    return found.fault ? refuse(check, row, culprit, found, err) : SLUICE_OK;
}

static sluice_status check_row(void *context, st_element row, bool is_written, sluice_error *err)
{
    property_check *check = context;
    if (row.reader->type->edge == check->declared->edge)
        return check_element(check, row, row, is_written, err);
    for (unsigned end = 0; end < 2; end++) {
        PF_TRY(st_newly_covered(check->validator, check->declared, row, end, &check->edges, err));
        for (size_t i = 0; i < check->edges.count; i++)
            if (check->edges.items[i].reader->table != check->declared->table)
                PF_TRY(check_element(check, check->edges.items[i], row, false, err));
    }
    return SLUICE_OK;
}

/* ---- properties ---- */

/* May it refuse what the older schema allowed? */
static bool is_stricter(const st_property *older, const st_property *now)
{
    return older != now && (!older || older->type != now->type || is_mandatory(older) < is_mandatory(now) ||
                            !st_checks_imply(older, now));
}

static sluice_status check_types(property_check *check, sluice_error *err)
{
    const st_validator *validator = check->validator;
    const st_schema *schema = validator->schema;
    const uint32_t declared = (uint32_t)(check->declared - schema->types);
    const bool is_new = is_stricter(check->older, check->property), is_edge = check->declared->edge;
    for (uint32_t i = 0; is_new && i < schema->type_count; i++)
        if (schema->types[i].edge == is_edge && st_properties_reach(schema, i, declared))
            PF_TRY(st_each_suspect(validator, &schema->types[i], true, check_row, check, err));
    for (size_t i = 0; !is_new && i < validator->suspects.count; i++) {
        const st_suspect *suspect = &validator->suspects.items[i];
        if (st_properties_reach(schema, (uint32_t)(suspect->type - schema->types), declared) ||
            (is_edge && suspect->entirely && !suspect->type->edge &&
             st_cover_reaches(schema, check->declared, check->declared)))
            PF_TRY(st_each_suspect(validator, suspect->type, suspect->entirely, check_row, check, err));
    }
    return SLUICE_OK;
}

static sluice_status check_property(const st_validator *validator, const st_type_def *declared,
                                    const st_property *property, sluice_error *err)
{
    const char *name = property->name;
    const st_rule rule = {.kind = ST_RULE_UNIQUE, .scope = st_scope_of_type(declared), .properties = &name, .count = 1};
    const st_type_def *before = st_declared_before(validator, declared);
    const int at = before ? st_type_find_property(before, name) : -1;
    property_check check = {validator, declared, property, .rule = rule};
    if (at >= 0 && is_checked(&before->properties[at]))
        check.older = &before->properties[at];
    const sluice_status status = check_types(&check, err);
    st_checker_free(&check.checker);
    st_checker_free(&check.older_checker);
    free(check.edges.items);
    pf_buffer_free(&check.value);
    pf_buffer_free(&check.old);
    pf_buffer_free(&check.room.buffer);
    return status;
}

static bool declares_checks(const st_schema *schema, uint32_t subject, uint32_t type)
{
    (void)subject;
    return has_checks(&schema->types[type]);
}

sluice_status st_check_properties(const st_validator *validator, sluice_error *err)
{
    const st_schema *schema = validator->schema;
    /* One search serves all written types, and in most large schemas it finds none. */
    const uint32_t first = st_schema_search(validator->job->after, declares_checks, 0, 0, schema->type_count);
    for (uint32_t t = first; (t = st_next_declared(validator, st_properties_reach, t)) < schema->type_count; t++) {
        const st_type_def *declared = &schema->types[t];
        for (uint32_t i = 0; i < declared->property_count && st_type_label_count(declared) > 0; i++)
            if (is_checked(&declared->properties[i]))
                PF_TRY(check_property(validator, declared, &declared->properties[i], err));
    }
    return SLUICE_OK;
}
