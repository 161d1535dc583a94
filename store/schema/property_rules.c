/* Property rules as text, as lists and as JSON (property_rules.h). */
#include "store/schema/property_rules.h"
#include "platform/array.h"
#include "platform/check.h"
#include "store/schema/extra.h"
#include "store/schema/labels.h"
#include "store/schema/nearest.h"
#include <stdio.h>
#include <string.h>

#define SETTLEMENTS "ours, theirs, min, max or sum"

static const char *const settlement_names[ST_SETTLEMENTS] = {"none", "ours", "theirs", "min", "max", "sum"};

const char *st_settlement_name(st_settlement settlement)
{
    PF_ASSERT(settlement < ST_SETTLEMENTS);
    return settlement_names[settlement];
}

static bool find_settlement(const char *name, bool allows_none, st_settlement *ret_settlement)
{
    for (*ret_settlement = allows_none ? ST_SETTLE_NONE : ST_SETTLE_OURS; *ret_settlement < ST_SETTLEMENTS;
         ++*ret_settlement)
        if (strcmp(name, settlement_names[*ret_settlement]) == 0)
            return true;
    return false;
}

/* ---- subjects ---- */

/* Reads a name in backticks, or else up to `stop`. Returns what follows it, or NULL if it is malformed. */
static const char *read_name(const char *at, const char *end, char stop, char name[ST_SUBJECT_NAME_MAX + 1])
{
    const bool quoted = at < end && *at == '`';
    size_t length = 0;
    for (at += quoted; at < end && (quoted || *at != stop); at++) {
        if (quoted && *at == '`' && (at + 1 == end || at[1] != '`'))
            break;
        if (length == ST_SUBJECT_NAME_MAX)
            return NULL;
        at += quoted && *at == '`';
        name[length++] = *at;
    }
    name[length] = '\0';
    return (quoted && at == end) || !st_label_is_valid(name, length) ? NULL : at + quoted;
}

static bool parse_subject(const char *text, size_t length, st_property_rule *ret_rule)
{
    const char *end = text + length;
    const bool has_colon = length > 0 && text[0] == ':';
    *ret_rule = (st_property_rule){0};
    const char *rest = read_name(text + has_colon, end, '.', ret_rule->property);
    if (!rest || rest == end)
        return rest && !has_colon;
    memcpy(ret_rule->label, ret_rule->property, sizeof ret_rule->label);
    return *rest == '.' && read_name(rest + 1, end, '\0', ret_rule->property) == end;
}

static char *write_name(char *at, const char *name)
{
    const bool quoted = strchr(name, '.') || name[0] == '`' || name[0] == ':';
    if (quoted)
        *at++ = '`';
    for (; *name; name++) {
        if (quoted && *name == '`')
            *at++ = '`';
        *at++ = *name;
    }
    if (quoted)
        *at++ = '`';
    return at;
}

const char *st_property_rule_subject(const st_property_rule *rule, char text[ST_SUBJECT_TEXT])
{
    char *at = write_name(text, rule->label);
    if (rule->label[0])
        *at++ = '.';
    *write_name(at, rule->property) = '\0';
    return text;
}

sluice_status st_property_rule_parse(const char *flag, const char *text, bool allows_none, st_property_rule *ret_rule,
                                     sluice_error *err)
{
    const char *sign = strrchr(text, '=');
    const bool has_subject = sign && parse_subject(text, (size_t)(sign - text), ret_rule);
    if (has_subject && find_settlement(sign + 1, allows_none, &ret_rule->settlement))
        return SLUICE_OK;
    (void)pf_fail_private(err, SLUICE_USAGE, "invalid merge rule", "%s %.300s: %s", flag, text,
                          has_subject ? "the rule must be " SETTLEMENTS
                                      : "expected PROPERTY=RULE or LABEL.PROPERTY=RULE");
    pf_hint(err, "for example %s mentions=sum or %s Person.created=min; put a name that contains a dot in backticks",
            flag, flag);
    return SLUICE_USAGE;
}

bool st_property_rule_names_type(const st_property_rule *rule, const st_type_def *type)
{
    return !rule->label[0] || (strcmp(rule->label, type->name) == 0 && !st_type_has_label(type, rule->label));
}

