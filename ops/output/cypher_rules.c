/*
 * The constraints and indexes of a script (cypher_script.h), and the losses of all else that a schema declares.
 *
 * A constraint is written only if it holds for all elements with one label, so the restored rows cannot violate it. An index
 * may cover more elements than it did.
 */
#include "ops/output/cypher_script.h"

#include "store/schema/fixed_vector.h"
#include "store/schema/grow.h"
#include "store/schema/property_rules.h"
#include "store/schema/rules.h"

#define INDEX_KEY_BYTES 8100u /* Neo4j's limit is 8,164, with a header for each value */
#define ITEM_BYTES      8u    /* that a number takes there */
#define BOXED_BYTES     32u   /* the most that a temporal value or a point takes */
#define DIMENSIONS_MAX  4096u

#define PUT(words) PF_TRY(pf_buffer_append_text(text, (words), script->cx.err))

typedef struct rule_writer {
    op_script *script;
    pf_buffer *text;
    pf_buffer definition;
    qy_set names, definitions; /* that are written; Neo4j has one set of names for constraints and indexes */
} rule_writer;

static const char *const keywords[ST_RULE_KINDS] = {
    [ST_RULE_KEY] = "CONSTRAINT",    [ST_RULE_UNIQUE] = "CONSTRAINT",   [ST_RULE_SORTED] = "RANGE INDEX",
    [ST_RULE_STRING] = "TEXT INDEX", [ST_RULE_TEXT] = "FULLTEXT INDEX", [ST_RULE_VECTOR] = "VECTOR INDEX",
    [ST_RULE_POINT] = "POINT INDEX"};

static sluice_status note_rule(op_script *script, op_loss loss, const st_rule *rule)
{
    return op_script_note_loss(script, loss, qy_cstring(rule->name), qy_null());
}

/* ---- values that are too long for Neo4j's range indexes ---- */

static uint64_t estimate_key_bytes(qy_value value)
{
    uint64_t bytes = 0;

    if (value.kind == QY_STRING)
        return (uint64_t)value.length + 2;
    if (value.kind == QY_BYTES)
        return (uint64_t)value.length * ITEM_BYTES;
    if (value.kind == QY_BOOLEAN)
        return 1;
    if (value.kind != QY_LIST)
        return qy_has_kind(value, QY_NUMBERS) ? ITEM_BYTES : BOXED_BYTES;
    for (uint32_t i = 0; i < value.length; i++)
        bytes += estimate_key_bytes(value.items[i]);
    return bytes;
}

static bool has_text(const char *const *texts, uint32_t count, qy_value text)
{
    for (uint32_t i = 0; i < count; i++)
        if (qy_compare_text(qy_cstring(texts[i]), text) == 0)
            return true;
    return false;
}

/* Each property of a rule may take an equal share of the limit. */
void op_script_check_length(op_script *script, bool is_relationship, qy_value labels, const qy_entry *property)
{
    const uint64_t bytes = estimate_key_bytes(property->value);

    for (uint32_t i = 0; bytes > INDEX_KEY_BYTES / ST_KEY_MEMBERS_MAX && i < script->schema->rule_count; i++) {
        const st_rule *rule = &script->schema->rules[i];
        const bool needs_range_index = st_rule_is_constraint(rule) || rule->kind == ST_RULE_SORTED;
        if (!needs_range_index || rule->scope.edges != is_relationship || bytes <= INDEX_KEY_BYTES / rule->count)
            continue;
        if (!has_text(rule->properties, rule->count, property->key))
            continue;
        for (uint32_t k = 0; k < labels.length; k++)
            script->has_long_value[i] |= has_text(rule->scope.labels, rule->scope.count, labels.items[k]);
    }
}

/* ---- one statement ---- */

static sluice_status put_definition(op_script *script, const st_rule *rule, pf_buffer *text)
{
    const bool is_fulltext = rule->kind == ST_RULE_TEXT;

    PUT(rule->scope.edges ? " FOR ()-[n:" : " FOR (n:");
    for (uint32_t i = 0; i < rule->scope.count; i++) {
        PUT(i > 0 ? "|" : "");
        PF_TRY(op_script_put_name(script, qy_cstring(rule->scope.labels[i]), text));
    }
    PUT(rule->scope.edges ? "]-()" : ")");
    PUT(st_rule_is_constraint(rule) ? " REQUIRE " : " ON ");
    PUT(is_fulltext ? "EACH [" : "(");
    for (uint32_t i = 0; i < rule->count; i++) {
        PUT(i > 0 ? ", n." : "n.");
        PF_TRY(op_script_put_name(script, qy_cstring(rule->properties[i]), text));
    }
    PUT(is_fulltext ? "]" : ")");
    PUT(st_rule_is_constraint(rule) ? " IS UNIQUE" : "");
    return SLUICE_OK;
}

