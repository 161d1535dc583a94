/*
 * The rules of a schema as a list (rules.h). Each rule of the list owns one block, which begins at its `properties`.
 */
#include "store/schema/rules.h"
#include "platform/array.h"
#include "platform/number_map.h"
#include "store/format/mix.h"
#include "store/schema/copy.h"
#include "store/schema/grow.h"
#include "store/schema/points.h"

static const struct {
    const char *name, *suffix;
    st_index_kind index;
} kinds[ST_RULE_KINDS] = {
    [ST_RULE_KEY] = {"key", "", ST_INDEX_SORTED},          [ST_RULE_UNIQUE] = {"unique", "", ST_INDEX_SORTED},
    [ST_RULE_SORTED] = {"sorted", "", ST_INDEX_SORTED},    [ST_RULE_STRING] = {"string", "", ST_INDEX_SORTED},
    [ST_RULE_TEXT] = {"text", "_text", ST_INDEX_TEXT},     [ST_RULE_VECTOR] = {"vector", "_vector", ST_INDEX_VECTOR},
    [ST_RULE_POINT] = {"point", "_point", ST_INDEX_SORTED}};

const char *st_rule_kind_name(st_rule_kind kind)
{
    return kinds[kind].name;
}

st_index_kind st_rule_index_kind(st_rule_kind kind)
{
    return kinds[kind].index;
}

sluice_status st_rule_default_name(const st_rule *rule, const char *stem, pf_buffer *name, sluice_error *err)
{
    PF_TRY(pf_buffer_append_text(name, stem, err));
    for (uint32_t i = 0; i < rule->count; i++) {
        PF_TRY(pf_buffer_append_text(name, "_", err));
        PF_TRY(pf_buffer_append_text(name, rule->properties[i], err));
    }
    return pf_buffer_append(name, kinds[rule->kind].suffix, strlen(kinds[rule->kind].suffix) + 1, err);
}

static bool has_declared_key(const st_type_def *type)
{
    return !type->edge && type->key_count > 0 && !st_has_generated_key(type);
}

st_extent st_rule_extent(const st_rule *rule, const st_type_def *type)
{
    const st_extent extent = st_scope_extent(&rule->scope, type);
    if (extent != ST_NO_ROWS && rule->kind == ST_RULE_KEY && has_declared_key(type) &&
        strcmp(rule->home, type->name) != 0 && st_scope_has_row(&rule->scope, type, (st_datum){0}))
        return ST_NO_ROWS;
    return extent;
}

/* ---- definitions ---- */

static uint64_t hash_text(const char *text)
{
    return pf_xxh64_of(text, strlen(text));
}

/* It orders listed rules of one name, so it is part of the format. It uses sums, because the order of labels never matters, and that of properties only in an index. */
static uint64_t digest_of(const st_rule *rule)
{
    uint64_t digest = st_mix(hash_text(rule->option) + ((uint64_t)rule->dimensions << 8) + 2 * (uint64_t)rule->kind +
                             rule->scope.edges);
    for (uint32_t i = 0; i < rule->scope.count; i++)
        digest += hash_text(rule->scope.labels[i]);
    digest = st_mix(digest);
    if (rule->scope.type && (rule->scope.count == 0 || !st_rule_is_constraint(rule)))
        digest = st_mix(digest + hash_text(rule->scope.type));
    for (uint32_t i = 0; i < rule->count; i++)
        digest += st_mix(hash_text(rule->properties[i]) + (st_rule_is_constraint(rule) ? 0 : i));
    return digest;
}

static int compare_listed(const void *key, const void *item)
{
    const st_rule *a = key, *b = item;
    const int order = b->listed ? strcmp(a->name, b->name) : -1;
    return order ? order : pf_compare_u64(&a->digest, &b->digest);
}

/* Where the rule is, or would be, among the listed ones. */
static size_t find_listed(const st_schema *schema, const st_rule *rule)
{
    return pf_items_lower_bound(schema->rules, schema->rule_count, sizeof *rule, rule, compare_listed);
}

const st_rule *st_rules_find(const st_schema *schema, const st_rule *like, const char *name)
{
    const uint64_t digest = digest_of(like);
    const size_t first = name ? find_listed(schema, &(st_rule){.digest = digest, .name = name}) : 0;
    for (size_t i = first; i < schema->rule_count; i++)
        if (schema->rules[i].digest == digest && (!name || strcmp(schema->rules[i].name, name) == 0))
            return &schema->rules[i];
    return NULL;
}

/* ---- the array ---- */