bool st_property_rule_may_apply(const st_property_rule *rule, const st_schema *schema, const st_type_def *type)
{
    return st_property_rule_names_type(rule, type) ||
           (type->edge && type->shared ? st_labels_has(&schema->shared_labels, rule->label)
                                       : st_type_may_have_label(type, rule->label));
}

bool st_property_rule_has_column(const st_property_rule *rule, const st_schema *schema)
{
    for (const st_type_def *type = schema->types; type < schema->types + schema->type_count; type++) {
        const int at = st_property_rule_may_apply(rule, schema, type) ? st_visible_property(type, rule->property) : -1;
        if (at >= 0 && !st_type_key_has(type, (uint32_t)at))
            return true;
    }
    return false;
}

sluice_status st_property_rule_resolve(st_property_rule *rule, st_subject_fn *exists, const void *context,
                                       bool *ret_exists, sluice_error *err)
{
    char text[ST_SUBJECT_TEXT];
    st_property_rule found = *rule;
    unsigned count = 0;
    PF_TRY(exists(context, rule, ret_exists, err));
    if (*ret_exists || !rule->label[0])
        return SLUICE_OK;
    const size_t length = (size_t)snprintf(text, sizeof text, "%s.%s", rule->label, rule->property);
    for (size_t start = 0; start < length; start++) { /* of the property */
        st_property_rule reading = {.settlement = rule->settlement};
        const size_t label = start > 0 ? start - 1 : 0;
        bool fits = false;
        if ((start > 0 && text[label] != '.') || label > ST_SUBJECT_NAME_MAX || length - start > ST_SUBJECT_NAME_MAX)
            continue;
        memcpy(reading.label, text, label);
        memcpy(reading.property, text + start, length - start);
        PF_TRY(exists(context, &reading, &fits, err));
        found = fits ? reading : found;
        count += fits;
    }
    *ret_exists = count == 1;
    *rule = count == 1 ? found : *rule;
    return SLUICE_OK;
}

sluice_status st_property_rule_fail_unknown(const st_property_rule *rule, const st_schema *schema, sluice_status code,
                                            sluice_error *err)
{
    char subject[ST_SUBJECT_TEXT];
    st_nearest nearest;
    bool has_label = !rule->label[0], is_key = false;
    st_nearest_begin(&nearest, rule->property);
    for (const st_type_def *type = schema->types; type < schema->types + schema->type_count; type++) {
        if (!st_property_rule_may_apply(rule, schema, type))
            continue;
        has_label = true;
        is_key |= st_visible_property(type, rule->property) >= 0;
        for (uint32_t i = 0; i < type->property_count; i++)
            if (!st_property_is_hidden(&type->properties[i]))
                st_nearest_offer(&nearest, type->properties[i].name);
    }
    (void)pf_fail_private(err, code, "a merge rule names no property", "the merge rule for %s: %s",
                          st_property_rule_subject(rule, subject),
                          is_key      ? "this is a key, which a merge never changes"
                          : has_label ? "there is no such property"
                                      : "there is no such label or type");
    if (nearest.best && !is_key)
        pf_hint(err, "did you mean \"%s\"?", nearest.best);
    else
        pf_hint(err, "correct or omit the rule; `sluice describe GRAPH` lists the labels and their properties");
    return code;
}

/* ---- lists ---- */

void st_property_rules_free(st_property_rules *rules)
{
    free(rules->items);
    *rules = (st_property_rules){0};
}

typedef struct rule_subject {
    const char *property, *label;
} rule_subject;

static int compare_subject(const void *key, const void *item)
{
    const rule_subject *subject = key;
    const st_property_rule *rule = item;
    const int order = strcmp(subject->property, rule->property);
    return order ? order : strcmp(subject->label, rule->label);
}

static uint32_t lower_bound(const st_property_rules *rules, const char *property, const char *label)
{
    const rule_subject subject = {property, label};
    return (uint32_t)PF_ARRAY_LOWER_BOUND(rules, &subject, compare_subject);
}

st_settlement st_property_rules_get(const st_property_rules *rules, const st_property_rule *like)
{
    const uint32_t at = lower_bound(rules, like->property, like->label);
    return at < rules->count && compare_subject(&(rule_subject){like->property, like->label}, &rules->items[at]) == 0
               ? rules->items[at].settlement
               : ST_SETTLE_NONE;
}

