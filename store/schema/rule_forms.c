/* See rule_forms.h. */
#include "store/schema/rule_forms.h"
#include "store/schema/index_forms.h"
#include "store/value/scalar.h"
#include <string.h>

static const char *const scope_names[] = {"nodes", "edges"};

static const char *option_name(st_rule_kind kind)
{
    return st_index_option_name(st_rule_index_kind(kind));
}

static bool find_kind(const char *name, st_rule_kind *ret_kind)
{
    for (*ret_kind = ST_RULE_UNIQUE; name && *ret_kind < ST_RULE_KINDS; ++*ret_kind)
        if (strcmp(name, st_rule_kind_name(*ret_kind)) == 0)
            return true;
    return false;
}

static sluice_status check_texts(const char *const *texts, uint32_t count, sluice_error *err)
{
    for (uint32_t i = 0; i < count; i++) {
        if (!texts[i] || !texts[i][0] || strlen(texts[i]) > ST_RULE_TEXT_MAX ||
            !st_utf8_is_valid(texts[i], strlen(texts[i])))
            return pf_fail(err, SLUICE_INVALID_NAME, "each name in a constraint or an index has 1 to %u bytes of UTF-8",
                           ST_RULE_TEXT_MAX);
        for (uint32_t k = 0; k < i; k++)
            if (strcmp(texts[i], texts[k]) == 0)
                return pf_fail_private(err, SLUICE_USAGE, "a rule has a name twice", "\"%s\" appears twice", texts[i]);
    }
    return SLUICE_OK;
}

sluice_status st_rule_check(st_rule *rule, sluice_error *err)
{
    const uint32_t properties = rule->kind == ST_RULE_VECTOR || rule->kind == ST_RULE_POINT ? 1 : ST_KEY_MEMBERS_MAX;
    const uint32_t labels = st_rule_is_constraint(rule) && rule->scope.edges ? 1 : ST_RULE_LABELS_MAX;
    if (rule->count == 0 || rule->count > properties || rule->scope.count == 0 || rule->scope.count > labels)
        return pf_fail(err, SLUICE_USAGE, "a %s rule has 1 to %u labels and 1 to %u properties",
                       st_rule_kind_name(rule->kind), labels, properties);
    if (rule->dimensions > (rule->kind == ST_RULE_VECTOR ? ST_VECTOR_LENGTH_MAX : 0))
        return pf_fail(err, SLUICE_USAGE, "only a vector index has dimensions, and at most %u", ST_VECTOR_LENGTH_MAX);
    PF_TRY(check_texts(&rule->name, 1, err));
    PF_TRY(check_texts(rule->properties, rule->count, err));
    PF_TRY(check_texts(rule->scope.labels, rule->scope.count, err));
    for (uint32_t i = 0; i < rule->scope.count; i++)
        if (!st_label_is_valid(rule->scope.labels[i], strlen(rule->scope.labels[i])))
            return pf_fail(err, SLUICE_INVALID_NAME, "a label has 1 to 255 bytes and no control characters");
    rule->scope.any = !st_rule_is_constraint(rule);
    return st_index_find_option(st_rule_index_kind(rule->kind), rule->option, &rule->option, err);
}

/* ---- the schema file ---- */

/* A text or an array of them. An absent member has none. */
static sluice_status parse_texts(const st_schema_parser *parser, const st_node *node, uint32_t room, const char **texts,
                                 uint32_t *count)
{
    const bool is_list = node && node->kind == ST_NODE_ARRAY && room > 1;
    if (is_list && node->count > room)
        return st_schema_fault(parser, node, SLUICE_RESOURCE_LIMIT, "more than %u names", room);
    for (const st_node *item = is_list ? node->first : node; item; item = is_list ? item->next : NULL) {
        PF_TRY(st_schema_expect(parser, item, ST_NODE_STRING));
        texts[(*count)++] = strlen(item->text) == item->length ? item->text : "";
    }
    return SLUICE_OK;
}

static sluice_status parse_rule(const st_schema_parser *parser, const st_node *object, st_schema *schema)
{
    const char *properties[ST_KEY_MEMBERS_MAX], *labels[ST_RULE_LABELS_MAX], *kind = NULL;
    st_rule rule = {.properties = properties, .scope.labels = labels};
    sluice_error cause = {0};

    PF_TRY(st_schema_expect(parser, object, ST_NODE_OBJECT));
    PF_TRY(parse_texts(parser, st_node_member(object, "kind"), 1, &kind, &(uint32_t){0}));
    rule.scope.edges = st_node_member(object, "edges") != NULL;
    if (!find_kind(kind, &rule.kind) || !st_node_member(object, "name") || !st_node_member(object, "on") ||
        rule.scope.edges == (st_node_member(object, "nodes") != NULL))
        return st_schema_fault(
            parser, object, SLUICE_INPUT_SYNTAX,
            "a rule needs a \"name\", the \"kind\" unique, sorted, string, point, text or vector, labels "
            "in either \"nodes\" or \"edges\", and properties in \"on\"");
    const char *option = option_name(rule.kind), *scope = scope_names[rule.scope.edges];
    PF_TRY(st_schema_expect_members(
        parser, object, (const char *[]){"name", "kind", scope, "on", "dimensions", "declared", option, NULL}));
    PF_TRY(parse_texts(parser, st_node_member(object, "name"), 1, &rule.name, &(uint32_t){0}));
    PF_TRY(parse_texts(parser, option ? st_node_member(object, option) : NULL, 1, &rule.option, &(uint32_t){0}));
    PF_TRY(parse_texts(parser, st_node_member(object, scope), ST_RULE_LABELS_MAX, labels, &rule.scope.count));
    PF_TRY(parse_texts(parser, st_node_member(object, "on"), ST_KEY_MEMBERS_MAX, properties, &rule.count));
    PF_TRY(st_dimensions_parse(parser, object, &rule.dimensions));
    const st_node *declared = st_node_member(object, "declared");
    PF_TRY(declared ? st_schema_expect(parser, declared, ST_NODE_BOOL) : SLUICE_OK);
    if (st_rule_check(&rule, &cause) == SLUICE_OK)
        return declared && declared->boolean && !st_rules_find(schema, &rule, NULL)
                   ? SLUICE_OK
                   : st_rules_list(schema, &rule, parser->err);
    (void)st_schema_fault(parser, object, SLUICE_INPUT_SYNTAX, "%s", cause.text);
    pf_hint(parser->err, "%s", cause.hint);
    return SLUICE_INPUT_SYNTAX;
}