static size_t size_of_texts(const char *const *texts, uint32_t count)
{
    size_t size = count * sizeof *texts;
    for (uint32_t i = 0; i < count; i++)
        size += texts[i] ? strlen(texts[i]) + 1 : 0;
    return size;
}

static const char *put_text(char **at, const char *text)
{
    const size_t size = text ? strlen(text) + 1 : 0;
    *at += size;
    return text ? memcpy(*at - size, text, size) : NULL;
}

static sluice_status insert(st_schema *schema, uint32_t index, st_rule rule, sluice_error *err)
{
    if ((schema->rule_count & (schema->rule_count - 1)) == 0)
        PF_TRY(PF_RESIZE(schema->rules, 2 * (size_t)schema->rule_count + 1, err));
    const char **block =
        malloc(size_of_texts(rule.properties, rule.count) + size_of_texts(rule.scope.labels, rule.scope.count) +
               size_of_texts((const char *[]){rule.name, rule.home}, 2));
    if (!block)
        return pf_fail_memory(err);
    char *at = (char *)(block + rule.count + rule.scope.count);
    for (uint32_t i = 0; i < rule.count + rule.scope.count; i++)
        block[i] = put_text(&at, i < rule.count ? rule.properties[i] : rule.scope.labels[i - rule.count]);
    rule.properties = block;
    rule.scope.labels = block + rule.count;
    rule.name = put_text(&at, rule.name);
    rule.home = put_text(&at, rule.home);
    rule.scope.type = rule.scope.type ? rule.home : NULL;
    memmove(schema->rules + index + 1, schema->rules + index, (schema->rule_count++ - index) * sizeof rule);
    schema->rules[index] = rule;
    return SLUICE_OK;
}

void st_rules_remove(st_schema *schema, uint32_t index)
{
    free((void *)(uintptr_t)schema->rules[index].properties);
    memmove(schema->rules + index, schema->rules + index + 1, (--schema->rule_count - index) * sizeof(st_rule));
}

void st_rules_free(st_schema *schema)
{
    while (schema->rule_count > 0)
        st_rules_remove(schema, schema->rule_count - 1);
    free(schema->rules);
    schema->rules = NULL;
}

sluice_status st_rules_copy(const st_schema *from, st_schema *to, sluice_error *err)
{
    for (uint32_t i = 0; i < from->rule_count; i++)
        PF_TRY(insert(to, i, from->rules[i], err));
    return SLUICE_OK;
}

sluice_status st_rules_list(st_schema *schema, const st_rule *rule, sluice_error *err)
{
    if (rule->kind == ST_RULE_POINT)
        PF_TRY(st_schema_allow_points(schema, err));
    st_rule listed = *rule;
    PF_ASSERT(rule->kind != ST_RULE_KEY && rule->scope.count > 0 && rule->count > 0);
    listed.listed = true;
    listed.home = listed.scope.type = NULL;
    listed.digest = digest_of(&listed);
    const size_t at = find_listed(schema, &listed);
    if (at < schema->rule_count && compare_listed(&listed, &schema->rules[at]) == 0)
        return SLUICE_OK;
    if ((schema->rule_count >= ST_RULES_MAX && schema->rules[ST_RULES_MAX - 1].listed) ||
        rule->scope.count > ST_RULE_LABELS_MAX)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "a schema has at most %u rules of %u labels each", ST_RULES_MAX,
                       ST_RULE_LABELS_MAX);
    return insert(schema, (uint32_t)at, listed, err);
}

/* ---- what a member implies ---- */

typedef struct draft {
    st_rule rule;
    const char *properties[ST_KEY_MEMBERS_MAX], *labels[ST_RULE_LABELS_MAX];
} draft;

/* Without its name. */
static st_rule *draft_tuple(draft *room, const st_schema *schema, const st_type_def *type, st_rule_kind kind,
                            const uint32_t *members, uint32_t count)
{
    const uint32_t labels = st_type_label_count(type);
    for (uint32_t i = 0; i < count; i++)
        room->properties[i] = type->properties[members[i]].name;
    room->rule = (st_rule){.kind = kind,
                           .scope = {.edges = type->edge,
                                     .count = labels,
                                     .labels = (const char *const *)(type->labeled ? type->labels.names : &type->name),
                                     .type = schema->open && labels > 0 ? NULL : type->name},
                           .properties = room->properties,
                           .count = count,
                           .option = "",
                           .home = type->name};
    room->rule.digest = digest_of(&room->rule);
    return &room->rule;
}