sluice_status st_property_rules_set(st_property_rules *rules, const st_property_rule *rule, sluice_error *err)
{
    const uint32_t at = lower_bound(rules, rule->property, rule->label);
    if (st_property_rules_get(rules, rule) != ST_SETTLE_NONE)
        memmove(rules->items + at, rules->items + at + 1, (--rules->count - at) * sizeof *rule);
    if (rule->settlement == ST_SETTLE_NONE)
        return SLUICE_OK;
    if (rules->count == ST_PROPERTY_RULES_MAX)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "more than %u merge rules", ST_PROPERTY_RULES_MAX);
    PF_TRY(PF_RESIZE(rules->items, (size_t)rules->count + 1, err));
    memmove(rules->items + at + 1, rules->items + at, (rules->count++ - at) * sizeof *rule);
    rules->items[at] = *rule;
    return SLUICE_OK;
}

uint32_t st_property_rules_find(const st_property_rules *rules, const char *property,
                                const st_property_rule **ret_first)
{
    const uint32_t first = lower_bound(rules, property, "");
    uint32_t end = first;
    while (end < rules->count && strcmp(rules->items[end].property, property) == 0)
        end++;
    *ret_first = end > first ? &rules->items[first] : NULL;
    return end - first;
}

bool st_property_rules_equal(const st_property_rules *a, const st_property_rules *b)
{
    bool equal = a->count == b->count;
    for (uint32_t i = 0; equal && i < a->count; i++)
        equal = st_property_rules_get(b, &a->items[i]) == a->items[i].settlement;
    return equal;
}

/* ---- JSON ---- */

void st_property_rules_write(st_json *json, const st_property_rules *rules)
{
    char subject[ST_SUBJECT_TEXT];
    if (rules->count == 0)
        return;
    st_json_name(json, "merge_rules");
    st_json_object(json);
    for (const st_property_rule *rule = rules->items; rule < rules->items + rules->count; rule++)
        st_json_named_text(json, st_property_rule_subject(rule, subject), st_settlement_name(rule->settlement));
    st_json_object_end(json);
}

sluice_status st_property_rules_parse(const st_schema_parser *parser, const st_node *object, st_property_rules *rules)
{
    if (!object)
        return SLUICE_OK;
    PF_TRY(st_schema_expect(parser, object, ST_NODE_OBJECT));
    if (object->count > ST_PROPERTY_RULES_MAX)
        return st_schema_fault(parser, object, SLUICE_RESOURCE_LIMIT, "more than %u merge rules",
                               ST_PROPERTY_RULES_MAX);
    for (const st_node *member = object->first; member; member = member->next) {
        st_property_rule rule;
        if (!parse_subject(member->name, member->name_length, &rule))
            return st_schema_fault(parser, member, SLUICE_INVALID_NAME, "expected PROPERTY or LABEL.PROPERTY");
        if (member->kind != ST_NODE_STRING || strlen(member->text) != member->length ||
            !find_settlement(member->text, false, &rule.settlement))
            return st_schema_fault(parser, member, SLUICE_INPUT_SYNTAX, "the rule must be " SETTLEMENTS);
        if (st_property_rules_get(rules, &rule) != ST_SETTLE_NONE)
            return st_schema_fault(parser, member, SLUICE_INPUT_SYNTAX, "this property has a rule already");
        PF_TRY(st_property_rules_set(rules, &rule, parser->err));
    }
    return SLUICE_OK;
}

/* The caller compares the bytes afterwards, which rejects another order or spelling. */
sluice_status st_property_rules_decode(const cJSON *object, st_property_rules *rules, sluice_error *err)
{
    for (const cJSON *member = object ? object->child : NULL; member; member = member->next) {
        st_property_rule rule;
        if (!member->string || !cJSON_IsString(member) || rules->count == ST_PROPERTY_RULES_MAX ||
            !parse_subject(member->string, strlen(member->string), &rule) ||
            !find_settlement(member->valuestring, false, &rule.settlement))
            return pf_fail(err, SLUICE_CORRUPT, "an accepted schema is damaged: an invalid merge rule");
        PF_TRY(st_property_rules_set(rules, &rule, err));
    }
    return SLUICE_OK;
}