/* Neo4j's name for the analyzer, or else for the nearest one. */
static sluice_status choose_analyzer(op_script *script, const st_rule *rule, qy_value *ret_name)
{
    static const char *const lacking[] = {"code", "nepali", "serbian", "tamil", "yiddish"};
    const qy_value without_folding = qy_string(rule->option, strcspn(rule->option, "-"));
    const bool is_none = strcmp(rule->option, "none") == 0;

    *ret_name = qy_cstring(rule->option);
    if (is_none || has_text(lacking, sizeof lacking / sizeof *lacking, without_folding))
        *ret_name = qy_cstring("standard-no-stop-words");
    else if (strcmp(rule->option, "standard-folding") != 0)
        *ret_name = without_folding;
    if (is_none || qy_compare_text(*ret_name, qy_cstring(rule->option)) == 0)
        return SLUICE_OK;
    return note_rule(script, OP_LOSS_ANALYZER, rule);
}

static sluice_status put_options(op_script *script, const st_rule *rule, pf_buffer *text)
{
    qy_value analyzer;

    if (rule->kind == ST_RULE_TEXT) {
        PF_TRY(choose_analyzer(script, rule, &analyzer));
        PUT(" OPTIONS {indexConfig: {`fulltext.analyzer`: ");
        PF_TRY(op_script_put_value(script, analyzer, text));
        PUT("}}");
    } else if (rule->kind == ST_RULE_VECTOR) {
        if (strcmp(rule->option, "dot") == 0)
            PF_TRY(note_rule(script, OP_LOSS_METRIC, rule));
        PUT(" OPTIONS {indexConfig: {`vector.similarity_function`: ");
        PUT(strcmp(rule->option, "l2") == 0 ? "'euclidean'" : "'cosine'");
        if (rule->dimensions > 0)
            PF_TRY(pf_buffer_append_format(text, script->cx.err, ", `vector.dimensions`: %u", rule->dimensions));
        PUT("}}");
    }
    return SLUICE_OK;
}

/* Neo4j trims the name of a rule, and refuses it if nothing remains. */
static bool can_keep_name(qy_value name)
{
    return op_script_is_quotable(name) && (uint8_t)name.text[0] > ' ' && (uint8_t)name.text[name.length - 1] > ' ';
}

static sluice_status put_unused_name(rule_writer *writer, const st_rule *rule)
{
    op_script *script = writer->script;
    qy_value name = qy_cstring(rule->name);
    const char *stem = can_keep_name(name) ? rule->name : "renamed";
    uint32_t index = 0;

    if (stem != rule->name || qy_set_find(&writer->names, &name) != QY_ABSENT) {
        PF_TRY(note_rule(script, OP_LOSS_RULE_NAME, rule));
        uint32_t number = writer->names.count;
        do {
            const char *numbered = pf_arena_format(script->cx.arena, "%s_%u", stem, ++number);
            if (!numbered)
                return pf_fail_memory(script->cx.err);
            name = qy_cstring(numbered);
        } while (qy_set_find(&writer->names, &name) != QY_ABSENT);
    }
    PF_TRY(qy_set_add(&writer->names, &name, &index, script->cx.err));
    return op_script_put_name(script, name, writer->text);
}

/* `rule` has as many labels and properties as Neo4j allows for its kind. */
static sluice_status put_statement(rule_writer *writer, const st_rule *rule)
{
    op_script *script = writer->script;
    pf_buffer *text = writer->text;
    const uint32_t known = writer->definitions.count;
    uint32_t index = 0;

    for (uint32_t i = 0; i < rule->scope.count + rule->count; i++) {
        const char *name = i < rule->count ? rule->properties[i] : rule->scope.labels[i - rule->count];
        if (!op_script_is_quotable(qy_cstring(name)))
            return note_rule(script, OP_LOSS_RULE_QUOTING, rule);
    }
    writer->definition.length = 0;
    PF_TRY(put_definition(script, rule, &writer->definition));
    const qy_value definition = qy_string((const char *)writer->definition.data, writer->definition.length);
    PF_TRY(qy_set_add(&writer->definitions, (qy_value[]){qy_cstring(keywords[rule->kind]), definition}, &index,
                      script->cx.err));
    if (index < known) /* only these kinds have options, in which the two could differ */
        return rule->kind == ST_RULE_TEXT || rule->kind == ST_RULE_VECTOR
                   ? note_rule(script, OP_LOSS_RULE_REPEATED, rule)
                   : SLUICE_OK;
    PF_TRY(pf_buffer_append_format(text, script->cx.err, "CREATE %s ", keywords[rule->kind]));
    PF_TRY(put_unused_name(writer, rule));
    PUT(" IF NOT EXISTS"); /* Neo4j refuses a range index that repeats the index of a constraint */
    PF_TRY(pf_buffer_append(text, definition.text, definition.length, script->cx.err));
    PF_TRY(put_options(script, rule, text));
    PUT(";\n");
    return SLUICE_OK;
}

/* ---- one rule ---- */