static st_rule *draft_index(draft *room, const st_schema *schema, const st_type_def *type, const st_index_def *def)
{
    static const st_rule_kind implied[ST_INDEX_KINDS] = {ST_RULE_SORTED, ST_RULE_TEXT, ST_RULE_VECTOR};
    static_assert(sizeof def->labels / 2 <= ST_RULE_LABELS_MAX, "a draft holds the labels of any index");
    st_rule *rule = draft_tuple(room, schema, type, def->strings ? ST_RULE_STRING : implied[def->kind], def->properties,
                                def->count);
    uint32_t count = 0;
    while ((room->labels[count] = st_index_label(type, def, count)))
        count++;
    rule->scope.type = type->name;
    if (count > 0)
        rule->scope = (st_scope){.edges = type->edge, .any = true, .count = count, .labels = room->labels};
    rule->name = def->name;
    rule->option = def->option;
    rule->dimensions = st_index_dimensions(type, def);
    rule->digest = digest_of(rule);
    return rule;
}

const st_rule *st_rules_find_tuple(const st_schema *schema, const st_type_def *type, const st_unique *unique)
{
    draft room;
    const uint64_t digest = draft_tuple(&room, schema, type, ST_RULE_UNIQUE, unique->properties, unique->count)->digest;
    for (uint32_t i = 0; i < schema->rule_count; i++)
        if (schema->rules[i].digest == digest &&
            (schema->rules[i].listed || strcmp(schema->rules[i].home, type->name) == 0))
            return &schema->rules[i];
    return NULL;
}

const st_rule *st_rules_find_index(const st_schema *schema, const st_type_def *type, const st_index_def *def)
{
    draft room;
    return st_rules_find(schema, draft_index(&room, schema, type, def), def->name);
}

static sluice_status imply_constraint(st_schema *schema, st_rule *rule, pf_buffer *name, sluice_error *err)
{
    for (uint32_t i = 0; i < schema->rule_count && schema->rules[i].listed; i++)
        if (schema->rules[i].digest == rule->digest) /* under the name that it was given */
            return SLUICE_OK;
    name->length = 0;
    PF_TRY(st_rule_default_name(rule, rule->home, name, err));
    rule->name = (const char *)name->data;
    return insert(schema, schema->rule_count, *rule, err);
}

/* `digests` has the position of the first rule with each digest. */
static sluice_status imply_index(st_schema *schema, const st_rule *rule, pf_number_map *digests, sluice_error *err)
{
    for (size_t i = pf_number_map_find(digests, rule->digest); i < schema->rule_count; i++)
        if (schema->rules[i].digest == rule->digest && strcmp(schema->rules[i].name, rule->name) == 0)
            return SLUICE_OK;
    PF_TRY(pf_number_map_add(digests, rule->digest, schema->rule_count, err));
    return insert(schema, schema->rule_count, *rule, err);
}

static sluice_status imply_type(st_schema *schema, const st_type_def *type, pf_number_map *digests, pf_buffer *name,
                                sluice_error *err)
{
    draft room;
    if (has_declared_key(type))
        PF_TRY(imply_constraint(schema, draft_tuple(&room, schema, type, ST_RULE_KEY, type->key, type->key_count), name,
                                err));
    for (uint32_t i = 0; i < type->unique_count; i++) {
        const st_unique *unique = &type->uniques[i];
        if (!unique->lookup)
            PF_TRY(imply_constraint(schema,
                                    draft_tuple(&room, schema, type, ST_RULE_UNIQUE, unique->properties, unique->count),
                                    name, err));
    }
    for (uint32_t i = 0; i < type->index_count; i++)
        if (!type->indexes[i].derived)
            PF_TRY(imply_index(schema, draft_index(&room, schema, type, &type->indexes[i]), digests, err));
    return SLUICE_OK;
}

sluice_status st_rules_imply(st_schema *schema, sluice_error *err)
{
    pf_buffer name = {0};
    pf_number_map digests = {0};
    sluice_status status = SLUICE_OK;
    while (schema->rule_count > 0 && !schema->rules[schema->rule_count - 1].listed)
        st_rules_remove(schema, schema->rule_count - 1);
    for (uint32_t i = 0; i < schema->rule_count && status == SLUICE_OK; i++)
        status = pf_number_map_add(&digests, schema->rules[i].digest, i, err);
    for (uint32_t i = 0; i < schema->type_count && status == SLUICE_OK; i++)
        status = imply_type(schema, &schema->types[i], &digests, &name, err);
    pf_number_map_free(&digests);
    pf_buffer_free(&name);
    return status;
}

/* ---- changes ---- */

sluice_status st_rules_settle(st_schema *schema, sluice_error *err)
{
    PF_TRY(st_rules_imply(schema, err));
    for (uint32_t i = 0; i < schema->type_count; i++)
        PF_TRY(st_rules_derive(schema, &schema->types[i], err));
    return SLUICE_OK;
}

