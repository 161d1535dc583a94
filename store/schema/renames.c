/* See renames.h. */
#include "store/schema/renames.h"
#include "platform/check.h"
#include "platform/fail.h"
#include "store/format/json.h"
#include "store/schema/rule_forms.h"
#include <string.h>

int st_property_predecessor(const st_type_def *older, const st_type_def *newer, uint32_t property)
{
    const st_property *sought = &newer->properties[property];
    const bool in_place = property < older->property_count && older->properties[property].id == sought->id;
    int at = in_place ? (int)property : st_type_find_property_id(older, sought->id);
    if (at >= 0)
        return at;
    at = st_type_find_property(older, sought->name);
    return at >= 0 && st_type_find_property_id(newer, older->properties[at].id) < 0 ? at : -1;
}

bool st_type_is_displaced(const st_type_def *type, const st_schema *newer)
{
    return !st_schema_find_table(newer, type->table) && st_schema_find(newer, type->name);
}

/* Returns whether it wrote a member. */
static bool put_properties(const st_type_def *older, const st_type_def *newer, st_json *json)
{
    bool any = false;
    for (uint32_t i = 0; older && i < newer->property_count; i++) {
        const int at = st_property_predecessor(older, newer, i);
        if (at < 0 || strcmp(older->properties[at].name, newer->properties[i].name) == 0)
            continue;
        if (!any) {
            st_json_name(json, newer->name);
            st_json_object(json);
        }
        any = true;
        st_json_named_text(json, newer->properties[i].name, older->properties[at].name);
    }
    if (any)
        st_json_object_end(json);
    return any;
}

sluice_status st_schema_renames(const st_schema *older, const st_schema *newer, pf_buffer *text, sluice_error *err)
{
    st_json json;
    bool any = false;
    PF_ASSERT(text->length == 0);
    st_json_begin(&json, text);
    st_json_name(&json, "renamed_from");
    st_json_object(&json);
    st_json_name(&json, "types");
    st_json_object(&json);
    for (uint32_t i = 0; i < newer->type_count; i++) {
        const st_type_def *before = st_schema_find_table(older, newer->types[i].table);
        if (before && strcmp(before->name, newer->types[i].name) != 0) {
            st_json_named_text(&json, newer->types[i].name, before->name);
            any = true;
        }
    }
    st_json_object_end(&json);
    st_json_name(&json, "properties");
    st_json_object(&json);
    for (uint32_t i = 0; i < newer->type_count; i++)
        any |= put_properties(st_schema_find_table(older, newer->types[i].table), &newer->types[i], &json);
    st_json_object_end(&json);
    st_json_object_end(&json);
    PF_TRY(st_json_end(&json, false, err));
    if (any)
        return pf_buffer_append(text, "", 1, err);
    text->length = 0;
    return SLUICE_OK;
}

/* ---- labels and rules ---- */

static bool has_label(const st_schema *schema, bool edges, const char *label)
{
    for (uint32_t i = 0; i < schema->type_count; i++) {
        const st_type_def *type = &schema->types[i];
        if (type->edge == edges && (edges && type->shared ? st_labels_has(&schema->shared_labels, label)
                                                          : st_type_may_have_label(type, label)))
            return true;
    }
    return false;
}

static const char *follow_label(const st_schema *schema, bool edges, const char *label)
{
    for (uint32_t i = 0; i < schema->type_count; i++) {
        const st_type_def *type = &schema->types[i];
        if (type->renamed_from && type->edge == edges && !type->labeled && strcmp(type->renamed_from, label) == 0)
            return has_label(schema, edges, label) ? label : type->name;
    }
    return label;
}

static const char *follow_property(const st_schema *schema, const st_scope *scope, const char *name)
{
    const char *renamed = name;
    for (uint32_t i = 0; i < schema->type_count; i++) {
        const st_type_def *type = &schema->types[i];
        if (st_scope_extent(scope, type) == ST_NO_ROWS)
            continue;
        if (st_type_find_property(type, name) >= 0)
            return name;
        for (uint32_t k = 0; k < type->property_count; k++)
            if (type->properties[k].renamed_from && strcmp(type->properties[k].renamed_from, name) == 0)
                renamed = type->properties[k].name;
    }
    return renamed;
}

static sluice_status follow_rule(st_schema *schema, st_rule rule, sluice_error *err)
{
    const char *properties[ST_KEY_MEMBERS_MAX], *labels[ST_RULE_LABELS_MAX];
    for (uint32_t i = 0; i < rule.scope.count; i++)
        labels[i] = follow_label(schema, rule.scope.edges, rule.scope.labels[i]);
    rule.scope.labels = labels;
    for (uint32_t i = 0; i < rule.count; i++)
        properties[i] = follow_property(schema, &rule.scope, rule.properties[i]);
    rule.properties = properties;
    rule.option = rule.option[0] ? rule.option : NULL;
    PF_TRY(st_rule_check(&rule, err)); /* two names may have become one */
    return st_rules_list(schema, &rule, err);
}

sluice_status st_schema_follow_renames(const st_schema *older, st_schema *newer, sluice_error *err)
{
    sluice_status status = SLUICE_OK;
    for (uint32_t i = 0; i < newer->type_count; i++) {
        st_type_def *type = &newer->types[i];
        const char *label = type->table && !type->labeled ? type->renamed_from : NULL;
        if (!label || !st_type_has_label(st_schema_find_table(older, type->table), label) ||
            st_type_may_have_label(type, label))
            continue;
        type->labeled = st_type_stores_labels(type) || (newer->open && has_label(newer, type->edge, label));
        PF_TRY(type->labeled ? st_labels_add(&type->labels, label, err) : SLUICE_OK);
    }
    st_schema given = {.rules = newer->rules, .rule_count = newer->rule_count};
    newer->rules = NULL;
    newer->rule_count = 0;
    for (uint32_t i = 0; i < given.rule_count && given.rules[i].listed && status == SLUICE_OK; i++)
        status = follow_rule(newer, given.rules[i], err);
    st_rules_free(&given);
    return status == SLUICE_OK ? st_rules_imply(newer, err) : status;
}