sluice_status st_rules_parse(const st_schema_parser *parser, const st_node *array, st_schema *schema)
{
    if (!array)
        return SLUICE_OK;
    PF_TRY(st_schema_expect(parser, array, ST_NODE_ARRAY));
    if (array->count > ST_RULES_MAX)
        return st_schema_fault(parser, array, SLUICE_RESOURCE_LIMIT, "more than %u rules", ST_RULES_MAX);
    PF_TRY(st_rules_imply(schema, parser->err));
    for (const st_node *rule = array->first; rule; rule = rule->next)
        PF_TRY(parse_rule(parser, rule, schema));
    return SLUICE_OK;
}

/* ---- the accepted schema; its reader compares the bytes afterwards, so whatever is skipped here fails there ---- */

static uint32_t decode_texts(const cJSON *array, uint32_t room, const char **texts)
{
    uint32_t count = 0;
    for (const cJSON *item = array ? array->child : NULL; item && count < room; item = item->next)
        texts[count++] = cJSON_GetStringValue(item);
    return count;
}

sluice_status st_rules_decode(const cJSON *array, st_schema *schema, sluice_error *err)
{
    const char *properties[ST_KEY_MEMBERS_MAX], *labels[ST_RULE_LABELS_MAX];
    for (const cJSON *object = array ? array->child : NULL; object; object = object->next) {
        const cJSON *dimensions = st_json_field(object, "dimensions");
        st_rule rule = {.name = cJSON_GetStringValue(st_json_field(object, "name")),
                        .scope = {.edges = st_json_field(object, "edges") != NULL, .labels = labels},
                        .properties = properties,
                        .count = decode_texts(st_json_field(object, "on"), ST_KEY_MEMBERS_MAX, properties),
                        .dimensions = cJSON_IsNumber(dimensions) ? (uint32_t)dimensions->valueint : 0};
        const bool known = find_kind(cJSON_GetStringValue(st_json_field(object, "kind")), &rule.kind);
        rule.scope.count =
            decode_texts(st_json_field(object, scope_names[rule.scope.edges]), ST_RULE_LABELS_MAX, labels);
        if (known && option_name(rule.kind))
            rule.option = cJSON_GetStringValue(st_json_field(object, option_name(rule.kind)));
        if (!known || st_rule_check(&rule, NULL) != SLUICE_OK)
            return pf_fail(err, SLUICE_CORRUPT, "an accepted schema is damaged: an invalid rule");
        PF_TRY(st_rules_list(schema, &rule, err));
    }
    return SLUICE_OK;
}

/* ---- both ---- */

static void write_texts(st_json *json, const char *name, const char *const *texts, uint32_t count)
{
    st_json_name(json, name);
    st_json_array(json);
    for (uint32_t i = 0; i < count; i++)
        st_json_text(json, texts[i]);
    st_json_array_end(json);
}

static void write_rule(st_json *json, const st_rule *rule, bool declared)
{
    st_json_object(json);
    st_json_named_text(json, "name", rule->name);
    st_json_named_text(json, "kind", st_rule_kind_name(rule->kind));
    write_texts(json, scope_names[rule->scope.edges], rule->scope.labels, rule->scope.count);
    write_texts(json, "on", rule->properties, rule->count);
    if (option_name(rule->kind))
        st_json_named_text(json, option_name(rule->kind), rule->option);
    if (rule->dimensions) {
        st_json_name(json, "dimensions");
        st_json_unsigned(json, rule->dimensions);
    }
    st_schema_write_flag(json, "declared", declared);
    st_json_object_end(json);
}

void st_rule_write(st_json *json, const st_rule *rule)
{
    write_rule(json, rule, false);
}

static bool names_tuple(const st_schema *schema, const st_rule *rule)
{
    for (uint32_t i = 0; i < schema->type_count && rule->kind == ST_RULE_UNIQUE; i++) {
        const st_type_def *type = &schema->types[i];
        const st_unique *unique = st_type_has_label(type, rule->scope.labels[0]) ? st_rule_tuple(rule, type) : NULL;
        if (unique && !unique->lookup && st_rules_find_tuple(schema, type, unique) == rule)
            return true;
    }
    return false;
}

void st_rules_write(st_json *json, const st_schema *schema, bool editable)
{
    if (schema->rule_count == 0 || !schema->rules[0].listed)
        return;
    st_json_name(json, "rules");
    st_json_array(json);
    for (uint32_t i = 0; i < schema->rule_count && schema->rules[i].listed; i++)
        write_rule(json, &schema->rules[i], editable && names_tuple(schema, &schema->rules[i]));
    st_json_array_end(json);
}