sluice_status st_rules_add(st_schema *schema, const st_rule *rule, sluice_error *err)
{
    bool may_be_implied = false;
    for (uint32_t i = 0; i < schema->type_count; i++) {
        st_type_def *type = &schema->types[i];
        if (st_rule_extent(rule, type) == ST_NO_ROWS)
            continue;
        PF_TRY(type->borrowed ? st_schema_own_type(schema, type->table, &type, err) : SLUICE_OK);
        PF_TRY(type->shared ? SLUICE_OK : st_rule_declare_index(rule, type, err));
        may_be_implied |= !type->shared;
    }
    PF_TRY(may_be_implied ? st_rules_imply(schema, err) : SLUICE_OK);
    if (!st_rules_find(schema, rule, rule->name)) {
        PF_TRY(st_rules_list(schema, rule, err));
        PF_TRY(may_be_implied ? st_rules_imply(schema, err) : SLUICE_OK);
    }
    for (uint32_t i = 0; i < schema->type_count; i++)
        if (st_rule_extent(rule, &schema->types[i]) != ST_NO_ROWS)
            PF_TRY(st_rules_derive(schema, &schema->types[i], err));
    return SLUICE_OK;
}

sluice_status st_rules_drop(st_schema *schema, const st_rule *rule, sluice_error *err)
{
    const st_rule *own = st_rules_find(schema, rule, rule->name);
    draft room;
    PF_ASSERT(rule->kind != ST_RULE_KEY);
    if (!own)
        return SLUICE_OK;
    PF_TRY(st_schema_own_types(schema, err));
    for (uint32_t t = 0; t < schema->type_count; t++) {
        st_type_def *type = &schema->types[t];
        const st_unique *unique = st_rule_tuple(own, type);
        const st_index_def *def = st_type_find_index(type, own->name);
        if (unique && st_rules_find_tuple(schema, type, unique) == own)
            type->uniques[unique - type->uniques].lookup = true; /* it stays if another rule needs it */
        if (def && draft_index(&room, schema, type, def)->digest == own->digest)
            st_type_drop_index(type, def);
    }
    st_rules_remove(schema, (uint32_t)(own - schema->rules));
    return st_rules_settle(schema, err);
}

static bool has_member(const uint32_t *members, uint32_t count, int property)
{
    for (uint32_t i = 0; i < count; i++)
        if (property < 0 || members[i] == (uint32_t)property)
            return true;
    return false;
}

static int find_relaxable(const st_schema *schema, const st_type_def *type, int property)
{
    for (uint32_t i = 0; i < type->unique_count && schema->open && st_type_label_count(type) > 0; i++)
        if (!type->uniques[i].lookup && has_member(type->uniques[i].properties, type->uniques[i].count, property))
            return (int)i;
    return -1;
}

bool st_rules_can_relax(const st_schema *schema, const st_type_def *type, int property)
{
    return find_relaxable(schema, type, property) >= 0;
}

sluice_status st_rules_relax(st_schema *schema, st_type_def *type, int property, sluice_error *err)
{
    PF_TRY(type->borrowed ? st_schema_own_type(schema, type->table, &type, err) : SLUICE_OK);
    for (int at; (at = find_relaxable(schema, type, property)) >= 0;) {
        const st_rule *rule = st_rules_find_tuple(schema, type, &type->uniques[at]);
        PF_ALWAYS(rule);
        PF_TRY(st_rules_list(schema, rule, err));
        type->uniques[at].lookup = true;
    }
    return st_rules_imply(schema, err);
}

sluice_status st_rules_before_retype(st_schema *schema, st_type_def *type, uint32_t property, st_type wanted,
                                     sluice_error *err)
{
    const uint32_t length = st_vector_length(wanted);
    draft room;
    for (uint32_t i = type->index_count; i-- > 0;) {
        st_index_def *def = &type->indexes[i];
        if (!has_member(def->properties, def->count, (int)property))
            continue;
        const st_rule *rule = draft_index(&room, schema, type, def);
        if (st_search_accepts(def->kind, wanted) && (length == 0 || length == rule->dimensions)) {
            def->dimensions = length ? 0 : rule->dimensions;
            continue;
        }
        if (!def->derived)
            PF_TRY(st_rules_list(schema, rule, err));
        st_type_drop_index(type, def);
    }
    type->properties[property].type = wanted;
    return st_type_is_nested(wanted) ? st_rules_relax(schema, type, (int)property, err) : st_rules_imply(schema, err);
}