/* Does the schema show that the constraint covers each element with its label number `label`? */
static bool covers_label(const st_schema *schema, const st_rule *rule, uint32_t label)
{
    const st_scope labeled = {.edges = rule->scope.edges, .count = 1, .labels = &rule->scope.labels[label]};

    if (rule->kind == ST_RULE_UNIQUE && !rule->scope.type && rule->scope.count == 1)
        return true;
    for (uint32_t i = 0; i < schema->type_count; i++) {
        const st_extent extent = st_rule_extent(rule, &schema->types[i]);
        const bool is_covered = extent == ST_ALL_ROWS || (extent == ST_SOME_ROWS && rule->scope.count == 1);
        if (!is_covered && st_scope_extent(&labeled, &schema->types[i]) != ST_NO_ROWS)
            return false;
    }
    return true;
}

static sluice_status put_constraint(rule_writer *writer, const st_rule *rule)
{
    for (uint32_t i = 0; i < rule->scope.count; i++)
        if (covers_label(writer->script->schema, rule, i)) {
            st_rule part = *rule;
            part.scope.labels += i;
            part.scope.count = 1;
            return put_statement(writer, &part);
        }
    return note_rule(writer->script, OP_LOSS_RULE_SCOPE, rule);
}

/* In Neo4j only a full-text index has several labels. An index on several properties is one on each in Sluice. */
static sluice_status put_index(rule_writer *writer, const st_rule *rule)
{
    if (rule->scope.count == 0)
        return note_rule(writer->script, OP_LOSS_RULE_SCOPE, rule);
    if (rule->dimensions > DIMENSIONS_MAX)
        return note_rule(writer->script, OP_LOSS_DIMENSIONS, rule);
    if (rule->kind == ST_RULE_TEXT)
        return put_statement(writer, rule);
    for (uint32_t i = 0; i < rule->scope.count; i++) {
        st_rule part = *rule;
        part.scope.labels += i;
        part.scope.count = 1;
        if (rule->kind == ST_RULE_STRING)
            part.count = 1;
        for (; part.properties < rule->properties + rule->count; part.properties += part.count)
            PF_TRY(put_statement(writer, &part));
    }
    return SLUICE_OK;
}

/* ---- what else a schema declares ---- */

static bool has_checks(const st_property *property)
{
    const bool limits_value = property->minimum.present || property->maximum.present || property->enumeration_count > 0;
    const bool limits_length = property->has_min_length || property->has_max_length;

    return limits_value || property->pattern || (limits_length && !st_property_is_fixed_vector(property));
}

static sluice_status note_declarations(op_script *script, const st_type_def *type)
{
    const qy_value owner = qy_cstring(st_type_label_count(type) == 1 ? st_type_label(type, 0) : type->name);
    const bool has_key = type->identity == ST_EDGE_KEYED && !st_has_generated_key(type);

    if (type->edge && (has_key || type->max_out != ST_NO_LIMIT || type->max_in != ST_NO_LIMIT))
        PF_TRY(op_script_note_loss(script, OP_LOSS_ENDPOINTS, owner, qy_null()));
    for (uint32_t i = 0; i < type->property_count; i++) {
        const st_property *property = &type->properties[i];
        const qy_value name = qy_cstring(property->name);
        if (st_property_is_hidden(property))
            continue;
        if (!property->nullable)
            PF_TRY(op_script_note_loss(script, OP_LOSS_REQUIRED, owner, name));
        if (!st_property_is_inferred(property) || st_property_is_fixed_vector(property))
            PF_TRY(op_script_note_loss(script, OP_LOSS_TYPE, owner, name));
        if (has_checks(property))
            PF_TRY(op_script_note_loss(script, OP_LOSS_CHECK, owner, name));
        if (property->default_value.present)
            PF_TRY(op_script_note_loss(script, OP_LOSS_DEFAULT, owner, name));
    }
    return SLUICE_OK;
}

static sluice_status put_rules(rule_writer *writer, bool constraints)
{
    op_script *script = writer->script;

    for (uint32_t i = 0; i < script->schema->rule_count; i++) {
        const st_rule *rule = &script->schema->rules[i];
        if (st_rule_is_constraint(rule) != constraints)
            continue;
        if (script->has_long_value[i])
            PF_TRY(note_rule(script, OP_LOSS_LONG_VALUE, rule));
        else
            PF_TRY(constraints ? put_constraint(writer, rule) : put_index(writer, rule));
    }
    return SLUICE_OK;
}

sluice_status op_script_put_rules(op_script *script, pf_buffer *text)
{
    const st_schema *schema = script->schema;
    rule_writer writer = {.script = script,
                          .text = text,
                          .names = {.arena = script->cx.arena, .width = 1},
                          .definitions = {.arena = script->cx.arena, .width = 2}};

    for (uint32_t i = 0; i < schema->type_count; i++)
        PF_TRY(note_declarations(script, &schema->types[i]));
    for (uint32_t i = 0; i < schema->merge_rules.count; i++)
        PF_TRY(op_script_note_loss(script, OP_LOSS_MERGE_RULE, qy_null(),
                                   qy_cstring(schema->merge_rules.items[i].property)));
    sluice_status status = put_rules(&writer, true); /* first: Neo4j refuses a constraint that repeats an index */
    if (status == SLUICE_OK)
        status = put_rules(&writer, false);
    pf_buffer_free(&writer.definition);
    return status;
}
